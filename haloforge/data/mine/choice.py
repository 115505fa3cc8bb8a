"""Chooses the tests for a problem that is mined from a function of a Python project.

A problem needs few enough tests to be judged quickly. A test's cost is its number of
traced steps (calls and lines), because measured times differ between runs.
"""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from haloforge.data.mine import python
from haloforge.schema import digest

MAX_TESTS = 150
MAX_STEPS = 2**21
"""A problem's budget of tests and of traced steps. The tests that are needed to cover the
function's branches may exceed it."""
# The minimum cost of a test, which is roughly the overhead of pytest itself.
_MIN_STEPS = 2**13


class Reach(NamedTuple):
    """What one test did with one function that it reached."""

    test: str
    """The test's pytest id."""
    seconds: float
    returned: str | None
    """The source code of a constant that the function returned during the test, if any."""
    is_slow: bool
    """Whether the test ran out of time."""
    branches: frozenset[int] = frozenset()
    """The function's branches that the test ran. It is empty if the function ran only while the
    test's file was being imported."""
    steps: int = 0
    calls: Sequence[str] = ()
    """A few example calls of the function, with their results."""
    permissions: Sequence[str] = ()
    """The sandbox permissions that the test needs."""

    @property
    def cost(self) -> int:
        """The number of steps, rounded down to a power of two so that small differences between
        runs have no effect."""
        exponent = max(self.steps, _MIN_STEPS).bit_length() - 1
        return int(2**exponent)


def choose(function: str, reaches: Sequence[Reach], share: float = 1) -> list[Reach]:
    """Returns the tests for a function's problem, in their original order.

    The first choices cover every branch that any test covers. More tests are then added while they
    fit into `share` of the budget. These alternate between test functions and between paths through
    the function, so that the many cases of one test cannot crowd out the only edge case.
    """
    # A function's name has the form `Class.method`, with a suffix such as `#2` if it is not unique.
    name_parts = [_normalised(part) for part in function.partition("#")[0].split(".")]

    def preference(reach: Reach) -> tuple[int, int, int, str]:
        """Prefers tests that need few permissions, are named after the function, and are cheap."""
        name_matches = _name_matches(name_parts, reach)
        return len(reach.permissions), -name_matches, reach.cost, digest(reach.test)

    ranked = sorted(reaches, key=preference)
    chosen_costs = _covering_tests(ranked)
    if not chosen_costs:
        return []
    for reach in _most_varied_first(ranked, name_parts):
        total_cost = sum(chosen_costs.values()) + reach.cost
        is_in_budget = len(chosen_costs) < share * MAX_TESTS and total_cost <= share * MAX_STEPS
        # A test that ran no branch itself is not worth extra sandbox permissions.
        if is_in_budget and (reach.branches or not reach.permissions):
            chosen_costs[reach.test] = reach.cost
    return [reach for reach in reaches if reach.test in chosen_costs]


def _covering_tests(ranked: Sequence[Reach]) -> dict[str, int]:
    """Chooses tests that together run every branch, and returns the cost of each by its id. This is
    a greedy set cover, which always takes the test with the most new branches per cost."""
    costs: dict[str, int] = {}
    uncovered = {branch for reach in ranked for branch in reach.branches}
    while uncovered:
        best = max(ranked, key=lambda reach: len(reach.branches & uncovered) / reach.cost)
        costs[best.test] = best.cost
        uncovered -= best.branches
    return costs


def _most_varied_first(ranked: Sequence[Reach], name_parts: Sequence[str]) -> list[Reach]:
    """Reorders the tests, so that a test comes later if many tests before it resemble it. Tests
    that ran no branch come last.

    Two tests resemble each other if they run the same branches, and either are cases of one
    parametrized test or see the same returned constant.
    """
    sort_keys = {}
    similar_cases = Counter[object]()
    similar_results = Counter[object]()
    for reach in ranked:
        case = (python.function_of(reach.test), reach.branches)
        result = (reach.returned, reach.branches)
        sort_keys[reach.test] = (
            not reach.branches,
            similar_cases[case],
            -_name_matches(name_parts, reach),
            similar_results[result],
        )
        similar_cases[case] += 1
        similar_results[result] += 1
    return sorted(ranked, key=lambda reach: sort_keys[reach.test])


def _name_matches(name_parts: Sequence[str], reach: Reach) -> int:
    """Counts the parts of the function's name that occur in the test's name."""
    return sum(part in _normalised(reach.test) for part in name_parts)


def _normalised(text: str) -> str:
    """Normalises a name, so that `parse_url` is found in `TestParseUrl`."""
    return text.replace("_", "").lower()
