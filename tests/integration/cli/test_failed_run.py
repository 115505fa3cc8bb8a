"""A run that fails says where its log is, and the log says what happened."""

import json

import pytest

from tests.support.observing import lines_of
from tests.support.runs import GOOD, halo_forge

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


def test_a_run_that_fails_says_where_its_log_is(tmp_path, right_model):
    """It fails in its first cycle, which has too few samples to train on."""
    (tmp_path / "p.jsonl").write_text(json.dumps({**GOOD, "language": "python"}) + "\n")
    given = ("--set", "rollout.engine=transformers", "--set", "raft.min_samples=99")
    arguments = ("raft", "train", "--prompts", "p.jsonl", "--output", "runs/r", *given)
    done = halo_forge(*arguments, "--model", right_model, cwd=tmp_path)
    assert done.returncode == 1, done.stderr
    lines = done.stderr.splitlines()
    (at,) = (number for number, line in enumerate(lines) if "halo-forge: error:" in line)
    assert "raft.min_samples=99" in lines[at]
    log = tmp_path / "runs" / "r" / "logs" / "raft.jsonl"
    assert lines[at + 1 :] == [f"log: {log}"], "nothing is said again, and Ray is not at fault"
    told = lines_of(log)
    assert any("Ray and engine logs: " in line["message"] for line in told)
    (error,) = (line for line in told if line["level"] == "error")
    assert (error["stage"], error["cycle"]) == ("raft", 1)
    assert "raft.min_samples=99" in error["message"]
    assert "in select" in error["message"], "the traceback is there"
    assert (tmp_path / "runs" / "r" / "logs" / "activity.jsonl").exists()
