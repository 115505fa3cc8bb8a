"""Finds the folders of judged samples in a run: cycles, evaluations and benchmarks.

A shard is committed once a manifest in the subfolder `commits` lists it, so that
subfolder marks a folder of samples.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InputError
from haloforge.store import layout
from haloforge.store.commits import Commit, Listing, list_commits
from haloforge.store.layout import CORRUPT, EVAL, START_EVAL, CycleFolder, attempt_of, cycle_of

# The values of `Source.kind`. `layout.SAMPLES`, in contrast, is the name of a folder of shards.
SAMPLES = "samples"
EVALUATION = "evaluation"
BENCHMARK = "benchmark"
_SHARD_FOLDERS = {layout.SAMPLES, layout.VERDICTS, layout.COMMITS}
# Matches the names of folders whose samples are never shown.
_IGNORED = re.compile(
    r"^\."  # A hidden folder.
    r"|\.old-\d+$"  # An archived run, such as `raft.old-1`.
    r"|\.tmp$|\.work$"  # A temporary folder.
)
_NOT_SEARCHED = re.compile(r"_final$|^(?:tensorboard|logs|checkpoints)$")
"""Matches the folders of adapters, logs and checkpoints, which are not searched for samples. Such a
folder is still used if it has committed samples itself, because a benchmark may have any name."""
_MAX_DEPTH = 6
# Either of these files marks a run's folder, even before it has samples.
_RUN_FILES = (layout.IDENTITY, layout.CONFIG)


@dataclass(frozen=True)
class Source:
    """A folder with committed samples."""

    key: str
    """The folder's path relative to the run's folder."""
    folder: Path
    kind: str
    """What the folder holds: `samples` for a cycle's samples, `attempt 2` (and so on) for their
    repairs, `evaluation`, or the name of a benchmark. For a RAFT run other than the main one, it
    begins with that run's folder and a slash."""
    cycle: int | None
    """The cycle's number. It is 0 for the starting policy's evaluation, and None for a
    benchmark."""

    @property
    def title(self) -> str:
        """The name under which the source is displayed."""
        if self.cycle is None:
            return self.kind
        run, _, what = self.kind.rpartition("/")
        cycle = f"cycle {self.cycle}" if self.cycle else "start"
        prefix = f"{run}: " if run else ""
        suffix = "" if what == SAMPLES else f", {what}"
        return prefix + cycle + suffix

    @property
    def is_cycle(self) -> bool:
        """Whether the folder holds a cycle's samples, which may be trained on."""
        what = self.kind.rpartition("/")[2]
        return what == SAMPLES or what.startswith("attempt ")

    @property
    def first(self) -> Path:
        """The folder of the first attempts. It differs from `folder` only for repair attempts."""
        return self.folder.parent if attempt_of(self.folder) > 1 else self.folder


def find_sources(run: Path, faults: list[str] | None = None) -> list[Source]:
    """Returns the folders of samples in `run`, in display order.

    Errors about unreadable folders are appended to `faults`. The result may be empty for a new run.
    Raises InputError if `run` cannot be read or is not a run's folder.
    """
    try:
        if not run.is_dir():
            raise InputError(f"{run}: not a folder; expected the output folder of a run")
        os.scandir(run).close()
        folders = list(_folders(run, depth=0, faults=[] if faults is None else faults))
        run_files_exist = (
            (part / name).exists() for name in _RUN_FILES for part in (run, *run.glob("*"))
        )
        if not folders and not any(run_files_exist):
            raise InputError(
                f"{run}: holds no samples; expected the folder of a RAFT run, a pipeline or a "
                "benchmark"
            )
    except OSError as error:
        raise InputError(f"{run}: cannot be read ({error.strerror or error})") from error
    return sorted((_source(run, folder) for folder in folders), key=_order)


def commits(source: Source, known: dict[Path, Commit]) -> Listing:
    """Lists the commits of `source`. `known` is a cache of the manifests that were already read."""
    return list_commits(source.folder, known)


def natural_sort_key(text: str) -> list[tuple[int, str]]:
    """Returns a key for natural sorting, in which 10 comes after 9.

    The text is split into numbers and words. Each becomes a (number, word) pair, so that any two
    parts can be compared.
    """
    parts = re.split(r"(\d+)", text)
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in parts]


def _folders(folder: Path, depth: int, faults: list[str]) -> Iterator[Path]:
    """Yields each folder with committed samples, among `folder` and its descendants."""
    try:
        with os.scandir(folder) as entries:
            names = {entry.name for entry in entries if entry.is_dir(follow_symlinks=False)}
    except FileNotFoundError:  # The folder was deleted after it was listed.
        return
    except OSError as error:
        faults.append(f"{folder}: cannot be read ({error.strerror or error}); left out")
        return
    if layout.COMMITS in names:
        yield folder
    elif depth and _NOT_SEARCHED.search(folder.name):
        return
    if depth == _MAX_DEPTH:
        return
    if (folder / layout.IDENTITY).is_file():
        # A run's queue holds samples that were generated ahead of their cycle. Cycles copy them
        # from there, so the queue is skipped to avoid showing them twice.
        names.discard(layout.QUEUE)
    for name in sorted(names - _SHARD_FOLDERS):
        if not _IGNORED.search(name) and CORRUPT not in name:
            yield from _folders(folder / name, depth + 1, faults)


def _source(run: Path, folder: Path) -> Source:
    """Infers from a folder's path which cycle it belongs to, and what it holds. A folder that
    belongs to no cycle of `run` is a benchmark."""
    key = folder.relative_to(run).as_posix()
    attempt = attempt_of(folder)
    # Repairs and evaluations are subfolders of their cycle's folder.
    is_subfolder = attempt > 1 or folder.name == EVAL
    cycle = cycle_of(folder.parent if is_subfolder else folder)
    if folder.name == START_EVAL:  # The evaluation before any training counts as cycle 0.
        cycle = CycleFolder(folder.parent, 0)
    if cycle is None or not cycle.run.is_relative_to(run) or folder.is_relative_to(cycle.adapter):
        return Source(key, folder, BENCHMARK if key == "." else key, None)
    if attempt > 1:
        kind = f"attempt {attempt}"
    elif folder == cycle.evaluation:
        kind = EVALUATION
    else:
        kind = SAMPLES
    # The source's kind includes the RAFT run's folder, unless that is the main RAFT run.
    raft = cycle.run.relative_to(run).as_posix()
    return Source(key, folder, kind if raft in (".", "raft") else f"{raft}/{kind}", cycle.number)


class _SortKey(NamedTuple):
    is_benchmark: bool
    name: list[tuple[int, str]]
    """The natural sort key of the benchmark's name, or of the RAFT run's folder."""
    cycle: int = 0
    follows_samples: bool = False


def _order(source: Source) -> _SortKey:
    """Returns a sort key that orders sources by cycle, with a cycle's samples before its
    evaluation. Benchmarks come last."""
    run, _, what = source.kind.rpartition("/")
    if source.cycle is None:
        return _SortKey(is_benchmark=True, name=natural_sort_key(source.kind))
    return _SortKey(
        is_benchmark=False,
        name=natural_sort_key(run),
        cycle=source.cycle,
        follows_samples=what != SAMPLES,
    )
