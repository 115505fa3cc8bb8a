"""The rows of a file in any format, each of which can be read by its index."""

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
    """Rows that were copied to a temporary file, as their own format can only be read in order."""

    def __init__(self, path: Path) -> None:
        """Raises InputError as `local_rows` does."""
        self._file = tempfile.TemporaryFile()  # noqa: SIM115, it lives as long as this object
        weakref.finalize(self, self._file.close)
        self._starts, self._numbers, self._unit = array("q", [0]), array("q"), ""
        for place, text in local_rows(path):
            self._unit, _, number = place.rpartition(" ")
            self._numbers.append(int(number))
            self._starts.append(self._starts[-1] + self._file.write(text.encode()))
        self._file.flush()

    def __len__(self) -> int:
        return len(self._numbers)

    def place(self, index: int) -> str:
        """File and line of a row, for messages."""
        return f"{self._unit} {self._numbers[index]}"

    def row(self, index: int) -> dict[str, Any]:
        """One row, read from the copy."""
        start, end = self._starts[index : index + 2]
        text = os.pread(self._file.fileno(), end - start, start).decode()
        return json_object(text, self.place(index))


def rows_in(path: Path) -> JsonLines | Spooled:
    """The rows of a local file, by default JSON Lines. Raises InputError if it cannot be read."""
    if path.is_file() and (format_of(path.name) or JSON_LINES) == JSON_LINES:
        with path.open("rb") as handle:
            if is_lines(handle):
                return JsonLines(path)
    return Spooled(path)
