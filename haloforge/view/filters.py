"""Filters the samples in the sample browser, sorts them, and counts their outcomes.

Long texts stay on disk.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from threading import Lock
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from cachetools import LRUCache, cached

from haloforge.console.sanitize import decoded
from haloforge.errors import InputError
from haloforge.schema import Outcome
from haloforge.store.layout import SAMPLES, VERDICTS
from haloforge.store.reader import read_table
from haloforge.verify.error_groups import error_group
from haloforge.view.columns import NOT_KEPT, Array
from haloforge.view.index import Table

# Maps each sort order to its column, and to whether it is descending.
_SORTS: dict[str, tuple[str, bool]] = {
    "reward": ("reward", False),
    "-reward": ("reward", True),
    "tokens": ("num_tokens", False),
    "-tokens": ("num_tokens", True),
}
_SEARCHED_COLUMNS = ((SAMPLES, "completion"), (VERDICTS, "diagnostics"))
SORTS = ("commits", *_SORTS)
"""The available sort orders. `commits` is the order in which samples were stored, and a leading
minus sign means descending order."""


@dataclass(frozen=True)
class Filter:
    """The criteria that select and sort the samples to show. None or an empty value matches all."""

    source: str | None = None
    """The `kind` of the samples' source, such as `samples` or `evaluation`."""
    cycle: int | None = None
    outcomes: tuple[str, ...] = ()
    problem: str = ""
    """A problem id. If no problem has exactly this id, it is matched as a case-insensitive
    substring of the ids."""
    min_reward: float | None = None
    max_reward: float | None = None
    kept: bool | None = None
    """Whether the sample's cycle kept it for training (True) or dropped it (False)."""
    sort: str = "commits"
    text: str = ""
    """A string to search for in completions and diagnostics, ignoring case."""
    error: str = ""
    """The name of an error group, as a benchmark shows it."""

    def check(self, table: Table) -> None:
        """Raises InputError if a value is invalid or does not occur in `table`. The message lists
        the valid values."""
        for outcome in self.outcomes:
            if outcome not in [*Outcome]:
                raise InputError(f"unknown outcome '{outcome}'; known: {', '.join(Outcome)}")
        if self.sort not in SORTS:
            raise InputError(f"unknown sort '{self.sort}'; known: {', '.join(SORTS)}")
        for bound in (self.min_reward, self.max_reward):
            if bound is not None and not math.isfinite(bound):
                raise InputError(f"a reward limit must be a finite number, not {bound}")
        kinds = kinds_of(table)
        cycles = cycles_of(table)
        if self.source is not None and self.source not in kinds:
            known = ", ".join(kinds) or "none yet"
            raise InputError(f"no source '{self.source}' in this run; available: {known}")
        if self.cycle is not None and self.cycle not in cycles:
            known = ", ".join(map(str, cycles)) or "none"
            raise InputError(f"no cycle {self.cycle} in this run; available: {known}")


class Found(NamedTuple):
    """The rows that match a filter, in the filter's sort order."""

    rows: Array
    outcomes: dict[str, int]
    """The number of rows with each outcome, counted before the filter on outcomes is applied."""


def kinds_of(table: Table) -> list[str]:
    """Returns the distinct kinds of the table's sources."""
    return list(dict.fromkeys(source.kind for source in table.sources))


def cycles_of(table: Table) -> list[int]:
    """Returns the cycle numbers of the table's sources, in ascending order."""
    return sorted({source.cycle for source in table.sources if source.cycle is not None})


def cached_finder() -> Callable[[Table, Filter], Found]:
    """Returns `find` with a cache of the latest results, through which users page."""
    return cached(LRUCache(4), lambda table, wanted: (table.number, wanted), Lock())(find)


def find(table: Table, wanted: Filter) -> Found:
    """Returns the rows of `table` that match the filter. Raises InputError if it is invalid."""
    wanted.check(table)
    columns = table.columns
    mask = np.ones(len(table), bool)
    if wanted.source is not None or wanted.cycle is not None:
        source_matches = [
            wanted.source in (None, source.kind) and wanted.cycle in (None, source.cycle)
            for source in table.sources
        ]
        # Indexing with a column of codes turns a mask over sources into a mask over rows.
        mask &= np.array(source_matches, bool)[columns["source"]]
    if wanted.problem:
        mask &= _matching_problems(table, wanted.problem)[columns["problem_id"]]
    if wanted.min_reward is not None:
        mask &= columns["reward"].astype(np.float64) >= _as_float32(wanted.min_reward)
    if wanted.max_reward is not None:
        mask &= columns["reward"].astype(np.float64) <= _as_float32(wanted.max_reward)
    # A sample that was trained on has a rank of 0 or more. NOT_KEPT marks a dropped sample.
    if wanted.kept is not None:
        ranks = columns["rank"]
        mask &= (ranks > NOT_KEPT) if wanted.kept else (ranks == NOT_KEPT)
    if wanted.text:
        mask &= _containing(table, wanted.text, mask)
    if wanted.error:
        mask &= _in_error_group(table, wanted.error, mask)
    names = table.dictionary["outcome"]
    outcomes = list(names.all)  # Copy the list, because another thread may append to it.
    counts = np.bincount(columns["outcome"][mask], minlength=len(outcomes)).tolist()
    if wanted.outcomes:
        mask &= np.isin(columns["outcome"], [names.known(outcome) for outcome in wanted.outcomes])
    rows = np.flatnonzero(mask)
    if wanted.sort in _SORTS:
        column, descending = _SORTS[wanted.sort]
        values = columns[column][rows]
        rows = rows[np.argsort(-values if descending else values, kind="stable")]
    by_outcome = {name: n for name, n in zip(outcomes, counts, strict=True) if n}
    return Found(rows.astype(np.int32), by_outcome)


def _containing(table: Table, text: str, among: Array) -> Array:
    """Returns a mask of the rows whose completion or diagnostics contain `text`.

    Only the shards that have a row in the mask `among` are searched.
    """
    found = np.zeros(len(table), bool)
    for shard, begin, end in zip(
        table.shards, table.shard_starts, table.shard_starts[1:], strict=False
    ):
        if not among[begin:end].any():
            continue
        for file_kind, column in _SEARCHED_COLUMNS:
            # Search the texts as bytes, because they may not be valid UTF-8.
            texts = read_table(shard.path(file_kind), [column])[column].cast(pa.binary())
            matches = pc.match_substring(texts, text, ignore_case=True).fill_null(False)
            found[begin:end] |= matches.to_numpy()
    return found


def _in_error_group(table: Table, group: str, among: Array) -> Array:
    """Returns a mask of the rows in the mask `among` that failed with an error of this group."""
    found = np.zeros(len(table), bool)
    for shard, begin, end in zip(
        table.shards, table.shard_starts, table.shard_starts[1:], strict=False
    ):
        if rows := np.flatnonzero(among[begin:end]).tolist():
            column = read_table(shard.path(VERDICTS), ["diagnostics"])["diagnostics"]
            texts = column.cast(pa.binary()).fill_null(b"").to_pylist()
            for row in rows:
                outcome = table.name("outcome", begin + row)
                found[begin + row] = error_group(outcome, decoded(texts[row])) == group
    return found


def _as_float32(reward: float) -> float:
    """Rounds a reward to float32, the type in which rewards are stored. Without this, a bound such
    as 0.7 would not equal the stored value."""
    fits = abs(reward) <= float(np.finfo(np.float32).max)
    return float(np.float32(reward)) if fits else reward


def _matching_problems(table: Table, text: str) -> Array:
    """Returns a mask over the problem ids that says which of them match `text`."""
    names = table.dictionary["problem_id"]
    known = list(names.all)
    part = text.casefold()
    if (code := names.known(text)) >= 0:
        return np.arange(len(known)) == code
    return np.fromiter((part in name.casefold() for name in known), bool)
