"""Runs with `raft.max_staleness` on real engines, verifiers and trainers."""

import os
import signal

import pytest

from haloforge.config import load_settings
from haloforge.raft import phases
from haloforge.raft.cycle import raft
from haloforge.raft.partial import rollouts
from haloforge.report.page import write_report
from haloforge.runtime.session import Session
from haloforge.store.layout import QUEUE
from tests.support.builders.tiny import make_chain_model, make_trainable
from tests.support.partial import checked_samples, samples_in
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
REPLIES = [f"```python\nprint({number})\n```" for number in (1, 2)]
SIZES = {"cycles": 4, "groups": 2, "group_size": 6, "max_staleness": 2}
ENVIRONMENT = """
import os, time

class OneIsSlow:
    def reset(self, problem, sandbox):
        self.observations = [None, "Again."]
    def step(self, reply):
        if os.path.exists({run!r} + "/cycle_1") and not hasattr(OneIsSlow, "slow"):
            OneIsSlow.slow = self
            while not os.path.exists({run!r} + "/cycle_2"):
                time.sleep(0.05)
        return self.observations.pop()
    def close(self): ...
"""


def problems(path, count):
    tests = [{"stdin": "", "stdout": "1"}]
    rows = [
        {"prompt": f"{path.stem} {n}", "language": "python", "tests": tests} for n in range(count)
    ]
    return jsonl(path, rows)


@pytest.fixture(scope="module")
def flags(tmp_path_factory):
    folder = tmp_path_factory.mktemp("partial")
    model = make_trainable(make_chain_model(folder / "model", [([], REPLIES), (REPLIES, [])]), 2)
    return {
        "model": str(model),
        "rollout": {"engine": "transformers", "dtype": "float32", "max_tokens": 4, "seeded": True},
        "train": {"workers": 1, "dtype": "fp32", "schedule": "constant"},
        "verify.actors": 1,
        "raft": {
            "prompts": str(problems(folder / "train.jsonl", 3)),  # so the queue spans epochs
            "objective": "grpo",
            "cycles": 4,
            "problems_per_cycle": 2,
            "samples_per_prompt": 6,
            "max_staleness": 2,
            "keep_adapters": 2,
        },
    }


@pytest.fixture(scope="module")
def session(flags):
    with Session(load_settings(None, flags)) as session:
        yield session


def test_a_stop_after_the_record_loses_no_sample_and_trains_on_none_twice(
    session, flags, tmp_path, monkeypatch
):
    session.use_settings(load_settings(None, flags, ["raft.steps_per_cycle=2"]))
    copy_groups = rollouts.copy_groups

    def stop_in_the_second(groups, cycle, shards):
        if cycle.number == 2:
            copy_groups(groups[:1], cycle, shards)
            raise KeyboardInterrupt
        copy_groups(groups, cycle, shards)

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(rollouts, "copy_groups", stop_in_the_second)
        raft(session, session.policy(None), tmp_path)
    queued = [row for folder in (tmp_path / QUEUE).iterdir() for row in samples_in(folder)]
    raft(session, session.policy(None), tmp_path)
    samples = checked_samples(tmp_path, **SIZES)
    assert len(queued) >= 24
    for row in queued:
        for name in ("token_ids", "logprobs", "policy_versions"):
            assert samples[row["sample_id"]][name] == row[name]
    assert "age of tokens" in write_report(tmp_path).read_text()


def test_a_slow_episode_spans_policies_through_an_evaluation_and_a_killed_engine(
    session, flags, tmp_path, monkeypatch
):
    run = tmp_path / "run"
    (tmp_path / "slow.py").write_text(ENVIRONMENT.format(run=str(run)))
    given = ["rollout.max_turns=2", f"rollout.environment={tmp_path}/slow.py:OneIsSlow"]
    given += [f"raft.eval_prompts={problems(tmp_path / 'held.jsonl', 1)}", "raft.overlap=true"]
    session.use_settings(load_settings(None, flags, given))
    pid = session.engines.load(session.policy(None)).facts()[0]["pid"]
    train_policy = phases.train_policy

    def kill_and_train(session, update):
        if update.cycle == 1:
            os.kill(pid, signal.SIGKILL)
        return train_policy(session, update)

    monkeypatch.setattr(phases, "train_policy", kill_and_train)
    raft(session, session.policy(None), run)
    samples = checked_samples(run, **SIZES).values()
    assert {(row["end_reason"], row["num_turns"]) for row in samples} == {("finished", 2)}
    assert any(row["policy_versions"][0] == 0 < row["policy_versions"][-1] for row in samples)
