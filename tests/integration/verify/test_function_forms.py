"""Function tests in every usual form, each with a right and a wrong answer."""

import pytest

from tests.support.judging import passes, verify

pytestmark = pytest.mark.compiler
DOUBLE = """
def helper(x):
    return x + x
def double(x):
    if x is None:
        raise TypeError("no number")
    return helper(x)
"""
UNITTEST = """
import unittest
class TestCases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.two = 2
    def setUp(self):
        self.numbers = [1, self.two]
    def tearDown(self):
        self.numbers.clear()
    def test_values(self):
        self.assertEqual([double(n) for n in self.numbers], [2, 4])
    def test_parts(self):
        for n in range(3):
            with self.subTest(n=n):
                self.assertEqual(double(n), 2 * n)
    def test_error(self):
        with self.assertRaisesRegex(TypeError, "no number"):
            double(None)
"""
FORMS = {  # tests, how many, other fields
    "unittest": (UNITTEST, 3),
    "unittest.main at the end": (f"{UNITTEST}\nunittest.main(verbosity=2)", 3),
    "unittest.main behind a guard": (
        f"{UNITTEST}\nif __name__ == '__main__':\n    unittest.main()",
        3,
    ),
    "asynchronous unittest": (
        "import unittest\nclass A(unittest.IsolatedAsyncioTestCase):\n"
        "    async def test_a(self):\n        self.assertEqual(double(2), 4)",
        1,
    ),
    "a class without a base": (
        "class TestDouble:\n    def setup_method(self, method):\n"
        "        self.two = 2\n    def test_a(self):\n        assert double(self.two) == 4\n"
        "    def test_b(self):\n        assert double('a') == 'aa'",
        2,
    ),
    "a main guard": (
        "def run():\n    assert double(2) == 4\nif __name__ == '__main__':\n    run()",
        1,
    ),
    "test functions that a main guard calls": (
        "def test_a():\n    assert double(2) == 4\n"
        "if __name__ == '__main__':\n    test_a()\n    raise SystemExit(0)",
        1,
    ),
    "check without an entry point": ("def check(candidate):\n    assert candidate(2) == 4", 1),
    "check that is called": (
        "def check(candidate):\n    assert candidate(2) == 4\ncheck(double)",
        1,
    ),
    "asynchronous check": (
        "async def check(candidate):\n    assert candidate(2) == 4",
        1,
        {"entry_point": "double"},
    ),
    "pytest's helpers": ("import pytest\nassert double(0.1) == pytest.approx(0.2)", 1),
    "pytest's own": (
        """
import pytest
@pytest.fixture
def two():
    return 2
@pytest.mark.parametrize("given, expected", [(1, 2), ("a", "aa")])
def test_values(given, expected):
    assert double(given) == expected
class TestMore:
    def test_fixture(self, two, tmp_path):
        assert double(two) == 4
        with pytest.raises(TypeError, match="no number"):
            double(None)
if __name__ == "__main__":
    pytest.main()
""",
        3,
    ),
    "patched functions": (
        """
import unittest
from unittest.mock import patch
@patch("time.sleep")
def test_function(sleep):
    assert double(2) == 4
class TestDouble(unittest.TestCase):
    @patch("solution.helper", return_value=5)
    def test_method(self, helper):
        self.assertEqual(double(2), 5)
""",
        2,
    ),
}
WRONG = DOUBLE.replace("x + x", "x")


@pytest.mark.parametrize("form", FORMS)
def test_right_and_wrong(form):
    test_code, total, *more = FORMS[form]
    fields = dict(*more)
    assert passes(DOUBLE, test_code, **fields)["tests_total"] == total
    verdict = verify(WRONG, test_code, **fields)
    assert verdict["outcome"] == "wrong_answer", verdict["diagnostics"]
    assert verdict["tests_total"] == total


def test_a_method_as_the_entry_point():
    code = (
        "class Solution:\n    def __init__(self):\n        self.calls = 0\n"
        "    def twoSum(self, nums: List[int], target: int) -> List[int]:\n"
        "        self.calls += 1\n        return [0, {answer}]"
    )
    fields = {
        "test_code": "def check(candidate):\n    assert candidate(nums=[1, 2], target=3) == [0, 1]",
        "entry_point": "Solution().twoSum",
    }
    for answer, outcome in (("self.calls", "passed"), ("2", "wrong_answer")):
        verdict = verify(code.replace("{answer}", answer), **fields)
        assert verdict["outcome"] == outcome, verdict["diagnostics"]
    for missing in ("class Solution:\n    pass", "def twoSum(nums, target):\n    return [0, 1]"):
        assert verify(missing, **fields)["outcome"] == "runtime_error"


def test_each_method_is_a_test_of_its_own():
    verdict = verify(DOUBLE.replace('raise TypeError("no number")', "return 0"), UNITTEST)
    assert (verdict["outcome"], verdict["tests_passed"]) == ("wrong_answer", 2)
    assert "TestCases.test_error" in verdict["diagnostics"]


ASK = """
import sys
def ask():
    print("asking")
    return int(input("Number? ")) + 1
def total():
    return sum(map(int, sys.stdin))
def words():
    return sys.stdin.read().split(), input
def own():
    import io
    sys.stdin = io.StringIO("7")
    return input()
"""
INPUTS = {
    "patch": """
from unittest.mock import patch
with patch("builtins.input", return_value="4") as asked:
    assert ask() == 5
asked.assert_called_once_with("Number? ")
with patch("builtins.input", side_effect=["1", "2"]):
    assert (ask(), ask()) == (2, 3)
with patch("solution.input", create=True, return_value="6"):
    assert ask() == 7
""",
    "standard input": """
import contextlib, io, sys
sys.stdin = io.StringIO("4\\n1\\n2\\n")
with contextlib.redirect_stdout(io.StringIO()) as out:
    assert ask() == 5
assert out.getvalue() == "asking\\nNumber? "
assert total() == 3
sys.stdin = io.StringIO("a b\\nc")
assert words()[0] == ["a", "b", "c"]
assert own() == "7"
""",
    "none": """
try:
    ask()
    assert False
except EOFError:
    pass
""",
}


@pytest.mark.parametrize("name", INPUTS)
def test_the_solution_reads_what_the_tests_give(name):
    passes(ASK, INPUTS[name])


USUAL = """
class Solution:
    def close(self, nums: List[int], least: Optional[int] = None) -> float:
        seen, heap, best = defaultdict(int), [], inf
        for n in nums:
            heappush(heap, n)
            seen[n] += 1
        while len(heap) > 1:
            a = heapq.heappop(heap)
            best = min(best, heap[0] - a)
        return math.floor(best) + len(json.loads("[]")) + bisect_left([1], 1)
"""


def test_usual_names_need_no_import():
    passes(USUAL, "assert Solution().close([5, 1, 3]) == 2\n")
    # They are no part of the solution, and hide nothing that it lacks.
    for name in ("gcd", "deque"):
        verdict = verify(f"def f():\n    return {name}", f"assert {name}(4, 6) == 2")
        assert verdict["outcome"] == "runtime_error"


def test_a_builtin_s_name_as_the_entry_point():
    passes("def sum(a):\n    return 'mine'", "assert sum([1]) == 'mine'", entry_point="sum")


PYTEST_FEATURES = """
import io
import sys
import unittest
import pytest
import answer
from answer import *

CASES = [pytest.param(1, 2, id="one"), pytest.param(2, 4, id="two")]

@pytest.fixture(scope="module", params=[3, 5])
def number(request):
    yield request.param

class TestDouble:
    @pytest.mark.parametrize("given, expected", CASES)
    def test_case(self, given, expected):
        assert double(given) == expected

    def test_fixture(self, number, tmp_path, monkeypatch, capsys):
        (tmp_path / "file").write_text("x")
        monkeypatch.setattr(sys, "argv", ["x"])
        assert answer.double(number) == 2 * number
        assert capsys.readouterr().out == f"doubling {number}\\n"

def test_part_replaced(monkeypatch):
    monkeypatch.setattr(answer, "factor", lambda: 10)
    assert double(1) == 10

def test_part_restored():
    assert double(1) == 2

class Old(unittest.TestCase):
    def test_old(self):
        self.assertEqual(double("a"), "aa")
        with self.assertRaises(answer.Refused):
            double(None)

def test_approx():
    assert double(0.1) == pytest.approx(0.2)
    assert double([0.1]) == pytest.approx([0.1, 0.1])
    assert list(map(len, [[1]])) == [1]

def test_input(monkeypatch, capsys):
    monkeypatch.setattr("builtins.input", lambda prompt: "4")
    assert ask() == 5
    assert capsys.readouterr().out == "asking\\n"

def test_stdin(monkeypatch):
    monkeypatch.setattr("sys.stdin", io.StringIO("5"))
    assert ask() == 6
"""
ANSWER = """
class Refused(Exception):
    pass

def factor():
    return 2

def double(x):
    print("doubling", x)
    if x is None:
        raise Refused("no")
    return x * factor()

def len(x):
    return 99

def ask():
    print("asking")
    return int(input("Number? ")) + 1
"""


def test_pytest_features():
    fields = {"judge": "pytest", "test_code": PYTEST_FEATURES, "entry_point": "answer"}
    assert passes(ANSWER, **fields)["tests_total"] == 10
    wrong = verify(ANSWER.replace("x * factor()", "x * factor() if x != 5 else 0"), **fields)
    assert (wrong["outcome"], wrong["tests_passed"]) == ("wrong_answer", 9)
    assert "test_fixture[5]" in wrong["diagnostics"]
