"""A database in few tokens: a line for each table, and the values that a question mentions."""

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

_MAX_CHARACTERS, _MAX_WORDS = 40, 8  # of a value that is shown
_SEARCHED_ROWS, _SEARCHED_VALUES = 100_000, 10_000  # of each column
_SHORT = 3  # so that "are" does not match a country's code, a shorter value needs its own case
_VIEWS = "SELECT name FROM sqlite_master WHERE type = 'view' ORDER BY rowid"
words_of = re.compile(r"[^\W_]+").findall


class Value(NamedTuple):
    table: str
    column: str
    text: str


@functools.lru_cache(maxsize=1024)
def compact_schema(source: Source, example_values: int) -> str:
    """Raises sqlite3.Error."""
    profile, lines = profile_of(source), []
    parents = {own: parent for link in profile.declared for own, parent in zip(*link, strict=True)}

    def described(name: str, column: Column | None) -> str:
        notes = ["key"] if column and column.key_position else []
        if column in parents:
            notes.append(f"= {qualified(parents[column].table, parents[column].name)}")
        elif column and not column.is_invented:
            counts = Counter(filter(_can_be_shown, column.values))
            notes += [literal(value) for value, _ in counts.most_common(example_values)]
        return identifier(name) + (f" ({', '.join(notes)})" if notes else "")

    with closing(opened(*source)) as database:
        tables = [next(iter(columns.values())).table for columns in profile.tables.values()]
        for table in (*tables, *(name for (name,) in database.execute(_VIEWS))):
            known = profile.tables.get(table.lower(), {})
            names = [described(n, known.get(n.lower())) for n in _column_names(database, table)]
            lines += [f"table {identifier(table)}: {', '.join(names)}"] if names else []
    return "\n".join(lines)


def mentioned_values(
    source: Source, question: str, limit: int, tables: Collection[str] = ()
) -> list[str]:
    """Conditions such as `city.name = 'New York'`. Longer values come first, and each gets one
    column before any gets a second. A value that one of `tables` has is not shown for other tables.
    Raises sqlite3.Error."""
    if not limit:
        return []
    by_phrase = (
        [each for each in values if each.table in tables] or values
        for _, values in values_by_phrase(source, words_of(question))
    )
    found = filter(None, chain.from_iterable(zip_longest(*by_phrase)))
    conditions = (f"{qualified(each.table, each.column)} = {literal(each.text)}" for each in found)
    return [*dict.fromkeys(conditions)][:limit]


def values_by_phrase(source: Source, words: list[str]) -> Iterator[tuple[range, list[Value]]]:
    """The positions of each phrase that the database holds, the longest first, with its values."""
    index = _value_index(source)
    for size in range(_MAX_WORDS, 0, -1):
        for start in range(len(words) - size + 1):
            if values := index.get(_key(words[start : start + size])):
                yield range(start, start + size), values


def qualified(table: str, column: str) -> str:
    return f"{identifier(table)}.{identifier(column)}"


@functools.lru_cache(maxsize=4096)
def identifier(name: str) -> str:
    """A name in lower case, and in quotes if SQLite needs them."""
    name = lower(name)
    if name.isidentifier():
        with suppress(sqlite3.Error), closing(sqlite3.connect(":memory:")) as database:
            if database.execute(f"SELECT {name} FROM (SELECT 7 AS {name})").fetchone() == (7,):
                return name
    return quoted(name)


def lower(text: str) -> str:
    """SQLite ignores case only in ASCII."""
    return text.encode().lower().decode()


def literal(text: str) -> str:
    return "'{}'".format(text.replace("'", "''"))


@functools.lru_cache(maxsize=256)
def _value_index(source: Source) -> dict[str, list[Value]]:
    profile, index = profile_of(source), dict[str, list[Value]]()
    with closing(opened(*source)) as database:
        database.text_factory = lambda text: text.decode(errors="replace")
        for column in (each for table in profile.tables.values() for each in table.values()):
            for text in _texts(database, column):
                value = Value(column.table, column.name, text)
                index.setdefault(_key(words_of(text)), []).append(value)
    return index


def _texts(database: sqlite3.Connection, column: Column) -> Iterator[str]:
    """Numbers are left out, since a question's numbers match ids by chance."""
    rows = f"SELECT {quoted(column.name)} AS v FROM {quoted(column.table)} LIMIT {_SEARCHED_ROWS}"
    query = f"SELECT DISTINCT v FROM ({rows}) WHERE typeof(v) = 'text' AND length(v) <= ? LIMIT ?"
    for (value,) in database.execute(query, (_MAX_CHARACTERS, _SEARCHED_VALUES)):
        if _can_be_shown(value) and any(map(str.isalpha, value)):
            yield value


def _column_names(database: sqlite3.Connection, table: str) -> list[str]:
    """These include generated columns. A view of a table that is gone has none."""
    query = "SELECT name FROM pragma_table_xinfo(?) WHERE hidden != 1"
    try:
        return [name for (name,) in database.execute(query, [table])]
    except sqlite3.OperationalError:
        return []


def _key(words: list[str]) -> str:
    text = " ".join(words)
    return text.lower() if len(text) > _SHORT else text


def _can_be_shown(value: object) -> bool:
    return isinstance(value, str) and 0 < len(value) <= _MAX_CHARACTERS and value.isprintable()
