"""How the test code for a data set's calls compares numbers."""

import math
import random
from fractions import Fraction

import pytest

import haloforge
from haloforge.tasks.forms.cases import judge_fields
from haloforge.verify.converted_calls import _COMPARE_NUMBERS_IN_FORMAT_5, COMPARE_NUMBERS


def fields_for(wanted):
    return judge_fields({"fn_name": "f", "inputs": [[]], "outputs": [wanted]})


def passes(test_code, found):
    names = {}
    exec(test_code, names)
    try:
        names["check"](lambda: found)
    except AssertionError:
        return False
    return True


@pytest.mark.parametrize(
    ("found", "wanted", "right"),
    [
        (float(3**35), 3**35, False),
        ([float(3**35), 1], [3**35, 1], False),
        ({"n": float(3**35)}, {"n": 3**35}, False),
        (float(3**35), [3**35], False),
        (float(2**70), 2**70, True),
        (0.1 * 3 * 10, 3, True),
        (3.001, 3, False),
        (math.inf, 10**400, False),
        (math.nan, 0, False),
        (10**400, 1.0, False),
        (1e18 + 1e6, 1e18, True),
        (math.inf, math.inf, True),
    ],
)
def test_numbers(found, wanted, right):
    assert passes(fields_for(wanted)["test_code"], found) is right


def test_a_float_matches_an_integer_only_if_their_exact_values_are_close():
    rng = random.Random(0)
    for _ in range(300):
        wanted = rng.choice((-1, 1)) * rng.getrandbits(rng.randint(1, 80))
        found = wanted + rng.choice((0.0, 1e-9, 1e-3, 1.0))
        is_close = abs(Fraction(found) - wanted) <= 1e-6
        assert passes(fields_for(wanted)["test_code"], found) is is_close


@pytest.mark.compiler
def test_tests_that_an_earlier_release_prepared_are_corrected_when_they_judge():
    row = fields_for(3**35)
    row["test_code"] = row["test_code"].replace(COMPARE_NUMBERS, _COMPARE_NUMBERS_IN_FORMAT_5)
    assert passes(row["test_code"], float(3**35))
    assert haloforge.verify("def f():\n    return 3.0**35", row).outcome == "wrong_answer"
    assert haloforge.verify("def f():\n    return 3**35", row).outcome == "passed"
