"""Stores samples and their verdicts as Parquet shards.

A commit writes one shard of samples, one shard of verdicts, and then a manifest that names them.
Shards without a manifest are ignored, so the folder stays valid whenever a process is killed.
Parquet's CRC-32 page checksums reveal corrupt files when they are read.

A lost sample can be judged again. If the error struck during an episode's turns, the episode is
unplayed: it has nothing to judge, and must be replayed.

If the run is in object storage, `folder` is its local copy, and the functions named `*_if_remote`
repeat local changes in the storage.
"""

import json
import re
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

import pyarrow as pa
import pyarrow.parquet as pq

from haloforge.errors import InfraError
from haloforge.schema import SAMPLE_SCHEMA, VERDICT_SCHEMA, Outcome
from haloforge.schema.sample import EndReason
from haloforge.store.commits import Commit, committed, list_commits, manifests, read_commit
from haloforge.store.layout import COMMITS, CORRUPT, ENGINE_RESTARTS, SAMPLES, VERDICTS
from haloforge.store.reader import (
    SAMPLE,
    is_permanent_read_error,
    read_batches,
    read_table,
    reading,
)
from haloforge.store.remote import delete_if_remote, rename_if_remote, tag_of
from haloforge.store.run import atomic_run_file, write_atomic

COMMIT_ROWS = 4096
# Matches `000012.parquet`, with an optional writer's tag (`000012-1f0c22ab.parquet`), and the
# temporary files of such shards (`000012.parquet.4711.tmp`).
_SHARD_NAME = re.compile(r"\d{6,}(-[0-9a-f]{8})?\.parquet(\.\d+\.tmp)?")
_COMMIT_SECONDS = 10.0
_POLL_SECONDS = 0.5  # The background thread checks this often whether a commit is due.
_SCHEMAS = {SAMPLES: SAMPLE_SCHEMA, VERDICTS: VERDICT_SCHEMA}


@dataclass(frozen=True)
class Judged:
    """A committed sample and its verdict."""

    sample: dict[str, Any]
    """The sample's stored columns, without those that have a value for each token."""
    verdict: dict[str, Any]
    """The verdict's stored columns, such as its outcome and reward."""


class ShardWriter:
    """Buffers judged samples, and commits them every 4,096 rows or 10 seconds, and on exit.

    A new verdict replaces a stored one that has the outcome `replaces`.
    """

    def __init__(self, folder: Path, replaces: Outcome = Outcome.INFRA_ERROR) -> None:
        self._folder = folder
        # `add` buffers in `_rows`, and `add_tables` in `_tables`. Both are keyed by the kind of
        # shard, SAMPLES or VERDICTS, which is also the name of its subfolder.
        self._rows: dict[str, list[dict[str, Any]]] = {kind: [] for kind in _SCHEMAS}
        self._tables: dict[str, list[pa.Table]] = {kind: [] for kind in _SCHEMAS}
        self._num_pending = 0  # The number of uncommitted samples in `_rows` and `_tables`.
        self._last_commit = time.monotonic()
        for name in (*_SCHEMAS, COMMITS):
            (folder / name).mkdir(parents=True, exist_ok=True)
        self._next_commit = _next_number(folder)
        self._replaceable = _shards_with(replaces, folder)
        # These hold the new verdicts of stored samples and the replayed episodes, by sample id.
        self._rejudged: dict[str, dict[str, Any]] = {}
        self._replayed: dict[str, dict[str, Any]] = {}
        self._lock = threading.RLock()
        self._closing = threading.Event()
        self._clock = threading.Thread(target=self._commit_on_timer, daemon=True)
        self._failure: Exception | None = None

    def add(self, sample: dict[str, Any], verdict: dict[str, Any]) -> None:
        """Adds one sample and its verdict. They reach the disk with the next commit."""
        with self._lock:
            self._raise_background_failure()
            if sample["sample_id"] in self._replaceable:
                self._rejudged[sample["sample_id"]] = verdict
                # Only a replayed episode has an `end_reason`. A sample that was merely judged again
                # has none, and its stored row is kept.
                if sample.get("end_reason"):
                    self._replayed[sample["sample_id"]] = sample
            else:
                self._rows[SAMPLES].append(sample)
                self._rows[VERDICTS].append(verdict)
                self._num_pending += 1
            if self._num_pending + len(self._rejudged) >= COMMIT_ROWS:
                self.commit()

    def add_tables(self, samples: pa.Table, verdicts: pa.Table) -> None:
        """Adds tables of samples and their verdicts. None of the samples may be stored already."""
        with self._lock:
            self._raise_background_failure()
            for kind, table in ((SAMPLES, samples), (VERDICTS, verdicts)):
                self._tables[kind].append(table.cast(_SCHEMAS[kind]))
            self._num_pending += samples.num_rows
            if self._num_pending >= COMMIT_ROWS:
                self.commit()

    def _raise_background_failure(self) -> None:
        """Raises the error of a failed background commit, if there was one."""
        if self._failure is not None:
            try:
                raise self._failure
            finally:
                self._failure = None  # A stored exception would keep the callers' frames alive.

    def _commit_on_timer(self) -> None:
        """Commits on a timer in a background thread, because minutes may pass between samples.

        If a commit fails, the next `add` raises the error. The final commit also raises it if the
        cause persists.
        """
        # The interval counts from the end of a commit, so that slow storage gets a pause.
        ended = self._last_commit
        while not self._closing.wait(_POLL_SECONDS):
            with self._lock:
                waited = time.monotonic() - max(ended, self._last_commit)
                if not (self._num_pending or self._rejudged) or waited < _COMMIT_SECONDS:
                    continue
                try:
                    self.commit()
                except Exception as error:
                    self._failure = error
                    return
                ended = time.monotonic()

    def commit(self) -> None:
        """Writes the shards of samples and verdicts, and then the manifest that makes them
        valid."""
        with self._lock:
            now = time.monotonic()
            if self._num_pending:
                tables = {
                    kind: pa.concat_tables(
                        [*self._tables[kind], pa.Table.from_pylist(rows, schema=_SCHEMAS[kind])]
                    )
                    for kind, rows in self._rows.items()
                }
                _write_commit(self._folder, self._next_commit, tables, now - self._last_commit)
                self._next_commit += 1
                self._num_pending = 0
                for buffer in (*self._rows.values(), *self._tables.values()):
                    buffer.clear()
            if self._rejudged:
                # Samples are replaced before verdicts. If the process is killed in between, the
                # samples still count as lost and are judged again.
                self._replace(SAMPLES, self._replayed)
                self._replace(VERDICTS, self._rejudged)
            self._last_commit = now

    def _replace(self, kind: str, rows: dict[str, dict[str, Any]]) -> None:
        """Replaces committed rows by rewriting their shards. The row counts stay the same."""
        shards = {self._folder / kind / self._replaceable[sample_id].name for sample_id in rows}
        for shard in sorted(shards):
            before = read_table(shard, _SCHEMAS[kind].names).to_pylist()
            after = [rows.get(row["sample_id"], row) for row in before]
            _write(shard, pa.Table.from_pylist(after, schema=_SCHEMAS[kind]))
        rows.clear()

    def __enter__(self) -> Self:
        self._clock.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._closing.set()
        self._clock.join()
        self.commit()


def read_judged(folder: Path) -> Iterator[Judged]:
    """Yields every committed sample with its verdict, in commit order."""
    for commit in committed(folder):
        samples = read_table(commit.file(), SAMPLE)
        verdicts = read_table(commit.file(VERDICTS), VERDICT_SCHEMA.names)
        if not samples.num_rows == verdicts.num_rows == commit.rows:
            raise InfraError(
                f"{commit.manifest}: lists {commit.rows} rows, but its Parquet files hold "
                f"{samples.num_rows} samples and {verdicts.num_rows} verdicts; the files are "
                "corrupt, so restore them from a backup, or start again with --fresh"
            )
        yield from map(Judged, samples.to_pylist(), verdicts.to_pylist())


def in_order(judged: Iterable[Judged]) -> Iterator[Judged]:
    """Yields the rows in the order of their samples' `index`, starting at 0.

    Only rows that arrive early are kept in memory. Their number is about the number of samples that
    were judged while the slowest sample was running.
    """
    early: dict[int, Judged] = {}
    next_index = 0
    for row in judged:
        early[row.sample["index"]] = row
        while next_index in early:
            yield early.pop(next_index)
            next_index += 1
    if early:
        raise InfraError(
            "the output cannot be written, because some samples have no saved verdict (the first "
            f"has index {next_index}); repeat the command to resume and judge them"
        )


def committed_ids(folder: Path) -> set[str]:
    """Returns the ids of all committed samples in `folder`."""
    return {
        sample_id for shard in sample_shards(folder) for (sample_id,) in _values(shard, "sample_id")
    }


def committed_keys(folder: Path) -> Iterator[tuple[str, int]]:
    """Yields the problem id and index of each committed sample in `folder`.

    Episodes that ended in an infrastructure error are left out (see `unplayed_ids`).
    """
    for shard in sample_shards(folder):
        rows = _values(shard, "problem_id", "index", "end_reason")
        for problem_id, index, end_reason in rows:
            if end_reason != EndReason.INFRA_ERROR:
                yield problem_id, index


def sampled_by(folder: Path) -> str | None:
    """Returns the digest of the policy that generated the first readable sample in `folder`."""
    for commit in list_commits(folder).commits:
        with suppress(InfraError):  # A corrupt commit is archived when sampling resumes.
            return next(policy for (policy,) in _values(commit.file(), "policy"))
    return None


def generated_tokens(folder: Path) -> int:
    """Returns the number of tokens that were generated for the committed samples in `folder`."""
    shards = sample_shards(folder)
    return sum(tokens for shard in shards for (tokens,) in _values(shard, "num_tokens"))


def lost_ids(folder: Path) -> set[str]:
    """Returns the ids of the committed samples whose verdict is an infrastructure error."""
    return set(_shards_with(Outcome.INFRA_ERROR, folder))


def unplayed_ids(folder: Path) -> set[str]:
    """Returns the ids of episodes that ended in an infrastructure error, with nothing to judge."""
    unplayed = set()
    for shard in sample_shards(folder):
        for sample_id, end_reason in _values(shard, "sample_id", "end_reason"):
            if end_reason == EndReason.INFRA_ERROR:
                unplayed.add(sample_id)
    return unplayed


def _shards_with(wanted: Outcome, folder: Path) -> dict[str, Path]:
    """Maps the id of each sample with this outcome to its verdict shard."""
    found: dict[str, Path] = {}
    for commit in committed(folder):
        shard = commit.file(VERDICTS)
        rows = _values(shard, "sample_id", "outcome", "raw_outcome")
        for sample_id, outcome, raw_outcome in rows:
            if wanted in (outcome, raw_outcome):
                found[sample_id] = shard
    return found


def _values(shard: Path, *columns: str) -> Iterator[tuple[Any, ...]]:
    """Yields each row of `shard` as a tuple of the given columns."""
    for batch in read_batches(shard, columns):
        yield from zip(*(column.to_pylist() for column in batch.columns), strict=True)


def is_lost(verdict: dict[str, Any]) -> bool:
    """Returns whether the verdict's `outcome` or `raw_outcome` is an infrastructure error.

    `outcome` is for the code that was extracted from the completion. `raw_outcome` is for the whole
    completion, if that was judged as well.
    """
    return Outcome.INFRA_ERROR in (verdict["outcome"], verdict.get("raw_outcome"))


def working_seconds(folder: Path) -> float:
    """Returns the wall-clock seconds spent on generating and judging the committed samples.

    The sum covers all attempts of the run, but not uncommitted samples or engine start-up.
    Unreadable manifests are skipped, because the samples of a finished cycle are never generated
    again.
    """
    return sum(commit.seconds for commit in list_commits(folder).commits)


def stored_restarts(folder: Path) -> int:
    """Returns how often inference engines were restarted while they generated the samples in
    `folder`, or 0 if that is unknown."""
    with suppress(OSError, ValueError):
        return int((folder / ENGINE_RESTARTS).read_text())
    return 0


def sample_shards(folder: Path) -> list[Path]:
    """Returns the committed shards of samples in `folder`, in commit order."""
    return [commit.file() for commit in committed(folder)]


def archive_corrupt(folder: Path) -> list[Path]:
    """Adds the suffix `.torn` to the files of corrupt commits, and returns their manifests' paths.

    The samples of these commits are then treated as if they had never been generated.
    """
    corrupt = [path for path in manifests(folder) if not _is_intact(path)]
    for path in corrupt:
        # The manifest is renamed first, which invalidates its shards at once.
        rename_if_remote(path, path.rename(path.with_name(path.name + CORRUPT)))
        for kind in _SCHEMAS:
            for shard in sorted((folder / kind).glob("*.parquet")):
                if _SHARD_NAME.fullmatch(shard.name) and _commit_number(shard.name) == path.stem:
                    rename_if_remote(shard, shard.rename(shard.with_name(shard.name + CORRUPT)))
    return corrupt


def _is_intact(manifest: Path) -> bool:
    """Returns whether a commit can be read in full. Raises InfraError for a temporary failure."""
    try:
        commit = read_commit(manifest)
        for kind, schema in _SCHEMAS.items():
            shard = commit.file(kind)
            with reading(shard):
                table = read_table(shard, schema.names)
                # Full validation also checks the text columns, because old files have no checksums.
                table.validate(full=True)
            if table.num_rows != commit.rows:
                return False
        return True
    except InfraError as error:
        if not is_permanent_read_error(error):
            raise
        return False


def compact(folder: Path, least: int = 16) -> None:
    """Merges each sequence of at least `least` small commits, and deletes uncommitted shards.

    Slow sampling and frequent restarts produce many small commits. Merging does not change any row.
    Do not call this while a ShardWriter is open, because a writer creates shards before their
    manifest.
    """
    sequence: list[Commit] = []
    for commit in committed(folder):
        # A sequence ends when the next commit would make it larger than one full commit.
        if sum(each.rows for each in sequence) + commit.rows > COMMIT_ROWS:
            if len(sequence) >= least:
                _merge(folder, sequence)
            sequence = []
        sequence.append(commit)
    if len(sequence) >= least:
        _merge(folder, sequence)
    _delete_unused_files(folder)


def _delete_unused_files(folder: Path) -> None:
    """Deletes the manifests of merged commits, and the shards that have no manifest."""
    # `committed` leaves out the commits that a merge has replaced. Their manifests are deleted.
    current = {commit.manifest for commit in committed(folder)}
    for path in manifests(folder):
        if path not in current:
            path.unlink()
            delete_if_remote(path)
    committed_numbers = {_commit_number(path.name) for path in manifests(folder, corrupt=True)}
    for kind in _SCHEMAS:
        for shard in (folder / kind).glob("*.parquet*"):
            if not _SHARD_NAME.fullmatch(shard.name):
                continue  # A file with another name is not a shard, and is never deleted.
            if shard.suffix == ".tmp" or _commit_number(shard.name) not in committed_numbers:
                shard.unlink(missing_ok=True)
                delete_if_remote(shard)


def _merge(folder: Path, commits: Sequence[Commit]) -> None:
    """Merges `commits` into a new commit, which replaces them once its manifest is written."""
    tables = {
        kind: pa.concat_tables([read_table(commit.file(kind), schema.names) for commit in commits])
        for kind, schema in _SCHEMAS.items()
    }
    seconds = sum(each.seconds for each in commits)
    replaces = [_commit_number(c.shard) for c in commits]
    _write_commit(folder, _next_number(folder), tables, seconds, replaces=replaces)


def _write_commit(
    folder: Path, number: int, tables: dict[str, pa.Table], seconds: float, **extra: list[str]
) -> None:
    """Writes the shards in `tables`, and then their manifest, with `extra` as further fields.
    `seconds` is the time that it took to generate and judge these samples."""
    # Object storage cannot fully lock out a second writer, so shard names there include a tag that
    # is unique to this process, as in `000012-1f0c22ab.parquet`.
    shard = f"{number:06d}{tag_of(folder)}.parquet"
    for kind, table in tables.items():
        _write(folder / kind / shard, table)
    rows = tables[SAMPLES].num_rows
    values = {"shard": shard, "rows": rows, "seconds": round(seconds, 3), **extra}
    write_atomic(folder / COMMITS / f"{number:06d}.json", json.dumps(values) + "\n")


def _next_number(folder: Path) -> int:
    """Returns the number of the next commit. Numbers are never reused."""
    numbers = (int(_commit_number(path.name)) for path in manifests(folder, corrupt=True))
    return 1 + max(numbers, default=0)


def _commit_number(file_name: str) -> str:
    """Returns the commit number in a file's name: `000012` for `000012-1f0c22ab.parquet`."""
    return file_name.partition(".")[0].partition("-")[0]


def _write(path: Path, table: pa.Table) -> None:
    with atomic_run_file(path) as file:
        pq.write_table(
            table,
            file,
            compression="zstd",
            write_page_checksum=True,
            # Log-probabilities rarely repeat, so dictionary encoding would make them 50% larger.
            use_dictionary=[name for name in _leaves(table) if not name.startswith("logprobs")],
            use_byte_stream_split=["logprobs.list.element"],
        )


def _leaves(table: pa.Table) -> Iterator[str]:
    """Yields the table's column names in the form that Parquet uses for leaf columns."""
    for field in table.schema:
        yield f"{field.name}.list.element" if pa.types.is_list(field.type) else field.name
