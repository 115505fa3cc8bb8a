"""Limits how long a stuck training holds its GPUs, and tells the user before that limit."""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from haloforge.train.model import ModelSize

_LEAST_TIMEOUT_S = 20 * 60
_DOWNLOAD_BYTES_PER_S, _CHECKPOINT_BYTES_PER_S = 25e6, 10e6  # of a slow network and slow storage
_SLOWER, _LEAST_WAIT_S = 10, 5 * 60


def collective_timeout_s(size: "ModelSize", teacher_parameters: int = 0) -> int:
    """How long workers on GPUs wait for each other. One of them may still be downloading the
    models, or writing a checkpoint with its fp32 weights and two moments."""
    download = 2 * (size.parameters + teacher_parameters) / _DOWNLOAD_BYTES_PER_S
    return int(_LEAST_TIMEOUT_S + download + 12 * size.trained / _CHECKPOINT_BYTES_PER_S)


class StallWatch:
    """Notices a step that takes ten times as long as the one before it, and at least five minutes.
    It outlives a training, since a short cycle has only one step."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._last_step_s: float | None = None
        self._began: float | None = None

    def begin(self) -> None:
        """A training begins."""
        self._began = self._clock()

    def stepped(self, seconds: float) -> None:
        """A step has ended after this many seconds."""
        self._last_step_s, self._began = seconds, self._clock()

    def warning(self) -> str | None:
        """A warning if the current step is overdue, at most once for each step."""
        if self._last_step_s is None or self._began is None:
            return None
        waited = self._clock() - self._began
        if waited < max(_LEAST_WAIT_S, _SLOWER * self._last_step_s):
            return None
        self._began = None
        return (
            f"no step has ended for {waited / 60:.0f} min, although the last one took "
            f"{self._last_step_s:.0f} s; if a worker is stuck, stop the run and repeat the command"
        )
