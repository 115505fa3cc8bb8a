"""Defines how training differs between long cycles and short cycles.

A cycle samples completions, judges them and trains on them. By default, cycles are long and cover
all problems. With `raft.problems_per_cycle`, they are short and cover one batch. The training loop
reads the flags and calls the methods of the schedule that `schedule_of` returns.
"""

import math
from dataclasses import dataclass
from typing import ClassVar

from haloforge.config.raft import RaftSettings
from haloforge.console.names import plural
from haloforge.raft.health import FEW_STEPS, OFF_POLICY_STEPS
from haloforge.train.objectives import Objective
from haloforge.train.plan import learning_rate, warmup_steps
from haloforge.train.settings import TrainSettings

_MIN_WARMUP = 3
"""The minimum number of warm-up cycles. Warm-up is needed because Adam's first update moves every
weight by the learning rate, however noisy the gradient is."""


@dataclass(frozen=True)
class CycleSchedule:
    """Long cycles, as in RAFT: each cycle samples all problems and is a separate training run."""

    config: RaftSettings
    first_cycle: int = 1
    """The cycle at which the learning rate's schedule begins, which a new rate restarts."""
    is_short: ClassVar[bool] = False
    """If true, a cycle is reported in one line, and a collapse (a loss of variety in the
    completions) is measured over several cycles."""
    may_skip: ClassVar[bool] = False
    """If true, a cycle with too little to learn from is skipped. If false, it ends the run."""
    keeps_optimizer: ClassVar[bool] = False
    """If true, the optimizer's state carries over from one cycle to the next."""
    keeps_logprobs: ClassVar[bool] = False
    """If true, samples keep their tokens and log-probabilities, whatever the objective is."""
    selects_in_driver: ClassVar[bool] = False
    """If true, the driver selects the samples to train on. If false, a Ray task does, because the
    memory that this needs grows with the number of samples."""
    asks_teacher_first: ClassVar[bool] = False
    """If true, a local teacher model (`raft.teacher`) writes its completions before the first
    cycle, so that the inference engines change models only once."""
    statistics_every_s: ClassVar[float] = 0.0
    """The minimum number of seconds between two writes of `raft_statistics.json`."""

    @property
    def steps(self) -> int | None:
        """The number of optimizer steps per epoch over a cycle's samples, or None if it follows
        from the batch size."""
        return None

    def check(self, training: TrainSettings) -> None:
        """Raises InputError if the learning-rate schedule is known not to fit the run."""

    def training(self, training: TrainSettings, cycle: int, num_samples: int) -> TrainSettings:
        """Returns the training settings of a cycle that has at most `num_samples` samples."""
        rate = self.config.learning_rate_of(cycle - self.first_cycle + 1, training.learning_rate)
        return training.model_copy(update={"learning_rate": rate})

    def step_warnings(self, steps: int, cycle: int, objective: Objective) -> list[str]:
        """Returns warnings if `steps` optimizer steps are too few or too many for a cycle."""
        if steps < FEW_STEPS and self.config.cycles <= FEW_STEPS:
            return [
                f"training makes only {plural(steps, 'step')}, too few to learn much from; in the "
                "next run, raise raft.samples_per_prompt, raft.keep_top_percent or raft.epochs, or "
                "lower train.batch_size"
            ]
        # `best_only` objectives train on selected samples as SFT does, without advantages.
        if steps > OFF_POLICY_STEPS and cycle == 1 and not objective.best_only:
            return [
                f"{steps:,} steps of {self.config.objective} on the same samples take training far "
                "off-policy (TRL makes 1 step, and verl 4); in the next run, set "
                "raft.problems_per_cycle to sample more often"
            ]
        return []


class ShortCycleSchedule(CycleSchedule):
    """Short cycles, as in GRPO: each cycle samples one batch, and all form one training run."""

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
        # This raises InputError if the warm-up would take all the cycles.
        warmup_steps(self.config.cycles, training)

    def training(self, training: TrainSettings, cycle: int, num_samples: int) -> TrainSettings:
        """Returns a cycle's training settings. The learning-rate schedule spans all cycles, so the
        rate is constant within a cycle. The batch size only decides the number of workers."""
        cycles = self.config.cycles - self.first_cycle + 1
        # In a short run, the minimum warm-up takes at most a third of the cycles.
        min_warmup = min(_MIN_WARMUP, cycles // 3) if training.warmup_ratio else 0
        changes = {
            "learning_rate": learning_rate(cycle - self.first_cycle, cycles, training, min_warmup),
            "schedule": "constant",
            "warmup_ratio": 0.0,
            "batch_size": math.ceil(num_samples / self.steps),
        }
        return training.model_copy(update=changes)

    def step_warnings(self, steps: int, cycle: int, objective: Objective) -> list[str]:
        return []


def schedule_of(config: RaftSettings, first_cycle: int = 1) -> CycleSchedule:
    kind = ShortCycleSchedule if config.problems_per_cycle else CycleSchedule
    return kind(config, first_cycle)
