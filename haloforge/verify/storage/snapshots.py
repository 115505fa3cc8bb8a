"""Snapshots: immutable copies of projects, databases and environments, named by their digests.

A run judges with the snapshots that it took at its start, so later edits do not affect it. A
problem stores only the path of its snapshot. A node that lacks the snapshot fetches it once from a
node that has it.
"""

import functools
import hashlib
import os
import re
import shutil
import stat
import sys
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from haloforge.console.names import abbreviated_list
from haloforge.errors import InputError, ResourceError
from haloforge.schema import digest, digest_of
from haloforge.store.cache import cache_folder, creating_cache_entry, keep_in_use
from haloforge.verify.storage.shared_files import share_files
from haloforge.verify.storage.trees import Tree

# The kinds of snapshot. Each kind has a folder of this name.
PROJECTS = "projects"
DATABASES = "databases"
ENVIRONMENTS = "environments"
PYTHONS = "pythons"
"""The folder of Python interpreters that haloforge has installed. Each is named by its version and
processor architecture."""
BUILDS = "builds"
"""The folder of build caches. Each machine makes these for itself."""
NAME = re.compile(r"\w[\w.-]*")
"""Matches a valid name for an environment of installed libraries, such as `django-4.2`."""
_SNAPSHOTS = "snapshots"
_KINDS = "|".join((PROJECTS, DATABASES, ENVIRONMENTS, PYTHONS, BUILDS))
# Matches the path of a snapshot, such as `/cache/snapshots/projects/0123456789abcdef`.
_PATH = re.compile(rf"/(?:.*/)?{_SNAPSHOTS}/({_KINDS})/[0-9a-f]{{16}}")


def is_snapshot(text: str) -> bool:
    """Returns whether `text` is the path of a snapshot, on this or any other machine."""
    return _PATH.fullmatch(text) is not None


def snapshot(kind: str, name: str, write: Callable[[Path], object]) -> Path:
    """Returns the folder of the snapshot of this `kind` whose digest is `name`. If the snapshot is
    missing, `write` is called to fill a new folder."""
    folder = snapshots_folder() / kind / name
    keep_in_use(snapshots_folder())  # This keeps the cache from being pruned meanwhile.
    if not folder.is_dir():
        with creating_cache_entry(folder) as partial:
            if not folder.is_dir():  # Another process may have made it while this one waited.
                partial.mkdir()
                write(partial)
                _open_to_sandboxes(partial)
                partial.rename(folder)
    _note_use(folder)
    return folder


def snapshots_folder() -> Path:
    return cache_folder().absolute() / _SNAPSHOTS


def use_marker(folder: Path) -> Path:
    """Returns the file whose modification time shows when the snapshot in `folder` was last used.
    Each process touches it once."""
    return folder.with_name(f"{folder.name}.lock")


@functools.cache
def _note_use(folder: Path) -> None:
    """Marks the snapshot as in use, so that pruning the cache does not delete it."""
    keep_in_use(folder.parents[1])
    with suppress(OSError):  # The marker file may belong to another user.
        use_marker(folder).touch()


def content_digest(folder: Path, names: Iterable[str]) -> str:
    """Returns a digest of the paths and contents of the named files in `folder`."""

    def content(path: Path) -> str:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()

    return digest_of(part for name in sorted(names) for part in (name, content(folder / name)))


def remembered_digest(path: Path) -> str:
    """Returns the digest of a large file. The digest is cached on disk, so the file is read again
    only if it has changed."""
    status = path.stat()
    stamp = digest(path.resolve(), status.st_size, status.st_mtime_ns, status.st_ctime_ns)
    # The digest is stored as the target of a symbolic link, which is named after the file's state.
    link = cache_folder() / _SNAPSHOTS / "digests" / stamp
    if not link.is_symlink():
        with path.open("rb") as file:
            _link(link, hashlib.file_digest(file, "sha256").hexdigest()[:16])
    return link.readlink().name


def local_snapshot(text: str) -> Path:
    """Returns this machine's copy of the snapshot at the path `text`, and fetches it from another
    node if necessary. Raises ResourceError if no node has it."""
    path = Path(text)
    if os.access(path, os.R_OK):
        if is_snapshot(text):
            _note_use(path)
        return path

    def fetch(folder: Path) -> None:
        ray = sys.modules.get("ray")  # Other trainers use haloforge's rewards without Ray.
        if not (ray and ray.is_initialized()):
            raise ResourceError(
                f"the cached copy of a problem's project or database ({path}) was deleted, so "
                "nothing can be judged; restart your script, so that it loads the problems again "
                "and recreates the copy"
            )
        from haloforge.verify.storage.shipping import fetch_folder

        fetch_folder(path, folder)
        if path.parent.name == PROJECTS:
            # Snapshots of a project are mostly alike, so equal files become hard links.
            share_files(folder)

    return snapshot(path.parent.name, path.name, fetch)


def environment_named(name: str) -> Path:
    """Returns the snapshot of the environment that was prepared under `name`. If `name` is already
    a snapshot's path, it is returned as it is. Raises InputError for an unknown name."""
    if is_snapshot(name):
        return Path(name)
    if path := environments().get(name):
        return path
    known = f" (available: {abbreviated_list(environments())})" if environments() else ""
    raise InputError(
        f"no environment '{name}' is prepared on this machine{known}: run "
        f"`halo-forge env prepare {name} MANIFEST` here, or `halo-forge env prepare --tasks FILE` "
        "for tasks such as SWE-bench's"
    )


def environments() -> dict[str, Path]:
    """Returns the snapshots of this machine's environments, by name."""
    links = sorted((cache_folder() / ENVIRONMENTS).glob("[!.]*"))
    return {link.name: link.resolve() for link in links if link.is_dir()}


def name_environment(name: str, folder: Path) -> None:
    """Makes the environment `name` refer to the snapshot in `folder` from now on."""
    _link(cache_folder() / ENVIRONMENTS / name, f"../{_SNAPSHOTS}/{ENVIRONMENTS}/{folder.name}")


def copy_files(source: Path, names: Iterable[str], target: Path) -> None:
    """Copies the named files from `source` to `target`. Hard links would not do, because they
    change when the original is edited."""
    for name in names:
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source / name, target / name)


def _link(link: Path, target: str) -> None:
    """Creates or replaces a symbolic link atomically."""
    link.parent.mkdir(parents=True, exist_ok=True)
    new = link.with_name(f".{link.name}.{os.urandom(8).hex()}")
    new.symlink_to(target)
    new.replace(link)


def _open_to_sandboxes(folder: Path) -> None:
    """Makes the folder readable by all users, whatever the umask is. If the verifier runs as root,
    its sandboxes run as another user."""
    for path in (folder, *folder.rglob("*")):
        if not path.is_symlink():
            is_executable = path.is_dir() or path.stat().st_mode & stat.S_IXUSR
            path.chmod(0o755 if is_executable else 0o644)


@functools.lru_cache(maxsize=8)
def project_tree(location: str) -> Tree:
    """Maps each path in a project's snapshot to the file's bytes, or to a string for the target of
    a symbolic link. The result is cached, so callers must not change it."""
    folder = local_snapshot(location)
    tree: Tree = {}
    for path in sorted(folder.rglob("*")):
        name = str(path.relative_to(folder))
        if path.is_symlink():
            tree[name] = str(path.readlink())
        elif path.is_file():
            tree[name] = path.read_bytes()
    return tree
