"""Finds the last complete SQL query in a completion, using only regular expressions."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from haloforge.languages.sql_clauses import first_statement, words
from haloforge.verify.extraction.blocks import Block, blocks

_MAX_CANDIDATES = 50  # Only this many of the last blocks or queries are considered.
_MAX_PROSE = 20_000  # Only this many of the last characters of prose are searched.
# Matches the language tag after a code block's opening backticks, if such a block may contain SQL.
# The tag may be empty.
_SQL_FENCE_TAG = re.compile(
    r"(?i)|\w*-?sql\w*|postgres|duckdb|mariadb|te?xt|plain\w*|code|solution|answer"
)
# Matches an opening tag around a final query, such as `<answer>` or `[SQL]`.
_ANSWER_TAG = re.compile(r"(?i)[<\[](solution|answer|sql|query)[>\]]")
# Matches the start of a common table expression, such as `WITH totals AS (`.
_WITH = (
    r"with\s++(?:recursive\s++)?"
    r"\S{1,99}\s*+"  # The table's name.
    r"(?:\([^()]{0,999}\)\s*+)?"  # An optional list of columns.
    r"as\s*+(?:\w+\s++){0,2}\("  # AS, up to two words such as NOT MATERIALIZED, and `(`.
)
# Matches the start of a query in prose.
_START = re.compile(
    r"(?m)(?:^|(?<=[:`*]))"  # The start of a line, or the place after `:`, a backtick or `*`.
    rf"[ \t]{{0,40}}(?i:select\b|{_WITH})"  # There, SELECT or WITH may be in any case.
    r"|(?<=[a-z,] )SELECT\b"  # In the middle of a sentence, SELECT must be in upper case.
)
# Matches the start of a statement that is not a query.
_OTHER_STATEMENT = re.compile(r"\s*+(?:CREATE|INSERT|UPDATE|DELETE|REPLACE|EXPLAIN)\s")
# Matches a keyword with which a line may continue a query.
_CLAUSE = (
    r"(?i:from|where|group|order|having|limit|union|intersect|except|select|on|and|or"
    r"|join|inner|left|right|full|cross|case|when|then|else|end)\b"
)
# Matches text with which a query continues after an empty line.
_CONTINUATION = (
    r"\s{0,99}"
    rf"(?:{_CLAUSE}|[(),]|--|\w+ (?i:as) ?\()"  # A clause, punctuation, a comment or `name AS (`.
    r"|[ \t]+\S"  # An indented line.
)
# Matches the start of a line of English.
_PROSE_LINE = (
    r"[A-Z][a-z]+(?::|,? (?!as )[a-z]+ [a-z])"  # A label such as `Note:`, or a sentence.
    r"|\*\*|#"  # Bold text or a heading.
)
# Matches the end of a query in prose.
_END = re.compile(
    r"```|</\w+>"  # A fence or a closing tag.
    rf"|\n[ \t]*+\n(?!{_CONTINUATION})"  # An empty line, unless the query continues.
    rf"|\n(?!{_CLAUSE})(?:{_PROSE_LINE})"  # A line of English.
)
# Matches English that only looks like a query, such as "Select the rows that".
_SENTENCE = re.compile(
    r"(?i)select +(?:the|an?|each|every|only|those|clause|statement|query) +(?!from|as\b)\w"
)


class _Candidate(NamedTuple):
    query: str
    is_closed: bool
    """False if the query is in a code block that has no closing fence."""


def query_in(text: str) -> str | None:
    """Returns the SQL query in `text`, or None if it has none. `text` is a completion whose
    reasoning has been removed."""
    # A query in the last pair of tags such as `<answer>` and `</answer>` has priority.
    opening_tags = [*_ANSWER_TAG.finditer(text)]
    if opening_tags:
        tag = opening_tags[-1]
        closing_tag = rf"(?i)[<\[]/{tag[1]}[>\]]"
        inside_tags, *after_closing_tag = re.split(closing_tag, text[tag.end() :])
        if after_closing_tag and (query := _best_query(inside_tags)):
            return query
    return _best_query(text)


def holds_query(block: Block) -> bool:
    """Returns whether a code block may be SQL by its tag, and begins like a query."""
    return bool(_SQL_FENCE_TAG.fullmatch(block.tag)) and _is_query(block.code)


def _best_query(text: str) -> str | None:
    """Returns the query that looks most complete, or None. Code blocks have priority over prose."""
    fenced = [block for block in blocks(text) if block.code.strip()][-_MAX_CANDIDATES:]
    candidates = [_Candidate(block.code, block.closed) for block in filter(holds_query, fenced)]
    if not candidates:  # No block has a query, so the prose around the blocks is searched.
        for block in reversed(fenced):
            text = text[: block.start] + text[block.end :]
        queries = [*_queries_in_prose(text)][-_MAX_CANDIDATES:]
        candidates = [_Candidate(query, is_closed=True) for query in queries]
    best_query: str | None = None
    best_rank: tuple[bool, ...] | None = None
    earlier_queries: list[str] = []
    for candidate in candidates:
        one_line = " ".join(candidate.query.split()).rstrip(";")
        rank = _rank(one_line, earlier_queries, candidate.is_closed)
        if best_rank is None or rank >= best_rank:  # On a tie, the last query wins.
            best_query = candidate.query
            best_rank = rank
        earlier_queries.append(one_line)
    return best_query


def _rank(query: str, earlier_queries: list[str], is_closed: bool) -> tuple[bool, ...]:
    """Returns a query's sort key, with the most important property first. A query ranks lower if it
    only repeats a subquery of an earlier one, as explanations do."""
    is_subquery = any(f"({query})" in other or f"( {query} )" in other for other in earlier_queries)
    has_table = re.search(r"(?i)\bfrom\b", query) is not None
    is_abridged = " ..." in query
    return has_table, not is_abridged, not is_subquery, is_closed


def _is_query(code: str) -> bool:
    """Returns whether SQL code begins like a query, after any opening parentheses."""
    first = next((word for word, _, _ in words(code) if word != "("), "")
    return first in ("select", "with", "values")


def _queries_in_prose(text: str) -> Iterator[str]:
    """Yields the queries in text that has no code blocks."""
    if _OTHER_STATEMENT.match(text):
        # A SELECT inside a statement such as INSERT is not a query, so that statement is skipped.
        position = len(first_statement(text))
    else:
        position = len(text) - _MAX_PROSE
    while start := _START.search(text, max(position, 0)):
        end = _END.search(text, start.end())
        query = text[start.start() : end.start() if end else None]
        if _SENTENCE.match(query.lstrip()):
            position = start.end()
            continue
        is_inline_code = text.endswith("`", 0, start.start())
        if is_inline_code:
            query = query.partition("`")[0]
        query = first_statement(query)
        position = max(start.end(), start.start() + len(query))
        # A sentence's full stop and the closing `**` of bold text are not part of the query.
        yield query.strip().removesuffix(".").removesuffix("**") + "\n"
