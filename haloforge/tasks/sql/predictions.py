"""Reads files of predicted queries for Spider and BIRD. As in their official evaluators, a
prediction is matched to its question by its position.
"""

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from haloforge.errors import InputError
from haloforge.files.specs import read_text
from haloforge.files.streams import read_objects
from haloforge.schema import Problem
from haloforge.store.storage import local_path
from haloforge.tasks.forms.native import problem_in

_BIRD_SEPARATOR = "\t----- bird -----\t"
"""The text between a query and the name of its database in BIRD's predictions."""
_HEAD_BYTES = 100
"""The number of bytes that are read to recognize a file of predictions."""


def has_queries(path: Path) -> bool:
    """Returns whether a file holds predicted queries: either one per line, or as a JSON object that
    maps numbers to queries."""
    if not path.is_file() or path.suffix.lower() not in (".txt", ".sql", ".json"):
        return False
    with path.open("rb") as file:
        # Keeping only visible ASCII bytes makes this check work in any encoding.
        head = bytes(each for each in file.read(_HEAD_BYTES) if 32 < each < 127)
    if head.startswith((b"{", b"[")):
        # BIRD's predictions begin like `{"0":"SELECT`: a number as the key, and a value that is not
        # an object.
        number, _, rest = head[2:].partition(b'":')
        return number.isdigit() and not rest.startswith(b"{")
    return path.suffix.lower() != ".json"


def problem_order(path: Path, source: str | None, problems: Sequence[Problem]) -> list[str]:
    """Returns, for each prediction in `path`, the id of the problem that it answers. `source` is
    the file of questions, and `problems` were read from it without duplicates. Raises InputError if
    the predictions do not match the questions."""
    if source is None:
        raise InputError(
            f"{path}: predictions need their questions; give the file of questions with --problems"
        )
    queries = [*_queries(path)]
    if len(queries) != len(problems) and all(each.database for each in problems):
        # A question that the file repeats is one problem, but has two predictions. The file is
        # therefore read again, with its duplicates.
        problems = [problem_in(row, place) for place, row in read_objects(local_path(source))]
    if len(queries) != len(problems):
        raise InputError(
            f"{path}: expected one query for each of the {len(problems)} questions in {source}, "
            f"found {len(queries)}"
        )
    for (place, _, database), problem in zip(queries, problems, strict=True):
        # In these benchmarks, a problem's `group` is the name of its database.
        if problem.sql_benchmark and database and database != problem.group:
            raise InputError(
                f"expected database '{problem.group}', found '{database}'; the "
                f"predictions must be in the order of the questions in {source}",
                place=place,
            )
    return [each.problem_id for each in problems]


def read_queries(path: Path, order: Sequence[str]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yields each prediction's place in the file, and a sample with its query and its problem's id.
    `order` has the id of the problem that each prediction answers."""
    for (place, query, _), problem_id in zip(_queries(path), order, strict=True):
        yield place, {"problem_id": problem_id, "code": query}


def _queries(path: Path) -> Iterator[tuple[str, str, str]]:
    """Yields the place, the text and the database name of each query. The name is empty if the file
    does not give one after the query."""
    text = read_text(path)
    if not text.lstrip().startswith("{"):
        for number, line in enumerate(text.rstrip().split("\n"), 1):
            query, _, database = line.strip().partition("\t")
            yield f"{path}, line {number}", query, database.strip()
        return
    try:
        entries = sorted(json.loads(text).items(), key=lambda entry: int(entry[0]))
    except (ValueError, RecursionError) as error:
        raise InputError(
            f"{path}: expected a JSON object that maps each question's number to its query, such "
            f'as {{"0": "SELECT ..."}} ({error})'
        ) from None
    for number, value in entries:
        query, _, database = (value if isinstance(value, str) else "").partition(_BIRD_SEPARATOR)
        yield f"{path}, entry {number}", query, database.strip()
