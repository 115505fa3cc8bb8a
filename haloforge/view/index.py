"""An in-memory index of all samples in a run, which stays current while the run continues.

The index holds only small columns, such as outcomes and rewards. Row numbers can change
between snapshots, so links identify a sample by its `SampleKey`.

A shard counts once it is committed.
"""

import threading
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import numpy as np

from haloforge.errors import InfraError
from haloforge.store.commits import Commit, stamp_of
from haloforge.store.layout import TRAINED
from haloforge.view.columns import (
    COLUMNS,
    NOT_KEPT,
    NOT_YET_SELECTED,
    Array,
    Dictionary,
    Shard,
    as_arrays,
    files_of,
    read_columns,
    read_shard,
)
from haloforge.view.sources import Source, commits, find_sources

_THREADS = 4
_REFRESH_S = 2.0
_ATTEMPTS = 3
# The columns that are read from the file TRAINED, which lists the samples that a cycle trained on.
# `index` is a sample's number within its problem.
_TRAINED_COLUMNS = ("problem_id", "cycle", "index", "rank")
_T = TypeVar("_T")


@dataclass(frozen=True)
class Trained:
    """The training set of a cycle. Its column `cycle` says which cycle each sample came from."""

    source: Source
    stamp: tuple[int, ...]
    columns: dict[str, Array] = field(compare=False)


class SampleKey(NamedTuple):
    """Identifies a sample by its folder, its problem and its number within that problem. Unlike a
    row number, it stays valid when the files of samples are merged."""

    source: str
    problem: str
    number: int


class Place(NamedTuple):
    """The location of a sample: its shard, and its row in that shard."""

    shard: Shard
    row: int


class _Contents(NamedTuple):
    """The columns that have just been read from some files, and the stamp of these files."""

    stamp: tuple[int, ...]
    columns: dict[str, Any]


class _ShardFiles(NamedTuple):
    """The files from which a `Shard` is loaded."""

    source: Source
    commit: Commit

    def paths(self) -> list[Path]:
        return files_of(self.source, self.commit)

    def read(self) -> dict[str, Any]:
        return read_shard(self.source, self.commit)

    def entry(self, stamp: tuple[int, ...], columns: dict[str, Array]) -> Shard:
        return Shard(self.source, self.commit, stamp, columns)


class _TrainingSetFiles(NamedTuple):
    """The file from which a cycle's `Trained` is loaded."""

    source: Source

    def paths(self) -> list[Path]:
        return [self.source.folder / TRAINED]

    def read(self) -> dict[str, Any]:
        return read_columns(self.source.folder / TRAINED, _TRAINED_COLUMNS)

    def entry(self, stamp: tuple[int, ...], columns: dict[str, Array]) -> Trained:
        return Trained(self.source, stamp, columns)


_Files = _ShardFiles | _TrainingSetFiles


@dataclass(frozen=True)
class Table:
    """A snapshot of all samples in a run, from which the viewer answers one request.

    Rows are numbered consecutively across all shards, ordered by source and then by commit.
    """

    number: int
    """The snapshot's version, which increases whenever the samples change."""
    sources: list[Source]
    shards: list[Shard]
    shard_starts: Array
    """The first row number of each shard, followed by the total number of rows."""
    columns: dict[str, Array]
    """The arrays named in COLUMNS, plus `source` and `rank`.

    `source` is an index into `sources`. `rank` is the sample's rank in the training set of its
    cycle. It is NOT_KEPT if the cycle did not train on the sample, and NOT_YET_SELECTED if the
    sample's folder has no training set.
    """
    trained: list[Trained]
    dictionary: Dictionary
    """Translates between strings, such as problem ids, and their integer codes in `columns`."""
    faults: list[str]
    """Error messages about the files that could not be read."""

    def __len__(self) -> int:
        return int(self.shard_starts[-1])

    def place(self, row: int) -> Place:
        """Returns where the sample in `row` is stored."""
        shard = int(np.searchsorted(self.shard_starts, row, side="right")) - 1
        return Place(self.shards[shard], row - int(self.shard_starts[shard]))

    def source(self, row: int) -> Source:
        """Returns the folder that contains the sample in `row`."""
        return self.sources[int(self.columns["source"][row])]

    def name(self, column: str, row: int) -> str:
        """Returns the string in `row` of a column that stores strings as integer codes."""
        return self.dictionary[column].all[int(self.columns[column][row])]

    def key(self, row: int) -> SampleKey:
        """Returns the sample's key, which `find` can look up in this table or in a later table."""
        index = int(self.columns["index"][row])
        return SampleKey(self.source(row).key, self.name("problem_id", row), index)

    def find(self, source: str, problem: str, index: int) -> int | None:
        """Returns the row of a sample, or None if the sample is not in the table."""
        keys = [each.key for each in self.sources]
        if source not in keys:
            return None
        mask = self.columns["source"] == keys.index(source)
        mask &= self.columns["problem_id"] == self.dictionary["problem_id"].known(problem)
        rows = np.flatnonzero(mask & (self.columns["index"] == index))
        return int(rows[0]) if len(rows) else None

    def trained_in(self, row: int) -> dict[int, int]:
        """Returns the sample's rank in each training set that contains it, by cycle."""
        source = self.source(row)
        if not source.is_cycle:  # Samples of benchmarks and evaluations are never trained on.
            return {}
        ranks = {}
        for trained in self.trained:
            # Skip the training sets of other RAFT runs in the same folder. `source.first` is the
            # cycle's main folder of samples, even if `source` is a subfolder with repair attempts.
            if trained.source.folder.parent != source.first.parent or trained.source.cycle is None:
                continue
            columns = trained.columns
            mask = columns["problem_id"] == self.columns["problem_id"][row]
            mask &= columns["index"] == self.columns["index"][row]
            mask &= columns["cycle"] == source.cycle
            if mask.any():
                ranks[trained.source.cycle] = int(columns["rank"][mask][0])
        return ranks


class Index:
    """A thread-safe index of a run's samples. It reads each shard once, and reads it again only if
    the shard's verdicts are replaced."""

    def __init__(self, run: Path) -> None:
        self.run = run
        self._dictionary = Dictionary()
        self._shards: dict[Any, Shard] = {}
        self._trained: dict[Any, Trained] = {}
        self._manifests: dict[Path, Commit] = {}
        self._lock = threading.Lock()
        self._read_at = 0.0
        self._table: Table | None = None

    def table(self, now: bool = False) -> Table:
        """Returns a snapshot of the samples that is at most two seconds old.

        If `now` is true, the snapshot is always refreshed. Raises InputError if the run's folder no
        longer exists.
        """
        with self._lock:
            if self._table is None or now or time.monotonic() - self._read_at > _REFRESH_S:
                self._table = self._read()
                self._read_at = time.monotonic()
            return self._table

    def _read(self) -> Table:
        """Returns a current snapshot, which is the previous one if nothing has changed.

        A running job compacts (merges) its shards, so reading is retried if some have vanished.
        """
        for _ in range(_ATTEMPTS):
            faults: list[str] = []
            sources = find_sources(self.run, faults)
            shards_vanished = self._read_shards(sources, faults)
            if not shards_vanished:
                break
        else:
            faults.append(
                f"{self.run}: sample files keep disappearing, so some samples are left out"
            )
        self._read_training_sets(sources, faults)
        shards = [*self._shards.values()]
        trained = [*self._trained.values()]
        previous = self._table
        if previous:
            before = (previous.sources, previous.shards, previous.trained, previous.faults)
            if (sources, shards, trained, faults) == before:
                return previous
        return self._build_table(sources, shards, trained, faults)

    def _read_training_sets(self, sources: list[Source], faults: list[str]) -> None:
        """Reads the training set of each cycle that has one."""
        cycles = [each for each in sources if each.is_cycle and (each.folder / TRAINED).is_file()]
        wanted = [_TrainingSetFiles(cycle) for cycle in cycles]
        self._trained = self._load(wanted, self._trained, faults)

    def _read_shards(self, sources: list[Source], faults: list[str]) -> bool:
        """Reads the committed shards. Returns whether some were deleted since they were listed."""
        wanted: list[_ShardFiles] = []
        gone = False
        for source in sources:
            listing = commits(source, self._manifests)
            wanted += [_ShardFiles(source, commit) for commit in listing.commits]
            faults += [f"{fault}; left out" for fault in listing.faults]
            gone |= listing.gone
        self._shards = self._load(wanted, self._shards, faults)
        unread = (files.commit for files in wanted if files not in self._shards)
        return gone or any(not commit.manifest.exists() for commit in unread)

    def _load(
        self, wanted: Sequence[_Files], cached: Mapping[Any, _T], faults: list[str]
    ) -> dict[Any, _T]:
        """Maps each of `wanted` to its entry, a `Shard` or a `Trained`. An entry in `cached` is
        reused if its files are unchanged. Unreadable files are reported in `faults`."""
        old_entries = [cached.get(files) for files in wanted]
        # Read in threads, because most of the time on a shared file system is spent waiting.
        with ThreadPoolExecutor(_THREADS) as pool:
            results = list(pool.map(_read_if_changed, wanted, old_entries))
        entries: dict[Any, Any] = {}
        changed: dict[_Files, _Contents] = {}
        for files, result in zip(wanted, results, strict=True):
            if isinstance(result, InfraError):
                faults.append(f"{result}; left out")
            elif isinstance(result, _Contents):
                changed[files] = result
                entries[files] = None  # This reserves the entry's place in the order.
            else:  # The files are unchanged, so the result is their cached entry.
                entries[files] = result
        # All new columns are converted in one call, because they repeat the same strings.
        arrays = as_arrays([contents.columns for contents in changed.values()], self._dictionary)
        for files, columns in zip(changed, arrays, strict=True):
            entries[files] = files.entry(changed[files].stamp, columns)
        return entries

    def _build_table(
        self, sources: list[Source], shards: list[Shard], trained: list[Trained], faults: list[str]
    ) -> Table:
        """Concatenates the shards' columns, and adds the columns `source` and `rank`."""
        columns: dict[str, Array] = {}
        for name in COLUMNS:
            parts = [shard.columns[name] for shard in shards]
            columns[name] = np.concatenate(parts) if parts else np.zeros(0, np.int32)
        sizes = [shard.commit.rows for shard in shards]
        source_indices = [sources.index(shard.source) for shard in shards]
        columns["source"] = np.repeat(np.asarray(source_indices, np.int16), sizes)
        columns["rank"] = np.full(sum(sizes), NOT_YET_SELECTED, np.int32)
        for each in trained:
            # Include the cycle's folders of repairs, which are new attempts after a failure. They
            # are numbered after the first attempts, so a problem and an index identify one sample.
            folders = [
                index for index, source in enumerate(sources) if source.first == each.source.folder
            ]
            rows = np.isin(columns["source"], folders)
            columns["rank"][rows] = _ranks(columns, rows, each)
        return Table(
            number=self._table.number + 1 if self._table else 0,
            sources=sources,
            shards=shards,
            shard_starts=np.concatenate([[0], np.cumsum(sizes)]).astype(np.int64),
            columns=columns,
            trained=trained,
            dictionary=self._dictionary,
            faults=faults,
        )


def _read_if_changed(files: _Files, cached_entry: Any) -> Any:
    """Returns `cached_entry` if its files are unchanged, and otherwise their new `_Contents`.
    Returns the InfraError if they cannot be read."""
    try:
        stamp = stamp_of(*files.paths())
        if cached_entry and cached_entry.stamp == stamp:
            return cached_entry
        return _Contents(stamp, files.read())
    except InfraError as error:
        return error


def _ranks(columns: dict[str, Array], rows: Array, trained: Trained) -> Array:
    """Returns the rank in the training set `trained` of each sample that the mask `rows` selects.
    A sample that is not in the set gets NOT_KEPT."""
    from_this_cycle = trained.columns["cycle"] == trained.source.cycle
    trained_keys = _packed_keys(
        trained.columns["problem_id"][from_this_cycle], trained.columns["index"][from_this_cycle]
    )
    order = np.argsort(trained_keys)
    sample_keys = _packed_keys(columns["problem_id"][rows], columns["index"][rows])
    if not len(trained_keys):
        return np.full(len(sample_keys), NOT_KEPT, np.int32)
    sorted_keys = trained_keys[order]
    sorted_ranks = trained.columns["rank"][from_this_cycle][order]
    # Look up each sample by binary search. It was trained on if the key there is its own.
    positions = np.minimum(np.searchsorted(sorted_keys, sample_keys), len(sorted_keys) - 1)
    was_trained_on = sorted_keys[positions] == sample_keys
    return np.where(was_trained_on, sorted_ranks[positions], NOT_KEPT).astype(np.int32)


def _packed_keys(problem: Array, index: Array) -> Array:
    """Combines each pair into one sortable integer, with the problem's code in the upper 32 bits
    and the sample's index in the lower 32 bits."""
    return (problem.astype(np.int64) << 32) | index.astype(np.int64)
