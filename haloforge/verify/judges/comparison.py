"""Decides whether a program's output is correct, by comparison or with the problem's checker."""

import json
import math
import re
from collections.abc import Sequence
from decimal import Context, Decimal, localcontext

from haloforge.errors import ProblemFaultError
from haloforge.sandbox.places import PYTHON
from haloforge.schema import Comparison, Limits, Test
from haloforge.verify.judges.judgement import describe_ending
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings

FLOAT_TOLERANCE = 1e-6
# A decimal number with more characters than this matches only if its text is identical.
LONGEST_NUMBER = 400
# These patterns match numbers as programs print them, so `007` and `1e3` count as text. An exponent
# needs either a sign or a decimal point before it, as in Java's `5.0E7`.
_WHOLE = r"(?:0|[1-9][0-9]*)"
INTEGER = re.compile(rf"[+-]?{_WHOLE}".encode())
_WITHOUT_POINT = rf"{_WHOLE}(?:[eE][+-][0-9]+)?"  # Such as 5 or 5e+07.
_WITH_POINT = rf"(?:{_WHOLE}\.[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?"  # Such as 5., .5 or 5.0E7.
DECIMAL = re.compile(rf"[+-]?(?:{_WITHOUT_POINT}|{_WITH_POINT})".encode())
SPECIAL = re.compile(rb"(?i)[+-]?(?:nan|inf|infinity)")
CHECKER_S = 10  # The checker's time limit, in seconds.
# This script runs the checker in a sandbox, and prints `1` or `0` for each test. Whatever the
# checker itself prints goes to standard error.
CHECKER_SCRIPT = """
import json, os, sys
result = os.dup(1)
os.dup2(2, 1)
checker = {"__name__": "checker"}
with open("checker.py", encoding="utf-8") as file:
    exec(compile(file.read(), "checker.py", "exec"), checker)
def check(*test):
    right = checker["check"](*test)
    if right not in (True, False):
        raise TypeError(f"check returned {right!r:.50}, not True or False")
    return right
for stdin, stdout, expected in json.load(sys.stdin):
    try:
        right = check(stdin, stdout, expected)
    except Exception as error:
        try:
            check(stdin, expected, expected)
        except Exception:
            raise error
        right = False
    os.write(result, b"1" if right else b"0")
"""


def outputs_match(
    printed: bytes,
    expected: bytes,
    comparison: Comparison,
    float_tolerance: float | None = None,
    ignore_case: bool = False,
) -> bool:
    """Returns whether `printed` matches `expected` under the given `comparison`.

    - `exact`: The bytes are the same.
    - `whitespace`: The lines are the same, apart from trailing white space and final empty lines.
    - `float`: The outputs have the same number of tokens. Each pair is the same text, or two
      numbers within `float_tolerance` (by default 1e-6), absolute or relative, whichever allows
      more.

    If `float` expects an integer, the tolerance is absolute, and a printed integer must be equal.
    For example, if 10^9 is expected, 10^9 + 1 and 1.000000001e+09 are wrong, and 1000000000.0 is
    correct. NaN matches NaN, and an infinity matches an infinity of the same sign.

    With `ignore_case`, the case of ASCII letters does not matter.
    """
    if ignore_case:
        printed, expected = printed.lower(), expected.lower()
    if comparison == "exact":
        return printed == expected
    if comparison == "whitespace":
        return _lines(printed) == _lines(expected)
    tolerance = FLOAT_TOLERANCE if float_tolerance is None else float_tolerance
    printed_words = printed.split()
    expected_words = expected.split()
    return len(printed_words) == len(expected_words) and all(
        one == other or _near(one, other, tolerance)
        for one, other in zip(printed_words, expected_words, strict=True)
    )


def _near(printed: bytes, expected: bytes, tolerance: float) -> bool:
    """Returns whether two words of output are numbers that are equal within `tolerance`. The
    docstring of `outputs_match` has the exact rules."""
    if SPECIAL.fullmatch(printed) and SPECIAL.fullmatch(expected):
        one, other = float(printed), float(expected)
        return one == other or (math.isnan(one) and math.isnan(other))
    if INTEGER.fullmatch(printed) and INTEGER.fullmatch(expected):
        # Decimal is used because int() takes quadratic time on long numbers.
        return Decimal(printed.decode()) == Decimal(expected.decode())
    if max(len(printed), len(expected)) > LONGEST_NUMBER:
        return False
    if not (DECIMAL.fullmatch(printed) and DECIMAL.fullmatch(expected)):
        return False
    if INTEGER.fullmatch(expected):
        with localcontext(Context(prec=2 * LONGEST_NUMBER, traps=[])):
            return abs(Decimal(printed.decode()) - Decimal(expected.decode())) <= tolerance
    one, other = float(printed), float(expected)
    # A number that is too large for a double matches only if its text is identical.
    if math.isinf(one) or math.isinf(other):
        return False
    return abs(one - other) <= tolerance * max(1.0, abs(other))


def _lines(text: bytes) -> list[bytes]:
    return [line.rstrip() for line in text.rstrip().split(b"\n")]


def excerpt(printed: bytes) -> str:
    """Returns the first 200 bytes of an output, quoted for diagnostics."""
    text = printed[:200].decode(errors="replace")
    return repr(text) + ("..." if len(printed) > 200 else "")


def beginning(printed: bytes) -> str:
    """Returns the first 200 bytes of an output as text."""
    return printed[:200].decode(errors="replace") + ("..." if len(printed) > 200 else "")


def run_checker(
    checker: str, runs: Sequence[tuple[Test, bytes]], sandbox: Sandbox, settings: VerifySettings
) -> list[bool]:
    """Runs the problem's checker, and returns `check(stdin, stdout, expected)` for each test.

    The checker gets the program's output as text, with U+FFFD in place of invalid UTF-8. All checks
    share one sandbox, which is separate from the program's sandbox.

    If the checker raises an exception or times out, it is tried on the expected output. If it fails
    there too, ProblemFaultError is raised. Otherwise the program's output counts as wrong.
    """
    rows = [(test.stdin, out.decode(errors="replace"), test.stdout) for test, out in runs]
    result = sandbox.run(
        (*PYTHON, "-c", CHECKER_SCRIPT),
        {"checker.py": checker.encode()},
        json.dumps(rows).encode(),
        run_limits(settings, Limits(wall_s=CHECKER_S)),
    )
    # A clean result means that the script exited with status 0 within its limits.
    if result.clean and len(result.stdout) == len(rows):
        return [answer == ord("1") for answer in result.stdout]
    if len(runs) > 1:  # The checker failed on some test, so each test is checked separately.
        return [run_checker(checker, [run], sandbox, settings)[0] for run in runs]
    test, printed = runs[0]
    if printed == test.stdout.encode():
        raise ProblemFaultError(f"checker {describe_ending(result)}")
    # This call raises ProblemFaultError if the checker also fails on the expected output.
    run_checker(checker, [(test, test.stdout.encode())], sandbox, settings)
    return [False]
