"""Chooses the Python of a project among those that are installed."""

import os
import re
import subprocess
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

from packaging.specifiers import SpecifierSet

from haloforge.errors import InputError, ResourceError
from haloforge.sandbox.places import Places, box_python, output_of
from haloforge.stages.preparing.package import Package
from haloforge.stages.preparing.tools import text_of

_SANDBOX, _MINORS = ">=3.9", range(9, 20)


def with_python(
    packages: Sequence[Package], places: Places, uv: str, say: Callable[[str], None]
) -> Places:
    """`places` with `verify.python`, or the Python in .python-version, or the system's, or else
    the oldest that all packages allow, for which locked versions are most likely to have wheels.
    Raises InputError or ResourceError if there is none."""
    allowed = ",".join(dict.fromkeys(filter(None, [*(each.python for each in packages), _SANDBOX])))
    allowed = re.sub(r"([<>]=?\s*[\d.]+)\.\*", r"\1", allowed)  # old projects have `>=3.6.*`
    default = output_of([places.python or box_python(), "--version"]).split()[1].rstrip("+")
    pinned = re.search(r"(?m)^\w*[-@]?(3\.\d+)", text_of(packages[0].folder / ".python-version"))
    requests = [f"{allowed},=={pinned[1]}.*"] if pinned and not places.python else []
    for request in (*requests, allowed):
        if SpecifierSet(request).contains(default, prereleases=True):
            return places
        if places.python:
            raise InputError(f"verify.python is Python {default}, but the project needs {allowed}")
        for minor in _MINORS:
            fits = any(SpecifierSet(request).contains(f"3.{minor}.{patch}") for patch in range(30))
            if fits and (found := _find(uv, f"{request},==3.{minor}.*")):
                return replace(places, python=found)
        if pinned and request != allowed:
            say(f"warning: Python {pinned[1]} of .python-version is not available")
    raise ResourceError(
        f"the project needs Python {allowed}, but the system has {default}: run `uv python install "
        f"'{allowed}'`, or name another with `--set verify.python=PATH`"
    )


def _find(uv: str, request: str) -> str:
    """pyenv's shims run only its selected versions, so its installations are searched too."""
    pyenv = Path(os.environ.get("PYENV_ROOT", "~/.pyenv")).expanduser()
    path = os.pathsep.join([os.environ["PATH"], *map(str, sorted(pyenv.glob("versions/3*/bin")))])
    command = [uv, "python", "find", "--system", "--no-project", "--resolve-links", request]
    done = subprocess.run(command, env=os.environ | {"PATH": path}, capture_output=True, text=True)
    return done.stdout.strip()
