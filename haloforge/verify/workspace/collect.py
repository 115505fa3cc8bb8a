"""Prints the text files of a workspace that differ from those it began with, as JSON.

It runs in the sandbox, so the host never opens what a command has left. It is sent as text, and
can import only the standard library.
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

PROJECT = "project"
MAX_NEW_BYTES = 200_000
_MAX_DEPTH = 32
_GIT_S = 20
_BY_TOOLS = re.compile(r"\..*|__pycache__|node_modules|target|build|dist|venv|htmlcov|.*\.egg-info")


def fingerprint(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def _ignored(git: str) -> set[str]:
    """The paths that the project's `.gitignore` files name. A folder's path ends with a slash.

    Commands may have changed the workspace's repository, its settings and PATH, and a program of
    theirs could end this one. So Git gets a new repository and no variables.
    """
    with suppress(OSError, subprocess.SubprocessError):
        empty = Path(tempfile.mkdtemp(dir="."))
        try:
            (empty / "objects").mkdir()
            (empty / "refs").mkdir()
            (empty / "HEAD").write_text("ref: refs/heads/main\n")
            places = [f"--git-dir={empty.absolute()}", "--work-tree=."]
            options = ["--others", "--ignored", "--exclude-standard", "--directory", "-z"]
            result = subprocess.run(
                [git, *places, "ls-files", *options],
                cwd=PROJECT,
                env={"GIT_CONFIG_NOSYSTEM": "1"},
                capture_output=True,
                timeout=_GIT_S,
                check=True,
            )
        finally:
            shutil.rmtree(empty)
        return set(os.fsdecode(result.stdout).split("\0"))
    return set()


def _files(folder: str, known: set[str], ignored: set[str]) -> Iterator[str]:
    """Regular files, without links and without what tools have added."""
    is_all_ignored = any(folder[: slash.end()] in ignored for slash in re.finditer("/", folder))
    with suppress(OSError):
        for entry in [*os.scandir(f"{PROJECT}/{folder}")]:
            path = folder + entry.name
            is_ignored = is_all_ignored or path in ignored or f"{path}/" in ignored
            is_wanted = path.isprintable() and not (is_ignored or _BY_TOOLS.fullmatch(entry.name))
            if not (path in known or is_wanted):
                continue
            if entry.is_file(follow_symlinks=False):
                yield path
            elif entry.is_dir(follow_symlinks=False) and path.count("/") < _MAX_DEPTH - 1:
                yield from _files(f"{path}/", known, ignored)


def main() -> None:
    before = json.load(sys.stdin)
    known = {*before, *(p.rsplit("/", n + 1)[0] for p in before for n in range(p.count("/")))}
    changes = dict.fromkeys(before)
    git = "".join(sys.argv[1:])
    is_link = Path(PROJECT).is_symlink()
    for path in () if is_link else _files("", known, _ignored(git) if git else set()):
        with suppress(OSError), Path(PROJECT, path).open("rb") as file:
            if path not in before and os.fstat(file.fileno()).st_size > MAX_NEW_BYTES:
                continue
            content = file.read()
            if fingerprint(content) == before.get(path) or b"\0" in content:
                changes.pop(path, None)
            else:
                changes[path] = content.hex()
    print(json.dumps(changes))


if __name__ == "__main__":
    main()
