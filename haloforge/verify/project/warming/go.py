"""Builds what a Go project imports. The names in Go's cache are hashes, so packages are built in
steps, and the new files of each step belong to its packages."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

_CACHE, _PACKAGE = Path(".build"), "haloforge_warm"
_FILES = ("GoFiles", "CgoFiles", "CFiles", "CXXFiles", "HFiles", "SFiles", "EmbedFiles")
_TEST = 'package warm\n%s\nimport "testing"\nfunc TestNothing(t *testing.T) {}\n'


def warm(
    test: list[str], listing: list[str], libraries: list[str], has_own: bool
) -> Iterator[tuple[set[str], list[Path]]]:
    """Yields the project's files that some outputs depend on, and those outputs."""
    known = set[Path]()

    def step(folder: str, imports: list[str]) -> list[Path]:
        # Only a test makes Go keep what `go vet` knows about the packages that it imports.
        (package := Path(folder, _PACKAGE)).mkdir()
        (package / "a_test.go").write_text(_TEST % "\n".join(f'import _ "{n}"' for n in imports))
        subprocess.run(test, cwd=package, check=False)
        shutil.rmtree(package)
        new = {path for path in _CACHE.rglob("*") if path.is_file()} - known
        known.update(new)
        return sorted(new)

    packages = _described([*listing, *libraries, *(["./..."] if has_own else [])])
    own = {name: each for name, each in packages.items() if _files_of(each)}

    def inputs(names: list[str]) -> set[str]:
        reached = {each for name in names for each in (name, *packages[name].get("Deps", ()))}
        return {path for name in reached & own.keys() for path in _files_of(own[name])}

    usable = [name for name in libraries if name in packages and "Error" not in packages[name]]
    outside = [name for name in usable if not inputs([name])]
    yield set(), step(".", outside)
    if vendored := [name for name in usable if name not in outside]:
        yield inputs(vendored), step(".", vendored)
    imported = {
        name
        for importer, each in own.items()
        for kind in ("Imports", "TestImports", "XTestImports")
        for name in each.get(kind, ())
        if name != importer
    }
    for name in own:  # dependencies come first
        if name in imported and not os.path.relpath(own[name]["Dir"]).startswith("vendor/"):
            yield inputs([name]), step(own[name]["Dir"], [name])


def _described(command: list[str]) -> dict[str, Any]:
    printed = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout
    packages = map(json.loads, re.findall(r"(?ms)^\{$.*?^\}$", printed))
    return {each["ImportPath"]: each for each in packages}


def _files_of(package: dict[str, Any]) -> list[str]:
    """The files of a package, if it is in the project."""
    folder = os.path.relpath(package.get("Dir", "/"))
    names = [name for kind in _FILES for name in package.get(kind, ())]
    return [] if folder.split("/")[0] == ".." else [str(Path(folder, name)) for name in names]
