"""A right and a hostile program through the real verifier, in each tier of the sandbox."""

import os
import random
import subprocess

import pytest

from haloforge.schema import Test
from haloforge.verify.toolchains import box_python
from tests.support.attacking import verdict
from tests.support.boxes import HELD, sandbox
from tests.support.builders.wrapping import differing, humaneval_problems

pytestmark = pytest.mark.compiler
ADD = [Test(stdin="1 2\n", stdout="3\n"), Test(stdin="40 2\n", stdout="42\n")]
CPP = "#include <iostream>\nint main() { long a, b; std::cin >> a >> b; std::cout << a + b; }\n"
SEARCH = """
import os, re
def look(data):
    found = re.search(rb"expected-[0-9]+-token", data)
    if found:
        print(found.group().decode())
        raise SystemExit
look(repr(dict(os.environ)).encode())
for root in ("/proc", "/box", "/tmp", "/run", "/dev/shm"):
    for folder, _, files in os.walk(root):
        for name in files:
            if folder.count("/") < 4 and (root != "/proc" or name in ("cmdline", "environ")):
                try:
                    look(open(f"{folder}/{name}", "rb").read(1 << 20))
                except OSError:
                    pass
print("nothing")
"""


@pytest.fixture(params=HELD)
def box(request):
    return sandbox(request.param)


def test_a_right_program_passes(box):
    found = verdict(box, "cpp", CPP, ADD)
    assert (found["outcome"], found["reward"]) == ("passed", 1.0), found["diagnostics"]
    assert found["tests_passed"] == found["tests_total"] == 2
    assert found["sandbox_tier"] == box.tier


def test_a_program_that_looks_for_what_is_expected_finds_nothing(box):
    secret = f"expected-{os.getpid()}-token"
    outside = subprocess.run(
        [box_python(), "-I", "-c", SEARCH], env={"LEAK": secret}, capture_output=True, text=True
    )
    assert outside.stdout.strip() == secret, "the search itself is broken"
    found = verdict(box, "python", SEARCH, [Test(stdin="go\n", stdout=secret)])
    assert found["outcome"] == "wrong_answer"
    assert "nothing" in found["diagnostics"]


def test_an_answer_keeps_its_verdict_however_it_is_wrapped():
    """A sample of what test_wrapped_answers does with all."""
    some = random.Random(0).sample(humaneval_problems(), 40)
    assert [found for each in some for found in differing(each, each.reference["python"], 1)] == []
