"""What holds in a database: its keys, and what a sample of its rows shows."""

import functools
import re
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from haloforge.verify.sql.databases import opened
from haloforge.verify.sql.running import Source

_SAMPLE_ROWS, _SAMPLE_BYTES, _INVENTED_ROWS = 1000, 2**22, 12
_NEARLY_ALL, _MOST = 0.9, 0.6
_NAME = re.compile(r"(?i)name|title")
_COLLATION = re.compile(r"""(?i)\bcollate\s+["'`\[]?(?!(?:binary|nocase|rtrim)\b)(\w+)""")
_OBJECTS = """SELECT type, name, sql FROM sqlite_master WHERE type != 'trigger' AND sql NOT NULL
AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY sql NOT LIKE 'CREATE VIRTUAL%', rowid"""
_UNIQUE = """SELECT min(c.name) FROM pragma_index_list(?) i, pragma_index_info(i.name) c
WHERE i."unique" GROUP BY i.name HAVING count(*) = 1"""


@dataclass(frozen=True, eq=False)
class Column:
    """`values` are those of the sampled rows. `key_position` is 0 outside of the primary key."""

    table: str
    name: str
    values: tuple[Any, ...]
    key_position: int
    is_key: bool
    """The schema makes it unique."""
    is_invented: bool
    """Its table has no rows, so its values say nothing."""

    @functools.cached_property
    def texts(self) -> set[str]:
        """Its values as text, since many foreign keys have another type than their parent."""
        return {str(value) for value in self.values if value is not None}

    @functools.cached_property
    def looks_unique(self) -> bool:
        filled = len(self.values) - self.values.count(None)
        share = _MOST if self.is_text and _NAME.search(self.name) else _NEARLY_ALL
        return self.is_key or (filled > 0 and len(self.texts) > share * filled)

    @functools.cached_property
    def is_text(self) -> bool:
        return any(isinstance(value, str) and value[:1].isalpha() for value in self.values)


class Link(NamedTuple):
    """A foreign key."""

    columns: tuple[Column, ...]
    parents: tuple[Column, ...]


@dataclass(frozen=True)
class Profile:
    """`empty` is a database file with the same schema and no rows. Names are in lower case."""

    empty: bytes
    tables: dict[str, dict[str, Column]]
    declared: list[Link]
    implied: list[Link]
    left_out: dict[str, str] = field(default_factory=dict)
    """The tables and indexes that cannot be created or read here, each with the reason."""
    collations: tuple[str, ...] = ()
    """The collations that only the database's own application has."""


def quoted(name: str) -> str:
    return '"{}"'.format(name.replace('"', '""'))


def add_collations(database: sqlite3.Connection, names: Iterable[str]) -> None:
    """Stand-ins, with which tables can be created and filled. Queries still cannot use them."""
    for name in names:
        database.create_collation(name, lambda one, other: (one > other) - (one < other))


@functools.lru_cache(maxsize=64)
def profile_of(source: Source) -> Profile:
    """Raises sqlite3.Error if the database cannot be opened."""
    tables = {}
    left_out = {}
    with closing(opened(*source)) as database, closing(opened(":memory:")) as empty:
        database.text_factory = lambda text: text.decode(errors="replace")
        empty.execute("PRAGMA page_size = 1024")
        objects = database.execute(_OBJECTS).fetchall()
        collations = tuple({name for *_, text in objects for name in _COLLATION.findall(text)})
        add_collations(database, collations)
        add_collations(empty, collations)
        for kind, name, statement in objects:
            # A virtual table creates its own tables.
            if empty.execute("SELECT 1 FROM sqlite_master WHERE name = ?", [name]).fetchall():
                continue
            try:
                empty.execute(statement)
                if kind == "table":
                    tables[name.lower()] = {c.name.lower(): c for c in _columns(database, name)}
            except sqlite3.Error as error:
                left_out[name] = str(error)
        empty.execute("PRAGMA user_version = 1")  # a database without a page cannot be saved
        links = [link for name in tables for link in _declared(database, tables, name)]
        return Profile(empty.serialize(), tables, links, [*_implied(tables)], left_out, collations)


def _columns(database: sqlite3.Connection, table: str) -> Iterator[Column]:
    about = database.execute("SELECT name, type, pk FROM pragma_table_info(?)", [table]).fetchall()
    primary = [name for name, _, position in about if position]
    unique = {name for (name,) in database.execute(_UNIQUE, [table])}
    names, rows, size = ", ".join(quoted(each[0]) for each in about), [], 0
    for row in database.execute(f"SELECT {names} FROM {quoted(table)} LIMIT {_SAMPLE_ROWS}"):
        rows.append(row)
        if (size := size + len(repr(row))) > _SAMPLE_BYTES:
            break
    for at, (name, kind, position) in enumerate(about):
        yield Column(
            table=table,
            name=name,
            values=tuple(row[at] for row in rows) or _invented(name, kind, at),
            key_position=position,
            is_key=name in unique or primary == [name],
            is_invented=not rows,
        )


def _invented(name: str, kind: str, position: int) -> tuple[Any, ...]:
    numbers = range(1, _INVENTED_ROWS + 1)
    if re.search(r"(?i)date|time", kind):
        return tuple(f"{2010 + n}-{n:02}-{1 + (n + position) % 28:02}" for n in numbers)
    if re.search(r"(?i)bool|bit", kind):
        return tuple(n % 2 for n in numbers)
    if re.search(r"(?i)blob", kind):
        return tuple(b"%d" % n for n in numbers)
    if re.search(r"(?i)char|text|clob", kind):
        return tuple(f"{name} {n}" for n in numbers)
    return tuple(n * (position + 1) for n in numbers)


def _declared(
    database: sqlite3.Connection, tables: dict[str, dict[str, Column]], name: str
) -> Iterator[Link]:
    """Data sets have foreign keys to columns that do not exist, which are passed over."""
    pairs: dict[int, list[Any]] = {}
    table = next(iter(tables[name].values())).table
    for row in database.execute("SELECT * FROM pragma_foreign_key_list(?)", [table]):
        number, position, other, own, target = row[:5]
        columns = tables.get(other.lower(), {})
        primary = next((c for c in columns.values() if c.key_position == position + 1), None)
        parent = columns.get(target.lower()) if target else primary
        pairs.setdefault(number, []).append((tables[name].get(own.lower()), parent))
    return (Link(*zip(*each, strict=True)) for each in pairs.values() if all(map(all, each)))


def _implied(tables: dict[str, dict[str, Column]]) -> Iterator[Link]:
    """Undeclared foreign keys: columns that are named after a table or its key, and have mostly
    values of that key."""
    columns = [column for table in tables.values() for column in table.values()]
    for key in (each for each in columns if each.is_key and each.key_position):
        stem, own = key.table.lower().removesuffix("s"), key.name.lower()
        names = {stem, stem + own, f"{stem}_{own}", own} - {"id", "name"}
        for each in columns:
            if each.name.lower() in names and each.table != key.table and not each.is_key:
                is_unknown = each.is_invented or len(key.values) == _SAMPLE_ROWS
                if is_unknown or 2 * len(each.texts & key.texts) > len(each.texts):
                    yield Link((each,), (key,))
