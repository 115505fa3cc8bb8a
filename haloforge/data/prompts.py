"""`data prompts`: extracts the problems from SFT rows or problem rows, with each prompt once.

The input is read twice, so that it need not fit in memory. The first pass collects digests and
chooses the rows, and the second pass writes them.
"""

import json
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from haloforge.console.progress import Report
from haloforge.console.sanitize import one_line
from haloforge.data.row_streams import (
    LEFT_OUT,
    Rewriting,
    gather,
    map_rows_to_tables,
    rewriting,
    write_rows,
)
from haloforge.data.sidecar import lineage, write_sidecar
from haloforge.errors import InputError
from haloforge.files.rows import Row, given_fields
from haloforge.files.streams import read_file, with_progress
from haloforge.tasks.conversations import parse_row, question_in, to_native_format, turns_of
from haloforge.tasks.forms.native import beside_answer, problem_fields, with_tests_in_place
from haloforge.tasks.forms.problem import problem_with_tested_names
from haloforge.tasks.forms.row_tests import require_tests_read
from haloforge.tasks.keys import digest64
from haloforge.tasks.parsing import is_answered
from haloforge.tasks.tools import uses_tools

FOUND = pa.schema(
    [
        ("row", pa.string()),
        ("prompt", pa.uint64()),
        ("problem", pa.uint64()),
        ("name", pa.uint64()),
        ("tested", pa.bool_()),
        ("bytes", pa.int64()),
    ]
)
"""The schema of extracted problems. `row` is the problem as JSON. `prompt`, `problem` and `name`
are digests of its prompt, of its id, and of its id with its language. `tested` says whether it has
tests."""
# The key that marks a file as this command's output in its sidecar, the JSON file that records the
# file's origin.
RULE = "prompts"
_QUESTION_FIELDS = {"prompt", "messages", "prefix", "answer_start", "stop"}


@dataclass(frozen=True)
class Prompts:
    """The numbers of rows read, of prompts written, and of written prompts that have tests."""

    read: int
    written: int
    tested: int


def write_prompts(
    source: str,
    output: Path,
    limit: int | None,
    report: Report,
    made_of: Rewriting | None = None,
) -> Prompts:
    """Writes the problems in the rows of `source` to `output`, in their order and with a sidecar.
    `made_of` holds the input files and the output, if the caller has already checked them.

    If several rows share a prompt, the first row with tests is taken, or else the first row.
    `limit` is the maximum number of problems. The choice does not depend on the order of the rows.

    Raises InputError if a row is not a valid problem, or if two prompts have the same `problem_id`.
    The error names the file, the line and the field.
    """
    checked_paths = made_of or rewriting(source, [output], RULE)
    files = checked_paths.files
    origin_fields = lineage(source, files)

    def read_columns(columns: list[str], progress_title: str) -> Any:
        """Reads the files anew, and yields tables with these columns of FOUND."""
        schema = pa.schema([FOUND.field(each) for each in columns])
        return with_progress(
            map_rows_to_tables(files, schema, _problem_record), files, progress_title, report
        )

    key_columns = ["prompt", "problem", "name", "tested"]
    keys = gather(read_columns([*key_columns, "bytes"], "reading rows"), key_columns)
    num_read = len(keys["prompt"])
    if not num_read:
        raise InputError(f"{source}: holds no rows")
    distinct_rows = first_of_each(keys["prompt"], keys["tested"])
    _refuse_repeated_ids(files, keys["name"], distinct_rows)
    # The problems whose ids have the smallest digests are taken, which is a repeatable sample.
    id_digests = keys["problem"][distinct_rows]
    chosen = distinct_rows[np.argsort(id_digests)][:limit]
    output_of_row = np.full(num_read, LEFT_OUT, np.int8)
    output_of_row[chosen] = 0  # This is the index of the only output file.
    with checked_paths.outputs.temporary_paths() as paths:
        write_rows(read_columns(["row", "bytes"], "writing prompts"), output_of_row, paths, source)
        write_sidecar(
            paths[0],
            **origin_fields,
            filters={RULE: "distinct", "limit": limit},
            seed=None,
            read=num_read,
            left_out={
                "its prompt repeats": num_read - len(distinct_rows),
                "above the limit": len(distinct_rows) - len(chosen),
            },
            rows=len(chosen),
        )
    return Prompts(num_read, len(chosen), int(keys["tested"][chosen].sum()))


def _refuse_repeated_ids(
    files: list[str], id_digests: NDArray[np.uint64], distinct_rows: NDArray[np.int64]
) -> None:
    """Raises InputError if two of the `distinct_rows` have the same id in the same language.
    `id_digests` has a digest of the id and the language for every row of the files."""
    digests, counts = np.unique(id_digests[distinct_rows], return_counts=True)
    repeated_digests = digests[counts > 1]
    if not len(repeated_digests):
        return
    first_row = int(np.argmax(id_digests == repeated_digests[0]))
    # The row is read again for the error message. If it has been removed from the file in the
    # meantime, `write_rows` raises an error instead.
    all_rows = chain.from_iterable(map(read_file, files))
    for place, line in islice(all_rows, first_row, None):
        problem_id = one_line(str(parse_row(line, place).get("problem_id")))
        raise InputError(
            f"field 'problem_id': two different prompts have the id '{problem_id}'; give "
            "each row its own id",
            place=place,
        )


def first_of_each(prompt: NDArray[np.uint64], tested: NDArray[np.bool_]) -> NDArray[np.int64]:
    """Returns one row index for each distinct prompt: its first row with tests, or else its first
    row."""
    # The last key sorts first: by prompt, then rows with tests before others, then by position.
    order = np.lexsort([np.arange(len(prompt)), ~tested, prompt])
    _, first_positions = np.unique(prompt[order], return_index=True)
    return order[first_positions]


def _problem_record(place: str, line: str) -> dict[str, Any]:
    """Converts the JSON `line` of a row to a record with the schema FOUND. `place` is the row's
    location, for error messages."""
    original = parse_row(line, place)
    row = given_fields(problem_fields_of_row(original, place))
    problem = problem_with_tested_names(row, place)
    if not problem.has_tests:
        require_tests_read(original, place)
    # If the row has no id, none is written. Readers of the file derive it from the prompt.
    excluded = None if "problem_id" in row else {"problem_id"}
    fields = problem.model_dump(exclude_defaults=True, exclude=excluded)
    return {
        "row": json.dumps(fields, ensure_ascii=False),
        "prompt": digest64(problem.prefix or str(problem.turns()), problem.language),
        "problem": digest64(problem.problem_id),
        "name": digest64(problem.problem_id, problem.language),
        "tested": problem.has_tests,
        "bytes": len(line),
    }


def problem_fields_of_row(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns the fields of the problem in a row, without the last answer and without the fields
    that only SFT rows have."""
    row = to_native_format(with_tests_in_place(row, place), place)
    turns = turns_of(row, place)
    if uses_tools(turns):
        raise InputError(
            "it has tool calls or tool results, so it cannot become a problem; remove "
            "the row, or use the file only for SFT",
            place=place,
        )
    # A row with neither ChatML in `text` nor a final answer is already a problem.
    if "text" not in row and not is_answered(turns):
        return problem_fields(Row(row, place))
    # The row is an SFT row. Its tests and labels are kept, and its turns give the question.
    other_fields = beside_answer(Row(row, place), tested=True)
    question = turns[:-1] if is_answered(turns) else turns
    if not any(turn["role"] == "user" for turn in question):
        raise InputError(
            "it has no user turn, so there is no question; add one, or remove the row", place=place
        )
    without_question = {
        name: value for name, value in other_fields.items() if name not in _QUESTION_FIELDS
    }
    return {**without_question, **question_in(question)}
