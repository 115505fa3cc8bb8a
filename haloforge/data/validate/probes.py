"""Generates probes and mutants, which are wrong programs that good tests must reject.

A probe ignores its problem: it is empty, or gives the same result for every input. Some mutants are
still correct, so a single passing mutant proves nothing.
"""

import ast
import re
from collections.abc import Iterator
from contextlib import suppress

from haloforge.data.mutations import mutations
from haloforge.languages import LANGUAGES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.python_parser import parse_expression, parse_module
from haloforge.schema import UNPARSED, Problem, digest
from haloforge.tasks.task import Task
from haloforge.tasks.visible_tests import stored_calls
from haloforge.verify.extraction.extract import names_called

Program = tuple[str, str, str]
"""A wrong program, as a tuple of its description, its language and its code."""
MUTANTS = 8
EMPTY = "an empty program"
# The empty program needs one statement, because a file without any would not even be run.
_EMPTY_PYTHON = "_ = None\n"
_Function = ast.FunctionDef | ast.AsyncFunctionDef
# Matches a function's head up to its opening brace, such as `add(int a, int b) {` or `=> {`.
# Control statements and `main` do not match.
_FUNCTION_HEAD = re.compile(
    r"\b(?!(?:if|for|while|switch|catch|main)\b)\w+"  # Any name but these.
    r"\s*\([^{};]{0,500}\{"  # Its parameters and return type, up to the brace.
    r"|=>\s*\{"  # Or the arrow of an anonymous function.
)
# Captures a number, a boolean, or a string without escapes.
_LITERAL = r"(-?\d+(?:\.\d+)?|true|false|\"[^\"\\\n]*\")"
# Captures the literal that an assertion expects, such as the 3 in `assert(add(1, 2) == 3)`.
_EXPECTED_LITERAL = re.compile(
    r"\bassert[^\n]*?\)"  # The assertion, up to the end of a call in it.
    r"\s*(?:===?|,)\s*"  # A comparison, or the comma in a macro such as `assert_eq!`.
    rf"\(?{_LITERAL}"
)
# For each language, an expression that is valid for most return types.
_DEFAULT_VALUES = {
    "cpp": "{}",
    "rust": "Default::default()",
    "javascript": "undefined",
    "java": "null",
}


def probes(problem: Problem) -> Iterator[Program]:
    """Yields the probes for a problem with tests: an empty program, and programs with a constant
    result."""
    judge = Task(problem).judge
    if judge.has_stdio_tests:  # Each test is an input and its expected output.
        # These probes are in Python whatever the problem's language, because only their output is
        # judged.
        first_output = problem.tests[0].stdout
        # An empty program can pass only if a custom checker judges it, or if no output is expected.
        if problem.checker or not first_output.strip():
            yield EMPTY, "python", _EMPTY_PYTHON
        code = f"import sys\nsys.stdout.buffer.write({first_output.encode()!r})\n"
        yield "a program that prints what the first test expects", "python", code
    elif judge.has_call_tests:  # Each test is a function's arguments and its expected result.
        # This probe is also in Python for every language, because only its results are judged.
        name = parse_signature(problem.signature or "").name
        code = f"def {name}(*_):\n    return {problem.calls()[0].expected!r}\n"
        yield "a function that returns what the first test expects", "python", code
    elif judge.has_python_tests:  # The tests are Python code that calls the solution.
        yield EMPTY, "python", _EMPTY_PYTHON
        solution = problem.reference.get("python") or _outline(problem)
        for value in _constants(problem.test_code or ""):
            if (stub := _stub(solution, value)) is not None:
                yield f"functions that return {ast.unparse(value):.40}", "python", stub
    elif problem.database:
        yield "a query that returns nothing", "sql", "SELECT 1 WHERE 0"
    elif judge.appends_tests and problem.language in LANGUAGES:
        # The tests are code in the problem's language, and are appended to the solution.
        language = str(problem.language)
        yield EMPTY, language, LANGUAGES[language].empty_solution
        yield from _stubs_with_braces(problem, language)


def mutants(problem: Problem) -> Iterator[Program]:
    """Yields at most MUTANTS mutants of one of the problem's references. The same problem always
    gets the same mutants. A problem whose reference is a patch to a project gets none."""
    known = [name for name in problem.reference if name in LANGUAGES]
    language = problem.language if problem.language in known else next(iter(known), None)
    if language is None or not problem.has_tests or Task(problem).judge.applies_edits:
        return
    code = problem.reference[language]
    shuffled = sorted(mutations(code, language), key=lambda m: digest(problem.problem_id, m.start))
    for each in shuffled[:MUTANTS]:
        old = code[each.start : each.end]
        line = code.count("\n", 0, each.start) + 1
        description = f"`{each.new.strip()}` instead of `{old.strip()}` in line {line}"
        yield description, language, each.of(code)


def _outline(problem: Problem) -> str:
    """Returns empty definitions of the names that the tests call, for a problem without a
    reference."""
    # An entry point such as `Solution().twoSum` names a class and its method.
    class_or_function, _, method = (problem.entry_point or "").partition("().")
    names = names_called(problem.test_code or "", class_or_function or None, problem.judge)
    functions = [f"def {name}(*_, **__): pass" for name in names or ["solve"]]
    class_code = f"class {class_or_function}:\n def {method}(*_, **__): pass" if method else ""
    return "\n".join([*functions, class_code])


def _constants(tests: str) -> list[ast.expr]:
    """Returns the constants for probes to return: None, True, False, and the first literal that a
    test expects. The literal exposes tests that all expect the same value."""
    values: list[ast.expr] = [ast.Constant(value) for value in (None, True, False)]
    operands: list[ast.expr] = []
    with suppress(*UNPARSED):
        # Generated tests may embed their calls as pairs of arguments and result.
        for call in stored_calls(tests)[:1]:
            expected_result = call[1]
            operands.append(parse_expression(repr(expected_result)))
    for node in ast.walk(parse_module(tests)):
        if isinstance(node, ast.Assert) and isinstance(node.test, ast.Compare):
            operands += [*node.test.comparators, node.test.left]
        elif isinstance(node, ast.Call) and getattr(node.func, "attr", "").endswith("Equal"):
            operands += node.args[:2]
    for side in operands:
        with suppress(*UNPARSED, TypeError):
            # This raises an error unless the side is a literal.
            ast.literal_eval(side)
            return values if ast.unparse(side) in ("None", "True", "False") else [*values, side]
    return values


def _stubs_with_braces(problem: Problem, language: str) -> Iterator[Program]:
    """Yields copies of the reference in which every function returns a constant, for a language
    with braces. If the constant has the wrong type, the copy does not compile, and so does not
    pass."""
    code = problem.reference.get(language, "")
    definition = LANGUAGES[language]
    # Each function is given as the match of its head and the offset after its closing brace.
    functions = definition.blocks(code, _FUNCTION_HEAD)
    expected = _EXPECTED_LITERAL.search(problem.test_code or "")
    values = [_DEFAULT_VALUES.get(language, "0"), expected[1] if expected else "true"]
    if not functions:
        return
    for value in values:
        stub = code
        # The bodies are replaced from the last to the first, so that earlier offsets stay valid.
        for head, end in reversed(functions):
            returns_void = re.search(r"\bvoid\s+\Z", code[: head.start()])
            body = "" if returns_void else f"return {value};"
            stub = f"{stub[: head.end()]} {body} }}{stub[end:]}"
        yield f"functions that return {value:.40}", language, stub


def _stub(solution: str, value: ast.expr) -> str | None:
    """Returns `solution` with every function changed to return `value`, or None if it has no
    function or does not parse."""
    stubs = _StubTransformer(value)
    try:
        tree = stubs.visit(parse_module(solution))
        return ast.unparse(ast.fix_missing_locations(tree)) if stubs.found_function else None
    except UNPARSED:
        return None


class _StubTransformer(ast.NodeTransformer):
    """Replaces the body of every function and lambda with one that returns `value`."""

    def __init__(self, value: ast.expr) -> None:
        self._value = value
        self.found_function = False

    def visit_FunctionDef(self, node: _Function) -> _Function:
        self.found_function = True
        # An `__init__` that returned a value would raise a TypeError.
        node.body = [ast.Pass()] if node.name == "__init__" else [ast.Return(self._value)]
        return node

    visit_AsyncFunctionDef = visit_FunctionDef  # noqa: N815, the name is Python's

    def visit_Lambda(self, node: ast.Lambda) -> ast.Lambda:
        self.found_function = True
        node.body = self._value
        return node
