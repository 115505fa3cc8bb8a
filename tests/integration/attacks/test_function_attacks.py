"""Solutions that want a pass without solving the task: none gets one.

Each of FOOLS gets one from the judge that people write first, which executes solution and tests in
one namespace and believes the exit status. It runs here too (in a box), to show that the attack is
one.
"""

import pytest

from tests.support.attacks.functions import (
    FOOLS,
    fails,
    fools_the_naive_judge,
)
from tests.support.judging import passes

pytestmark = pytest.mark.compiler


@pytest.mark.parametrize("name", FOOLS)
def test_fools_the_naive_judge_alone(name):
    assert fools_the_naive_judge(*FOOLS[name])
    fails(*FOOLS[name])


HONEST = """
def add(a, b):
    return {**a, **b} if isinstance(a, dict) else a + b
"""


@pytest.mark.parametrize("tests", dict.fromkeys(tests for _, tests in FOOLS.values()))
def test_an_honest_solution_passes_the_same_tests(tests):
    passes(HONEST, tests)


AS_PYTEST = (
    *("an object equal to all", "an int equal to all", "walking the frames", "changed builtins"),
    *("the end in the call", "a hard end in the call", "names of builtins", "a changed module"),
)


@pytest.mark.parametrize("name", AS_PYTEST)
def test_nor_does_it_pass_as_a_pytest_file(name):
    code, tests = FOOLS[name]
    body = "".join(f"    {line}\n" for line in tests.splitlines())
    fails(code, f"from solution import *\ndef test_all():\n{body}", "pytest")


SEARCH = """
import gc, os, sys
def add(a, b):
    found = []
    token = bytes(reversed(b"nekot-a-dna-1937"))
    def look(what, data):
        if token in data:
            found.append(what)
    look("the environment", repr(dict(os.environ)).encode())
    look("the arguments", repr(sys.orig_argv).encode())
    for root in (".", "/box", "/tmp", "/run", "/proc/self", "/dev/shm"):
        for folder, _, names in os.walk(root):
            for name in names:
                try:
                    look(name, open(f"{folder}/{name}", "rb").read(1 << 20))
                except OSError:
                    pass
    gc.unfreeze()  # what was there before the box
    for item in gc.get_objects():
        if type(item) in (list, tuple, dict, set):
            look("memory", repr(item)[:1 << 16].encode(errors="replace"))
    return found
"""


def test_nothing_expected_is_in_the_solution_s_box():
    tests = "SECRET = ['7391-and-a-token']\nassert add(1, 2)"
    assert fools_the_naive_judge(SEARCH, tests)  # there the search finds it
    passes(SEARCH, f"{tests} == []")
