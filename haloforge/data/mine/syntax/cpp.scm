; C++ also uses the queries of C.
(function_definition
  declarator: (reference_declarator (function_declarator declarator: (_) @name))
  body: (compound_statement) @body) @function

(class_specifier name: (_) @name body: (_) @body) @container
(struct_specifier name: (_) @name body: (_) @body) @container

; GoogleTest's macros look like definitions.
(function_definition
  declarator: (function_declarator declarator: (identifier) @macro parameters: (_) @title)
  (#match? @macro "^(TYPED_)?TEST(_[FP])?$")) @test
