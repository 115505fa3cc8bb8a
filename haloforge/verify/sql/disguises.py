"""Detects a constant that is disguised as a computation, such as `0 * age + 2`.

The query runs again on changed data. If its result never changes, it does not come from the data.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import sqlglot
from sqlglot import exp

from haloforge.errors import ProblemFaultError
from haloforge.verify.sql.profile import Profile, profile_of, quoted
from haloforge.verify.sql.running import VARIED_ROWS, Request, Runner, tables_of
from haloforge.verify.sql.tables import Row, Table
from haloforge.verify.sql.variations import Variations

_MAX_COLUMNS = 12
_MAX_STEPS = 10**7
# An output that consists only of these parts is a column or its aggregate, and can hide nothing.
_PLAIN_PARTS = (
    *(exp.Alias, exp.Column, exp.Identifier, exp.Star, exp.Paren, exp.Distinct),
    *(exp.Count, exp.Sum, exp.Avg, exp.Min, exp.Max),
)
# Each pair changes a number and a text. Small changes keep a row within the query's conditions.
_CHANGES = (
    ("{0} + 0.25", "{0} || 'x'"),
    ("{0} - 0.25", "'x' || {0}"),
    ("{0} * 2 + 7", "replace(replace(replace({0}, '2', '3'), '1', '2'), '0', '1')"),
)


def is_disguised_constant(query: str, result: Table, runner: Runner) -> bool:
    """Returns whether `query`, which gave this `result`, gives no other rows on changed data. The
    query must be one that sqlglot can parse."""
    tree: Any = sqlglot.parse(query, read="sqlite")[0]
    outputs = (output for select in tree.find_all(exp.Select) for output in select.expressions)
    if all(isinstance(part, _PLAIN_PARTS) for output in outputs for part in output.walk()):
        return False
    address, script = runner.source
    requests = [
        Request(query, address, f"{script}\n;{view}", VARIED_ROWS, _MAX_STEPS)
        for view in _changed_tables(result, profile_of(runner.source))
    ]
    # The whole run fails if its first query does, so a trivial query goes first.
    run = runner.run_all([Request("SELECT 1", ":memory:"), *requests], (), runner.limits.output_kb)
    if not run.clean or any(_differs(each, result) for each in tables_of(run)[1:]):
        return False
    # Random rows that meet the query's conditions can change a count of 0, or a verdict of "no".
    with suppress(ProblemFaultError):
        varied = tables_of(runner.reference(query, Variations(query, runner).files))
        return not any(_differs(each, result) for each in varied)
    return False


def _changed_tables(result: Table, profile: Profile) -> Iterator[str]:
    """Yields statements, each of which hides a table that the query read behind a changed one."""
    names = [name for name in result.reads if name in profile.tables]
    for name in names:
        view = f"CREATE TEMP VIEW {quoted(name)} AS SELECT"
        source = f"FROM main.{quoted(name)}"
        yield f"{view} * {source} UNION ALL SELECT * {source}"
        yield f"{view} * {source} LIMIT 1"
        columns = profile.tables[name]
        for changed in [each for each in columns if each in result.read_columns][:_MAX_COLUMNS]:
            for of_number, of_text in _CHANGES:
                case = (
                    f"CASE typeof({{0}}) WHEN 'text' THEN {of_text} ELSE {of_number} END AS {{0}}"
                )
                outputs = (
                    (case if each == changed else "{0}").format(quoted(each)) for each in columns
                )
                yield f"{view} {', '.join(outputs)} {source}"


def _differs(found: Table, real: Table) -> bool:
    """Returns whether `found` has other values. Finding nothing does not count, since a constant
    is lost too if no row meets the query's conditions."""
    return _values(found) not in (set(), _values(real))


def _values(table: Table) -> set[Row]:
    return {row for row in table.rounded().rows if any(value is not None for value in row)}
