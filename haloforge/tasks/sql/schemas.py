"""Describes a database in few tokens: one line for each table, and the values that a question
mentions.

The descriptions go into text-to-SQL prompts.
"""

import functools
import re
import sqlite3
from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import closing, suppress
from itertools import chain, zip_longest
from typing import NamedTuple

from haloforge.verify.sql.databases import opened
from haloforge.verify.sql.profile import Column, profile_of, quoted
from haloforge.verify.sql.running import Source

_MAX_CHARACTERS = 40
"""The maximum length of a database value that is shown in a prompt."""
_MAX_WORDS = 8
"""The maximum number of words in a database value that is matched against a question."""
_SEARCHED_ROWS = 100_000
"""The maximum number of rows in which the values of a column are collected."""
_SEARCHED_VALUES = 10_000
"""The maximum number of distinct values that are collected for each column."""
_MAX_CASE_SENSITIVE_LENGTH = 3
"""Values of at most this many characters must match in case too, so that the word "are" does not
match the country code "ARE"."""
_VIEWS = "SELECT name FROM sqlite_master WHERE type = 'view' ORDER BY rowid"
words_of = re.compile(r"[^\W_]+").findall
"""Splits a text into its runs of letters and digits."""


class Value(NamedTuple):
    """A text value in a database, with the table and column in which it occurs."""

    table: str
    column: str
    text: str


@functools.lru_cache(maxsize=1024)
def compact_schema(source: Source, example_values: int) -> str:
    """Returns the schema with one line for each table or view. It marks the keys, and shows up to
    `example_values` frequent values of each text column. Raises sqlite3.Error if the database
    cannot be read."""
    profile = profile_of(source)
    lines = []
    # This maps each column with a foreign key to the column that it refers to.
    parents = {
        child: parent
        for foreign_key in profile.declared
        for child, parent in zip(foreign_key.columns, foreign_key.parents, strict=True)
    }

    def described(name: str, column: Column | None) -> str:
        """Returns a column's name with its notes, as in `owner_id (= owner.id)`. `column` is None
        if the profile lacks it, as for a view."""
        notes = ["key"] if column and column.key_position else []
        if column in parents:
            notes.append(f"= {qualified(parents[column].table, parents[column].name)}")
        elif column and not column.is_invented:  # The profile invents values for empty tables.
            counts = Counter(filter(_can_be_shown, column.values))
            notes += [literal(value) for value, _ in counts.most_common(example_values)]
        return identifier(name) + (f" ({', '.join(notes)})" if notes else "")

    with closing(opened(*source)) as database:
        # The profile's keys are in lower case, but each column has its table's original name.
        tables = [next(iter(columns.values())).table for columns in profile.tables.values()]
        views = [name for (name,) in database.execute(_VIEWS)]
        for table in (*tables, *views):
            profiled_columns = profile.tables.get(table.lower(), {})
            descriptions = [
                described(name, profiled_columns.get(name.lower()))
                for name in _column_names(database, table)
            ]
            if descriptions:
                lines.append(f"table {identifier(table)}: {', '.join(descriptions)}")
    return "\n".join(lines)


def mentioned_values(
    source: Source, question: str, limit: int, tables: Collection[str] = ()
) -> list[str]:
    """Returns at most `limit` conditions, such as `city.name = 'New York'`, for the database values
    that `question` mentions.

    Longer values come first, and every value is listed with one column before any value is listed
    with a second. If a value occurs in one of `tables`, it is not listed for other tables. Raises
    sqlite3.Error if the database cannot be read.
    """
    if not limit:
        return []
    values_of_phrases = []
    for _, values in values_by_phrase(source, words_of(question)):
        in_given_tables = [each for each in values if each.table in tables]
        values_of_phrases.append(in_given_tables or values)
    # This takes the first value of each phrase, then the second of each, and so on.
    interleaved = filter(None, chain.from_iterable(zip_longest(*values_of_phrases)))
    conditions = (
        f"{qualified(each.table, each.column)} = {literal(each.text)}" for each in interleaved
    )
    return [*dict.fromkeys(conditions)][:limit]


def values_by_phrase(source: Source, words: list[str]) -> Iterator[tuple[range, list[Value]]]:
    """Finds the phrases in `words` that are values in the database, the longest first. Yields each
    phrase's word positions and the matching values."""
    index = _value_index(source)
    for size in range(_MAX_WORDS, 0, -1):
        for start in range(len(words) - size + 1):
            if values := index.get(_key(words[start : start + size])):
                yield range(start, start + size), values


def qualified(table: str, column: str) -> str:
    return f"{identifier(table)}.{identifier(column)}"


@functools.lru_cache(maxsize=4096)
def identifier(name: str) -> str:
    """Returns a table's or column's name in lower case, and in quotes if SQLite needs them."""
    name = lower(name)
    if name.isidentifier():
        with suppress(sqlite3.Error), closing(sqlite3.connect(":memory:")) as database:
            # SQLite itself is asked whether the bare name works, because it may be a keyword.
            if database.execute(f"SELECT {name} FROM (SELECT 7 AS {name})").fetchone() == (7,):
                return name
    return quoted(name)


def lower(text: str) -> str:
    """Converts only ASCII letters to lower case, because SQLite ignores case only for ASCII."""
    return text.encode().lower().decode()


def literal(text: str) -> str:
    """Returns `text` as a SQL string literal."""
    return "'{}'".format(text.replace("'", "''"))


@functools.lru_cache(maxsize=256)
def _value_index(source: Source) -> dict[str, list[Value]]:
    """Maps each phrase to the database values that consist of its words."""
    profile = profile_of(source)
    index = dict[str, list[Value]]()
    with closing(opened(*source)) as database:
        database.text_factory = lambda text: text.decode(errors="replace")
        for column in (each for table in profile.tables.values() for each in table.values()):
            for text in _texts(database, column):
                value = Value(column.table, column.name, text)
                index.setdefault(_key(words_of(text)), []).append(value)
    return index


def _texts(database: sqlite3.Connection, column: Column) -> Iterator[str]:
    """Yields the short text values of a column. Numbers are left out, because the numbers in a
    question would match ids by chance."""
    rows = f"SELECT {quoted(column.name)} AS v FROM {quoted(column.table)} LIMIT {_SEARCHED_ROWS}"
    query = f"SELECT DISTINCT v FROM ({rows}) WHERE typeof(v) = 'text' AND length(v) <= ? LIMIT ?"
    for (value,) in database.execute(query, (_MAX_CHARACTERS, _SEARCHED_VALUES)):
        if _can_be_shown(value) and any(map(str.isalpha, value)):
            yield value


def _column_names(database: sqlite3.Connection, table: str) -> list[str]:
    """Returns the names of a table's columns, including generated columns. The list is empty for a
    view whose table no longer exists."""
    # `hidden` is 1 for the hidden columns of a virtual table, and 2 or 3 for generated columns.
    query = "SELECT name FROM pragma_table_xinfo(?) WHERE hidden != 1"
    try:
        return [name for (name,) in database.execute(query, [table])]
    except sqlite3.OperationalError:
        return []


def _key(words: list[str]) -> str:
    """Returns the phrase under which these words are looked up in the index of values."""
    text = " ".join(words)
    return text.lower() if len(text) > _MAX_CASE_SENSITIVE_LENGTH else text


def _can_be_shown(value: object) -> bool:
    return isinstance(value, str) and 0 < len(value) <= _MAX_CHARACTERS and value.isprintable()
