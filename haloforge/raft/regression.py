"""Warns as soon as training makes the policy worse.

The pass rates of two cycles say little if they come from different problems. So the policy is
always compared with an earlier one on the same problems. That costs nothing if a cycle repeats
problems. Otherwise, a suspiciously low pass rate leads to a recheck, in which the new policy
samples the problems of the first cycle again.
"""

import json
import math
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import NormalDist, fmean, stdev

from haloforge.config import Settings
from haloforge.model.policy import Policy
from haloforge.raft.context import RunContext
from haloforge.raft.curriculum import PassRate, recorded_rates
from haloforge.raft.stage_settings import raft_sampling, raft_training
from haloforge.schema import UNSCORED
from haloforge.store.judged import is_solved
from haloforge.store.layout import REGRESSION, CycleFolder
from haloforge.store.run import peek_record, write_atomic
from haloforge.store.shards import read_judged

MIN_PROBLEMS = 16
"""A comparison needs at least this many problems."""
MAX_RECHECKED = 128
"""A recheck samples at most this many problems."""
SUSPICIOUS = 0.75
"""A cycle leads to a recheck if its pass rate is below this fraction of the earlier mean."""
MIN_FALL = 0.1
"""A fall of less than this fraction of the pass rate gets no warning, even if it is significant."""
FALSE_ALARMS = 0.05
"""The probability that a run whose policy does not change gets a warning in any of its cycles."""
MAX_PAUSE = 10
"""The maximum number of cycles without a check after a recheck or a warning."""


class RegressionWatch:
    """Compares each cycle's policy with the policy that first sampled the same problems.

    In each cycle, the run calls `add` after sampling, and `check` after training.
    """

    def __init__(self, run: RunContext) -> None:
        self._run = run
        self._first_rates: dict[str, PassRate] = {}  # Each problem's first pass rate, by its id.
        self._earlier_means: list[float] = []  # The mean pass rate of each earlier cycle.
        self._newest: Sequence[PassRate] = ()
        self._has_read_earlier = False
        self._num_comparisons = 0
        self._paused_until = 0  # No check is made before the cycle with this number.

    def add(self, cycle: int, rates: Sequence[PassRate]) -> None:
        """Takes the pass rates of a cycle that has just been sampled."""
        if not self._has_read_earlier:
            self._has_read_earlier = True
            self._read_cycles_before(cycle)
        self._newest = rates

    def check(self, cycle: int, policy: Policy) -> None:
        """Warns if the run has become worse. `policy` is the result of training in this `cycle`."""
        rates = self._newest
        self._newest = ()
        if rates and cycle >= self._paused_until:
            repeated = {r.problem_id: r.rate for r in rates if r.problem_id in self._first_rates}
            # A curriculum picks problems by their earlier pass rates. It repeats those that were
            # lucky, whose rates then fall by chance, so its repeats are not compared.
            if len(repeated) >= MIN_PROBLEMS and self._run.config.curriculum == "none":
                self._compare(cycle, repeated)
            elif self._is_suspicious(rates):
                # A recheck costs samples, so rechecks become rarer as the run goes on.
                self._paused_until = cycle + min(cycle // 2, MAX_PAUSE)
                self._compare(cycle, self._recheck(cycle, policy))
        self._remember(rates)

    def _read_cycles_before(self, cycle: int) -> None:
        """Restores the pass rates of the earlier cycles that had the current settings."""
        by_cycle: dict[int, list[PassRate]] = {}
        for rate in recorded_rates(self._run.output):
            if self._run.first_cycle <= rate.cycle < cycle:
                by_cycle.setdefault(rate.cycle, []).append(rate)
        for number in sorted(by_cycle):
            self._remember(by_cycle[number])
        # A resumed run assumes that each earlier cycle but the first has made a comparison.
        self._num_comparisons = max(0, len(by_cycle) - 1)

    def _remember(self, rates: Sequence[PassRate]) -> None:
        for rate in rates:
            self._first_rates.setdefault(rate.problem_id, rate)
        if rates:
            self._earlier_means.append(fmean(rate.rate for rate in rates))

    def _is_suspicious(self, rates: Sequence[PassRate]) -> bool:
        if len(self._first_rates) < MIN_PROBLEMS:
            return False
        return fmean(rate.rate for rate in rates) < SUSPICIOUS * fmean(self._earlier_means)

    def _recheck(self, cycle: int, policy: Policy) -> dict[str, float]:
        """Returns the pass rates of `policy` on the problems that the run sampled first.

        The policy was trained on these problems, which can hide a fall but cannot fake one.
        """
        run = self._run
        batch_size = run.config.problems_in_cycle(len(run.problems))
        count = min(max(batch_size, MIN_PROBLEMS), MAX_RECHECKED)
        names = set([*self._first_rates][:count])
        problems = [problem for problem in run.problems if problem.problem_id in names]
        tested = {p.problem_id: run.session.settings.verify.is_tested(p) for p in problems}
        judged: Counter[str] = Counter()
        solved: Counter[str] = Counter()
        for row in read_judged(run.recheck(policy, cycle, problems)):
            name = row.sample["problem_id"]
            outcome = row.verdict["outcome"]
            if outcome not in UNSCORED:  # Faults of the verifier or the problem do not count.
                judged[name] += 1
                # Without tests, a program counts as solved if it compiles and is not trivial, as an
                # empty `main` is.
                solved[name] += is_solved(outcome, row.verdict["trivial"], tested[name])
        return {name: solved[name] / judged[name] for name in judged}

    def _compare(self, cycle: int, rates: Mapping[str, float]) -> None:
        """Prints and stores a warning if `rates` are clearly below the problems' first rates."""
        self._num_comparisons += 1
        before = [self._first_rates[name].rate for name in rates]
        after = [*rates.values()]
        if not has_fallen(before, after, self._num_comparisons):
            return
        self._paused_until = cycle + MAX_PAUSE
        warning = (
            f"the model is getting worse: on the same {len(rates):,} problems, its pass rate fell "
            f"from {fmean(before):.1%} to {fmean(after):.1%}. {advice(self._run.session.settings)}"
        )
        record = json.dumps({"warning": warning}) + "\n"
        write_atomic(CycleFolder(self._run.output, cycle).samples / REGRESSION, record)
        self._run.session.report.warn(f"raft cycle {cycle}: warning: {warning}")


def has_fallen(before: Sequence[float], after: Sequence[float], comparison: int) -> bool:
    """Returns whether paired pass rates have fallen significantly, by a one-sided test.

    A run makes many comparisons, so each needs stronger evidence than the last. Comparison number
    k may err with a probability of FALSE_ALARMS / (k (k + 1)), and these add up to FALSE_ALARMS.
    """
    if len(before) < MIN_PROBLEMS:
        return False
    falls = [first - last for first, last in zip(before, after, strict=True)]
    z = -NormalDist().inv_cdf(FALSE_ALARMS / (comparison * (comparison + 1)))
    noise = z * stdev(falls) / math.sqrt(len(falls))
    return fmean(falls) > max(noise, MIN_FALL * fmean(before))


def advice(settings: Settings) -> str:
    """Returns a sentence that names the settings to change in a run that is getting worse."""
    halved = raft_training(settings).learning_rate / 2
    changes = f"half the learning rate (raft.learning_rate={halved:g})"
    if raft_sampling(settings).temperature > 1:
        changes += " and raft.temperature=1"
    return f"Start a new run with {changes}."


def stored_warning(cycle_folder: Path) -> str | None:
    """Returns the warning that a cycle got for making the run worse, if any."""
    return peek_record(cycle_folder / REGRESSION).get("warning")
