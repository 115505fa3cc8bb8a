"""Converts between a file's bytes and the text that a model sees and edits.

A model sees no encoding, byte-order mark or line ends, so an edited file keeps those that it had.
"""

import codecs
import re
from contextlib import suppress

from haloforge.verify.edits.lines import differences, lines_of

BOM = "\ufeff"
_MARKS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}
_DECLARATION = re.compile(r"(?:[ \t\f]*(?:#.*)?\r?\n)??[ \t\f]*#.*?coding[:=][ \t]*([-\w.]+)")
_HEAD = 400
_ASCII = "# a\\u+~.\n"


def plain(text: str) -> str:
    """`text` without a byte-order mark, and with LF for CRLF."""
    return text.removeprefix(BOM).replace("\r\n", "\n")


def text_of(content: bytes) -> str:
    """The plain text of a file."""
    return plain(content.decode(_encoding_of(content)))


def content_of(text: str, old: bytes) -> bytes:
    """`text` saved as the file `old` was, unless it has carriage returns or declares an encoding
    itself. Raises UnicodeError if the encoding lacks one of its characters."""
    encoding = _encoding_of(old)
    before = old.decode(encoding)
    if "\r\n" in before and "\r\n" not in text:
        text = _with_line_ends(text, before.removeprefix(BOM))
    if before.startswith(BOM):
        return (BOM + text.removeprefix(BOM)).encode(encoding)
    if _declared(text) != _declared(before):
        encoding = _declared(text) or "utf-8"
    return text.encode(encoding)


def ending_like(old: str, text: str) -> str:
    """`text` without its final newline if `old` has none. Only a diff can state that difference."""
    if old and not old.endswith("\n"):
        return text.removesuffix("\n").removesuffix("\r")
    return text


def _encoding_of(content: bytes) -> str:
    """An encoding that gives the same bytes back, which Latin-1 always does."""
    marked = [name for mark, name in _MARKS.items() if content.startswith(mark)]
    declared = _declared(content[:_HEAD].decode("latin-1"))
    for encoding in filter(None, [*marked, declared, "utf-8"]):
        with suppress(UnicodeError):
            if content.decode(encoding).encode(encoding) == content:
                return encoding
    return "latin-1"


def _declared(text: str) -> str | None:
    """The encoding in a comment of PEP 263. Codecs such as Punycode are not for source files."""
    found = _DECLARATION.match(text[:_HEAD])
    with suppress(LookupError, UnicodeError):
        if found and found[1].lower() != "idna" and _ASCII.encode().decode(found[1]) == _ASCII:
            return found[1]
    return None


def _with_line_ends(text: str, before: str) -> str:
    """Unchanged lines keep their ends, and new lines get that of the line which was there."""
    if before.count("\r\n") == before.count("\n"):
        return text.replace("\n", "\r\n")
    lines = lines_of(before)
    new = lines_of(text)
    for change in reversed(differences(lines_of(before.replace("\r\n", "\n")), new)):
        neighbour = lines[min(change.old.start, len(lines) - 1)]
        end = "\r\n" if neighbour.endswith("\r\n") else "\n"
        lines[change.old.start : change.old.stop] = [
            new[at].replace("\n", end) for at in change.new
        ]
    return "".join(lines)
