"""Writes the Python test code for a data set whose tests are arguments and expected results.

Calls are judged as in `eval/testing_util.py` of hendrycks/apps, which verl's `prime_code`, rLLM and
TACO have adopted. A returned tuple matches an expected list, and a value matches an expected list
that holds only that value. (Those harnesses accept the first element of any list.)

Numbers are compared as printed numbers are. An expected float allows an error of 1e-6, absolute or
relative. An expected integer is never rounded, and allows only an absolute error of 1e-6.
"""

import json
from typing import Any

from haloforge.verify.converted_calls import COMPARE_NUMBERS

LIMITS = {"wall_s": 30}
"""The limits for all calls of a problem together. The authors of APPS allow 4 s for each call."""
CALLS = """\
import json
cases = json.loads({cases})

def keyed(value):
    if isinstance(value, dict) and all(str(key).lstrip("-").isdigit() for key in value):
        return {{int(key): part for key, part in value.items()}}
    return value

def same(found, wanted):
    if isinstance(found, (list, tuple)) and isinstance(wanted, list):
        return len(found) == len(wanted) and all(map(same, found, wanted))
    if isinstance(found, dict) and isinstance(wanted, dict):
        named = {{str(key) if type(key) is int else key: part for key, part in found.items()}}
        alike = len(found) == len(wanted) and named.keys() == wanted.keys()
        return alike and all(same(named[key], wanted[key]) for key in wanted)
{compare_numbers}\
    return found == wanted

def check(candidate):
    for given, wanted in cases:
        if len(given) == 1:
            given = [keyed(given[0])]
        found = candidate(*given)
        alone = wanted[0] if isinstance(wanted, list) and len(wanted) == 1 else wanted
        assert same(found, wanted) or same(found, alone), (given, found, wanted)
"""
"""The template of the test code for function calls. `same` compares results, allowing tuples for
lists and small errors in floats. `keyed` restores integer keys that JSON turned into strings. In
`check`, `given` is a call's arguments, `wanted` its expected result, `found` its actual result, and
`alone` the expected result without a one-element list around it."""


def code_for_calls(calls: list[tuple[list[Any], Any]]) -> str:
    """Returns test code that makes these calls. Each is a list of arguments and its result."""
    # The outer `dumps` turns the JSON into a string literal for the generated test code.
    cases_literal = json.dumps(json.dumps(calls))
    return CALLS.format(cases=cases_literal, compare_numbers=COMPARE_NUMBERS)
