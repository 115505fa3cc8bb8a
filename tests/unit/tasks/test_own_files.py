"""Users' own files are read as they are, and what is not read of them is said."""

import csv
import gzip
import json
import random
import subprocess
import sys
from types import SimpleNamespace

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.benchmark.measure import _left_out_as_trained
from haloforge.config import load_settings
from haloforge.console.progress import Report
from haloforge.data.plan import plan
from haloforge.data.prepare import prepare, preview
from haloforge.data.sources import find_source
from haloforge.errors import InputError
from haloforge.model.names import check_model
from haloforge.model.run_model import model_in
from haloforge.model.trained_on import record_questions
from haloforge.schema import Problem
from haloforge.stages.preflight import check_pipeline
from haloforge.tasks.columns import refuse_misspelt
from haloforge.tasks.keys import question_digest
from haloforge.tasks.language_request import mentions_language
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft
from tests.support.fakes.session import FakeSession
from tests.support.runs import jsonl

SUM = "Read two integers and print their sum."
TESTS = [{"stdin": "1 2", "stdout": "3"}]
LANGUAGES = [
    {"prompt": SUM, "language": "cpp", "tests": TESTS},
    {"prompt": SUM, "language": "python", "tests": TESTS},
    {"prompt": SUM, "language": "cpp", "tests": [{"stdin": "2 2", "stdout": "4"}]},
]


@pytest.fixture
def file(tmp_path):
    return lambda *rows, name="rows.jsonl": str(jsonl(tmp_path / name, rows))


def test_a_task_in_two_languages_is_two_problems(file, tmp_path, capsys):
    first, second = read_problems(source := file(*LANGUAGES))
    assert first.prompt.endswith("one C++ program in a ```cpp block.")
    assert second.prompt.endswith("one Python program in a ```python block.")
    assert (second.problem_id, second.group) == (f"{first.problem_id}-python", first.problem_id)
    assert "left out 1 of 3 rows: 1 row because an earlier row" in capsys.readouterr().err
    planned = plan(find_source(source), tmp_path / "out/train.jsonl", keep_all=True)
    assert preview(planned, 1).kept == prepare(planned, Report()).rows == 2
    again = read_problems(str(planned.output))
    assert [p.problem_id for p in again] == [first.problem_id, second.problem_id]


@pytest.mark.parametrize(
    ("text", "language", "named"),
    [
        ("Write a C++17 program.", "cpp", True),
        ("Write a C++ program.", "c", False),
        ("Print A + B + C.", "c", False),
        ("Solve it in C.", "c", True),
        ("Go through the list.", "go", False),
        ("Use JavaScript.", "java", False),
        ("Use Node.js.", "javascript", True),
        ("Do not trust the input.", "rust", False),
        ("in python3", "python", True),
    ],
)
def test_whether_a_prompt_names_its_language(text, language, named):
    assert mentions_language(text, language) == named


@pytest.mark.parametrize(
    "tests",
    [
        {"tests": TESTS},
        {"tests": [["1 2", "3"]]},
        {"tests": [{"input": "1 2", "output": "3"}]},
        {"inputs": ["1 2"], "outputs": ["3"]},
        {"input_output": json.dumps({"inputs": ["1 2"], "outputs": ["3"]})},
    ],
)
def test_unknown_columns_are_named_once_and_ignored(tests, file, capsys):
    rows = [{"id": n, "task_id": f"t{n}", "title": "Sum", "prompt": f"{SUM} {n}"} for n in (1, 2)]
    source = file(*(row | tests for row in rows))
    problems = read_problems(source)
    assert [problem.problem_id for problem in problems] == ["t1", "t2"]
    assert [test.model_dump() for test in problems[0].tests] == TESTS
    assert capsys.readouterr().err == f"{source}: ignored columns: id, title\n"


@pytest.mark.parametrize("seed", range(30))
def test_one_wrong_letter_in_a_field_is_refused(seed):
    draw = random.Random(seed)
    field = draw.choice([name for name in Problem.model_fields if len(name) > 4])
    at = draw.randrange(len(field) - 1)
    head, (one, two), tail = field[:at], field[at : at + 2], field[at + 2 :]
    for middle in {two, f"{one}q{two}", f"q{two}", two + one} - {one + two}:
        with pytest.raises(InputError, match=f"did you mean '{field}'"):
            refuse_misspelt({head + middle + tail: []}, Problem.model_fields, "row")
    others = dict.fromkeys(["title", "data", "step", "remarks", "test_count"], "")
    refuse_misspelt(others, Problem.model_fields, "row")


def test_tests_are_never_dropped_as_an_unknown_column(file):
    with pytest.raises(InputError, match="--map tests=unit_tests"):
        read_problems(file({"prompt": SUM, "unit_tests": "assert f()"}))


@pytest.mark.parametrize("name", ["rows.csv", "rows.parquet", "rows.json", "rows.jsonl.gz"])
def test_sft_reads_every_format(name, tmp_path, capsys):
    rows = [{"instruction": q, "output": a, "remarks": "x"} for q, a in ("ab", ("c", " "), "de")]
    path = tmp_path / name
    if name.endswith("csv"):
        with path.open("w", newline="") as handle:
            csv.writer(handle).writerows([rows[0], *(row.values() for row in rows)])
    elif name.endswith("parquet"):
        pq.write_table(pa.Table.from_pylist(rows), path)
    else:
        text = json.dumps(rows, indent=1).encode()
        path.write_bytes(gzip.compress(text) if name.endswith("gz") else text)
    assert [[turn["content"] for turn in row] for row in read_sft(str(path))] == [[*"ab"], [*"de"]]
    said = capsys.readouterr().err
    assert "ignored columns: remarks" in said and "left out 1 of 3 rows" in said


def test_sft_reads_the_answers_of_problems(file):
    solved = {**LANGUAGES[1], "reference": "print(3)"}
    beside = {**LANGUAGES[1], "prompt": "Print 4.", "solution": "print(4)"}
    first, second = read_sft(file(solved, beside, LANGUAGES[0]))
    assert first[0]["content"] == read_problems(file(LANGUAGES[1], name="p.jsonl"))[0].prompt
    assert (first[1]["content"], second[1]["content"]) == ("```python\nprint(3)\n```", "print(4)")


def test_a_map_adds_to_the_columns_that_are_known_by_name(file, tmp_path):
    row = {"task_id": 7, "text": "Write add(a).", "check": "assert add(1)", "entry_point": "add"}
    source = find_source(file(row | {"limits": "none"}), None, {"prompt": "text", "tests": "check"})
    [written] = preview(plan(source, tmp_path / "out.jsonl"), 1).rows
    assert (written["problem_id"], written["entry_point"]) == ("7", "add")


@pytest.mark.parametrize("setting", ["benchmark.prompts", "raft.eval_prompts"])
def test_a_pipeline_refuses_to_measure_on_its_sft_data(setting, file):
    answers = file({"prompt": f" {SUM}\n", "answer": "x"}, name="sft.jsonl")
    flags = {"sft.data": answers, "raft.prompts": "starter", "benchmark.prompts": "starter/test"}
    flags[setting] = file(LANGUAGES[1])
    with pytest.raises(InputError, match=f"is in sft.data and in {setting} "):
        check_pipeline(load_settings(None, flags))


def test_a_benchmark_leaves_out_what_an_earlier_stage_trained_on(file, tmp_path, capsys):
    sft, raft = tmp_path / "sft", tmp_path / "raft"
    for folder, question, parent in ((sft, SUM, None), (raft, "Another.", sft)):
        folder.mkdir()
        record_questions(folder, [question_digest([{"role": "user", "content": question}])], parent)
    problems = read_problems(file(LANGUAGES[1], {"prompt": "New."}))
    measured = SimpleNamespace(problems=problems, suite=None)
    policy, session = SimpleNamespace(folder=raft), FakeSession()
    assert _left_out_as_trained(session.settings, session.report, policy, measured, "b") == [
        problems[0].problem_id
    ]
    measured.problems = problems[:1]
    assert not _left_out_as_trained(session.settings, session.report, policy, measured, "b")
    assert "its score on its training set" in capsys.readouterr().err


def test_a_run_s_folder_stands_for_its_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("sft/final_model", "raft/cycle_2_final", "raft/cycle_10_final"):
        (tmp_path / "models" / name).mkdir(parents=True)
        (tmp_path / "models" / name / "adapter_config.json").touch()
    assert model_in("models/sft") == "models/sft/final_model"
    assert model_in("models/raft") == model_in("models") == "models/raft/cycle_10_final"
    (tmp_path / "models/raft/best.json").write_text('{"model": "cycle_2_final"}')
    assert model_in("models/raft") == "models/raft/cycle_2_final"
    for name, meant in (("rafft", "raft"), ("sft/final_modle", "sft/final_model")):
        with pytest.raises(InputError, match=f"no such folder.*did you mean 'models/{meant}'"):
            check_model(f"models/{name}")


def test_small_files_and_mistakes_need_no_ray(file, tmp_path):
    source = file(*({"prompt": f"Print {n} in C++.", "tests": TESTS} for n in range(30)))
    commands = [
        ["data", "prepare", "--dataset", source, "--output", "made/train.jsonl"],
        ["data", "split", source, "--output", "parts"],
        ["data", "prompts", source, "--output", "prompts.jsonl"],
        ["raft", "train", "--prompts", source, "--dry-run"],
    ]
    program = (
        "import sys\nfrom haloforge.cli.main import cli\n"
        f"for words in {commands}: cli(words, standalone_mode=False)\n"
        "assert not {'ray', 'torch', 'transformers'} & sys.modules.keys()"
    )
    done = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True)
    assert done.returncode == 0, done.stderr.decode()
    assert len(read_problems(str(tmp_path / "prompts.jsonl"))) == 30
