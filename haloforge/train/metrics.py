"""Metrics of a training run: a JSON line for each step, and TensorBoard."""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO

from haloforge.store.layout import METRICS, TENSORBOARD

if TYPE_CHECKING:
    from tensorboardX import SummaryWriter

WATCHED = (
    *("loss", "eval_loss", "lr", "grad_norm", "tokens_per_s", "seconds", "memory_mb"),
    *("clipped_fraction", "kl"),
)
"""The metrics that TensorBoard and Ray's metrics show."""


@dataclass(frozen=True)
class StepMetrics:
    """One optimizer step, counted from 1. Losses are in nats per trained token.

    `grad_norm` is before clipping. `tokens_per_s` counts trained tokens only; `seconds` leaves out
    validation and checkpoints. `memory_mb` is rank 0's peak, of its GPU or resident on a CPU.
    `engine_ratio`, at the first step only, is `Reference.ratio` by the policy that sampled.
    `clipped_fraction` is the fraction of the tokens whose ratio was clipped, if there is a ratio.
    """

    step: int
    num_steps: int
    loss: float
    lr: float
    grad_norm: float
    trained_tokens: int
    seconds: float
    tokens_per_s: float
    memory_mb: float
    eval_loss: float | None = None
    engine_ratio: dict[str, float] | None = None
    clipped_fraction: float | None = None
    kl: float | None = None
    """The divergence from the starting policy in nats per token, if it is penalized."""


class MetricsLog:
    """Writes `metrics.jsonl` and a TensorBoard folder in `output`, in place of older ones."""

    def __init__(self, output: Path) -> None:
        self._board_path = output / TENSORBOARD
        self.steps: list[StepMetrics] = []
        self._file: TextIO = (output / METRICS).open("w", encoding="utf-8")
        self._board = self._new_board()

    def _new_board(self) -> "SummaryWriter":
        from tensorboardX import SummaryWriter  # imports torch: seconds, which no command needs

        return SummaryWriter(str(self._board_path), flush_secs=10)

    def close(self) -> None:
        self._file.close()
        self._board.close()

    def begin(self, history: Sequence[dict[str, Any]]) -> None:
        """Start over with the steps in `history`: workers started, or resumed from a checkpoint."""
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
        for name in WATCHED:
            if values[name] is not None:
                self._board.add_scalar(f"train/{name}", values[name], metrics.step)
