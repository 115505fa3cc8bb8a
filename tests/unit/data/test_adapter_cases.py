"""Tests in the forms that people and sets give them, in files of one's own."""

import json

import pytest

from haloforge.data.sources import find_source
from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.tasks.forms.cases import judge_fields
from haloforge.tasks.forms.native import adapt_user_row
from haloforge.tasks.forms.problem import problem_with_tested_names

PAIR = {"input": "2\n", "output": "4\n"}
COLUMNS = {"inputs": ["2\n"], "outputs": ["4\n"]}
TWICE = [{"stdin": "2\n", "stdout": "4\n"}]


@pytest.mark.parametrize(
    "held",
    [
        [PAIR],
        PAIR,
        TWICE,
        COLUMNS,
        {"in": ["2\n"], "out": ["4\n"]},
        {"fn_name": None, **COLUMNS},
        {"public": [PAIR], "private": []},
        {"public_tests": {"input": ["2\n"], "output": ["4\n"]}, "private_tests": None},
        {"style": "rule", "ground_truth": json.dumps(COLUMNS)},
        {"language": "python", "test_cases": [{"type": "stdin_stdout", "fn_name": "f", **PAIR}]},
        json.dumps([json.dumps(PAIR)]),
        json.dumps(json.dumps([PAIR])),
        str({"stdin": ["2\n"], "stdout": ["4\n"]}),
        {name: json.dumps(column) for name, column in COLUMNS.items()},
        {"fn_name": "f", "test_cases": [{"type": "stdin_stdout", **PAIR}]},
    ],
)
def test_one_test_in_any_form(held):
    assert judge_fields(held)["tests"] == TWICE


def test_an_array_that_pandas_saved_has_all_its_tests():
    """It has no commas, and Python joins texts that follow each other."""
    saved = {"inputs": "['1\\n' \"it's\"\n '\\'' '2']", "outputs": "['1' '2' '3' '4']"}
    read = [("1\n", "1"), ("it's", "2"), ("'", "3"), ("2", "4")]
    assert [tuple(test.values()) for test in judge_fields(saved)["tests"]] == read


def test_the_first_element_is_no_answer_for_the_list():
    space = {}
    tests = {"fn_name": "sort", "inputs": [[[3, 1, 2]]], "outputs": [[1, 2, 3]]}
    exec(judge_fields(tests)["test_code"], space)
    space["check"](sorted)
    with pytest.raises(AssertionError):
        space["check"](min)


def test_public_tests_are_counted_where_they_come_first():
    other = {"input": "5\n", "output": "10\n"}
    parts = {"public": [PAIR], "private": [other]}
    assert judge_fields(parts)["num_public_tests"] == 1
    assert "num_public_tests" not in judge_fields(dict(reversed(parts.items())))
    for first, second in (("sample", "hidden"), ("visible", "private"), ("private", "generated")):
        found = judge_fields({f"{first}_tests": [PAIR], f"{second}_tests": [other]})
        assert len(found["tests"]) == 2, "no part is lost"
        assert found.get("num_public_tests") == (None if first == "private" else 1)


def test_numbers_and_lists_of_lines_are_text():
    assert judge_fields([{"input": [3, "1 2 3"], "output": 0.5}, {"input": None, "output": 1}]) == {
        "tests": [{"stdin": "3\n1 2 3", "stdout": "0.5"}, {"stdin": "", "stdout": "1"}]
    }
    read = {"tests": [{"stdin": "[1, 2]", "stdout": "[2, 1]"}]}
    assert judge_fields({"inputs": "[1, 2]", "outputs": "[2, 1]"}) == read


@pytest.mark.parametrize(
    "held",
    [
        {"fn_name": "add", "inputs": [[1, 2], [3, 4]], "outputs": [3, 7]},
        {"fn_name": "add", "inputs": ["1\n2", "3\n4"], "outputs": ["3", "7"]},
        {"fn_name": "add", "inputs": "[[1, 2], [3, 4]]", "outputs": "[3, 7]"},
        {"fn_name": "add", "input_output": {"inputs": [[1, 2], [3, 4]], "outputs": [3, 7]}},
        {
            "fn_name": "add",
            "test_cases": '[{"input": [1, 2], "output": 3}, {"input": [3, 4], "output": 7}]',
        },
        [
            {"type": "function_call", "fn_name": "add", "input": [1, 2], "output": 3},
            {"type": "function_call", "fn_name": "add", "input": [3, 4], "output": [7]},
        ],
        [
            {"testtype": "functional", "metadata": {"func_name": "add"}, "input": i, "output": o}
            for i, o in (("1\n2", "3"), ("3\n4", "7"))
        ],
    ],
)
def test_calls_in_any_form(held):
    found = judge_fields(held)
    assert (found["judge"], found["entry_point"]) == ("function", "add")
    space = {}
    exec(found["test_code"], space)
    space["check"](lambda a, b: a + b)
    with pytest.raises(AssertionError):
        space["check"](lambda a, b: a * b)
    assert judge_fields(held, "class Solution:")["entry_point"] == "Solution().add"


@pytest.mark.parametrize(
    ("held", "why"),
    [
        ({"question": ["2"], "reply": ["4"]}, "expected tests, each with 'input' and 'output'"),
        ([{"input": "2"}], "expected tests, each with 'input' and 'output'"),
        (["f(2) == 4"], "inputs and outputs, found 'f(2) == 4'"),
        ("42", "expected tests, each with 'input' and 'output', found 42"),
        ("{'input': {1, 2}, 'output': 3}", "expected JSON"),
        ("[" * 10**5, "expected JSON"),
        ({"inputs": ["2", "3"], "outputs": ["4"]}, "expected an output for each of 2 inputs"),
        ([{"input": {"n": 2}, "output": "4"}], "expected a program's input or output as text"),
        ([{"testtype": "functional", **PAIR}], "the same function in 'fn_name'"),
        ([{"fn_name": "f", **PAIR}, PAIR], "every test must name the same function"),
        ([{"fn_name": "f", "input": "n = 2", "output": "4"}], "expected arguments as JSON"),
        ({"inputs": [], "outputs": []}, "expected at least one test"),
        ({**COLUMNS, "public_tests": [PAIR]}, "two places, 'inputs' and 'public_tests'"),
    ],
)
def test_what_cannot_be_understood_is_refused(held, why):
    with pytest.raises(InputError, match=r"^own\.jsonl, line 1: field 'tests': ") as error:
        problem_with_tested_names({"prompt": "Double it.", "tests": held}, "own.jsonl, line 1")
    assert why in str(error.value)


def own(**fields):
    return problem_with_tested_names({"prompt": "Double it.", **fields}, "own.jsonl, line 1")


def test_calls_are_judged_in_any_spelling_of_python():
    calls = {"fn_name": "add", "inputs": [[1, 2]], "outputs": [3]}
    assert own(language="Python 3", **calls).language == "python"
    with pytest.raises(InputError, match="field 'language': expected python"):
        own(language="Rust", **calls)


def test_python_code_is_a_test():
    code = "def check(candidate):\n    assert candidate(1) == 2"
    assert judge_fields(code) == {"judge": "function", "test_code": code}


def test_asserts_in_a_list_are_one_test():
    fields = judge_fields(["assert add(1, 2) == 3", "assert add(0, 0) == 0"])
    assert fields["test_code"] == "assert add(1, 2) == 3\nassert add(0, 0) == 0"


def test_a_question_and_its_answer_are_a_problem_and_metadata_is_left_out():
    row = Row({"question": "Double it.", "answer": "2"}, "x")
    assert adapt_user_row(row, "python", answered=False).problem["prompt"] == "Double it."
    row = Row({"id": 7, "prompt": "Double it.", "tests": TWICE, "reference": "print()"}, "x")
    row["language"] = "python"
    assert adapt_user_row(row, None, answered=False).problem["reference"] == {"python": "print()"}
    titled = adapt_user_row(Row({**row, "title": "Two"}, "x"), None, answered=False)
    assert titled.ignored == {"id", "title"}


def test_columns_that_leave_no_doubt_need_no_map():
    for columns in (
        {"input_output": json.dumps(COLUMNS)},
        {"test_cases": [PAIR]},
        {"public_tests": [PAIR], "private_tests": []},
        {"fn_name": None, **COLUMNS},
        {"tests": COLUMNS},
    ):
        for name in ("question", "problem", "prompt"):
            found = problem_with_tested_names({name: "Double it.", **columns}, "own.jsonl, line 1")
            assert found.prompt == "Double it."
            assert [(test.stdin, test.stdout) for test in found.tests] == [("2\n", "4\n")]
    with pytest.raises(InputError, match="field 'prompt' is missing"):
        problem_with_tested_names({"question": "Double it."}, "own.jsonl, line 1")


def test_the_name_of_what_is_called_may_stand_beside_the_tests():
    tests = [{"testtype": "functional", "input": "2", "output": "4"}]
    found = own(tests=tests, entry_point="Solution().twice", limits={"wall_s": 5})
    assert found.entry_point == "Solution().twice" and found.limits.wall_s == 5
    assert str(found.prompt).endswith("define class `Solution` with the method `twice`.")
    with pytest.raises(InputError, match="field 'language': expected python for these tests"):
        own(tests=tests, entry_point="twice", language="cpp")


@pytest.mark.parametrize("reward", ["reward_model", "reward_spec"])
def test_a_row_of_verl_is_a_problem(reward):
    def asked(truth, turns, **fields):
        held = {reward: {"ground_truth": json.dumps(truth)}, "prompt": turns, **fields}
        return problem_with_tested_names(
            {"data_source": "x", "agent_name": "y", **held}, "verl, row 1"
        )

    user = {"role": "user", "content": "Write twice(n).", "tool_calls": None}
    printed = asked(COLUMNS, [{"role": "system", "content": "Think."}, user])
    assert (printed.system, printed.prompt) == ("Think.", "Write twice(n).")
    assert [test.stdout for test in printed.tests] == ["4\n"]
    long = [user, {"role": "assistant", "content": "In C?"}, user]
    assert len(asked(COLUMNS, long).messages or []) == 3
    code = "def check(candidate):\n    assert candidate(2) == 4\n\ncheck(twice)"
    about = {"reference": "def twice(n):\n    return 2 * n"}
    called = asked({"functional": code}, [user], extra_info=about)
    assert (called.judge, called.test_code) == ("function", code)
    assert called.reference == {"python": about["reference"]}
    assert asked({"pytest": "from solution import twice"}, [user]).judge == "pytest"
    with pytest.raises(
        InputError, match="verl, row 1: field 'ability': expected code, found 'math"
    ):
        asked("4", [user], ability="math")
    with pytest.raises(InputError, match="field 'tests': expected at least one test"):
        asked([], [user])
    for turns in (["Double it."], [{"content": "Double it."}], [None]):
        with pytest.raises(InputError, match=r"field 'prompt': .* \(in turn 1\)"):
            asked(COLUMNS, turns)


def test_a_list_of_solutions_gives_its_first_as_the_reference(tmp_path):
    path = tmp_path / "rows.jsonl"
    path.write_text("{}\n")
    entry = find_source(str(path), fields={"prompt": "q", "reference": "solutions"}).entry
    assert entry is not None
    for solutions in (["print(1)", "print(2)"], json.dumps(["print(1)"]), "print(1)"):
        found = entry.adapt({"q": "Print 1.", "solutions": solutions}, "row", "python").problem
        assert isinstance(found, dict) and found["reference"] == {"python": "print(1)"}


def test_held_out_rows_that_train_keep_their_tests_if_they_can_be_read():
    turns = [{"role": "user", "content": "Double it."}, {"role": "assistant", "content": "2"}]
    for tests, kept in (([PAIR], TWICE), ("none yet", None)):
        adapted = adapt_user_row(
            Row({"messages": turns, "test_cases": tests}, "x"), None, answered=True
        )
        assert adapted.problem.get("tests") == kept
        assert adapted.conversation == turns
