"""Finds the helper functions that a problem shows to the model and that its Python tests also use.

If the tests took such a helper from the model's code (the solution), that code could pass by
redefining it. For example, a `decode` that does nothing is correct for an `encode` that does
nothing. The tests therefore get the problem's copy of the helper. A function that the tests check
directly always comes from the solution, because the task may be to repair that function.

The `function` judge runs Python tests that use the solution's names without importing
them.
"""

import ast
from contextlib import suppress
from functools import lru_cache

from haloforge.languages.python_parser import PARSER_LOCK, parse_module
from haloforge.schema import UNPARSED, Problem
from haloforge.verify.extraction.blocks import blocks
from haloforge.verify.extraction.statements import statements
from haloforge.verify.function.reading import free_names

_Function = ast.FunctionDef | ast.AsyncFunctionDef


def given_helpers(problem: Problem) -> str:
    """Returns the source of the helpers in the problem's prompt and prelude that its tests use. The
    source includes the imports and constants that the helpers need, and is empty if there are no
    helpers."""
    # The tests of other judges explicitly import from the solution whatever they mean to test.
    if problem.judge != "function":
        return ""
    prompt = problem.prefix or problem.turns()[-1]["content"]
    if "def " not in prompt and "def " not in (problem.prelude or ""):
        return ""
    return _helpers(
        prompt, problem.prelude or "", problem.test_code or "", problem.entry_point or ""
    )


@lru_cache(maxsize=256)
def _helpers(prompt: str, prelude: str, test_code: str, entry_point: str) -> str:
    """Returns the source of the helpers that `test_code` uses. It takes strings instead of a
    problem, so that its result can be cached."""
    codes = [block.code for block in blocks(prompt)] or [prompt]
    prompt_nodes = [node for code in (prelude, *codes) for node in _parsed_statements(code)]
    entry_name = entry_point.partition("(")[0]  # `Solution().solve` gives `Solution`.
    functions = {n.name: n for n in prompt_nodes if isinstance(n, _Function)}
    helper_names = {
        name for name, node in functions.items() if name != entry_name and _is_implemented(node)
    }
    with PARSER_LOCK:
        undefined_in_tests = set(free_names(test_code, entry_point))
    if not helper_names & undefined_in_tests:
        return ""
    tests_tree = parse_module(test_code)
    classes = {node.name for node in prompt_nodes if isinstance(node, ast.ClassDef)} - {entry_name}
    constants = {name for node in prompt_nodes for name in _constant_names(node)}
    provided_by_prompt = helper_names | classes | constants
    from_solution = (undefined_in_tests - provided_by_prompt) | _candidate_parameters(tests_tree)
    # An assertion that uses none of the solution's names checks a helper itself. That function is
    # then part of the task, and no longer counts as a helper.
    for names_in_assertion in _names_by_assertion(tests_tree):
        if names_in_assertion.isdisjoint(from_solution):
            helper_names -= names_in_assertion
    if not from_solution:
        return ""
    helpers = {name: functions[name] for name in helper_names}
    return _source_with_dependencies(helper_names & undefined_in_tests, helpers, prompt_nodes)


def _candidate_parameters(tests_tree: ast.Module) -> set[str]:
    """Returns the names under which the tests receive the entry point, such as `candidate` in
    `def check(candidate)`."""
    checks = [n for n in tests_tree.body if isinstance(n, _Function) and n.name == "check"]
    return {check.args.args[0].arg for check in checks if check.args.args}


def _source_with_dependencies(
    names: set[str], helpers: dict[str, _Function], prompt_nodes: list[ast.stmt]
) -> str:
    """Returns the source of the helpers with these `names`, and of the other `helpers`, imports and
    constants that they need, in the order of the prompt."""
    copied: dict[int, ast.stmt] = {}
    pending = set(names)
    while pending:
        name = pending.pop()
        for index, node in enumerate(prompt_nodes):
            is_helper = node is helpers.get(name)
            if index not in copied and (is_helper or name in _constant_names(node)):
                copied[index] = node
                pending |= _names(node)
    # The names that `from module import *` binds are unknown, so all such imports are copied.
    star_imports = [node for node in prompt_nodes if "*" in _constant_names(node)] if copied else []
    parts = [*star_imports, *(copied[index] for index in sorted(copied))]
    return "\n".join(ast.unparse(_without_annotations(node)) for node in parts)


def _parsed_statements(code: str) -> list[ast.stmt]:
    """Returns the top-level statements that parse. The others are skipped, because a prompt may
    contain prose or end with a function's signature."""
    nodes: list[ast.stmt] = []
    for statement in statements(code, "python"):
        with suppress(*UNPARSED):
            nodes += parse_module(statement.text).body
    return nodes


def _is_implemented(function: _Function) -> bool:
    """Returns whether a function is more than a stub, and has no `global` statement by which it
    could share state with the solution."""
    if any(isinstance(node, ast.Global) for node in ast.walk(function)):
        return False
    last = function.body[-1]
    # A stub ends with a docstring, `...` or a constant result, and has at most two statements.
    if isinstance(last, ast.Expr | ast.Return):
        ends_like_stub = isinstance(last.value, ast.Constant | None)
        return not ends_like_stub or len(function.body) > 2
    return not isinstance(last, ast.Pass) and "NotImplementedError" not in _names(last)


def _constant_names(node: ast.stmt) -> set[str]:
    """Returns the names that an import or the assignment of a constant binds. Other variables may
    change at run time, so helpers read them from the solution."""
    if isinstance(node, ast.Import | ast.ImportFrom):
        return {(alias.asname or alias.name).partition(".")[0] for alias in node.names}
    if isinstance(node, ast.Assign):
        with suppress(*UNPARSED, TypeError):
            # An empty or zero value, such as `[]` or `0`, is taken to be state and not a constant.
            if ast.literal_eval(node.value):
                return {name for target in node.targets for name in _names(target)}
    return set()


def _names_by_assertion(tree: ast.Module) -> list[set[str]]:
    """Returns the names that each assertion depends on, directly or through variables."""
    assigned_from: dict[str, set[str]] = {}
    assertions = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign):
            for name in {name for target in node.targets for name in _names(target)}:
                assigned_from.setdefault(name, set()).update(_names(node.value))
        elif isinstance(node, ast.Assert) or (
            isinstance(node, ast.Call) and getattr(node.func, "attr", "").startswith("assert")
        ):
            assertions.append(_names(node))
    for names in assertions:
        # The names from which these names were assigned are added, until none of them is new.
        while True:
            origins = {origin for name in names for origin in assigned_from.get(name, ())}
            if origins <= names:
                break
            names |= origins
    return assertions


def _names(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def _without_annotations(node: ast.stmt) -> ast.stmt:
    """Removes the type annotations of functions, because prompts use names such as `List` without
    importing them."""
    for part in ast.walk(node):
        if isinstance(part, ast.arg):
            part.annotation = None
        elif isinstance(part, _Function):
            part.returns = None
    return node
