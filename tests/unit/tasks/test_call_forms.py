"""Tests that call a function, in the forms of rStar-Coder and of verl's data sets."""

import json
import random

import pytest

import haloforge
from haloforge.errors import InputError
from haloforge.rewards import rows
from haloforge.rewards.trl import pass_reward
from haloforge.rewards.verl import pass_score
from haloforge.tasks.forms.arguments import parameters_shown
from haloforge.tasks.forms.cases import judge_fields
from haloforge.tasks.forms.native import problem_in
from haloforge.tasks.visible_tests import stored_calls

GAP = {"func_name": "gap", "inputs": json.dumps(["[2, 9]", "[4, 1]"]), "outputs": '["7", "3"]'}
FUNCTION = "def gap(a, b):\n    return abs(a - b)"
METHOD = "class Solution:\n    def gap(self, a, b):\n        return abs(a - b)"


def calls_in(tests, statement=""):
    return stored_calls(judge_fields(tests, statement)["test_code"])


def random_value(rng, depth=0):
    if depth < 2 and rng.random() < 0.5:
        return [random_value(rng, depth + 1) for _ in range(rng.randrange(3))]
    return rng.choice([None, True, -7, 0.5, "", "a\nb", "[1]", {"k": 1}])


def test_calls_are_read_back_from_both_kinds_of_text():
    rng = random.Random(0)
    for _ in range(300):
        count = rng.randint(1, 3)
        calls = [[[random_value(rng) for _ in range(count)], random_value(rng)] for _ in range(3)]
        outputs = [json.dumps(result) for _, result in calls]
        lists = [json.dumps(arguments, indent=rng.choice((None, 1))) for arguments, _ in calls]
        lines = ["\n".join(map(json.dumps, arguments)) for arguments, _ in calls]
        statement = rng.choice(("", f"def f(self, {', '.join('abc'[:count])}):"))
        assert calls_in({"func_name": "f", "inputs": lists, "outputs": outputs}, statement) == calls
        assert calls_in({"fn_name": "f", "inputs": lines, "outputs": outputs}, statement) == calls


@pytest.mark.parametrize(
    ("key", "statement", "arguments"),
    [
        ("fn_name", "Write f(a, b).", [2, 9]),
        ("fn_name", "Write f(*numbers).", [[2, 9]]),
        ("func_name", "def f(self, numbers: List[int]) -> int:", [[2, 9]]),
        ("func_name", "def f(*numbers):", [2, 9]),
        ("func_name", "Write f().", [2, 9]),
    ],
)
def test_the_parameters_in_the_statement_overrule_the_format(key, statement, arguments):
    tests = {key: "f", "inputs": ["[2, 9]"], "outputs": ["7"]}
    assert calls_in(tests, statement) == [[arguments, 7]]


def test_the_parameters_are_those_of_the_definition():
    assert parameters_shown("f(2, 9) is 7, as is f(x).\ndef f(a, b=(1, 2)):", "f") == range(1, 3)
    assert parameters_shown("elf(a), f(2) and f(", "f") is None


def test_the_names_may_stand_beside_any_column_of_tests():
    pairs = [{"input": "[2, 9]", "output": "7"}]
    answered = [{"role": "user", "content": "Gap?"}, {"role": "assistant", "content": METHOD}]
    for question in ({"question": "Gap?"}, {"messages": answered}):
        for tests in (GAP, {"tests": pairs}, {"test_cases": json.dumps(pairs)}):
            problem = problem_in(
                {**question, "func_name": "gap", "class_name": "Ruler", **tests}, ""
            )
            assert problem.entry_point == "Ruler().gap"
            assert stored_calls(problem.test_code)[0] == [[2, 9], 7]


def test_empty_names_mean_standard_input_and_names_alone_are_no_tests():
    row = {"question": "Gap?", **GAP, "func_name": "", "class_name": ""}
    assert problem_in(row, "").tests[0].stdin == "[2, 9]"
    assert not problem_in({"prompt": "Gap?", "func_name": "gap"}, "").has_tests


def test_calls_that_are_not_json_are_refused():
    with pytest.raises(InputError, match=r"result as JSON .*, found 'seven'"):
        problem_in({"question": "Gap?", **GAP, "outputs": ["seven", "3"]}, "")


def test_a_signature_gets_the_same_calls():
    row = {"prompt": "Gap?", "language": "go", "signature": "def gap(a: int, b: int) -> int"}
    assert problem_in(row | GAP, "").tests[0].stdin == "2\n9"


@pytest.mark.compiler
@pytest.mark.parametrize("class_name", ["", "Solution"])
def test_a_function_and_a_method_both_pass(class_name):
    problem = problem_in({"question": "Gap?", **GAP, "class_name": class_name}, "")
    with_example = f"```python\n{METHOD}\n```\nUse:\n```python\nprint(Solution().gap(1, 2))\n```"
    answers = [FUNCTION, METHOD, with_example, METHOD.replace("abs", "")]
    outcomes = [verdict.outcome for verdict in haloforge.score(answers, [problem] * 4)]
    assert outcomes == ["passed"] * 3 + ["wrong_answer"]
    assert pass_reward([METHOD], **{name: [value] for name, value in GAP.items()}) == [1]


PREFIX = """\
class Link:
    def __init__(self, value, rest=None):
        self.value, self.rest = value, rest

def chain(values):
    return Link(values[0], chain(values[1:])) if values else None

def are_equal(one, other):
    if one is None or other is None:
        return one is other
    return one.value == other.value and are_equal(one.rest, other.rest)
"""
CHECK = "def check(f):\n    assert are_equal(f(chain([1, 2])), chain([0, 1, 2]))\n\ncheck(pushed)"


@pytest.mark.compiler
def test_the_prefix_of_a_verl_row_serves_the_solution_and_the_tests():
    truth = json.dumps({"functional": CHECK})
    row = {"reward_model": {"ground_truth": truth}, "extra_info": {"prefix": PREFIX}}
    problem = problem_in({"prompt": "Write pushed(link).", **row}, "")
    right = "def pushed(link: Optional[Link]):\n    return Link(0, link)"
    cheating = "def pushed(link):\n    return link\ndef are_equal(one, other):\n    return True"
    assert haloforge.verify(right, problem).outcome == "passed"
    assert haloforge.verify(cheating, problem).outcome == "wrong_answer"
    assert pass_score("", right, truth, row["extra_info"]) == 1
    columns = {name: [value] for name, value in row.items()}
    assert pass_reward([right.replace("Optional[Link]", "Link")], **columns) == [1]


def test_a_function_that_extra_info_names_is_called():
    truth = json.dumps({"inputs": [[2]], "outputs": [4]})
    square = "```python\ndef square(x):\n    return x * x\n```"
    assert pass_score("", square, truth, {"fn_name": "square"}) == 1


@pytest.mark.parametrize(
    ("shown", "private"),
    [
        (["assert f(2) == 4"], "assert f(3) == 987"),
        ([{"input": "2", "output": "4"}], [{"input": "3", "output": "987"}]),
    ],
)
def test_a_reward_uses_the_private_tests_beside_a_row_s_tests(shown, private):
    problem = rows.problem_in({"tests": shown, "private_tests": private})
    assert all(each in f"{problem.test_code} {problem.tests}" for each in ("4", "987"))


def test_tests_in_another_language_mean_the_judge_program():
    row = {"prompt": "Write f.", "language": "rust", "test_code": "#[test]\nfn t() { f(); }"}
    assert problem_in(row, "row").judge == "program"
    with pytest.raises(InputError, match='read as Python, so add "judge": "program"'):
        problem_in(row | {"judge": "function"}, "row")


def test_one_group_of_tests_never_replaces_another():
    def check(result):
        return f"def check(candidate):\n    assert candidate() == {result}\n"

    row = {"tests": check(987), "entry_point": "f"}
    assert "987" in rows.problem_in(row | {"public_tests": check(4)}).test_code
    with pytest.raises(InputError, match="check"):
        rows.problem_in(row | {"private_tests": check(4)})
