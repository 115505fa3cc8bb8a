"""Locates and applies a diff's hunks in a file, either by Git's rules or leniently.

The diffs are written by models, which often get line numbers and context lines wrong.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from haloforge.verify.edits.draft import EditError, MismatchError
from haloforge.verify.edits.lines import positions

_MAX_FUZZ = 3
"""The maximum number of context lines that may be wrong at each end of a hunk."""
_PATCHED = ""
"""The placeholder for a line that a hunk has already covered, because Git does not let a second
hunk match it. A real line includes its newline and is never empty, so nothing matches this."""
CountSearch = Callable[[int], None]
"""A callback that receives the number of lines before each search, and raises an error if too many
lines have been searched in total."""


@dataclass(frozen=True)
class Hunk:
    """One hunk of a unified diff."""

    start: int | None
    """The line number in the old file that the hunk's header gives, if any."""
    lines: list[str]
    """The hunk's lines, each beginning with a space, a minus or a plus."""
    new_start: int | None = None
    """The line number in the new file that the hunk's header gives, if any."""
    has_guessed_context: bool = False
    """Whether a line without a mark was taken as context. That line may have lost a plus sign, so
    all of the hunk's context must then match the file."""

    @property
    def old_lines(self) -> list[str]:
        return [line[1:] for line in self.lines if line[0] != "+"]

    def locate(
        self, lines: Sequence[str], shift: int, count: CountSearch = lambda _: None
    ) -> tuple[int, list[str]]:
        """Locates the hunk leniently in a file's `lines`.

        Returns the index at which the hunk applies, and the hunk's lines without any mismatched
        context at its ends. Raises EditError if there is no unique position.
        """
        if not self.old_lines:  # The hunk only adds lines, so only its line number can place it.
            has_valid_start = self.start is not None and 0 <= self.start + shift <= len(lines)
            if lines and not has_valid_start:
                raise EditError(
                    "has neither context nor a valid line number; add some unchanged lines around "
                    "the change"
                )
            return min((self.start or 0) + shift, len(lines)), self.lines
        marks = "".join(line[0] for line in self.lines)
        leading_context = len(marks) - len(marks.lstrip())
        trailing_context = len(marks) - len(marks.rstrip())
        # As in GNU patch, each round ignores one more context line at each end of the hunk.
        max_fuzz = 0 if self.has_guessed_context else _MAX_FUZZ
        for fuzz in range(max_fuzz + 1):
            skipped_at_start = min(fuzz, leading_context)
            skipped_at_end = min(fuzz, trailing_context)
            trimmed = self.lines[skipped_at_start : len(marks) - skipped_at_end]
            starts = matches(lines, trimmed, count)
            if self.start:
                stated_index = self.start - 1 + skipped_at_start + shift
                if stated_index in starts:
                    return stated_index, trimmed
            if len(starts) > 1:
                raise EditError(
                    f"matches {len(starts)} places in the file, and none is at its line number; "
                    "add more unchanged lines around the change"
                )
            if starts:
                return starts[0], trimmed
        raise MismatchError("does not match the file")

    def locate_as_git(self, lines: list[str], shift: int, count: CountSearch) -> int | None:
        """Returns the index at which `git apply` would apply the hunk, or None if Git would reject
        it."""
        if self.start is None or self.new_start is None:
            return None
        old = self.old_lines

        def fits(at: int) -> bool:
            return 0 <= at <= len(lines) and lines[at : at + len(old)] == old

        # A hunk without context goes to the line that its header names. Git does this only with
        # --unidiff-zero, and otherwise puts the inserted lines at the end of the file.
        stated_index = self.start + shift - 1 if old else self.start + shift
        if all(line[0] != " " for line in self.lines) and fits(stated_index):
            return stated_index
        # Git pins a hunk to the start of the file if it begins at line 1, and to the end of the
        # file if it has no trailing context.
        required_positions = set()
        if self.start <= 1:
            required_positions.add(0)
        if self.lines[-1][0] != " ":
            required_positions.add(len(lines) - len(old))
        if required_positions:
            position = min(required_positions)
            return position if len(required_positions) == 1 and fits(position) else None
        # The line number in the new file already accounts for earlier hunks, so it needs no shift.
        expected = self.new_start - 1
        if fits(expected):
            return expected
        count(len(lines))
        starts = positions(lines, old, key=str)
        # Take the nearest match, and the later one if two are equally near.
        return min(starts, key=lambda at: (abs(at - expected), -at), default=None)


def matches(lines: Sequence[str], marked: Sequence[str], count: CountSearch) -> list[int]:
    """Returns each index in `lines` at which a hunk's context and removed lines match.

    If there is no exact match, the indentation of context lines is ignored, because a context line
    may have lost its leading space.
    """
    old = [line for line in marked if line[0] != "+"]
    if not old:
        return []
    texts = [line[1:] for line in old]
    count(len(lines))
    # Find the places where the old lines occur in a row if indentation is ignored.
    loose_starts = positions(lines, texts, str.strip)
    count(len(loose_starts) * len(old))
    # First require the right indentation of all old lines, and then only of removed lines.
    for strict_marks in (" -", "-"):
        required_texts = {
            offset: texts[offset].rstrip()
            for offset, line in enumerate(old)
            if line[0] in strict_marks
        }
        fitting = [
            start
            for start in loose_starts
            if all(
                lines[start + offset].rstrip() == text for offset, text in required_texts.items()
            )
        ]
        if fitting:
            return fitting
    return []


def apply_at(lines: list[str], start: int, marked: Sequence[str]) -> int:
    """Applies a hunk's `marked` lines to `lines` in place, and returns the index after the change.
    Context lines keep the text that they have in the file."""
    new = []
    end = start
    for line in marked:
        if line[0] != "-":
            new.append(line[1:] if line[0] == "+" else lines[end])
        if line[0] != "+":
            end += 1
    lines[start:end] = new
    return start + len(new)


def patched_as_git(old: Sequence[str], hunks: Sequence[Hunk], count: CountSearch) -> str | None:
    """Returns the text that `git apply` would produce from the `old` lines, or None if Git would
    reject a hunk."""
    lines = list(old)
    untouched = list(old)  # Hunks are located in this copy, in which patched lines are blanked.
    for hunk in hunks:
        start = hunk.locate_as_git(untouched, len(lines) - len(old), count)
        if start is None:
            return None
        end = apply_at(lines, start, hunk.lines)
        untouched[start : start + len(hunk.old_lines)] = [_PATCHED] * (end - start)
    return joined(lines)


def patched_leniently(old: Sequence[str], hunks: Sequence[Hunk], count: CountSearch) -> str:
    """Returns the text with all hunks applied, tolerating wrong line numbers and some wrong
    context. Raises an EditError that names the first hunk which cannot be located."""
    lines = list(old)
    for number, hunk in enumerate(hunks, 1):
        try:
            start, part = hunk.locate(lines, len(lines) - len(old), count)
        except EditError as error:
            raise type(error)(f"hunk {number} {error}") from None
        apply_at(lines, start, part)
    return joined(lines)


def joined(lines: Sequence[str]) -> str:
    """Joins lines into a text, adding any missing newline to every line except the last."""
    return "".join([*(line.removesuffix("\n") + "\n" for line in lines[:-1]), *lines[-1:]])
