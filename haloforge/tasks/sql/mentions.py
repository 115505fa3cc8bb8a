"""Finds the tables, columns and values that the words of an English question may refer to.

Words and names are compared by their stems. The weights were chosen on the training
databases of Spider, a text-to-SQL data set.
"""

import functools
import re
from collections.abc import Iterator
from typing import NamedTuple

from haloforge.tasks.sql.schemas import values_by_phrase, words_of
from haloforge.verify.sql.profile import profile_of
from haloforge.verify.sql.running import Source

# A word of the question has the weight 1 if it is a column's whole name or a part of a value.
_TABLE_FACTOR = 1.35
"""A word's weight is multiplied by this factor if the word matches a table's name."""
_PARTIAL_FACTOR = 0.75
"""A word's weight is multiplied by this factor if it matches only an abbreviation or a part of a
longer word."""
_MIN_PARTIAL_LETTERS = 3
"""An abbreviation or a part of a longer word matches only if it has at least this many letters."""
_ADJACENT_BONUS = 0.45
"""This is added to a word's weight if the next or the previous word matches the same name."""
_TABLE_WORD_IMPORTANCE = 0.3
"""The importance of a word in a column's name if it only repeats the table's name. Other words have
the importance 1."""
_FILLERS = re.compile(
    "an?|all|and|are|as|at|by|do|each|find|for|from|give|ha[ds]|have|how|in|is|list|many|more|most|"
    "not|of|on|one|or|ref|s|show|than|that|the|their|there|to|was|what|which|who|with"
)
"""Matches words that are too common to name a table or a column."""
_SQL_PHRASES = re.compile(
    r"(?i)\b(number of|order(ed)? (of|by)|(ascend|descend|alphabet|lexico)\w* order)\b"
)
"""Matches phrases that ask for counting or sorting, and so name no column or table."""
_BOUNDARY = re.compile(
    r"[\W_]+"  # first_name
    r"|(?<=[a-z])(?=[A-Z\d])"  # firstName
    r"|(?<=[A-Z])(?=[A-Z][a-z]{2})"  # HTMLPage
)
"""Matches the boundaries between the words of a name."""
_ENDING = re.compile(
    r"(?<=...)(ies|ied|ings?|e[ds]?|y)$"  # One of these, after at least three letters.
    r"|(?<=.[^s])s$"  # A plural's s, but not the end of "class".
)
"""Matches an English ending, so that `cities` and `city` both get the stem `cit`."""


class Mention(NamedTuple):
    """Evidence that a word of the question refers to a table."""

    position: int
    """The index of the word in the question."""
    weight: float
    table: str
    column: str = ""
    """The column that the word matches. It is empty if the word matches the table's name or one of
    the table's values."""


def mentions_in(question: str, source: Source) -> list[Mention]:
    """Returns all mentions of tables, columns and values in `question`. Raises sqlite3.Error if the
    database cannot be read."""
    # Phrases such as "number of" are replaced by a filler word, which matches no name.
    words = words_of(_SQL_PHRASES.sub("of", question))
    stems = [_stem(word) for word in words]
    found = []
    for table, columns in _columns_by_table(source).items():
        for position, weight in _matches(stems, table):
            found.append(Mention(position, _TABLE_FACTOR * weight, table))
        for column in columns:
            for position, weight in _matches(stems, column, table):
                found.append(Mention(position, weight, table, column))
    # A phrase that equals a value stored in a table is evidence for that table.
    for positions, values in values_by_phrase(source, words):
        for position in (each for each in positions if stems[each]):
            found += [Mention(position, 1, value.table) for value in values]
    return found


# Column names get their own cache. They come from a database's profile, which includes rows and is
# therefore so large that only a few profiles can be cached.
@functools.lru_cache(maxsize=1024)
def _columns_by_table(source: Source) -> dict[str, list[str]]:
    """Maps each table's name to the names of its columns."""
    tables = ([*columns.values()] for columns in profile_of(source).tables.values())
    return {columns[0].table: [column.name for column in columns] for columns in tables}


def _matches(stems: list[str], name: str, table: str = "") -> Iterator[tuple[int, float]]:
    """Yields the position and the weight of each word that matches a part of `name`. A word weighs
    more if the question also has the other parts of the name, especially next to that word.
    If `name` is a column's name, `table` is the name of its table."""
    parts = _parts(name)
    hits = {
        (position, part): similarity
        for position, stem in enumerate(stems)
        for part in parts
        if (similarity := _similarity(stem, part))
    }
    if not hits:
        return
    # Parts that repeat the table's name matter less, because people say just "name" for
    # `customer.customer_name`.
    importance = {part: _TABLE_WORD_IMPORTANCE if part in _parts(table) else 1 for part in parts}
    matched = {part for _, part in hits}
    share = sum(importance[part] for part in sorted(matched)) / sum(importance.values())
    for (position, _), similarity in hits.items():
        adjacent = any((position + step, other) in hits for step in (-1, 1) for other in parts)
        yield position, similarity * share + (_ADJACENT_BONUS if adjacent else 0.0)


def _similarity(stem: str, part: str) -> float:
    """Scores how well a word's stem matches a part of a name. Partial matches count too, because
    names abbreviate words (`cust`) and run them together (`firstname`)."""
    if stem == part:
        return 1
    abbreviated = len(part) >= _MIN_PARTIAL_LETTERS and stem.startswith(part)
    contained = len(stem) >= _MIN_PARTIAL_LETTERS and (part.startswith(stem) or part.endswith(stem))
    return _PARTIAL_FACTOR if (abbreviated or contained) and not stem.isdigit() else 0


@functools.lru_cache(maxsize=2**16)
def _parts(name: str) -> tuple[str, ...]:
    """Returns the stems of the words in a table's or column's name."""
    return tuple(filter(None, map(_stem, _BOUNDARY.split(name))))


def _stem(word: str) -> str:
    """Returns a word in lower case and without its ending, or an empty string for a filler."""
    return "" if _FILLERS.fullmatch(word.lower()) else _ENDING.sub("", word.lower())
