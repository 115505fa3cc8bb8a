; TypeScript also uses the queries of JavaScript.
(abstract_class_declaration name: (_) @name body: (_) @body) @container
(public_field_definition name: (_) @name value: (arrow_function body: (_) @body)) @function
(decorator) @comment
