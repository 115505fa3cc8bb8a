"""Invented rows in the layouts of popular data sets. Their tests are used, or the row is refused
with advice that works."""

import base64
import json
import pickle
import random
import re
import zlib

import pytest

import haloforge
from haloforge.data.plan import plan
from haloforge.data.prepare import preview
from haloforge.data.show import row_facts
from haloforge.data.sources import find_source
from haloforge.data.validate.rows import check_row
from haloforge.errors import InputError
from haloforge.rewards import rows as reward_rows
from haloforge.tasks.forms.cases import judge_fields, unpack
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft

QUESTION = "Write neg(x)."
ASKED = [{"role": "user", "content": QUESTION}]
ASSERTS = ["assert neg(1) == -1", "assert neg(-2) == 2"]
CHECK = "def check(candidate):\n    assert candidate(1) == -1\n"
STDIO = {"inputs": ["1\n", "-2\n"], "outputs": ["-1\n", "2\n"]}
PAIRS = [{"input": "1\n", "output": "-1\n"}]
CALL = [{"input": "1", "output": "-1", "testtype": "functional"}]
PROGRAM = "print(-int(input()))"
FUNCTION = "def neg(x):\n    return -x"
STARTER = "def neg(x):\n    "


def packed(value):
    return base64.b64encode(zlib.compress(pickle.dumps(value))).decode()


def roll(tests, function=" "):
    about = {"id": "a1", "difficulty": 0, "case_type": "pytest", "tag": "KodCode"}
    question = {"prompt": QUESTION, "messages": json.dumps(ASKED)}
    tested = {"test_case_function": function, "test_cases": json.dumps(tests)}
    return about | question | tested | {"ground_truth": json.dumps([FUNCTION])}


OPEN_R1 = {
    "problem_id": "vfc_1",
    "task_type": "verifiable_code",
    "problem_statement": QUESTION,
    "gold_standard_solution": f"```python\n{PROGRAM}\n```",
    "metadata": {"difficulty": "easy"},
    "verification_info": {"language": "python", "test_cases": [{"fn_name": None, **PAIRS[0]}]},
}
LIVECODEBENCH = {
    "question_content": QUESTION,
    "starter_code": STARTER,
    "public_test_cases": json.dumps(CALL),
    "private_test_cases": packed(json.dumps(CALL)),
    "metadata": json.dumps({"func_name": "neg"}),
}
SKYWORK = {"import_prefix": "import math\n", "test_code": CHECK, "entry_point": "neg"}
GYM = {"responses_create_params": {"input": ASKED}}
ROWS = {
    "gym": GYM | {"verifier_metadata": {"unit_tests": STDIO}, "hash_id": "1"},
    "gym, code": {
        "responses_create_params": {"input": QUESTION},
        "verifier_metadata": {"task_id": "A/1", "test": CHECK, "entry_point": "neg"},
    },
    "roll": roll([{"assert_code": f"def test_it():\n    {line}"} for line in ASSERTS]),
    "roll, stdio": roll([{"stdin": "1", "expected_stdout": "-1"}], "None"),
    "roll, calls": roll([{"stdin": "1", "expected_stdout": "-1"}], "neg"),
    "sandbox fusion": {
        "content": QUESTION,
        "labels": "{}",
        "test": json.dumps([{"input": {"stdin": "1"}, "output": {"stdout": "-1"}}]),
    },
    "sandbox fusion, packed": {
        "content": QUESTION,
        "labels": "{}",
        "test": packed({"input_output": json.dumps(STDIO)}),
    },
    "skywork": {"prompt": ASKED, "reward_model": {"ground_truth": json.dumps(SKYWORK)}},
    "skywork, columns": {"question": QUESTION, **SKYWORK},
    "livecodebench": LIVECODEBENCH,
    "open-r1": OPEN_R1,
    "rstar": {"question": QUESTION, "starter_code": STARTER, "func_name": "neg", "class_name": ""}
    | {"inputs": '["[1]"]', "outputs": '["-1"]', "test_case_type": "[1]"},
    "ground truth": {"messages": ASKED, "ground_truth": ASSERTS},
    "ground truth, answered": {
        "messages": [*ASKED, {"role": "assistant", "content": FUNCTION}],
        "ground_truth": "\n".join(ASSERTS),
    },
    "ground truth, pair": {"question": QUESTION, "answer": FUNCTION, "ground_truth": ASSERTS},
    "ground truth, alpaca": {"instruction": QUESTION, "output": FUNCTION, "ground_truth": ASSERTS},
    "ground truth, lines": {"prompt": QUESTION, "ground_truth": ["import math", *ASSERTS]},
    "ground truth, loop": {
        "prompt": QUESTION,
        "ground_truth": "for x in (1, 2):\n    assert neg(x) == -x",
    },
    "pair": {"question": QUESTION, "solution": PROGRAM, "input_output": json.dumps(STDIO)},
    "pair, columns": {"question": QUESTION, "solution": PROGRAM, **STDIO},
}


@pytest.fixture
def file_of(tmp_path):
    def write(row):
        path = tmp_path / f"rows{len([*tmp_path.iterdir()])}.jsonl"
        path.write_text(json.dumps(row))
        return str(path)

    return write


@pytest.fixture
def prepared(file_of, tmp_path):
    def first_row(row, purpose="problems", in_language=None, **fields):
        source = find_source(file_of(row), fields=fields)
        return preview(plan(source, tmp_path / "out" / "a.jsonl", purpose, in_language), 1).rows[0]

    return first_row


@pytest.mark.compiler
@pytest.mark.parametrize("name", ROWS)
def test_a_row_is_read_with_its_tests(name, prepared, file_of):
    [problem] = read_problems(file_of(prepared(ROWS[name])), "python")
    [direct] = read_problems(file_of(ROWS[name]), "python")
    assert (direct.tests, direct.test_code) == (problem.tests, problem.test_code)
    assert problem.turns()[-1]["content"].startswith(QUESTION)
    right = PROGRAM if problem.tests else FUNCTION
    for judged_by in (problem, reward_rows.problem_in(ROWS[name] | {"prompt": QUESTION})):
        verdicts = haloforge.score([right, right.replace("-", "")], [judged_by] * 2)
        assert [verdict.outcome for verdict in verdicts] == ["passed", "wrong_answer"]


@pytest.mark.parametrize(
    ("row", "fields"),
    [
        ({"statement": QUESTION, **STDIO}, {"prompt": "statement"}),
        ({"statement": QUESTION, "input_output": json.dumps(STDIO)}, {"prompt": "statement"}),
        ({"statement": QUESTION, "ground_truth": ASSERTS}, {"prompt": "statement"}),
        ({"chat": ASKED, **STDIO}, {"messages": "chat"}),
        (ROWS["skywork"], {"prompt": "prompt"}),
        (LIVECODEBENCH, {"prompt": "question_content"}),
        (LIVECODEBENCH, {"tests": "private_test_cases"}),
        (ROWS["rstar"], {"prompt": "question"}),
        (OPEN_R1, {"prompt": "problem_statement"}),
        (
            ROWS["gym"],
            {"prompt": "responses_create_params.input", "tests": "verifier_metadata.unit_tests"},
        ),
        ({"a": json.dumps({"b": [QUESTION, STDIO]})}, {"prompt": "a.b.0", "tests": "a.b.1"}),
    ],
)
def test_a_map_keeps_the_tests(row, fields, prepared):
    assert prepared(row, **fields)["judge"] in ("stdio", "function")


@pytest.mark.parametrize(
    ("row", "fields"),
    [
        ({"prompt": QUESTION, "test": "\n".join(ASSERTS)}, {}),
        ({"question": QUESTION, "unit_tests": ASSERTS}, {}),
        ({"messages": ASKED, "checks": ASSERTS}, {}),
        ({"instruction": QUESTION, "output": FUNCTION, "examples": PAIRS}, {}),
        ({"statement": QUESTION, "test_list": ASSERTS}, {"prompt": "statement"}),
        ({"statement": QUESTION, "asserts": ASSERTS}, {"prompt": "statement"}),
        ({"prompt": QUESTION, "checks": f"import math\n{ASSERTS[0]}"}, {}),
        ({"prompt": QUESTION, "cases": [{"id": 1, "output": "-1", "input": "1"}]}, {}),
        ({"prompt": QUESTION, "io": json.dumps({"input": ["1"], "output": ["-1"]})}, {}),
        ({"prompt": QUESTION, "metadata": {"tests": ASSERTS}}, {}),
        ({"prompt": QUESTION, "info": {"note": "x" * 400, "testCases": PAIRS}}, {}),
        ({"prompt": QUESTION, "lang": "python", **STDIO}, {}),
    ],
)
def test_the_advised_map_works(row, fields, prepared):
    with pytest.raises(InputError, match="--map") as error:
        prepared(row, **fields)
    advised = dict(re.findall(r"--map (\w+)=([\w.]+)", str(error.value)))
    assert prepared(row, **fields, **advised)["judge"] in ("stdio", "function")


@pytest.mark.parametrize(
    "tests",
    [
        {"ground_truth": json.dumps({"inputs": ["1", "2"], "outputs": ["-1"]})},
        {"inputs": ["1", "2"], "outputs": ["-1"]},
        {"tests": [{"given": 1}]},
        {"checks": ASSERTS},
        {"metadata": {"tests": ASSERTS}},
        {"ground_truth": f"```python\n{ASSERTS[0]}\n```"},
        {"tests": {"test": ASSERTS[0], "private_tests": PAIRS}},
    ],
)
def test_tests_that_are_not_read_stop_every_reader(tests, prepared, file_of):
    row = {"prompt": QUESTION, **tests}
    for read in (
        lambda: prepared(row),
        lambda: prepared(row, prompt="prompt"),
        lambda: read_problems(file_of(row)),
        lambda: reward_rows.problem_in(row),
    ):
        with pytest.raises(InputError):
            read()


@pytest.mark.parametrize(
    "columns",
    [
        {"notes": "assert that x is positive"},
        {"code": "def test_prime(n):\n    return n > 1"},
        {"reasoning": f"Let me try it.\n{ASSERTS[0]}\nThat works."},
        {"usage": {"inputs": 3, "outputs": 5}},
        {"examples": PAIRS, "judge": "compile"},
    ],
)
def test_other_columns_are_not_taken_for_tests(columns, prepared):
    assert "judge" not in prepared({"prompt": QUESTION, **columns})
    assert "judge" not in prepared({"task": QUESTION, "test_run": "ok", **columns}, prompt="task")


@pytest.mark.parametrize(
    "names",
    [{"function_name": "neg"}, {"method_name": "neg"}, {"metadata": '{"func_name": "neg"}'}],
)
@pytest.mark.parametrize("tests", [STDIO, {"tests": PAIRS}, {"tests": {"ground_truth": STDIO}}])
def test_other_names_of_the_function_are_read(names, tests, prepared):
    row = {"prompt": QUESTION, **tests, **names}
    assert prepared(row)["entry_point"] == prepared(row, prompt="prompt")["entry_point"] == "neg"
    assert reward_rows.problem_in(row).entry_point == "neg"


def test_a_name_inside_the_tests_is_read_but_main_is_a_program():
    assert judge_fields({"func_name": "neg", "ground_truth": STDIO})["entry_point"] == "neg"
    assert "tests" in judge_fields({"function_name": "main", **STDIO})


def test_a_map_does_not_drop_the_entry_point(prepared):
    with pytest.raises(InputError, match="'entry_point' works only if 'judge' is 'function'"):
        prepared({"task": QUESTION, "entry_point": "neg", **STDIO}, prompt="task")


def test_a_ground_truth_keeps_its_shared_code(prepared):
    row = {"prompt": QUESTION, "ground_truth": ASSERTS, "extra_info": {"prefix": "import math"}}
    assert prepared(row)["prelude"] == prepared(row, prompt="prompt")["prelude"] == "import math"


def test_imports_without_tests_do_not_stop_sft(file_of):
    row = {"question": QUESTION, "response": FUNCTION, "import_prefix": "import math"}
    assert len(read_sft(file_of(row))) == 1


@pytest.mark.parametrize(
    "truth",
    [
        "42",
        "def neg(x):\n    assert x\n    return -x",
        [FUNCTION],
        f"{FUNCTION}\n{ASSERTS[0]}",
        f"```python\n{FUNCTION}\n{ASSERTS[0]}\n```",
        "x = int(input())\nassert x != 0\nprint(-x)",
    ],
)
def test_a_ground_truth_that_is_no_test_is_ignored(truth, prepared):
    row = {"prompt": QUESTION, "ground_truth": truth}
    assert "judge" not in prepared(row)
    assert "judge" not in prepared(row, prompt="prompt")


def test_bare_code_gets_its_language(prepared, file_of):
    problem = prepared({"prompt": QUESTION, "starter_code": STARTER, **STDIO})
    assert (problem["language"], problem["starter_code"]) == ("python", {"python": STARTER})
    assert prepared(OPEN_R1, "sft")["messages"][-1]["content"] == OPEN_R1["gold_standard_solution"]
    mapped = prepared(OPEN_R1, reference="gold_standard_solution")
    assert mapped["reference"] == {"python": PROGRAM}
    with pytest.raises(InputError, match="cannot tell the language of this code; use --language"):
        prepared({"prompt": QUESTION, "code": "x"}, reference="code")
    assert prepared({"prompt": QUESTION, "code": "x"}, in_language="c", reference="code")[
        "reference"
    ]
    for question, answer in (("question", "response"), ("instruction", "output")):
        row = {question: "Negate.", "starter_code": STARTER, answer: FUNCTION, "verified": True}
        [[asked, answered]] = read_sft(file_of(row))
        assert answered["content"] == FUNCTION
        assert question != "question" or "def neg(x):" in asked["content"]


def test_a_copy_may_have_more_columns_but_no_misspelt_ones(file_of, tmp_path):
    def first_row(row):
        source = find_source("taco", file_of(row), allow_test_data=True)
        return preview(plan(source, tmp_path / "out" / "a.jsonl", "problems"), 1).rows[0]

    row = {"question": QUESTION, "solutions": "[]", "input_output": json.dumps(STDIO), "id": 7}
    assert len(first_row(row)["tests"]) == 2
    with pytest.raises(InputError, match="did you mean 'starter_code'"):
        first_row(row | {"startercode": STARTER})


def test_separate_tests_with_one_name_all_run():
    pieces = [{"assert_code": f"def test_it():\n    {line}"} for line in ASSERTS]
    assert len({*re.findall(r"def (\w+)", judge_fields(pieces)["test_code"])}) == 2
    with pytest.raises(ValueError, match="two tests define 'check' differently"):
        judge_fields([{"assert_code": CHECK}, {"assert_code": CHECK.replace("1", "2")}])


def test_packed_tests_are_read_back_and_damaged_ones_are_refused():
    rng = random.Random(0)
    for _ in range(200):
        texts = ["".join(rng.choices('a1 \n\\"é', k=rng.randrange(300))) for _ in range(2)]
        tests = [{"input": texts[0], "output": texts[1]}]
        content = pickle.dumps(json.dumps(tests), protocol=rng.randint(0, 5))
        text = base64.b64encode(zlib.compress(content, rng.choice((1, 5, 6, 9)))).decode()
        assert unpack(text) == tests
        assert judge_fields(text) == {"tests": [{"stdin": texts[0], "stdout": texts[1]}]}
        with pytest.raises(ValueError, match="expected JSON"):
            unpack(text[: rng.randrange(12, len(text) - 8)])


def test_validate_and_show_know_that_a_row_of_nemo_gym_has_tests():
    checked = check_row(json.dumps(ROWS["gym"]), "rows.jsonl, line 1", None)
    assert checked.is_problem and not checked.faults
    assert row_facts(ROWS["gym"], "rows.jsonl, line 1", None)["judge"] != "compile"
