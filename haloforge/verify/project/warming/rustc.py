"""Builds one problem's own tree, to keep what rustc needs for an incremental build."""

import subprocess
from collections.abc import Iterator
from pathlib import Path


def warm(build: list[str]) -> Iterator[tuple[set[str], list[Path]]]:
    """Yields all outputs but the programs. They have no inputs, since that tree has no solution."""
    subprocess.run(build, check=False)
    files = filter(Path.is_file, Path("target").rglob("*"))
    is_kept = {"incremental", "build", ".fingerprint"}.intersection
    yield set(), [path for path in files if path.suffix or is_kept(path.parts)]
