"""Lists what haloforge has cached on this machine, and deletes what it can make again."""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

from haloforge.sandbox.mirrors import MIRRORS
from haloforge.store.cache import cache_folder, unused
from haloforge.verify.storage.shared_files import shared_folder
from haloforge.verify.storage.snapshots import (
    BUILDS,
    DATABASES,
    ENVIRONMENTS,
    PROJECTS,
    PYTHONS,
    environments,
    is_snapshot,
    snapshots_folder,
    use_marker,
)

_DAY_S = 86_400


@dataclass(frozen=True)
class CacheEntry:
    """A file or folder. `unused_days` is None if its use is not recorded."""

    kind: str
    path: Path
    bytes: int
    prunable: bool
    unused_days: float | None = None


def list_cache() -> list[CacheEntry]:
    """Snapshots, toolchain mirrors and all else in the cache folder, the largest first."""
    others = (
        CacheEntry("other", path, _size(path), prunable=False)
        for path in cache_folder().absolute().glob("*")
        if path != snapshots_folder() and not path.is_symlink()
    )
    return sorted([*_snapshots(), *_shared(), *_mirrors(), *others], key=lambda entry: -entry.bytes)


def prune_cache(older_than_days: float, dry_run: bool = False) -> list[CacheEntry]:
    """Deletes the mirrors and the snapshots that were not used for that long, and returns them.
    Raises ResourceError, and deletes nothing, if a process is using any."""
    with ExitStack() as locks:
        for folder in (snapshots_folder(), MIRRORS):
            if os.access(folder, os.W_OK) and not dry_run:
                locks.enter_context(unused(folder))
        stale = [
            entry
            for entry in (*_snapshots(), *_mirrors())
            if entry.prunable
            and (entry.unused_days is None or entry.unused_days >= older_than_days)
        ]
        for entry in () if dry_run else stale:
            # It is renamed first, so that an interruption leaves no incomplete snapshot in use.
            shutil.rmtree(entry.path.rename(entry.path.with_name(f"{uuid4().hex}.tmp")))
            use_marker(entry.path).unlink(missing_ok=True)
        freed = _prune_shared(older_than_days, dry_run)
    return stale + [CacheEntry("shared", shared_folder(), freed, prunable=True)] * bool(freed)


def _shared() -> Iterator[CacheEntry]:
    """The files of commits and their byte code, which count for no single snapshot."""
    size = 0
    for path in shared_folder().glob("*"):
        with suppress(FileNotFoundError):
            size += path.stat().st_size
    if size:
        yield CacheEntry("shared", shared_folder(), size, prunable=True)


def _prune_shared(older_than_days: float, dry_run: bool) -> int:
    """Deletes the old shared files that no snapshot has, and returns their size."""
    freed, limit = 0, time.time() - older_than_days * _DAY_S
    for path in shared_folder().glob("*"):
        if (status := path.stat()).st_nlink == 1 and status.st_mtime <= limit:
            freed += status.st_size
            if not dry_run:
                path.unlink()
    return freed


def _snapshots() -> Iterator[CacheEntry]:
    """Pythons and environments that have a name stay, since only registries could restore them."""
    named = {*environments().values()}
    for kind in (PROJECTS, DATABASES, ENVIRONMENTS, PYTHONS, BUILDS):
        for path in _folders_in(snapshots_folder() / kind):
            if is_snapshot(str(path)):
                used = max(
                    each.stat().st_mtime for each in (path, use_marker(path)) if each.exists()
                )
                yield CacheEntry(
                    kind=kind.removesuffix("s"),
                    path=path,
                    bytes=_size(path),
                    prunable=kind != PYTHONS and path.resolve() not in named,
                    unused_days=round(max(0.0, time.time() - used) / _DAY_S, 2),
                )
            elif path.suffix == ".tmp":
                yield CacheEntry("incomplete", path, _size(path), prunable=True)


def _mirrors() -> Iterator[CacheEntry]:
    for path in _folders_in(MIRRORS):
        yield CacheEntry("mirror", path, _size(path), prunable=True)


def _folders_in(folder: Path) -> list[Path]:
    paths = sorted(folder.iterdir()) if os.access(folder, os.R_OK) else []
    return [path for path in paths if path.is_dir() and not path.is_symlink()]


def _size(path: Path) -> int:
    """The bytes that deleting `path` would free, which leaves out files with other hard links."""
    total = 0
    below = (Path(folder, name) for folder, _, names in os.walk(path) for name in names)
    for file in below if path.is_dir() else [path]:
        with suppress(FileNotFoundError):  # a run may be deleting it
            status = file.lstat()
            total += status.st_size if status.st_nlink == 1 else 0
    return total
