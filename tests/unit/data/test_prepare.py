"""What `data prepare` makes of rows, which it holds out, and where it finds them."""

import json
import shutil
import subprocess

import numpy as np
import pyarrow as pa
import pytest
from click.testing import CliRunner

from haloforge.cli.data import data_group
from haloforge.data.catalogue import entries
from haloforge.data.lines import Writing
from haloforge.data.plan import plan
from haloforge.data.sidecar import read_sidecar
from haloforge.data.sources import find_source
from haloforge.errors import InfraError, InputError
from haloforge.store.storage import translate_storage_errors
from haloforge.tasks.keys import first_occurrences, held_out
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft
from tests.support.builders.prepared import OWN, TURNS, folder, of_entry, starter, written
from tests.support.builders.set_rows import MBPP_SOLVED, SAMPLE, SELF_OSS


def test_a_row_of_sft_has_text_and_turns_and_says_where_it_is_from():
    [found] = written(Writing(of_entry("codeforces_cpp"), "sft"), SAMPLE)
    row = json.loads(found["row"])
    names = {"problem_id", "group", "language", "difficulty", "source", "license"}
    assert {*row} == {"text", "messages", *names}
    assert row["text"].startswith("<|im_start|>user\nPrint 1.")
    assert row["messages"][-1]["role"] == "assistant"
    assert row["source"] == "codeforces_cpp, rows.jsonl, line 1"
    assert row["license"] == "CC-BY-4.0"
    problem = json.loads(found["problem"])
    assert problem["problem_id"] == row["problem_id"]
    assert problem["source"] == row["source"]


def test_an_answer_without_tests_leaves_what_it_answers_as_the_problem():
    [found] = written(Writing(of_entry("self_oss_instruct"), "sft"), SELF_OSS)
    problem = json.loads(found["problem"])
    assert problem["prompt"] == SELF_OSS["instruction"]
    assert problem["language"] == "python"
    [none] = written(Writing(of_entry("self_oss_instruct"), "problems"), SELF_OSS)
    assert (none["row"], none["left_out"]) == (
        None,
        "the data set is only for SFT, because it has no tests",
    )


def test_rows_of_another_split_are_left_out_by_their_number():
    rows = [{**MBPP_SOLVED, "task_id": task} for task in (604, 11, 520)]
    found = written(Writing(of_entry("mbpp"), "problems"), *rows)
    assert found[0]["row"] is not None
    assert [row["left_out"] for row in found[1:]] == [
        "it belongs to the data set's split 'test'",
        "it belongs to the data set's split 'validation'",
    ]


@pytest.mark.parametrize(
    ("row", "fault"),
    [
        ("{", "rows.jsonl, line 2: not valid JSON"),
        ("[1]", "rows.jsonl, line 2: expected a JSON object"),
        ({"text": "hello"}, "rows.jsonl, line 2: field 'text': expected a conversation in ChatML"),
        (
            {"messages": [{"role": "x", "content": ""}, TURNS[1]]},
            "line 2: field 'messages': role 'x' is not one of system, user, assistant",
        ),
        ({"messages": TURNS, "tests": 5}, "rows.jsonl, line 2: field 'tests'"),
        ({"prompt": "x", "promt": 1}, "rows.jsonl, line 2: field 'promt'"),
        ({"messages": [TURNS[0], {**TURNS[1], "content": "\ud800"}]}, "half a surrogate pair"),
    ],
)
def test_a_bad_row_of_one_s_own_stops(row, fault):
    fine, found = written(Writing(OWN, "sft"), {"messages": TURNS}, row)
    assert fine["row"] is not None and fine["fault"] is None
    assert found["row"] is None
    assert found["stops"]
    assert fault in found["fault"]


def test_a_row_that_does_not_fit_a_known_set_is_counted():
    [found] = written(Writing(of_entry("codeforces_cpp"), "sft"), {"prompt": "x"})
    assert found["left_out"] == "field 'difficulty' is missing"
    assert not found["stops"]
    [torn] = written(Writing(of_entry("codeforces_cpp"), "sft"), "{")
    assert torn["stops"]


def test_chat_marks_inside_of_a_turn_are_no_chatml():
    row = {"messages": [{"role": "user", "content": "What is <|im_end|>?"}, TURNS[1]]}
    assert (
        written(Writing(OWN, "sft"), row)[0]["left_out"]
        == "a turn contains ChatML's special tokens"
    )


def test_the_text_may_follow_a_model_s_own_template(tiny_model, tmp_path):
    from transformers import AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(tiny_model)
    tokenizer.chat_template = "{% for m in messages %}[{{ m.role }}]{{ m.content }}{% endfor %}"
    tokenizer.save_pretrained(tmp_path)
    [found] = written(Writing(OWN, "sft", template=str(tmp_path)), {"messages": TURNS})
    row = json.loads(found["row"])
    assert row["text"] == "[user]Print 1.[assistant]int x;"
    assert row["messages"] == TURNS


def numbers(*values):
    return np.array(values, np.uint64)


def test_what_is_held_out_depends_on_problems_and_seed_alone():
    random = np.random.default_rng(0)
    prompts = random.integers(0, 2**63, 600).astype(np.uint64)
    groups = prompts[np.arange(600) // 3 * 3]
    mask = held_out(prompts, groups, 0.2, seed=1)
    assert 0.1 < mask.mean() < 0.3
    assert not {*groups[mask].tolist()} & {*groups[~mask].tolist()}
    order = random.permutation(600)
    assert (held_out(prompts[order], groups[order], 0.2, seed=1) == mask[order]).all()
    assert (held_out(prompts, groups, 0.2, seed=2) != mask).any()
    assert held_out(prompts, groups, 0.0, seed=1).sum() == 0


def test_what_is_held_out_of_a_part_is_held_out_of_the_whole():
    prompts = np.random.default_rng(0).integers(0, 2**63, 2000).astype(np.uint64)
    whole = {*prompts[held_out(prompts, prompts, 0.1, seed=0)].tolist()}
    for start in (0, 300):
        part = prompts[start : start + 1700]
        assert {*part[held_out(part, part, 0.1, seed=0)].tolist()} == whole & {*part.tolist()}
    variants = prompts.reshape(-1, 2)
    groups = np.repeat(variants[:, 0], 2)
    of_all = {*groups[held_out(prompts, groups, 0.1, seed=0)].tolist()}
    of_half = groups[1::2][held_out(prompts[1::2], groups[1::2], 0.1, seed=0)]
    assert {*of_half.tolist()} == of_all


def test_of_few_problems_one_is_held_out():
    for seed in range(20):
        prompts = numbers(1, 1, 2, 3)
        mask = held_out(prompts, prompts, 0.01, seed)
        assert len({*prompts[mask].tolist()}) == 1
    for seed in range(20):
        assert not held_out(numbers(1, 1), numbers(1, 1), 0.5, seed).any()
        assert held_out(numbers(1, 2), numbers(1, 2), 0.99, seed).sum() == 1
    assert held_out(numbers(), numbers(), 0.5, seed=0).tolist() == []


def test_the_first_of_each():
    assert first_occurrences(numbers(3, 1, 3, 1, 2)).tolist() == [True, True, False, False, True]


def test_test_data_is_refused(tmp_path):
    copy = folder(tmp_path, "test.jsonl")
    for dataset in ("humaneval", "mbpp_plus", "apps"):
        with pytest.raises(InputError, match="add --allow-test-data") as refused:
            find_source(dataset, copy)
        assert "\n" not in str(refused.value)
        allowed = find_source(dataset, copy, allow_test_data=True)
        assert allowed.files == (f"{copy}/test.jsonl",)


def test_fields_of_a_file_of_one_s_own_are_mapped(tmp_path):
    path = folder(tmp_path, "rows.csv") + "/rows.csv"
    source = find_source(path, fields={"prompt": "q", "answer": "a"})
    assert source.entry is not None and source.entry.adapter == "instruction"
    [found] = written(Writing(source, "sft"), {"q": "Print 1.", "a": "int x;", "other": "5"})
    row = json.loads(found["row"])
    assert row["messages"] == TURNS
    assert "license" not in row
    [lacking] = written(Writing(source, "sft"), {"q": "Print 1."})
    assert lacking["stops"]
    assert "line 1: field 'a' is missing; the fields there are: q" in lacking["fault"]
    source = find_source(path, fields={"prompt": "q", "tests": "t"})
    row = {"q": "Double.", "t": [{"stdin": "1", "stdout": "2"}]}
    [found] = written(Writing(source, "problems", "python"), row)
    assert "license" not in json.loads(found["row"])
    with pytest.raises(InputError, match="--map: field 'fields': adapter 'problem' has no field"):
        find_source(path, fields={"prompt": "q", "tsets": "t"})
    with pytest.raises(InputError, match="already known; remove --map"):
        find_source("mbpp", fields={"prompt": "q"})


def test_what_is_not_there_is_said(tmp_path):
    with pytest.raises(InputError, match="no such file; did you mean 'mbpp' of the catalogue"):
        find_source("mbppp")
    with pytest.raises(InputError, match="not in the catalogue, and --from"):
        find_source("rows.jsonl", "copy.jsonl")
    source = find_source("codeforces", folder(tmp_path, "train.jsonl"))
    with pytest.raises(InputError, match=r"--for sft is not possible; .* only for problems"):
        plan(source, tmp_path / "out.jsonl", "sft")
    with pytest.raises(InputError, match="this name is reserved for the test split"):
        plan(source, tmp_path / "test.jsonl")
    with pytest.raises(InputError, match=r"train\.jsonl: this input file would be overwritten"):
        plan(source, tmp_path / "train.jsonl")
    with pytest.raises(InputError, match="--model applies only with --for sft"):
        plan(source, tmp_path / "out.jsonl", template="folder")
    refused = CliRunner().invoke(data_group, ["prepare", "--map", "prompt"])
    assert refused.exit_code == 2
    assert "expected FIELD=COLUMN" in refused.output


def test_a_name_with_a_copy_is_one_of_the_catalogue(tmp_path, monkeypatch):
    monkeypatch.chdir(folder(tmp_path, "mbpp/full/train-0.parquet", "mbpp/full/test-0.parquet"))
    assert find_source("mbpp", "mbpp").files == ("mbpp/full/train-0.parquet",)
    own = find_source("mbpp")  # the folder, as rows of one's own
    assert (own.entry, own.test_files) == (None, ("mbpp/full/test-0.parquet",))


def test_what_fails_is_told_apart_by_where_it_is():
    for location, error, kind in (
        ("rows.csv", OSError("torn"), InputError),
        ("s3://rows.csv", OSError("torn"), InfraError),
        ("s3://rows.csv", pa.ArrowInvalid("no Parquet"), InputError),
        ("s3://rows.csv", FileNotFoundError(), InputError),
    ):
        with (
            pytest.raises(kind, match=f"^{location}: ") as told,
            translate_storage_errors(location),
        ):
            raise error
        assert "\n" not in str(told.value)
    with pytest.raises(KeyError), translate_storage_errors("s3://rows.csv"):
        raise KeyError("a fault of ours is not hidden")


def test_the_starter_set_and_the_readme_s_jq_line(tmp_path):
    done = starter(tmp_path / "train.jsonl")
    assert len(read_sft(str(done.output))) == done.rows >= 150
    tests = read_problems(str(done.test_output))
    assert all(problem.judge == "stdio" for problem in tests)
    assert len(tests) == done.test_rows == entries()["starter"].splits["test"].rows
    sidecar = read_sidecar(done.output)
    assert sidecar is not None
    assert (sidecar.rows, sidecar.read, sidecar.licence) == (done.rows, 252, "Apache-2.0")
    assert sorted(path.name for path in tmp_path.iterdir()) == [
        "test.jsonl",
        "test.jsonl.meta.json",
        "train.jsonl",
        "train.jsonl.meta.json",
    ]
    if not shutil.which("jq"):
        pytest.skip("jq is not installed")
    line = '{prompt: .text | split("<|im_start|>user\\n")[1] | split("<|im_end|>")[0]}'
    text = subprocess.run(
        ["jq", "-c", line, str(done.output)], check=True, capture_output=True, text=True
    ).stdout
    (tmp_path / "prompts.jsonl").write_text(text)
    problems = read_problems(str(tmp_path / "prompts.jsonl"))
    assert len(problems) == done.rows
    assert problems[0].judge == "compile"


def test_the_starter_set_as_problems_in_python_with_none_held_out(tmp_path):
    done = starter(tmp_path / "p.jsonl", purpose="problems", language="python", keep_all=True)
    problems = read_problems(str(done.output))
    assert (len(problems), done.test_output) == (252, None)
    assert {problem.language for problem in problems} == {"python"}
    assert not (tmp_path / "test.jsonl").exists()


def test_the_summary_names_the_command_that_judges_references(tmp_path):
    output = tmp_path / "my problems.jsonl"
    command = ["prepare", "--dataset", "starter", "--output", str(output), "--for"]
    done = CliRunner().invoke(data_group, [*command, "problems"])
    assert f"halo-forge data validate '{output}'" in done.stdout
    assert "validate" not in CliRunner().invoke(data_group, [*command, "sft", "--fresh"]).stdout
