"""Long and short cycles, and all that `raft.problems_per_cycle` changes in the loop."""

from dataclasses import dataclass
from typing import ClassVar

from haloforge.config.raft import RaftSettings
from haloforge.console.names import plural
from haloforge.raft.health import FEW_STEPS, OFF_POLICY_STEPS
from haloforge.train.objectives import Objective
from haloforge.train.plan import learning_rate, warmup_steps
from haloforge.train.settings import TrainSettings

_MIN_WARMUP = 3
"""Adam's first update moves every weight by the learning rate, however noisy the gradient is."""


@dataclass(frozen=True)
class CycleSchedule:
    """Long cycles, as in RAFT: each samples all problems, and is a training of its own."""

    config: RaftSettings
    is_short: ClassVar[bool] = False
    """A cycle is reported in one line, and collapse is measured over a window of cycles."""
    may_skip: ClassVar[bool] = False
    """A cycle with too little to learn from is skipped. Otherwise it ends the run."""
    keeps_optimizer: ClassVar[bool] = False
    keeps_logprobs: ClassVar[bool] = False
    """Samples keep their tokens and log-probabilities, whatever the objective is."""
    selects_in_driver: ClassVar[bool] = False
    """Otherwise selection is a Ray task, since its memory grows with the samples."""
    asks_teacher_first: ClassVar[bool] = False
    """A local teacher answers before the first cycle, so that engines change models only once."""
    statistics_every_s: ClassVar[float] = 0.0

    @property
    def steps(self) -> int | None:
        """The optimizer steps in an epoch over a cycle's samples, unless the batch size decides."""
        return None

    def check(self, training: TrainSettings) -> None:
        """Raises InputError if the learning rate's schedule is known not to fit the run."""

    def training(self, training: TrainSettings, cycle: int, num_samples: int) -> TrainSettings:
        """The training settings of a cycle that has at most `num_samples`."""
        rate = self.config.learning_rate_of(cycle, training.learning_rate)
        return training.model_copy(update={"learning_rate": rate})

    def step_warnings(self, steps: int, cycle: int, objective: Objective) -> list[str]:
        """Warnings about a cycle whose rows fill this number of batches."""
        if steps < FEW_STEPS and self.config.cycles <= FEW_STEPS:
            return [
                f"training makes only {plural(steps, 'step')}, too few to learn much from: in the "
                "next run raise raft.samples_per_prompt, raft.keep_top_percent or raft.epochs, or "
                "lower train.batch_size"
            ]
        if steps > OFF_POLICY_STEPS and cycle == 1 and not objective.best_only:
            return [
                f"{steps:,} steps of {self.config.objective} on the samples of one policy are far "
                "off-policy; TRL makes 1 and verl 4: in the next run set raft.problems_per_cycle"
            ]
        return []


class ShortCycleSchedule(CycleSchedule):
    """Short cycles, as in GRPO: each samples one batch, and together they are one training."""

    is_short = True
    may_skip = True
    keeps_optimizer = True
    keeps_logprobs = True
    selects_in_driver = True
    asks_teacher_first = True
    statistics_every_s = 30.0

    @property
    def steps(self) -> int:
        return self.config.steps_per_cycle

    def check(self, training: TrainSettings) -> None:
        warmup_steps(self.config.cycles, training)

    def training(self, training: TrainSettings, cycle: int, num_samples: int) -> TrainSettings:
        """The schedule runs over the cycles. The batch size only decides the number of workers."""
        cycles = self.config.cycles
        min_warmup = min(_MIN_WARMUP, cycles // 3) if training.warmup_ratio else 0
        changes = {
            "learning_rate": learning_rate(cycle - 1, cycles, training, min_warmup),
            "schedule": "constant",
            "warmup_ratio": 0.0,
            "batch_size": -(-num_samples // self.steps),
        }
        return training.model_copy(update=changes)

    def step_warnings(self, steps: int, cycle: int, objective: Objective) -> list[str]:
        return []


def schedule_of(config: RaftSettings) -> CycleSchedule:
    return ShortCycleSchedule(config) if config.problems_per_cycle else CycleSchedule(config)
