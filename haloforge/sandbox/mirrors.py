"""Lets sandboxes use tools that are installed in a private folder, such as root's home.

If a verifier runs as root, its sandboxes run as an unprivileged user, who cannot enter `/root`.
Containers usually allow no mounts, so the tool's installation folder is mirrored under MIRRORS. The
mirror uses hard links if the file system allows them, and copies otherwise. It contains nothing
else from the private folder.
"""

import contextlib
import fcntl
import functools
import os
import re
import shutil
import stat
from collections.abc import Collection
from pathlib import Path

from haloforge.errors import ResourceError
from haloforge.store.cache import keep_in_use

MIRRORS = Path("/var/cache/haloforge/tools")
UNPRIVILEGED = 65534  # The id of the user `nobody`, who runs the sandboxes if the verifier is root.
LEFT_OUT = ("pkgs", "envs", "conda-meta", "share/doc", "share/man")
"""The parts of an installation that are not mirrored, because no tool needs them. Hidden files at
the top level are left out too."""
WITH_PATHS = ("pyvenv.cfg", "specs", "-gnu.cfg")
"""The name endings of text files in which Python environments and conda's compilers record their
installation paths. A mirror rewrites the paths in these files, and in the scripts in `bin`."""
PERSONAL_FOLDER = (
    "holds a user's own files, so sandboxes may not read it; install the tool in a separate "
    "folder, such as /opt/NAME"
)
_MAX_SCRIPT_BYTES = 64 * 1024


def inaccessible_ancestor(path: Path) -> Path | None:
    """Returns the outermost folder on the way to `path`, including `path` itself, that the
    sandboxes' user may not enter. Returns None if there is no such folder."""
    if os.geteuid() != 0:
        return None  # Sandboxes run as the current user, so they have the same access.
    for each in (*reversed(path.parents), path):
        if not each.stat().st_mode & stat.S_IXOTH:
            return each
    return None


def is_personal(folder: Path) -> bool:
    """Returns whether `folder` holds the user's personal files, and not just an installation."""
    return folder in (Path.home(), Path.home() / ".local", *Path.home().parents)


def reachable(folder: Path, packages: bool = True) -> Path:
    """Returns `folder` if sandboxes can enter it, and otherwise its mirror. Without `packages`, the
    mirror omits Python's site-packages, which may take gigabytes. Raises ResourceError if the
    folder cannot be mirrored."""
    folder = folder.resolve()
    return mirror(folder, packages) if inaccessible_ancestor(folder) else folder


@functools.cache
def mirror(folder: Path, packages: bool = True, linked: Collection[str] = ()) -> Path:
    """Returns the mirror of `folder`, and updates it once per process.

    Without `packages`, Python's site-packages are omitted. The top-level entries named in `linked`
    become symbolic links to the originals, which suits large folders that sandboxes can already
    enter. Raises ResourceError if the mirror cannot be written.
    """
    if is_personal(folder):
        raise ResourceError(f"{folder} {PERSONAL_FOLDER}")
    target = _mirrored(folder)
    try:
        _create_folders(target)
        with (MIRRORS / ".lock").open("w") as lock:
            # The lock is needed because a node's verifiers start at the same time.
            fcntl.flock(lock, fcntl.LOCK_EX)
            _update(folder, folder, packages, linked)
    except OSError as error:
        raise ResourceError(
            f"the sandbox's user has no permission to read {folder}, and copying it to {MIRRORS} "
            f"failed ({error}); install that toolchain or environment in a folder that all users "
            "can read, such as /opt/NAME"
        ) from error
    return target


def _create_folders(target: Path) -> None:
    """Creates the folder of a mirror, and all missing folders above it."""
    for folder in (*reversed(target.parents), target):
        with contextlib.suppress(FileExistsError):
            folder.mkdir(0o700)
            if folder == MIRRORS:
                # Only root and the sandboxes' group may enter, so that other users of the machine
                # cannot read the mirrors.
                os.chown(folder, 0, UNPRIVILEGED)
                folder.chmod(0o710)
            else:
                folder.chmod(0o755)
        if folder == MIRRORS:
            keep_in_use(MIRRORS)  # This protects the mirrors from `halo-forge cache prune`.


def _mirrored(path: Path) -> Path:
    """Returns the path of the mirror of `path`. It includes the whole original path, so that
    relative links and search paths still work."""
    return MIRRORS / path.relative_to("/")


def _update(top: Path, folder: Path, packages: bool, linked: Collection[str]) -> None:
    """Makes the mirror of `folder` match it, recursively. `top` is the installation's folder."""
    target = _mirrored(folder)
    entries = {entry.name: entry for entry in os.scandir(folder)}
    for old in target.iterdir():
        if old.name not in entries:
            _remove(old)
    for name, entry in entries.items():
        source = folder / name
        copy = target / name
        is_top_level = folder == top
        is_hidden = is_top_level and name.startswith(".")
        is_unwanted_packages = name == "site-packages" and not packages
        if is_hidden or is_unwanted_packages:
            continue
        if entry.is_symlink() or (is_top_level and name in linked):
            _link(copy, _destination(source))
        elif entry.is_dir():
            is_private = not entry.stat().st_mode & stat.S_IXOTH
            if is_private or source.relative_to(top).as_posix() in LEFT_OUT:
                continue
            if copy.is_symlink() or not copy.is_dir():
                _remove(copy)
                copy.mkdir()
                copy.chmod(0o755)
            _update(top, source, packages, linked)
        elif entry.is_file() and (name.endswith(WITH_PATHS) or _is_script(source)):
            _copy_with_new_paths(source, copy, top)
        elif entry.is_file():
            _copy(entry, copy)


def _copy_with_new_paths(source: Path, copy: Path, top: Path) -> None:
    """Copies a text file of the installation `top`, and rewrites the private paths in it."""
    text = _relocated(source.read_text(errors="surrogateescape"), top)
    if not copy.is_file() or copy.read_text(errors="surrogateescape") != text:
        _remove(copy)
        copy.write_text(text, errors="surrogateescape")
        shutil.copymode(source, copy)


def _is_script(file: Path) -> bool:
    """Returns whether `file` is a small script in `bin`, whose `#!` line may name a private
    path."""
    if file.parent.name != "bin" or file.stat().st_size > _MAX_SCRIPT_BYTES:
        return False
    return file.read_bytes().startswith(b"#!")


def _destination(source: Path) -> Path:
    """Returns the target for the link that mirrors `source`. If `source` is not a symbolic link,
    the target is `source` itself. A relative link is kept, and an absolute link into a private
    folder is redirected to that folder's mirror."""
    if not source.is_symlink():
        return source
    destination = source.readlink()
    if not destination.is_absolute():
        return destination
    real = source.resolve()
    return _mirrored(real) if real.exists() and inaccessible_ancestor(real.parent) else real


def _relocated(text: str, top: Path) -> str:
    """Returns `text` with the paths of private folders replaced by the paths of their mirrors. This
    includes the `home` line that names a virtual environment's base interpreter."""

    def new_home_line(line: re.Match[str]) -> str:
        real = Path(line["path"]).resolve()
        return f"home = {_mirrored(real) if inaccessible_ancestor(real) else real}"

    text = re.sub(r"(?m)^home *= *(?P<path>.*\S)", new_home_line, text)
    # For example, `/FOLDER/` becomes `/var/cache/haloforge/tools/FOLDER/`. A path that directly
    # follows `tools` is already part of a mirror's path, and is left alone.
    private = inaccessible_ancestor(top) or top
    not_in_mirror = f"(?<!{MIRRORS.name})"
    return re.sub(f"{not_in_mirror}{re.escape(str(private))}/", f"{_mirrored(private)}/", text)


def _link(link: Path, destination: Path) -> None:
    if not link.is_symlink() or link.readlink() != destination:
        _remove(link)
        link.symlink_to(destination)


def _copy(entry: os.DirEntry[str], copy: Path) -> None:
    """Hard-links or copies a file, unless its copy is up to date."""
    original = entry.stat()
    with contextlib.suppress(FileNotFoundError):
        existing = copy.lstat()
        if (existing.st_size, existing.st_mtime_ns) == (original.st_size, original.st_mtime_ns):
            return
    _remove(copy)
    try:
        os.link(entry, copy)
    except OSError:  # A hard link fails if the mirror is on another file system.
        # `copy2` sets the modification time last, so an interrupted copy is detected and made
        # again.
        shutil.copy2(entry, copy)


def _remove(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
