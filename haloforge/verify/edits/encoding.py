"""Converts between a file's bytes and the text that a model sees and edits.

A model does not see a file's encoding, byte-order mark or style of line endings, so these are
preserved when the file is edited.
"""

import codecs
from contextlib import suppress
from io import BytesIO
from tokenize import detect_encoding

from haloforge.verify.edits.lines import differences, lines_of

BOM = "\ufeff"
_BOM_ENCODINGS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}
_DECLARATION_WINDOW = 400
"""The number of characters at the start of a file that are searched for a `coding:` comment."""
_ASCII_PROBE = "# a\\u+~.\n"
"""Text that any real source encoding decodes unchanged, unlike UTF-7 or `unicode_escape`."""


def normalized_newlines(text: str) -> str:
    """Returns `text` without a byte-order mark, and with CRLF line endings converted to LF."""
    return text.removeprefix(BOM).replace("\r\n", "\n")


def text_of(content: bytes) -> str:
    """Decodes a file's bytes into text with LF line endings and no byte-order mark."""
    return normalized_newlines(content.decode(_encoding_of(content)))


def content_of(text: str, old: bytes) -> bytes:
    """Encodes `text` with the encoding, byte-order mark and line endings of the file's `old`
    content.

    If the text has CRLF line endings or declares a different encoding, that choice is respected.
    Raises UnicodeError if the encoding cannot represent one of its characters.
    """
    encoding = _encoding_of(old)
    old_text = old.decode(encoding)
    if "\r\n" in old_text and "\r\n" not in text:
        text = _with_line_ends(text, old_text.removeprefix(BOM))
    if old_text.startswith(BOM):
        return (BOM + text.removeprefix(BOM)).encode(encoding)
    if _declared_encoding(text) != _declared_encoding(old_text):
        encoding = _declared_encoding(text) or "utf-8"
    return text.encode(encoding)


def ending_like(old: str, text: str) -> str:
    """Removes the final newline from `text` if `old` has none. Diffs are the only edit format that
    can state whether a file ends with a newline."""
    if old and not old.endswith("\n"):
        return text.removesuffix("\n").removesuffix("\r")
    return text


def _encoding_of(content: bytes) -> str:
    """Returns an encoding in which `content` can be decoded and encoded again without loss. The
    fallback is Latin-1, which always works."""
    marked = [name for mark, name in _BOM_ENCODINGS.items() if content.startswith(mark)]
    declared = _declared_encoding(content[:_DECLARATION_WINDOW].decode("latin-1"))
    for encoding in filter(None, [*marked, declared, "utf-8"]):
        with suppress(UnicodeError):
            if content.decode(encoding).encode(encoding) == content:
                return encoding
    return "latin-1"


def _declared_encoding(text: str) -> str | None:
    """Returns the encoding that a PEP 263 comment declares, or None. Codecs that are not meant for
    source files, such as Punycode, are ignored."""
    head = BytesIO(text[:_DECLARATION_WINDOW].encode("ascii", "replace"))
    with suppress(SyntaxError, LookupError, UnicodeError):
        encoding, lines = detect_encoding(head.readline)
        # The codec for domain names, IDNA, would pass the probe, so it is ruled out by name.
        if encoding.lower() != "idna" and _ASCII_PROBE.encode().decode(encoding) == _ASCII_PROBE:
            return encoding if b"coding" in b"".join(lines) else None
    return None


def _with_line_ends(text: str, before: str) -> str:
    """Gives `text` the line endings of the file `before`. Unchanged lines keep their ending, and a
    new line gets the ending of the line that was at its position."""
    if before.count("\r\n") == before.count("\n"):
        return text.replace("\n", "\r\n")
    lines = lines_of(before)
    new_lines = lines_of(text)
    changes = differences(lines_of(before.replace("\r\n", "\n")), new_lines)
    # Each change replaces the lines at the indices `old` with those at the indices `new`. Going
    # backwards keeps the indices of the remaining changes valid.
    for change in reversed(changes):
        neighbour = lines[min(change.old.start, len(lines) - 1)]
        end = "\r\n" if neighbour.endswith("\r\n") else "\n"
        lines[change.old.start : change.old.stop] = [
            new_lines[index].replace("\n", end) for index in change.new
        ]
    return "".join(lines)
