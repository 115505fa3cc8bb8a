"""Generates mutations of a Python function's body. Each mutated body should look as if the
function's author had written it.
"""

import ast
import re
from collections.abc import Iterator
from itertools import accumulate

from haloforge.data.mutations import Mutation, mutations
from haloforge.errors import UNPARSED
from haloforge.languages import LANGUAGES
from haloforge.verify.edits.lines import lines_of
from haloforge.verify.splicing.functions import docstring_and_body, parsed

_NOT_NEGATED = r"(?!not\b)"
_NAME_OR_CALL = r"[\w.]+(?:\([^()\n]*\))?"  # Such as `self.ready` or `is_empty(x)`.
_END_OF_CONDITION = r"(?::| and | or | else )"
# These pairs of a pattern and its replacement negate a condition. The last two patterns match only
# a position, so their replacement is inserted there.
_NEGATIONS = (
    # `not ready` becomes `ready`.
    (r"\bnot ", ""),
    # `x is None` becomes `x is not None`.
    (rf"(?<=\bis ){_NOT_NEGATED}", "not "),
    # `if ready:` becomes `if not ready:`.
    (rf"(?<=if )(?={_NOT_NEGATED}{_NAME_OR_CALL}{_END_OF_CONDITION})", "not "),
)
_REMOVABLE = ast.Assign | ast.AugAssign | ast.Expr | ast.If | ast.Delete | ast.Break | ast.Continue
_MAX_REMOVED_LINES = 3
_FIRST_BODY_LINENO = 2  # When a body is parsed, line 1 is an added `async def`.


def mutations_of(body: str) -> Iterator[Mutation]:
    """Yields mutations that change operators and constants, negate conditions, or remove
    statements."""
    yield from mutations(body, "python")
    # Strings and comments are replaced by spaces, so that the patterns match only code.
    code_only = LANGUAGES["python"].masked(body)
    for pattern, new in _NEGATIONS:
        yield from (
            Mutation("condition", *site.span(), new) for site in re.finditer(pattern, code_only)
        )
    yield from _removals(body)


def without_docstring(function: str) -> str:
    """Returns the source code of a function or method without its docstring. Code that this version
    of Python cannot parse is returned unchanged."""
    # An indented method parses only inside a block, so one line is put before the code.
    lines = ["if 1:\n" if function[0].isspace() else "\n", *lines_of(function)]
    try:
        nodes = ast.walk(parsed("".join(lines)))
    except UNPARSED:
        return function
    node = next(n for n in nodes if isinstance(n, ast.FunctionDef | ast.AsyncFunctionDef))
    docstrings, _ = docstring_and_body(node)  # There is one or none.
    for docstring in docstrings:
        del lines[docstring.lineno - 1 : docstring.end_lineno]
    return "".join(lines[1:])


def _removals(body: str) -> Iterator[Mutation]:
    """Yields mutations that each remove one short statement that has its lines to itself."""
    try:
        # The body is wrapped in an async function, so that `return` and `await` parse.
        tree = parsed(f"async def f():\n{body}")
    except UNPARSED:
        return
    lines = lines_of(body)
    # `offsets[n]` is the position in `body` at which line n begins.
    offsets = [0, *accumulate(map(len, lines))]
    blocks = (getattr(node, part, None) for node in ast.walk(tree) for part in ("body", "orelse"))
    for block in blocks:
        # The only statement of a block must stay, because an empty block does not parse.
        if not isinstance(block, list) or len(block) <= 1:
            continue
        for index, statement in enumerate(block):
            # The statement is in `lines[start:end]`.
            start = statement.lineno - _FIRST_BODY_LINENO
            last = statement.end_lineno - _FIRST_BODY_LINENO
            end = last + 1
            is_alone = lines[start][: statement.col_offset].isspace() and ";" not in lines[last]
            if isinstance(statement, _REMOVABLE) and is_alone and end - start <= _MAX_REMOVED_LINES:
                start, end = _with_surroundings(lines, start, end, is_first=index == 0)
                yield Mutation("removed statement", offsets[start], offsets[end], "")


def _with_surroundings(lines: list[str], start: int, end: int, is_first: bool) -> tuple[int, int]:
    """Extends the range of a removed statement to the comments above it and to an adjacent blank
    line. A leftover comment or an extra blank line would reveal where the statement was."""
    while start and lines[start - 1].lstrip().startswith("#"):
        start -= 1
    is_blank_below = not "".join(lines[end : end + 1]).strip()
    is_blank_above = start > 0 and not lines[start - 1].strip()
    if is_blank_below and is_blank_above:
        return start - 1, end
    if is_first and is_blank_below:
        return start, end + 1
    return start, end
