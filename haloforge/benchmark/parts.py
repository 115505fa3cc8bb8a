"""Compares two results on the parts of their problems: each language and each source."""

from typing import NamedTuple

from haloforge.benchmark.compare import paired
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result, problems_by


class Part(NamedTuple):
    name: str
    measure: str
    earlier: float
    later: float
    difference: Estimate


def parts(later: Result, earlier: Result) -> list[Part]:
    """Returns the main measure on each language if there are several, and on each source if they
    divide the problems in another way."""
    after, before = later.values, earlier.values
    settings = later.settings
    found = []
    seen = []
    for breakdown in ("language", "source"):
        by_name = problems_by(breakdown, later.per_problem)
        for name, problems in by_name.items() if len(by_name) > 1 else ():
            tested = any(counts.tested for counts in problems.values())
            measure = "pass@1" if tested else "nontrivial_rate"
            common = problems.keys() & after.get(measure, ()) & before.get(measure, {}).keys()
            if not common or common in seen:
                continue
            seen.append(common)
            values = {measure: {problem: after[measure][problem] for problem in common}}
            change = paired(values, before, later.groups, settings.resamples, settings.seed)[
                measure
            ]
            mean = sum(before[measure][problem] for problem in common) / len(common)
            found.append(Part(name, measure, mean, mean + change.mean, change))
    return found
