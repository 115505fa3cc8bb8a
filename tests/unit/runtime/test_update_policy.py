"""The default batch size of a training, and what a resumed training keeps and shows."""

from types import SimpleNamespace

import pytest

from haloforge.errors import InfraError
from haloforge.runtime import policy_update, training_monitor
from haloforge.system.placement import Cluster, place
from haloforge.train.metrics import StepMetrics
from haloforge.train.settings import TrainSettings
from haloforge.train.trainer import RUN_ID
from tests.support.fakes.session import FakeSession
from tests.support.updates import update_policy


def on(gpus, trainers=None):
    return place(Cluster(12 * gpus or 8, gpus, 8), trainers=trainers)


@pytest.mark.parametrize(
    ("rows", "gpus", "given", "batch", "workers"),
    [
        (10_000, 0, {"workers": 2}, 8, 2),
        (10_000, 1, {}, 8, 1),
        (10_000, 8, {}, 64, 8),
        (10_000, 8, {"epochs": 1}, 48, 8),
        (10_000, 8, {"batch_size": 8}, 8, 8),
        (100, 8, {}, 8, 8),
        (100, 128, {}, 8, 8),
        (100, 128, {"zero_stage": 3}, 8, 128),
        (100, 128, {"workers": 16}, 8, 16),
        (10**6, 128, {}, 1024, 128),
    ],
)
def test_it_follows_from_rows_and_gpus(rows, gpus, given, batch, workers):
    found = policy_update.fitted(TrainSettings(**given), rows, on(gpus, given.get("workers")))
    assert (found.batch_size, found.workers) == (batch, workers)


@pytest.fixture
def stopped(tmp_path, monkeypatch):
    """Begins a training on so many GPUs, which stops after reporting the 13 steps before its
    checkpoint; returns its batch."""

    def train(request):
        request.output.mkdir(exist_ok=True)
        (request.output / RUN_ID).touch()
        for step in range(1, 14):
            request.on_step(StepMetrics(step, 117, step / 10, 1e-3, 1.0, 8, 1.0, 8.0, 100.0))
        request.on_wait()
        raise InfraError(str(request.settings.batch_size))

    def begin(gpus):
        session = FakeSession()
        session.room.gpu_memory_gb, session.room_for_trainers = lambda: None, lambda: on(gpus)
        session.trainers.has_reported_layers, session.tokenizer = True, lambda _: None
        policy = SimpleNamespace(base=SimpleNamespace(path=None), adapter=None)
        rows, target = [{}] * 10_000, tmp_path / "final"
        with pytest.raises(InfraError) as raised:
            update_policy(session, policy, rows, target, TrainSettings(), "sft", "")
        return int(str(raised.value))

    monkeypatch.setattr(policy_update, "run_training", train)
    monkeypatch.setattr(policy_update, "ensure_template", lambda _: "")
    monkeypatch.setattr(policy_update, "places_of", lambda *_: None)
    monkeypatch.setattr(training_monitor, "require_nodes", lambda *_: None)
    return begin


def test_it_is_told_and_kept_on_fewer_gpus(stopped, capsys):
    assert stopped(8) == 64
    assert "train sft: steps of 64 rows on 8 workers" in capsys.readouterr().err
    assert stopped(2) == 64


def test_it_is_kept_on_more_gpus(stopped):
    assert (stopped(1), stopped(8)) == (8, 8)


def test_a_resumed_training_first_shows_the_step_of_its_checkpoint(stopped, monkeypatch, capsys):
    monkeypatch.setattr("haloforge.console.stages._PLAIN_SECONDS", 0)
    stopped(1)
    assert capsys.readouterr().err.startswith("train sft: 13/117 steps (loss 1.300)")
