"""Divides the problems among the cycles, if `raft.problems_per_cycle` is set.

With `raft.prefix_group_size`, problems whose prompts share a prefix are shuffled in small groups,
so that a training step computes the prefix only once.
"""

from collections.abc import Sequence
from functools import cached_property, lru_cache
from itertools import islice

import numpy as np

from haloforge.config.raft import RaftSettings
from haloforge.schema import Problem, digest
from haloforge.train.grouping import Keys, grouped_order, grouping_advice, prefix_key, stacked

_TOKEN_BYTES = 3  # A token of code has about this many bytes.


class Epochs:
    """The order in which the cycles take the problems.

    Each epoch is a new permutation of the problems, which is determined by the seed and the
    problems' ids. As in verl, the last problems of an epoch are left out if they do not fill a
    cycle. Without `raft.problems_per_cycle`, every cycle is an epoch and has all problems in their
    given order.
    """

    def __init__(self, problems: Sequence[Problem], config: RaftSettings, seed: int) -> None:
        self._problems = problems
        self._config = config
        self._seed = seed
        # Two epochs can be in use at once if the next cycle samples while the current one trains.
        self._order = lru_cache(2)(self._shuffled)
        self._size = config.problems_in_cycle(len(problems))
        self.cycles = len(problems) // self._size
        """The number of cycles in an epoch."""

    def epoch_of(self, cycle: int) -> int:
        """Returns the epoch that `cycle` belongs to. Cycles and epochs are counted from 1."""
        return (cycle - 1) // self.cycles + 1

    def problems_of(self, cycle: int) -> Sequence[Problem]:
        """Returns a cycle's problems. They follow from its number, so resuming needs no state."""
        position_in_epoch = (cycle - 1) % self.cycles
        first = position_in_epoch * self._size
        return self._order(self.epoch_of(cycle))[first : first + self._size]

    def spare_of(self, cycle: int) -> Sequence[Problem]:
        """Returns the spare problems with which a cycle can replace problems whose samples all got
        the same reward, as in DAPO. They come from random other cycles of the same epoch."""
        if not self._config.max_refills:
            return []
        order = self._order(self.epoch_of(cycle))
        size = self._size
        # The epoch is cut into one batch per cycle. Take the other cycles' batches in random order.
        batch_starts = np.arange(0, len(order), size)
        position_in_epoch = (cycle - 1) % self.cycles
        other_starts = np.delete(batch_starts, position_in_epoch)
        starts = np.random.default_rng([self._seed, cycle]).permutation(other_starts)
        spare = (problem for start in starts for problem in order[start : start + size])
        return [*islice(spare, self._config.max_refills * size)]

    def candidates_of(self, cycle: int) -> Sequence[Problem]:
        """Returns a cycle's problems, followed by its spare problems."""
        batch = self.problems_of(cycle)
        spare = self.spare_of(cycle)
        return [*batch, *spare] if spare else batch

    def grouping_advice(self, completion_tokens: float) -> str | None:
        """Returns advice to set `raft.prefix_group_size`, if that would halve a step's tokens."""
        if self._config.problems_per_cycle is None or self._config.prefix_group_size > 1:
            return None
        return grouping_advice(
            "raft.prefix_group_size",
            keys=self._prefixes,
            row=lambda number: _prompt(self._problems[number]),
            batch_size=self._size,
            # The completions of a problem add this many bytes, which grouping cannot save.
            unshared=self._config.samples_per_prompt * completion_tokens * _TOKEN_BYTES,
        )

    @cached_property
    def _prefixes(self) -> Keys:
        """For each problem, checksums of increasingly long prefixes of its prompt."""
        return stacked(prefix_key(_prompt(problem)) for problem in self._problems)

    def _shuffled(self, epoch: int) -> Sequence[Problem]:
        """Returns all problems in the order in which this epoch takes them."""
        problems = self._problems
        group_size = self._config.prefix_group_size
        if self._config.problems_per_cycle is None:
            return problems
        if group_size == 1:
            return sorted(
                problems, key=lambda problem: digest(self._seed, epoch, problem.problem_id)
            )
        # No group of problems may cross these boundaries between cycles.
        bounds = range(0, len(problems) + 1, self._size)
        order = grouped_order(self._prefixes, bounds, group_size, [self._seed, epoch])
        return [problems[number] for number in order.tolist()]


def _prompt(problem: Problem) -> bytes:
    """Returns a problem's prompt: the text that a base model continues, or else its chat turns."""
    text = problem.prefix or "\n".join(turn["content"] for turn in problem.turns(None))
    return text.encode(errors="replace")
