"""The folder for this user's files that any run may use again."""

import fcntl
import functools
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from errno import EEXIST, ENOTEMPTY
from pathlib import Path

from haloforge.errors import ResourceError
from haloforge.store.lock import NO_LOCKS

_IN_USE = ".in-use"


def cache_folder() -> Path:
    """`HALOFORGE_CACHE`, or `haloforge` in the user's cache folder."""
    if given := os.environ.get("HALOFORGE_CACHE"):
        return Path(given)
    return Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "haloforge"


@contextmanager
def making(folder: Path) -> Iterator[Path]:
    """Lets one process of this machine at a time create `folder`, and clears what killed ones left.

    Yields a path beside it to create first, and to rename to `folder` at the end. Without locks in
    the file system several may do so; the first to finish creates it."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    own = folder.with_name(f"{folder.name}.{os.getpid()}.tmp")
    with folder.with_name(f"{folder.name}.lock").open("w") as handle:
        try:
            fcntl.flock(handle, fcntl.LOCK_EX)
        except OSError as error:
            if error.errno not in NO_LOCKS:
                raise
        else:
            for partial in folder.parent.glob(f"{folder.name}.*.tmp"):
                shutil.rmtree(partial)
        try:
            yield own
        except OSError as error:
            if error.errno not in (ENOTEMPTY, EEXIST) or not folder.is_dir():
                raise
            shutil.rmtree(own)


@functools.cache
def keep_in_use(folder: Path) -> None:
    """Keeps `halo-forge cache prune` out of `folder` until this process ends."""
    with suppress(OSError):  # it is read-only, or its file system has no locks
        folder.mkdir(parents=True, exist_ok=True)
        fcntl.flock(os.open(folder / _IN_USE, os.O_RDWR | os.O_CREAT, 0o666), fcntl.LOCK_SH)


@contextmanager
def unused(folder: Path) -> Iterator[None]:
    """Makes other processes wait in `keep_in_use`. Raises ResourceError if one is past it."""
    with (folder / _IN_USE).open("a") as handle:
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise ResourceError(f"{folder} is in use; prune it when no run is active") from None
        except OSError as error:
            if error.errno not in NO_LOCKS:
                raise
        yield
