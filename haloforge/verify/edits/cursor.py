"""A position in a completion, from which each edit format reads its own lines."""

import re

from haloforge.verify.edits.draft import LimitError
from haloforge.verify.edits.lines import lines_of

_MAX_READS = 10_000_000
"""Readers look ahead and go back, which a hostile text could make quadratic."""
_MARGIN = re.compile(r"(?:[ \t]*+> )*+[ \t]*")


class Cursor:
    """Lines come with their ends and without the `margin` of a list or a quotation."""

    def __init__(self, text: str) -> None:
        self._lines = lines_of(text if text.endswith("\n") else f"{text}\n")
        self._has_crlf = False
        self.index = 0
        self._reads_left = _MAX_READS
        self.margin = ""
        self.is_fenced = False
        """Whether it is in a code block that holds edits."""

    @property
    def is_done(self) -> bool:
        return self.index >= len(self._lines)

    @property
    def line_number(self) -> int:
        return self.index + 1

    @property
    def has_margin(self) -> bool:
        """Whether the current line is blank or begins with the margin."""
        return not self.peek().strip() or self._lines[self.index].startswith(self.margin)

    def align(self) -> None:
        """Takes the current line as the first of an edit. Its margin and its carriage return belong
        to the completion, and not to the file that is edited."""
        line = self._lines[self.index]
        self.margin = line.removesuffix(_MARGIN.sub("", line, count=1))
        self._has_crlf = line.endswith("\r\n")

    def exact(self, ahead: int = 0) -> str:
        """A line with its own line end. It is empty after the last one. Raises LimitError."""
        self._reads_left -= 1
        if self._reads_left < 0:
            raise LimitError(f"reading it goes through more than {_MAX_READS:,} lines in all")
        if self.index + ahead >= len(self._lines):
            return ""
        line = self._lines[self.index + ahead]
        if line.startswith(self.margin):
            return line.removeprefix(self.margin)
        return "\n" if line.strip() == self.margin.strip() else line

    def peek(self, ahead: int = 0) -> str:
        line = self.exact(ahead)
        return line.replace("\r\n", "\n") if self._has_crlf else line

    def take(self) -> str:
        line = self.peek()
        self.index += 1
        return line
