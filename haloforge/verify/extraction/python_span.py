"""Finds where a Python program without a code fence begins and ends, by parsing it.

The patterns for a line of code miss some statements, such as `N: int = 2`. At either end of a
program, these would be cut off as prose.
"""

import ast
import re
from collections.abc import Sequence

from haloforge.errors import UNPARSED
from haloforge.languages.python_parser import parse_module

_LINES_TRIED = 4
"""If the whole text does not parse, the program may begin or end this many lines further out."""
_CALL = re.compile(r"[\w)\]]\(")


def widened(lines: Sequence[str], span: range) -> range:
    """Returns `span`, the lines that look like code, with the statements before and after it."""
    starts = dict.fromkeys([0, *range(max(0, span.start - _LINES_TRIED), span.start + 1)])
    stops = dict.fromkeys([len(lines), *range(span.stop + _LINES_TRIED, span.stop - 1, -1)])
    for start in starts:
        for stop in (each for each in stops if each <= len(lines)):
            if found := statement_span(lines[start:stop]):
                first = min(span.start, start + found.start)
                return range(first, max(span.stop, start + found.stop))
    return span


def statement_span(lines: Sequence[str]) -> range:
    """Returns the lines from the first to the last statement that is not prose. The range is empty
    if there is none, or if the lines do not parse."""
    try:
        statements = parse_module("\n".join(lines)).body
    except UNPARSED:
        return range(0)
    # A lone carriage return ends a line for the parser, but not in `lines`.
    if any("\r" in line.rstrip() for line in lines):
        return range(0)
    code = [each for each in statements if not _is_prose(each, lines)]
    return range(code[0].lineno - 1, code[-1].end_lineno or 0) if code else range(0)


def _is_prose(statement: ast.stmt, lines: Sequence[str]) -> bool:
    """Returns whether a statement parses only by chance, as `Solution (Python)`, `Output: YES` and
    `Input: n = 5` do."""
    if isinstance(statement, ast.AnnAssign):
        name = getattr(statement.target, "id", "")
        return statement.value is None or (len(name) > 1 and name.isalpha() and name.istitle())
    own_lines = lines[statement.lineno - 1 : statement.end_lineno]
    return isinstance(statement, ast.Expr) and not any(map(_CALL.search, own_lines))
