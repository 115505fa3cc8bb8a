"""Restores the doctests of a Python file that a completion has edited."""

import ast

from haloforge.verify.splicing.functions import docstrings, module_of

_BOM = "\ufeff"


def with_doctests_of(original: str, text: str) -> str:
    """`text` with the docstrings of `original` that have examples."""
    old = dict(docstrings(_module(original)))
    lines = text.removeprefix(_BOM).encode(errors="surrogateescape").splitlines(True)
    for name, node in sorted(docstrings(_module(text)), key=lambda each: -each[1].lineno):
        if name in old and ">>>" in str(value := old[name].value) and node.value != value:
            start, end = node.lineno - 1, node.end_lineno or 0
            head, tail = lines[start][: node.col_offset], lines[end - 1][node.end_col_offset :]
            lines[start:end] = [head + repr(value).encode() + tail]
    return b"".join(lines).decode(errors="surrogateescape")


def _module(text: str) -> ast.Module:
    """Each byte that is not UTF-8 becomes one question mark, so positions do not change."""
    return module_of(text.removeprefix(_BOM).encode(errors="replace").decode())
