"""The reward functions for TRL and verl, on rows as data sets have them."""

import datetime
import json
import warnings
from functools import partial

import pytest

import haloforge
from haloforge.errors import InputError
from haloforge.rewards import rows
from haloforge.rewards.trl import code_reward, pass_reward
from haloforge.rewards.verl import compute_score, graded_score, pass_score

pytestmark = pytest.mark.compiler
SUM, ZERO = "print(sum(map(int, input().split())))", "print(0)"
ADD, SUBTRACT = "def add(a, b):\n    return a + b", "def add(a, b):\n    return a - b"
STDIO = {"inputs": ["1 2"], "outputs": ["3"]}
CALLS = {"inputs": [[1, 2]], "outputs": [3], "fn_name": "add"}
ASSERT = "assert add(1, 2) == 3"


def rewards(function, codes, prompt="Add.", **row):
    completions = [f"```python\n{code}\n```" for code in codes]
    columns = {name: [value] * len(codes) for name, value in row.items()}
    return function(completions, [prompt] * len(codes), **columns)


def test_pass_or_fail():
    assert rewards(pass_reward, [SUM, ZERO, "("], tests=STDIO) == [1, 0, 0]
    assert rewards(code_reward, [SUM, ZERO, "("], tests=STDIO) == [1, 0.7, 0]
    assert pass_score("", ZERO, STDIO) == {"score": 0, "acc": 0}
    assert pass_score("", SUM, json.dumps(STDIO)) == {"score": 1, "acc": 1}


def test_columns_that_decide_nothing_never_raise():
    row = {"starter_code": "", "source": 2, "tags": "['math']", "date": datetime.date.today()}
    row |= {"messages": [{"role": "user"}], "entry_point": "main", "answer": "42", "num_tests": 1}
    row |= {"test_split": "a", "reference": 3, "problem_id": None, "settings": "x", "checker": ""}
    assert rewards(pass_reward, [SUM], tests=STDIO, **row) == [1]


@pytest.mark.parametrize(
    "row",
    [
        {"ground_truth": json.dumps(CALLS)},
        {"answer": ASSERT},
        {"asserts": [ASSERT], "answer": ADD},
        {"testcases": [ASSERT]},
        {"test_list": ["assert add(1, two) == 3"], "test_setup_code": "two = 2"},
        {"test": "def check(f):\n    assert f(1, 2) == 3", "entry_point": "add"},
        {"verifier_metadata": {"unit_tests": CALLS}},
        {"reward_model": {"style": "rule", "ground_truth": json.dumps([ASSERT])}},
        {"input_output": json.dumps(CALLS)},
        {"tests": {"assert_case": [ASSERT], "inputs": [""], "outputs": [""]}},
        {"inputs": [""], "outputs": [""], "assert_case": [ASSERT]},
        {"assert_case": [ASSERT]},
        {"tests": None, "test_code": ASSERT},
        CALLS,
    ],
)
def test_tests_under_their_usual_names(row):
    assert rewards(pass_reward, [ADD, SUBTRACT], **row) == [1, 0]


def test_tests_that_cannot_be_read_are_named():
    with pytest.raises(InputError, match="column 'testcases': expected"):
        rewards(pass_reward, [ADD], testcases=[{"given": 1}])


def test_rows_without_tests_warn_once_and_reward_no_empty_program(monkeypatch):
    monkeypatch.setattr(rows, "_warned", set())
    codes = [ADD, "def add(a, b):\n    pass", "# your code here"]
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        assert rewards(code_reward, codes, expected="3", answer=ADD) == [0.5, 0, 0]
        assert rewards(pass_reward, codes) == [1, 0, 0]
        assert graded_score("", ADD, "") == {"score": 0.5, "acc": 0}
    ours = [each for each in caught if each.category is UserWarning]  # not the collector's
    assert ["a row has no tests" in str(each.message) for each in ours] == [True]


@pytest.mark.parametrize(
    "prompt", ["Add.", "```python\nclass Solution:\n    def add(self, a, b):\n```"]
)
def test_a_function_or_a_method(prompt):
    method = "class Solution:\n    def add(self, a, b):\n        return a + b"
    assert rewards(pass_reward, [ADD, method, SUBTRACT], prompt, tests=CALLS) == [1, 1, 0]
    assert pass_score("", f"No class Solution is needed.\n```python\n{ADD}\n```", CALLS) == 1


def test_what_verl_s_judge_provides():
    code = "def deep(n):\n    return n and deep(n - 1)\ndeep(5000)\n"
    code += "print(math.floor(3.5), end=sys.argv[0][:0])"
    assert pass_score("", code, STDIO) == 1


@pytest.mark.parametrize(
    ("returned", "wanted", "right"),
    [
        ("0.1 + 0.2", 0.3, True),
        ("0.3001", 0.3, False),
        ("[(1 / 3, 'a')]", [[0.3333333, "a"]], True),
        ("10**9 + 1", 10**9, False),
        ("1e9 + 1", 10**9, False),
        ("float('nan')", 0.3, False),
        ("{'1': 2}", {"1": 2}, True),
        ("{1: 2}", {"1": 2}, True),
        ("{1: 3}", {"1": 2}, False),
    ],
)
def test_returned_values(returned, wanted, right):
    tests = {"inputs": [[]], "outputs": [wanted], "fn_name": "f"}
    assert rewards(pass_reward, [f"def f():\n    return {returned}"], tests=tests) == [right]


@pytest.mark.slow
def test_the_verifier_s_settings():
    slow, short = f"import time\ntime.sleep(2)\n{ADD}", {"run_wall_s": 0.2}
    assert haloforge.verify(slow, tests=CALLS, settings=short).outcome == "timeout"
    assert rewards(partial(pass_reward, settings=short), [slow], tests=CALLS) == [0]
    assert pass_score("", slow, CALLS, settings=short) == 0
    with pytest.raises(InputError, match=r"settings of the verifier: .*wall"):
        haloforge.verify(ADD, settings={"wall": 1})


@pytest.mark.compiler
def test_a_problem_error_does_not_stop_verl():
    tests = "def test_f(mocker):\n    assert f() == 1\n"
    right = "```python\ndef f():\n    return 1\n```"
    with pytest.warns(UserWarning, match="a completion gets 0, because .* no fixture 'mocker'"):
        assert pass_score("any", right, tests) == graded_score("any", right, tests) == 0
    assert pass_score("any", right, tests.replace("mocker", "tmp_path")) == 1


@pytest.mark.compiler
def test_the_function_that_verl_calls_by_default_gives_a_wrong_program_nothing():
    assert (compute_score("", ZERO, STDIO), compute_score("", SUM, STDIO)) == (0, 1)
    assert graded_score("", ZERO, STDIO) == 0.7


@pytest.mark.filterwarnings("ignore:haloforge")
def test_a_row_that_lacks_the_tests_of_the_others_is_not_rewarded():
    completions = ["```python\nprint('Hello')\n```"] * 2
    tests = [{"input": "1 2", "output": "3"}]
    assert pass_reward(completions, tests=[tests, None]) == [0, None]
    assert pass_reward(completions, tests=[None, []]) == [None, None]
    assert pass_reward(completions, tests=[[], []], judge=["compile"] * 2) == [1, 1]


def test_tests_of_input_and_output_for_a_function_are_refused():
    row = {"prompts": ["Write add(a, b)."], "tests": [STDIO], "entry_point": ["add"]}
    with pytest.raises(InputError, match="rename 'entry_point' to 'fn_name'"):
        pass_reward([ADD], **row)
    assert pass_reward([SUM], judge=["stdio"], **row) == [1]
