"""The manifests in a folder's `commits`: which shards of samples and verdicts count."""

import json
import os
import re
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InfraError
from haloforge.store.layout import COMMITS, CORRUPT, SAMPLES
from haloforge.store.reader import GoneError, reading

_MANIFEST = re.compile(rf"\d{{6,}}\.json({re.escape(CORRUPT)})?")


class Commit(NamedTuple):
    """A manifest with the name of its shards and the number of their rows. `replaces` are the
    numbers of other commits that no longer count; `stamp` changes when the manifest does."""

    manifest: Path
    shard: str
    rows: int
    seconds: float = 0.0
    replaces: tuple[str, ...] = ()
    stamp: tuple[int, ...] = ()

    def file(self, kind: str = SAMPLES) -> Path:
        """Its shard of SAMPLES or of VERDICTS."""
        return self.manifest.parents[1] / kind / self.shard


class Listing(NamedTuple):
    """The commits of a folder that count, in their order, and the errors of unreadable manifests.
    `gone` says that a manifest was deleted meanwhile, as `compact` does: list again."""

    commits: list[Commit]
    faults: list[str]
    gone: bool


def list_commits(folder: Path, known: dict[Path, Commit] | None = None) -> Listing:
    """The commits in `folder` that can be read. `known` caches manifests, which change only where a
    run begins anew."""
    known = {} if known is None else known
    commits, faults, gone = [], [], False
    try:
        paths = manifests(folder)
    except InfraError as error:
        return Listing([], [str(error)], False)
    for path in paths:
        try:
            known[path] = read_commit(path, known.get(path))
            commits.append(known[path])
        except GoneError:
            gone = True
        except InfraError as error:
            faults.append(str(error))
    return Listing(_current(commits), faults, gone)


def committed(folder: Path) -> list[Commit]:
    """The commits in `folder` that count, in their order. Raises InfraError where a manifest cannot
    be read."""
    return _current([read_commit(path) for path in manifests(folder)])


def _current(commits: list[Commit]) -> list[Commit]:
    replaced = {number for commit in commits for number in commit.replaces}
    return [commit for commit in commits if commit.manifest.stem not in replaced]


def read_commit(path: Path, known: Commit | None = None) -> Commit:
    """The commit of the manifest `path`: `known` unless the file has changed since. Raises as
    `reading` does."""
    with reading(path):
        stamp = stamp_of(path)
        if known is not None and known.stamp == stamp:
            return known
        values = json.loads(path.read_text("utf-8"))
        shard = str(values["shard"])
        if "/" in shard:
            raise ValueError(f"its shard '{shard}' is not a file name")
        replaces = tuple(map(str, values.get("replaces") or ()))
        seconds = float(values.get("seconds", 0.0))
        return Commit(path, shard, int(values["rows"]), seconds, replaces, stamp)


def manifests(folder: Path, corrupt: bool = False) -> list[Path]:
    """The manifests in `folder`, in their order, including replaced ones; with `corrupt` also
    those that were archived."""
    commits = folder / COMMITS
    try:
        with reading(commits), os.scandir(commits) as entries:
            names = sorted(each.name for each in entries if _MANIFEST.fullmatch(each.name))
    except GoneError:
        return []
    return [commits / name for name in names if corrupt or not name.endswith(CORRUPT)]


def stamp_of(*paths: Path) -> tuple[int, ...]:
    """Changes when one of these files is replaced. Raises as `reading` does."""
    stamp: tuple[int, ...] = ()
    for path in paths:
        with reading(path):
            status = path.stat()
            stamp += (status.st_mtime_ns, status.st_size, status.st_ino)
    return stamp
