"""Restores the doctests of a Python file that a completion has edited."""

import ast

from haloforge.verify.splicing.functions import docstrings, module_of

_BOM = "\ufeff"


def with_doctests_of(original: str, text: str) -> str:
    """Returns the edited file `text` with the original version of each docstring that had doctests.
    Otherwise a completion could pass by changing or deleting them."""
    old_docstrings = dict(docstrings(_parse(original)))
    # Work on bytes, because the column offsets in a syntax tree count UTF-8 bytes.
    lines = text.removeprefix(_BOM).encode(errors="surrogateescape").splitlines(keepends=True)
    # Go from the bottom up, so that a replacement does not move the remaining docstrings.
    for name, node in sorted(docstrings(_parse(text)), key=lambda each: -each[1].lineno):
        if name not in old_docstrings:
            continue
        value = old_docstrings[name].value
        if ">>>" in str(value) and node.value != value:
            start = node.lineno - 1
            end = node.end_lineno or 0
            head = lines[start][: node.col_offset]
            tail = lines[end - 1][node.end_col_offset :]
            lines[start:end] = [head + repr(value).encode() + tail]
    return b"".join(lines).decode(errors="surrogateescape")


def _parse(text: str) -> ast.Module:
    """Parses a file. Each byte that is not UTF-8 is replaced by one question mark, so that the
    positions in the syntax tree stay valid."""
    return module_of(text.removeprefix(_BOM).encode(errors="replace").decode())
