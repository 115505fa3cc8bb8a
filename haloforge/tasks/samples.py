"""Reads stored samples that are to be judged. Errors name the file and the row of the sample.

A sample's row has a completion or its bare code, and either names the problem by id or
carries the problem's own fields.
"""

import json
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.files.streams import read_objects
from haloforge.schema import SAMPLE_SCHEMA, Problem, digest
from haloforge.schema.sample import EndReason
from haloforge.store.shards import sample_shards
from haloforge.tasks.attachments import (
    foreign_columns,
    given_code_fields,
    implied_judge,
    typed_signature,
)
from haloforge.tasks.forms.cases import has_native_test_format
from haloforge.tasks.forms.fields import judge_in
from haloforge.tasks.keys import encodable
from haloforge.tasks.parsing import LONE_SURROGATE, as_name, parse_problem
from haloforge.tasks.sql.predictions import read_queries
from haloforge.verify.kinds import judge_named
from haloforge.verify.pinning import pinning

NOT_JUDGED = {
    *("messages", "system", "answer_start", "stop", "starter_code", "reference"),
    *("group", "source", "license", "difficulty", "tags", "num_public_tests"),
}
"""Fields of a problem that no judge reads. Their values in rows are not checked."""
JUDGED = set(Problem.model_fields) - NOT_JUDGED - {"problem_id"}
"""Fields of a problem that may affect a verdict. Only these are read from a sample's row."""
KNOWN = {*Problem.model_fields, *SAMPLE_SCHEMA.names, "code", "task_id", "solution"}
"""The fields that a row may have. Other fields are reported as unused."""
_OPENS_CODE_BLOCK = re.compile(r"\A\s*```|^```\w", re.M)
"""Matches a code fence at the start of a completion, or a later one that names a language."""


@dataclass
class SampleFileScan:
    """A summary of a file or folder of samples."""

    rows: int = 0
    """The number of samples."""
    digest: str = ""
    """A digest of all samples, in their order."""
    kinds: dict[str, Problem] = field(default_factory=dict)
    """One example problem for each combination of language and judge, from the rows that carry
    their problem."""
    unused: set[str] = field(default_factory=set)
    """The names of the fields that nothing reads."""
    chat_answers: int = 0
    """The number of completions that open a code block, although their problem is code to be
    continued."""


def scan(
    path: Path,
    problems: Collection[str] | None,
    order: Sequence[str] = (),
    left_out: Collection[str] = (),
    continued: Collection[str] = (),
) -> SampleFileScan:
    """Validates and summarizes all samples in `path`. `continued` holds the ids of the problems
    that are code to be continued, and `read_samples` describes the other arguments.

    Raises InputError for the first row that cannot be judged or repeats a `sample_id`. The message
    names the file, the row and the field.
    """
    result = SampleFileScan()
    seen: set[str] = set()
    for place, row, sample in _read(path, problems, order=order, left_out=left_out):
        if sample["sample_id"] in seen:
            raise InputError(
                f"field 'sample_id': '{sample['sample_id']}' repeats an earlier row's id; "
                "give each row its own id",
                place=place,
            )
        seen.add(sample["sample_id"])
        result.rows += 1
        result.digest = digest(result.digest, *sample.values())
        result.unused |= row.keys() - KNOWN
        is_continued = row.get("prefix") or sample["problem_id"] in continued
        if is_continued and _OPENS_CODE_BLOCK.search(sample["completion"] or ""):
            result.chat_answers += 1
        if sample["problem"]:
            problem = Problem.model_validate_json(sample["problem"])
            kind = f"{problem.language} {problem.judge}"
            result.kinds.setdefault(kind, problem.model_copy(update={"problem_id": place}))
    return result


def read_samples(
    path: Path,
    problems: Collection[str] | None,
    order: Sequence[str] = (),
    left_out: Collection[str] = (),
) -> Iterator[dict[str, Any]]:
    """Yields the samples in `path` in the form in which they are stored. A sample without an id
    gets a digest of its position and content as its id.

    - `path` is a file of rows, a folder of Parquet files, or the folder of a benchmark or cycle
      with committed samples.
    - `problems` holds the ids of the known problems, and a row's `problem_id` must be one of them.
      If it is None, or a row has no `problem_id`, the row itself must hold its problem's fields.
    - `order` is given if the file has SQL queries in the format of Spider or BIRD, which has no
      ids. It lists the problem id of each query.
    - `left_out` holds the ids of problems whose rows are ignored. These rows do not count in the
      positions.
    """
    for _, _, sample in _read(path, problems, order, left_out):
        yield sample


def _read(
    path: Path,
    problems: Collection[str] | None,
    order: Sequence[str] = (),
    left_out: Collection[str] = (),
) -> Iterator[tuple[str, dict[str, Any], dict[str, Any]]]:
    """Yields each sample's place, its row in the file, and its stored form."""
    files = [path]
    if path.is_dir():
        files = sample_shards(path) or sorted(path.glob("*.parquet"))
    has_rows = False
    pin = pinning()
    rows = read_queries(path, order) if order else chain.from_iterable(map(_rows, files))
    if left_out:
        rows = (
            (place, original)
            for place, original in rows
            if str(_with_native_names(original).get("problem_id")) not in left_out
        )
    for index, (place, original) in enumerate(rows):
        has_rows = True
        if problems is None and _is_prediction(original):
            raise InputError(
                "this row is a prediction in SWE-bench's format, which does not include "
                "its task; give the file of tasks with --problems",
                place=place,
            )
        row = _with_native_names(original)
        yield place, row, _stored_sample(row, index, place, problems, pin)
    if not has_rows:
        raise InputError(f"{path}: holds no samples; expected rows with a 'completion' or 'code'")


def _is_prediction(row: Any) -> bool:
    """Returns whether a row is a prediction in SWE-bench's format. Its patch may be null."""
    if not isinstance(row, dict) or row.keys() & {"code", "completion"}:
        return False
    return "model_patch" in row or {"instance_id", "model_name_or_path"} <= row.keys()


def _rows(file: Path) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yields the place and the fields of each row. As in SWE-bench, a file may also be one object
    that maps task ids to predictions."""
    for place, row in read_objects(file):
        if row and all(map(_is_prediction, row.values())):
            yield from ((f"{file}, {name}", {"instance_id": name, **row[name]}) for name in row)
        else:
            yield place, row


def _with_native_names(row: dict[str, Any]) -> dict[str, Any]:
    """Returns `row` with the field names of human-eval, EvalPlus and SWE-bench replaced by
    haloforge's names."""
    if _is_prediction(row):
        return {"problem_id": row.get("instance_id", ""), "code": row.get("model_patch") or ""}
    row = dict(row)
    if "task_id" in row and "problem_id" not in row:
        row["problem_id"] = str(row.pop("task_id"))
    row |= {name: as_name(row[name]) for name in ("sample_id", "problem_id") if name in row}
    if "solution" in row and not row.keys() & {"code", "completion"}:
        row["code"] = row.pop("solution")
    return row


def _stored_sample(
    row: dict[str, Any],
    index: int,
    place: str,
    problems: Collection[str] | None,
    pin: Callable[[Problem], Problem],
) -> dict[str, Any]:
    """Validates a row, and converts it to the stored form of a sample. If the row carries its
    problem, the problem is stored with it as JSON. `pin` points a problem to snapshots of its
    project or database."""
    for name in ("completion", "code", "sample_id", "problem_id"):
        if not isinstance(row.get(name, ""), str):
            raise InputError(f"field '{name}': expected text, found {row[name]!r:.40}", place=place)
    if encodable(row.get("sample_id", "")) != row.get("sample_id", ""):
        raise InputError(f"field 'sample_id': {LONE_SURROGATE}", place=place)
    if row.get("end_reason") == EndReason.INFRA_ERROR:
        raise InputError(
            "this episode was cut short by an infrastructure error; repeat the command "
            "that wrote this file to finish it",
            place=place,
        )
    # A row with an `end_reason` is a multi-turn episode. It is judged by its `code`, because its
    # `completion` is only the last reply.
    if row.get("end_reason") and "code" in row:
        row = {name: row[name] for name in row if name != "completion"}
    if ("completion" in row) == ("code" in row):
        raise InputError("give exactly one of 'completion' and 'code'", place=place)
    problem_json = None
    problem_id = row.get("problem_id")
    if problems is None or problem_id is None:  # The row must carry its own problem.
        fields = _problem_fields(row, place)
        problem_id = problem_id or digest(json.dumps(fields, sort_keys=True))
        # A problem must have a prompt, although judging needs none.
        prompt = {} if "prefix" in fields else {"prompt": ""}
        parsed = parse_problem({**prompt, **fields, "problem_id": problem_id}, place)
        problem_json = pin(parsed).model_dump_json(exclude_defaults=True)
    elif problem_id not in problems:
        raise InputError(
            f"field 'problem_id': '{problem_id}' is not among the problems; give "
            "--problems the file that the samples were made for",
            place=place,
        )
    texts = {name: encodable(row[name]) for name in ("completion", "code") if name in row}
    return {
        "sample_id": row.get("sample_id") or digest(index, problem_id, *texts.items()),
        "problem_id": problem_id,
        "index": index,
        "completion": texts.get("completion"),
        "code": texts.get("code"),
        "problem": problem_json,
        # As in a benchmark, cycle 0 has the verifier check the problem whatever its samples do.
        "cycle": None if problem_json else 0,
    }


def _problem_fields(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns the fields that a judge needs from a row that carries its own problem."""
    fields = {name: row[name] for name in JUDGED & row.keys()} | given_code_fields(row)
    if judge_named(implied_judge(row)).has_files and row.get("reference"):
        # The judges with a project or a database read the reference.
        fields["reference"] = row["reference"]
    # Drop the columns that are named like a problem's field, but that this judge does not read.
    foreign = foreign_columns(fields)
    fields = {name: value for name, value in fields.items() if name not in foreign}
    # Some data sets have a list of turns in `prompt`.
    if not isinstance(row.get("prompt"), str):
        fields.pop("prompt", None)
    # If the tests are calls of a function with a typed signature, convert the column `tests` to
    # the judge's fields. The empty string is the problem's statement, which is not needed.
    if typed_signature(row) is not None and not has_native_test_format(row.get("tests")):
        fields |= judge_in(Row(row, place), "tests", "")
    return fields
