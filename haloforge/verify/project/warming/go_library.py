"""Fills a build cache with Go's standard library, for single-file programs.

Each group of cache files holds one package. In place of input files, it names the packages that
need it, so that a program can be given only the packages that its imports lead to.
"""

import json
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path


def warm(listing: str) -> Iterator[tuple[set[str], list[Path]]]:
    """Builds the standard library, and yields (the packages that need it, its cache files) for each
    package. `listing` is a shell command that builds the packages and describes them as JSON."""
    printed = subprocess.run(listing, shell=True, stdout=subprocess.PIPE, text=True).stdout
    # Go prints one JSON object after another, each with its outer braces on separate lines.
    packages = [*map(json.loads, re.findall(r"(?ms)^\{$.*?^\}$", printed))]
    needed_by = defaultdict[str, set[str]](set)
    for package in packages:
        for name in (package["ImportPath"], *package.get("Deps", ())):
            needed_by[name].add(package["ImportPath"])
    # Go finds a compiled package, `OUTPUT-d`, through a file `ACTION-a` whose third word is OUTPUT.
    actions = defaultdict[str, list[Path]](list)
    for path in Path().rglob("*-a"):
        actions[f"{path.read_text().split()[2]}-d"].append(path)
    Path("imports").mkdir()
    for number, package in enumerate(packages):
        if "Export" in package:
            compiled = Path(package["Export"]).relative_to(Path.cwd())
            # This line is for a build that calls the compiler without `go build`.
            location = Path("imports", str(number))
            location.write_text(f"packagefile {package['ImportPath']}={compiled}\n")
            yield needed_by[package["ImportPath"]], [compiled, location, *actions[compiled.name]]
