"""Trains as the commands do, with the fields that every test needs given by position."""

from haloforge.train.trainer import TrainRequest, run_training

_POSITIONAL = (
    *("rows", "base_path", "adapter_path", "output", "settings"),
    *("cpus_per_worker", "threads_per_worker", "on_step", "on_restart"),
)


def train(*values, **fields):
    positional = dict(zip(_POSITIONAL[: len(values)], values, strict=True))
    return run_training(TrainRequest(**positional, **fields))
