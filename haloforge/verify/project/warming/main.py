"""Runs the `warm` function of one build tool, and writes the outputs that it yields to an archive.

Warming builds a project once, without any model's edits, to fill a build cache. `warm` yields
groups of output files, each with the input files that it depends on. A later test run reuses a
group if these inputs are unchanged.

This program runs in a sandbox. Standard input has the source of the tool's module and the
function's arguments. The archive is a plain concatenation of the files' contents. Its index is
printed as JSON, with one entry [input files, {output file: location}] for each group of outputs.
"""

import json
import os
import sys
from pathlib import Path
from typing import Any

ARCHIVE_FD = 3
"""The file descriptor on which the caller has opened the archive."""
SET_OF_FILES = "*"
"""A pseudo-input that counts as changed whenever a file is added to or removed from the project."""


def _append_to_archive(path: Path, archive: Any) -> "list[int] | None":
    """Appends a file to the archive, and returns its offset, size and modification time. Returns
    None for a folder."""
    if path.is_dir():
        return None
    offset = archive.tell()
    size = archive.write(path.read_bytes())
    return [offset, size, path.stat().st_mtime_ns]


def main() -> None:
    request = json.load(sys.stdin)
    index = os.fdopen(os.dup(1), "w")
    # Send the build tools' output to standard error, so that standard output has only the index.
    os.dup2(2, 1)
    module: dict[str, Any] = {}
    exec(request["source"], module)
    with index, os.fdopen(ARCHIVE_FD, "wb") as archive:
        groups = []
        for inputs, outputs in module["warm"](**request["arguments"]):
            locations = {
                str(path): _append_to_archive(path, archive)
                for path in outputs
                if not path.is_symlink()
            }
            groups.append([sorted(inputs), locations])
        json.dump(groups, index)


if __name__ == "__main__":
    main()
