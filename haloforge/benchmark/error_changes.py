"""Compares how often models fail in each way (verify/error_groups.py)."""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from haloforge.benchmark.results import Result


class ErrorCounts(NamedTuple):
    group: str
    example: str
    samples: dict[str, int]
    """The number of each model's samples in the group."""
    change: float
    """The largest change from the first model, as a fraction of a model's samples."""


def error_counts(results: Mapping[str, Result]) -> list[ErrorCounts]:
    """Counts each group on the problems that all results have. The groups that changed most come
    first, and then the largest. The list is empty if a result is too old to have groups."""
    if any(result.errors is None for result in results.values()):
        return []
    judged = [{name for name, c in each.per_problem.items() if c.n} for each in results.values()]
    common = set.intersection(*judged)
    counts = {name: Counter[str]() for name in results}
    totals = dict.fromkeys(results, 0)
    examples: dict[str, str] = {}
    for name, result in results.items():
        examples |= {group: each.example for group, each in (result.errors or {}).items()}
        for problem in common:
            counts[name].update(result.per_problem[problem].errors)
            totals[name] += result.per_problem[problem].n
    rows = []
    for group in sorted(set().union(*counts.values())):
        first, *others = (counts[name][group] / totals[name] for name in results)
        change = max((share - first for share in others), key=abs, default=0.0)
        samples = {name: counts[name][group] for name in results}
        rows.append(ErrorCounts(group, examples[group], samples, change))
    return sorted(rows, key=lambda row: (-round(abs(row.change), 9), -sum(row.samples.values())))
