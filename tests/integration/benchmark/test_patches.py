"""SWE-bench's rows go through whole commands: a served model, its predictions, and a teacher."""

import json

import pyarrow.parquet as pq
import pytest

from haloforge.benchmark.results import read_result
from haloforge.store.layout import TRAINED
from tests.support.builders.tiny import make_scripted_model
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.patches import FIX, SOURCE, WRONG, replace, swe_row
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("shared_ray")]
REPLY = f"The sign is wrong.\n\n{replace(SOURCE, 'a * b', 'a + b')}"


@pytest.fixture
def server():
    with ScriptedLLM(write=lambda _: REPLY).serving() as server:
        yield server


def test_a_benchmark_writes_predictions_and_scores_no_broken_task(tmp_path, here, server):
    row, output = swe_row(tmp_path), tmp_path / "scores"
    broken = row | {"instance_id": "broken", "problem_statement": "Another.", "patch": WRONG}
    tasks = jsonl(tmp_path / "tasks.jsonl", [row, broken])
    words = "--model", server.url, "--prompts", tasks, "--samples", 1, "--output", output
    done = here("benchmark", "run", *words)
    assert done.returncode == 0 and "problem broken will not be scored" in done.stderr, done.stderr
    assert read_result(output).at_fault == ["broken"]
    assert (
        "2 tasks, 1 could not be judged. If those count as failed, pass@1 is 50.0%" in done.stdout
    )
    predictions, verdicts = output / "predictions.jsonl", tmp_path / "verdicts.parquet"
    patches = [json.loads(line)["model_patch"] for line in predictions.read_text().splitlines()]
    assert patches == [FIX, FIX]
    done = here("verify", "--input", predictions, "--problems", tasks, "--output", verdicts)
    assert pq.read_table(verdicts)["outcome"].to_pylist() == ["passed", "problem_error"], done
    shown = here("samples", output, "--json").stdout
    assert json.loads(shown.splitlines()[0])["code"] == FIX


def test_an_unknown_test_stops_the_command_before_any_request(tmp_path, here, server):
    row = swe_row(tmp_path) | {"PASS_TO_PASS": ["tests/test_old.py::test_typo"]}
    words = "--model", server.url, "--prompts", jsonl(tmp_path / "tasks.jsonl", [row])
    done = here("benchmark", "run", *words, "--output", tmp_path / "scores")
    assert done.returncode == 2 and "test_typo: the test command" in done.stderr, done.stderr
    assert not [prompt for prompt in server.answered if "add(1, 2)" in prompt]


def test_a_teacher_s_edit_is_trained_on(tmp_path, here, server):
    words = "--model", make_scripted_model(tmp_path / "model", "No idea."), "--cycles", 1
    words += "--prompts", jsonl(tmp_path / "tasks.jsonl", [swe_row(tmp_path)])
    words += "--set", f"raft.teacher={server.url}", "--set", "rollout.engine=transformers"
    done = here("raft", "train", *words, "--output", tmp_path / "run")
    assert done.returncode == 0, done.stderr
    [trained] = pq.read_table(tmp_path / "run/cycle_1" / TRAINED)["completion"].to_pylist()
    assert replace(SOURCE, "a * b", "a + b").strip() in trained
