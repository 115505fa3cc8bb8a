"""Decides when a group of samples may begin, and which groups a cycle trains on.

A cycle trains on a fixed number of groups. With partial rollouts, sampling runs ahead
of training, so a group may have tokens from older policies. A group's deadline is the
last cycle in which none of its tokens is more than `max_staleness` versions old. For
example, with `max_staleness=2`, a group that version 4 begins can be trained on in
cycle 5, 6 or 7.

Groups are numbered in the order in which a synchronous run would take their problems. Each group
is trained on exactly once. The queue never holds more groups than can be trained on by their
deadlines.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

import pyarrow as pa


class JudgedRow(NamedTuple):
    """A sample and its verdict, each as an Arrow table of one row. Python lists would take ten
    times as much memory."""

    sample: pa.Table
    verdict: pa.Table


@dataclass
class QueuedGroup:
    """The samples of one problem, and the last cycle that may train on them."""

    deadline: int
    rows: dict[int, JudgedRow] = field(default_factory=dict)
    """The finished samples by their index."""


@dataclass
class GroupQueue:
    """The groups that have begun, but that no cycle has taken yet."""

    groups_per_cycle: int
    group_size: int
    max_staleness: int
    last_cycle: int
    cycle: int = 1
    """The next cycle that will take groups."""
    num_begun: int = 0
    groups: dict[int, QueuedGroup] = field(default_factory=dict)

    def deadline(self, version: int) -> int:
        """Returns the last cycle that may train on a token from this version of the policy."""
        return version + 1 + self.max_staleness

    def may_begin(self, version: int) -> bool:
        """Returns whether a group that this version of the policy begins can be trained on in
        time."""
        last_usable_cycle = min(self.deadline(version), self.last_cycle)
        num_cycles = last_usable_cycle - self.cycle + 1
        return len(self.groups) < num_cycles * self.groups_per_cycle

    def begin(self, version: int) -> int:
        """Adds the next group, and returns its number."""
        number = self.num_begun
        self.groups[number] = QueuedGroup(self.deadline(version))
        self.num_begun += 1
        return number

    def reopen(self, num_begun: int) -> None:
        """Restores the groups of a resumed run, empty, until `num_begun` groups have begun. They
        get their deadline from the current version of the policy."""
        while self.num_begun < num_begun:
            self.begin(self.cycle - 1)

    def missing(self, number: int) -> list[int]:
        """Returns the indices of a group's unfinished samples."""
        return [index for index in range(self.group_size) if index not in self.groups[number].rows]

    def is_complete(self, number: int) -> bool:
        return len(self.groups[number].rows) == self.group_size

    def choose(self) -> list[int] | None:
        """Returns the numbers of the oldest complete groups, enough for one cycle.

        Returns None if too few groups are complete, or if the cycle must wait for an unfinished
        group because no later cycle could take that group before its deadline.
        """
        by_age = sorted(self.groups, key=lambda number: (self.groups[number].deadline, number))
        complete = [number for number in by_age if self.is_complete(number)]
        chosen = set(complete[: self.groups_per_cycle])
        if len(chosen) < self.groups_per_cycle:
            return None
        others = (self.groups[number] for number in by_age if number not in chosen)
        # Later cycles would take the remaining groups in this order, `groups_per_cycle` at a time.
        for place, group in enumerate(others):
            taking_cycle = self.cycle + 1 + place // self.groups_per_cycle
            if taking_cycle > group.deadline:
                return None
        return sorted(chosen)

    def remove(self, numbers: list[int]) -> None:
        """Removes the groups that the current cycle has taken, and moves on to the next cycle."""
        for number in numbers:
            del self.groups[number]
        self.cycle += 1
