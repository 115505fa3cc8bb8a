"""Results of queries, and their comparison apart from the order of columns and of tied rows."""

from collections import Counter
from collections.abc import Sequence
from operator import itemgetter
from typing import Any, NamedTuple

DIGITS = 9
"""Significant digits to which real numbers are compared: sums depend on the order of their rows."""
ZERO = 1e-11
"""Smaller numbers count as zero, since they are what remains of sums that cancel."""
_MAX_TRIES = 10_000
Row = tuple[Any, ...]


class Table(NamedTuple):
    """A query's result, and the tables that it `reads`. A query that failed has no columns."""

    columns: int
    rows: list[Row]
    reads: tuple[str, ...] = ()
    error: str = ""
    read_columns: tuple[str, ...] = ()

    def rounded(self) -> "Table":
        return self._replace(rows=[tuple(map(_rounded, row)) for row in self.rows])

    @property
    def is_blank(self) -> bool:
        """Whether it has only zeros and NULLs, as if no row had matched."""
        return not any(map(any, self.rows))


class Ranking(NamedTuple):
    """The `ranks` that the rows of a right result have, and the `rows` that are allowed, each with
    its rank as a last column. Rows that tie have the same rank."""

    ranks: Sequence[int]
    rows: list[Row]

    @classmethod
    def of(cls, rows: list[Row], is_ordered: bool) -> "Ranking":
        ranks = range(len(rows)) if is_ordered else [0] * len(rows)
        return cls(ranks, ranked(rows, ranks))

    @classmethod
    def with_ties(cls, rising: list[Row], falling: list[Row], window: slice) -> "Ranking":
        """From two results whose ties were broken in opposite ways. A tie ends when both have had
        the same rows. The reference returns the `window` of them."""
        ranks, rank, balance = [], 0, dict[Row, int]()
        for pair in zip(rising, falling, strict=False):
            ranks.append(rank)
            for row, step in zip(pair, (1, -1), strict=True):
                if count := balance.pop(row, 0) + step:
                    balance[row] = count
            rank += not balance
        one, other = (Counter(ranked(rows[: len(ranks)], ranks)) for rows in (rising, falling))
        return cls(ranks[window], [*(one | other).elements()])


def ranked(rows: list[Row], ranks: Sequence[Any]) -> list[Row]:
    return [(*row, rank) for row, rank in zip(rows, ranks, strict=True)]


def fits(results: Sequence[tuple[list[Row], Ranking]]) -> bool:
    """Whether one order of the columns makes each result's rows fit their ranking."""
    found, allowed = list[Row](), list[Row]()
    for number, (rows, ranking) in enumerate(results):
        if len(rows) != len(ranking.ranks):
            return False
        found += [(*row, number) for row in ranked(rows, ranking.ranks)]
        allowed += [(*row, number) for row in ranking.rows]
    if Counter(found) <= Counter(allowed):
        return True
    columns = [*zip(*found, strict=True)][:-2]
    waiting: list[tuple[int, ...]] = [()]
    for _ in range(_MAX_TRIES):
        if not waiting:
            break
        if len(order := waiting.pop()) == len(columns):
            return True
        wanted = Counter(map(itemgetter(-2, -1, *range(len(order) + 1)), allowed))
        different = {values: at for at, values in enumerate(columns) if at not in order}
        for at in different.values():
            if Counter(map(itemgetter(-2, -1, *order, at), found)) <= wanted:
                waiting.append((*order, at))
    return False


def _rounded(value: Any) -> Any:
    if type(value) is not float or value.is_integer():
        return value
    return float(f"{value:.{DIGITS}g}") if abs(value) >= ZERO else 0
