"""Gives access by index to the rows of a data file in any format, without keeping them in memory.

Plain JSON Lines are read in place by `JsonLines`. Other formats, such as CSV or
compressed files, are first copied by `Spooled`.
"""

import os
import tempfile
import weakref
from array import array
from pathlib import Path
from typing import Any

from haloforge.files.formats import JSON_LINES, format_of, is_lines
from haloforge.files.jsonl import JsonLines, LazyRows, json_object
from haloforge.files.streams import local_rows


class Spooled(LazyRows[dict[str, Any]]):
    """The rows of a file whose format can only be read in order. They are copied to a temporary
    file, from which any row can be read by its index."""

    def __init__(self, path: Path) -> None:
        """Raises InputError if the file is empty or cannot be read."""
        self._file = tempfile.TemporaryFile()  # noqa: SIM115, it lives as long as this object
        weakref.finalize(self, self._file.close)
        # Row i lies between the byte offsets `_starts[i]` and `_starts[i + 1]`.
        self._starts = array("q", [0])
        # A row's place, such as `data.csv, line 7`, is stored as its number and as the text before
        # the number, which all rows share.
        self._numbers = array("q")
        self._place_prefix = ""
        for place, text in local_rows(path):
            self._place_prefix, _, number = place.rpartition(" ")
            self._numbers.append(int(number))
            num_bytes = self._file.write(text.encode())
            self._starts.append(self._starts[-1] + num_bytes)
        self._file.flush()

    def __len__(self) -> int:
        return len(self._numbers)

    def place(self, index: int) -> str:
        """Returns the file and the line of a row, for error messages."""
        return f"{self._place_prefix} {self._numbers[index]}"

    def row(self, index: int) -> dict[str, Any]:
        """Reads the row at `index` from the temporary file."""
        start, end = self._starts[index : index + 2]
        text = os.pread(self._file.fileno(), end - start, start).decode()
        return json_object(text, self.place(index))


def rows_in(path: Path) -> JsonLines | Spooled:
    """Returns the rows of a local file as a lazy sequence. A file with an unknown ending is read as
    JSON Lines. Raises InputError if the file cannot be read."""
    if path.is_file() and (format_of(path.name) or JSON_LINES) == JSON_LINES:
        with path.open("rb") as handle:
            if is_lines(handle):
                return JsonLines(path)
    return Spooled(path)
