"""Extracts the values and joins that a reference query looks for.

Queries are also tested on variations of the database, which are small copies with random rows.
Random rows would rarely satisfy the query's conditions, so these values are put in on purpose.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import sqlglot
from sqlglot import exp

from haloforge.verify.sql.profile import Column, Link, Profile

_RANGE_COMPARISONS = (exp.GT, exp.GTE, exp.LT, exp.LTE, exp.Between)
_COMPARISONS = (exp.EQ, exp.NEQ, exp.In, exp.Like, exp.Is, *_RANGE_COMPARISONS)
_NUMBER = re.compile(r"-?(?:0|[1-9]\d{0,17})(\.\d+)?")
"""Matches a decimal number that fits in 64 bits, and captures its fraction."""


class Conditions:
    """The conditions of a query. All attributes are empty if sqlglot cannot parse the query."""

    def __init__(self, query: str, profile: Profile) -> None:
        self.values: dict[Column, list[Any]] = {}
        """For each column, the values to insert so that rows meet or narrowly miss the
        conditions."""
        self.links: list[Link] = []
        """The joins of the query, as foreign keys."""
        self.counts: list[int] = []
        """The row counts that the query compares a COUNT with, or uses in LIMIT or OFFSET."""
        self._tables = profile.tables
        self._aliases = dict[str, list[str]]()
        """Maps each alias to the tables that it stands for. The key "" has all of the tables."""
        with suppress(sqlglot.errors.SqlglotError, RecursionError):
            nodes = [*sqlglot.parse_one(query, read="sqlite").walk()]
            for table in (node for node in nodes if isinstance(node, exp.Table)):
                for alias in ("", table.alias_or_name.lower()):
                    self._aliases.setdefault(alias, []).append(table.name.lower())
            for node in nodes:
                if isinstance(node, _COMPARISONS):
                    self._add_comparison(node)
                elif isinstance(node, exp.Limit | exp.Offset):
                    literals = self._literal_values(node.expression)
                    self.counts += [value for value in literals if type(value) is int]

    def _add_comparison(self, node: Any) -> None:
        """Records the counts, the join and the column values that one comparison implies."""
        sides = [*node.iter_expressions()]
        literals = [value for side in sides for value in self._literal_values(side)]
        if any(isinstance(side, exp.Count) for side in sides):
            self.counts += [value for value in literals if type(value) is int]
        # This has a list of possible columns for each side that refers to a column.
        column_sides = [columns for side in sides if (columns := self._columns(side))]
        if not column_sides:
            return
        if len(column_sides) == 2 and isinstance(node, exp.EQ | exp.In):
            left_columns, right_columns = column_sides
            self._add_join(left_columns[0], right_columns[0])
        for column in column_sides[0]:
            column_values = self.values.setdefault(column, [])
            for literal in literals:
                column_values.extend(_boundary_values(node, literal, column))

    def _add_join(self, left: Column, right: Column) -> None:
        """Records a join as a foreign key, whose parent is the column that is more like a key."""
        child, parent = sorted(
            (left, right), key=lambda each: (each.is_key, each.looks_unique, len(each.texts))
        )
        # Within one table, only a column that refers to a key counts as a join.
        if child.table != parent.table or (parent.is_key and not child.is_key):
            self.links.append(Link((child,), (parent,)))

    def _columns(self, node: Any) -> list[Column]:
        """Returns the columns that an expression may refer to. There can be several, because views
        and subqueries hide which table a column comes from."""
        if isinstance(node, exp.Subquery) and node.selects:
            inner = node.find(exp.Table)
            table = self._tables.get(inner.name.lower() if inner else "", {})
            selected = table.get(node.selects[0].name.lower())
            return [selected] if selected else []
        while isinstance(node, exp.Lower | exp.Upper | exp.Cast | exp.Avg | exp.Min | exp.Max):
            node = node.this
        if not isinstance(node, exp.Column):
            return []
        name = node.name.lower()
        table_names = self._aliases.get(node.table.lower(), ())
        are_real_tables = table_names and all(each in self._tables for each in table_names)
        searched_names = table_names if are_real_tables else list(self._tables)
        tables = (self._tables[each] for each in searched_names)
        return [table[name] for table in tables if name in table]

    def _literal_values(self, node: Any) -> Iterator[Any]:
        """Yields the value of an expression if it is a literal, and otherwise nothing."""
        if isinstance(node, exp.Null):
            yield None
        elif isinstance(node, exp.Neg):
            yield from (-n for n in self._literal_values(node.this) if isinstance(n, int | float))
        elif isinstance(node, exp.Literal):
            yield node.name if node.is_string else _number_or_text(node.name)
        elif isinstance(node, exp.Column) and node.this.args.get("quoted"):
            # SQLite reads a double-quoted name as a string if no column has that name.
            names_column = bool(self._columns(node))
            if not names_column:
                yield node.name


def _boundary_values(condition: Any, value: Any, column: Column) -> list[Any]:
    """Returns values for a column that meet a condition or narrowly miss it."""
    if isinstance(condition, exp.Like):
        return _texts_like(str(value), column)
    if not isinstance(condition, _RANGE_COMPARISONS) or value is None:
        return [value]
    if isinstance(value, str):
        return _values_around_text(value, column)
    return _values_around_number(value, column)


def _texts_like(like_pattern: str, column: Column) -> list[str]:
    """Returns up to three of the column's texts that match a LIKE pattern, or else makes one up."""
    regex = re.escape(like_pattern).replace("%", ".*").replace("_", ".")
    real_matches = sorted(filter(re.compile(regex, re.I | re.S).fullmatch, column.texts))
    return real_matches[:3] or [like_pattern.replace("%", "x")]


def _values_around_text(text: str, column: Column) -> list[Any]:
    """Returns the bound of a range, and its neighbours if the text is a date or a number."""
    if not column.is_invented and len(text) not in map(len, column.texts):
        # The text is unlike the column's values, such as a year compared with full dates.
        return []
    is_date = re.match(r"\d{4}-\d\d", text)
    if is_date:
        year = int(text[:4])
        after_year = text[4:]
        return [f"{each}{after_year}" for each in (year, year + 1, year - 1)]
    parsed = _number_or_text(text)
    return [parsed] if isinstance(parsed, str) else _values_around_number(parsed, column)


def _values_around_number(number: float, column: Column) -> list[Any]:
    """Returns the bound of a range and its neighbours. For a bound of 0, -1 is left out."""
    if all(type(each) is int for each in column.values):
        number = int(number)
    return [number, number + 1, number - 1] if number else [0, 1]


def _number_or_text(text: str) -> Any:
    match = _NUMBER.fullmatch(text)
    if match is None:
        return text
    return float(text) if match[1] else int(text)
