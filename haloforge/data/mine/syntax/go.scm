(function_declaration name: (_) @name body: (_) @body) @function
(method_declaration
  receiver: (parameter_list (parameter_declaration type: (_) @owner))
  name: (_) @name
  body: (_) @body) @function

((function_declaration name: (_) @title) @test (#match? @title "^(Test|Example)"))

(comment) @comment

(binary_expression operator: _ @operator)
(assignment_statement operator: _ @operator)
(int_literal) @number
[(true) (false)] @boolean
(if_statement condition: [(identifier) (call_expression) (selector_expression)] @condition)
(unary_expression operator: "!" @negation)
(statement_list
  [(assignment_statement) (expression_statement) (inc_statement) (dec_statement) (if_statement)
   (break_statement) (continue_statement)] @statement)
