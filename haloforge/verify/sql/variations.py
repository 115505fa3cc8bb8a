"""Seeded variations of a database, on which a lucky query differs from the reference.

This follows the test suites of Zhong et al. (2020). Only the reference runs here, outside the
sandbox, with limits on its steps and on the size of its values.
"""

import sqlite3
import warnings
from collections import Counter
from contextlib import closing, suppress
from itertools import product
from random import Random

from haloforge.languages.sql_clauses import with_ties_broken
from haloforge.verify.sql.conditions import Conditions
from haloforge.verify.sql.databases import opened
from haloforge.verify.sql.filling import Filling, Freedom
from haloforge.verify.sql.profile import profile_of
from haloforge.verify.sql.query import restrict
from haloforge.verify.sql.running import VARIED_ROWS, Source
from haloforge.verify.sql.tables import Row, Table

VARIATIONS = 5
_TRIES = 20
_MAX_STEPS, _MAX_VALUE, _MAX_BYTES = 10**6, 2**17, 2**22


def variations_of(source: Source, reference: str) -> list[bytes]:
    """Database files on which the reference has one right result, with something in it. If these
    results are all the same, one on which it finds nothing is added."""
    try:
        profile = profile_of(source)
    except sqlite3.Error as error:
        reason = f"{source.address} gets no variations, so lucky queries may pass: {error}"
        warnings.warn(reason, stacklevel=2)
        return []
    conditions, random = Conditions(reference, profile), Random(reference)
    files, results = list[bytes](), set[frozenset[Row]]()
    blank = profile.empty
    for freedom, number in product(Freedom, range(_TRIES)):
        if len(files) == VARIATIONS or (number == 0 and len(files) > 1):
            break
        with closing(opened(":memory:")) as database, suppress(sqlite3.Error, ValueError):
            database.deserialize(profile.empty)
            database.execute("BEGIN")
            Filling(profile, conditions, random, freedom).write(database)
            database.execute("COMMIT")
            content = database.serialize()
            table = _only_result(database, reference) if len(content) <= _MAX_BYTES else None
            if table and not table.is_blank:
                files.append(content)
                results.add(frozenset(table.rows))
            elif table and blank is profile.empty:
                blank = content
    return files if len(results) > 1 else [*files, blank]


def _only_result(database: sqlite3.Connection, query: str) -> Table | None:
    """The query's result, unless it is long or depends on a tie or on the order of the tables."""

    def result(text: str, backwards: bool = False) -> Table:
        database.set_authorizer(None)
        database.execute(f"PRAGMA reverse_unordered_selects = {backwards}")
        restrict(database)
        with closing(database.execute(text)) as rows:
            return Table(len(rows.description or ()), rows.fetchmany(VARIED_ROWS // 4)).rounded()

    database.setlimit(sqlite3.SQLITE_LIMIT_LENGTH, _MAX_VALUE)
    database.set_progress_handler(lambda: 1, _MAX_STEPS)
    if len((table := result(query)).rows) == VARIED_ROWS // 4:
        return None
    others = {with_ties_broken(query, table.columns, way, inner=True) for way in ("ASC", "DESC")}
    is_stable = all(Counter(result(text, True).rows) == Counter(table.rows) for text in others)
    return table if is_stable else None
