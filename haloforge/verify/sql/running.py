"""Runs a query in a sandbox, on a problem's database and on variations of it.

Comparing results on variations exposes a wrong query that happens to be right on the real data.

The sandbox runs the source of the module `query`, imported as `in_sandbox`. It reads the requests
as JSON from standard input, and prints the results as lines of JSON.
"""

import inspect
import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from haloforge.errors import (
    InfraError,
    ProblemFaultError,
)
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import RunResult
from haloforge.verify.judges.judgement import failure
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.sql import query as in_sandbox
from haloforge.verify.sql.tables import Table

VARIED_ROWS = 2000
"""The maximum number of rows that are read from a query's result on a variation of the database."""
_COMMAND = (*PYTHON, "-c", inspect.getsource(in_sandbox))


class Source(NamedTuple):
    """A database's SQLite URI, and an optional script that fills the database."""

    address: str
    script: str = ""


class Request(NamedTuple):
    """One query to run in the sandbox, on the database with the SQLite URI `address`. An optional
    `script` fills that database first."""

    query: str
    address: str
    script: str = ""
    max_rows: int | None = None
    max_steps: int = 0
    """The query is interrupted after this number of SQLite virtual machine steps. 0 means no
    limit."""


def variation_address(number: int) -> str:
    """Returns the read-only SQLite URI of a variation's file in the sandbox."""
    return f"file:{number}.sqlite?mode=ro&immutable=1"


@dataclass(frozen=True)
class Runner:
    """Runs queries on one problem's database in a sandbox."""

    source: Source
    sandbox: Sandbox
    limits: BoxLimits
    now: str = ""
    """The current time that all queries see. If it is empty, queries see the real clock."""

    def run(
        self, query: str, variations: Sequence[bytes], output_kb: int, max_rows: int | None = None
    ) -> RunResult:
        """Runs a query on the problem's database and on each variation.

        `output_kb` raises the sandbox's output limit if it is larger. `max_rows` limits the rows
        read from the real database. Raises InfraError if a database cannot be opened.
        """
        addresses = map(variation_address, range(len(variations)))
        varied = [Request(query, address, max_rows=VARIED_ROWS) for address in addresses]
        return self.run_all(
            [Request(query, *self.source, max_rows), *varied], variations, output_kb
        )

    def run_all(
        self, requests: Sequence[Request], variations: Sequence[bytes], output_kb: int
    ) -> RunResult:
        """Runs several queries in one sandbox. Raises InfraError if a database cannot be opened."""
        files = {f"{number}.sqlite": content for number, content in enumerate(variations)}
        request = json.dumps([self.now, requests]).encode()
        limits = replace(self.limits, output_kb=max(self.limits.output_kb, output_kb))
        limits = replace(limits, file_mb=limits.file_mb + sum(map(len, variations)) // MIB)
        result = self.sandbox.run(_COMMAND, files, request, limits)
        if result.exit_code == in_sandbox.BROKEN_DATABASE:
            reason = result.stderr.decode(errors="replace")
            raise InfraError(f"the database cannot be opened: {reason}")
        return result

    def reference(self, query: str, variations: Sequence[bytes]) -> RunResult:
        """Runs a problem's known correct query, with a larger output limit. Raises
        ProblemFaultError if it fails, because the problem and not the model is then at fault."""
        result = self.run(query, variations, output_kb=self.limits.file_mb * 1024)
        if failed := failure(result):
            _, ending = failed
            reason = result.stderr.decode(errors="replace").strip() or ending
            raise ProblemFaultError(f"reference query fails: {reason}")
        return result


def tables_of(result: RunResult) -> list[Table]:
    """Parses the output of a successful run into one table per query, in order. The result on the
    problem's real database comes before the results on its variations."""
    tables = []
    rows = []
    # Each line is a row (a list), or an object that ends one query's result. All lines are parsed
    # as one JSON array.
    for line in json.loads(b"[%s]" % b",".join(result.stdout.splitlines())):
        if isinstance(line, list):
            rows.append(tuple(line))
            continue
        if "error" in line:
            tables.append(Table(0, [], error=line["error"]))
        else:
            tables.append(
                Table(
                    line["columns"],
                    rows,
                    tuple(line["tables"]),
                    read_columns=tuple(line["read_columns"]),
                )
            )
        rows = []
    return tables
