"""Finds installed copies of a Python project, in which a completion could read the solution.

A copy may be of another version, or inside another package: setuptools has one of more-itertools.
"""

import functools
import os
import re
from collections.abc import Iterator
from pathlib import Path, PurePath

from haloforge.sandbox.places import Places
from haloforge.verify.storage.snapshots import project_tree

_DEFINED = re.compile(rb"(?m)^[ \t]*(?:async )?def (?!__)(\w+)")
_LINE = re.compile(rb"(?m)^[ \t]+(?!def |async def |class |@|.*super\()(\S.{10,}\S)")
_SOURCES = ("/usr/src", "/usr/local/src")  # where images like to keep the checkout itself
_SYSTEM = ("usr/lib/python3*", "usr/local/lib/python3*", "usr/share/python-wheels")


@functools.cache
def installed_copies(project: str, places: Places, with_forks: bool = True) -> tuple[str, ...]:
    """The real paths of what sandboxes must not read when they test the snapshot `project`: modules
    with the name and much of the code of one of its own, their byte code, and all wheels. Forks are
    such modules in a package of another name."""
    own: dict[str, list[tuple[str, bytes]]] = {}
    for name, content in (tree := project_tree(project)).items():
        if name.endswith(".py") and isinstance(content, bytes):
            packages = (p.name for p in PurePath(name).parents[::-1] if f"{p}/__init__.py" in tree)
            package = "" if with_forks else next(packages, "")
            own.setdefault(_module(PurePath(name)), []).append((package, content))
    hidden = [Path(folder) for folder in _SOURCES if any(Path(folder).glob("*"))]
    for path in _installed(places):
        if path.suffix in (".whl", ".egg"):
            hidden.append(path)
        elif _module(path) in own and os.access(path, os.R_OK):
            other = path.read_bytes()
            alike = (each for package, each in own[_module(path)] if package in ("", *path.parts))
            if any(_is_copy(other, each) for each in alike):
                hidden += [path, *(path.parent / "__pycache__").glob(f"{path.stem}.*")]
    return tuple(sorted({str(path.resolve()) for path in hidden}))


def _is_copy(other: bytes, own: bytes) -> bool:
    """Names alone prove nothing: a Django app has the modules and methods that Django has."""

    def shared(pattern: re.Pattern[bytes]) -> float:
        parts = {*pattern.findall(own)}
        return len(parts.intersection(pattern.findall(other))) / max(1, len(parts))

    return shared(_DEFINED) > 1 / 2 and shared(_LINE) > 1 / 3


def _module(path: PurePath) -> str:
    return path.parent.name if path.stem == "__init__" else path.stem


def _installed(places: Places) -> Iterator[Path]:
    """The modules and archives of third parties that sandboxes see. The standard library stays
    readable, since pytest needs it."""
    system = (str(folder) for pattern in _SYSTEM for folder in Path("/").glob(pattern))
    libraries = (*places.shown, *places.packages().values())
    for top in (*system, *places.interpreter().folders, *libraries):
        for folder, _, files in os.walk(top):
            is_library = top in libraries or "-packages" in folder
            suffixes = (".py", ".whl", ".egg") if is_library else (".whl",)
            paths = (Path(folder, name) for name in files if name.endswith(suffixes))
            yield from (path for path in paths if path.is_file())
