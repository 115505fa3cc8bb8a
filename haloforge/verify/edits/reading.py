"""Splits a completion into edits. It is read once from top to bottom, so that each line belongs
either to one edit or to the prose.
"""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from haloforge.verify.edits.apply_patch import FILE_HEADER, begins_patch, read_patch
from haloforge.verify.edits.cursor import Cursor
from haloforge.verify.edits.diff_syntax import begins_diff, diffs_in, read_diff
from haloforge.verify.edits.draft import Draft, LimitError
from haloforge.verify.edits.fences import Fence, fence_in, open_block, read_block
from haloforge.verify.edits.labels import Labels, label_in, mentioned_in
from haloforge.verify.edits.lines import lines_of
from haloforge.verify.edits.replacements import (
    CLOSING,
    OPENING,
    begins_replacement,
    read_replacement,
)
from haloforge.verify.edits.rewrites import Rewrite
from haloforge.verify.extraction.blocks import answer_text
from haloforge.verify.toolchains import language_of

MAX_EDITS = 2000
MAX_REWRITES = 100
_COMMENT_START = re.compile(r"\s*(?:#+|//|/\*|--|<!--) ")
_BARE_PYTHON = re.compile(r"\s*(?:@\w|(?:async )?def \w|class \w|import \w|from \S+ import )")
"""Matches a text that begins with Python code instead of prose or a fence."""
_COMMIT_HEADER = re.compile(r"\s*(?:From|commit) [0-9a-f]{40}\s")
"""Matches the first line of the output of `git format-patch` or `git show`."""
# These match a sentence that introduces a code block as a whole file, or as a mere example.
_SAYS_WHOLE = re.compile(r"(?i)\b(?:whole|full|complete|entire)(?: \w+)? (?:file|module|contents?)")
_SAYS_EXAMPLE = re.compile(r"(?i)\W*(?:for |an )?(?:example|usage)\b")
_DIFF_TAGS = ("diff", "patch", "udiff")
_MASK_TAGS = str.maketrans("<[`", "\0\1\2")
"""A translation table that hides reasoning tags and fences from the code that removes reasoning.
It replaces their first characters, so the text keeps its length."""


class Edit(Protocol):
    """An edit in a format that states which lines it removes and adds, such as a diff."""

    @property
    def path(self) -> str:
        """The path that the edit names, or "" if it names none."""

    @property
    def marked_lines(self) -> list[str]:
        """The edit's lines, each marked with a space, a minus or a plus as in a diff."""

    def apply(self, draft: Draft) -> None:
        """Applies the whole edit to the draft, or raises EditError and changes nothing."""


class EditSyntax(NamedTuple):
    """The functions that recognize and read one edit format."""

    begins: Callable[[Cursor], bool]
    read: Callable[[Cursor, Labels], Sequence[Edit]]


_SYNTAXES = (
    EditSyntax(begins_replacement, read_replacement),
    EditSyntax(begins_patch, read_patch),
    EditSyntax(begins_diff, read_diff),
)


def edits_in(text: str, draft: Draft) -> list[Edit | Rewrite]:
    """Returns the edits and the plain code blocks of a text, in order. Raises EditError if an edit
    is malformed."""
    if _COMMIT_HEADER.match(text):
        # The text is a Git commit. Only its diffs are edits, and code in its message is not.
        return [*diffs_in(text)]
    # If a completion begins with Python code, the model may have left out the opening fence. There
    # is then no fence at all, or an odd number of which the first has no language tag.
    fence_tags = re.findall(r"(?m)^```(\w*)", text)
    first_fence_closes = len(fence_tags) % 2 == 1 and not fence_tags[0]
    lacks_opening_fence = not fence_tags or first_fence_closes
    if _BARE_PYTHON.match(text) and lacks_opening_fence:
        text = f"```python\n{text}"
    return _EditReader(text, draft).read()


def without_reasoning(completion: str) -> str:
    """Returns a completion without the model's reasoning, such as a `<think>` section.

    A reasoning tag inside an edit is part of the edit, and carriage returns are kept. `answer_text`
    would remove both, so it only sees a masked copy of the same length. The position of its result
    then says where to cut the original.
    """
    lines = lines_of(completion.replace("\r", " "))
    # Mask the lines of diffs' hunks and of search-and-replace blocks.
    search_start = None
    in_hunk = False
    for at, line in enumerate(lines):
        begins_hunk = line.startswith("@@") or bool(FILE_HEADER.match(line))
        continues_hunk = in_hunk and line[0] in " +-\\\n" and line.endswith("\n")
        in_hunk = begins_hunk or continues_hunk
        if in_hunk:
            lines[at] = line.translate(_MASK_TAGS)
        elif OPENING.fullmatch(line):  # A search-and-replace block begins.
            search_start = at
        elif search_start is not None and CLOSING.match(line):
            lines[search_start:at] = [each.translate(_MASK_TAGS) for each in lines[search_start:at]]
            search_start = None
    masked = "".join(lines)
    answer = answer_text(masked)
    start = masked.rfind(answer)
    return completion[start : start + len(answer)]


class _EditReader:
    """Walks through a completion, and collects its edits and plain code blocks. `Labels` sees the
    prose between them, in order to tell which file each one is for."""

    def __init__(self, text: str, draft: Draft) -> None:
        self._draft = draft
        self._cursor = Cursor(text)
        self._labels = Labels(draft)
        self._edits: list[Edit | Rewrite] = []
        self._num_blocks = 0

    def read(self) -> list[Edit | Rewrite]:
        cursor = self._cursor
        while not cursor.is_done:
            syntax = self._syntax()
            fence = fence_in(cursor.peek())
            if syntax:
                self._add(syntax.read(cursor, self._labels))
            elif fence and cursor.is_fenced and not fence.info:
                # This fence closes a code block that held edits.
                cursor.is_fenced = False
                cursor.take()
            elif fence:
                self._read_block(fence)
            else:
                self._labels.see(cursor.take())
        return self._edits

    def _syntax(self) -> EditSyntax | None:
        """Returns the format of the edit that begins at the cursor, or None if no edit begins
        there."""
        self._cursor.align()
        return next((each for each in _SYNTAXES if each.begins(self._cursor)), None)

    def _add(self, edits: Sequence[Edit | Rewrite]) -> None:
        self._edits += edits
        self._labels.use()
        if len(self._edits) > MAX_EDITS:
            raise LimitError(
                f"the completion has more than {MAX_EDITS:,} edits (such as SEARCH blocks or "
                "files in a diff), which is the limit"
            )

    def _read_block(self, fence: Fence) -> None:
        """Reads the code block that `fence` opens. If the block contains edits, the cursor stays
        inside it so that `read` finds them. Any other block becomes a `Rewrite`."""
        cursor = self._cursor
        labels = self._labels
        labels.see(fence.before)
        path = label_in(fence.marks + fence.info, self._draft)
        path = path or label_in(labels.last_line, self._draft)
        if path:
            labels.name(path)
        open_block(cursor, fence)
        if fence.tag in _DIFF_TAGS and not self._is_patch_file(path):
            cursor.is_fenced = True
            self._read_diff_without_headers()
            return
        start = cursor.index
        block = read_block(cursor, fence, path)
        end = cursor.index
        cursor.is_fenced = self._holds_edits(range(start, end), path or labels.announced)
        cursor.index = start if cursor.is_fenced else end
        if not cursor.is_fenced:
            self._add_rewrite(block.lines, fence.tag, path, block.is_closed)

    def _is_patch_file(self, path: str) -> bool:
        """Returns whether `path` is a patch file of the project, whose content looks like edits."""
        return path.endswith((".diff", ".patch")) and bool(self._draft.existing([path]))

    def _read_diff_without_headers(self) -> None:
        """Reads the diff at the start of a `diff` code block, where the headers may be missing."""
        cursor = self._cursor
        line = cursor.peek()
        if not line.startswith((" ", "+", "-")) and label_in(line, self._draft):
            self._labels.see(cursor.take())
        if edits := read_diff(cursor, self._labels):
            self._add(edits)

    def _holds_edits(self, indices: range, path: str) -> bool:
        """Returns whether a code block's lines are edits, as opposed to the content of a file that
        happens to contain edit markers."""
        if self._is_patch_file(path):
            return False
        cursor = self._cursor
        has_code = False
        for index in indices:
            cursor.index = index
            line = cursor.peek()
            syntax = self._syntax()
            if syntax is None:
                has_code |= bool(line.strip()) and not label_in(line, self._draft)
            elif not has_code:  # The block begins with an edit.
                return True
            # After ordinary code, an edit marker may belong to the file that the block shows.
            elif syntax.begins is begins_replacement:
                return not self._is_file_content(line, path)
            else:  # The line begins a patch or a diff.
                return not path and not self._is_in_string(indices.start, index)
        return False

    def _is_file_content(self, marker_line: str, path: str) -> bool:
        """Returns whether a search-and-replace marker is part of the file `path`. It is if the file
        already contains the marker, or if the file is new and the marker is an opening one."""
        if existing := self._draft.existing([path]):
            return marker_line.strip() in self._draft.read(existing[0])
        return bool(path and OPENING.fullmatch(marker_line))

    def _is_in_string(self, start: int, index: int) -> bool:
        """Returns whether the cursor, which is at line `index`, is inside a triple-quoted string
        that began at or after line `start`."""
        offsets_from_cursor = range(start - index, 0)
        before = "".join(map(self._cursor.peek, offsets_from_cursor))
        return bool(before.count('"""') % 2 or before.count("'''") % 2)

    def _add_rewrite(self, lines: list[str], tag: str, path: str, is_closed: bool) -> None:
        """Adds a plain code block as a `Rewrite`, after working out which file it is for. `tag` is
        the fence's language tag, and `is_closed` says whether the block has a closing fence."""
        labels = self._labels
        self._num_blocks += 1
        if self._num_blocks > MAX_REWRITES:
            raise LimitError(f"the completion has more than {MAX_REWRITES} code blocks; use fewer")
        if lines and not (tag or path) and language_of(lines[0]):
            # The language tag is on the line after the fence.
            tag = lines.pop(0).strip()
        # A first comment may name the file. It is dropped unless the file really begins with it.
        if lines and not path and _COMMENT_START.match(lines[0]):
            path = label_in(lines[0], self._draft)
            texts = map(self._draft.read, self._draft.existing([path]))
            if path and not any(text.startswith(lines[0].rstrip()) for text in texts):
                del lines[0]
        # An earlier label that names no existing file makes this block a new file.
        if not path and labels.unused and not self._draft.existing([labels.unused]):
            path = labels.unused
        rewrite = Rewrite(
            path=path or labels.announced,
            code="".join(lines),
            tag=tag,
            mentioned=[labels.unused] if labels.unused else mentioned_in(labels.last_line),
            is_closed=is_closed,
            is_called_whole=bool(_SAYS_WHOLE.search(labels.last_line)),
            is_called_example=bool(_SAYS_EXAMPLE.match(labels.last_line)),
        )
        if path:
            labels.name(path)
        self._add([rewrite] if path or rewrite.code.strip() else [])
