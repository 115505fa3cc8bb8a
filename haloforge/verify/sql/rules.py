"""The rules that decide whether a query's result matches the expected result. There is one for
training rewards, one each for Spider and BIRD, and one for problems without a reference query.
"""

import functools
import re
import warnings
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence

from haloforge.errors import ProblemFaultError
from haloforge.languages import sql_clauses as clauses
from haloforge.sandbox.process import RunResult
from haloforge.schema.sample import VerdictCause
from haloforge.verify.sql.cells import NOTATIONS, Notation, is_used_in, with_numbers
from haloforge.verify.sql.running import Runner, tables_of
from haloforge.verify.sql.tables import Ranking, Row, Table, rows_match_rankings

_TIED_ROWS = 1000
"""How many rows beyond the reference's LIMIT are read to find rows that tie with its last row."""
_BIRD_OUTPUT_KB = 64 * 1024
_OTHER_ROWS = "returned other rows than expected"
_BUILT_IN_TABLE_PREFIXES = ("sqlite_", "pragma_", "json_")
"""Tables with these prefixes belong to SQLite, and hold none of the problem's data."""


class Rule(ABC):
    """Judges queries against one reference query. The constructor runs the reference, and raises
    ProblemFaultError if it fails.

    A query runs on the problem's database and on any `variations`, which are small copies with
    random rows. Each list of results has one table per database, in that order.
    """

    warning = ""
    """The reason why a pass is less reliable than usual, or "" if there is none."""

    def __init__(self, reference: str, runner: Runner, variations: Sequence[bytes] = ()) -> None:
        self._reference = self._prepared(reference)
        self._runner = runner
        result = runner.reference(self._reference, variations)
        self._variations = variations
        self._expected = tables_of(result)
        # A judged query may print twice as much as the reference did.
        self._output_kb = 2 * len(result.stdout) // 1024

    def run(self, query: str) -> RunResult:
        return self._runner.run(self._prepared(query), self._variations, self._output_kb)

    def _prepared(self, query: str) -> str:
        """Returns the text that is run for `query`. A subclass may rewrite the query here."""
        return query

    @abstractmethod
    def difference(self, found: Sequence[Table]) -> str:
        """Describes how the results `found` differ from the expected results, without revealing the
        expected values. Returns "" if they match."""

    def fault(self, query: str, found: Sequence[Table]) -> str:
        """Returns the reason why a query with these results is wrong, or "" if the query is right.
        Unlike `difference`, it may also inspect the query's text."""
        return self.difference(found)


class Bird(Rule):
    """BIRD's execution accuracy, which compares results as sets of rows."""

    def __init__(self, reference: str, runner: Runner) -> None:
        super().__init__(reference, runner)
        # Allow a large output, because a correct result may repeat its rows many times.
        self._output_kb = max(self._output_kb, _BIRD_OUTPUT_KB)

    def difference(self, found: Sequence[Table]) -> str:
        return "" if {*found[0].rows} == {*self._expected[0].rows} else _OTHER_ROWS


class Spider(Rule):
    """Spider's execution accuracy, as taoyds/test-suite-sql-eval computes it with its default
    options."""

    def _prepared(self, query: str) -> str:
        """Rewrites a query as Spider's evaluator does: it joins `> =`, keeps only the first
        statement, removes DISTINCT, and replaces `YEAR(CURDATE())` with 2020."""
        query = clauses.first_statement(re.sub(r"([<>!]) =", r"\1=", query))
        query = clauses.WORDS.sub(
            lambda word: "" if word[0].lower() == "distinct" else word[0], query
        )
        return re.sub(r"(?i)year\s*\(\s*curdate\s*\(\s*\)\s*\)\s*", "2020", query)

    def difference(self, found: Sequence[Table]) -> str:
        [table] = found
        [expected] = self._expected
        if not (table.rows or expected.rows):
            return ""
        if reason := _size_difference(table, expected):
            return reason
        ranking = Ranking.of(expected.rows, is_ordered="order by" in self._reference.lower())
        return "" if rows_match_rankings([(table.rows, ranking)]) else _OTHER_ROWS


class Reward(Rule):
    """The comparison rule for training rewards.

    A query must match the reference on the problem's database and on variations of it. Columns and
    tied rows may be in any order. Raises ProblemFaultError if the reference returns the same result
    on all of these databases.
    """

    def __init__(self, reference: str, runner: Runner) -> None:
        # This import is deferred because sqlglot is slow to import.
        from haloforge.verify.sql.variations import Variations

        variations = Variations(reference, runner)
        super().__init__(reference, runner, variations.files)
        self.warning = variations.warning
        if self.warning:
            warnings.warn(
                "a wrong query may pass by chance, because the extra test databases could not be "
                f"fully generated: {self.warning}",
                stacklevel=2,
            )
        # Numbers are rounded, so that floating-point errors do not make results differ.
        self._expected = [table.rounded() for table in self._expected]
        self._is_ordered = clauses.is_ordered(reference)
        self._strict_rankings = [
            Ranking.of(table.rows, self._is_ordered) for table in self._expected
        ]
        self._is_distinct = clauses.position_of(reference, "distinct") is not None
        self._refuse_constant_result()

    def _refuse_constant_result(self) -> None:
        """Raises ProblemFaultError if the reference reads data but its result never depends on it,
        because a query could then pass by hard-coding that result."""
        real, *varied = self._expected
        varied_rows = [Counter(table.rows) for table in varied if table.columns]
        if varied_rows:
            is_constant = all(rows == Counter(real.rows) for rows in varied_rows)
        else:
            # A result is blank if it has only zeros, empty strings and NULLs, as if no row matched.
            is_constant = real.is_blank
        reads_data = any(not name.startswith(_BUILT_IN_TABLE_PREFIXES) for name in real.reads)
        if is_constant and reads_data:
            raise ProblemFaultError(
                "reference query returns the same on every variation of its database, so a "
                "constant would pass",
                verdict_cause=VerdictCause.CONSTANT_RESULT,
            )

    def difference(self, found: Sequence[Table]) -> str:
        results = [table.rounded() for table in found]
        real = results[0]  # This is the result on the problem's database, not on a variation.
        expected = self._expected[0]
        if reason := _size_difference(real, expected):
            return reason
        if expected.reads and not real.reads:
            return "reads no table"
        errors = [
            table.error
            for table, expected_table in zip(results, self._expected, strict=False)
            if table.error and not expected_table.error
        ]
        if errors and self._matches([real]):
            return f"returned the right rows, but fails with other data in the tables: {errors[0]}"
        if self._matches(results):
            return ""
        if self._matches([real]):
            return "returned the right rows by chance: with other data in the tables, it does not"
        if rows_match_rankings([(real.rows, Ranking.of(expected.rows, is_ordered=False))]):
            return "returned the right rows in another order"
        extra = Counter(real.rows) - Counter(expected.rows)
        return f"returned the row {next(iter(extra))!r:.200}, which is not expected"

    def _matches(self, results: Sequence[Table]) -> bool:
        """Returns whether the results are right on the databases that `results` covers."""
        if rows_match_rankings(self._paired(results, self._strict_rankings)):
            return True
        if not self._is_ordered:
            return False
        # Finding the tied rows takes further runs of the reference, so it is tried last.
        return rows_match_rankings(self._paired(results, self._rankings_with_ties))

    def _paired(
        self, results: Sequence[Table], rankings: Sequence[Ranking]
    ) -> list[tuple[list[Row], Ranking]]:
        """Pairs the rows of each result with the ranking that they must match. A variation is
        skipped if the reference fails on it, or if both results are blank."""
        pairs = [(results[0].rows, rankings[0])]
        on_variations = zip(results[1:], self._expected[1:], rankings[1:], strict=False)
        for table, expected, ranking in on_variations:
            if not expected.columns or (expected.is_blank and table.is_blank):
                continue
            if len(table.rows) == len(expected.rows) or self._is_distinct:
                pairs.append((table.rows, ranking))
            else:
                # Ignore duplicate rows. A join repeats rows that IN does not, and questions rarely
                # say which of the two they mean.
                distinct_rows = [*{*table.rows}]
                distinct_expected = [*{*expected.rows}]
                pairs.append((distinct_rows, Ranking.of(distinct_expected, is_ordered=False)))
        return pairs

    @functools.cached_property
    def _rankings_with_ties(self) -> list[Ranking]:
        """The reference's rankings in which tied rows are interchangeable, even across a LIMIT."""
        # The reference is run with a larger LIMIT, and `window` selects its original rows. Sorting
        # ties in ascending and then in descending order shows which rows are tied.
        query, window = clauses.widened(self._reference, _TIED_ROWS)

        def results(direction: str) -> list[list[Row]]:
            text = clauses.with_ties_broken(query, self._expected[0].columns, direction)
            tables = tables_of(self._runner.reference(text, self._variations))
            return [table.rounded().rows for table in tables]

        try:
            pairs = zip(results("ASC"), results("DESC"), strict=True)
        except ProblemFaultError:
            # The query with the larger LIMIT exceeded a resource limit. The reference itself is
            # fine, so compare without ties.
            return self._strict_rankings
        return [Ranking.with_ties(rising, falling, window) for rising, falling in pairs]


class ExpectedRows(Rule):
    """Compares a query's result with known rows, in any order of rows and columns.

    Without a reference query, other data has no expected result. So the query is only checked to
    make sure that it does not hard-code its result.
    """

    def __init__(self, rows: Sequence[Sequence[object]], runner: Runner) -> None:
        if not (rows and rows[0]):
            raise ProblemFaultError(
                "expected rows are empty, so most wrong queries would pass too; use a "
                "question whose answer has rows"
            )
        # The base class's constructor is not called, because there is no reference query to run.
        self._runner = runner
        self._variations = ()
        self._expected = [Table(len(rows[0]), [*map(tuple, rows)])]
        self._output_kb = 2 * len(ascii(rows)) // 1024

    def difference(self, found: Sequence[Table]) -> str:
        table = found[0]
        [expected] = self._expected
        if reason := _size_difference(table, expected):
            return reason
        # None stands for numbers as programs write them.
        notations = [None, *(each for each in NOTATIONS if is_used_in(expected, each))]
        return "" if any(self._matches(table, each) for each in notations) else _OTHER_ROWS

    def _matches(self, table: Table, notation: Notation | None) -> bool:
        """Returns whether `table` has the expected rows, if numbers are read in `notation`."""
        ranking = Ranking.of(with_numbers(self._expected[0], notation).rows, is_ordered=False)
        return rows_match_rankings([(with_numbers(table, notation).rows, ranking)])

    def fault(self, query: str, found: Sequence[Table]) -> str:
        # These imports are deferred because sqlglot is slow to import.
        from haloforge.verify.sql.constants import CONSTANT, constant_fault
        from haloforge.verify.sql.disguises import is_disguised_constant

        [result] = found
        tables = [name for name in result.reads if not name.startswith(_BUILT_IN_TABLE_PREFIXES)]
        reason = self.difference(found) or constant_fault(query, tables, result.read_columns)
        return reason or (CONSTANT if is_disguised_constant(query, result, self._runner) else "")


RULES: dict[str, type[Rule]] = {"spider": Spider, "bird": Bird}
"""The rule for each value of a problem's `comparison` field. Any other value selects `Reward`."""


def _size_difference(found: Table, expected: Table) -> str:
    if found.columns != expected.columns:
        return f"returned {found.columns} columns instead of {expected.columns}"
    if len(found.rows) != len(expected.rows):
        return f"returned {len(found.rows)} rows instead of {len(expected.rows)}"
    return ""
