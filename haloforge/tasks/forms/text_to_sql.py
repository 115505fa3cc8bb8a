"""Converts the rows of Spider (Yu et al. 2018) and BIRD (Li et al. 2023), as they are in the
official archives.

A row names its database by `db_id`. The database is the file `DB_ID/DB_ID.sqlite` in a folder next
to the file of rows. BIRD's rows also have `evidence`, which is shown as a hint, as in BIRD's
prompts.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.tasks.attachments import DATABASE_FOLDERS, database_by_id, folder_of
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, shape, solved
from haloforge.tasks.forms.fields import text
from haloforge.tasks.language_request import with_answer_instructions
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.sql_protocols import EVALUATORS

_QUERY_COLUMNS = ("query", "SQL")


class DatabaseOptions(Options):
    """The options of the adapters for Spider and BIRD."""

    databases: str | None = None
    """The folder that has a subfolder for each database. It is needed if the databases are not next
    to the file of rows."""


def is_text_to_sql(row: Mapping[str, Any]) -> bool:
    return {"db_id", "question"} <= row.keys() and any(name in row for name in _QUERY_COLUMNS)


def adapt(row: Row, options: DatabaseOptions) -> Adapted:
    """Converts a row to a problem of judge `sql`. The gold query is both the problem's reference
    and the conversation's answer."""
    name = text(row, "db_id")
    evidence = text(row, "evidence").strip()
    query = (text(row, "query") or text(row, "SQL")).strip()
    fields: dict[str, Any] = {
        "prompt": text(row, "question").strip() + (f"\n\nHint: {evidence}" if evidence else ""),
        "judge": "sql",
        "database": str(_database(name, row.place, options.databases or text(row, "databases"))),
        "reference": {"sql": query},
        # Spider and BIRD both hold out whole databases, so the database is the group.
        "group": name,
        "difficulty": text(row, "difficulty") or None,
        # This names the benchmark whose official rules for comparing results can be applied.
        "sql_benchmark": "spider",
    }
    # BIRD has the query in the column `SQL`, whereas Spider has it in `query`.
    if "SQL" in row:
        fields |= {"sql_benchmark": "bird", "limits": {"wall_s": EVALUATORS["bird"].seconds}}
    problem = parse_problem(fields, row.place)
    # The conversation for SFT has the question, with a request for SQL, and then the gold query.
    answer = solved(with_answer_instructions(problem).prompt or "", query, "sql")
    return Adapted(problem.model_dump(exclude_defaults=True), answer)


def _database(name: str, place: str, folder: str | None) -> Path:
    """Returns the file of the database `name`. `place` is the row's location, such as
    "dev.json, line 3". Raises InputError if the database is missing."""
    if found := database_by_id({"db_id": name, "databases": folder}, folder_of(place)):
        return found
    raise InputError(
        f"field 'db_id': cannot find the database {name}/{name}.sqlite; unpack the "
        "benchmark's databases into a folder next to this file (searched: "
        f"{folder or ', '.join(DATABASE_FOLDERS)})",
        place=place,
    )


# An adapter converts the rows of one data set. `shape` lists a row's required columns, and then its
# optional columns.
SPIDER = Adapter(
    DatabaseOptions,
    (shape("db_id question query", "query_toks query_toks_no_value question_toks sql databases"),),
    adapt,
)
BIRD = Adapter(
    DatabaseOptions,
    (shape("db_id question SQL", "evidence question_id difficulty databases"),),
    adapt,
)
