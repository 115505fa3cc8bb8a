"""Stores a run's prompts in `problems.parquet` and its tests in `tests.parquet`.

Stored samples contain neither, so these files are needed to show a sample with its problem.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from haloforge.console.sanitize import decoded
from haloforge.schema import Problem, Test
from haloforge.store.reader import as_rows, read_batches
from haloforge.store.run import atomic_run_file

PROBLEMS = "problems.parquet"
TESTS = "tests.parquet"
STORED_TESTS = 100
"""The maximum number of tests stored per problem. Some data sets have gigabytes of tests."""
STORED_CHARACTERS = 2000
"""The maximum number of characters stored for a test's input, and for its expected output."""
_TESTS_SCHEMA = pa.schema(
    {"problem_id": pa.string(), "number": pa.int32(), "stdin": pa.string(), "stdout": pa.string()}
)
_PROBLEMS_PER_ROW_GROUP = 256
_OPTIONAL_COLUMNS = (
    "language",
    "difficulty",
    "judge",
    "source",
    "form",
    "extraction",
    "entry_point",
)
_COLUMNS = ("problem_id", "prompt", *_OPTIONAL_COLUMNS)
PROBLEMS_SCHEMA = pa.schema([(name, pa.string()) for name in _COLUMNS])
"""The schema of `problems.parquet`. The column `form` is `turns` for a conversation, or `prefix`
for text that the model continues, such as unfinished code. `judge` is the way in which programs are
tested, and `extraction` names the benchmark whose method extracts them from completions, if any."""


def write_problems(folder: Path, problems: Sequence[Problem]) -> None:
    """Writes `problems.parquet` and `tests.parquet` to the run folder `folder`.

    Existing files are kept.
    """
    if any(problem.tests for problem in problems) and not (folder / TESTS).exists():
        _write_tests(folder / TESTS, problems)
    path = folder / PROBLEMS
    if path.exists():
        return
    _write(path, pa.Table.from_pylist(list(map(problem_row, problems)), schema=PROBLEMS_SCHEMA))


def add_problems(folder: Path, problems: Sequence[Problem]) -> None:
    """Adds the problems that the run in `folder` has not stored yet."""
    rows = [*stored_problems(folder / PROBLEMS)]
    known = {row["problem_id"] for row in rows}
    new = [problem for problem in problems if problem.problem_id not in known]
    if not new:
        return
    if any(problem.tests for problem in new):
        tests = pq.read_table(folder / TESTS)
        tests = tests.filter(pc.is_in(tests["problem_id"], pa.array([*known], pa.string())))
        tests = pa.concat_tables([tests, _tests_table(new)]).sort_by("problem_id")
        _write(folder / TESTS, tests)
    _write(
        folder / PROBLEMS, pa.Table.from_pylist([*rows, *map(problem_row, new)], PROBLEMS_SCHEMA)
    )


def _write(path: Path, table: pa.Table) -> None:
    with atomic_run_file(path) as file:
        pq.write_table(table, file, compression="zstd")


def _write_tests(path: Path, problems: Sequence[Problem]) -> None:
    # Sorting by id lets a reader skip the Parquet row groups of other problems.
    ordered = sorted(problems, key=lambda problem: problem.problem_id)
    with (
        atomic_run_file(path) as file,
        pq.ParquetWriter(file, _TESTS_SCHEMA, compression="zstd") as out,
    ):
        for start in range(0, len(ordered), _PROBLEMS_PER_ROW_GROUP):
            out.write_table(_tests_table(ordered[start : start + _PROBLEMS_PER_ROW_GROUP]))


def _tests_table(problems: Sequence[Problem]) -> pa.Table:
    rows = [
        {"problem_id": problem.problem_id, "number": number, **shortened(test).model_dump()}
        for problem in problems
        for number, test in enumerate(problem.tests[:STORED_TESTS], 1)
    ]
    return pa.Table.from_pylist(rows, _TESTS_SCHEMA)


def shortened(test: Test) -> Test:
    """Returns `test` with its input and output cut to STORED_CHARACTERS characters each, followed
    by a note on how much was cut."""

    def short(text: str) -> str:
        more = len(text) - STORED_CHARACTERS
        return f"{text[:STORED_CHARACTERS]}... ({more:,} more characters)" if more > 0 else text

    return Test(stdin=short(test.stdin), stdout=short(test.stdout))


def stored_test(path: Path, problem_id: str, number: int) -> Test | None:
    """Returns a problem's test by its 1-based number, or None if it is missing or unreadable."""
    filters = [("problem_id", "=", problem_id), ("number", "=", number)]
    try:
        rows = pq.read_table(path, columns=["stdin", "stdout"], filters=filters).to_pylist()
        return Test(**rows[0]) if rows else None
    except (OSError, ValueError, pa.ArrowException):
        return None


def problem_row(problem: Problem) -> dict[str, str | None]:
    """Returns the row that represents `problem` in `problems.parquet`."""
    return {
        "language": problem.language,
        "difficulty": problem.difficulty,
        "judge": problem.judge,
        "source": problem.source,
        "problem_id": problem.problem_id,
        "prompt": readable_prompt_text(problem),
        "form": "turns" if problem.prefix is None else "prefix",
        "extraction": problem.extraction,
        "entry_point": problem.entry_point,
    }


def stored_problems(path: Path) -> Iterator[dict[str, str | None]]:
    """Yields the rows of a `problems.parquet` file.

    Only the id and prompt columns are required, and missing columns are None. Raises InfraError if
    the file cannot be read.
    """
    for batch in read_batches(path, _COLUMNS, optional=_OPTIONAL_COLUMNS):
        for row in as_rows(batch):
            yield {name: None if text is None else decoded(text) for name, text in row.items()}


def readable_prompt_text(problem: Problem) -> str:
    """Returns the prompt as readable text. If it has several turns, each is headed by its role."""
    if problem.prefix is not None:
        return problem.prefix
    turns = problem.turns()
    if len(turns) == 1:
        return turns[0]["content"]
    return "\n\n".join(f"{turn['role']}:\n{turn['content']}" for turn in turns)
