"""Keeps commands from overwriting files that they did not write.

A command may write only to a place that is new, is empty, or holds that command's earlier output.
Anything else is left alone, or is archived if `--fresh` is given.

A run locks its folder from the start, and resumes in that folder (`claim`). Other commands check
their output paths before any slow work, and again once all files are written (`Outputs`).

To archive something is to rename it to `NAME.old-1`.
"""

import os
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from filecmp import cmp
from pathlib import Path
from tempfile import TemporaryDirectory

from haloforge.errors import InputError
from haloforge.store.lock import LOCK, check_idle, hold, locked
from haloforge.store.remote import INDEX, archive_stored, rename_if_remote
from haloforge.store.storage import require_persistent_output

Ours = Callable[[Path], bool]
"""A function that returns whether a file is the command's own earlier output, unmodified."""
# The size in bytes of the largest file that `written_as` tries to recognise.
_MAX_TEXT_BYTES = 2**26
# A file's inode, size and modification time, or None if the file is missing.
_Stamp = tuple[int, int, int] | None


def claim(folder: Path, marks: Collection[str], fresh: bool = False) -> None:
    """Locks `folder` for a run until this process ends. `fresh` first archives the old folder.

    `marks` are the names of files that identify this kind of run, which writes one of them at its
    start. Raises InputError if the folder has other content but none of these files, or if another
    process is using it.
    """
    require_persistent_output(folder)
    if fresh and os.path.lexists(folder):
        archive(folder)
    if folder.is_dir() and not any((folder / mark).exists() for mark in marks):
        # A run that was stopped right after its start leaves only its lock, and the index of the
        # files that it has in object storage.
        leftovers = (LOCK, INDEX)
        names = sorted(each.name for each in folder.iterdir())
        foreign = [name for name in names if name not in leftovers and not name.endswith(".tmp")]
        if foreign:
            more = f" and {len(foreign) - 1} more" if len(foreign) > 1 else ""
            raise InputError(
                f"the folder '{folder}' already holds '{foreign[0]}'{more}, and is not from an "
                "earlier run of this command; use another --output, or archive it with --fresh"
            )
    hold(folder)


def archive(folder: Path) -> str:
    """Renames a folder or file to the first unused name of `<folder>.old-1`, `<folder>.old-2` and
    so on, and returns the new name.

    Raises InputError if another process is using the folder, or if the folder contains the working
    directory or the user's home.
    """
    resolved = folder.resolve()
    protected = Path.cwd().resolve(), Path.home().resolve()
    if not folder.is_symlink() and any(each.is_relative_to(resolved) for each in protected):
        raise InputError(
            f"the output folder '{folder}' cannot be archived for a fresh start, because it is or "
            "contains your working or home directory; use another folder"
        )
    check_idle(folder)
    # If the folder is the local copy of a run in object storage, the run is archived there.
    if archived_address := archive_stored(folder):
        return archived_address
    number = 1
    while os.path.lexists(target := folder.with_name(f"{folder.name}.old-{number}")):
        number += 1
    folder.rename(target)
    rename_if_remote(folder, target)
    return str(target)


class Outputs:
    """The files or folder that a command will write, all of which have the same parent folder.

    `ours` recognises an earlier output that may be replaced. If `described` is set, each file has a
    sidecar. If `fresh` is set, existing outputs are archived once the new files are complete.
    """

    def __init__(
        self, paths: Sequence[Path], ours: Ours, fresh: bool = False, described: bool = False
    ) -> None:
        """Raises InputError if any of the paths holds something that must not be replaced."""
        self.paths = paths
        self._fresh = fresh
        self._has_sidecars = described
        # Each path's inode, size and time are noted now, to detect a later write by someone else.
        self._stamps: dict[Path, _Stamp] = {}
        for path in paths:
            require_persistent_output(path)
            self._check(path, ours)
            if described:
                self._check(sidecar_path(path), _is_sidecar)

    def _check(self, path: Path, ours: Ours) -> None:
        """Notes the current state of `path`, and raises InputError if it must not be replaced."""
        # A mount point, "." and ".." cannot be replaced.
        if path.name in ("", "..") or path.is_mount():
            raise InputError(
                f"{path}: the output cannot be the current folder, its parent or a mount point, "
                "because it replaces the whole folder; give a new folder inside it"
            )
        self._stamps[path] = _stamp(path)
        if is_free(path):
            return
        if path.exists() and not path.is_file() and not path.is_dir():
            raise InputError(
                f"{path}: is not a regular file or a folder, so it cannot be replaced; use another "
                "path"
            )
        if not self._fresh and (path.is_symlink() or not ours(path)):
            raise InputError(
                f"{path}: already exists, and was made from other input or by something else; use "
                "another path, or archive the existing one with --fresh"
            )

    def archive(self) -> None:
        """Archives the existing outputs immediately.

        A command that can resume calls this before it starts to work.
        """
        for path in self._stamps:
            if not is_free(path):
                archive(path)
            self._stamps[path] = _stamp(path)

    @contextmanager
    def temporary_paths(self) -> Iterator[list[Path]]:
        """Yields a temporary path for each output, and moves the files into place on success.

        Write each sidecar next to its temporary file. Raises InputError if something else has been
        written to an output path in the meantime.
        """
        folder = self.paths[0].parent
        folder.mkdir(parents=True, exist_ok=True)
        with TemporaryDirectory(dir=folder, prefix=".", suffix=".tmp") as scratch:
            yield [Path(scratch) / path.name for path in self.paths]
            # The keys of `_stamps` are the output paths and their sidecars.
            destinations = {Path(scratch) / path.name: path for path in self._stamps}
            with ExitStack() as lock:  # Only one command at a time may move its files in.
                with suppress(OSError):  # Some file systems have no locks.
                    lock.enter_context(locked(folder))
                self._move_into_place(
                    {new: path for new, path in destinations.items() if new.exists()}
                )

    def _move_into_place(self, destinations: dict[Path, Path]) -> None:
        """Moves finished files into place. `destinations` maps temporary paths to final paths."""
        for temporary, path in destinations.items():
            if is_free(path):
                continue
            if self._fresh:
                archive(path)
            elif _stamp(path) != self._stamps[path] and not cmp(temporary, path, shallow=False):
                raise InputError(
                    f"{path}: something else was written there while this command ran, and was not "
                    "overwritten; use another path"
                )
        # Delete the old files first, so that a crash cannot pair a file with the wrong sidecar.
        if self._has_sidecars:
            for path in destinations.values():
                path.unlink(missing_ok=True)
        # Each sidecar is moved before its data file.
        for temporary, path in reversed(destinations.items()):
            temporary.replace(path)


def sidecar_path(path: Path) -> Path:
    """Returns the path of the sidecar, the metadata file of a data file (see sidecar.py)."""
    return path.with_name(f"{path.name}.meta.json")


def never_replaceable(path: Path) -> bool:
    """Returns False, so that no existing file is replaced. Commands use this check if their outputs
    cannot be told from a user's own files."""
    return False


def written_as(form: str) -> Ours:
    """Returns a function that accepts a text file as a command's earlier output if the regular
    expression `form` matches its whole content. It is for outputs that have no metadata file."""
    pattern = re.compile(form, re.DOTALL)

    def ours(path: Path) -> bool:
        if not path.is_file() or path.stat().st_size > _MAX_TEXT_BYTES:
            return False
        return pattern.fullmatch(path.read_text("utf-8", errors="replace")) is not None

    return ours


# A sidecar is an indented JSON object whose first two keys are `made_by` and `origin`.
_is_sidecar = written_as(r'\{\n  "made_by": "haloforge [^\n]*\n  "origin": .*\n\}\n')


def is_free(path: Path) -> bool:
    """Returns whether `path` does not exist, or is an empty file or folder."""
    if path.is_symlink():
        return False
    if path.is_dir():
        return not any(path.iterdir())
    return not path.exists() or (path.is_file() and not path.stat().st_size)


def _stamp(path: Path) -> _Stamp:
    """Returns a value that changes whenever the file does, or None if the file is missing."""
    try:
        status = path.lstat()
    except FileNotFoundError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns
