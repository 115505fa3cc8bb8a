"""What Ray loses of a training is an error of ours, in one line."""

from types import SimpleNamespace

import pytest
import ray
from ray.exceptions import ActorDiedError, NodeDiedError, ObjectLostError, RayTaskError
from ray.train import ControllerError

from haloforge.errors import InfraError
from haloforge.train import examples, trainer
from haloforge.train.attempts import Attempts


def lost(*_):
    raise ActorDiedError()


def fit(folder, progress, monkeypatch):
    """Of a trainer that ends at once, with this in the place of the actor."""
    job = SimpleNamespace(progress=progress, settings=SimpleNamespace(max_restarts=0))
    scaling = SimpleNamespace(use_gpu=False)
    monkeypatch.setattr(trainer, "_Trainer", lambda *_, **__: SimpleNamespace(fit=lambda: None))
    log = SimpleNamespace(steps=[], begin=lambda history: None)
    attempts = Attempts(folder / "sittings.json", "run", 0.0)
    trainer._fit(job, scaling, str(folder), log, attempts, None)
    return attempts


def test_a_lost_progress_says_how_to_go_on(monkeypatch, tmp_path):
    ended = []
    method = SimpleNamespace(remote=lambda: None)
    end = SimpleNamespace(remote=lambda: ended.append(True))
    monkeypatch.setattr(ray, "get", lost)
    with pytest.raises(InfraError, match=r"ActorDiedError.; the same command resumes from the"):
        fit(tmp_path, SimpleNamespace(take=method, error=method, end=end), monkeypatch)
    assert ended, "workers are told to stop"


def test_restarts_of_all_attempts_add_up(monkeypatch, tmp_path):
    """The first beginning of each sitting is none."""
    monkeypatch.setattr(ray, "get", lambda reply: reply)
    for restarts in (2, 4):
        events = [[], [], []]
        taken = [events]
        take = SimpleNamespace(remote=lambda taken=taken: taken.pop() if taken else [])
        error = SimpleNamespace(remote=lambda: None)
        assert fit(tmp_path, SimpleNamespace(take=take, error=error), monkeypatch).restarts == (
            restarts
        )


def test_a_failure_before_the_workers_start_says_why():
    """Of Ray Train's controller, which wraps what the worker raised."""
    cause = ValueError("ProcessGroupNCCL is only supported with GPUs, no GPUs found!\nmore")
    error = ControllerError(RayTaskError("setup", "a traceback", cause))
    told = (
        "training failed: ValueError: ProcessGroupNCCL is only supported with GPUs, no GPUs found!"
    )
    assert str(trainer._unwrapped(error)) == told


@pytest.mark.parametrize("error", [ObjectLostError("id", None, ""), NodeDiedError("gone")])
def test_rows_that_ray_lost(error, monkeypatch, tmp_path):
    def fail(_):
        raise error

    task = SimpleNamespace(remote=lambda *_, **__: ("index", "table"))
    monkeypatch.setattr(ray, "remote", lambda **_: lambda _: task)
    monkeypatch.setattr(ray, "get", fail)
    monkeypatch.setattr(ray, "put", lambda value: value)
    monkeypatch.setattr(examples.chat, "tokenizer_in", lambda folder, template: None)
    monkeypatch.setattr(examples.chat, "trained_end_id", lambda tokenizer, folder: 2)
    with pytest.raises(InfraError, match="the rows to train on could not be encoded: ") as caught:
        examples.encode_rows([{"messages": []}] * 1001, tmp_path, 64)  # which tasks encode
    assert "\n" not in str(caught.value)
