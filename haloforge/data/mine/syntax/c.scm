(function_definition
  declarator: [
    (function_declarator declarator: (_) @name)
    (pointer_declarator declarator: (function_declarator declarator: (_) @name))
    (pointer_declarator
      declarator: (pointer_declarator declarator: (function_declarator declarator: (_) @name)))
  ]
  body: (compound_statement) @body) @function

(comment) @comment

(binary_expression operator: _ @operator (#not-eq? @operator "<<"))
(assignment_expression operator: _ @operator)
(number_literal) @number
[(true) (false)] @boolean
(if_statement condition: (_ [(identifier) (call_expression) (field_expression)] @condition))
(unary_expression operator: "!" @negation)
(compound_statement [(expression_statement) (if_statement) (break_statement)] @statement)
