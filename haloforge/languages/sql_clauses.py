"""Finds and edits clauses of a query by its words, so that all other text stays as it was."""

import re
from collections.abc import Iterator

WORDS = re.compile(
    r"""'[^']*+'?|"[^"]*+"?|`[^`]*+`?|\[[^\]]*+\]?|--[^\n]*|/\*.*?(?:\*/|\Z)|(?P<word>[();]|\w+)""",
    re.S,
)
_LIMIT = re.compile(r"(?i)limit\s+(?:(\d+)\s*,\s*)?(\d+)(?:\s+offset\s+(\d+))?\s*(?:--.*\s*)?")


def words(query: str) -> Iterator[tuple[str, int, int]]:
    """Each word and parenthesis outside of strings and comments, with its position and depth."""
    depth = 0
    for match in WORDS.finditer(query):
        if word := match["word"]:
            depth += word == "("
            yield word.lower(), match.start(), depth
            depth -= word == ")"


def position_of(query: str, wanted: str) -> int | None:
    """The position of a word of the outermost query."""
    return next((at for word, at, depth in words(query) if word == wanted and not depth), None)


def first_statement(query: str) -> str:
    return query[: position_of(query, ";")]


def one_line(query: str) -> str:
    """The query without comments, line ends and tabs."""
    bare = WORDS.sub(lambda word: " " if word[0].startswith(("--", "/*")) else word[0], query)
    return re.sub(r"[\r\n\t]", " ", bare).strip()


def is_ordered(query: str) -> bool:
    """Whether the query orders its result: ORDER BY in a subquery or a window does not."""
    return position_of(query, "order") is not None


def with_ties_broken(query: str, columns: int, direction: str, inner: bool = False) -> str:
    """The query, with its `columns` as further sort keys. With `inner`, subqueries that have a
    LIMIT are sorted by their first column too."""
    query, ordering, insertions = first_statement(query), set(), []
    for word, at, depth in (*words(query), ("limit", len(query), 0)):
        if word == "order":
            ordering.add(depth)
        elif word in (")", "limit") and depth in ordering:
            ordering.remove(depth)
            if word == "limit" and (inner or not depth):
                insertions.append((at, 1 if depth else columns))
    for at, count in reversed(insertions):
        keys = "".join(f", {number + 1} {direction}" for number in range(count))
        query = f"{query[:at]}\n{keys} {query[at:]}"
    return query


def widened(query: str, more: int) -> tuple[str, slice]:
    """The query without its OFFSET and with `more` rows, and the part of those that it had."""
    query = first_statement(query)
    at = position_of(query, "limit")
    if at is None or not (limit := _LIMIT.fullmatch(query, at)):
        return query, slice(None)
    start = int(limit[1] or limit[3] or 0)
    end = start + int(limit[2])
    return f"{query[:at]}LIMIT {end + more}", slice(start, end)
