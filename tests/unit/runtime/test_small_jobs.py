"""Work that needs no engine or trainer starts no Ray, and needs neither Ray Data nor torch."""

import os
import subprocess
import sys

import pyarrow.parquet as pq
import pytest

from haloforge.benchmark.results import read_result
from haloforge.config import load_settings
from haloforge.runtime.small_jobs import MAX_LOCAL_SAMPLES, benchmarks_locally, judges_locally
from tests.support.fakes.scripted_llm import ScriptedLLM
from tests.support.patches import FIX, ROW
from tests.support.runs import GOOD, jsonl

SERVER = "http://127.0.0.1:8000/v1"
LIGHTLY = """
import sys, ray
from haloforge.cli.main import main
del ray.init
sys.modules["torch"] = sys.modules["ray.data"] = None
main()
"""


def run_lightly(folder, *words):
    command = [sys.executable, "-c", LIGHTLY, *words]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert "Ray" not in done.stderr and "observe:" not in done.stderr


@pytest.mark.compiler
def test_verify(tmp_path):
    rows = [GOOD | {"code": f"print({number})", "language": "python"} for number in (1, 2)]
    source = jsonl(tmp_path / "rows.jsonl", rows)
    run_lightly(tmp_path, "verify", "--input", source, "--output", "verdicts.parquet")
    outcomes = pq.read_table(tmp_path / "verdicts.parquet")["outcome"]
    assert outcomes.to_pylist() == ["passed", "wrong_answer"]


@pytest.mark.compiler
@pytest.mark.slow
def test_a_benchmark_of_a_served_model(tmp_path):
    words = ["benchmark", "run", "--prompts", jsonl(tmp_path / "bug.jsonl", [ROW])]
    with ScriptedLLM(write=lambda _: FIX).serving() as llm:
        run_lightly(tmp_path, *words, "--model", llm.url, "--samples=1", "--output=run")
    assert read_result(tmp_path / "run").measures["pass@1"].mean == 1
    assert "without Ray" in (tmp_path / "run/report.html").read_text()
    assert (tmp_path / "run/logs/environment.json").is_file()


@pytest.mark.parametrize(
    "setting",
    [
        "ray.address=auto",
        "verify.resource=verifier",
        "verify.verifier=cmd:/bin/true {file}",
        "rollout.max_turns=2",
        "model=smollm2-135m",
    ],
)
def test_settings_that_need_ray(setting):
    served = [f"model={SERVER}"]
    assert benchmarks_locally(load_settings(assignments=served))
    assert not benchmarks_locally(load_settings(assignments=[*served, setting]))


def test_jobs_that_need_ray(monkeypatch):
    settings = load_settings()
    assert not benchmarks_locally(settings, [SERVER, "smollm2-135m"])
    assert judges_locally(settings, MAX_LOCAL_SAMPLES)
    assert not judges_locally(settings, MAX_LOCAL_SAMPLES + 1)
    monkeypatch.setitem(os.environ, "RAY_ADDRESS", "auto")  # as in a submitted job
    assert not judges_locally(settings, 1)
