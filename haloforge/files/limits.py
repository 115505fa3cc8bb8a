"""Limits on the size of input, which docs/limits.md lists, and the checks of them."""

import io
from collections import deque
from collections.abc import Callable
from typing import Any

from haloforge.errors import InputError

MAX_ROW = 512 * 10**6
"""Characters of a row, and bytes of an unpacked workbook."""
MAX_DEPTH = 100
"""Levels of lists and objects in JSON and YAML."""
MAX_YAML = 10**6
"""Characters of a YAML file, also with its aliases expanded."""
MAX_RATIO, ANY_RATIO = 500, 256 * 10**6
"""Decompressed data may be MAX_RATIO times as large as the compressed data, or ANY_RATIO bytes."""
TOO_DEEP = f"nested too deeply; the limit is {MAX_DEPTH} levels"
_CHUNK = 2**20


def too_long(place: str) -> InputError:
    return InputError(f"{place}: the row is too long; the limit is {MAX_ROW:,} characters")


def is_too_deep(value: Any) -> bool:
    """Whether a parsed value has more than MAX_DEPTH levels."""
    level = [value]
    for _ in range(MAX_DEPTH + 1):
        if not (containers := [each for each in level if isinstance(each, dict | list)]):
            return False
        level = [part for c in containers for part in (c.values() if isinstance(c, dict) else c)]
    return True


class _Counted(io.RawIOBase):
    """A stream that counts the bytes that are read from it."""

    def __init__(self, handle: Any) -> None:
        self._handle, self.count = handle, 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._handle.read(len(buffer))
        buffer[: len(data)] = data
        self.count += len(data)
        return len(data)


class Decompressed(io.RawIOBase):
    """The data in a compressed stream. Raises InputError if it expands beyond the limit."""

    def __init__(self, handle: Any, decompress: Callable[[Any], Any], place: str) -> None:
        self._packed, self._place = _Counted(handle), place
        self._unpacked, self._count = decompress(self._packed), 0
        self._ahead: deque[memoryview] = deque()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if not self._ahead:
            self._read_ahead()
        if not self._ahead:
            return 0
        chunk = self._ahead.popleft()
        size = min(len(chunk), len(buffer))
        buffer[:size] = chunk[:size]
        if size < len(chunk):
            self._ahead.appendleft(chunk[size:])
        return size

    def _read_ahead(self) -> None:
        """Reads on for as long as the ratio is too high, so that the refusal comes before millions
        of rows are parsed."""
        while chunk := self._unpacked.read(_CHUNK):
            self._ahead.append(memoryview(chunk))
            self._count += len(chunk)
            if self._count <= MAX_RATIO * self._packed.count:
                return
            if self._count > ANY_RATIO:
                raise InputError(
                    f"{self._place}: it expands too much; the limit is {MAX_RATIO} times its size, "
                    f"or {ANY_RATIO:,} bytes; decompress it yourself if it is sound"
                )
