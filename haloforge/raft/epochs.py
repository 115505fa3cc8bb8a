"""Which problems a cycle takes, if `raft.problems_per_cycle` is set."""

from collections.abc import Sequence
from functools import lru_cache

from haloforge.config.raft import RaftSettings
from haloforge.schema import Problem, digest


class Epochs:
    """Each epoch is a new permutation of the problems, by the seed and their ids. As in verl, the
    last problems of an epoch are left out if they do not fill a cycle.

    Without the setting, every cycle is an epoch and has all problems in their given order.
    """

    def __init__(self, problems: Sequence[Problem], rules: RaftSettings, seed: int) -> None:
        def order(epoch: int) -> Sequence[Problem]:
            if rules.problems_per_cycle is None:
                return problems
            return sorted(problems, key=lambda each: digest(seed, epoch, each.problem_id))

        self._order = lru_cache(2)(order)  # with raft.overlap two epochs are in use at once
        self._size = rules.problems_in_cycle(len(problems))
        self.cycles = len(problems) // self._size
        """The number of cycles in an epoch."""

    def epoch_of(self, cycle: int) -> int:
        """Both are counted from 1."""
        return (cycle - 1) // self.cycles + 1

    def problems_of(self, cycle: int) -> Sequence[Problem]:
        """The problems of a cycle. They follow from its number, so resuming needs no state."""
        first = (cycle - 1) % self.cycles * self._size
        return self._order(self.epoch_of(cycle))[first : first + self._size]
