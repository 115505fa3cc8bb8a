"""Unpacks tests that were pickled, compressed with zlib and encoded in base 64.

LiveCodeBench packs a JSON text in this way. SandboxFusion's copy of it packs a dict of JSON texts.
The pickle is only parsed, and never loaded, because loading could run code from the data set.
"""

import base64
import binascii
import json
import pickletools
import re
import zlib
from typing import Any

_PACKED = re.compile(r"e[AFJN][A-Za-z0-9+/]{10,}={0,2}\s*")
"""Matches base 64 whose first two bytes can be a header of zlib."""
_MAX_BYTES = 2**30
_UNREADABLE = "the tests are neither JSON nor zlib-compressed JSON in base 64"
_TEXT_OPCODES = {"UNICODE", "BINUNICODE", "BINUNICODE8", "SHORT_BINUNICODE"}
_DICT_OPCODES = {"EMPTY_DICT", "MARK", "SETITEM", "SETITEMS"}
_BOOKKEEPING_OPCODES = {"PROTO", "FRAME", "MEMOIZE", "PUT", "BINPUT", "LONG_BINPUT", "STOP"}


def is_packed(text: str) -> bool:
    """Returns whether `text` looks like packed tests."""
    return _PACKED.fullmatch(text) is not None


def unpack_tests(text: str) -> Any:
    """Returns the JSON value, or the dict of texts, that is packed in `text`. Raises ValueError if
    the text is not packed, or holds anything else."""
    decompressor = zlib.decompressobj()
    try:
        compressed = base64.b64decode(text)
        content = decompressor.decompress(compressed, _MAX_BYTES)
    except (binascii.Error, zlib.error) as error:
        raise ValueError(f"{_UNREADABLE}: {error}") from None
    if not compressed:  # The decoder skips all characters that are not base 64.
        raise ValueError(_UNREADABLE)
    if not decompressor.eof:
        fault = "incomplete" if len(content) < _MAX_BYTES else "larger than 1 GiB when unpacked"
        raise ValueError(f"the compressed tests are {fault}")
    if content.startswith((b"[", b"{")):  # The JSON was compressed without pickling it.
        return json.loads(content)
    texts = []
    is_dict = False
    for opcode, operand, _ in pickletools.genops(content):
        if opcode.name in _TEXT_OPCODES:
            texts.append(str(operand))
        elif opcode.name in _DICT_OPCODES:
            is_dict = True
        elif opcode.name not in _BOOKKEEPING_OPCODES:
            raise ValueError(
                "the tests are a pickle that could run code when it is loaded (opcode "
                f"{opcode.name}), so they are refused"
            )
    if is_dict and texts and len(texts) % 2 == 0:
        # A pickle has each key just before its value.
        return dict(zip(texts[::2], texts[1::2], strict=True))
    if is_dict or len(texts) != 1:
        raise ValueError(
            f"the compressed tests unpack to {len(texts)} strings instead of one JSON text"
        )
    return json.loads(texts[0])
