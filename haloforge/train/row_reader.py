"""Scores training rows with the model on a worker, without gradients.

These forward passes give the validation loss, the old log-probabilities for a PPO-style
ratio, and the starting policy's log-probabilities for the KL penalty. They also check
that the trainer agrees with the engines that sampled the rows.

A `StepPlan` assigns rows to optimizer steps, and `resident` holds the model, which
stays in memory between trainings.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import torch

from haloforge.model.places import on_this_node
from haloforge.train.examples import Examples
from haloforge.train.kl import KlPenalty, with_adapter
from haloforge.train.loss import token_logprobs
from haloforge.train.model import turn_off_dropout
from haloforge.train.objectives import Objective
from haloforge.train.plan import StepPlan
from haloforge.train.references import (
    NEARLY_EQUAL,
    OldLogprobsFromEngines,
    OldLogprobsFromOnlyStep,
    StoredOldLogprobs,
    sampled_ratio,
)
from haloforge.train.resident_policy import ResidentPolicy
from haloforge.train.settings import TrainSettings

_ROWS_PER_READ = 64
"""The number of rows that each worker packs together in a pass without gradients."""
_COMPARED_ROWS = 16
"""The number of rows on which each worker compares the engines with the trainer."""

Logprobs = Iterator[tuple[list[int], torch.Tensor]]
"""An iterator over the row indices of each micro-batch, with the log-probabilities of their
tokens that have a loss."""


@dataclass(frozen=True)
class RowReader:
    """Runs the model on one rank's share of `examples`. All ranks must make the same calls."""

    resident: ResidentPolicy
    examples: Examples
    settings: TrainSettings
    rank: int
    num_workers: int

    def micro_batches(self, plan: StepPlan, step: int) -> list[list[list[int]]]:
        """Returns this rank's micro-batches for `step`."""
        return self.resident.batching.micro_batches(
            self.examples, plan, step, workers=self.num_workers, settings=self.settings
        )[self.rank]

    def logprobs(self, temperature: float = 1.0, plan: StepPlan | None = None) -> Logprobs:
        """Yields the log-probabilities of all rows. If a training's `plan` is given, the
        micro-batches of its first epoch are used, so prompts are shared and values are rounded as
        in training."""
        plan = replace(plan, epochs=1) if plan else self._plan(_ROWS_PER_READ)
        return self._read(plan, plan.num_steps, temperature)

    def engine_ratio(
        self, temperature: float | None, older: bool = False
    ) -> dict[str, float] | None:
        """Returns the `mean` and `std` of the trainer's token probabilities divided by the
        engines', on a few rows. Returns None if the two are not comparable.

        `temperature` is the sampling temperature, or None if the engines reported no probabilities.
        A ratio far from 1 raises InfraError, unless `older` says that a mismatch is expected.
        """
        if temperature is None or self.settings.load_in_4bit:
            return None
        logprobs = self._read(self._plan(_COMPARED_ROWS), steps=1, temperature=temperature)
        return sampled_ratio(self.examples, logprobs, self.resident.engine.device, older)

    def reference(
        self, objective: Objective, plan: StepPlan, older: bool
    ) -> StoredOldLogprobs | OldLogprobsFromEngines | OldLogprobsFromOnlyStep:
        """Returns the source of the old log-probabilities, by which the objective's ratio divides.
        This is not the reference model of the KL penalty. `older` says that an older policy sampled
        the rows on purpose, so that a mismatch with the engines is not an error.

        Dropout would add noise to the ratio, so it is turned off for good. A pass over all rows
        takes a third as long as an epoch. That pass is skipped if there is only one step, or if a
        few rows show that the engines' log-probabilities are close enough to the trainer's.
        """
        turn_off_dropout(self.resident.engine)
        device = self.resident.engine.device
        # A trainer in four bits differs from the engines too, because they are not quantized.
        expects_mismatch = older or self.settings.load_in_4bit
        # The weights do not change before the only step, so its forward pass gives the old values.
        if plan.num_steps == 1:
            return OldLogprobsFromOnlyStep(self.examples, device, expects_mismatch)
        # `num_stale` is set if some rows begin with tokens that an earlier policy sampled.
        is_from_one_policy = self.examples.num_stale is None
        # The engines' small errors are harmless only if each token has its own ratio (`by_token`).
        # They would add up in a ratio for a whole completion.
        if objective.by_token and not expects_mismatch and is_from_one_policy:
            # `older=True` only suppresses the error, because `StoredOldLogprobs` checks all rows.
            ratio = self.engine_ratio(objective.temperature, older=True)
            if ratio and max(abs(ratio["mean"] - 1), ratio["std"]) <= NEARLY_EQUAL:
                return OldLogprobsFromEngines(self.examples, device, ratio)
        return StoredOldLogprobs(
            self.examples, self.logprobs(objective.temperature, plan), device, expects_mismatch
        )

    def kl_penalty(self, objective: Objective, plan: StepPlan) -> KlPenalty:
        """Returns the KL penalty, after scoring all rows with the starting policy. The starting
        policy is the base model unless the objective names another."""
        engine = self.resident.engine
        start = objective.start
        # The starting policy's adapter, or none, temporarily replaces the one being trained.
        with with_adapter(engine.module, on_this_node(start).adapter if start else None):
            logprobs = self.logprobs(objective.temperature, plan)
            return KlPenalty(objective.kl_coef, self.examples, logprobs, engine.device)

    def _plan(self, rows_per_worker: int) -> StepPlan:
        """Returns a plan that visits every row once, with this many rows per worker in each
        step."""
        return StepPlan(
            self.examples.lengths(), rows_per_worker * self.num_workers, epochs=1, seed=0
        )

    def _read(self, plan: StepPlan, steps: int, temperature: float) -> Logprobs:
        """Yields the rows and log-probabilities of each micro-batch in the plan's first `steps`."""
        engine = self.resident.engine
        engine.eval()
        for step in range(steps):
            for sequences in self.micro_batches(plan, step):
                with torch.no_grad():
                    logprobs = token_logprobs(engine, self.examples, sequences, temperature)
                yield [row for sequence in sequences for row in sequence], logprobs
        engine.train()
