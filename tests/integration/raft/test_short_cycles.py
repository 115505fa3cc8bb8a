"""Short cycles of GRPO from the command line, in object storage, resumed on another machine."""

import json
import shutil
import subprocess
import sys

import pyarrow.parquet as pq
import pytest

from haloforge.runtime.optimizer_state import is_due
from haloforge.store import remote
from haloforge.store.layout import OPTIMIZER, STATISTICS, TRAINED, CycleFolder
from haloforge.tasks.chat import tokenizer_in
from tests.support.builders.tiny import ONE_OR_TWO, make_scripted_model
from tests.support.processes import wait_until
from tests.support.runs import jsonl, sample_ids
from tests.support.stored_run import RUN, stored

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SETTINGS = (
    *("rollout.engine=transformers", "rollout.dtype=float32", "rollout.max_tokens=8"),
    *("rollout.max_model_len=256", "train.workers=1", "train.dtype=fp32"),
    *("train.schedule=constant", "raft.keep_adapters=2"),
)


def test_an_epoch_with_a_hopeless_problem(tmp_path, store):
    """Each cycle has one problem. The model prints 1 or 2, so the cycle that needs 3 is skipped."""
    model = make_scripted_model(tmp_path / "base", *ONE_OR_TWO)
    problems = [
        {"problem_id": f"p{n}", "prompt": f"Way {n}.", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": output}]}
        for n, output in enumerate("1213")
    ]
    command = [sys.executable, "-m", "haloforge", "raft", "train", "--objective", "grpo"]
    command += ["--model", model, "--output", RUN]
    command += ["--prompts", jsonl(tmp_path / "problems.jsonl", problems)]
    command += ["--problems-per-cycle", 1, "--samples-per-prompt", 32]
    command += [word for setting in SETTINGS for word in ("--set", setting)]
    for cycles in (2, 4):
        words = [*map(str, command), "--cycles", str(cycles)]
        done = subprocess.run(words, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        assert "optimizer is reset" not in done.stderr
        shutil.rmtree(tmp_path / "cache" / "runs")  # as on another machine
    folder = remote.fetch(RUN, tmp_path / "fetched")
    records = json.loads((folder / STATISTICS).read_text())
    assert sorted(record["training"]["steps"] for record in records) == [0, 1, 1, 1]
    assert len(sample_ids(folder)) == 4 * 32
    trained = [record["cycle"] for record in records if record["adapter"]]
    files = stored(store)
    assert sorted(name for name in files if name.endswith("adapter_config.json")) == [
        f"cycle_{cycle}_final/adapter_config.json" for cycle in trained[1:]
    ]
    indices = sorted(name for name in files if name.endswith("optimizer/index.json"))
    assert [json.loads(files[name])["steps"] for name in indices] == [2, 3]
    assert not [name for name in files if "_final/optimizer" in name or remote.PARTIAL in name]


def test_workers_that_stay_leave_room_for_scores_repairs_and_overlap(tmp_path):
    """On two CPUs engines, verifiers and trainers leave no whole one for any other task."""
    model = make_scripted_model(tmp_path / "base", *ONE_OR_TWO)
    problems = [
        {"problem_id": f"p{n}", "prompt": f"Way {n}.", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": "1"}]}
        for n in range(6)
    ]
    settings = (*SETTINGS, "raft.overlap=true", "raft.attempts=2", "raft.eval_every=2")
    command = [sys.executable, "-m", "haloforge", "raft", "train", "--objective", "grpo"]
    command += ["--model", model, "--output", tmp_path / "run", "--cycles", "4"]
    command += ["--prompts", jsonl(tmp_path / "problems.jsonl", problems[:4])]
    command += ["--eval-prompts", jsonl(tmp_path / "held_out.jsonl", problems[4:])]
    command += ["--problems-per-cycle", "2", "--samples-per-prompt", "16"]
    command += [word for setting in settings for word in ("--set", setting)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    assert [f"raft cycle {n}/4: reward" in done.stderr for n in range(1, 5)] == [True] * 4
    records = json.loads((tmp_path / "run" / STATISTICS).read_text())
    assert [record["cycle"] for record in records if record["held_out"]] == [2, 4]
    assert all(each["selection"]["repairs"] and each["training"]["steps"] for each in records)
    trained = pq.read_table(CycleFolder(tmp_path / "run", 4).samples / TRAINED).to_pylist()
    tokenizer = tokenizer_in(str(model))
    for row in trained:  # a repair's prompt has the failed program in it
        prompt = tokenizer.decode(row["prompt_ids"])
        assert f"Way {row['problem_id'][1:]}." in prompt
        assert ("print(2)" in prompt) == (row["parent"] is not None)


def test_a_seeded_recipe_gives_the_same_weights_if_a_kill_takes_the_optimizer_state(tmp_path):
    model = make_scripted_model(tmp_path / "base", *ONE_OR_TWO)
    problems = [
        {"problem_id": f"p{n}", "prompt": f"Way {n}.", "language": "python"}
        | {"tests": [{"stdin": "", "stdout": output}]}
        for n, output in enumerate("131313")
    ]
    settings = (*SETTINGS, "rollout.seeded=true", "raft.kl_coef=0.1", "raft.max_refills=2")
    command = [sys.executable, "-m", "haloforge", "raft", "train", "--objective", "dapo"]
    command += ["--model", model, "--prompts", jsonl(tmp_path / "problems.jsonl", problems)]
    command += ["--cycles", "4", "--problems-per-cycle", "2", "--samples-per-prompt", "16"]
    command += [word for setting in settings for word in ("--set", setting)]
    whole, killed = tmp_path / "whole", tmp_path / "killed"
    with subprocess.Popen([*command, "--output", killed]) as driver:
        second = CycleFolder(killed, 2)
        wait_until(lambda: second.adapter.is_dir() or driver.poll() is not None, 300, 0.005)
        driver.kill()
    assert is_due(second.samples / OPTIMIZER)
    for output in (whole, killed):
        done = subprocess.run([*command, "--output", output], capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        assert done.stderr.count("computed again") == (output == killed)
        assert not [*output.glob("*/optimizer.due")]
    assert ", truncated 0.0%, KL " in done.stderr
    assert sample_ids(whole) == sample_ids(killed) and len(sample_ids(whole)) > 4 * 2 * 16
    for name in ("cycle_4_final/adapter_model", "cycle_4/optimizer/00000"):
        assert len({(run / f"{name}.safetensors").read_bytes() for run in (whole, killed)}) == 1
