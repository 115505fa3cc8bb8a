"""Runs the `warm` function of one test runner, and writes the outputs that it names to an archive.

The archive is a sequence of file contents. Its index is printed as JSON.
"""

import json
import os
import sys
from pathlib import Path
from typing import Any

ARCHIVE_FD = 3
LISTING = "*"
"""An input that changes if a file is added to the project or removed from it."""


def _stored(path: Path, archive: Any) -> "list[int] | None":
    """The start, size and modification time of a file in the archive, or None for a folder."""
    if path.is_dir():
        return None
    return [archive.tell(), archive.write(path.read_bytes()), path.stat().st_mtime_ns]


def main() -> None:
    request = json.load(sys.stdin)
    index = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # the tools print their progress
    module: dict[str, Any] = {}
    exec(request["source"], module)
    with index, os.fdopen(ARCHIVE_FD, "wb") as archive:
        groups = [
            [sorted(inputs), {str(p): _stored(p, archive) for p in outputs if not p.is_symlink()}]
            for inputs, outputs in module["warm"](**request["arguments"])
        ]
        json.dump(groups, index)


if __name__ == "__main__":
    main()
