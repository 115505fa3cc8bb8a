"""Serialises the messages between the tests and the solution, each as one line of JSON.

None, bool, int, float and str are plain JSON, with NaN and Infinity allowed. A value of another
known type (see `known.py`) is an object with one field, which maps the type's name to the parts
from which the value is rebuilt. An instance of a subclass is sent as the known type that it derives
from. It is read with that type's methods, so the subclass's overrides are never called.

Mutable containers are shared: both sides keep a copy under the same number, and each line carries
the content of the containers that are new or have changed. If a call changes a list in place or
returns it, the caller therefore sees the same list, as it would within one process.

The tests and the solution run in separate sandboxes. An object that is not copied stays on its
side, and a reference to it is sent. These tables name the known types:

- `SCALARS` are int, float and str.
- `CONTAINERS` are mutable, and map to the attributes that are needed to create an empty one.
- `ELEMENTS` are immutable collections, such as tuples, and map to their constructors.
- `PARTS` are other values, such as dates, and map to the attributes from which they are rebuilt.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable
from itertools import chain, count
from typing import Any

from haloforge.verify.function.known import (
    CONTAINERS,
    ELEMENTS,
    PARTS,
    SCALARS,
    base_of,
    content_of,
    fill,
    is_same,
    parts_of,
    rebuild,
)

# The maximum nesting depth of tuples and other immutable values. Mutable containers have no such
# limit.
MAX_DEPTH = 1000
# Integers from this size on are sent in hexadecimal, because Python limits the length of decimal
# numbers.
HEX_FROM = 1 << 63
# Every message carries the changes to shared containers, as long as both their number and their
# total length are below this limit.
SMALL_LIMIT = 32
PIPE_BYTES = 1 << 20  # The size of a pipe's buffer, in bytes.
MAX_ERROR_TEXT = 500  # At most this many characters of an exception's text are sent.
_MAX_ERROR_ARGUMENTS = 9  # At most this many arguments of an exception are sent.
_FRAMES_PER_LEVEL = 5  # Each level of nesting takes at most this many stack frames.
BATCH = 1000  # The number of containers that are serialised at once.


class CrossingError(Exception):
    """A value cannot be sent, because it is nested too deeply or no reference can stand for it."""


class Codec:
    """Encodes messages as lines and decodes them, for one side of the connection.

    `refer(value, base)` is called for each value whose type is not exactly a known type. `base` is
    the known type that the value derives from, or None. `refer` returns a reference to the value,
    or None to send the value as a `base`. `resolve(tag, content)` returns the value for a reference
    that the other side has sent.
    """

    def __init__(
        self, refer: Callable[[Any, Any], Any], resolve: Callable[[str, Any], Any]
    ) -> None:
        self.refer = refer
        self.resolve = resolve
        # The JSON decoder calls `decode_tagged` for each object while it parses.
        self.loads = json.JSONDecoder(object_hook=self.decode_tagged).decode
        self.read_only: set[int] = set()
        """The numbers of the shared containers that the other side may not change."""
        # Whether the other side may change the containers in the line that is being encoded.
        self.writable = True
        self.filling = False  # Whether `from_line` is updating the shared containers.
        self.forget()

    def forget(self) -> None:
        """Stops sharing all containers. The other side must do the same."""
        self.shared: list[Any] = []  # A container's number is its index in this list.
        self.numbers: dict[int, int] = {}  # Maps a container's `id` to its number.
        # The content of each shared container when it was last sent or received.
        self.sent: list[list[Any]] = []
        self.read_only.clear()

    def is_small(self) -> bool:
        """Returns whether the shared containers are small enough to check for changes with every
        message."""
        return len(self.shared) < SMALL_LIMIT and sum(map(len, self.sent)) < SMALL_LIMIT

    def to_line(self, message: list[Any], whole: bool = False, read_only: bool = False) -> bytes:
        """Encodes a message as one line of UTF-8, in which lone surrogates are allowed.

        The line includes the changes to shared containers if `whole` is true or if few containers
        are shared. With `read_only`, the other side cannot change the containers that this line
        shares for the first time. If encoding raises an exception, no new container becomes shared.
        """
        first_new = len(self.shared)
        limit = sys.getrecursionlimit()
        sys.setrecursionlimit(limit + _FRAMES_PER_LEVEL * MAX_DEPTH)
        self.writable = not read_only
        try:
            encoded = [self.encode(part) for part in message]
            sends_changes = whole or (not self.filling and self.is_small())
            changed = self.changed() if sends_changes else {}
            changes = [[number, self.encode_all(content)] for number, content in changed.items()]
            new_contents, new_contents_json = self.new_contents_from(first_new)
            # The line is `[message, changed containers, contents of new containers]`. The contents
            # are already JSON text, so they are spliced in before the last bracket.
            unclosed_list = dumps([encoded, changes])[:-1]
            text = f"{unclosed_list},[{','.join(new_contents_json)}]]\n"
        except BaseException:
            for each in self.shared[first_new:]:
                del self.numbers[id(each)]
            del self.shared[first_new:]
            raise
        finally:
            sys.setrecursionlimit(limit)
        for number, content in changed.items():
            self.sent[number] = content
        self.sent += new_contents
        if read_only:
            self.read_only.update(range(first_new, len(self.shared)))
        return text.encode("utf-8", "surrogatepass")

    def changed(self) -> dict[int, list[Any]]:
        """Returns the content of each container that has changed since it was last sent, by
        number."""
        changed_contents = {}
        for number, container in enumerate(self.shared[: len(self.sent)]):
            content = content_of(container)
            if not is_same(content, self.sent[number]):
                changed_contents[number] = content
        return changed_contents

    def new_contents_from(self, old: int) -> tuple[list[list[Any]], list[str]]:
        """Returns the contents of the shared containers from number `old` on, both as lists and as
        pieces of JSON text. Containers that are nested in them are included."""
        contents: list[list[Any]] = []
        texts = []
        batch = []
        next_number = old
        while next_number < len(self.shared):
            content = content_of(self.shared[next_number])
            contents.append(content)
            batch.append(self.encode_all(content))  # This appends nested containers to `shared`.
            next_number += 1
            if len(batch) == BATCH or next_number == len(self.shared):
                texts.append(dumps(batch)[1:-1])  # Serialising in batches saves memory.
                batch = []
        return contents, texts

    def encode(self, value: Any, depth: int = 0) -> Any:
        """Converts `value` to types that JSON can represent."""
        kind = type(value)
        if value is None or kind in (bool, float, str):
            return value
        if kind is int:
            return value if -HEX_FROM < value < HEX_FROM else {"int": hex(value)}
        # `base` is the nearest known type that the value derives from, or None.
        base, name = base_of(kind)
        if base is not kind:
            reference = self.refer(value, base)
            if reference is not None:
                return reference
        return self.encode_as(value, base, name, depth)

    def encode_as(self, value: Any, base: Any, name: str, depth: int = 0) -> Any:
        """Encodes `value` as an instance of the known type `base`, using only the methods of
        `base`."""
        if name in SCALARS:  # For example, `int.__int__(value)` gives a plain int.
            return self.encode(getattr(base, f"__{name}__")(value))
        if name == "bytes":
            return {name: base.hex(value)}
        if name in CONTAINERS:
            return self.share(value, base, name)
        if depth == MAX_DEPTH:
            raise CrossingError(
                f"a value is nested more than {MAX_DEPTH} levels deep, which is too deep to send "
                "between the solution's process and the tests' process"
            )
        if name in ELEMENTS:
            return {name: self.encode_all(list(base.__iter__(value)), depth + 1)}
        return {name: self.encode_all(parts_of(value, base, PARTS[name]), depth + 1)}

    def share(self, shared: Any, base: Any, name: str) -> Any:
        """Gives a container a number if it has none, and returns the reference to it. The
        container's content is sent separately."""
        number = self.numbers.setdefault(id(shared), len(self.shared))
        if number == len(self.shared):
            self.shared.append(shared)
        # A read-only container becomes writable once it is sent in a line that allows changes.
        if self.writable:
            self.read_only.discard(number)
        if not CONTAINERS[name]:  # The container needs no attributes, such as a deque's `maxlen`.
            return {name: number}
        return {name: [number, *map(self.encode, parts_of(shared, base, CONTAINERS[name]))]}

    def encode_all(self, parts: list[Any], depth: int = 0) -> Any:
        """Encodes each of `parts`, with fast paths for many scalars and for many lists."""
        kinds = set(map(type, parts))
        if kinds <= {float, str, bool, type(None)}:
            return parts
        if kinds <= {int, float, bool} and min(parts) > -HEX_FROM and max(parts) < HEX_FROM:
            return parts
        if kinds == {list}:  # Distinct new lists are sent as a range of numbers.
            first = len(self.shared)
            numbers = dict(zip(map(id, parts), count(first)))
            are_distinct = len(numbers) == len(parts)
            if are_distinct and self.numbers.keys().isdisjoint(numbers):
                self.numbers.update(numbers)
                self.shared += parts
                return {"lists": [first, len(parts)]}
        return [self.encode(part, depth) for part in parts]

    def from_line(self, line: bytes | bytearray) -> list[Any]:
        """Decodes a line into a message, and updates the shared containers. It may raise any
        Exception for a line that `to_line` did not write."""
        first_new = len(self.shared)
        limit = sys.getrecursionlimit()
        was_filling = self.filling
        # Each new container takes at least one byte of the line, so a short line cannot make this
        # side allocate many.
        self.max_num_shared = first_new + len(line)
        sys.setrecursionlimit(limit + _FRAMES_PER_LEVEL * MAX_DEPTH)
        try:
            text = str(line, "utf-8", "surrogatepass")
            message, changes, new_contents = self.loads(text)
        finally:
            sys.setrecursionlimit(limit)
        if type(message) is not list or first_new + len(new_contents) != len(self.shared):
            raise ValueError("the message is malformed")
        self.sent += new_contents
        # Filling a set or a dictionary may send a nested request for the hash of a remote object.
        self.filling = True
        for number, content in chain(changes, enumerate(new_contents, first_new)):
            if type(content) is not list:
                raise ValueError(
                    f"expected a list as a container's content, found {type(content).__name__}"
                )
            container = self.container_at(number)
            if number in self.read_only:
                continue
            if type(container) is list:
                container[:] = content
                self.sent[number] = content
            else:
                fill(container, content)
                self.sent[number] = content_of(container)
        self.filling = was_filling
        return message

    def decode_tagged(self, tagged: dict[str, Any]) -> Any:
        """Returns the value that a tagged JSON object stands for."""
        ((tag, content),) = tagged.items()
        if tag == "int":
            return int(content, 16)
        if tag == "bytes":
            return bytes.fromhex(content)
        if tag in CONTAINERS:
            has_attributes = bool(CONTAINERS[tag])
            number, *parts = content if has_attributes else [content]
            if number == len(self.shared):  # A new container starts empty, and is filled later.
                container = rebuild(tag, parts)
                self.numbers[id(container)] = len(self.shared)
                self.shared.append(container)
            _, actual_tag = base_of(type(self.container_at(number)))
            if actual_tag != tag:
                raise ValueError(f"container {number} is not of type {tag}")
            return self.shared[number]
        if tag not in PARTS and tag not in ELEMENTS and tag != "lists":
            return self.resolve(tag, content)
        # Only a list is accepted here, because a short message could describe a range of any
        # length.
        if type(content) is not list:
            raise ValueError(
                f"expected a list as the content of '{tag}', found {type(content).__name__}"
            )
        if tag in ELEMENTS:
            return ELEMENTS[tag](content)
        if tag in PARTS:
            return rebuild(tag, content)
        return self._new_empty_lists(content)

    def _new_empty_lists(self, first_and_length: list[Any]) -> list[Any]:
        """Creates and shares the lists that the tag "lists" stands for. They are filled later."""
        first, length = first_and_length
        if first != len(self.shared) or first + length > self.max_num_shared:
            raise ValueError("the message declares lists with an invalid start or count")
        lists: list[Any] = [[] for _ in range(length)]
        self.numbers.update(zip(map(id, lists), count(first)))
        self.shared += lists
        return lists

    def container_at(self, number: Any) -> Any:
        """Returns the shared container with this number, which may come from a forged message."""
        if type(number) is not int or number < 0:
            raise ValueError(f"invalid container number: {number!s:.50}")
        return self.shared[number]


def arguments_of(error: BaseException) -> tuple[Any, ...]:
    """Returns the arguments of an exception if they are short plain data. Otherwise it returns a
    tuple with the exception's text."""
    try:
        kept = error.args[:_MAX_ERROR_ARGUMENTS]
        args = tuple(part[:MAX_ERROR_TEXT] if type(part) is str else part for part in kept)
        # A trial encoding checks that the arguments are short plain data.
        if len(Codec(refuse, refuse).to_line([args])) > _MAX_ERROR_ARGUMENTS * MAX_ERROR_TEXT:
            raise CrossingError
    except Exception:
        args = (text_of(error),)
    return args


def text_of(error: BaseException) -> str:
    """Returns the start of an exception's text, or an empty string if its `__str__` fails."""
    try:
        return str(error)[:MAX_ERROR_TEXT]
    except Exception:
        return ""


def refuse(*_: Any) -> Any:
    """Raises CrossingError. It is the callback of a `Codec` that accepts only plain data, and no
    references to objects."""
    raise CrossingError


dumps = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":")).encode


class Lines:
    """Reads and writes whole lines through a pair of pipes. `most` limits the total bytes read."""

    def __init__(self, read_fd: int, write_fd: int, most: int | None = None) -> None:
        self.read_fd = read_fd
        self.write_fd = write_fd
        self.bytes_left = most
        self.buffer = bytearray()

    def write(self, line: bytes) -> None:
        """Writes a line. Raises BrokenPipeError if the other side has ended."""
        rest = memoryview(line)
        while rest:
            rest = rest[os.write(self.write_fd, rest) :]

    def read(self) -> bytearray:
        """Returns the next line. Raises EOFError if the pipe is closed, and OverflowError if the
        limit on bytes is exceeded."""
        start = 0
        size = 1 << 16
        while (end := self.buffer.find(b"\n", start)) < 0:
            start = len(self.buffer)
            data = os.read(self.read_fd, size)
            # If one read was not enough, the line is long, so later reads are larger.
            size = PIPE_BYTES
            if not data:
                raise EOFError
            if self.bytes_left is not None:
                self.bytes_left -= len(data)
                if self.bytes_left < 0:
                    raise OverflowError
            self.buffer += data
        line = self.buffer[:end]
        del self.buffer[: end + 1]
        return line
