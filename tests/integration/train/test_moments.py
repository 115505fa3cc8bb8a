"""Trainings of one step that carry the optimizer on end with the weights of one training."""

from contextlib import suppress

import pytest

from haloforge.errors import InputError
from haloforge.store.layout import OPTIMIZER
from haloforge.train.optimizer_moments import Moments
from haloforge.train.settings import LoraSettings, TrainSettings
from tests.support.trained import assert_same, losses, weights
from tests.support.training import train

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("shared_ray")]
RATE, STEPS = 1e-3, 3


def rows(step):
    """Two rows for each step."""
    turns = [("user", "say {}"), ("assistant", "answer {}")]
    return [
        {"messages": [{"role": role, "content": text.format(n)} for role, text in turns]}
        | {"batch": step}
        for n in (step, 7 * step + 11)
    ]


def settings_with(**given):
    lora = LoraSettings(rank=4, dropout=0.1)
    fixed = {"schedule": "constant", "warmup_ratio": 0, "save_steps": 1}
    return TrainSettings(epochs=1, learning_rate=RATE, lora=lora, **fixed, **given)


class StopError(Exception):
    pass


def stop(metrics):
    raise StopError


@pytest.mark.parametrize(
    "given",
    [{"dtype": "fp32"}, {"dtype": "bf16"}, {"dtype": "bf16", "zero_stage": 3, "workers": 2}],
    ids=lambda given: "-".join(map(str, given.values())),
)
def test_steps_in_turn_equal_one_training(tiny_model, tmp_path, given):
    how = settings_with(**given), 0.5, 1
    every = [row for step in range(STEPS) for row in rows(step)]
    whole = train(every, tiny_model, None, tmp_path / "whole", *how)
    adapter, moments = None, Moments()
    for step in range(STEPS):
        arguments = rows(step), tiny_model, adapter, tmp_path / str(step), *how
        if step == 1:  # it is stopped once, and resumes from its checkpoint
            with suppress(StopError):
                train(*arguments, on_step=stop, moments=moments)
        adapter = train(*arguments, moments=moments).path
        moments = Moments.read(adapter / OPTIMIZER)
    assert moments.steps == whole.steps == STEPS
    assert [losses(tmp_path / str(step))[0] for step in range(STEPS)] == losses(tmp_path / "whole")
    assert_same(weights(adapter), weights(whole.path), 1e-4 * RATE)


def test_a_state_that_is_not_whole_is_refused(tiny_model, tmp_path):
    how = settings_with(dtype="fp32"), 0.5, 1
    first = train(rows(0), tiny_model, None, tmp_path / "first", *how, moments=Moments()).path
    [shard] = (first / OPTIMIZER).glob("*.safetensors")
    shard.write_bytes(shard.read_bytes()[:-9])
    moments = Moments.read(first / OPTIMIZER)
    with pytest.raises(InputError, match=r"optimizer's state cannot be read .* delete the folder"):
        train(rows(1), tiny_model, first, tmp_path / "second", *how, moments=moments)
    shard.unlink()
    with pytest.raises(InputError, match="optimizer's state cannot be read"):
        Moments.read(first / OPTIMIZER)
