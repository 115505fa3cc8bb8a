"""Filters samples, sorts them, and counts their outcomes."""

import math
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from haloforge.errors import InputError
from haloforge.schema import Outcome
from haloforge.store.layout import SAMPLES, VERDICTS
from haloforge.store.reader import read_table
from haloforge.view.columns import NOT_KEPT, Array
from haloforge.view.index import Table

_SORTS: dict[str, tuple[str, bool]] = {
    "reward": ("reward", False),
    "-reward": ("reward", True),
    "tokens": ("num_tokens", False),
    "-tokens": ("num_tokens", True),
}
_SEARCHED = ((SAMPLES, "completion"), (VERDICTS, "diagnostics"))
SORTS = ("commits", *_SORTS)
"""`commits` is the order in which samples were committed; a minus means the highest first."""


@dataclass(frozen=True)
class Filter:
    """Which samples to show; None and empty values take all. `problem` is an id or, if no problem
    has it, a part of ids in upper or lower case. `text` is looked for in completions and
    diagnostics, in either case."""

    source: str | None = None
    cycle: int | None = None
    outcomes: tuple[str, ...] = ()
    problem: str = ""
    min_reward: float | None = None
    max_reward: float | None = None
    kept: bool | None = None
    sort: str = "commits"
    text: str = ""

    def check(self, table: Table) -> None:
        """Raises InputError for values that do not exist in `table`, and names those that do."""
        for outcome in self.outcomes:
            if outcome not in [*Outcome]:
                raise InputError(f"unknown outcome '{outcome}'; known: {', '.join(Outcome)}")
        if self.sort not in SORTS:
            raise InputError(f"unknown sort '{self.sort}'; known: {', '.join(SORTS)}")
        for bound in (self.min_reward, self.max_reward):
            if bound is not None and not math.isfinite(bound):
                raise InputError(f"a reward is a finite number, not {bound}")
        kinds, cycles = kinds_of(table), cycles_of(table)
        if self.source is not None and self.source not in kinds:
            known = ", ".join(kinds) or "none yet"
            raise InputError(f"no source '{self.source}' in this run; there: {known}")
        if self.cycle is not None and self.cycle not in cycles:
            known = ", ".join(map(str, cycles)) or "none"
            raise InputError(f"no cycle {self.cycle} in this run; there: {known}")


class Found(NamedTuple):
    """The rows that pass a filter, in its order."""

    rows: Array
    outcomes: dict[str, int]
    """The number of rows by outcome, with those that only the filter's outcomes leave out."""


def kinds_of(table: Table) -> list[str]:
    """The kinds of the table's sources."""
    return list(dict.fromkeys(source.kind for source in table.sources))


def cycles_of(table: Table) -> list[int]:
    """The cycles of the table's sources."""
    return sorted({source.cycle for source in table.sources if source.cycle is not None})


class Finder:
    """Applies filters, and caches the last results: their pages are opened one after the other."""

    def __init__(self, keep: int = 4) -> None:
        self._keep = keep
        self._found: dict[tuple[int, Filter], Found] = {}

    def find(self, table: Table, wanted: Filter) -> Found:
        """As the function `find`."""
        key = (table.number, wanted)
        found = self._found.pop(key, None) or find(table, wanted)
        self._found[key] = found  # as the newest
        while len(self._found) > self._keep:
            self._found.pop(next(iter(self._found)), None)
        return found


def find(table: Table, wanted: Filter) -> Found:
    """The rows of `table` that pass the filter. Raises InputError as `Filter.check` does."""
    wanted.check(table)
    columns = table.columns
    mask = np.ones(len(table), bool)
    if wanted.source is not None or wanted.cycle is not None:
        chosen = [
            wanted.source in (None, source.kind) and wanted.cycle in (None, source.cycle)
            for source in table.sources
        ]
        mask &= np.array(chosen, bool)[columns["source"]]
    if wanted.problem:
        mask &= _problems(table, wanted.problem)[columns["problem_id"]]
    if wanted.min_reward is not None:
        mask &= columns["reward"].astype(np.float64) >= _stored(wanted.min_reward)
    if wanted.max_reward is not None:
        mask &= columns["reward"].astype(np.float64) <= _stored(wanted.max_reward)
    if wanted.kept is not None:
        mask &= columns["rank"] > NOT_KEPT if wanted.kept else columns["rank"] == NOT_KEPT
    if wanted.text:
        mask &= _containing(table, wanted.text, mask)
    names = table.dictionary["outcome"]
    outcomes = list(names.all)  # another thread may add to it
    counts = np.bincount(columns["outcome"][mask], minlength=len(outcomes)).tolist()
    if wanted.outcomes:
        mask &= np.isin(columns["outcome"], [names.known(outcome) for outcome in wanted.outcomes])
    rows = np.flatnonzero(mask)
    if wanted.sort in _SORTS:
        column, falling = _SORTS[wanted.sort]
        values = columns[column][rows]
        rows = rows[np.argsort(-values if falling else values, kind="stable")]
    by_outcome = {name: n for name, n in zip(outcomes, counts, strict=True) if n}
    return Found(rows.astype(np.int32), by_outcome)


def _containing(table: Table, text: str, among: Array) -> Array:
    """For each row whether it has `text`; only shards with a row `among` these are read."""
    found = np.zeros(len(table), bool)
    for shard, begin, end in zip(table.shards, table.begins, table.begins[1:], strict=False):
        for what, name in _SEARCHED if among[begin:end].any() else ():
            texts = read_table(shard.path(what), [name])[name].cast(pa.binary())  # maybe no UTF-8
            matches = pc.match_substring(texts, text, ignore_case=True).fill_null(False)
            found[begin:end] |= matches.to_numpy()
    return found


def _stored(reward: float) -> float:
    """The reward as it is stored, in 32 bits: 0.7 is no binary fraction."""
    fits = abs(reward) <= float(np.finfo(np.float32).max)
    return float(np.float32(reward)) if fits else reward


def _problems(table: Table, text: str) -> Array:
    """For each problem whether it matches."""
    names = table.dictionary["problem_id"]
    known, part = list(names.all), text.casefold()
    if (code := names.known(text)) >= 0:
        return np.arange(len(known)) == code
    return np.fromiter((part in name.casefold() for name in known), bool)
