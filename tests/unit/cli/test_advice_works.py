"""The advice of an error about a user's files works the first time that it is followed."""

import json
import re
import shlex

import pytest
from click.testing import CliRunner

import haloforge
from haloforge.benchmark.compare import compare
from haloforge.cli.main import cli
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.names import check_model
from haloforge.plan.fit import plan
from haloforge.tasks.problems import read_problems
from tests.support.builders.results import passing
from tests.support.runs import jsonl

SOLUTION = "package main\n\nfunc Twice(x int) int { return 2 * x }\n"
GO_TEST = (
    'package main\nimport "testing"\nfunc TestIt(t *testing.T) { if Twice(2) != 4 { t.Fail() } }'
)
CALLS = {"prompt": "Double.", "language": "go", "tests": [{"input": [2], "output": 4}]}


@pytest.mark.compiler
def test_go_tests_in_the_column_test_need_one_step(tmp_path):
    row = {"prompt": "Write `func Twice(x int) int`.", "language": "go", "test": GO_TEST}
    file = jsonl(tmp_path / "rows.jsonl", [row])
    with pytest.raises(InputError) as raised:
        read_problems(str(file), None)
    command = shlex.split(re.search(r"`halo-forge (.*?)`", str(raised.value))[1])
    output = tmp_path / "train.jsonl"
    done = CliRunner().invoke(
        cli, [*command, f"--dataset={file}", f"--output={output}", "--no-test"]
    )
    assert done.exit_code == 0 and "ignored" not in done.output, done.output
    [problem] = read_problems(str(output), None)
    assert problem.judge == "program"
    assert haloforge.verify(SOLUTION, problem).outcome == "passed"


def test_a_signature_in_go_is_blamed_and_one_in_python_works(tmp_path):
    file = jsonl(tmp_path / "rows.jsonl", [CALLS | {"signature": "func Twice(x int) int"}])
    with pytest.raises(InputError, match=r"field 'signature': .* in Python's syntax"):
        read_problems(str(file), None)
    file = jsonl(tmp_path / "fixed.jsonl", [CALLS | {"signature": "def Twice(x: int) -> int"}])
    assert read_problems(str(file), None)[0].judge == "calls"


@pytest.mark.compiler
@pytest.mark.parametrize(
    ("results", "body", "outcome"),
    [
        ("T", "2 * x", "passed"),
        ("(T, error)", "2 * x, nil", "passed"),
        ("(T, error)", "2 * x, failure{}", "runtime_error"),
    ],
)
def test_a_bare_generic_function_is_code(results, body, outcome):
    code = f"func Twice[T int | float64](x T) {results} {{ return {body} }}"
    if "failure" in body:
        code += '\ntype failure struct{}\nfunc (failure) Error() string { return "no" }'
    assert haloforge.verify(code, CALLS, signature="def Twice(x: int) -> int").outcome == outcome


def test_a_plan_for_other_gpus_names_the_memory_that_it_assumed(monkeypatch):
    monkeypatch.setattr("psutil.virtual_memory", lambda: type("Memory", (), {"total": 2**33}))
    given = {"model": "Qwen/Qwen2.5-Coder-7B-Instruct", "plan.gpus_per_node": 8}
    assert (
        "set plan.node_memory_gb and plan.cpus_per_node"
        in plan(load_settings(None, given)).misfits[0]
    )
    given |= {"plan.node_memory_gb": 1024, "plan.cpus_per_node": 96}
    assert not plan(load_settings(None, given)).misfits


def test_only_a_folder_with_a_model_is_suggested(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "models" / "raft" / "cycle_1").mkdir(parents=True)
    with pytest.raises(InputError) as raised:
        check_model("models/raft/cycle_1_final")
    assert "did you mean" not in str(raised.value)
    (tmp_path / "models" / "raft" / "cycle_2_final").mkdir()
    (tmp_path / "models" / "raft" / "cycle_2_final" / "config.json").write_text(json.dumps({}))
    with pytest.raises(InputError, match="did you mean 'models/raft/cycle_2_final'"):
        check_model("models/raft/cycle_1_final")
    check_model("models/raft/cycle_2_final")


def test_a_missing_system_prompt_is_said_in_words():
    results = {"a": passing([1], 1), "b": passing([1], 1, settings={"system": "Be brief."})}
    assert compare(results).warnings == [
        "b was measured with system prompt 'Be brief.', but a with no system prompt"
    ]
