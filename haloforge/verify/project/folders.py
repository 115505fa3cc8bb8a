"""Takes a snapshot of a project's folder, without what is built, ignored or secret."""

import functools
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from haloforge.errors import InputError
from haloforge.verify.mirrors import is_personal
from haloforge.verify.snapshots import (
    PROJECTS,
    content_digest,
    copy_files,
    here,
    is_snapshot,
    snapshot,
)
from haloforge.verify.trees import Tree

MAX_FILES, MAX_MB = 10_000, 100
"""Every run of the tests gets its own copy of the project, in memory."""
_LEFT_OUT = re.compile(
    r"\.(?:git|hg|svn|tox|nox|venv|gradle|idea|ssh|aws|\w+_cache)|__pycache__|node_modules"
    r"|.*\.py[co]|\.env(?:\..*)?|\.(?:netrc|npmrc|pypirc|git-credentials)|id_(?:rsa|ecdsa|ed25519)"
)
_BUILT = {"Cargo.toml": "target", "pom.xml": "target", "build.gradle": "build", "setup.py": "build"}
"""The folder that a build leaves beside each of these files. It may hold the original solution."""


def project_snapshot(location: str) -> Path:
    """The snapshot of the folder at `location`. Raises InputError for one that is missing, too
    large, or has a link to a file outside of it."""
    if is_snapshot(location):
        return Path(location)
    folder = Path(location).resolve()
    if not folder.is_dir() or is_personal(folder):
        raise InputError(f"field 'project': expected a project's folder, not {location}")
    names, size = [], 0
    for name in _listed(folder):
        path = folder / name
        if not path.resolve().is_relative_to(folder):
            raise InputError(f"{path}: a link to a file outside of the project; copy that instead")
        if path.is_file():
            names.append(name)
            size += path.stat().st_size
        if len(names) > MAX_FILES or size > MAX_MB * 2**20:
            raise InputError(f"{folder}: a project may have {MAX_FILES:,} files and {MAX_MB} MB")
    write = functools.partial(copy_files, folder, names)
    return snapshot(PROJECTS, content_digest(folder, names), write)


@functools.lru_cache(maxsize=8)
def project_tree(snapshot: str) -> Tree:
    """The files of a snapshot, which callers must not change."""
    folder = here(snapshot)
    files = (path for path in sorted(folder.rglob("*")) if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def _listed(folder: Path) -> Iterator[str]:
    ignored = _ignored_by_git(folder)
    for inner, folders, files in os.walk(folder):
        built = {_BUILT[name] for name in _BUILT.keys() & files}
        above = Path(inner).relative_to(folder)
        folders[:] = [
            name
            for name in folders
            if not (_LEFT_OUT.fullmatch(name) or name in built or f"{above / name}/" in ignored)
            and not Path(inner, name, "pyvenv.cfg").exists()
        ]
        names = (str(above / name) for name in files if not _LEFT_OUT.fullmatch(name))
        yield from (name for name in names if name not in ignored)


def _ignored_by_git(folder: Path) -> set[str]:
    """Files, and folders with a slash at their end, that the project's own repository ignores."""
    if not (folder / ".git").exists():
        return set()
    options = ["-z", "--others", "--ignored", "--exclude-standard", "--directory"]
    try:
        command = ["git", "-c", "core.fsmonitor=false", "ls-files", *options]
        listed = subprocess.run(command, cwd=folder, capture_output=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError) as error:
        reason = os.fsdecode(getattr(error, "stderr", b"")).partition("\n")[0] or error
        raise InputError(f"{folder}: git cannot say which files are ignored ({reason})") from None
    return set(os.fsdecode(listed).split("\0"))
