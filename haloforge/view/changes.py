"""Compares two folders of samples, to show which problems were solved before and after.

A `Table` has the samples of all sources as NumPy columns. These store strings as integer codes,
which `table.dictionary` translates.
"""

from typing import NamedTuple

import numpy as np

from haloforge.errors import InputError
from haloforge.schema import UNSCORED
from haloforge.store.judged import is_solved
from haloforge.view.index import Table
from haloforge.view.sources import EVALUATION, Source, natural_sort_key

CHANGES = {
    "lost": "solved before, not after",
    "gained": "solved after, not before",
    "both": "solved before and after",
    "neither": "never solved",
}
# The benchmarks of a pipeline, in the order in which their models were trained.
_BENCHMARK_KEYS = ("benchmark/base", "benchmark/sft", "benchmark/raft")


class Change(NamedTuple):
    """A problem's results in two folders of samples."""

    problem: str
    before: tuple[int, int]
    """The number of correct samples and the number of scored samples in the earlier folder."""
    after: tuple[int, int]
    """The number of correct samples and the number of scored samples in the later folder."""

    @property
    def kind(self) -> str:
        """The key in CHANGES that describes the change. One correct sample solves a problem."""
        correct_before, _ = self.before
        correct_after, _ = self.after
        if correct_before:
            return "both" if correct_after else "lost"
        return "gained" if correct_after else "neither"


def compared(table: Table, before: str | None, after: str | None) -> tuple[Source, Source]:
    """Returns the two sources to compare, whose keys are `before` and `after`.

    The defaults are the first and the last benchmark. If there are fewer than two benchmarks,
    evaluations are used, and then cycles. Raises InputError if a key is unknown or if the run has
    no samples.
    """
    by_key = {source.key: source for source in table.sources}
    if not by_key:
        raise InputError("this run has no samples yet; reload once it has made some")
    candidates = (
        [by_key[key] for key in _BENCHMARK_KEYS if key in by_key],
        # A source without a cycle is a benchmark.
        [each for each in table.sources if each.cycle is None],
        [each for each in table.sources if each.kind.endswith(EVALUATION)],
        # A source's `first` is the folder of the first attempts. This leaves out the folders of
        # repairs, which are retries after a failure.
        [each for each in table.sources if each.is_cycle and each.first == each.folder],
    )
    defaults = next((group for group in candidates if len(group) > 1), table.sources[:1])
    for key in filter(None, (before, after)):
        if key not in by_key:
            raise InputError(
                f"no folder of samples '{key}' in this run; available: {', '.join(by_key)}"
            )
    return by_key[before] if before else defaults[0], by_key[after] if after else defaults[-1]


def changes(table: Table, before: Source, after: Source) -> list[Change]:
    """Returns the problems that have scored samples in both sources. Problems that are no longer
    solved come first, followed by newly solved problems."""
    problem_ids = list(table.dictionary["problem_id"].all)
    outcomes = table.dictionary["outcome"]
    columns = table.columns
    # This lookup table is indexed by a sample's outcome code and by whether its program is trivial,
    # for example because it does nothing.
    solved_table = [
        [is_solved(each, trivial) for trivial in (False, True)] for each in outcomes.all
    ]
    is_correct = np.array(solved_table)[columns["outcome"], columns["trivial"].astype(int)]
    is_scored = ~np.isin(columns["outcome"], [outcomes.known(each) for each in UNSCORED])

    def counts(source: Source) -> list[tuple[int, int]]:
        """Returns the numbers of correct and of scored samples in `source`, for each problem."""
        in_source = columns["source"] == table.sources.index(source)
        problem_codes = columns["problem_id"]
        correct = np.bincount(problem_codes[in_source & is_correct], minlength=len(problem_ids))
        scored = np.bincount(problem_codes[in_source & is_scored], minlength=len(problem_ids))
        return list(zip(correct.tolist(), scored.tolist(), strict=True))

    all_changes = map(Change, problem_ids, counts(before), counts(after))
    order = list(CHANGES)
    return sorted(
        filter(_is_scored_in_both, all_changes),
        key=lambda each: (order.index(each.kind), natural_sort_key(each.problem)),
    )


def _is_scored_in_both(change: Change) -> bool:
    _, scored_before = change.before
    _, scored_after = change.after
    return bool(scored_before and scored_after)
