"""Applies the unified diffs in a model's completion to a project, and writes changes as diffs."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from haloforge.verify.edits.binary import binary_patch, patched_binary
from haloforge.verify.edits.draft import Changes, Draft, EditError, MismatchError, encoded
from haloforge.verify.edits.encoding import normalized_newlines, text_of
from haloforge.verify.edits.hunks import Hunk, patched_as_git, patched_leniently
from haloforge.verify.edits.labels import candidates
from haloforge.verify.edits.lines import Difference, differences, lines_of

GIT = "diff --git "
NO_FILE = "/dev/null"
_LINK_MODES = ("120000", "160000")
"""Git's file modes for a symbolic link and a submodule."""
_EXECUTABLE_MODE = "100755"
_NO_LINE_END = "\n\\ No newline at end of file\n"
_CONTEXT_LINES = 3
_NOT_TEXT = re.compile(r"[\0\ud800-\udfff]")
"""Matches a NUL, or a surrogate that stands for a byte which is not valid UTF-8."""


@dataclass
class FileDiff:
    """The unified diff of one file. A diff without paths applies to one of the `mentioned` files,
    or else to one of the files in the prompt."""

    old: str | None
    """The file's path before the change, or None for a new file."""
    new: str | None
    """The file's path after the change, or None for a deleted file."""
    hunks: list[Hunk] = field(default_factory=list)
    headers: dict[str, str] = field(default_factory=dict)
    """Git's extra header lines, such as `rename from` or `new file mode`, with their values."""
    mentioned: Sequence[str] = ()
    """The files that the prose before the diff mentions."""
    binary: list[str] = field(default_factory=list)
    """The lines of a binary patch."""

    @property
    def path(self) -> str:
        return self.new or self.old or ""

    @property
    def marked_lines(self) -> list[str]:
        """The lines of all hunks, each with its leading space, minus or plus."""
        return [line for hunk in self.hunks for line in hunk.lines]

    def apply(self, draft: Draft) -> None:
        """Changes, creates or deletes the file in `draft`. Raises EditError if the diff does not
        apply."""
        if self.headers.get("new file mode") in _LINK_MODES:
            # Agents often leave new links behind after reproducing a bug, so this is not an error.
            draft.notes.append(f"{self.path}, which is a new link or submodule")
            return
        # A mode is the last word of its header, as in `old mode 120000` or `index 1a..2b 120000`.
        if any(value.rpartition(" ")[2] in _LINK_MODES for value in self.headers.values()):
            raise EditError(
                f"{self.path}: links and submodules cannot be changed; edit only regular files"
            )
        if "Binary files" in self.headers and self.new is not None:
            # SWE-bench's harness also skips a binary file whose content is not in the diff, and its
            # published patches rely on that.
            draft.notes.append(f"{self.path}, whose binary content is not in the diff")
            return
        if "new mode" in self.headers or self.headers.get("new file mode") == _EXECUTABLE_MODE:
            draft.notes.append(f"the file mode of {self.path}")
        if self.mentioned or not self.path:
            self._apply_where_it_fits(draft)
        elif self.old is None or self.headers.keys() & {"rename from", "copy from"}:
            self._create(draft)
        else:
            self._change_existing(draft)

    def _change_existing(self, draft: Draft) -> None:
        # Try several paths: `diff -u` may name a backup such as a.py.orig, and Git drops the first
        # folder of a path whatever its name is.
        names = [self.path, self.old or self.path, self.path.partition("/")[2]]
        path = draft.resolve(self.path)
        has_only_hunk_at_line_0 = [hunk.start for hunk in self.hunks] == [0]
        is_new = has_only_hunk_at_line_0 and not draft.exists(path)
        if not is_new:
            path = next(iter(draft.existing(names)), path)
        content = self._patched(draft, path, b"" if is_new else draft.read_bytes(path))
        draft.write_bytes(path, None if self.new is None else content)

    def _create(self, draft: Draft) -> None:
        """Creates the diff's file, either from nothing or by renaming or copying another file."""
        path = draft.new_path(self.path)
        if draft.exists(path) and draft.read_bytes(path):
            raise EditError(
                f"the diff creates {path}, but that file exists already; edit the existing file, "
                "or use another path"
            )
        source = draft.resolve(self.old) if self.old else ""
        # Git copies a file as it was before the diff, even if the same diff also changes it.
        original = draft.files.get(source) if source and "copy from" in self.headers else None
        if not isinstance(original, bytes):
            original = draft.read_bytes(source) if source else b""
        content = self._patched(draft, path, original)
        if "rename from" in self.headers:
            draft.write_bytes(source, None)
        draft.write_bytes(path, content)

    def _apply_where_it_fits(self, draft: Draft) -> None:
        """Applies a diff without a reliable path to the one candidate file that it matches."""
        errors = []
        for paths in candidates(draft, self.path, self.mentioned):
            results = {}
            for path in paths:
                try:
                    results[path] = self._patched(draft, path, draft.read_bytes(path))
                except MismatchError as error:
                    errors.append(error)
            if len(results) > 1:
                raise EditError(
                    f"a diff without a path matches several files ({', '.join(results)}); name "
                    "the file in its --- and +++ lines"
                )
            if results:
                matched_path, content = results.popitem()
                draft.write_bytes(matched_path, content)
                return
        raise errors[0] if errors else EditError("the diff names no file")

    def _patched(self, draft: Draft, path: str, content: bytes) -> bytes:
        """Returns `content` with the diff applied. The diff is first matched against the file's
        exact bytes, as Git writes diffs, and then against the normalized text that the model was
        shown."""
        # This callback limits how much searching for hunks one completion may cause.
        count_search = draft.count_search
        try:
            if self.binary:
                index_header = self.headers.get("index", "")
                return patched_binary(content, self.binary, index_header, count_search)
            text = patched_as_git(_exact_lines(content), self.hunks, count_search)
            if text is not None:
                return text.encode(errors="surrogateescape")
            lines = lines_of(text_of(content))
            normalized_hunks = [_normalized_hunk(hunk) for hunk in self.hunks]
            text = patched_as_git(lines, normalized_hunks, count_search)
            if text is None:
                # Git would reject the diff, so tolerate wrong line numbers and some wrong context.
                # An empty file has no lines to match, so it gets the diff's own line endings.
                hunks = normalized_hunks if lines else self.hunks
                text = patched_leniently(lines, hunks, count_search)
        except EditError as error:
            raise type(error)(f"{path}: {error}") from None
        return encoded(path, text, content)


def _normalized_hunk(hunk: Hunk) -> Hunk:
    """Normalizes the line endings of a hunk. Each line keeps its leading space, minus or plus."""
    return replace(hunk, lines=[line[0] + normalized_newlines(line[1:]) for line in hunk.lines])


def diff_of(files: Mapping[str, bytes | str], changes: Changes) -> str:
    """Returns the changes as a diff for `git apply`. A file gets a binary patch if its hunks would
    contain bytes that are not UTF-8 text."""
    parts = []
    for path, new in changes.items():
        old = files.get(path)
        old = old if isinstance(old, bytes) else None
        if old == new:
            continue
        old_name = _quoted(f"a/{path}")
        new_name = _quoted(f"b/{path}")
        parts.append(f"{GIT}{old_name} {new_name}\n")
        if old is None or new is None:
            parts.append(f"{'new' if old is None else 'deleted'} file mode 100644\n")
        lines = _hunk_lines(_exact_lines(old or b""), _exact_lines(new or b""))
        hunks = "".join(line if line.endswith("\n") else line + _NO_LINE_END for line in lines)
        if _NOT_TEXT.search(hunks):
            parts.append(binary_patch(old, new))
        elif hunks:
            parts.append(f"--- {NO_FILE if old is None else old_name}\n")
            parts.append(f"+++ {NO_FILE if new is None else new_name}\n{hunks}")
    return "".join(parts)


def _exact_lines(content: bytes) -> list[str]:
    """Splits bytes into lines of text without loss, even if they are not valid UTF-8."""
    return lines_of(content.decode(errors="surrogateescape"))


def _quoted(name: str) -> str:
    """Quotes a path for a diff's header if it has a quote, a backslash or surrounding space."""
    escaped = re.sub(r'["\\]', r"\\\g<0>", name)
    return name if escaped == name.strip() else f'"{escaped}"'


def _hunk_lines(old: Sequence[str], new: Sequence[str]) -> Iterator[str]:
    """Yields the lines of all hunks. Changes share a hunk if their context lines would touch.

    A `Difference` has the range of lines that it covers in `old`, and the range in `new`.
    """
    groups: list[list[Difference]] = []
    for change in differences(old, new):
        if not groups or change.old.start - groups[-1][-1].old.stop > 2 * _CONTEXT_LINES:
            groups.append([])
        groups[-1].append(change)
    for group in groups:
        first = group[0]
        last = group[-1]
        context_before = min(_CONTEXT_LINES, first.old.start)
        context_after = min(_CONTEXT_LINES, len(old) - last.old.stop)
        next_old_line = first.old.start - context_before
        old_range = _header_range(next_old_line, last.old.stop + context_after)
        new_range = _header_range(first.new.start - context_before, last.new.stop + context_after)
        yield f"@@ -{old_range} +{new_range} @@\n"
        for change in group:
            yield from (f" {line}" for line in old[next_old_line : change.old.start])
            yield from (f"-{old[index]}" for index in change.old)
            yield from (f"+{new[index]}" for index in change.new)
            next_old_line = change.old.stop
        yield from (f" {line}" for line in old[next_old_line : next_old_line + context_after])


def _header_range(start: int, stop: int) -> str:
    """Formats the lines `start:stop` as the `line,count` of a hunk's `@@` header."""
    length = stop - start
    if length == 1:
        return f"{stop}"
    # Lines are numbered from 1, and an empty range names the line before it.
    first_line = start + 1 if length else start
    return f"{first_line},{length}"
