"""Applies the fixes that rustc suggests for its errors, as `cargo fix --broken-code` would.

Unlike that command, it also applies the suggestions that rustc marks as possibly incorrect, since
the caller tests the result. The format of the diagnostics is described at
https://doc.rust-lang.org/rustc/json.html. Positions in them count bytes, so code is bytes here.
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

from haloforge.languages.rust import RUST

CHECK = (
    "/bin/sh",
    "-c",
    "rustc --edition 2021 --crate-type lib --emit=metadata -A warnings --error-format=json "
    f"{RUST.source} 2>&1",
)
"""The command that prints the errors of a source file as JSON lines, without building it."""

# Matches rustc's error for indexing with an integer type other than `usize`, such as `i32`.
_SIGNED_INDEX = re.compile(
    r"the type `(?:\[.*\]|Vec<.*>|str|String)` cannot be indexed by `.*\b[iu]\w+>?`"
)
# Matches the text of a suggestion that makes a variable mutable, and captures any name in it.
_MUTABLE = re.compile(rb"mut (\w*)")

Diagnostic = dict[str, Any]


class Edit(NamedTuple):
    """Replaces the bytes from `start` to `end` with `text`."""

    start: int
    end: int
    text: bytes

    def touches(self, other: "Edit") -> bool:
        return self.start <= other.end and other.start <= self.end


def apply_suggestions(code: bytes, diagnostics: bytes, starter: bytes = b"") -> bytes:
    """Returns `code` with one fix for each error in `diagnostics`, the output of CHECK.

    `starter` is the beginning of the code that the model was given, and is not changed. A fix that
    touches an earlier one is left for the next call.
    """
    edits: list[Edit] = []
    for error in _errors(diagnostics):
        fix = _first_usable_fix(error, code, starter)
        if not any(edit.touches(earlier) for edit in fix for earlier in edits):
            edits += fix
    # Edits are applied from the end, so that the positions of the others stay valid.
    for edit in sorted(edits, reverse=True):
        code = code[: edit.start] + edit.text + code[edit.end :]
    return code


def _first_usable_fix(error: Diagnostic, code: bytes, starter: bytes) -> list[Edit]:
    """Returns the first fix whose edits can all be made outside the starter, or no edits."""
    position = max((span["byte_start"] for span in error["spans"] if span["is_primary"]), default=0)
    for fix in _fixes(error, code):
        moved = [_after_starter(edit, code, starter, position) for edit in fix]
        usable = [edit for edit in moved if edit]
        if len(usable) == len(fix):
            return usable
    return []


def _errors(diagnostics: bytes) -> Iterator[Diagnostic]:
    for line in diagnostics.splitlines():
        with suppress(ValueError):  # The last line is incomplete if the output was truncated.
            diagnostic = json.loads(line)
            if isinstance(diagnostic, dict) and diagnostic.get("level") == "error":
                yield diagnostic


def _fixes(error: Diagnostic, code: bytes) -> Iterator[list[Edit]]:
    """Yields the alternative fixes for an error. Each is a list of edits that belong together."""
    if _SIGNED_INDEX.fullmatch(error["message"]):
        # rustc says that "slice indices are of type `usize`", but suggests no replacement.
        for span in error["spans"]:
            if span["is_primary"] and span["file_name"] == RUST.source:
                yield [_index_as_usize(code, span["byte_start"], span["byte_end"])]
    for child in error["children"]:
        edits: list[Edit] = []
        for span in filter(_is_suggestion, child["spans"]):
            edit = Edit(
                span["byte_start"], span["byte_end"], span["suggested_replacement"].encode()
            )
            # Several replacements for the same place are alternatives.
            if not any(map(edit.touches, edits)):
                edits.append(edit)
        if edits:
            yield edits


def _is_suggestion(span: Diagnostic) -> bool:
    """Returns whether a span has a replacement for the source file that can be used as it is."""
    has_text = span["suggested_replacement"] is not None
    is_complete = span["suggestion_applicability"] != "HasPlaceholders"
    return has_text and is_complete and span["file_name"] == RUST.source


def _index_as_usize(code: bytes, start: int, end: int) -> Edit:
    """Casts an index, or both ends of a range. Depending on its version and on the expression,
    rustc points either at the index or at all of `items[index]`."""
    # In `a[b[i]]`, the index `b[i]` also ends with a bracket, but another bracket follows it.
    ends_with_bracket = code[end - 1 : end] == b"]"
    spans_whole_expression = ends_with_bracket and not code[end:].lstrip().startswith(b"]")
    if spans_whole_expression:
        end -= 1
        start = _opening_bracket(code, end) + 1
    # The parts alternate between an operand and a range operator, as in `a`, `..=`, `b`.
    parts = re.split(rb"(\.\.=?)", code[start:end])
    parts[::2] = [_as_usize(part.strip()) for part in parts[::2]]
    return Edit(start, end, b"".join(parts))


def _opening_bracket(code: bytes, closing: int) -> int:
    """Returns the position of the `[` that matches the `]` at the position `closing`."""
    depth = 0
    for position in range(closing, -1, -1):
        character = code[position : position + 1]
        if character == b"]":
            depth += 1
        elif character == b"[":
            depth -= 1
        if not depth:
            return position
    return 0


def _as_usize(expression: bytes) -> bytes:
    if not expression or expression.isdigit():
        return expression
    is_name = re.fullmatch(rb"\w+", expression)
    return (expression if is_name else b"(" + expression + b")") + b" as usize"


def _word_at(code: bytes, position: int) -> bytes:
    return re.split(rb"\W", code[position:], maxsplit=1)[0]


def _after_starter(edit: Edit, code: bytes, starter: bytes, error_at: int) -> Edit | None:
    """Returns an edit with the same effect that leaves `starter` unchanged, or None.

    If the starter opens a function, an import or a mutable parameter can be declared in its body.
    An import for a helper goes below that function.
    """
    if edit.start >= len(starter):
        return edit
    if not starter.endswith(b"{"):
        return None
    if edit.text.startswith(b"use "):
        statement = edit.text.strip()
        end = _end_of_item(code, len(starter))
        if error_at > end:
            return Edit(end, end, b"\n\n" + statement)
    elif mutable := _MUTABLE.fullmatch(edit.text):
        # Older compilers replace the name with `mut name`, and newer ones insert `mut ` before it.
        name = mutable[1] or _word_at(code, edit.start)
        statement = b"let mut %s = %s;" % (name, name)
    else:
        return None
    return Edit(len(starter), len(starter), b"\n    " + statement)


def _end_of_item(code: bytes, inside: int) -> int:
    """Returns the position after the top-level item whose braces are open at `inside`."""
    masked = RUST.masked(code.decode("latin-1"))  # This encoding keeps the positions.
    depth = 0
    for brace in re.finditer(r"[{}]", masked):
        depth += 1 if brace[0] == "{" else -1
        if depth == 0 and brace.end() > inside:
            return brace.end()
    return len(code)
