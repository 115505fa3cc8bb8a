"""Text files in the encoding that their byte order mark names, else in UTF-8.

The old code pages cannot be told apart by a file's bytes, so none is guessed.
"""

import codecs
import io
from collections.abc import Iterator
from functools import partial

from haloforge.errors import InputError
from haloforge.files import limits

# In this order: the mark of UTF-32 begins with that of UTF-16.
_MARKS = {
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}


def encoding_of(head: bytes) -> str:
    """The encoding of a text, by its first bytes."""
    return next((name for mark, name in _MARKS.items() if head.startswith(mark)), "utf-8")


def text_lines(handle: io.BufferedReader, place: str, newline: str | None = "\n") -> Iterator[str]:
    """The lines in `handle`, with their ends; `newline` is that of `open`.

    Raises InputError that names `place` and the line for bytes that are not text, and for a line
    that is too long."""
    number = 0
    try:
        text = io.TextIOWrapper(handle, encoding_of(handle.peek(4)), newline=newline)
        for number, line in enumerate(iter(partial(text.readline, limits.MAX_ROW + 1), ""), 1):
            if len(line) > limits.MAX_ROW:
                raise limits.too_long(f"{place}, line {number}")
            yield line
    except UnicodeDecodeError as error:
        data, start = error.object, error.start  # of the chunk that was being decoded
        number += 1 + data.count(b"\n", 0, start)
        head, tail = data[:start].rpartition(b"\n")[2], data[start:].partition(b"\n")[0]
        found = (head[-20:] + tail[:20]).strip()
        raise InputError(
            f"{place}, line {number}: not {error.encoding.upper()} text, found {found!r}; save the "
            "file as UTF-8 (in Excel as 'CSV UTF-8')"
        ) from None
