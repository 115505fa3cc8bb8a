"""Schema linking: guesses from a question's words which tables and columns its query needs.

A small model's most common error is to take a column from a table that does not have it. Names and
values are matched as text, as in IRNet (Guo et al., arXiv 1905.08205). The reference query is never
read. The guess is added to the prompt as a hint.
"""

import functools
from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import NamedTuple

from haloforge.tasks.sql.mentions import Mention, mentions_in
from haloforge.tasks.sql.schemas import identifier, qualified
from haloforge.verify.sql.profile import Link, profile_of
from haloforge.verify.sql.running import Source

_JOIN_COST = 0.5
"""A further table is joined only if it adds more than this weight of matches with the question."""
_SHOWN_WEIGHT = 0.35
"""A column is shown in the prompt only if it matches a word with at least this weight."""
_MAX_TABLES = 4
_BEAMS = 32
"""The number of sets of tables that the beam search extends in each step."""

Joins = dict[str, str]
"""Maps each table, in the order of a FROM clause, to the ON clause that joins it. The first table
has an empty clause."""


class Linked(NamedTuple):
    """The tables and the columns that a question's query probably needs."""

    joins: Joins
    columns: list[tuple[str, str]]
    """Pairs of a table's name and a column's name."""

    def lines(self) -> Iterator[str]:
        """Yields the lines of hints for a prompt. They are written as SQL, so that a model can copy
        them."""
        if self.columns:
            several = len(self.joins) > 1
            names = (
                qualified(t, name) if several else identifier(name) for t, name in self.columns
            )
            yield f"Likely columns: {', '.join(names)}"
        if self.joins:
            tables = (identifier(table) + on for table, on in self.joins.items())
            yield f"Likely tables: {' join '.join(tables)}"


# The result is cached because a run reads its problems several times.
@functools.lru_cache(maxsize=2**14)
def linked(source: Source, question: str) -> Linked:
    """Returns the tables and columns that `question` probably needs. Raises sqlite3.Error if the
    database cannot be read."""
    mentions = mentions_in(question, source)
    joins = _best_joins(mentions, _neighbours(source))
    return Linked(joins, _columns([each for each in mentions if each.table in joins]))


def _best_joins(mentions: list[Mention], neighbours: dict[str, Joins]) -> Joins:
    """Uses beam search to find the connected tables that explain the most words with the fewest
    joins."""
    by_table = defaultdict[str, list[Mention]](list)
    for mention in sorted(mentions, key=lambda each: (each.position, -each.weight)):
        by_table[mention.table].append(mention)

    def score(tables: Collection[str]) -> float:
        """Returns the weight of the words that `tables` explain, minus a cost for each table."""
        best = _strongest([each for table in tables for each in by_table[table]])
        return round(sum(each.weight for each in best) - _JOIN_COST * len(tables), 6)

    frontier: list[Joins] = [{table: ""} for table in by_table]
    candidates = [*frontier]
    for _ in range(_MAX_TABLES - 1):
        extended = dict[frozenset[str], Joins]()
        for joins in sorted(frontier, key=score, reverse=True)[:_BEAMS]:
            for longer in _with_one_more_table(joins, neighbours):
                # Of several ways to join the same tables, the first is kept.
                extended.setdefault(frozenset(longer), longer)
        frontier = [*extended.values()]
        candidates += frontier
    return max(candidates, key=score, default={})


def _with_one_more_table(joins: Joins, neighbours: dict[str, Joins]) -> Iterator[Joins]:
    """Yields each way to join a further table to one of the tables in `joins`."""
    for joined_table in joins:
        for table, on_clause in neighbours[joined_table].items():
            if table not in joins:
                yield joins | {table: on_clause}


def _strongest(mentions: list[Mention]) -> list[Mention]:
    """Returns the mention with the highest weight for each word, in the order of the question."""
    best = dict[int, Mention]()
    for mention in sorted(mentions, key=lambda each: (each.position, -each.weight)):
        best.setdefault(mention.position, mention)
    return [*best.values()]


def _columns(mentions: list[Mention]) -> list[tuple[str, str]]:
    """Returns the mentioned columns. If a word matches columns of two tables equally well, the
    table that the question names nearest to that word is chosen."""
    table_mentions = [each for each in _strongest(mentions) if not each.column]

    def distance(mention: Mention) -> float:
        """Returns how many words away the nearest mention of the same table is."""
        positions = (each.position for each in table_mentions if each.table == mention.table)
        return min(
            (abs(position - mention.position) for position in positions), default=float("inf")
        )

    # Sorting is stable, so the nearer of two mentions with the same weight wins.
    best = _strongest(sorted(mentions, key=distance))
    shown = (each for each in best if each.column and each.weight >= _SHOWN_WEIGHT)
    return [*dict.fromkeys((each.table, each.column) for each in shown)]


@functools.lru_cache(maxsize=1024)
def _neighbours(source: Source) -> dict[str, Joins]:
    """Maps each table to the tables that a declared or implied foreign key connects it to, with
    their ON clauses."""
    profile = profile_of(source)
    neighbours = defaultdict[str, Joins](dict)
    # An implied key is inferred from names and values. It is ignored if its column has a declared
    # key.
    declared = {column for link in profile.declared for column in link.columns}
    implied = [link for link in profile.implied if link.columns[0] not in declared]
    for link in (*profile.declared, *implied):
        child = link.columns[0].table
        parent = link.parents[0].table
        neighbours[child].setdefault(parent, _on_clause(parent, link))
        neighbours[parent].setdefault(child, _on_clause(child, link))
    return neighbours


def _on_clause(table: str, link: Link) -> str:
    """Returns the ON clause that joins `table`. That table's column is on the right of each
    equation, as in most queries."""
    column_pairs = zip(link.columns, link.parents, strict=True)
    # False sorts before True, so the column of `table` comes second.
    pairs = (sorted(pair, key=lambda each: each.table == table) for pair in column_pairs)
    equations = (" = ".join(qualified(each.table, each.name) for each in pair) for pair in pairs)
    return f" on {' and '.join(equations)}"
