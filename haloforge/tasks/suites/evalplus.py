"""HumanEval+ and MBPP+ (Liu et al. 2023), from the JSON Lines files that EvalPlus releases.

A row has inputs and a reference solution, but no expected values. The tests therefore run the
reference on each input in their sandbox, and compare the program's results with it as EvalPlus
0.3.1 does.

Each problem's tests are Python source, made from one of two templates. With `official`,
the prompts and time limits follow EvalPlus's harness, so that scores are comparable
with published ones. Otherwise, haloforge's own protocol applies, with one time limit
for all inputs. The "base" inputs are the original benchmark's, and the "plus" inputs
are those that EvalPlus added.
"""

import json
import math
from collections.abc import Iterable, Iterator
from typing import Any

from haloforge.files.rows import Row
from haloforge.schema import Problem
from haloforge.tasks.suites.humaneval import END, HUMANEVAL_STOP, as_evalplus, evalplus_chat
from haloforge.tasks.suites.protocol import INSTRUCT, Style

MBPP_STOP = [*END, '\n"""', "\nassert"]
"""The stop sequences that EvalPlus uses for base models on MBPP+."""
LIMITS = {"wall_s": 20, "memory_mb": 4096}
"""The limits for all tests of a problem together. Some problems have a thousand inputs, and
EvalPlus allows 4 GiB of memory."""
OFFICIAL_LIMITS = {"wall_s": 180, "memory_mb": 4096, "output_kb": 512 * 1024}
"""The overall limits in the official protocol. They also cover the reference solution, which runs
inside the tests. The tests limit each call separately, based on the time that the reference
took."""
RELATIVE = 1e-7
"""The relative tolerance for floats."""

COMPARISON = f"""\
def floats(value):
    many = isinstance(value, (list, tuple)) and len(value) > 0
    return all(isinstance(v, float) for v in value) if many else isinstance(value, float)

def close(out, expected, atol):
    if isinstance(expected, (list, tuple)):
        same = isinstance(out, (list, tuple)) and len(out) == len(expected)
        return same and all(close(o, e, atol) for o, e in zip(out, expected))
    return out == expected or abs(out - expected) <= atol + {RELATIVE} * abs(expected)
"""
"""The source of the helper functions with which the generated tests compare floats."""

CHECK = """\
import copy, json, math
solution = {{}}
exec({solution!r}, solution)
reference = solution[{name!r}]

def tuples(value):
    return tuple(map(tuples, value)) if isinstance(value, list) else value

inputs = [{typed} for i in json.loads({inputs!r})]

{comparison}
def check(candidate):
    atol = {atol}
    expected = [reference(*copy.deepcopy(i)) for i in inputs]
    for i, exp in zip(inputs, expected):
        out = candidate(*copy.deepcopy(i))
        {special}
        if atol == 0 and floats(exp):
            atol = 1e-6
        if out == exp:
            continue
        assert atol != 0 and type(out) is type(exp) and close(out, exp, atol), (i, out, exp)
"""
"""The template of the tests for haloforge's protocol. In both templates, `i` is one input, `out` is
the program's result, `exp` is the reference's result, and `atol` is the absolute tolerance.
`{typed}` restores an input's Python types, and `{special}` is a problem's own check, if it has one.
"""

# The text of this template, even its comments, is part of each problem's digest, so any edit would
# keep existing runs from resuming. Its names and numbers are explained below it instead.
OFFICIAL = """\
import copy, json, marshal, math, signal, time
_solution = {{}}
exec({solution!r}, _solution)
_reference = _solution[{name!r}]
_passed = []

def tuples(value):
    return tuple(map(tuples, value)) if isinstance(value, list) else value

{comparison}
def _bytes(value):
    try:
        return len(marshal.dumps(value))
    except ValueError:
        return 0

def _solved(i):
    start = time.monotonic()
    exp = _reference(*copy.deepcopy(i))
    took = time.monotonic() - start
    return i, exp, max(4, 4 * took) + _bytes(exp) / 2e6  # an answer's way between sandboxes

def _compare(inputs, candidate):
    begun = time.monotonic()
    cases = [_solved({typed}) for i in json.loads(inputs)]
    most = max(60, 4 * (time.monotonic() - begun))  # a solution may take a minute itself
    atol, left = {atol}, min(most, math.fsum(limit for _, _, limit in cases)) + 2
    for i, exp, limit in cases:
        given, start = copy.deepcopy(i), time.monotonic()
        signal.setitimer(signal.ITIMER_REAL, max(0.001, min(limit, left)))
        out = candidate(*given)
        signal.setitimer(signal.ITIMER_REAL, 0)
        left -= time.monotonic() - start
        {special}
        if atol == 0 and _floats(exp):
            atol = 1e-6
        if out == exp:
            continue
        assert atol != 0 and type(out) is type(exp) and _close(out, exp, atol), (i, out, exp)

def test_base():
    _compare({base!r}, {name})
    _passed.append("base")

def test_plus():
    assert _passed, "a base test failed"
    _compare({plus!r}, {name})
"""
"""The template of the tests for the official protocol, with a time limit for each call. It has two
test functions, because EvalPlus reports the base tests separately. Its helpers' names begin with
`_`, so that they cannot clash with any function in the data sets.

`_solved` runs the reference on one input, and returns the input, the expected result and the time
limit for the model's call. That limit is four times the reference's time, but at least 4 s. The
model's code runs in another sandbox, so the time to send its result at 2 MB/s is added.

`_compare` also limits all calls together. `most` is four times the reference's total time, but at
least 60 s. `left` counts down the remaining seconds. It starts at `most` or at the sum of the
calls' limits, whichever is less, plus 2 s to spare."""

# These statements are inserted into the tests' loop over the inputs, for problems that have several
# right results. `continue` skips the usual comparison.
# The result may be any root of the polynomial whose coefficients are the first argument.
ROOT = "assert abs(sum(c * math.pow(out, k) for k, c in enumerate(i[0]))) <= atol; continue"
AS_SETS = "assert set(out) == set(exp), (i, out, exp); continue"
# The reference returns a regex match or None. The program may return a bool instead.
NOT_NONE = (
    "assert (out if isinstance(out, bool) else out is not None) == (exp is not None), (i, out, exp)"
    "; continue"
)
# A pyramid's surface area is also accepted if its height is read as vertical instead of slanted.
PYRAMID = (
    "if abs(out - round(i[0]**2 + 2 * i[0] * math.sqrt((i[0] / 2)**2 + i[1]**2))) <= atol: continue"
)
# The distance between two numbers' digits is also accepted if the shorter one is padded with zeros.
DIGITS = (
    "width = max(len(str(n)) for n in i); "
    "pair = [str(n).zfill(width) for n in i]; "
    "other = sum(abs(int(a) - int(b)) for a, b in zip(*pair)); "
    "exp = out if out == other else exp"
)
SPECIAL = {
    "find_zero": ROOT,
    **dict.fromkeys(
        (
            *("similar_elements", "find_char_long", "common_in_nested_lists", "extract_singly"),
            *("larg_nnum", "intersection_array", "find_dissimilar", "Diff"),
        ),
        AS_SETS,
    ),
    **dict.fromkeys(("check_str", "text_match_three", "text_starta_endb"), NOT_NONE),
    "are_equivalent": "continue",
    "sum_div": "if out == 0: continue",
    "surface_Area": PYRAMID,
    "digit_distance_nums": DIGITS,
}
"""Maps a function's name to the check that EvalPlus makes instead of, or in addition to, comparing
the results for equality."""

PAIRS = "[[tuple(b) for b in a] for a in i]"
"""The expression that converts each argument of a test input from JSON to a list of tuples."""
TYPED = {
    **dict.fromkeys(
        (
            *(2, 116, 132, 143, 222, 261, 273, 394, 399, 421, 424, 429, 470, 560, 579, 596, 616),
            *(630, 726, 740, 744, 809),
        ),
        "[tuple(a) for a in i]",
    ),
    **dict.fromkeys((63, 64, 70, 94, 120, 237, 272, 299, 400, 409, 417, 438, 473, 614, 780), PAIRS),
    **dict.fromkeys((75, 413, 444, 753), "[[tuple(a) for a in i[0]], i[1]]"),
    **dict.fromkeys((106, 750), "[i[0], tuple(i[1])]"),
    115: "[[set(a) if isinstance(a, list) and a else {} for a in i[0]]]",
    124: "(float(i[0]), complex(i[1]))",
    **dict.fromkeys((250, 405, 446, 617, 720, 763, 808), "[tuple(i[0]), i[1]]"),
    **dict.fromkeys((259, 401, 445), "[tuple(map(tuple, a)) for a in i]"),
    278: "[tuple(tuple(b) if isinstance(b, list) else b for b in i[0])]",
    307: "[tuple(i[0]), i[1], i[2]]",
    722: "[{k: tuple(v) for k, v in i[0].items()}, *i[1:]]",
    252: "[complex(i[0])]",
    **dict.fromkeys((580, 615, 791), "[tuples(a) for a in i]"),
}
"""Maps the id of an MBPP task to an expression that restores the types that JSON lacks, such as
tuples. In the expression, `i` is the input as it was parsed from JSON."""
_AS_PARSED = "i"  # This expression leaves the input's types as they are.


def humaneval_plus(rows: Iterable[Row], style: Style, official: bool = False) -> Iterator[Problem]:
    """Yields the problems of HumanEvalPlus.jsonl."""
    for row in rows:
        solution = row["prompt"] + row["canonical_solution"]
        yield _problem(row, style, solution, _AS_PARSED, HUMANEVAL_STOP, official)


def mbpp_plus(rows: Iterable[Row], style: Style, official: bool = False) -> Iterator[Problem]:
    """Yields the problems of MbppPlus.jsonl. Each prompt is a docstring that shows one test."""
    for row in rows:
        task_number = int(row["task_id"].rpartition("/")[2])
        typed = TYPED.get(task_number, _AS_PARSED)
        yield _problem(row, style, row["canonical_solution"], typed, MBPP_STOP, official)


def _problem(
    row: Row, style: Style, solution: str, typed: str, stop: list[str], official: bool
) -> Problem:
    """Converts one row. `typed` is the expression that restores the types of an input, and `stop`
    holds the stop sequences for base models."""
    name = row["entry_point"]
    prompt = row["prompt"].strip() + "\n"
    prompt_fields: dict[str, Any]
    prompt_fields = evalplus_chat(prompt) if style == INSTRUCT else {"prefix": prompt, "stop": stop}
    base = row["base_input"]
    plus = row["plus_input"]
    task_id = row["task_id"]
    template = CHECK
    comparison = COMPARISON
    if official:
        # With these fields, code is also extracted in EvalPlus's way, with no added imports.
        prompt_fields = as_evalplus(prompt, style, stop)
        template = OFFICIAL
        # These tests share a namespace with the program, so their helpers get private names.
        comparison = COMPARISON.replace("floats", "_floats").replace("close", "_close")
    # CHECK reads `inputs`, and OFFICIAL reads `base` and `plus` instead.
    test_code = template.format(
        solution=solution,
        name=name,
        typed=typed,
        inputs=json.dumps([*base, *plus]),
        base=json.dumps(base),
        plus=json.dumps([arguments for arguments in plus if not _is_huge(task_id, arguments)]),
        atol=row["atol"],
        comparison=comparison,
        special=SPECIAL.get(name, "pass"),
    )
    return Problem.model_validate(
        {
            "problem_id": task_id,
            **prompt_fields,
            "judge": "function",
            "test_code": test_code,
            "entry_point": name,
            "limits": OFFICIAL_LIMITS if official else LIMITS,
            "reference": {"python": solution},
        }
    )


def _is_huge(task: str, arguments: list[Any]) -> bool:
    """Returns whether a test's result would have more than a million elements.

    This concerns only Mbpp/255, which lists all combinations of n colours. Its largest result is a
    gigabyte of text, which is too much to pass between sandboxes.
    """
    if task != "Mbpp/255":
        return False
    colours, n = arguments
    return bool(colours) and n > 0 and n * math.comb(len(colours) + n - 1, n) > 10**6
