"""Keeps problems that reward wrong programs out of training."""

import ast
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from haloforge.config import Settings
from haloforge.console.names import abbreviated_list, plural
from haloforge.errors import InputError
from haloforge.languages.python_parser import parse_module
from haloforge.schema import UNPARSED, Problem
from haloforge.store.run import stored_identity
from haloforge.tasks.task import Task
from haloforge.tasks.visible_tests import all_tests_visible, stored_calls

_OPT_IN = "set raft.allow_weak_tests=true"
_EASY_TO_GUESS = {"yes", "no", "true", "false", "none", "null", "possible", "impossible"}


class Sifted(NamedTuple):
    """The problems to train on."""

    problems: list[Problem]
    left_out: str = ""
    """A sentence that says which other problems there were, if any."""


def without_weak_problems(
    problems: Sequence[Problem], settings: Settings, run: Path | None
) -> Sifted:
    """Leaves out the problems that a constant passes, and those without tests if others have tests.
    A run that has begun with all its problems in the folder `run` keeps them.

    Raises InputError if none is left, or if a program could tamper with a problem's tests.
    """
    tested = [*filter(settings.verify.is_executed, problems)]
    begun = stored_identity(run) if run else {}
    if settings.raft.allow_weak_tests or not tested or (begun and "weak_problems" not in begun):
        return Sifted([*problems])
    exposed = [problem.problem_id for problem in tested if Task(problem).judge.appends_tests]
    if exposed:
        raise InputError(
            f"{settings.raft.prompts}: the judge 'program' of {plural(len(exposed), 'problem')}, "
            f"such as '{exposed[0]}', runs the model's code in one process with the tests, so "
            "training could teach it to cheat; use the judge 'calls' (`halo-forge data port` makes "
            f"such problems from Python), or {_OPT_IN}"
        )
    constant = {problem.problem_id for problem in tested if _constant_passes(problem)}
    untested = {each.problem_id for each in problems} - {each.problem_id for each in tested}
    reasons = {"without tests": untested, "whose tests a constant passes": constant}
    left_out = ", and ".join(
        f"{plural(len(ids), 'problem')} {reason} ({abbreviated_list(sorted(ids))})"
        for reason, ids in reasons.items()
        if ids
    )
    kept = [problem for problem in tested if problem.problem_id not in constant]
    if not kept:
        raise InputError(
            f"{settings.raft.prompts} has only {left_out}, so wrong programs would be rewarded; "
            f"add tests with other results, or {_OPT_IN}"
        )
    return Sifted(kept, left_out and f"left out {left_out}; to train on them, {_OPT_IN}")


def _constant_passes(problem: Problem) -> bool:
    """Returns whether a program passes by ignoring its input. With only one input, the model must
    also be able to see or guess the result."""
    cases = _cases(problem)
    inputs = {given for given, _ in cases}
    results = {result for _, result in cases}
    if len(results) != 1 or not any(inputs):
        return False
    return len(inputs) > 1 or results.pop().lower() in _EASY_TO_GUESS or all_tests_visible(problem)


def _cases(problem: Problem) -> list[tuple[str, str]]:
    """Returns the input and the result of each test, or nothing if some test has another form."""
    judge = Task(problem).judge
    if judge.has_call_tests:
        return [(test.stdin.strip("[] "), test.stdout) for test in problem.tests]
    if judge.has_stdio_tests and problem.checker is None:
        return [(test.stdin.strip(), " ".join(test.stdout.split())) for test in problem.tests]
    if not (judge.has_python_tests and problem.test_code):
        return []
    if calls := stored_calls(problem.test_code):
        return [(repr(given) if given else "", repr(result)) for given, result in calls]
    tree = parse_module(problem.test_code)
    if any(isinstance(node, ast.With | ast.Try) for node in ast.walk(tree)):
        return []  # A test may expect an error.
    asserts = [node for node in ast.walk(tree) if isinstance(node, ast.Assert)]
    cases = [case for node in asserts if (case := _asserted_case(node.test))]
    return cases if len(cases) == problem.test_code.count("assert") else []


def _asserted_case(condition: ast.expr) -> tuple[str, str] | None:
    """Reads a condition such as `f(1) == 2`, `f(1)` or `not f(1)`, whose values are literals."""
    match condition:
        case ast.Compare(ast.Call() as call, [ast.Eq() | ast.Is()], [result]):
            pass
        case ast.UnaryOp(ast.Not(), ast.Call() as call):
            result = ast.Constant(False)
        case ast.Call() as call:
            result = ast.Constant(True)
        case _:
            return None
    try:
        arguments = [*map(ast.literal_eval, call.args)]
        return repr(arguments) if arguments else "", repr(ast.literal_eval(result))
    except (*UNPARSED, TypeError):
        return None
