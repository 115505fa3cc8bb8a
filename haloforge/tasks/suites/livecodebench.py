"""Converts the rows of LiveCodeBench (Jain et al. 2024), from the hub's `code_generation_lite`, to
problems.

A protocol fixes how completions are prompted and judged, and there are two. The official protocol
follows the authors' harness, with their prompt of 2024-12-26 (commit 264e841), and uses the
constants named `OFFICIAL_...`. haloforge's protocol `own` uses the authors' earlier prompt.
"""

import json
from collections.abc import Iterable, Iterator
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.schema import Problem
from haloforge.tasks.packed_tests import unpack_tests
from haloforge.tasks.suites.protocol import Style

SYSTEM = (
    "You are an expert Python programmer. You will be given a question (problem specification) and "
    "will generate a correct Python program that matches the specification and passes all tests. "
    "You will NOT return anything except for the program."
)
OFFICIAL_SYSTEM = SYSTEM.removesuffix(" You will NOT return anything except for the program.")
WITH_STARTER = (
    "You will use the following starter code to write the solution to the problem and enclose your "
    "code within delimiters."
)
"""The instruction for a problem with starter code, in the authors' words."""
WITHOUT_STARTER = (
    "Read the inputs from stdin solve the problem and write the answer to stdout (do not directly "
    "test on the sample inputs). Enclose your code within delimiters as follows."
)
OFFICIAL_WITHOUT_STARTER = (
    f"{WITHOUT_STARTER} Ensure that when the python program runs, it reads the inputs, runs the "
    "algorithm and writes output to STDOUT."
)
STOP = ["###"]
"""The strings that end a completion in the official protocol."""
STARS = (
    *("string", "re", "datetime", "collections", "heapq", "bisect", "copy", "math", "random"),
    *("statistics", "itertools", "functools", "operator", "io", "sys", "json", "builtins"),
)
"""The modules from which LiveCodeBench imports all names, with `from module import *`."""
PRELUDE = "".join(
    [
        *(f"from {name} import *\n" for name in (*STARS, "typing")),
        *(f"import {name}\n" for name in STARS if name != "builtins"),
        "sys.setrecursionlimit(50000)\n",
    ]
)
"""The imports that LiveCodeBench's authors put before every program."""
OFFICIAL_PRELUDE = f"""\
import builtins, sys
def exit(*_):
    raise SystemExit
builtins.exit, builtins.quit, sys.exit = exit, None, exit
sys.set_int_max_str_digits(50000)
{PRELUDE}"""
"""The prelude for the official protocol. It makes `exit` always succeed, because LiveCodeBench's
authors ignore a program's exit status."""
RUN_LIMITS = {"wall_s": 6, "memory_mb": 4096}
"""The time and memory limits for one run of a program that reads standard input."""
CALL_LIMITS = {"wall_s": 30, "memory_mb": 4096}
"""The limits for all calls of a program together. LiveCodeBench's authors allow 6 s for each
call."""
# The official protocol's limit for a whole program allows these seconds beyond the calls' limits.
_SPARE_S_PER_CALL = 1
_SPARE_S_PER_PROGRAM = 5
OFFICIAL_LIMITS = {**RUN_LIMITS, "output_kb": 64 * 1024}
"""The limits for the official protocol. The output limit is high because LiveCodeBench's authors do
not limit output."""
CHECKER = """\
from decimal import Decimal, InvalidOperation

def numbers(line):
    try:
        return [Decimal(word) for word in line.split()]
    except InvalidOperation:
        return None

def lines(text):
    return [line.strip() for line in text.strip().split("\\n")]

def check(stdin, stdout, expected):
    found, wanted = lines(stdout), lines(expected)
    if len(found) != len(wanted):
        return False
    for one, other in zip(found, wanted):
        if one != other and (numbers(one) is None or numbers(one) != numbers(other)):
            return False
    return True
"""
"""The code that compares a program's output with the expected output, line by line."""
CALLS = """\
import json
cases = json.loads({cases!r})

def check(candidate):
    method = getattr(candidate(), {name!r})
    for given, wanted in cases:
        expected = json.loads(wanted)
        found = method(*[json.loads(line) for line in given.split("\\n")])
        found = list(found) if isinstance(found, tuple) else found
        assert found == expected, (given, found, expected)
"""
"""The template of the tests that call a method of the class `Solution`."""

OFFICIAL_CALLS = """\
import json, signal
import solution
cases = json.loads({cases!r})

def test_calls():
    owner = solution.Solution() if hasattr(solution, "Solution") else solution
    method = getattr(owner, {name!r})
    for given, wanted in cases:
        expected, given = json.loads(wanted), [json.loads(line) for line in given.split("\\n")]
        signal.alarm({wall_s})
        found = method(*given)
        signal.alarm(0)
        found = list(found) if isinstance(found, tuple) else found
        assert found == expected, (given, found, expected)
"""
"""The template of the tests that call a function in the official protocol. Each call has its own
time limit."""


def livecodebench(rows: Iterable[Row], style: Style, official: bool = False) -> Iterator[Problem]:
    """Yields LiveCodeBench's problems, with their public and hidden tests.

    A test either uses standard input, or calls a method of the class `Solution`. The official
    protocol also accepts a plain function in place of that method. Lines of output must equal the
    expected lines as text or as decimal numbers.

    `style` says whether the model is a chat model or a base model, and is not used by this suite.
    """
    for row in rows:
        tests, num_public = _tests(row)
        cases = [(test["input"], test["output"]) for test in tests]
        day = row["contest_date"][: len("YYYY-MM-DD")] if official else None
        function_name = json.loads(row["metadata"]).get("func_name")
        judge_fields: dict[str, Any]
        if function_name is None:
            runs = [{"stdin": given, "stdout": expected} for given, expected in cases]
            limits = OFFICIAL_LIMITS if official else RUN_LIMITS
            judge_fields = {"judge": "stdio", "tests": runs, "checker": CHECKER, "limits": limits}
            judge_fields["num_public_tests"] = num_public
        elif official:
            seconds = RUN_LIMITS["wall_s"]
            code = OFFICIAL_CALLS.format(
                cases=json.dumps(cases), name=function_name, wall_s=seconds
            )
            judge_fields = {"judge": "function", "test_code": code}
            # The test code times each call, so the overall limit only has to leave room for all.
            total_s = (seconds + _SPARE_S_PER_CALL) * len(cases) + _SPARE_S_PER_PROGRAM
            judge_fields["limits"] = {**CALL_LIMITS, "wall_s": total_s}
        else:
            code = CALLS.format(cases=json.dumps(cases), name=function_name)
            judge_fields = {"judge": "function", "test_code": code, "entry_point": "Solution"}
            judge_fields["limits"] = CALL_LIMITS
        yield Problem.model_validate(
            {
                "problem_id": f"livecodebench/{row['question_id']}",
                "messages": [
                    {"role": "system", "content": OFFICIAL_SYSTEM if official else SYSTEM},
                    {"role": "user", "content": _question(row, official)},
                ],
                "language": "python",
                "prelude": OFFICIAL_PRELUDE if official else PRELUDE,
                # `extraction` selects the authors' way to find the program in a completion.
                **({"stop": STOP, "extraction": "livecodebench", "date": day} if official else {}),
                "difficulty": row["difficulty"],
                "tags": [row["platform"]],
                **judge_fields,
            }
        )


def _question(row: Row, official: bool) -> str:
    """Returns a question in the generic prompt that LiveCodeBench's authors use for chat models."""
    starter = row["starter_code"]
    without_starter = OFFICIAL_WITHOUT_STARTER if official else WITHOUT_STARTER
    return (
        f"### Question:\n{row['question_content']}\n\n"
        f"### Format: {WITH_STARTER if starter else without_starter}\n"
        f"```python\n{starter or '# YOUR CODE HERE'}\n```\n\n"
        "### Answer: (use the provided format with backticks)\n\n"
    )


def _tests(row: Row) -> tuple[list[dict[str, str]], int]:
    """Returns the public tests followed by the hidden tests, and the number of public tests."""
    try:
        public = json.loads(row["public_test_cases"])
        return [*public, *unpacked(row["private_test_cases"])], len(public)
    except ValueError as error:
        raise InputError(
            f"this row's tests cannot be read: {error}; if you downloaded this file "
            "yourself, your copy may be corrupt, so download it again",
            place=row.place,
        ) from None


def unpacked(text: str) -> list[dict[str, str]]:
    """Parses LiveCodeBench's hidden tests. They are either JSON, or a JSON string that was pickled,
    compressed and encoded in base 64.

    Raises ValueError for anything else.
    """
    tests = json.loads(text) if text.lstrip().startswith("[") else unpack_tests(text)
    if not isinstance(tests, list):
        raise ValueError(f"expected a list of tests, found a value of type {type(tests).__name__}")
    return tests
