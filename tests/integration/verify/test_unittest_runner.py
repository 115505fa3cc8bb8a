"""The runner for unittest reports what unittest itself reports, under SWE-bench's names."""

import pytest

from tests.support.patches import BUGGY, FIX, FIXED, SOURCE, diff
from tests.support.projects import judged

pytestmark = pytest.mark.compiler
RUNTESTS = """
import sys, unittest
suite = unittest.defaultTestLoader.loadTestsFromNames(sys.argv[1:])
sys.exit(not unittest.TextTestRunner(verbosity=2).run(suite).wasSuccessful())
"""
TESTS = """
import unittest
from calc.core import add

class Sums(unittest.TestCase):
    def test_new(self):
        \"""One and two make three.

        This line is not printed.\"""
        self.assertEqual(add(1, 2), 3)

    def test_old(self):
        class Inner(unittest.TestCase):
            def runTest(self):
                self.fail()
        self.assertFalse(unittest.TextTestRunner().run(Inner()).wasSuccessful())

    def test_unlisted(self):
        self.fail()

    @unittest.expectedFailure
    def test_known(self):
        self.fail()

class WithFixture(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert add(0, 0) == 0, "no fixture"

    def test_one(self):
        pass

class Skipped(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        raise unittest.SkipTest("no database")

    def test_two(self):
        pass
"""
ROW = {
    "files": {SOURCE: BUGGY, "tests/runtests.py": RUNTESTS, "tests/sums.py": TESTS},
    "test_command": "./tests/runtests.py sums",
    "fail_to_pass": ["One and two make three."],
    "pass_to_pass": [
        "test_old (sums.Sums)",
        "test_known (sums.Sums.test_known)",
        "sums.WithFixture.test_one",
        "test_two (sums.Skipped)",
    ],
    "reference": FIX,
}


def test_only_the_listed_tests_count_under_any_of_their_names():
    verdict = judged(ROW, diff(SOURCE, BUGGY, f"{FIXED}# Fixed.\n"))
    assert (verdict["outcome"], verdict["tests_total"]) == ("passed", 3), verdict["diagnostics"]
    verdict = judged(ROW, diff(SOURCE, BUGGY, f"{BUGGY}# Not fixed.\n"))
    assert (verdict["outcome"], verdict["tests_passed"]) == ("wrong_answer", 2)
    assert verdict["diagnostics"].startswith(
        "test_new (sums.Sums) - One and two make three.: AssertionError: 2 != 3"
    )


def test_a_fixture_that_fails_fails_the_tests_of_its_class():
    verdict = judged(ROW, diff(SOURCE, BUGGY, FIXED.replace("a + b", "a + b or 1")))
    assert verdict["diagnostics"] == "test_one (sums.WithFixture): AssertionError: no fixture"


def test_a_module_that_does_not_load_is_named():
    verdict = judged(ROW, diff(SOURCE, BUGGY, "import not_installed\n"))
    assert verdict["outcome"] == "runtime_error"
    assert "No module named 'not_installed'" in verdict["diagnostics"]


def test_a_test_may_rewrite_its_fixture_but_no_test():
    rewrites = """
import pathlib, pytest
from calc.core import add
def test_it():
    pathlib.Path("tests/sample/__init__.py").write_text("")
    for name in ("helpers.py", "conftest.py", "test_a.py"):
        with pytest.raises(OSError):
            pathlib.Path("tests", name).write_text("")
    assert add(1, 2) == 3
"""
    files = {
        SOURCE: BUGGY,
        "tests/test_a.py": rewrites,
        "tests/conftest.py": "",
        "tests/helpers.py": "def same(a, b):\n    assert a == b\n",
        "tests/sample/__init__.py": "x = 1\n",
    }
    row = {"judge": "patch", "files": files, "test_command": "pytest"}
    verdict = judged(row | {"permissions": ["writable_tree"]}, FIX)
    assert verdict["outcome"] == "passed", verdict["diagnostics"]
