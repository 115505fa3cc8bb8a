"""Fills an empty copy of a database with a few random rows that resemble the real rows.

Correct queries often rely on facts that the schema does not declare, for example that names are
unique or that each team has a player. The random rows therefore preserve such facts about the real
rows, unless the `Freedom` level relaxes them.

A query that gives the reference query's result on the real database only by chance is
likely to give a different result on a variation.

A column `is_key` if the schema declares it unique, and `is_invented` if its table is
empty, so that its values were made up.
"""

import re
import sqlite3
from collections.abc import Sequence
from enum import IntEnum
from random import Random
from typing import Any

from haloforge.verify.sql.conditions import Conditions
from haloforge.verify.sql.profile import Column, Link, Profile, quoted

_MIN_ROWS = 5
_MAX_ROWS = 16
_MAX_COUNT = 300
"""Tables get extra rows so that a query's COUNT, LIMIT and OFFSET values can be reached. Values
above this maximum are ignored."""
_EXTRA_ROWS_PER_COUNT = 4
"""A table's extra rows number at most this many times the largest of those values."""
_PLANTED_SHARES = (0.1, 0.6)
"""The range of the fraction of rows that get a planted value, in a column that is not unique."""
_MAX_TABLE_CHARACTERS = 2**20
_BLOB_END_BYTES = 1024
_LENGTH_VARIANTS = 251
"""The number of lengths that a shortened blob can have. A prime keeps round sizes apart."""
_INDEPENDENT_COLUMNS_CHANCE = 0.7
"""The chance that a variation samples each column separately, instead of sampling whole rows."""
_SKIP_FIRST_ROW_CHANCE = 0.25
"""The chance that a column's planted values begin in its second row."""
_ZIPF_EXPONENT = 1.3
"""The nth parent row gets children in proportion to 1 / n ** _ZIPF_EXPONENT."""


class Freedom(IntEnum):
    """Which columns may get repeated values, even though their values are unique in the real
    rows."""

    NONE = 0
    FOREIGN_KEYS = 1
    ALL = 2


class Filling:
    """The random rows for one variation of a database. `wanted` has the reference query's
    conditions, whose values are planted in the rows so that the query finds something."""

    def __init__(
        self, profile: Profile, wanted: Conditions, random: Random, freedom: Freedom
    ) -> None:
        self._profile = profile
        self._random = random
        self._freedom = freedom
        self._links: dict[Column, Link] = {}
        """The foreign key that each referring column belongs to."""
        for link in (*profile.declared, *profile.implied, *wanted.links):
            is_cycle = any(self._root_column(parent) in link.columns for parent in link.parents)
            if not is_cycle and self._links.keys().isdisjoint(link.columns):
                self._links |= dict.fromkeys(link.columns, link)
        self._planted: dict[Column, list[Any]] = {}
        """The values that the reference query looks for, by the column that must contain them. The
        values for a foreign key go into the column that it refers to."""
        for column, values in wanted.values.items():
            for value in values:
                target = column if value is None else self._root_column(column)
                self._planted.setdefault(target, []).append(value)
        self._largest_count = max((n for n in wanted.counts if 0 < n <= _MAX_COUNT), default=0)
        self._samples_columns_independently = random.random() < _INDEPENDENT_COLUMNS_CHANCE
        # These caches hold the results of `_num_rows`, `_sampled_rows`, `_parent_rows` and
        # `_values_of`, so that each random choice is made only once.
        self._sizes: dict[str, int] = {}
        self._real_rows: dict[Column | str, list[int]] = {}
        self._parent_rows_by_link: dict[Link, list[Any]] = {}
        self._values: dict[Column, list[Any]] = {}
        self.left_out: dict[str, str] = {}
        """The tables that `write` could not fill, each with the reason."""

    def write(self, database: sqlite3.Connection) -> None:
        """Inserts the random rows into `database`. A row that violates a constraint is dropped, and
        so are the rows that refer to it."""
        for table in self._profile.tables.values():
            columns = [*table.values()]
            try:
                self._insert(database, columns)
            except (sqlite3.Error, OverflowError) as error:
                self.left_out[columns[0].table] = str(error)
        links = dict.fromkeys([*self._links.values(), *self._profile.declared])
        links_to_filled_tables = [
            link for link in links if link.parents[0].table not in self.left_out
        ]
        # Deleting an orphaned row may orphan others, so repeat until nothing changes.
        changes = None
        while changes != database.total_changes:
            changes = database.total_changes
            for children, parents in links_to_filled_tables:
                database.execute(
                    f"DELETE FROM {quoted(children[0].table)} "
                    f"WHERE {quoted(children[0].name)} NOT NULL AND "
                    f"({_quoted_names(children)}) NOT IN (SELECT {_quoted_names(parents)} "
                    f"FROM {quoted(parents[0].table)} WHERE {quoted(parents[0].name)} NOT NULL)"
                )

    def _insert(self, database: sqlite3.Connection, columns: Sequence[Column]) -> None:
        """Generates and inserts the rows of the table that has these `columns`."""
        values = [[*map(_shortened, self._values_of(each))] for each in columns]
        rows = [*zip(*values, strict=True)]
        self._random.shuffle(rows)
        if key_positions := self._unique_key_positions(columns):
            row_by_key = {tuple(row[at] for at in key_positions): row for row in rows}
            rows = [*row_by_key.values()]
        num_characters = sum(len(each) for row in rows for each in row if isinstance(each, str))
        if num_characters > _MAX_TABLE_CHARACTERS:
            raise sqlite3.DataError(
                f"the {len(rows)} rows that were generated for it have more than "
                f"{_MAX_TABLE_CHARACTERS:,} characters in all; simplify that table, or leave the "
                "problem out"
            )
        marks = ", ".join("?" * len(columns))
        target = f"{quoted(columns[0].table)} ({_quoted_names(columns)})"
        database.executemany(f"INSERT OR IGNORE INTO {target} VALUES ({marks})", rows)

    def _unique_key_positions(self, columns: Sequence[Column]) -> list[int]:
        """Returns the positions of a many-to-many table's foreign key columns, if their combination
        is unique in the real rows and must stay unique. Otherwise returns an empty list."""
        positions = [at for at, column in enumerate(columns) if column in self._links]
        is_link_table = len({self._links[columns[at]] for at in positions}) > 1
        if not is_link_table or columns[0].is_invented or self._freedom is Freedom.ALL:
            return []
        real_keys = [*zip(*(columns[at].values for at in positions), strict=True)]
        are_unique = len(set(real_keys)) == len(real_keys)
        return positions if are_unique else []

    def _root_column(self, column: Column) -> Column:
        """Follows foreign keys to the column from which this column's values come."""
        while link := self._links.get(column):
            column = _parent_column(link, column)
        return column

    def _is_unique(self, column: Column) -> bool:
        """Returns whether the column's new values must all differ."""
        may_repeat = self._freedom is Freedom.ALL
        if column in self._links:
            may_repeat = self._freedom > Freedom.NONE or column.is_invented
        return column.is_key or (column.looks_unique and not may_repeat)

    def _every_parent_has_child(self, link: Link) -> bool:
        """Returns whether each parent row must be referred to, because that holds in the real
        rows."""
        child = link.columns[0]
        parent = link.parents[0]
        if self._freedom is not Freedom.NONE or child.is_invented:
            return False
        return parent.texts <= child.texts

    def _num_rows(self, table: str) -> int:
        """Returns the number of rows for a table. It is random, but chosen only once."""
        if table not in self._sizes:
            size = self._random.randint(_MIN_ROWS, _MAX_ROWS)
            size += self._random.randint(0, _EXTRA_ROWS_PER_COUNT * self._largest_count)
            # Store a provisional size, so that the recursion ends if tables refer to each other.
            self._sizes[table] = size
            upper_bounds = []
            for column, link in self._links.items():
                parent_table = link.parents[0].table
                if column.table != table or parent_table == table:
                    continue
                num_parents = self._num_rows(parent_table)
                each_needs_child = self._every_parent_has_child(link)
                if each_needs_child:
                    # Leave room for some parents to get several children.
                    size = max(size, num_parents * 3 // 2)
                if self._is_unique(column):
                    # Each parent has at most one child. If allowed, leave one without any.
                    max_children = num_parents if each_needs_child else num_parents - 1
                    upper_bounds.append(max(1, max_children))
            self._sizes[table] = min([size, *upper_bounds])
        return self._sizes[table]

    def _values_of(self, column: Column) -> list[Any]:
        """Returns a column's values in all new rows. They are generated only once."""
        if column not in self._values:
            if link := self._links.get(column):
                parent_values = self._values_of(_parent_column(link, column))
                parent_rows = self._parent_rows(link)
                values = [None if row is None else parent_values[row] for row in parent_rows]
            else:
                values = [column.values[row] for row in self._sampled_rows(column)]
            self._plant(column, values)
            if self._is_unique(column) and not link:
                values = _distinct(values)
            self._values[column] = values
        return self._values[column]

    def _sampled_rows(self, column: Column) -> list[int]:
        """Returns the indices of the real rows from which a column takes its values.

        Either each column is sampled independently, or whole rows are sampled. Unique text columns,
        such as a row's name and code, always come from the same row, because a query may look the
        row up by any of them.
        """
        is_independent = self._samples_columns_independently and not self._identifies_rows(column)
        cache_key: Column | str = column if is_independent else column.table
        random = self._random
        if cache_key not in self._real_rows:
            size = self._num_rows(column.table)
            num_distinct = size
            if is_independent and not self._is_unique(column):
                num_distinct = random.randint(2, _MAX_ROWS)
            num_real_rows = len(column.values)
            # Use at most half of the rows, or a small table's minimum and maximum would never
            # change.
            half = (num_real_rows + 1) // 2
            rows = random.sample(range(num_real_rows), min(num_distinct, size, half))
            required_rows = [] if is_independent else self._rows_named_by_query(column.table)
            distinct_rows = [*dict.fromkeys([*required_rows, *rows])][:size]
            repeated_rows = random.choices(distinct_rows, k=size - len(distinct_rows))
            self._real_rows[cache_key] = distinct_rows + repeated_rows
        return self._real_rows[cache_key]

    def _rows_named_by_query(self, table: str) -> list[int]:
        """Returns the indices of the real rows that the reference query looks up by a unique text,
        such as a name."""
        rows = []
        for column, values in self._planted.items():
            if column.table == table and self._identifies_rows(column):
                rows += [column.values.index(value) for value in values if value in column.values]
        return rows

    def _identifies_rows(self, column: Column) -> bool:
        """Returns whether a column is unique text, such as a name, and not a foreign key."""
        return column.is_text and column not in self._links and self._is_unique(column)

    def _parent_rows(self, link: Link) -> list[Any]:
        """Returns the index of the parent row for each row of a foreign key's table. The first
        parent rows get the most children, because they hold the values that the reference query
        looks for."""
        if link not in self._parent_rows_by_link:
            child = link.columns[0]
            random = self._random
            size = self._num_rows(child.table)
            parents = range(self._num_rows(link.parents[0].table))
            rows: list[Any]
            if child.table == link.parents[0].table:
                # A table that refers to itself must form a tree, so that recursive queries end.
                is_optional = child.is_invented or None in child.values
                parent_of_root = None if is_optional else 0
                earlier_rows = [random.randrange(row) for row in range(1, size)]
                rows = [parent_of_root, *earlier_rows]
            else:
                uses_distinct_parents = self._is_unique(child) or self._every_parent_has_child(link)
                rows = []
                if uses_distinct_parents:
                    rows = random.sample(parents, min(size, len(parents)))
                weights = [(row + 1) ** -_ZIPF_EXPONENT for row in parents]
                rows += random.choices(parents, weights, k=size - len(rows))
                if None in child.values:
                    rows[-1] = None
            self._parent_rows_by_link[link] = rows
        return self._parent_rows_by_link[link]

    def _plant(self, column: Column, values: list[Any]) -> None:
        """Writes the values that the reference query looks for into a column's `values`. They
        usually go into the first rows of every column, so that some rows meet all conditions at
        once."""
        planted = [*dict.fromkeys(self._planted.get(column, ()))][: len(values)]
        if not planted:
            return
        if self._identifies_rows(column) and {*planted} <= {*values}:
            return  # The sampled rows already have these values.
        random = self._random
        random.shuffle(planted)
        if not self._is_unique(column):
            share = random.uniform(*_PLANTED_SHARES)
            values[:] = [random.choice(planted) if random.random() < share else v for v in values]
        skips_first_row = len(planted) < len(values) and random.random() < _SKIP_FIRST_ROW_CHANCE
        start = 1 if skips_first_row else 0
        values[start : start + len(planted)] = planted


def _parent_column(link: Link, column: Column) -> Column:
    """Returns the column that `column`, a part of the foreign key `link`, refers to."""
    return link.parents[link.columns.index(column)]


def _quoted_names(columns: Sequence[Column]) -> str:
    return ", ".join(quoted(column.name) for column in columns)


def _shortened(value: Any) -> Any:
    """Shortens a large blob, such as a picture, to its first and last bytes. These still
    distinguish it from other blobs."""
    if isinstance(value, bytes) and len(value) > 2 * _BLOB_END_BYTES:
        # The result's length depends on the original length, so that lengths still differ.
        head_bytes = _BLOB_END_BYTES - len(value) % _LENGTH_VARIANTS
        return value[:head_bytes] + value[-_BLOB_END_BYTES:]
    return value


def _distinct(values: list[Any]) -> list[Any]:
    """Returns `values` with each duplicate replaced by a similar but unique value."""
    seen = set()
    distinct = []
    last_step: dict[Any, int] = {}
    for original in values:
        value = original
        step = last_step.get(original, 0)
        while value is not None and str(value) in seen:
            step += 1
            value = _similar(original, step)
        last_step[original] = step
        seen.add(str(value))
        distinct.append(value)
    return distinct


def _similar(value: Any, step: int) -> Any:
    """Returns a value of the same kind as `value`, which differs for each `step`."""
    if isinstance(value, bytes):
        return b"%s%d" % (value, step)
    if not isinstance(value, str):
        # Adding to a huge float would not change it.
        return value + step if abs(value) < 2**52 else step
    if number := re.search(r"\d{1,9}", value):
        # Increase the first number in the text, so that a date still looks like a date.
        return value.replace(number[0], str(int(number[0]) + step).zfill(len(number[0])), 1)
    return f"{value[:1]}{step}{value[1:]}"
