"""Computes statistics of committed samples from the columns of their Parquet shards.

Long texts are not read, except for the diagnostics of unscored samples. Shards are processed one at
a time, so memory use does not grow with the number of samples. The code avoids pyarrow's
`to_numpy`, scalars and arrays built from Python values. They make pyarrow import pandas, which
takes longer than all of the counting.
"""

import json
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from haloforge.console.sanitize import decoded, first_line
from haloforge.errors import InfraError
from haloforge.report.page.files import Files
from haloforge.schema import UNSCORED, Outcome, digest, num_scored
from haloforge.schema.sample import VerdictCause
from haloforge.store.atomic import replacing
from haloforge.store.cache import cache_folder
from haloforge.store.commits import list_commits, stamp_of
from haloforge.store.judged import read_joined, verdicts_of

_MAX_UNSCORED_READ = 20_000  # No more diagnostics are read after this many unscored samples.
_MAX_REASONS = 200  # Further distinct error messages are counted together as "other reasons".
_MAX_TOKENS = 1 << 20  # Longer completions are counted as having this many tokens.
_MIN_SHARDS_TO_CACHE = 64
"""If a folder has at least this many shards, its statistics are saved in the user's cache for the
next report."""
_COUNTER_FIELDS = ("outcomes", "tiers", "toolchains", "lost")


@dataclass
class Counts:
    """Statistics of the committed samples in one folder."""

    samples: int = 0
    outcomes: Counter[str] = field(default_factory=Counter)
    rewards: Counter[float] = field(default_factory=Counter)
    """The number of scored samples with each reward."""
    tokens: "np.ndarray[Any, Any]" = field(default_factory=lambda: np.zeros(1, np.int64))
    """A histogram of lengths: `tokens[n]` is the number of scored completions with n tokens."""
    cut_off: int = 0
    """The number of completions that were truncated at the token limit."""
    tested: bool = False
    """Whether any sample's verdict counts at least one test."""
    tiers: Counter[str] = field(default_factory=Counter)
    """The number of samples that were judged in each tier (isolation level) of the sandbox."""
    toolchains: Counter[str] = field(default_factory=Counter)
    """The number of samples that each compiler or interpreter was used for."""
    lost: Counter[str] = field(default_factory=Counter)
    """The number of infrastructure errors, by the first line of their diagnostics."""
    missing_tools: set[str] = field(default_factory=set)
    """The reasons in `lost` that are about a missing compiler or tool."""
    at_fault: dict[str, str] = field(default_factory=dict)
    """The first line of the diagnostics for each problem whose tests are broken, by problem id."""
    lost_read: int = 0
    """The number of unscored samples whose diagnostics were read. `lost` and `at_fault` cover only
    these samples."""
    shards: list[Path] = field(default_factory=list)
    places: dict[str, tuple[int, int]] = field(default_factory=dict)
    """The location of the first sample with each outcome, as an index into `shards` and a row."""

    @property
    def judged(self) -> int:
        """The number of scored samples."""
        return num_scored(self.outcomes)

    @property
    def mean_reward(self) -> float | None:
        """The mean reward of the scored samples, or None if there are none."""
        total = self.rewards.total()
        return sum(r * n for r, n in self.rewards.items()) / total if total else None

    @property
    def mean_tokens(self) -> float | None:
        """The mean length of the scored completions in tokens, or None if there are none."""
        total = int(self.tokens.sum())
        return float(self.tokens @ np.arange(len(self.tokens))) / total if total else None

    def token_quantiles(self, shares: list[float]) -> list[int]:
        """Returns the completion length at each quantile in `shares`, or an empty list if there are
        no scored completions."""
        cumulative = np.cumsum(self.tokens)
        total = int(cumulative[-1])
        return [int(np.searchsorted(cumulative, q * total)) for q in shares] if total else []


def count(files: Files, folder: Path) -> Counts:
    """Returns statistics of the samples that have been committed in `folder` so far. Unreadable
    shards are skipped, and their errors are recorded in `files` for the report to show."""
    counts = Counts()
    listing = list_commits(folder)
    if listing.gone:  # Small shards were merged into larger ones during the listing.
        listing = list_commits(folder)
    for fault in listing.faults:
        files.tell(fault)
    shards = [commit.file() for commit in listing.commits]
    stamps: list[list[int]] = []
    cache_file = cache_folder() / "counts" / f"{digest(str(folder.resolve()))}.json"
    if len(shards) >= _MIN_SHARDS_TO_CACHE:
        counts, stamps = _read_cache(cache_file, shards)
    all_readable = True
    num_cached = len(stamps)
    for index, shard in enumerate(shards[num_cached:], num_cached):
        try:
            stamps.append(_stamp(shard))
            _count_shard(counts, index, shard)
        except InfraError as error:
            files.tell(str(error))
            all_readable = False
    if all_readable and num_cached < len(shards) and len(shards) >= _MIN_SHARDS_TO_CACHE:
        _write_cache(cache_file, counts, stamps)
    counts.shards = shards
    return counts


def _stamp(samples: Path) -> list[int]:
    """Returns a stamp that changes when the shard's files are replaced, for example because its
    samples were judged again."""
    return [*stamp_of(samples, verdicts_of(samples))]


def _write_cache(path: Path, counts: Counts, stamps: list[list[int]]) -> None:
    """Caches the statistics together with the `stamps` of their shards. Write errors are
    ignored."""
    values = vars(counts) | {"rewards": [*counts.rewards.items()], "tokens": counts.tokens.tolist()}
    values["missing_tools"] = sorted(counts.missing_tools)
    with suppress(OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        with replacing(path) as file:
            file.write(json.dumps(values | {"shards": stamps}).encode())


def _read_cache(path: Path, shards: Sequence[Path]) -> tuple[Counts, list[list[int]]]:
    """Returns the statistics that an earlier report cached, and the stamps of the leading `shards`
    that they cover. Both are empty if any of those shards has changed."""
    try:
        values = json.loads(path.read_bytes())
        stamps = values.pop("shards")
        if stamps != [_stamp(shard) for shard in shards[: len(stamps)]]:
            return Counts(), []
        values |= {name: Counter(values[name]) for name in _COUNTER_FIELDS}
        values["missing_tools"] = set(values["missing_tools"])
        values["rewards"] = Counter(dict(values["rewards"]))
        values["tokens"] = np.array(values["tokens"], np.int64)
        values["places"] = {name: (shard, row) for name, (shard, row) in values["places"].items()}
        return Counts(**values), stamps
    except (OSError, ValueError, TypeError, KeyError, InfraError):
        return Counts(), []


_COLUMNS = [
    "outcome",
    "reward",
    "tests_total",
    "sandbox_tier",
    "toolchain",
    "num_tokens",
    "finish_reason",
]


def _count_shard(counts: Counts, shard_index: int, shard: Path) -> None:
    """Adds the samples of one shard to `counts`."""
    columns = _read(shard, _COLUMNS)
    outcomes, outcome_indices = _encoded(columns["outcome"])
    counts.samples += len(outcome_indices)
    for index, outcome in enumerate(outcomes):
        has_outcome = outcome_indices == index
        counts.outcomes[outcome] += int(has_outcome.sum())
        first_row = int(has_outcome.argmax())
        counts.places.setdefault(outcome, (shard_index, first_row))
    is_outcome_scored = np.array([outcome not in UNSCORED for outcome in outcomes], bool)
    is_row_scored = is_outcome_scored[outcome_indices]
    _count_rewards(counts, _numbers(columns["reward"])[is_row_scored])
    counts.tested = counts.tested or bool((_numbers(columns["tests_total"]) > 0).any())
    for column, counter in (("sandbox_tier", counts.tiers), ("toolchain", counts.toolchains)):
        counter.update(_frequencies(columns[column]))
        del counter[""]  # Samples without a value in this column are not counted.
    counts.cut_off += _frequencies(columns["finish_reason"])["length"]
    _count_lengths(counts, _numbers(columns["num_tokens"])[is_row_scored])
    num_unscored = counts.samples - counts.judged
    if counts.lost_read < min(num_unscored, _MAX_UNSCORED_READ):
        _read_unscored(counts, shard, outcome_indices, outcomes)


def _count_rewards(counts: Counts, rewards: "np.ndarray[Any, Any]") -> None:
    """Adds the rewards that are not NaN to `counts.rewards`."""
    # Round the rewards, because they are stored as 32-bit floats and 0.7 is read as 0.69999999.
    rounded = np.round(rewards[~np.isnan(rewards)], 3)
    distinct, frequencies = np.unique(rounded, return_counts=True)
    counts.rewards.update(dict(zip(distinct.tolist(), frequencies.tolist(), strict=True)))


def _count_lengths(counts: Counts, lengths: "np.ndarray[Any, Any]") -> None:
    """Adds the lengths that are not NaN to the histogram `counts.tokens`, which may grow."""
    capped = np.clip(lengths[~np.isnan(lengths)], 0, _MAX_TOKENS).astype(np.int64)
    histogram = np.bincount(capped, minlength=len(counts.tokens))
    histogram[: len(counts.tokens)] += counts.tokens
    counts.tokens = histogram


def _read(path: Path, names: Sequence[str]) -> dict[str, pa.Array]:
    """Reads the named columns of a shard into memory. A shard has only a few thousand rows."""
    table = read_joined(path, names)
    return {name: table[name].combine_chunks() for name in names}


def _encoded(column: pa.Array) -> "tuple[list[str], np.ndarray[Any, Any]]":
    """Returns the distinct strings of a column, and the index of each row's string among them."""
    coded = column.cast(pa.binary()).dictionary_encode(null_encoding="encode")
    return [decoded(text) for text in coded.dictionary.to_pylist()], np.from_dlpack(coded.indices)


def _frequencies(column: pa.Array) -> Counter[str]:
    """Counts how often each string occurs in a column."""
    names, indices = _encoded(column)
    return Counter(dict(zip(names, np.bincount(indices).tolist(), strict=True)))


def _numbers(column: pa.Array) -> "np.ndarray[Any, Any]":
    """Converts a column to 64-bit floats, in which null becomes NaN."""
    numbers = column.cast(pa.float64())
    if numbers.null_count:
        numbers = numbers.fill_null(np.nan)
    return np.from_dlpack(numbers)


def _read_unscored(
    counts: Counts, shard: Path, outcome_indices: "np.ndarray[Any, Any]", outcomes: list[str]
) -> None:
    """Records in `counts` why samples of a shard could not be scored.

    `outcome_indices` holds each row's index into `outcomes`.
    """
    columns = _read(shard, ["problem_id", "diagnostics", "cause"])
    problems, problem_indices = _encoded(columns["problem_id"])
    texts, text_indices = _encoded(columns["diagnostics"])
    causes, cause_indices = _encoded(columns["cause"])
    lines = [first_line(text) or "no reason was given" for text in texts]
    is_outcome_unscored = np.array([outcome in UNSCORED for outcome in outcomes])
    unscored_rows = np.flatnonzero(is_outcome_unscored[outcome_indices]).tolist()
    for row in unscored_rows:
        line = lines[text_indices[row]]
        counts.lost_read += 1
        if outcomes[outcome_indices[row]] == Outcome.PROBLEM_ERROR:
            counts.at_fault.setdefault(problems[problem_indices[row]], line)
        elif line in counts.lost or len(counts.lost) < _MAX_REASONS:
            counts.lost[line] += 1
            if causes[cause_indices[row]] == VerdictCause.MISSING_TOOL:
                counts.missing_tools.add(line)
        else:
            counts.lost["other reasons"] += 1
