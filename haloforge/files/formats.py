"""Chooses the reader for a data file by the ending of its name. This module also has the readers
for JSON.

A reader takes a file's location and its open handle, and returns `Rows`. That is an iterator over
each row's place for error messages, such as `data.jsonl, line 7`, and its JSON text.
"""

import bz2
import gzip
import io
import json
import lzma
import re
from collections.abc import Callable
from typing import Any, NamedTuple

import pyarrow as pa

from haloforge.errors import InputError
from haloforge.files import limits
from haloforge.files.encodings import encoding_of, text_lines
from haloforge.files.tables import Rows, arrow_rows, csv_rows, parquet_rows, sheet_rows

_WINDOW = 2**16
"""The size of the chunks in which a JSON file is inspected and read."""
_ARRAY_START = re.compile(
    r"\s*"
    r'(\{\s*\n\s*"(data|rows|examples|records|problems)"\s*:\s*)?'  # An optional `{ "data":`.
    r"\[\s*"  # The array's opening bracket.
    r"(?=[{\]]|\[\s*\{)"  # An object, a list of objects or the end of the array must follow.
)
"""Matches the start of an array of rows, or of an object whose only field is such an array. The
object must have a line break after its opening brace, which never happens in JSON Lines."""
_MULTILINE = re.compile(r'\s*\{\s*\n\s*"')
"""Matches the start of a JSON object that spans several lines."""
_MESSAGE_START = re.compile(r'\{\s*"(role|content)"')
"""Matches the start of a chat message, such as `{"role"`."""
_LINE_ENDS = re.compile(r"\n\s*")
_LONGEST_WORD = 20
"""A JSON error within this many characters of the buffer's end may only mean that the text is cut
off there. The parser reports a truncated word, such as `tru`, at its first character."""


class Format(NamedTuple):
    """Describes how to read a file."""

    rows: Callable[[str, Any], Rows]
    """The function that parses the file's bytes into rows."""
    decompress: Callable[[Any], Any] | None
    """The function that opens a compressed stream, or None if the file is not compressed."""
    seeking: bool
    """Whether the format needs random access, and so cannot be read as a stream."""


def format_of(name: str) -> Format | None:
    """Returns the format of a file by the ending of its name, or None if the ending is unknown."""
    if (match := _FILE_ENDING.search(name.lower())) is None:
        return None
    ending, compression = match.groups()
    rows = _trajectory_rows if is_trajectory_file(name) else _READERS[ending]
    return Format(rows, _COMPRESSIONS.get(compression), ending in _SEEKING)


def is_trajectory_file(name: str) -> bool:
    """Returns whether `name` ends in `.traj.json`. The coding agent mini-swe-agent saves the
    conversation of one task, its trajectory, in such a file."""
    return name.lower().endswith(".traj.json")


def _trajectory_rows(location: str, handle: io.BufferedReader) -> Rows:
    """Yields a trajectory file of mini-swe-agent as one row. Early versions of the agent saved only
    the list of messages, so such a list is wrapped in an object."""
    rows = [*json_rows(location, handle)]
    texts = [text for _, text in rows]
    if texts and _MESSAGE_START.match(texts[0]):
        messages = ",".join(text.strip() for text in texts)
        row = f'{{"trajectory_format": "mini-swe-agent", "messages": [{messages}]}}'
        rows = [(f"{location}, row 1", row)]
    yield from rows


def json_rows(location: str, handle: io.BufferedReader) -> Rows:
    """Yields the rows of a JSON file, which may be JSON Lines, an array, or a series of objects
    that span several lines each. The lines of JSON Lines are not parsed."""
    encoding, multiline = _sniff(handle)
    if multiline:
        yield from _multiline_rows(location, io.TextIOWrapper(handle, encoding))
        return
    for number, line in enumerate(text_lines(handle, location), 1):
        if line.strip():
            yield f"{location}, line {number}", line


def is_lines(handle: io.BufferedReader) -> bool:
    """Returns whether a file is JSON Lines in UTF-8, as opposed to the other forms that `json_rows`
    reads."""
    encoding, multiline = _sniff(handle)
    return encoding.startswith("utf-8") and not multiline


def _sniff(handle: io.BufferedReader) -> tuple[str, bool]:
    """Returns the encoding of a JSON file, and whether its rows may span several lines."""
    head = handle.peek(_WINDOW)
    encoding = encoding_of(head)
    text = head.decode(encoding, "ignore")
    return encoding, bool(_ARRAY_START.match(text) or _MULTILINE.match(text))


def _multiline_rows(location: str, source: io.TextIOWrapper) -> Rows:
    """Yields each JSON object in `source`, rewritten to a single line. Only one row and one chunk
    of text are in memory at a time.

    The loop tries to parse one object at `position` in `buffer`. If the buffer ends before that
    object does, it reads more text and tries again. It ends at the first text that is no object,
    which must be the brackets that close the file.
    """
    # Integers are kept as text, because Python refuses to parse very long integers.
    decode = json.JSONDecoder(parse_int=str).raw_decode
    buffer = source.read(_WINDOW)
    array_start = _ARRAY_START.match(buffer)
    position = array_start.end() if array_start else 0
    num_dropped_lines = 0
    num_rows = 0
    is_file_read = False
    while True:
        position = _skip_separators(buffer, position)
        if buffer.startswith(("{", "[") if array_start else "{", position):
            try:
                _, end = decode(buffer, position)
            except RecursionError:
                raise InputError(
                    f"{location}, row {num_rows + 1}: the JSON is {limits.TOO_DEEP}"
                ) from None
            except json.JSONDecodeError as error:
                if is_file_read or not _may_be_cut_off(buffer, error):
                    line = num_dropped_lines + buffer.count("\n", 0, error.pos) + 1
                    raise InputError(
                        f"{location}, line {line}: not valid JSON ({error.msg} at column "
                        f"{error.colno})"
                    ) from None
            else:
                num_rows += 1
                row = _LINE_ENDS.sub(" ", buffer[position:end])
                if row.startswith("["):  # A conversation may be a plain list of turns.
                    row = f'{{"messages": {row}}}'
                yield f"{location}, row {num_rows}", row
                position = end
                continue
        elif is_file_read or position < len(buffer):
            break  # There are no more rows.
        # The buffer ends before the next row does, so the parsed text is dropped and more is read.
        # The buffer doubles each time, so that a long row is parsed only a few times.
        num_dropped_lines += buffer.count("\n", 0, position)
        num_unparsed = len(buffer) - position
        room = limits.MAX_ROW + 1 - num_unparsed
        if room <= 0:
            raise limits.too_long(f"{location}, row {num_rows + 1}")
        doubling_size = max(_WINDOW, num_unparsed)
        more = source.read(min(doubling_size, room))
        buffer = buffer[position:] + more
        position = 0
        is_file_read = not more
    rest = buffer[position:] + source.read(_WINDOW)
    closing = _closing_brackets(array_start)
    rest_without_spaces = "".join(rest.split())
    if rest_without_spaces != closing:
        line = num_dropped_lines + buffer.count("\n", 0, position) + 1
        expected = repr(closing) if closing else "a JSON object"
        found = repr(rest[:40]) if rest else "the end of the file"
        raise InputError(
            f"{location}, line {line}: not valid JSON: expected {expected}, found {found}"
        )


def _skip_separators(text: str, position: int) -> int:
    """Returns the position after any white space and commas at `position`."""
    while position < len(text) and (text[position].isspace() or text[position] == ","):
        position += 1
    return position


def _may_be_cut_off(text: str, error: json.JSONDecodeError) -> bool:
    """Returns whether `error` may only mean that `text` ends in the middle of a row."""
    is_near_end = len(text) - error.pos < _LONGEST_WORD
    return is_near_end or error.msg.startswith("Unterminated")


def _closing_brackets(array_start: re.Match[str] | None) -> str:
    """Returns what must follow the last row: the brackets that `array_start` has left open."""
    if array_start is None:
        return ""
    is_inside_object = bool(array_start[1])
    return "]}" if is_inside_object else "]"


_READERS: dict[str, Callable[[str, Any], Rows]] = {
    ".jsonl": json_rows,
    ".ndjson": json_rows,
    ".json": json_rows,
    ".csv": csv_rows,
    ".tsv": csv_rows,
    ".xlsx": sheet_rows,
    ".parquet": parquet_rows,
    ".arrow": arrow_rows,
}
ENDINGS = ", ".join(_READERS)
JSON_LINES = Format(json_rows, decompress=None, seeking=False)
_SEEKING = (".xlsx", ".parquet", ".arrow")
_COMPRESSIONS: dict[str, Callable[[Any], Any]] = {
    ".gz": gzip.open,
    ".bz2": bz2.open,
    ".xz": lzma.open,
    ".zst": lambda handle: pa.CompressedInputStream(handle, "zstd"),
}
_ANY_FORMAT = "|".join(map(re.escape, _READERS))
_ANY_COMPRESSION = "|".join(map(re.escape, _COMPRESSIONS))
_FILE_ENDING = re.compile(f"({_ANY_FORMAT})({_ANY_COMPRESSION})?$")
"""Matches the ending of a format and an optional ending of a compression, as in `.jsonl.gz`."""
