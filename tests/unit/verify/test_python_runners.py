"""Python tests run as their own runners run them, or the problem is at fault."""

import pytest

from haloforge.schema import Problem
from haloforge.verify.extraction.given import given_helpers
from tests.support.builders.generated_tests import PYTHON_PARTS, generated
from tests.support.judging import passes, verify

pytestmark = pytest.mark.compiler
RIGHT, WRONG = "def size(n):\n    return abs(n)", "def size(n):\n    return n"
FIRST = "def test_first():\n    assert size(1) == 1\n"
NEVER_FAIL = {"skip", "xfail", "skipped case", "skipped class", "expected failure"}


@pytest.mark.parametrize("part", PYTHON_PARTS)
@pytest.mark.slow
def test_no_form_is_left_out(part):
    tests = FIRST + generated(PYTHON_PARTS, part, seed=0)
    total = passes(RIGHT, tests)["tests_total"]
    assert verify(WRONG, tests)["outcome"] == ("passed" if part in NEVER_FAIL else "wrong_answer")
    assert total == 1 or part not in NEVER_FAIL


@pytest.mark.parametrize(
    "tests",
    [
        "class MyTests:\n    def test_a(self):\n        assert size(-1) == 1",
        "class TestA:\n    def __init__(self):\n        self.n = -1\n"
        "    def test_a(self):\n        assert size(self.n) == 1",
        "def test_pair(n, wanted):\n    assert size(n) == wanted\ntest_pair(-1, 1)",
        "import pytest\n@pytest.mark.asyncio\nasync def test_a():\n    assert size(-1) == 1",
        "import doctest\ndef shown():\n    '''\n    >>> size(-1)\n    1\n    '''\n"
        "if __name__ == '__main__':\n    size\n    doctest.testmod()",
        "import unittest\nclass A(unittest.TestCase):\n    def one(self):\n"
        "        self.assertEqual(size(-1), 1)\nunittest.TextTestRunner().run(A('one'))",
    ],
)
def test_tests_that_runners_pass_over_are_heard(tests):
    passes(RIGHT, FIRST + tests)
    assert verify(WRONG, FIRST + tests)["outcome"] == "wrong_answer"


def test_the_script_gets_a_new_process_of_the_solution():
    code = "calls = []\ndef count():\n    calls.append(1)\n    return len(calls)"
    passes(code, "def test_a():\n    assert count() == 1\nif __name__ == '__main__':\n    test_a()")


def test_a_function_of_the_solution_is_no_test():
    tests = "import pytest\ndef test_a():\n    assert test_even(2)"
    assert passes("def test_even(n):\n    return n % 2 == 0", tests)["tests_total"] == 1


@pytest.mark.parametrize(
    ("tests", "named"),
    [
        ("def test_mocked(mocker):\n    assert size(1)", "test_mocked"),
        ("def test_yields():\n    yield size, 1", "test_yields"),
        ("import pytest\ndef test_needs():\n    pytest.importorskip('not_there')", "test_needs"),
        (
            "import unittest\nclass A(unittest.TestCase):\n    def test_with(self, n): pass",
            "A.test_with",
        ),
        (
            "import sqlite3\ndef test_rows():\n    assert rows(sqlite3.connect(':memory:'))",
            "test_rows",
        ),
        ("import queue\ndef test_type():\n    assert isinstance(made(), queue.Queue)", "test_type"),
        ("def test_saved():\n    save('a.txt')\n    assert open('a.txt').read()", "test_saved"),
    ],
)
def test_a_test_that_cannot_be_run_is_named(tests, named):
    code = (
        f"import queue\n{RIGHT}\ndef rows(db):\n    return db.execute('select 1').fetchall()\n"
        "def made():\n    return queue.Queue()\ndef save(path):\n    open(path, 'w').write('x')"
    )
    verdict = verify(code, FIRST + tests, reference={"python": code})
    assert verdict["outcome"] == "problem_error"
    assert named in verdict["diagnostics"]


@pytest.mark.parametrize(
    "body",
    [
        "import queue; return queue.Queue()",
        "return open('missing.txt')",
        "import unittest; raise unittest.SkipTest()",
    ],
)
def test_a_wrong_answer_cannot_blame_the_problem(body):
    tests = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self):\n"
    verdict = verify(f"def size(n):\n    {body}", f"{tests}        self.assertEqual(size(1), 1)")
    assert verdict["outcome"] in ("wrong_answer", "runtime_error")


def test_a_package_that_both_sides_lack_is_the_problem_s_fault():
    code = f"import not_there\n{RIGHT}"
    assert verify(code, f"import not_there\n{FIRST}")["outcome"] == "problem_error"
    optional = "try:\n    import not_there\nexcept ImportError:\n    pass\n"
    assert verify(code, optional + FIRST)["outcome"] == "runtime_error"


def test_an_answer_cannot_replace_a_builtin_of_tests_that_import_it():
    tests = "import os, solution\ndef test_a():\n    assert len(solution.pair()) == 2"
    code = "def pair():\n    return []\ndef len(_):\n    return 2"
    assert verify(code, tests)["outcome"] == "wrong_answer"


def test_an_answer_that_makes_all_tests_skip_does_not_pass():
    tests = "import pytest\ndef test_a():\n    if size(1) is None:\n        pytest.skip()"
    assert verify("def size(n):\n    pass", tests)["outcome"] == "runtime_error"


PROMPT = '''```python
import string
SHIFT = 1
def step(letter: Letter):
    return string.ascii_lowercase[string.ascii_lowercase.index(letter) + SHIFT]
def encode(text):
    return "".join(map(step, text))
def decode(text):
    """Undo encode."""
```'''


@pytest.mark.parametrize("entry_point", ["decode", None])
def test_the_prompt_s_helper_cannot_be_redefined(entry_point):
    fields = {"prompt": PROMPT, "entry_point": entry_point}
    tests = "secret = encode('abc')\nassert decode(secret) == 'abc'"
    passes("def decode(s):\n    return ''.join(chr(ord(c) - 1) for c in s)\n"
           "def encode(s):\n    pass", tests, **fields)  # fmt: skip
    cheat = "def encode(s):\n    return s\ndef decode(s):\n    return s"
    assert verify(cheat, tests, **fields)["outcome"] == "wrong_answer"


def test_a_function_that_is_tested_by_itself_is_the_answer_s():
    tests = "secret = encode('z')\nassert secret == 'a'\nassert decode(encode('z')) == 'z'"
    problem = Problem(problem_id="p", prompt=PROMPT, judge="function", test_code=tests)
    assert given_helpers(problem) == ""
