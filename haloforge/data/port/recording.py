"""Runs a problem's reference solution in the sandbox, and collects the calls that it receives.

This is a step in porting a Python problem to other languages, where each call's arguments and
result become a test. The source of `recorder.py` is appended to the reference. Its `record_calls`
prints each call that the original tests make, and its `run_inputs` calls the reference on given
arguments and prints the results.
"""

import ast
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.data.port import recorder
from haloforge.errors import ProblemFaultError
from haloforge.languages.python_parser import parse_expression, parse_module
from haloforge.schema import UNPARSED, Limits, Outcome, Problem
from haloforge.verify.converted_calls import matching_entry_point
from haloforge.verify.extraction.extract import Extracted, names_called
from haloforge.verify.judges.tests import run_tests
from haloforge.verify.kinds.base import with_prelude
from haloforge.verify.verifier import Verifier

Arguments = dict[str, Any]
_RECORDER_SOURCE = Path(recorder.__file__).read_text()
# Captures the text of a call in a line that the recorder printed.
_REPORTED_CALL = re.compile(rf"^{re.escape(recorder.MARKER)}(.*)$", re.M)
_LIMITS = Limits(wall_s=20, output_kb=8192)


class NotPortableError(Exception):
    """Raised if a problem cannot be ported. The message gives the reason in general terms, so that
    problems can be counted by reason."""


class Recorded(NamedTuple):
    """One call of a reference solution: the function's name, its arguments and its result."""

    function: str
    arguments: Arguments
    result: Any


class Reference:
    """Runs a problem's Python reference in the sandbox. The methods raise NotPortableError if the
    problem cannot be ported, and InfraError if the sandbox fails."""

    def __init__(self, problem: Problem, verifier: Verifier) -> None:
        self._problem = problem.model_copy(update={"limits": _LIMITS})
        self._verifier = verifier
        # The prelude is code that every solution may rely on, such as imports.
        self._code = with_prelude(problem.reference["python"], problem, "python")

    def calls_of_tests(self) -> list[Recorded]:
        """Returns the distinct calls that the problem's tests make. All must call the same
        function."""
        calls = self._run_tests()
        if calls is None:
            raise NotPortableError("its reference does not pass its tests")
        # An unportable call is reported under a special name, with the reason as its result.
        if unsupported := [call for call in calls if call.function == recorder.UNSUPPORTED]:
            raise NotPortableError(unsupported[0].result)
        if not calls:
            raise NotPortableError(
                "its tests never call the solution, or their values are too large to port"
            )
        if len({call.function for call in calls}) > 1:
            raise NotPortableError("its tests call more than one of the solution's functions")
        distinct = {repr(call.arguments): call for call in calls}
        return [*distinct.values()]

    def passes_with(self, call: Recorded, result: Any) -> bool:
        """Returns whether the tests still pass if this call gives another result."""
        return self._run_tests(replaced={repr(call.arguments): result}) is not None

    def passes_with_keys_reversed(self) -> bool:
        """Returns whether the tests still pass if returned dictionaries are in reverse order."""
        return self._run_tests(reverses_keys=True) is not None

    def entry_point_for(self, name: str) -> str:
        """Returns `name`, or `Solution().name` if the reference has the function as a method."""
        return matching_entry_point(name, self._code)

    def definition_of(self, function: str) -> ast.FunctionDef | None:
        """Returns the reference's last definition of a function or a method."""
        class_name, _, name = function.rpartition("().")
        body = self._classes().get(class_name, self._statements())
        found = [each for each in body if isinstance(each, ast.FunctionDef) and each.name == name]
        return found[-1] if found else None

    def _statements(self) -> list[ast.stmt]:
        try:
            return parse_module(self._code).body
        except UNPARSED:
            return []

    def _classes(self) -> dict[str, list[ast.stmt]]:
        return {
            each.name: each.body for each in self._statements() if isinstance(each, ast.ClassDef)
        }

    def _tested_names(self) -> list[str]:
        """Returns the functions whose calls are recorded. `Solution().twoSum` is a method."""
        problem = self._problem
        tests = problem.test_code or ""
        names = names_called(tests, problem.entry_point, problem.judge)
        entry_point = problem.entry_point or ""
        classes = self._classes()
        # Only the entry point is recorded, because the tests may call helpers too.
        if (entry_point in names and entry_point not in classes) or "()." in entry_point:
            return [entry_point]
        if any(map(self.definition_of, names)):
            return names
        methods = [
            f"{name}().{method}"
            for name in names
            for method in dict.fromkeys(re.findall(r"\.(\w+)", tests))
            if name in classes and self.definition_of(f"{name}().{method}")
        ]
        for method in methods:
            constructor = self.definition_of(f"{method.partition('()')[0]}().__init__")
            if constructor and len(constructor.args.args) > 1:
                raise NotPortableError("its tests call methods of objects that they construct")
        return methods or names

    def _run_tests(self, **changes: Any) -> list[Recorded] | None:
        """Runs the problem's tests. `changes` are passed to the recorder's `record_calls`."""
        problem = self._problem
        tests = problem.test_code or ""
        names = self._tested_names()
        # Random tests are seeded, so that porting gives the same result every time. Tests with a
        # `__future__` import are not, because no statement may come before that import.
        if "random" in tests and "__future__" not in tests:
            seeded = f"__import__('random').seed(0)\n{tests}"
            problem = problem.model_copy(update={"test_code": seeded})
        return self._run(
            problem, f"_haloforge['record_calls'](globals(), {names!r}, **{changes!r})"
        )

    def results_for(
        self, function: str, recorded: Sequence[Arguments], new: Sequence[Arguments]
    ) -> list[Recorded]:
        """Calls the reference with the `recorded` and the `new` arguments, and returns the calls
        whose result is portable. A result that depends on the order within a set or a dictionary is
        not. `recorded` came from the original tests, and `new` are additional inputs."""
        # The recorder makes these calls itself, so the only test just starts it.
        arguments_text = f"{self._code!r}, {function!r}, {[*recorded, *new]!r}, {len(recorded)}"
        starter = (
            f"def haloforge_run(): return _haloforge['run_inputs'](globals(), {arguments_text})"
        )
        tests = {"judge": "function", "test_code": "assert haloforge_run()", "entry_point": None}
        calls = self._run(self._problem.model_copy(update=tests), starter)
        if calls is None and new:  # One of the new inputs took too much memory or time.
            return self.results_for(function, recorded, ())
        return [call for call in calls or () if call.function == function]

    def _run(self, problem: Problem, last_line: str) -> list[Recorded] | None:
        """Runs the problem's tests, and returns the calls that the recorder reports, or None if the
        tests fail."""
        # The recorder's code runs in the namespace `_haloforge`, so its names cannot clash with the
        # reference's. `last_line` then calls one of its functions.
        loading = (
            f"_haloforge = {{}}\n__import__('builtins').exec({_RECORDER_SOURCE!r}, _haloforge)"
        )
        solution = Extracted(f"{self._code}\n{loading}\n{last_line}\n", "python")
        workplace = self._verifier.workplace(problem)
        try:
            judgement, printed = run_tests(solution, problem, workplace.sandbox, workplace.settings)
        except ProblemFaultError as error:
            _require_modules(str(error))
            return None
        if judgement.outcome is not Outcome.PASSED:
            _require_modules(judgement.diagnostics)
            return None
        calls = []
        for line in _REPORTED_CALL.findall(printed.decode(errors="replace")):
            # The reference itself may print a line that only looks like a recorded call.
            with suppress(*UNPARSED, TypeError):
                function, arguments, result = ast.literal_eval(parse_expression(line))
                calls.append(Recorded(str(function), dict(arguments), result))
        return calls


def _require_modules(diagnostics: str) -> None:
    """Raises NotPortableError if a run has failed for lack of a module."""
    if missing := re.search(r"No module named '([\w.]+)'", diagnostics):
        raise NotPortableError(
            f"it imports {missing[1]}, which the sandbox lacks (see the setting verify.python)"
        )
