"""Chooses the Python for a project from the installed interpreters."""

import os
import re
import subprocess
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from packaging.specifiers import SpecifierSet

from haloforge.environments.installers.package import Package
from haloforge.environments.installers.tools import text_of
from haloforge.errors import InputError, ResourceError
from haloforge.sandbox.places import Places, box_python, output_of
from haloforge.verify.project.python_scripts import OLDEST_PYTHON

_MINORS = (*range(9, 20), 8, 7, 6)
"""The minor versions of Python 3 in order of preference. Versions before 3.9 come last, because
they can run a project's tests, but `data mine` cannot use them to make problems from its code."""
_MAX_PATCH_RELEASES = 30  # No minor version of Python 3 has had this many releases.
# Captures `3.11` in a line of .python-version, such as `3.11.4` or `cpython@3.11`.
_PINNED_VERSION = re.compile(r"(?m)^\w*[-@]?(3\.\d+)")


def with_python(
    packages: Sequence[Package], places: Places, uv: str, say: Callable[[str], None]
) -> Places:
    """Returns `places` with a Python interpreter that suits the packages.

    The order of preference is `verify.python`, the version in .python-version, the system's Python,
    and then the oldest version that all packages allow. An old version is the most likely to have
    wheels for locked libraries. Raises InputError or ResourceError if no interpreter suits.
    """
    allowed = allowed_pythons(packages)
    if places.python_version() < OLDEST_PYTHON:
        raise InputError("verify.python must be Python {}.{} or later".format(*OLDEST_PYTHON))
    # This is the version of the interpreter that is used unless another one is chosen.
    version_line = output_of([places.python or box_python(), "--version"])  # "Python 3.11.2+"
    default = version_line.split()[1].rstrip("+")
    pinned = _PINNED_VERSION.search(text_of(packages[0].folder / ".python-version"))
    requests = [f"{allowed},=={pinned[1]}.*"] if pinned and not places.python else []
    # Try the version in .python-version first, and then any version that the packages allow.
    for request in (*requests, allowed):
        if SpecifierSet(request).contains(default, prereleases=True):
            return places
        if places.python:
            raise InputError(
                f"verify.python is Python {default}, but the project needs {allowed}; set "
                "verify.python to a matching interpreter, or remove the setting so that one is "
                "chosen automatically"
            )
        for minor in _MINORS:
            if allows(request, minor) and (found := find_python(uv, f"{request},==3.{minor}.*")):
                return replace(places, python=found)
        if pinned and request != allowed:
            say(f"warning: .python-version asks for Python {pinned[1]}, which is not available")
    raise ResourceError(
        f"the project needs Python {allowed}, but the system has {default}; run `uv python install "
        f"'{allowed}'`, or choose another interpreter with `--set verify.python=PATH`"
    )


def allowed_pythons(packages: Sequence[Package]) -> str:
    """Returns a specifier for the Python versions that all packages allow."""
    allowed = ",".join(dict.fromkeys(each.python for each in packages if each.python)) or ">=3"
    # Old projects have specifiers such as `>=3.6.*`, which are invalid with the wildcard.
    return re.sub(r"([<>]=?\s*[\d.]+)\.\*", r"\1", allowed)


def allows(specifier: str, minor: int) -> bool:
    """Returns whether `specifier` allows any release of Python 3.`minor`."""
    releases = (f"3.{minor}.{patch}" for patch in range(_MAX_PATCH_RELEASES))
    return any(SpecifierSet(specifier).contains(release) for release in releases)


def find_python(uv: str, request: str) -> str:
    """Returns the path of an installed Python that matches `request`, or an empty string. pyenv's
    installations are searched directly, because its shims run only the selected versions."""
    pyenv = Path(os.environ.get("PYENV_ROOT", "~/.pyenv")).expanduser()
    path = os.pathsep.join([os.environ["PATH"], *map(str, sorted(pyenv.glob("versions/3*/bin")))])
    command = [uv, "python", "find", "--system", "--no-project", "--resolve-links", request]
    done = subprocess.run(command, env=os.environ | {"PATH": path}, capture_output=True, text=True)
    return done.stdout.strip()
