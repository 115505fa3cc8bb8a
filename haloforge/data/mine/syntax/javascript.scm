(function_declaration name: (_) @name body: (_) @body) @function
(generator_function_declaration name: (_) @name body: (_) @body) @function
(method_definition name: (_) @name body: (_) @body) @function
(variable_declarator
  name: (identifier) @name
  value: [(arrow_function body: (_) @body) (function_expression body: (_) @body)]) @function
(assignment_expression
  left: (_) @name
  right: [(arrow_function body: (_) @body) (function_expression body: (_) @body)]) @function
(pair
  key: (property_identifier) @name
  value: [(arrow_function body: (_) @body) (function_expression body: (_) @body)]) @function

(class_declaration name: (_) @name body: (_) @body) @container

(call_expression
  function: (identifier) @callee
  arguments: (arguments . (string) @title)
  (#any-of? @callee "it" "test")) @test

(comment) @comment

(binary_expression operator: _ @operator)
(augmented_assignment_expression operator: _ @operator)
(number) @number
[(true) (false)] @boolean
(if_statement condition: (_ [(identifier) (call_expression) (member_expression)] @condition))
(unary_expression operator: "!" @negation)
(statement_block
  [(expression_statement) (if_statement) (break_statement) (continue_statement)] @statement)
