"""Provides the Python version that a task needs.

An interpreter that this module installs is stored as a snapshot, which is named by a digest, so
that verifiers on other nodes can fetch it.
"""

import platform
import shutil
import subprocess
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path
from typing import IO

from haloforge.environments.installers.interpreters import allows, find_python
from haloforge.environments.installers.tools import find_uv
from haloforge.errors import ResourceError
from haloforge.sandbox.places import Places, box_python
from haloforge.schema import digest
from haloforge.verify.project.python_scripts import OLDEST_PYTHON
from haloforge.verify.storage.snapshots import PYTHONS, snapshot

_CONDAS = ("micromamba", "mamba", "conda")
_NEWER_VERSIONS = 9  # This many newer versions are tried if a project allows no older one.


def current_python(day: date, allowed: str) -> str:
    """Returns the Python version to use for a commit that was made on `day`.

    This is the newest version that had been released for nine months, so that libraries had wheels
    for it. If the specifier `allowed` excludes it, the nearest allowed version is used, and older
    versions are preferred. Python 3.N was released in October of the year 2011 + N, or earlier.
    """
    # Nine months after October is the middle of the next year. So Python 3.N is the choice from the
    # middle of the year 2012 + N until the middle of the year after it.
    half_a_year_earlier = day - timedelta(days=182)
    oldest = OLDEST_PYTHON[1]
    newest = max(half_a_year_earlier.year - 2012, oldest)
    same_or_older = reversed(range(oldest, newest + 1))
    newer = range(newest + 1, newest + 1 + _NEWER_VERSIONS)
    allowed_minors = (minor for minor in (*same_or_older, *newer) if allows(allowed, minor))
    return f"3.{next(allowed_minors, newest)}"


def provide_python(version: str, log: IO[str]) -> str:
    """Returns the path of an interpreter for a Python `version`. It prefers the system's Python,
    then a download from uv or conda-forge, and then any other installation on this machine. Raises
    ResourceError if none has the version."""
    if not version.replace(".", "").isdecimal() or _version_tuple(version) < OLDEST_PYTHON:
        raise ResourceError(
            f"Python {version} is needed, but haloforge supports only 3.6 and later"
        )
    # The Python that sandboxes use by default needs no installation.
    if Places().python_version() == _version_tuple(version):
        return box_python()

    def install(folder: Path) -> None:
        """Tries each installer, and moves the first successful installation to `folder`."""
        for command, pattern in _installers(version, folder / "new"):
            print(*command, file=log, flush=True)
            failed = subprocess.run(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            ).returncode
            homes = [path for path in folder.glob(pattern) if not path.is_symlink()]
            if homes and not failed:
                for entry in homes[0].iterdir():
                    entry.rename(folder / entry.name)
            shutil.rmtree(folder / "new", ignore_errors=True)
            if (folder / "bin").is_dir():
                return
        raise ResourceError(
            f"Python {version} is needed, but could not be downloaded; install it yourself, or "
            "install micromamba, which can download old versions"
        )

    try:
        # `snapshot` calls `install` only if this version is not cached yet.
        home = snapshot(PYTHONS, digest(version, platform.machine()), install)
    except ResourceError:
        if found := find_python(find_uv() or "uv", f"=={version}.*"):
            return found
        raise
    return str(home / "bin" / f"python{version}")


def _version_tuple(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))


def _installers(version: str, target: Path) -> Iterator[tuple[list[str], str]]:
    """Yields each command that can install a Python `version` into `target`, with a glob pattern
    for the folder that the command creates."""
    if uv := find_uv():
        options = ["--no-bin", f"--install-dir={target}"]
        yield [uv, "python", "install", *options, f"cpython@{version}"], f"{target.name}/cpython-*"
    installed_condas = filter(None, map(shutil.which, _CONDAS))
    if conda := next(installed_condas, None):
        copy = "--always-copy" if Path(conda).name == "micromamba" else "--copy"
        options = ["--yes", "--quiet", copy, "--override-channels", "--channel=conda-forge"]
        yield [conda, "create", *options, f"--prefix={target}", f"python={version}"], target.name
