"""Prints, as JSON, the text files of a workspace that have changed since it was created.

A workspace's changed files are the model's solution, so build outputs and the like are skipped.

Changes that cannot be returned, such as binary files, are listed by path. This script runs in the
sandbox, so that the host never opens a file that a command has written. It is sent as source text,
and can import only the standard library.
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

PROJECT = "project"  # The folder of the workspace that holds the project's files.
MAX_NEW_BYTES = 200_000  # A new file that is larger than this is left out.
_MAX_DEPTH = 32  # Folders at this depth are left out.
_GIT_TIMEOUT_S = 20
# At most this many left-out paths are listed, each cut to this many characters.
_MAX_LEFT_OUT = 200
_MAX_NAME = 200
# New entries with these names are skipped silently, because they are never part of a solution.
_INTERNAL_NAMES = (".git", ".haloforge", ".build", ".pytest_cache", "__pycache__")
# Matches the names of hidden entries and of folders that tools usually generate. New entries with
# such names are skipped too, but are listed as left out.
_GENERATED_NAME = re.compile(
    r"\..*|__pycache__|node_modules|target|build|dist|venv|htmlcov|.*\.egg-info"
)


def fingerprint(content: bytes) -> str:
    """Returns a short digest of a file's content, by which a change is detected."""
    return hashlib.sha256(content).hexdigest()[:16]


def _ignored(git: str) -> set[str]:
    """Returns the paths that the project's `.gitignore` files match. Folders end with a slash.

    Commands may have changed the workspace's repository, its config and PATH, so that Git would
    start a program that kills this script. Git therefore gets a new, empty repository and a clean
    environment. A command can still make Git fail. That must not count as an infrastructure error,
    so no path is ignored in that case.
    """
    with suppress(OSError, subprocess.SubprocessError):
        repository = Path(tempfile.mkdtemp(dir="."))
        try:
            (repository / "objects").mkdir()
            (repository / "refs").mkdir()
            (repository / "HEAD").write_text("ref: refs/heads/main\n")
            locations = [f"--git-dir={repository.absolute()}", "--work-tree=."]
            options = ["--others", "--ignored", "--exclude-standard", "--directory", "-z"]
            result = subprocess.run(
                [git, *locations, "ls-files", *options],
                cwd=PROJECT,
                env={"GIT_CONFIG_NOSYSTEM": "1"},
                capture_output=True,
                timeout=_GIT_TIMEOUT_S,
                check=True,
            )
        finally:
            shutil.rmtree(repository)
        return set(os.fsdecode(result.stdout).split("\0"))
    return set()


def _files(folder: str, known: set[str], ignored: set[str], left_out: list[str]) -> Iterator[str]:
    """Yields the regular files below `folder`, without links and without files that tools have
    generated. New entries that are skipped although the project does not ignore them are appended
    to `left_out`. `known` has the paths that the workspace had at its start."""
    # For the folder `a/b/`, these are `a/` and `a/b/`.
    folder_and_parents = [folder[: slash.end()] for slash in re.finditer("/", folder)]
    is_folder_ignored = not ignored.isdisjoint(folder_and_parents)
    with suppress(OSError):
        for entry in [*os.scandir(f"{PROJECT}/{folder}")]:
            path = folder + entry.name
            is_ignored = is_folder_ignored or path in ignored or f"{path}/" in ignored
            # Cargo leaves this file in its build folder.
            cargo_marker = f"{entry.path}/.rustc_info.json"
            is_cargo_output = path == "target" and os.access(cargo_marker, os.F_OK)
            is_internal = entry.name in _INTERNAL_NAMES or folder.startswith(".haloforge/")
            if path not in known and (is_ignored or is_cargo_output or is_internal):
                continue
            is_wanted = path in known or (
                path.isprintable() and not _GENERATED_NAME.fullmatch(entry.name)
            )
            is_shallow = path.count("/") < _MAX_DEPTH - 1
            if is_wanted and entry.is_file(follow_symlinks=False):
                yield path
            elif is_wanted and is_shallow and entry.is_dir(follow_symlinks=False):
                yield from _files(f"{path}/", known, ignored, left_out)
            else:
                left_out.append(path)


def main() -> None:
    """Reads the fingerprints of the original files from standard input, as JSON by path. The
    argument is the path of Git, or is empty. Prints each changed file's content in hexadecimal, or
    null for a deleted file."""
    before = json.load(sys.stdin)
    known = set(before)  # The original files, and all folders above them.
    for name in before:
        known.update(name[: slash.start()] for slash in re.finditer("/", name))
    # Each original file counts as deleted (None) until it is found.
    changes = dict.fromkeys(before)
    left_out: list[str] = []
    git = sys.argv[1] if len(sys.argv) > 1 else ""
    # If a command replaced the project's folder with a link, all its files count as deleted.
    is_link = Path(PROJECT).is_symlink()
    ignored = _ignored(git) if git and not is_link else set()
    paths = () if is_link else _files("", known, ignored, left_out)
    for path in paths:
        with suppress(OSError), Path(PROJECT, path).open("rb") as file:
            if path not in before and os.fstat(file.fileno()).st_size > MAX_NEW_BYTES:
                left_out.append(path)
                continue
            content = file.read()
            if fingerprint(content) == before.get(path):
                del changes[path]
            elif b"\0" in content:  # The file is binary.
                changes.pop(path, None)
                left_out.append(path)
            else:
                changes[path] = content.hex()
    names = [path[:_MAX_NAME] for path in sorted(left_out)[:_MAX_LEFT_OUT]]
    print(json.dumps({"changes": changes, "left_out": names}))


if __name__ == "__main__":
    main()
