"""Logs the metrics of each training step as a JSON line and to TensorBoard."""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO

from haloforge.store.layout import METRICS, TENSORBOARD

if TYPE_CHECKING:
    from tensorboardX import SummaryWriter

PLOTTED_METRICS = (
    "loss",
    "eval_loss",
    "lr",
    "grad_norm",
    "tokens_per_s",
    "seconds",
    "memory_mb",
    "clipped_fraction",
    "kl",
)
"""The metrics that TensorBoard and Ray's metrics show."""


@dataclass(frozen=True)
class StepMetrics:
    """The metrics of one optimizer step. Losses are in nats per trained token."""

    step: int
    """The number of the step, counted from 1."""
    num_steps: int
    loss: float
    lr: float
    grad_norm: float
    """The norm of the gradient before clipping."""
    trained_tokens: int
    seconds: float
    """The duration of the step, without validation and checkpoints."""
    tokens_per_s: float
    """The number of trained tokens per second."""
    memory_mb: float
    """The peak memory of rank 0 in MiB: GPU memory, or resident memory on a CPU."""
    eval_loss: float | None = None
    """The validation loss, if a validation followed this step."""
    engine_ratio: dict[str, float] | None = None
    """The `mean` and `std` of the trainer's token probabilities divided by those of the vLLM
    engines, for the same weights. It shows how well they agree. Only the first step has it."""
    clipped_fraction: float | None = None
    """The fraction of the tokens whose ratio of new to old probability was clipped, as in PPO. It
    is None if the objective has no such ratio."""
    kl: float | None = None
    """The KL divergence from the starting policy in nats per token, if there is a KL penalty."""
    attention: str | None = None
    """How attention is computed: `varlen`, `blocks` or `masks`. Only the first step has it."""


class MetricsLog:
    """Writes `metrics.jsonl` and a TensorBoard folder in `output`, replacing any older logs."""

    def __init__(self, output: Path) -> None:
        self._board_path = output / TENSORBOARD
        self.steps: list[StepMetrics] = []
        self._file: TextIO = (output / METRICS).open("w", encoding="utf-8")
        self._board = self._new_board()

    def _new_board(self) -> "SummaryWriter":
        # tensorboardX is imported late, because it imports torch, which takes seconds.
        from tensorboardX import SummaryWriter

        return SummaryWriter(str(self._board_path), flush_secs=10)

    def close(self) -> None:
        self._file.close()
        self._board.close()

    def begin(self, history: Sequence[dict[str, Any]]) -> None:
        """Resets the log to the steps in `history`, when the workers start or resume."""
        self.steps = []
        self._file.seek(0)
        self._file.truncate()
        self._board.close()
        for old in self._board_path.glob("events.*"):
            old.unlink()
        self._board = self._new_board()
        for line in history:
            self.add(StepMetrics(**line))

    def add(self, metrics: StepMetrics) -> None:
        self.steps.append(metrics)
        values = asdict(metrics)
        self._file.write(json.dumps(values) + "\n")
        self._file.flush()
        for name in PLOTTED_METRICS:
            if values[name] is not None:
                self._board.add_scalar(f"train/{name}", values[name], metrics.step)
