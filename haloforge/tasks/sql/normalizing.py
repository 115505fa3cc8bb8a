"""Writes reference queries in one style, as RESDSQL does (Li et al., arXiv 2302.05965).

A small model loses track of which table `T2` stands for. A rewritten query is used only if SQLite
compiles it to the same program as the original.
"""

import functools
import re
import sqlite3
from collections.abc import Iterator
from contextlib import closing, suppress

import sqlglot
from sqlglot import exp

from haloforge.tasks.sql.schemas import identifier, literal, lower
from haloforge.verify.sql.databases import opened
from haloforge.verify.sql.profile import profile_of
from haloforge.verify.sql.query import restrict
from haloforge.verify.sql.running import Source

_QUOTED = re.compile(r"""((?:'[^']*')+|(?:"[^"]*")+|`[^`]*`|\[[^\]]*\])""")


@functools.lru_cache(maxsize=2**16)
def normalized(query: str, source: Source) -> str:
    """Raises sqlite3.Error if the database cannot be read."""
    empty, names = _schema(source)
    candidates = [query]
    with suppress(sqlglot.errors.SqlglotError, RecursionError, KeyError):
        candidates.insert(0, _without_aliases(query))
    with closing(opened(":memory:")) as database:
        database.deserialize(empty)
        restrict(database)

        def program(text: str) -> list[tuple[object, ...]]:  # without the column of comments
            return [row[:-1] for row in database.execute(f"EXPLAIN {text}")]

        for candidate in (_tidied(each, names) for each in candidates):
            with suppress(sqlite3.Error, ValueError):
                if program(candidate) == program(query):
                    return candidate
    return query


@functools.lru_cache(maxsize=1024)
def _schema(source: Source) -> tuple[bytes, set[str]]:
    profile = profile_of(source)
    return profile.empty, {*profile.tables}.union(*profile.tables.values())


def _without_aliases(query: str) -> str:
    """Edits the text in place, since sqlglot's own output would also change operators and joins."""
    tree, edits = sqlglot.parse_one(query, read="sqlite"), []
    for table in tree.find_all(exp.Table):
        if table.alias:
            edits.append((table.this.meta["start"], table.args["alias"].this.meta["end"], table))
    for column in (each for each in tree.find_all(exp.Column) if each.table):
        tables = (each for each in _in_scope(column) if each.alias.lower() == column.table.lower())
        if found := next(tables, None):
            place = column.args["table"].meta
            edits.append((place["start"], place["end"], found))
    for first, last, table in sorted(edits, key=lambda edit: -edit[0]):
        query = query[:first] + identifier(table.name) + query[last + 1 :]
    return query


def _in_scope(column: exp.Column) -> Iterator[exp.Table]:
    """The tables of the enclosing queries, the innermost first."""
    select = column.parent_select
    while select:
        yield from (each for each in select.find_all(exp.Table) if each.parent_select is select)
        select = select.parent_select


def _tidied(query: str, names: set[str]) -> str:
    parts = _QUOTED.split(query)
    for number, part in enumerate(parts):
        if number % 2 == 0:
            spaced = re.sub(r"\s+", " ", re.sub(r",|[<>!]?=+", r" \g<0> ", lower(part)))
            parts[number] = re.sub(r" (?=[,)])|(?<=\() ", "", spaced)
        elif part[0] != "'" and part[1:-1].lower() in names:
            parts[number] = identifier(part[1:-1])
        elif part[0] == '"':  # SQLite reads it as a string if no column has this name
            parts[number] = literal(part[1:-1].replace('""', '"'))
    return "".join(parts).strip("; ")
