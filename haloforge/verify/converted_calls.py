"""Adjusts a problem to the program that is about to be judged.

This concerns Python tests that were generated from a data set's list of calls, which
`tasks/forms/python_calls.py` does, and the imports of Go programs with appended tests.

The stored problem stays as it is, because a run resumes only if its problems are unchanged.
"""

import re

from haloforge.schema import Problem
from haloforge.verify.extraction.statements import names_of
from haloforge.verify.judges.given_code import go_prelude
from haloforge.verify.kinds import JUDGES

_START_OF_TESTS = "import json\ncases = json.loads("
COMPARE_NUMBERS = """\
    if type(wanted) is int and isinstance(found, float) and abs(found) < 1e300:
        return round(found) == wanted and abs(found - round(found)) <= 1e-6
    if type(wanted) is float and isinstance(found, (int, float)) and abs(wanted) < 1e300:
        return abs(found) < 1e300 and abs(found - wanted) <= 1e-6 * max(1, abs(wanted))
"""
"""The lines of the test code that compare two numbers. The bound of 1e300 keeps out infinities,
NaN, and integers that are too large for a float."""
_COMPARE_NUMBERS_IN_FORMAT_5 = """\
    numbers = isinstance(found, (int, float)) and type(wanted) in (int, float)
    if numbers and (isinstance(found, float) or type(wanted) is float) and abs(wanted) < 1e300:
        scale = max(1, abs(wanted)) if type(wanted) is float else 1
        return abs(found) < 1e300 and abs(found - wanted) <= 1e-6 * scale
"""
"""The same lines in the files that release 0.5.0 prepared. They round a large expected integer to a
float, so a wrong result can pass."""


def has_generated_tests(problem: Problem) -> bool:
    """Returns whether the problem's Python tests were generated from a list of calls."""
    return (problem.test_code or "").startswith(_START_OF_TESTS)


def adjusted_for(problem: Problem, code: str) -> Problem:
    """Returns `problem` as it is to judge the program `code`. The tests call a function or a
    method, whichever the program defines. Tests that release 0.5.0 generated get today's comparison
    of numbers. A Go program gets the imports for which the model had no place."""
    # A benchmark with its own extraction follows its official harness, which supplies nothing.
    if problem.language == "go" and JUDGES[problem.judge].appends_tests and not problem.extraction:
        prelude = f"{problem.prelude or ''}\n{go_prelude(code, problem)}".strip()
        return problem.model_copy(update={"prelude": prelude or None})
    if not (problem.entry_point and has_generated_tests(problem)):
        return problem
    test_code = (problem.test_code or "").replace(_COMPARE_NUMBERS_IN_FORMAT_5, COMPARE_NUMBERS)
    entry_point = matching_entry_point(problem.entry_point, code)
    return problem.model_copy(update={"test_code": test_code, "entry_point": entry_point})


def matching_entry_point(entry_point: str, code: str) -> str:
    """Returns `entry_point`, such as `add` or `Solution().add`, in the form that the Python program
    `code` defines. The data sets' own judges accept both a function and a method of `Solution`."""
    class_name, _, name = entry_point.rpartition("().")
    class_name = class_name or "Solution"
    defined = names_of(code, "python")
    is_method = re.search(rf"\bdef\s+{name}\s*\(\s*(?:self|cls)\b", code)
    if class_name in defined and name not in defined:
        return f"{class_name}().{name}"
    if name in defined and class_name not in defined and not is_method:
        return name
    return entry_point
