"""Finds the place of a diff's hunks in a file: by Git's rules first, and then leniently."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from haloforge.verify.edits.draft import EditError, MismatchError
from haloforge.verify.edits.lines import positions

_FUZZ = 3
"""How many lines of context may be wrong at each end of a hunk."""
_PATCHED = ""
"""Stands for a line that Git lets no second hunk match. No real line is empty."""
CountSearch = Callable[[int], None]
"""Is told the number of lines before each search, and raises if there have been too many."""


@dataclass(frozen=True)
class Hunk:
    """`lines` begin with a space, a minus or a plus. `start` and `new_start` are the lines that
    the header names."""

    start: int | None
    lines: list[str]
    new_start: int | None = None
    has_guessed_context: bool = False
    """Whether a line had no mark. It may have lost a plus, so all context must match."""

    @property
    def old_lines(self) -> list[str]:
        return [line[1:] for line in self.lines if line[0] != "+"]

    def locate(
        self, lines: Sequence[str], shift: int, count: CountSearch = lambda _: None
    ) -> tuple[int, list[str]]:
        """The index in a file's `lines` at which it applies, and the part of it that does.
        Earlier hunks have moved its place by `shift` lines."""
        if not self.old_lines:
            if lines and not (self.start is not None and 0 <= self.start + shift <= len(lines)):
                raise EditError("has neither context nor a valid line number")
            return min((self.start or 0) + shift, len(lines)), self.lines
        marks = "".join(line[0] for line in self.lines)
        before = len(marks) - len(marks.lstrip())
        after = len(marks) - len(marks.rstrip())
        for fuzz in range(1 if self.has_guessed_context else _FUZZ + 1):
            skipped = min(fuzz, before)
            part = self.lines[skipped : len(marks) - min(fuzz, after)]
            found = matches(lines, part, count)
            named = self.start - 1 + skipped + shift if self.start else -1
            if named in found:
                return named, part
            if len(found) > 1:
                raise EditError(f"matches {len(found)} places, and its line number is none of them")
            if found:
                return found[0], part
        raise MismatchError("does not match the file")

    def locate_as_git(self, lines: list[str], shift: int, count: CountSearch) -> int | None:
        """The index at which `git apply` puts it, or None if that refuses it."""
        if self.start is None or self.new_start is None:
            return None
        old = self.old_lines

        def fits(at: int) -> bool:
            return 0 <= at <= len(lines) and lines[at : at + len(old)] == old

        # Git needs --unidiff-zero for this. Without it, inserted lines go to the end of the file.
        named = self.start + shift - bool(old)
        if all(line[0] != " " for line in self.lines) and fits(named):
            return named
        anchors = set()
        if self.start <= 1:
            anchors.add(0)
        if self.lines[-1][0] != " ":
            anchors.add(len(lines) - len(old))
        if anchors:
            return min(anchors) if len(anchors) == 1 and fits(min(anchors)) else None
        expected = self.new_start - 1
        if fits(expected):
            return expected
        count(len(lines))
        found = positions(lines, old, str)
        return min(found, key=lambda at: (abs(at - expected), -at), default=None)


def matches(lines: Sequence[str], marked: Sequence[str], count: CountSearch) -> list[int]:
    """Each index at which the old ones of the `marked` lines begin. If there is none, the
    indentation of context may differ, as it does if a line has lost its leading space."""
    old = [line for line in marked if line[0] != "+"]
    if not old:
        return []
    texts = [line[1:] for line in old]
    count(len(lines))
    found = positions(lines, texts, str.strip)
    count(len(found) * len(old))
    for marks in (" -", "-"):
        exact = {at: texts[at].rstrip() for at, line in enumerate(old) if line[0] in marks}
        fitting = [
            start
            for start in found
            if all(lines[start + at].rstrip() == text for at, text in exact.items())
        ]
        if fitting:
            return fitting
    return []


def apply_at(lines: list[str], start: int, marked: Sequence[str]) -> int:
    """Changes `lines`, and returns the index after the change. Context stays as the file has it."""
    new = []
    end = start
    for line in marked:
        if line[0] != "-":
            new.append(line[1:] if line[0] == "+" else lines[end])
        end += line[0] != "+"
    lines[start:end] = new
    return start + len(new)


def patched_as_git(old: Sequence[str], hunks: Sequence[Hunk], count: CountSearch) -> str | None:
    """The text that `git apply` makes of these lines, or None if it refuses a hunk."""
    lines = list(old)
    untouched = list(old)
    for hunk in hunks:
        start = hunk.locate_as_git(untouched, len(lines) - len(old), count)
        if start is None:
            return None
        end = apply_at(lines, start, hunk.lines)
        untouched[start : start + len(hunk.old_lines)] = [_PATCHED] * (end - start)
    return joined(lines)


def patched_leniently(old: Sequence[str], hunks: Sequence[Hunk], count: CountSearch) -> str:
    """The text with all hunks. Raises EditError, which names the hunk that has no place."""
    lines = list(old)
    for number, hunk in enumerate(hunks, 1):
        try:
            start, part = hunk.locate(lines, len(lines) - len(old), count)
        except EditError as error:
            raise type(error)(f"hunk {number} {error}") from None
        apply_at(lines, start, part)
    return joined(lines)


def joined(lines: Sequence[str]) -> str:
    """The text of lines, of which only the last may lack its end."""
    return "".join([*(line.removesuffix("\n") + "\n" for line in lines[:-1]), *lines[-1:]])
