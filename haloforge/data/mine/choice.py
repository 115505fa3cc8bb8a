"""Chooses a problem's tests among those that reach its function.

Measured times differ between runs, so the cost of a test is its number of traced steps.
"""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from haloforge.data.mine import python
from haloforge.schema import digest

MAX_TESTS, MAX_STEPS = 150, 2**21
"""The budget of a problem. The tests that are needed to cover its branches may exceed it."""
_LEAST_STEPS = 2**13  # about what pytest itself spends on a test


class Reach(NamedTuple):
    """A test that calls a function, and a constant that the function `returned` in it. `branches`
    is empty if the function ran only while the test's file was loaded."""

    test: str
    seconds: float
    returned: str | None
    is_slow: bool
    branches: frozenset[int] = frozenset()
    steps: int = 0
    calls: Sequence[str] = ()
    permissions: Sequence[str] = ()

    @property
    def cost(self) -> int:
        """The steps, rounded so that small differences between runs have no effect."""
        return 1 << max(self.steps, _LEAST_STEPS).bit_length() - 1


def choose(function: str, reaches: Sequence[Reach], share: float = 1) -> list[Reach]:
    """Tests that cover all branches that any covers, then others within a `share` of the budget.
    Test functions and paths through the function take turns, so that the many cases of one test
    cannot crowd out the only edge case. The tests keep their order."""
    words = [_letters(word) for word in function.partition("#")[0].split(".")]

    def preference(reach: Reach) -> tuple[int, int, int, str]:
        named = sum(word in _letters(reach.test) for word in words)
        return len(reach.permissions), -named, reach.cost, digest(reach.test)

    ranked, taken = sorted(reaches, key=preference), dict[str, int]()
    uncovered = set[int]().union(*(each.branches for each in ranked))
    while uncovered:
        best = max(ranked, key=lambda each: len(each.branches & uncovered) / each.cost)
        taken[best.test] = best.cost
        uncovered -= best.branches
    turns, seen = {}, Counter[object]()
    for each in ranked:
        keys = (python.function_of(each.test), each.branches), (each.branches, each.returned)
        turns[each.test] = not each.branches, seen[keys[0]], preference(each)[1], seen[keys[1]]
        seen.update(keys)
    for each in sorted(ranked, key=lambda each: turns[each.test]) if taken else ():
        fits = (
            len(taken) < share * MAX_TESTS and sum(taken.values()) + each.cost <= share * MAX_STEPS
        )
        if fits and (each.branches or not each.permissions):
            taken[each.test] = each.cost
    return [each for each in reaches if each.test in taken]


def _letters(text: str) -> str:
    return text.replace("_", "").lower()
