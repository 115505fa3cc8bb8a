"""Detects a query that hard-codes its result instead of reading it from the database.

A model could match the expected rows by guessing them, as in `SELECT 42 FROM orders LIMIT 1`. The
query is parsed with sqlglot, and at least one of its output columns must lead back to a table.
"""

from collections.abc import Collection
from functools import cache
from typing import Any

import sqlglot
from sqlglot import exp

CONSTANT = "states its result as a constant instead of reading it"
MAX_CHARACTERS = 10_000
"""The maximum length of a query that is checked for constants. It is limited because the query is
parsed outside the sandbox."""


def constant_fault(query: str, tables: Collection[str], columns: Collection[str]) -> str:
    """Returns the reason why a query's result may not come from the database, or "" if it does.
    `tables` and `columns` are the lower-case names that SQLite read while running the query."""
    if not tables:
        return "reads no table"
    if len(query) > MAX_CHARACTERS:
        return f"has more than {MAX_CHARACTERS:,} characters, so it is not checked for constants"
    try:
        tree = sqlglot.parse(query, read="sqlite")[0]
        is_read = _Origins(tree, tables, columns).returns_data(tree, "*")
    except (sqlglot.errors.SqlglotError, RecursionError):
        return "cannot be parsed, so it is not checked for constants"
    return "" if is_read else CONSTANT


class _Origins:
    """Traces a query's output back to tables, through subqueries and common table expressions."""

    def __init__(self, tree: Any, tables: Collection[str], columns: Collection[str]) -> None:
        self._tables = tables
        self._columns = columns
        self._ctes = {each.alias.lower(): each for each in tree.find_all(exp.CTE)}
        self._ctes_being_traced: set[str] = set()
        self.returns_data = cache(self._returns_data)

    def _returns_data(self, source: Any, name: str) -> bool:
        """Returns whether the column `name` of a query or table holds data from the database. If
        `name` is `*`, one such column is enough."""
        if isinstance(source, exp.Table):
            return self._table_has_data(source.name.lower(), name)
        # In sqlglot, `this` is a node's first operand, and `expression` is its second.
        # Both sides of a UNION must hold data, or one could add made-up rows. EXCEPT and INTERSECT
        # return only rows of their first operand.
        if isinstance(source, exp.Union):
            first_has_data = self.returns_data(source.this, name)
            return first_has_data and self.returns_data(source.expression, "*")
        if isinstance(source, exp.Subquery | exp.Except | exp.Intersect):
            return self.returns_data(source.this, name)
        if not isinstance(source, exp.Select):
            return False
        # Look at each item after SELECT that may produce the column. For `SELECT *`, the column
        # comes from the FROM clause, and otherwise from the item's expression.
        return any(
            self._sources_have_data(source, name)
            if output.is_star
            else self._depends_on_data(output, source)
            for output in source.expressions
            if output.is_star or name in ("*", output.alias_or_name.lower())
        )

    def _table_has_data(self, table: str, name: str) -> bool:
        """Returns whether the column `name` of a real table or of a common table expression (a
        WITH clause) holds data from the database."""
        if table not in self._ctes:
            # The column must exist, because SQLite reads an unknown double-quoted name as a string.
            return table in self._tables and (name in ("*", "rowid") or name in self._columns)
        if table in self._ctes_being_traced:
            # This is a recursive reference, so the non-recursive part of the query decides.
            return True
        definition = self._ctes[table]
        self._ctes_being_traced.add(table)
        # `WITH t(a, b) AS ...` renames the columns, so any column with data is accepted.
        inner_name = "*" if definition.alias_column_names else name
        has_data = self.returns_data(definition.this, inner_name)
        self._ctes_being_traced.remove(table)
        return has_data

    def _depends_on_data(self, node: Any, select: exp.Select, is_counted: bool = False) -> bool:
        """Returns whether an expression's value depends on the database.

        A column that the WHERE clause sets equal to a literal only repeats that literal, so it does
        not depend on the database unless it is counted or summed. `select` is the query that
        contains `node`, and `is_counted` says that `node` is inside a SUM.
        """
        if isinstance(node, exp.Exists):
            return self._has_rows(node.this)
        if isinstance(node, exp.Query):
            return self.returns_data(node, "*")
        if isinstance(node, exp.Count | exp.Window):
            return self._has_rows(select)
        if isinstance(node, exp.Column):
            is_free = is_counted or not self._is_fixed_by_where(node, select)
            return is_free and self._sources_have_data(select, node.name.lower())
        is_counted |= isinstance(node, exp.Sum)
        return any(
            self._depends_on_data(each, select, is_counted) for each in node.iter_expressions()
        )

    def _sources_have_data(self, select: exp.Select, name: str) -> bool:
        """Returns whether the column `name` holds data in any table of the FROM and JOIN
        clauses."""
        clauses = (
            each for each in select.iter_expressions() if isinstance(each, exp.From | exp.Join)
        )
        return any(self.returns_data(each.this, name) for each in clauses)

    def _has_rows(self, query: Any) -> bool:
        """Returns whether the number of rows that a query returns can depend on a table."""
        names = {each.name.lower() for each in query.find_all(exp.Table)}
        return not names.isdisjoint({*self._tables, *self._ctes})

    def _is_fixed_by_where(self, column: exp.Column, select: exp.Select) -> bool:
        """Returns whether the WHERE clause requires the column to equal a single literal."""
        where = select.args.get("where")
        condition = where.this.unnest() if where else None
        for requirement in condition.flatten() if isinstance(condition, exp.And) else [condition]:
            if not isinstance(requirement, exp.EQ | exp.In):
                continue
            operands = [*requirement.iter_expressions()]
            non_literals = [operand for operand in operands if not self._is_literal(operand)]
            # This holds for `x = 1` and `x IN (1)`, but not for `x = y` or `x IN (1, 2)`.
            has_single_literal = len(operands) == 2 and len(non_literals) == 1
            if has_single_literal and non_literals[0].sql().lower() == column.sql().lower():
                return True
        return False

    def _is_literal(self, node: Any) -> bool:
        """Returns whether a node is a literal. A double-quoted name that is not a column is a
        string."""
        is_quoted = isinstance(node, exp.Column) and node.this.args.get("quoted")
        is_quoted_string = bool(is_quoted and node.name.lower() not in self._columns)
        return isinstance(node, exp.Literal) or is_quoted_string
