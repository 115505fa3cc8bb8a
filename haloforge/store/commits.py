"""Reads the manifests in a `commits` folder, which list the valid shards of samples and
verdicts.

Samples and their verdicts are written as two shards of the same name. They count as stored, or
committed, only once a numbered JSON manifest names them, so a crash cannot leave half-written data
in use. Compaction merges small commits into a new one, whose manifest lists the commits that it
replaces.
"""

import json
import os
import re
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InfraError
from haloforge.store.layout import COMMITS, CORRUPT, SAMPLES
from haloforge.store.reader import GoneError, reading

# Matches a manifest's name, such as `000012.json`, or `000012.json.torn` if it is corrupt.
_MANIFEST_NAME = re.compile(rf"\d{{6,}}\.json({re.escape(CORRUPT)})?")


class Commit(NamedTuple):
    """The content of a manifest, which commits one shard of samples and one shard of verdicts."""

    manifest: Path
    shard: str
    """The file name that both shards have."""
    rows: int
    """The number of rows in each of the two shards."""
    seconds: float = 0.0
    """The wall-clock seconds spent on generating and judging the commit's samples."""
    replaces: tuple[str, ...] = ()
    """The numbers of earlier commits that were merged into this commit, and are no longer valid."""
    stamp: tuple[int, ...] = ()
    """A value that changes whenever the manifest file changes."""

    def file(self, kind: str = SAMPLES) -> Path:
        """Returns the path of one of the commit's shards. `kind` is SAMPLES or VERDICTS."""
        return self.manifest.parents[1] / kind / self.shard


class Listing(NamedTuple):
    """The result of listing the commits of a folder."""

    commits: list[Commit]
    """The valid commits, in order."""
    faults: list[str]
    """The error messages for manifests that could not be read."""
    gone: bool
    """Whether a manifest was deleted during the listing, as when commits are merged. If so, the
    listing may be incomplete and should be repeated."""


def list_commits(folder: Path, known: dict[Path, Commit] | None = None) -> Listing:
    """Returns the readable commits in `folder`, along with the errors for unreadable manifests.

    `known` is a cache of parsed manifests. A manifest changes only if its run starts over.
    """
    known = {} if known is None else known
    commits = []
    faults = []
    gone = False
    try:
        paths = manifests(folder)
    except InfraError as error:
        return Listing(commits=[], faults=[str(error)], gone=False)
    for path in paths:
        try:
            known[path] = read_commit(path, known.get(path))
            commits.append(known[path])
        except GoneError:
            gone = True
        except InfraError as error:
            faults.append(str(error))
    return Listing(_without_replaced(commits), faults, gone)


def committed(folder: Path) -> list[Commit]:
    """Returns the valid commits in `folder`, in order. Raises InfraError if a manifest cannot be
    read."""
    return _without_replaced([read_commit(path) for path in manifests(folder)])


def _without_replaced(commits: list[Commit]) -> list[Commit]:
    """Returns the commits that have not been merged into a later commit."""
    replaced = {number for commit in commits for number in commit.replaces}
    return [commit for commit in commits if commit.manifest.stem not in replaced]


def read_commit(path: Path, known: Commit | None = None) -> Commit:
    """Reads the manifest `path`, or returns the cached commit `known` if the file is unchanged.

    Raises InfraError if the file cannot be read, and GoneError if it is missing.
    """
    with reading(path):
        stamp = stamp_of(path)
        if known is not None and known.stamp == stamp:
            return known
        values = json.loads(path.read_text("utf-8"))
        shard = str(values["shard"])
        if "/" in shard:
            raise ValueError(
                "it is corrupt or was edited, since 'shard' must be a plain file name; restore it "
                "from a backup, or start the run again with --fresh"
            )
        replaces = tuple(map(str, values.get("replaces") or ()))
        seconds = float(values.get("seconds", 0.0))
        return Commit(path, shard, int(values["rows"]), seconds, replaces, stamp)


def manifests(folder: Path, corrupt: bool = False) -> list[Path]:
    """Returns the paths of the manifests in `folder` in order, including superseded manifests.

    If `corrupt` is set, manifests that were archived as corrupt are included too.
    """
    commits = folder / COMMITS
    try:
        with reading(commits), os.scandir(commits) as entries:
            names = sorted(each.name for each in entries if _MANIFEST_NAME.fullmatch(each.name))
    except GoneError:
        return []
    return [commits / name for name in names if corrupt or not name.endswith(CORRUPT)]


def stamp_of(*paths: Path) -> tuple[int, ...]:
    """Returns a value that changes whenever one of the files is replaced.

    Raises InfraError if a file cannot be accessed, and GoneError if it is missing.
    """
    stamp: tuple[int, ...] = ()
    for path in paths:
        with reading(path):
            status = path.stat()
            stamp += (status.st_mtime_ns, status.st_size, status.st_ino)
    return stamp
