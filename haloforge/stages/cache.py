"""Lists haloforge's caches on this machine, and deletes entries that can be recreated."""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

from haloforge.sandbox.mirrors import MIRRORS
from haloforge.store.cache import cache_folder, locked_for_pruning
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
    """A cached file or folder."""

    kind: str
    path: Path
    bytes: int
    prunable: bool
    """Whether `prune_cache` may delete the entry, because it can be recreated."""
    unused_days: float | None = None
    """The number of days since the entry was last used, or None if its use is not recorded."""


def list_cache() -> list[CacheEntry]:
    """Returns the snapshots, toolchain mirrors and all other cache entries, largest first."""
    others = (
        CacheEntry("other", path, _size(path), prunable=False)
        for path in cache_folder().absolute().glob("*")
        if path != snapshots_folder() and not path.is_symlink()
    )
    return sorted(
        [*_snapshots(), *_shared_entries(), *_mirrors(), *others], key=lambda entry: -entry.bytes
    )


def prune_cache(older_than_days: float, dry_run: bool = False) -> list[CacheEntry]:
    """Deletes all toolchain mirrors, and the snapshots unused for `older_than_days` days.

    Returns the deleted entries. Raises ResourceError, and deletes nothing, if a process is using
    the snapshots or mirrors.
    """
    with ExitStack() as locks:
        for folder in (snapshots_folder(), MIRRORS):
            # This lock fails if a run is using the folder, and keeps new runs out.
            if os.access(folder, os.W_OK) and not dry_run:
                locks.enter_context(locked_for_pruning(folder))
        stale = [
            entry
            for entry in (*_snapshots(), *_mirrors())
            if entry.prunable
            and (entry.unused_days is None or entry.unused_days >= older_than_days)
        ]
        if not dry_run:
            for entry in stale:
                _delete(entry.path)
        freed = _prune_shared(older_than_days, dry_run)
    if freed:
        stale.append(CacheEntry("shared", shared_folder(), freed, prunable=True))
    return stale


def _delete(path: Path) -> None:
    """Deletes a snapshot or mirror, and the marker file that records its last use."""
    # The folder is renamed first, so that an interruption cannot leave a partial snapshot in use.
    renamed = path.rename(path.with_name(f"{uuid4().hex}.tmp"))
    shutil.rmtree(renamed)
    use_marker(path).unlink(missing_ok=True)


def _shared_entries() -> Iterator[CacheEntry]:
    """Yields one entry for the source files and bytecode that snapshots share by hard links."""
    size = 0
    for path in shared_folder().glob("*"):
        with suppress(FileNotFoundError):
            size += path.stat().st_size
    if size:
        yield CacheEntry("shared", shared_folder(), size, prunable=True)


def _prune_shared(older_than_days: float, dry_run: bool) -> int:
    """Deletes the old shared files that no snapshot links to, and returns their size in bytes."""
    freed = 0
    limit = time.time() - older_than_days * _DAY_S
    for path in shared_folder().glob("*"):
        status = path.stat()
        has_other_links = status.st_nlink != 1
        if not has_other_links and status.st_mtime <= limit:
            freed += status.st_size
            if not dry_run:
                path.unlink()
    return freed


def _snapshots() -> Iterator[CacheEntry]:
    """Yields an entry for each snapshot.

    Python installations and named environments are not prunable, because restoring them would need
    a package registry.
    """
    named_environments = {*environments().values()}
    for kind in (PROJECTS, DATABASES, ENVIRONMENTS, PYTHONS, BUILDS):
        for path in _folders_in(snapshots_folder() / kind):
            if is_snapshot(str(path)):
                last_used = max(
                    each.stat().st_mtime for each in (path, use_marker(path)) if each.exists()
                )
                yield CacheEntry(
                    kind=kind.removesuffix("s"),
                    path=path,
                    bytes=_size(path),
                    prunable=kind != PYTHONS and path.resolve() not in named_environments,
                    unused_days=round(max(0.0, time.time() - last_used) / _DAY_S, 2),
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
    """Returns the bytes that deleting `path` would free. Files with other hard links free none."""
    total = 0
    below = (Path(folder, name) for folder, _, names in os.walk(path) for name in names)
    files = below if path.is_dir() else [path]
    for file in files:
        with suppress(FileNotFoundError):  # A run may be deleting the file.
            status = file.lstat()
            total += status.st_size if status.st_nlink == 1 else 0
    return total
