"""What Ray loses of a training is an error of ours, in one line."""

from types import SimpleNamespace

import pytest
import ray
from ray.exceptions import ActorDiedError, NodeDiedError, ObjectLostError, RayTaskError
from ray.train import ControllerError, ScalingConfig

from haloforge.errors import InfraError
from haloforge.model.places import HERE
from haloforge.train import examples, pool, trainer
from haloforge.train.attempts import Attempts
from haloforge.train.loop import TrainJob
from haloforge.train.objectives import RAFT
from haloforge.train.settings import TrainSettings


def lost(*_):
    raise ActorDiedError()


def fit(folder, monkeypatch, **replies):
    """Runs a job with an actor whose methods give these replies, and no workers."""
    methods = dict.fromkeys(("open", "end", "release", "error"), lambda *_: None) | replies
    progress = SimpleNamespace(**{name: SimpleNamespace(remote=methods[name]) for name in methods})
    monkeypatch.setattr(pool, "start_progress", lambda folder: progress)
    monkeypatch.setattr(pool, "_Trainer", lambda *_, **__: SimpleNamespace(fit=lambda: None))
    for name in ("put", "kill"):
        monkeypatch.setattr(ray, name, lambda value: value)
    job = TrainJob("run", None, None, folder, None, HERE, TrainSettings(), RAFT, {}, 1, None, "")
    log = SimpleNamespace(steps=[], begin=lambda history: None)
    attempts = Attempts(folder / "sittings.json", "run", 0.0)
    watch = trainer._logging_watcher(log, attempts, None, None)
    pool.TrainerPool(persists=False).run(job, ScalingConfig(), folder, watch)
    return attempts


def test_a_lost_progress_says_how_to_go_on(monkeypatch, tmp_path):
    ended = []
    monkeypatch.setattr(ray, "get", lost)
    with pytest.raises(InfraError, match=r"ActorDiedError.; repeat the command to resume from the"):
        fit(tmp_path, monkeypatch, end=lambda: ended.append(True))
    assert ended, "workers are told to stop"


def test_restarts_of_all_attempts_add_up(monkeypatch, tmp_path):
    monkeypatch.setattr(ray, "get", lambda reply: reply)
    for restarts in (2, 4):
        replies = {"wait": lambda _: ([[], [], []], True), "restarts": lambda: 2}
        assert fit(tmp_path, monkeypatch, **replies).restarts == restarts


def test_workers_that_end_without_finishing_are_an_error(monkeypatch, tmp_path):
    monkeypatch.setattr(ray, "get", lambda reply: reply)
    with pytest.raises(InfraError, match="ended before their last step"):
        fit(tmp_path, monkeypatch, wait=lambda _: ([], False), restarts=lambda: 0)


def test_a_failure_before_the_workers_start_says_why():
    """Of Ray Train's controller, which wraps what the worker raised."""
    cause = ValueError("ProcessGroupNCCL is only supported with GPUs, no GPUs found!\nmore")
    error = ControllerError(RayTaskError("setup", "a traceback", cause))
    told = (
        "training failed: ValueError: ProcessGroupNCCL is only supported with GPUs, no GPUs found!"
    )
    assert str(pool._unwrapped(error)) == told


@pytest.mark.parametrize("error", [ObjectLostError("id", None, ""), NodeDiedError("gone")])
def test_rows_that_ray_lost(error, monkeypatch, tmp_path):
    def fail(_):
        raise error

    task = SimpleNamespace(remote=lambda *_, **__: ("index", "table"))
    monkeypatch.setattr(ray, "remote", lambda **_: lambda _: task)
    monkeypatch.setattr(ray, "get", fail)
    monkeypatch.setattr(ray, "is_initialized", lambda: True)
    monkeypatch.setattr(ray, "put", lambda value: value)
    monkeypatch.setattr(examples.chat, "tokenizer_in", lambda folder, template: None)
    monkeypatch.setattr(examples.chat, "trained_end_id", lambda tokenizer, folder: 2)
    with pytest.raises(InfraError, match=r"rows to train on could not be tokenized \(") as caught:
        examples.encode_rows([{"messages": []}] * 1001, tmp_path, 64)  # which tasks encode
    monkeypatch.undo()  # Or the check for a Ray that was left running would see the pretend one.
    assert "\n" not in str(caught.value)
