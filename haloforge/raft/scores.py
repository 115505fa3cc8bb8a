"""Compares the cycles' scores on held-out problems, to find significant gains and losses."""

from collections.abc import Sequence
from typing import NamedTuple

from haloforge.benchmark.compare import differences
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result


class CycleScore(NamedTuple):
    """The benchmark result of a cycle's policy. Cycle 0 is the policy that the run started from."""

    cycle: int
    result: Result

    @property
    def measure(self) -> str:
        """The measure that ranks the cycles: pass@1, or nontrivial_rate if no problem has tests.

        nontrivial_rate is the share of programs that compile and are not too trivial to solve
        anything. Older results lack it, and use compile_rate instead.
        """
        names = ("pass@1", "nontrivial_rate")
        return next((name for name in names if name in self.result.measures), "compile_rate")

    @property
    def estimate(self) -> Estimate:
        return self.result.measures[self.measure]


def comparable(scores: Sequence[CycleScore]) -> list[CycleScore]:
    """Returns the scores that use the same measure as the last score. A deleted adapter cannot be
    scored again, so its result may have only an older measure."""
    return [score for score in scores if score.measure == scores[-1].measure]


def fallen(scores: Sequence[CycleScore]) -> dict[str, Estimate]:
    """Returns the change in each pass@k measure that is significantly lower in the last score than
    in the first."""
    changes = differences(scores[-1].result, scores[0].result) if len(scores) > 1 else {}
    return {
        measure: change
        for measure, change in changes.items()
        if measure.startswith("pass@") and change.high < 0
    }


def last_gain(scores: Sequence[CycleScore]) -> CycleScore:
    """Returns the last score that was a significant gain, or the first score if there is none.

    A score is a gain if it is the best so far and significantly better than the previous gain. This
    means that the 95% interval of their difference, paired by problem, is above 0.
    """
    scores = comparable(scores)
    best = scores[0]
    gain = scores[0]
    for score in scores[1:]:
        if score.estimate.mean > best.estimate.mean:
            best = score
            change = differences(score.result, gain.result).get(score.measure)
            if change and change.low > 0:
                gain = score
    return gain
