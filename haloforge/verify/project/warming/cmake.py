"""Builds a CMake project. Its cache has the configuration and the object files, but no library and
no program, since those contain the code of many files."""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

_BUILD = Path(".build")
_BOOKKEEPING = re.compile(r".*/(?:CMakeFiles/.*|Makefile|CMakeCache\.txt|[^/]*\.cmake)")
_LOGS = (".log", ".yaml")  # they may quote source code


def warm(
    configure: list[str], build: list[str], sources: list[str], listing: str
) -> Iterator[tuple[set[str], list[Path]]]:
    """Yields the project's files that some outputs depend on, and those outputs."""
    if subprocess.run(configure, check=False).returncode:
        return
    configured = {path for path in _BUILD.rglob("*") if path.suffix not in _LOGS}
    common = _configuration_inputs(configured, sources)
    stamps = {path for path in configured if path.name == "cmake.check_cache"}
    yield common, sorted(configured - stamps)
    yield common | {listing}, [*stamps]  # without it, CMake looks for source files again
    subprocess.run(build, check=False)
    for dependencies in _BUILD.rglob("*.o.d"):
        inputs, compiled = _listed_in(dependencies), dependencies.with_suffix("")
        generated = {Path(name) for name in inputs if name.startswith(f"{_BUILD}/")}
        # Nothing says which sources the build has used to generate a file.
        if compiled.is_file() and generated <= configured:
            yield common | inputs, [compiled, dependencies]


def _configuration_inputs(configured: set[Path], sources: list[str]) -> set[str]:
    """The files that CMake has read, and those that it has copied into other files."""
    read = re.findall(r'"(/[^"]+)"', (_BUILD / "CMakeFiles/Makefile.cmake").read_text())
    written = [
        path.read_bytes()
        for path in configured
        if path.is_file() and not _BOOKKEEPING.fullmatch(str(path))
    ]
    contents = {name: Path(name).read_bytes().strip() for name in sources if Path(name).is_file()}
    copied = {n for n, text in contents.items() if text and any(text in each for each in written)}
    return _in_project(read) | copied


def _listed_in(dependencies: Path) -> set[str]:
    """The project's files in a compiler's list of dependencies, which has the syntax of make."""
    words = re.findall(r"(?:\\ |\S)+", dependencies.read_text(errors="surrogateescape"))
    names = (re.sub(r"\\([ #])|\$(\$)", r"\1\2", word) for word in words)
    return _in_project([name for name in names if name.startswith("/")])


def _in_project(paths: list[str]) -> set[str]:
    top = os.path.realpath(".") + "/"
    real = (os.path.realpath(path) for path in paths if not path.startswith("/usr/"))
    return {path[len(top) :] for path in real if path.startswith(top)}
