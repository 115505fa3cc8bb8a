"""Builds the tests, limits and checkers of problems from programming contest data sets.

The converters of several data sets share these helpers.
"""

import json
import re
from itertools import takewhile
from typing import Any

from haloforge.files.rows import Row
from haloforge.tasks.forms.adapter import Adapted, LeftOut, solved, with_unix_line_ends
from haloforge.tasks.forms.cases import Tests
from haloforge.tasks.forms.fields import judge_in, text
from haloforge.tasks.language_request import append_language_request
from haloforge.tasks.tested_names import with_names_shown

SMALLEST_MB = 64
"""The smallest memory limit that a problem gets. Some contests allow less, but an interpreter or a
large standard library needs this much."""
# Matches a statement that allows any letter case, such as "You can print each letter in any case"
# or "The answer is case-insensitive". It does not match the idiom "in any case, ...".
_ANY_CASE = re.compile(
    r"(?i)\b(?:print|output)\b[^\n]{0,80}"  # "print each letter ..."
    r"\bin (?:any|either|arbitrary) (?:letter )?(?:case|register)\b(?!,)"  # "... in any case"
    r"|\b(?:answer|output|checker)\b[^.\n]{0,30}"  # Or "the answer is ..."
    r"\bcase[- ]insensitive"  # "... case-insensitive"
)


def stdio(
    question: str, tests: Tests, language: str | None, public: Tests | None = None
) -> dict[str, Any]:
    """Returns the fields of a problem that is judged by what a program prints. Leading tests that
    are also in `public` may be shown to the model.

    As in contests, outputs are compared word by word, and decimal numbers may differ by 1e-6.
    Letter case is ignored if the statement allows any case.
    """
    prompt = question if language is None else append_language_request(question, language)
    judge: dict[str, Any] = {"judge": "stdio", "tests": tests, "comparison": "float"}
    if _ANY_CASE.search(question):
        judge["ignore_case"] = True
    shown = set(map(_stripped, public or []))
    leading_public = list(takewhile(lambda test: _stripped(test) in shown, tests))
    if leading_public:
        judge["num_public_tests"] = len(leading_public)
    return {"prompt": prompt, "language": language, **judge}


def _stripped(test: dict[str, str]) -> tuple[str, ...]:
    """Returns a test's input and output without surrounding white space, for comparing tests."""
    return tuple(value.strip() for value in test.values())


def problem_with_tests(
    row: Row,
    question: str,
    tests: str,
    starter: str = "",
    code: str = "",
    function: str = "",
    language: str = "python",
) -> dict[str, Any] | LeftOut:
    """Returns the fields of the problem in a row, or the reason why the row is left out.

    `question` and `tests` name the columns with the statement and the tests. The tests may use
    standard input or call a function. `starter` is the code that a solution must begin with, and
    `code` is a known solution. `function` names the function to call if the tests do not name it.
    """
    statement = text(row, question).strip()
    starter = with_unix_line_ends(starter).strip()
    # Parse the column `tests` into the problem's fields for testing. The text shows whether the
    # function under test is a method of a class `Solution`.
    judge = judge_in(row, tests, f"{statement}\n{starter or code}", function)
    if not judge:
        return LeftOut("it has no tests")
    # The field `tests` holds pairs of input and output. Without it, Python code tests a function.
    if "tests" in judge:
        public = judge["tests"][: judge.get("num_public_tests", 0)]
        return stdio(statement, distinct(judge["tests"]), language, public)
    if starter and starter not in statement:
        statement += f"\n\nBegin your answer with this code:\n\n```python\n{starter}\n```"
    return python_tested_problem(statement, judge)


def with_solution(
    problem: dict[str, Any] | LeftOut, code: str, language: str = "python", /, **names: Any
) -> Adapted:
    """Returns a row's problem together with its conversation for SFT. `names` has further fields of
    the problem, such as its id. If `code` is not empty, it becomes the problem's reference solution
    and the conversation's answer."""
    if isinstance(problem, LeftOut):
        return Adapted(problem, problem)
    reference = {"reference": {language: code}} if code else {}
    return Adapted({**names, **problem, **reference}, solved(problem["prompt"], code, language))


def python_tested_problem(question: str, judge: dict[str, Any]) -> dict[str, Any] | LeftOut:
    """Returns the fields of a problem that is judged by Python tests. The prompt is extended to
    show the names that the tests call."""
    try:
        shown = with_names_shown({**judge, "language": "python", "prompt": question})
    except ValueError as error:
        return LeftOut(str(error))
    return {**shown, "prompt": f"{shown['prompt']}\n\nAnswer in Python, in a ```python block."}


def distinct(tests: Tests) -> Tests:
    """Returns `tests` without duplicates. Many data sets repeat the statement's examples among
    their other tests."""
    return list({tuple(test.values()): test for test in tests}.values())


def limits(seconds: float | None, megabytes: float | None) -> dict[str, Any]:
    """Converts a contest's limits to the sandbox's limits. Contests limit CPU time. The wall-clock
    limit is twice that time plus one second, because nodes are shared."""
    time = {"cpu_s": seconds, "wall_s": 2 * seconds + 1} if seconds and seconds > 0 else {}
    memory = {"memory_mb": max(int(megabytes), SMALLEST_MB)} if megabytes else {}
    return {**time, **memory}


# A checker decides whether an output is correct if several outputs are. This template defines the
# function `check` that haloforge calls, which runs a contest's checker program on three files.
CHECKER = """\
import contextlib, io, sys

SOURCE = {source}

def check(stdin, stdout, expected):
    held = (("input.txt", stdin), ("correct_output.txt", expected), ("solution_output.txt", stdout))
    for name, text in held:
        with open(name, "w", encoding="utf-8") as file:
            file.write(text)
    sys.argv = ["checker.py", *(name for name, _ in held)]
    printed = io.StringIO()
    with contextlib.redirect_stdout(printed), contextlib.suppress(SystemExit):
        exec(compile(SOURCE, "checker.py", "exec"), {{"__name__": "__main__"}})
    return printed.getvalue().strip() == "1"
"""


def checker_script(source: str) -> str:
    """Wraps a contest's checker program `source` as a problem's `checker`. The program's arguments
    are three files: the input, the expected output and the actual output. It prints 1 if the output
    is correct."""
    return CHECKER.format(source=json.dumps(source))
