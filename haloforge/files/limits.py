"""Limits on the size of input files, and the checks that enforce them. See docs/limits.md."""

import io
from collections import deque
from collections.abc import Callable
from typing import Any

from haloforge.errors import InputError

MAX_ROW = 512 * 10**6
"""The maximum number of characters in a row, and of bytes in an unpacked Excel workbook."""
MAX_DEPTH = 100
"""The maximum nesting depth of lists and objects in JSON and YAML."""
MAX_YAML = 10**6
"""The maximum number of characters in a YAML file, both before and after expanding its aliases."""
MAX_RATIO = 500
"""The maximum ratio of the decompressed size to the compressed size."""
ANY_RATIO = 256 * 10**6
"""Decompressed data of up to this many bytes is accepted at any compression ratio."""
TOO_DEEP = f"nested too deeply; the limit is {MAX_DEPTH} levels"
_CHUNK_BYTES = 2**20


def too_long(place: str) -> InputError:
    return InputError(f"the row is too long; the limit is {MAX_ROW:,} characters", place=place)


def is_too_deep(value: Any) -> bool:
    """Returns whether a parsed value is nested more than MAX_DEPTH levels deep."""
    level = [value]
    for _ in range(MAX_DEPTH + 1):
        containers = [each for each in level if isinstance(each, dict | list)]
        if not containers:
            return False
        level = []
        for container in containers:
            level.extend(container.values() if isinstance(container, dict) else container)
    return True


class _CountingStream(io.RawIOBase):
    """A stream that counts the bytes that are read from it."""

    def __init__(self, handle: Any) -> None:
        self._handle = handle
        self.count = 0

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._handle.read(len(buffer))
        buffer[: len(data)] = data
        self.count += len(data)
        return len(data)


class Decompressed(io.RawIOBase):
    """A stream of the decompressed data of another stream. Reading raises InputError if the data
    expands beyond the limit."""

    def __init__(self, handle: Any, decompress: Callable[[Any], Any], place: str) -> None:
        self._compressed = _CountingStream(handle)
        self._place = place
        self._decompressed = decompress(self._compressed)
        self._bytes_decompressed = 0
        self._buffered: deque[memoryview] = deque()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if not self._buffered:
            self._read_ahead()
        if not self._buffered:
            return 0
        chunk = self._buffered.popleft()
        size = min(len(chunk), len(buffer))
        buffer[:size] = chunk[:size]
        if size < len(chunk):
            self._buffered.appendleft(chunk[size:])
        return size

    def _read_ahead(self) -> None:
        """Buffers the next chunk, and keeps reading while the compression ratio is too high. A file
        that expands too much is thus refused before millions of its rows are parsed."""
        while chunk := self._decompressed.read(_CHUNK_BYTES):
            self._buffered.append(memoryview(chunk))
            self._bytes_decompressed += len(chunk)
            if self._bytes_decompressed <= MAX_RATIO * self._compressed.count:
                return
            if self._bytes_decompressed > ANY_RATIO:
                raise InputError(
                    f"{self._place}: the file is refused for safety, because it decompresses to "
                    f"more than {ANY_RATIO:,} bytes and more than {MAX_RATIO} times its size; if "
                    "you trust the file, decompress it yourself"
                )
