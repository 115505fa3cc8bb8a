"""Makes seeded variations of a database, to expose a query that is right only by chance.

A variation is a small database with the same schema and random rows. This follows the test suites
of Zhong et al. (2020). The rows are generated in this process, and the reference query runs on them
in the sandbox.

A model's query must give the reference's result on every variation. `Filling` writes the random
rows from the database's profile (its schema and a sample of its rows) and from `Conditions` (the
values that the reference looks for). A result is blank if it has only zeros, empty strings and
NULLs, as if no row had matched.
"""

import sqlite3
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import closing
from random import Random

from haloforge.errors import ProblemFaultError
from haloforge.languages.sql_clauses import with_ties_broken
from haloforge.verify.judges.judgement import failure
from haloforge.verify.sql.conditions import Conditions
from haloforge.verify.sql.databases import opened
from haloforge.verify.sql.filling import Filling, Freedom
from haloforge.verify.sql.profile import add_collations, profile_of
from haloforge.verify.sql.running import (
    VARIED_ROWS,
    Request,
    Runner,
    tables_of,
    variation_address,
)
from haloforge.verify.sql.tables import Row, Table

VARIATIONS = 5
_BATCHES = (7, 13)
"""The number of candidate variations in each successive sandbox run. The first batch is usually
enough."""
# The reference's result on a variation must be well below the `VARIED_ROWS` rows that are read from
# a model's query.
_MAX_ROWS = VARIED_ROWS // 4
_MAX_STEPS = 10**6
"""The limit on SQLite's steps for one query on a variation. Random rows can make a recursive query
endless, and that query must not use up the time of the other queries."""
_MAX_NAMED = 5  # A warning names at most this many tables and indexes that are not varied.
_REVERSE_ROW_ORDER = "PRAGMA reverse_unordered_selects = ON"


class Variations:
    """The variations of a database for one reference query.

    `files` holds the content of databases on which the reference has an unambiguous, non-empty
    result. If all of these results are equal, a database on which the reference finds nothing is
    added, so that a constant result cannot pass. Raises ProblemFaultError, which blames the problem
    and not the model, if the reference exceeds a limit.
    """

    def __init__(self, reference: str, runner: Runner) -> None:
        self._reference = reference
        self._runner = runner
        self._random = Random(reference)
        self._left_out: dict[str, str] = {}  # Why each table or index could not be varied.
        self._error = ""
        try:
            self._profile = profile_of(runner.source)
            self._left_out |= self._profile.left_out
            self._conditions = Conditions(reference, self._profile)
            self.files = self._choose_variations()
        except sqlite3.Error as error:
            raise ProblemFaultError(
                f"database is not supported, because no test copies with other rows can "
                f"be made from it ({error}); remove the cause from the schema, or leave the "
                "problem out"
            ) from None

    @property
    def warning(self) -> str:
        """Describes any failure to vary the database, which may let a wrong query pass by chance.
        It is "" if nothing failed."""
        parts = [
            f"test data generation skipped the table or index '{name}' ({reason})"
            for name, reason in self._left_out.items()
        ]
        parts = parts[:_MAX_NAMED]
        if self._error:
            parts.append(
                f"the reference query fails on a test database with random rows ({self._error}), "
                "so that database is skipped"
            )
        return "; ".join(parts)

    def _choose_variations(self) -> list[bytes]:
        """Returns the variations to use. At first, columns that are unique in the real rows stay
        unique. If too few variations are usable, each further level of `Freedom` allows repeated
        values: first in foreign keys, and then in other columns."""
        empty = self._profile.empty
        [result_on_empty] = self._results([self._request(self._reference, number=0)], [empty])
        if result_on_empty.error:
            return []
        files: list[bytes] = []
        distinct_results: set[frozenset[Row]] = set()
        # The first variation that has rows, but in which the reference finds nothing.
        blank_variation: bytes | None = None
        for freedom in Freedom:
            for content, table in self._candidates(freedom, result_on_empty.columns):
                if not table.is_blank:
                    files.append(content)
                    distinct_results.add(frozenset(table.rows))
                elif blank_variation is None:
                    blank_variation = content
                if len(files) == VARIATIONS:
                    break
            if len(files) > 1:
                break
        if len(distinct_results) > 1:
            return files
        return [*files, empty if blank_variation is None else blank_variation]

    def _candidates(self, freedom: Freedom, num_columns: int) -> Iterator[tuple[bytes, Table]]:
        """Yields random variations, each with the reference's result on it. A variation is skipped
        if the reference fails on it, or if the result is long or depends on a tie or on the order
        in which rows are stored."""
        query = self._reference
        # These queries break the ties of ORDER BY in opposite directions, and run with the stored
        # rows in reverse order. A result is stable if they all return the reference's rows.
        tie_breaking_queries = {
            with_ties_broken(query, num_columns, direction, inner=True)
            for direction in ("ASC", "DESC")
        }
        for size in _BATCHES:
            files = [self._random_database(freedom) for _ in range(size)]
            requests = []
            for number in range(size):
                requests.append(self._request(query, number))
                requests += [
                    self._request(text, number, _REVERSE_ROW_ORDER) for text in tie_breaking_queries
                ]
            # The results are in the order of the requests: for each file, the reference's result
            # and then those of the tie-breaking queries.
            tables = iter(self._results(requests, files))
            for content in files:
                table = next(tables)
                reordered = [Counter(next(tables).rows) for _ in tie_breaking_queries]
                is_stable = all(rows == Counter(table.rows) for rows in reordered)
                if is_stable and not table.error and len(table.rows) < _MAX_ROWS:
                    yield content, table

    def _random_database(self, freedom: Freedom) -> bytes:
        """Returns the bytes of a SQLite file with the real schema and random rows."""
        with closing(opened(":memory:")) as database:
            add_collations(database, self._profile.collations)
            database.deserialize(self._profile.empty)
            filling = Filling(self._profile, self._conditions, self._random, freedom)
            database.execute("BEGIN")
            filling.write(database)
            database.commit()
            self._left_out |= filling.left_out
            return database.serialize()

    @staticmethod
    def _request(query: str, number: int, script: str = "") -> Request:
        """Returns the request to run `query` on the variation with this `number`, after
        `script`."""
        return Request(query, variation_address(number), script, _MAX_ROWS, _MAX_STEPS)

    def _results(self, requests: Sequence[Request], files: Sequence[bytes]) -> list[Table]:
        """Runs the queries on the database `files` in one sandbox, and returns a table for each."""
        # The whole run fails if its first query does, so a trivial query goes first.
        first = Request("SELECT 1", ":memory:")
        result = self._runner.run_all([first, *requests], files, self._runner.limits.file_mb * 1024)
        if failed := failure(result):
            _, reason = failed
            raise ProblemFaultError(
                f"reference query did not finish on a test database with random rows: "
                f"it {reason}; correct or speed up that query, or leave the problem out"
            )
        tables = [table.rounded() for table in tables_of(result)[1:]]
        self._error = next((table.error for table in tables if table.error), self._error)
        return tables
