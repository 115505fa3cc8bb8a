"""Reads and applies edits in the format of OpenAI's `apply_patch` tool (`*** Begin Patch`).

A model writes such a patch to change a project. For example:

    *** Begin Patch
    *** Update File: calc.py
    @@ def add(a, b):
    -    return a - b
    +    return a + b
    *** End Patch
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from haloforge.verify.edits.cursor import Cursor
from haloforge.verify.edits.draft import Draft, EditError, MismatchError, encoded
from haloforge.verify.edits.encoding import ending_like, normalized_newlines
from haloforge.verify.edits.hunks import apply_at, joined, matches
from haloforge.verify.edits.labels import Labels
from haloforge.verify.edits.lines import lines_of

_BEGIN = "*** Begin Patch"
_END = "*** End Patch"
_END_OF_FILE = "*** End of File"
_MOVE = "*** Move to:"
FILE_HEADER = re.compile(r"\*\*\* (Add|Update|Delete) File:(.*)")


@dataclass
class Section:
    """One change to a file in the `apply_patch` format. It is like a diff's hunk, but has no line
    numbers."""

    anchors: list[str] = field(default_factory=list)
    """The texts of the `@@` lines. They quote lines above the change, in order to locate it."""
    lines: list[str] = field(default_factory=list)
    """The section's lines, each marked with a space, a minus or a plus as in a diff."""
    ends_file: bool = False
    """Whether the section is followed by `*** End of File`."""

    def apply(self, lines: list[str], start: int, draft: Draft) -> int:
        """Applies the section to `lines` in place, and returns the index at which the search for
        the next section begins.

        Like OpenAI's tool, it changes the first match at or after `start`. Failing that, it may
        change the only match in the file. Raises MismatchError if it finds no single place.
        """
        # An empty line counts as a context line that has lost its leading space.
        marked = [
            line[0] + normalized_newlines(line[1:]) if line.strip("\r\n") else " \n"
            for line in self.lines
        ]
        # The old lines are the context and the removed lines, which the file must already have.
        num_old = sum(line[0] != "+" for line in marked)
        # The draft limits the total number of searched lines, because edits are untrusted.
        draft.count_search(len(lines) * len(self.anchors))
        after_anchors = self._index_after_anchors(lines, start)
        # A section that only adds lines goes below its anchor, or else at the end of the file.
        if not num_old:
            if after_anchors is None:
                raise MismatchError(
                    f"is anchored at the @@ line {self.anchors[-1]!r:.80}, but the file has no "
                    "such line; copy that line exactly from the file"
                )
            if self.anchors and not self.ends_file:
                return apply_at(lines, after_anchors, marked)
            apply_at(lines, len(lines), marked)
            return start
        positions = matches(lines, marked, draft.count_search)
        position_at_end = len(lines) - num_old
        if self.ends_file and position_at_end in positions:
            positions = [position_at_end]
        elif after_anchors is not None and self.anchors:
            # The section's context may repeat its anchor, so a match may begin on that line.
            anchor_line = after_anchors - 1
            positions = [at for at in positions if at >= anchor_line][:1]
        elif not self.anchors:
            first_from_start = [at for at in positions if at >= start][:1]
            positions = first_from_start or positions
        if len(positions) != 1:
            no_match = "does not match the file; copy its unchanged and removed lines exactly"
            raise MismatchError(f"matches {len(positions)} places" if positions else no_match)
        return apply_at(lines, positions[0], marked)

    def _index_after_anchors(self, lines: Sequence[str], start: int) -> int | None:
        """Follows the anchors from `start`, and returns the index after the last one. Returns None
        if the file lacks one of them."""
        for anchor in self.anchors:
            by_prefix = [at for at, line in enumerate(lines) if line.strip().startswith(anchor)]
            exact = [at for at in by_prefix if lines[at].strip() == anchor]
            occurrences = exact or by_prefix
            if not occurrences:
                return None
            # If the anchor occurs only before `start`, its last occurrence is taken.
            start = next((at for at in occurrences if at >= start), occurrences[-1]) + 1
        return start


@dataclass
class FileOperation:
    """The part of an `apply_patch` patch that adds, updates or deletes one file."""

    action: str
    path: str
    moved_to: str = ""
    sections: list[Section] = field(default_factory=list)

    @property
    def marked_lines(self) -> list[str]:
        return [line for section in self.sections for line in section.lines]

    def apply(self, draft: Draft) -> None:
        if self.action == "Add":
            text = "".join(line.removeprefix("+") for line in self.marked_lines)
            draft.write(draft.new_path(self.path), text)
            return
        path = draft.resolve(self.path)
        old = draft.read(path)
        if self.action == "Delete":
            draft.write(path, None)
            return
        if not (self.moved_to or self.marked_lines):
            raise EditError(
                f"{path}: the patch's section for this file is empty; add the changed lines below "
                "its `*** Update File:` line"
            )
        lines = lines_of(old)
        start = 0
        for number, section in enumerate(self.sections, 1):
            try:
                start = section.apply(lines, start, draft)
            except MismatchError as error:
                raise MismatchError(f"{path}: hunk {number} {error}") from None
        # Keep the file's encoding and line endings, and whether it ends with a newline.
        content = encoded(path, ending_like(old, joined(lines)), draft.read_bytes(path))
        # The old file is deleted and the target is written. Without a move, they are the same.
        target = draft.new_path(self.moved_to or path)
        draft.write_bytes(path, None)
        draft.write_bytes(target, content)


def begins_patch(cursor: Cursor) -> bool:
    return cursor.peek().rstrip() == _BEGIN or bool(FILE_HEADER.match(cursor.peek()))


def read_patch(cursor: Cursor, labels: Labels) -> list[FileOperation]:
    """Reads the `apply_patch` patch at the cursor. Raises EditError if it is malformed.

    `labels` is unused, but the readers of all edit formats have the same signature.
    """
    if cursor.peek().rstrip() == _BEGIN:
        cursor.take()
    operations = []
    while not cursor.peek().lstrip().startswith(_END):
        if cursor.is_done or cursor.peek().startswith("```"):
            raise EditError(f"the patch does not end with {_END}; add that line")
        number = cursor.line_number
        line = cursor.take().strip()
        if header := FILE_HEADER.match(line):
            operations.append(_read_operation(cursor, FileOperation(header[1], header[2].strip())))
        elif line:
            raise EditError(
                f"line {number} of the patch must begin with a space, +, - or a header such as "
                f"`*** Update File:`, but it is {line!r:.80}"
            )
    cursor.take()
    return operations


def _read_operation(cursor: Cursor, operation: FileOperation) -> FileOperation:
    """Reads the lines after a file's header into `operation`, and returns it."""
    if operation.action == "Update" and cursor.peek().startswith(_MOVE):
        operation.moved_to = cursor.take().removeprefix(_MOVE).strip()
    # These are the characters with which a section's lines may begin, for each action.
    allowed_marks = {"Add": "+\n", "Update": "+- \n", "Delete": "-"}[operation.action]
    while True:
        section = Section()
        while operation.action == "Update" and cursor.peek().startswith("@@"):
            anchor = cursor.take().strip().strip("@").strip()
            if anchor:
                section.anchors.append(anchor)
        while cursor.peek().startswith(tuple(allowed_marks)) and cursor.peek().strip() != _END:
            section.lines.append(cursor.take())
        if not section.lines:
            return operation
        # Blank lines at the end only separate the sections.
        while section.lines[-1:] == ["\n"]:
            section.lines.pop()
        if cursor.peek().rstrip() == _END_OF_FILE:
            section.ends_file = True
            cursor.take()
        operation.sections.append(section)
