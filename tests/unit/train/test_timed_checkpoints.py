"""Saving is a collective operation, so ranks must agree on it even if their timers differ."""

import time
from types import SimpleNamespace

import pytest

from haloforge.train.checkpoint import Position
from haloforge.train.loop import _Worker
from haloforge.train.settings import TrainSettings


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("other_is_late", [False, True])
def test_a_rank_saves_if_any_rank_is_late(is_late, other_is_late):
    sent = []

    def all_reduce(value):
        sent.append(value)
        return [value + other_is_late]

    worker = SimpleNamespace(
        _settings=TrainSettings(save_minutes=60),
        _plan=SimpleNamespace(num_steps=9),
        _sum=all_reduce,
    )
    saved_at = time.monotonic() - (7200 if is_late else 0)
    is_due = _Worker._is_checkpoint_due(worker, Position(step=1), saved_at)
    assert is_due == (is_late or other_is_late)
    assert sent == [is_late]  # without this call the other rank would wait forever
