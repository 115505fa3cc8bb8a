"""Parses unified diffs, both the exact diffs that tools write and the sloppy diffs of models.

Models omit headers, miscount lines and write prose around a diff, so the main
difficulty is to find where a hunk ends.
"""

import codecs
import re
from collections.abc import Sequence

from haloforge.verify.edits import binary
from haloforge.verify.edits.cursor import Cursor
from haloforge.verify.edits.diffs import GIT, NO_FILE, FileDiff
from haloforge.verify.edits.draft import Draft, EditError
from haloforge.verify.edits.hunks import Hunk
from haloforge.verify.edits.labels import Labels

_HUNK_START = re.compile(r"@@(?:\s|-\d)")
_HUNK_RANGES = re.compile(
    r"@@ ?-(?P<start>\d{1,9})(?:,(?P<old>\d{1,9}))?"
    r" \+(?P<new_start>\d{1,9})(?:,(?P<new>\d{1,9}))? ?@@"
)
"""Matches a header such as `@@ -10,3 +10,4 @@`. The groups `old` and `new` are its line counts."""
_GIT_HEADER = re.compile(
    r"(new file mode|deleted file mode|(?:rename|copy) (?:from|to)|index|(?:old|new) mode"
    r"|(?:dis)?similarity index|Binary files) (.*)"
)
"""Matches one of Git's extra header lines, such as `rename from a.py`, as a key and a value."""
_GIT_STYLE_NAME = re.compile(rf'(?:---|\+\+\+) (?:"?[ab]/|{NO_FILE})')
"""Matches a line such as `--- a/x.py`, `+++ b/x.py` or `--- /dev/null`."""
_EPOCH = re.compile(r"\t(?:1970-01-01|1969-12-31) ")
"""Matches the timestamp that `diff -N` gives to a missing file."""
_C_ESCAPE = re.compile(rb'\\(?:[0-3][0-7]{2}|["\\abfnrtv])')
"""Matches an escape in a path that Git has quoted, such as `\\t` or an octal byte."""
_AFTER_HUNK = re.compile(
    r"@@|diff -|Index: |From [0-9a-f]{40} "  # The header of another hunk, file or commit.
    r"|```|~~~"  # A code fence.
    r"|<{3,9} ?SEARCH|\*\*\* \w"  # A search-and-replace block, or `*** Begin Patch` and the like.
    r"|(?:EOF|</(?:patch|diff|answer|solution)>)\s*\Z"  # A here-document's end, or an end tag.
)
"""Matches a line that ends a hunk."""
_LIST_ITEM = re.compile(r"[-+] \S|-{2,}\s*\Z")
"""Matches a Markdown bullet or rule, which looks like an added or removed line."""
_CHANGE_MARKS = ("+", "-")
_LINE_MARKS = (*_CHANGE_MARKS, " ", "\\", "\n", "\r\n")
"""The ways in which a line of a hunk may begin. A backslash begins `\\ No newline at end of
file`."""


def diffs_in(text: str) -> list[FileDiff]:
    """Returns the diffs in a text, ignoring any prose and code fences around them."""
    cursor = Cursor(text)
    labels = Labels(Draft({}))  # There is no project here, so its set of files is empty.
    diffs = []
    while not cursor.is_done:
        if begins_diff(cursor):
            diffs += read_diff(cursor, labels)
        else:
            cursor.take()
    return diffs


def begins_diff(cursor: Cursor) -> bool:
    return (
        cursor.peek().startswith(GIT)
        or _begins_file(cursor)
        or bool(_HUNK_START.match(cursor.peek()))
    )


def read_diff(cursor: Cursor, labels: Labels) -> list[FileDiff]:
    """Reads one file's diff at the cursor. Any of its headers may be missing. Raises EditError if
    it is malformed. Returns a list with the diff, or an empty list if it changes nothing."""
    diff = _read_headers(cursor)
    # The first hunk may have no `@@` line.
    may_lack_header = cursor.is_fenced or diff is None or cursor.peek().startswith((" ", "+", "-"))
    if diff is None:
        target = labels.target
        diff = FileDiff(target.path, target.path, mentioned=target.mentioned)
    else:
        labels.name(diff.path)
    # The line "-- " begins the signature at the end of an emailed patch.
    if may_lack_header and not diff.binary and cursor.peek() != "-- \n":
        diff.hunks.append(_read_hunk(cursor, header=""))
    while cursor.peek().startswith("@@"):
        diff.hunks.append(_read_hunk(cursor, header=cursor.take()))
    # Hunks with only context are dropped.
    diff.hunks = [hunk for hunk in diff.hunks if any(line[0] != " " for line in hunk.lines)]
    creates_or_deletes = diff.old is None or diff.new is None
    return [diff] if diff.hunks or diff.headers or creates_or_deletes else []


def _begins_file(cursor: Cursor, ahead: int = 0) -> bool:
    """Returns whether a file's `---` and `+++` headers begin `ahead` lines after the cursor, as
    opposed to a changed line whose text begins with `--` or `++`."""
    first = cursor.peek(ahead)
    if not first.startswith(("--- ", "+++ ")):
        return False
    second = cursor.peek(ahead + 1)
    if first.startswith("--- ") and second.startswith("+++ "):
        return cursor.peek(ahead + 2).startswith("@@") or bool(_GIT_STYLE_NAME.match(first))
    return second.startswith("@@") and bool(_GIT_STYLE_NAME.match(first))


def _read_headers(cursor: Cursor) -> FileDiff | None:
    """Reads the headers before a file's first hunk. Returns None if there are none."""
    names: list[str] = []
    headers = {}
    if cursor.peek().startswith(GIT):
        names = _git_names(cursor.take().removeprefix(GIT).rstrip("\r\n"))
        while header := _GIT_HEADER.match(cursor.peek().rstrip("\r\n")):
            headers[header[1]] = header[2]
            cursor.take()
    is_created = "new file mode" in headers
    is_deleted = "deleted file mode" in headers
    if _begins_file(cursor) or (cursor.peek()[:4], cursor.peek(1)[:4]) == ("--- ", "+++ "):
        old_in_git_line, new_in_git_line = names or ["", ""]
        old_name, is_old_missing = _read_file_name(cursor, "--- ")
        new_name, is_new_missing = _read_file_name(cursor, "+++ ")
        names = [old_name or old_in_git_line, new_name or new_in_git_line]
        is_created |= is_old_missing
        is_deleted |= is_new_missing
    if not names:
        return None
    old, new = _without_prefixes(*names)
    old = _unquoted(headers.get("rename from") or headers.get("copy from") or "") or old
    new = _unquoted(headers.get("rename to") or headers.get("copy to") or "") or new
    diff = FileDiff(None if is_created else old, None if is_deleted else new, headers=headers)
    if cursor.peek().rstrip() == binary.HEADER:
        cursor.take()
        diff.binary = _read_binary_lines(cursor) or [""]
        if cursor.peek().startswith(("literal ", "delta ")):
            # Skip the reverse patch, which Git writes after the forward patch.
            _read_binary_lines(cursor)
    return diff


def _read_file_name(cursor: Cursor, prefix: str) -> tuple[str, bool]:
    """Reads the `---` or `+++` header, if the next line begins with that `prefix`. Returns the path
    that it names, or "" if there is none, and whether it says that the file does not exist."""
    line = cursor.take() if cursor.peek().startswith(prefix) else ""
    name = _unquoted(line.removeprefix(prefix).partition("\t")[0].strip())
    if name == NO_FILE:
        return "", True
    return name, bool(_EPOCH.search(line))


def _read_binary_lines(cursor: Cursor) -> list[str]:
    """Reads one block of a Git binary patch, in which each line begins with a letter."""
    lines = []
    while cursor.peek()[:1].isalpha():
        lines.append(cursor.take().strip())
    if not cursor.peek().strip():
        cursor.take()
    return lines


def _git_names(both: str) -> list[str]:
    """Splits the rest of a `diff --git` line into the old and the new path.

    The paths may contain spaces, so the text is split in the middle. If the paths differ, as in a
    rename, other headers give them.
    """
    words = both.split(" ")
    half = len(words) // 2
    return [_unquoted(" ".join(words[:half])), _unquoted(" ".join(words[half:]))]


def _without_prefixes(old: str, new: str) -> tuple[str, str]:
    """Removes prefixes such as `a/` and `b/` from a diff's two paths. The first folders count as
    prefixes if they differ. Either path may be empty."""
    if not (old and new):
        # Git also uses `i/` for the index and `w/` for the work tree.
        name = re.sub(r"\A[abiw]/", "", old or new)
        return name, name
    old_prefix, _, old_rest = old.partition("/")
    new_prefix, _, new_rest = new.partition("/")
    if old_rest and new_rest and old_prefix != new_prefix:
        return old_rest, new_rest
    return old, new


def _unquoted(name: str) -> str:
    """Undoes the C-style quoting that Git applies to a path with unusual characters."""
    if not name.startswith('"'):
        return name
    raw = name[1:-1].encode(errors="replace")
    raw = _C_ESCAPE.sub(lambda m: codecs.decode(m[0], "unicode_escape").encode("latin-1"), raw)
    return raw.decode(errors="replace")


def _read_hunk(cursor: Cursor, header: str) -> Hunk:
    """Reads one hunk. The hunk extends to the last changed line before the next header, even if the
    line counts in its header say otherwise."""
    ranges = _HUNK_RANGES.match(header)
    counted_length = _counted_length(cursor, ranges) if ranges else 0
    max_length = _lines_until_next_header(cursor, counted_length)
    # An unclosed code block with wrong line counts means that the completion was truncated.
    is_block_unclosed = cursor.is_fenced and not cursor.peek(max_length)
    has_wrong_counts = ranges is not None and not counted_length
    if is_block_unclosed and has_wrong_counts:
        raise EditError(
            f"the hunk at line {cursor.line_number - 1} is cut off; write the whole hunk"
        )
    lines = [cursor.exact(at) for at in range(max_length)]
    lines = lines[: _hunk_length(lines, counted_length, cursor.is_fenced)]
    if ranges and _lacks_new_lines(ranges, lines):
        if not lines:
            raise EditError(
                f"the hunk {ranges[0]} has no changed line; mark new lines with + and removed "
                "lines with -"
            )
        # Take the rest of the block as context, so that a lost plus sign causes a mismatch.
        while (
            cursor.is_fenced
            and len(lines) < max_length
            and cursor.peek(len(lines)).strip() != "..."
        ):
            lines.append(cursor.exact(len(lines)))
    cursor.index += len(lines)
    while cursor.peek().isspace():
        cursor.take()
    return Hunk(
        start=int(ranges["start"]) if ranges else None,
        lines=_with_marks(lines),
        new_start=int(ranges["new_start"]) if ranges else None,
        # An unmarked line may have lost its plus sign, so all context must then match the file.
        has_guessed_context=not all(line.startswith(_LINE_MARKS) for line in lines),
    )


def _lines_until_next_header(cursor: Cursor, at_least: int) -> int:
    """Returns the number of lines from the cursor to the next header, fence or end of the text. The
    first `at_least` lines are not examined."""
    length = at_least
    while (line := cursor.peek(length)) and not _AFTER_HUNK.match(line):
        if _begins_file(cursor, length):
            break
        length += 1
    return length


def _with_marks(lines: Sequence[str]) -> list[str]:
    """Returns a hunk's lines, each beginning with a mark. An unmarked line becomes context."""
    marked: list[str] = []
    for line in lines:
        if not line.startswith("\\"):
            marked.append(line if line[0] in " +-" else f" {line}")
        elif marked:
            # The line is `\ No newline at end of file`.
            marked[-1] = marked[-1].removesuffix("\n")
    return marked


def _counted_length(cursor: Cursor, ranges: re.Match[str]) -> int:
    """Returns the number of lines in the hunk if they agree with the counts in its header, and 0
    otherwise."""
    old_left = int(ranges["old"] or 1)
    new_left = int(ranges["new"] or 1)
    size = 0
    while old_left or new_left or cursor.peek(size).startswith("\\"):
        line = cursor.peek(size)
        if min(old_left, new_left) < 0 or not line.startswith(_LINE_MARKS):
            return 0
        if _GIT_STYLE_NAME.match(line) and _begins_file(cursor, size):
            return 0
        if not line.startswith(("+", "\\")):  # The line is in the old file.
            old_left -= 1
        if not line.startswith(("-", "\\")):  # The line is in the new file.
            new_left -= 1
        size += 1
    return size


def _lacks_new_lines(ranges: re.Match[str], lines: Sequence[str]) -> bool:
    """Returns whether the hunk's header promises more added lines than `lines` contains. If so, a
    later line may have lost its plus sign."""
    marks = [line[0] for line in lines]
    growth = marks.count("+") - marks.count("-")
    promised_growth = int(ranges["new"] or 1) - int(ranges["old"] or 1)
    return promised_growth > growth


def _hunk_length(lines: Sequence[str], counted_length: int, is_fenced: bool) -> int:
    """Returns how many of the `lines` before the next header belong to the hunk. The rest are
    prose. `counted_length` is the length according to the hunk's header, or 0 if that is missing or
    wrong."""
    change_indices = [at for at, line in enumerate(lines) if line.startswith(_CHANGE_MARKS)]
    if not change_indices:
        return counted_length
    if counted_length and not _continues_hunk(lines[counted_length:], is_fenced):
        return counted_length
    end = counted_length or _next_unmarked(lines, change_indices[0])
    # Lines that look like changes after this apparent end also belong to the hunk, unless they are
    # a Markdown list in the prose.
    later_changes = [lines[at] for at in change_indices if at >= end]
    may_be_prose = not counted_length and not is_fenced
    if later_changes and not (may_be_prose and _is_markdown_list(later_changes)):
        end = _next_unmarked(lines, change_indices[-1])
    stops_after_change = end < len(lines) and lines[end - 1].startswith((*_CHANGE_MARKS, "\\"))
    if stops_after_change and "..." not in lines[end]:
        # Include the next line, which is context without its space or a change without its mark.
        return end + 1
    # Empty lines at the end only separate the hunk from what follows.
    while not lines[end - 1].rstrip("\r\n"):
        end -= 1
    return end


def _continues_hunk(extra_lines: Sequence[str], is_fenced: bool) -> bool:
    """Returns whether the lines beyond those that a hunk's header counts look like more of the
    hunk, as opposed to prose."""
    changes = [line for line in extra_lines if line.startswith(_CHANGE_MARKS)]
    if not changes:
        return False
    first_line = next((line for line in extra_lines if line.strip()), "")
    if _is_markdown_list(changes) and not first_line.startswith(" "):
        return False
    has_both_marks = len({line[0] for line in changes}) > 1
    is_indented = any(line[1:3].isspace() for line in changes)
    return is_fenced or has_both_marks or is_indented or first_line.startswith(_LINE_MARKS)


def _is_markdown_list(changes: Sequence[str]) -> bool:
    """Returns whether these apparently changed lines are all bullets or rules with one mark."""
    has_one_mark = len({line[0] for line in changes}) == 1
    return has_one_mark and all(map(_LIST_ITEM.match, changes))


def _next_unmarked(lines: Sequence[str], start: int) -> int:
    """Returns the index of the first line from `start` on that cannot be a line of a hunk."""
    unmarked = (at for at in range(start, len(lines)) if not lines[at].startswith(_LINE_MARKS))
    return next(unmarked, len(lines))
