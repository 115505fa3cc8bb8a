"""Files that many snapshots have are stored once, named by their content, and hard-linked."""

import hashlib
import os
import shutil
from pathlib import Path

from haloforge.store.cache import cache_folder


def shared_folder() -> Path:
    return cache_folder().absolute() / "snapshots" / "shared"


def blob_id(content: bytes) -> str:
    """The name that Git gives to this content, so that known files need not be read from Git."""
    return hashlib.sha1(b"blob %d\0%b" % (len(content), content), usedforsecurity=False).hexdigest()


def store(path: Path, content: bytes) -> None:
    """Writes a file in the shared folder, which other processes see whole or not at all."""
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_name(f"{path.name}.{os.urandom(8).hex()}")
    partial.write_bytes(content)
    partial.replace(path)


def link(shared: Path, path: Path) -> None:
    try:
        path.hardlink_to(shared)
    except OSError:  # the file system has no hard links, or this file has too many
        shutil.copyfile(shared, path)


def share_files(folder: Path) -> None:
    """Replaces each file below `folder` by a link to the shared one."""
    top = shared_folder()
    for path in [*folder.rglob("*")]:
        if path.is_file() and not path.is_symlink():
            content = path.read_bytes()
            if not (shared := top / blob_id(content)).exists():
                store(shared, content)
            path.unlink()
            link(shared, path)
