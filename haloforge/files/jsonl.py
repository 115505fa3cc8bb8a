"""Reads and writes JSON Lines files. Errors name the file and the line, and a file is written
either completely or not at all."""

import io
import json
import os
from abc import abstractmethod
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import accumulate
from pathlib import Path
from shlex import quote
from typing import Any, TextIO, TypeVar, overload

from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.encodings import text_lines
from haloforge.files.formats import JSON_LINES, format_of, is_lines
from haloforge.files.limits import MAX_DEPTH, TOO_DEEP, is_too_deep
from haloforge.store.atomic import replacing
from haloforge.store.storage import translate_storage_errors


def read_jsonl(path: Path) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yields the line number and the parsed object of each line that is not blank.

    Raises InputError if the file is missing or empty, or if a line is not a JSON object.
    """
    empty = True
    with translate_storage_errors(str(path)), path.open("rb") as handle:
        for number, line in enumerate(text_lines(handle, str(path)), 1):
            if line.strip():
                empty = False
                yield number, json_object(line, f"{path}, line {number}")
    if empty:
        raise InputError(f"{path}: the file is empty; expected one JSON object per line")


_T = TypeVar("_T")


class LazyRows(Sequence[_T]):
    """A sequence whose items are created by the method `row` when they are accessed."""

    @abstractmethod
    def row(self, index: int) -> _T:
        """Returns the row at `index`. The index is never negative."""

    @overload
    def __getitem__(self, index: int) -> _T: ...
    @overload
    def __getitem__(self, index: slice) -> list[_T]: ...
    def __getitem__(self, index: int | slice) -> _T | list[_T]:
        if isinstance(index, slice):
            return [self.row(each) for each in range(*index.indices(len(self)))]
        # Indexing a range resolves a negative index, and raises IndexError if it is too large.
        return self.row(range(len(self))[index])


class View(LazyRows[_T]):
    """A lazy sequence with the same length as `rows`. The function `row` computes each item from
    its index."""

    def __init__(self, rows: Sequence[Any], row: Callable[[int], _T]) -> None:
        self._rows = rows
        self._row = row

    def __len__(self) -> int:
        return len(self._rows)

    def row(self, index: int) -> _T:
        return self._row(index)


class JsonLines(LazyRows[dict[str, Any]]):
    """The objects of a JSON Lines file, each of which is parsed when it is accessed.

    The whole file is validated once. Only the number and the offset of each line are kept in
    memory.
    """

    def __init__(self, path: Path) -> None:
        """Raises InputError if the file is missing, empty, invalid or in another format."""
        # If the path is not a file, `read_jsonl` reports the error below.
        if path.is_file():
            with path.open("rb") as handle:
                # Both the file's ending, if it is a known one, and its content must suggest JSON
                # Lines.
                is_jsonl = (format_of(path.name) or JSON_LINES) == JSON_LINES and is_lines(handle)
            if not is_jsonl:
                raise InputError(
                    f"{path}: expected JSON Lines in UTF-8, with one object per line; to convert "
                    f"the file, run `halo-forge data prepare --dataset {quote(str(path))} --for "
                    "sft --no-test --output sft.jsonl`"
                )
        self.path = path
        self._line_numbers = array("q", (number for number, _ in read_jsonl(path)))
        with path.open("rb") as handle:
            # The byte offset of a line is the total length of the lines before it.
            starts = array("q", accumulate(map(len, handle), initial=0))
        self._starts = array("q", (starts[number - 1] for number in self._line_numbers))

    def __len__(self) -> int:
        return len(self._starts)

    def place(self, index: int) -> str:
        """Returns the file and the line of a row, for error messages."""
        return f"{self.path}, line {self._line_numbers[index]}"

    def row(self, index: int) -> dict[str, Any]:
        """Reads the row at `index` from the file."""
        with self.path.open("rb") as handle:
            handle.seek(self._starts[index])
            return json_object(handle.readline().decode("utf-8-sig"), self.place(index))


def json_object(text: str, place: str) -> dict[str, Any]:
    """Parses `text` as a JSON object. If it is anything else, raises an InputError that names
    `place`."""
    try:
        row = json.loads(text)
    except json.JSONDecodeError as error:
        raise InputError(
            f"not valid JSON ({error.msg} at column {error.colno})", place=place
        ) from None
    except ValueError:
        # The text has an integer with more digits than Python is willing to parse.
        raise InputError("not valid JSON (an integer has too many digits)", place=place) from None
    except RecursionError:
        raise InputError(f"the JSON is {TOO_DEEP}", place=place) from None
    if not isinstance(row, dict):
        raise InputError(f"expected a JSON object, found {text[:40]!r}", place=place)
    # Counting brackets is fast, and spares most rows the slow check of their nesting depth.
    if text.count("[") + text.count("{") > MAX_DEPTH and is_too_deep(row):
        raise InputError(f"the JSON is {TOO_DEEP}", place=place)
    return row


def write_jsonl(path: Path, rows: Iterable[dict[str, Any]]) -> int:
    """Writes one JSON object per line, and returns the number of rows. The file appears only when
    it is complete."""
    return write_lines(path, (json.dumps(row, ensure_ascii=False) for row in rows))


def write_lines(path: Path, lines: Iterable[str]) -> int:
    """Writes `lines` and returns their number. The file appears only when it is complete."""
    count = 0
    with atomic_text_files(path) as [handle]:
        for line in lines:
            handle.write(line + "\n")
            count += 1
    return count


@contextmanager
def atomic_text_files(*paths: Path) -> Iterator[list[TextIO]]:
    """Opens text files for atomic writing. They appear at `paths` only after the `with` block has
    succeeded and all of them are flushed to disk."""
    with ExitStack() as stack:
        texts: list[TextIO] = []
        for path in paths:
            path.parent.mkdir(parents=True, exist_ok=True)
            file = stack.enter_context(replacing(path))
            texts.append(io.TextIOWrapper(file, "utf-8", newline="\n"))
        yield texts
        for text in texts:
            text.flush()
            os.fsync(text.fileno())


def first_fault(error: ValidationError) -> str:
    """Returns the first error in a pydantic ValidationError, formatted as `field 'name':
    message`."""
    fault = error.errors()[0]
    message = fault["msg"].removeprefix("Value error, ")
    field = ".".join(str(part) for part in fault["loc"])
    return f"field '{field}': {message}" if field else message
