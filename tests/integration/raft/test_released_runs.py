"""Runs that the releases stored resume, with real engines, verifiers and trainers."""

import json
import shlex
import shutil
from dataclasses import replace

import pyarrow.parquet as pq
import pytest

from haloforge.model.policy import resolve_policy
from haloforge.raft import rollouts
from haloforge.store.layout import QUEUE, STATISTICS, RunFolder
from tests.support.builders.toy import digests
from tests.support.partial import checked_samples, samples_in
from tests.support.releases import (
    FORMAT_4_RUNS,
    FORMAT_6_RUNS,
    RUNS,
    STOPPED_RUNS,
    pipeline_command,
    raft_command,
    restore,
    sft_command,
)
from tests.support.runs import sample_ids

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("shared_ray")]


def resume(here, run, command):
    """Runs `command`, which must keep all that was there; returns the records of the cycles."""
    before = digests(run)
    done = here(*command)
    assert done.returncode == 0, done.stderr
    assert before.items() <= digests(run).items()
    assert set(sample_ids(run).values()) == {1}
    return json.loads((run / STATISTICS).read_text())


def test_a_run_of_the_first_release_resumes(tmp_path, here, monkeypatch):
    real = rollouts.generate_and_judge

    def greedily(session, draw):
        """The stored model is random, and might write nothing to train on. Its greedy answers are
        known: a comment that ends with one of these characters."""
        greedy = draw.sampling.model_copy(update={"temperature": 0.0})
        problems = [each.model_copy(update={"stop": ["z", "|"]}) for each in draw.problems]
        return real(session, replace(draw, sampling=greedy, problems=problems))

    monkeypatch.setattr(rollouts, "generate_and_judge", greedily)
    folder = restore("445cfa7", tmp_path)
    command = ["raft", "train", "--model", folder / "base", "--output", folder / "raft"]
    command += ["--prompts", folder / "problems.jsonl", "--cycles", 2, "--samples-per-prompt", 2]
    for setting in (
        *("rollout.engine=transformers", "rollout.dtype=float32"),
        *("rollout.max_tokens=64", "rollout.max_model_len=512", "train.epochs=1"),
        *("train.lora.rank=1", "train.lora.target_modules=[q_proj]"),
    ):
        command += ["--set", setting]
    records = resume(here, folder / "raft", command)
    assert [record["selection"]["samples"] for record in records] == [4, 4]
    assert (folder / "raft" / "cycle_2_final" / "adapter_model.safetensors").exists()


@pytest.mark.parametrize("name", RUNS)
def test_a_run_of_the_second_release_resumes(tmp_path, here, name):
    run = restore("68552e3f", tmp_path) / name
    [released] = json.loads((run / STATISTICS).read_text())
    first, second = resume(here, run, raft_command(tmp_path, name, 2))
    for field in ("policy", "selection", "rounds"):
        assert first[field] == released[field]
    added_since = dict.fromkeys(("grad_norm", "clipped_fraction", "kl"))
    assert first["training"] == released["training"] | added_since
    assert second["training"]["steps"] > 0
    assert (
        second["policy"] == json.loads((run / "cycle_2_final/haloforge.json").read_text())["parent"]
    )
    assert second["selection"]["outcomes"].keys() == {"passed", "wrong_answer"}
    if name == "rounds":  # the hashes in new verdicts are those that the release computed
        assert second["selection"]["earlier"]["duplicate_of_earlier"] > 0
    if name == "repairs":
        assert second["selection"]["repairs"] > 0
    if name == "stopped":
        assert second["selection"]["samples"] == 32
    if name == "grpo":
        for measure, stored in released["held_out"]["measures"].items():
            # pass@k is computed again, and the last bit of a logarithm differs between CPUs.
            assert first["held_out"]["measures"][measure] == pytest.approx(stored, abs=1e-15)
        shutil.rmtree(RunFolder(run).cycle(1).adapter)
        records = resume(here, run, raft_command(tmp_path, name, 3))
        assert [each["held_out"] for each in records[:2]] == [first["held_out"], second["held_out"]]
        assert [cycle.number for cycle in RunFolder(run).trained()] == [2, 3]


@pytest.mark.parametrize("name", STOPPED_RUNS)
def test_a_run_of_the_third_release_resumes(tmp_path, here, name):
    run = restore("1e24dd42", tmp_path) / name
    [released] = json.loads((run / STATISTICS).read_text())
    first, *later = resume(here, run, raft_command(tmp_path, name, 3))
    for field in ("policy", "selection"):
        assert first[field] == released[field]
    assert first["training"] == released["training"] | {"kl": None}
    assert [record["selection"]["samples"] for record in later] == [64, 64]
    assert all(record["selection"]["outcomes"]["passed"] for record in later)
    if name == "short":  # the optimizer continues from the stored state
        assert json.loads((run / "cycle_3/optimizer/index.json").read_text())["steps"] == 3
    if name == "taught":  # the teacher's stored completion is used again
        [stored] = samples_in(run / "cycle_1" / "teacher")
        for cycle in (run / "cycle_2", run / "cycle_3"):
            trained = pq.read_table(cycle / "trained.parquet")["sample_id"].to_pylist()
            assert stored["sample_id"] in trained
            # The teacher may be asked about another problem, which the policy missed by chance.
            asked = {row["problem_id"] for row in samples_in(cycle / "teacher")}
            assert stored["problem_id"] not in asked


@pytest.mark.parametrize("name", FORMAT_4_RUNS)
def test_a_run_of_the_fourth_release_resumes(tmp_path, here, name):
    run = restore("8f5d8d83", tmp_path) / name
    [released] = json.loads((run / STATISTICS).read_text())
    first, second = resume(here, run, raft_command(tmp_path, name, 2))
    for field in ("policy", "selection", "training"):
        assert first[field] == released[field]
    assert second["selection"]["samples"] == 64
    assert second["selection"]["outcomes"].keys() == released["selection"]["outcomes"].keys()
    assert second["training"]["steps"] > 0


def test_partial_rollouts_of_the_fifth_release_resume_with_their_queue(tmp_path, here):
    run = restore("ff6980c5", tmp_path) / "partial"
    queued = [row for folder in (run / QUEUE).iterdir() for row in samples_in(folder)]
    assert len(queued) > 64  # more than the first two cycles have taken
    done = here(*raft_command(tmp_path, "partial", 4))
    assert done.returncode == 0, done.stderr
    samples = checked_samples(run, cycles=4, groups=2, group_size=16, max_staleness=2)
    for row in queued:
        for name in ("token_ids", "logprobs", "policy_versions"):
            assert samples[row["sample_id"]][name] == row[name]


def test_runs_of_the_fifth_release_keep_its_default_lengths(tmp_path, here):
    """A new run would choose lengths that hold the long prompt of these files."""
    run = restore("ff6980c5", tmp_path) / "long"
    records = resume(here, run, raft_command(tmp_path, "long", 2))
    assert [record["selection"]["samples"] for record in records] == [64, 64]
    done = here(*sft_command(tmp_path))
    assert done.returncode == 0 and "already exists" in done.stderr, done.stderr


def dropout_of(adapter):
    return json.loads((adapter / "haloforge.json").read_text())["config"]["train"]["lora"][
        "dropout"
    ]


@pytest.mark.parametrize("name", FORMAT_6_RUNS)
def test_a_run_of_the_sixth_release_resumes_with_its_dropout(tmp_path, here, name):
    run = restore("c55f45b6", tmp_path) / name
    [released] = json.loads((run / STATISTICS).read_text())
    first, second = resume(here, run, raft_command(tmp_path, name, 2))
    for field in ("policy", "selection", "training"):
        assert first[field] == released[field]
    assert dropout_of(run / "cycle_2_final") == 0.05
    if name == "fixes":
        assert first["selection"]["taught"] == second["selection"]["taught"] == 2
    else:  # the optimizer continues from the stored state
        assert json.loads((run / "cycle_2/optimizer/index.json").read_text())["steps"] == 2


def test_a_pipeline_of_the_sixth_release_resumes(tmp_path, here):
    run = restore("c55f45b6", tmp_path) / "pipeline"
    before = digests(run / "sft") | digests(run / "raft")
    done = here(*pipeline_command(tmp_path))
    assert done.returncode == 0, done.stderr
    assert before.items() <= (digests(run / "sft") | digests(run / "raft")).items()
    assert dropout_of(run / "raft/cycle_2_final") == 0.05
    assert [*json.loads((run / "summary.json").read_text())["samples"]] == ["base", "sft", "raft"]


def test_a_run_with_fewer_problems_goes_on_by_the_flags_that_its_refusal_names(tmp_path, here):
    run = restore("c55f45b6", tmp_path) / "batches"
    before = digests(run / "cycle_1_final")
    source = tmp_path / "batches.jsonl"
    source.write_text("".join(source.read_text().splitlines(keepends=True)[1:]))
    refused = here(*raft_command(tmp_path, "batches", 1))
    assert refused.returncode == 2
    assert "1 problem left out); add --with-changes and --cycles 2 or more" in refused.stderr
    done = here(*raft_command(tmp_path, "batches", 2), "--with-changes")
    assert done.returncode == 0, done.stderr
    assert digests(run / "cycle_1_final") == before and (run / "cycle_2_final").is_dir()


def test_a_run_with_a_changed_prompt_goes_on_by_the_command_that_its_refusal_names(tmp_path, here):
    run = restore("c55f45b6", tmp_path) / "batches"
    source = tmp_path / "batches.jsonl"
    first, *others = map(json.loads, source.read_text().splitlines())
    stored_id = pq.read_table(run / "problems.parquet")["problem_id"][0].as_py()
    rows = [first | {"problem_id": stored_id, "prompt": "Print 2, please."}, *others]
    source.write_text("".join(json.dumps(row) + "\n" for row in rows))
    command = raft_command(tmp_path, "batches", 1)
    refused = here(*command)
    assert refused.returncode == 2
    advised = shlex.split(
        refused.stderr.split("`")[-2].replace("NEW_FOLDER", str(tmp_path / "new"))
    )
    assert advised[:3] == ["halo-forge", *command[:2]]
    done = here(*command, *advised[3:])
    assert done.returncode == 0, done.stderr
    parent = json.loads((tmp_path / "new/cycle_1_final/haloforge.json").read_text())["parent"]
    assert parent == resolve_policy(str(run / "cycle_1_final")).digest
