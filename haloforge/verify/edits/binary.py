"""Git's binary patches, which carry the bytes that a text cannot."""

import base64
import hashlib
import io
import string
import zlib
from collections.abc import Sequence

from haloforge.verify.edits.draft import MAX_BYTES, EditError
from haloforge.verify.edits.hunks import CountSearch

HEADER = "GIT binary patch"
_LENGTHS = string.ascii_uppercase + string.ascii_lowercase
"""The first letter of a line gives the number of its bytes."""
_COPY = 0x80


def blob_id(content: bytes | None) -> str:
    """Git's name for this content, or for a missing file."""
    if content is None:
        return "0" * 40
    return hashlib.sha1(b"blob %d\0%b" % (len(content), content), usedforsecurity=False).hexdigest()


def binary_patch(old: bytes | None, new: bytes | None) -> str:
    """What follows the first headers in the diff of a binary file."""
    lines = [f"index {blob_id(old)}..{blob_id(new)}", HEADER, f"literal {len(new or b'')}"]
    packed = io.BytesIO(zlib.compress(new or b""))
    while chunk := packed.read(len(_LENGTHS)):
        lines.append(_LENGTHS[len(chunk) - 1] + base64.b85encode(chunk, pad=True).decode())
    return "\n".join(lines) + "\n\n"


def patched_binary(old: bytes, lines: Sequence[str], index: str, count: CountSearch) -> bytes:
    """The file after the `lines` that follow HEADER. `index` has the ids of both versions, which
    are checked. Raises EditError."""
    try:
        chunks = [base64.b85decode(line[1:])[: _LENGTHS.index(line[0]) + 1] for line in lines[1:]]
        data = zlib.decompressobj().decompress(b"".join(chunks), MAX_BYTES)
        is_delta = lines[0].startswith("delta")
        count(len(data) if is_delta else len(data) // 10)
        new = _with_delta(old, data) if is_delta else data
    except (ValueError, IndexError, zlib.error):
        raise EditError("the binary patch is damaged") from None
    old_id, _, new_id = index.partition(" ")[0].partition("..")
    for name, content in ((old_id, old), (new_id, new)):
        if name not in (blob_id(content), blob_id(content or None)):
            raise EditError("the binary patch does not match the file")
    return new


def _with_delta(old: bytes, delta: bytes) -> bytes:
    """The format is that of deltas in gitformat-pack(5)."""
    stream = io.BytesIO(delta)
    for _ in range(2):  # the sizes of both versions, whose ids are checked instead
        while stream.read(1)[0] >= _COPY:
            pass
    new = bytearray()
    while (command := int.from_bytes(stream.read(1))) and len(new) <= MAX_BYTES:
        if command < _COPY:
            new += stream.read(command)
            continue
        fields = bytes(stream.read(1)[0] if command >> bit & 1 else 0 for bit in range(7))
        start = int.from_bytes(fields[:4], "little")
        new += old[start : start + (int.from_bytes(fields[4:], "little") or 0x10000)]
    return bytes(new)
