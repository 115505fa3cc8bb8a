"""Rewrites text-to-SQL problems and conversations according to the `sql` settings.

By default, a prompt begins with the database's `CREATE` statements, which `SHOWN_SCHEMA` matches.
The settings can shorten or remove this schema, add hints about the tables, columns and values that
the question mentions, and give all reference queries one style. Ids and verdicts do not change.
"""

import re
import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import Message, Problem
from haloforge.tasks.attachments import SHOWN_SCHEMA
from haloforge.tasks.forms.native import problem_in
from haloforge.tasks.language_request import with_answer_instructions, without_note
from haloforge.tasks.reading_report import with_progress
from haloforge.tasks.sql.linking import Linked, linked
from haloforge.tasks.sql.schemas import compact_schema, mentioned_values
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.tools import is_trajectory
from haloforge.verify.sql.databases import FILE, address_of, database_snapshot, is_script
from haloforge.verify.sql.running import Source
from haloforge.verify.storage.snapshots import local_snapshot

_ONE_BLOCK = re.compile(r"\s*```sql\n((?:(?!```).)*)```\s*", re.S)
"""Matches a text that consists of a single `sql` code block. The group is the query."""


def formatted_problems(problems: Sequence[Problem], settings: SqlSettings) -> list[Problem]:
    """Returns the problems with their SQL prompts and references rewritten according to `settings`.
    Raises InputError if a database cannot be read."""
    if settings == DEFAULT_SQL_SETTINGS:
        return list(problems)
    progress = with_progress(problems, "writing SQL prompts", len(problems))
    return [_format_problem(each, settings) if each.database else each for each in progress]


def formatted_conversation(
    turns: list[Message], row: dict[str, Any], place: str, settings: SqlSettings
) -> list[Message]:
    """Applies `settings` to the last question and answer in `turns`, which were read from the SFT
    row `row`. Raises an InputError that names `place`."""
    if settings == DEFAULT_SQL_SETTINGS or len(turns) < 2 or is_trajectory(turns):
        return turns
    *before, question, answer = turns
    shown = SHOWN_SCHEMA.match(question["content"])
    database = problem_in(row, place).database if names_database(row) else None
    if shown and not database:
        # Some settings, such as `example_values`, need the database's rows and not only its schema.
        if name := settings.first_that_reads_rows:
            raise InputError(
                f"field 'database' is missing, but sql.{name} needs the database's "
                "contents; train on a file of SQL problems whose rows have that field, or turn "
                f"sql.{name} off",
                place=place,
            )
        # The `CREATE` statements in the prompt serve as a database without rows.
        database = shown["schema"]
    if not database:
        return turns
    with _reading(database, place) as source:
        if settings.normalize_references and (block := _ONE_BLOCK.fullmatch(answer["content"])):
            answer = {**answer, "content": f"```sql\n{_normalized(block[1], source)}\n```"}
        prompt = _format_prompt(question["content"], source, settings)
    return [*before, {**question, "content": prompt}, answer]


def names_database(row: dict[str, Any]) -> bool:
    """Returns whether a row names a database, in haloforge's column or in Spider's `db_id`."""
    return bool(row.get("db_id") or row.get("database"))


def prompt_for(database: str, question: str, settings: SqlSettings) -> str:
    """Returns the prompt that asks a new question about `database`. Raises InputError if the
    question is empty or the database cannot be read."""
    if not question.strip():
        raise InputError("the question is empty; expected a question about the database")
    # A SQL problem needs a reference, so it gets a placeholder.
    row = {"prompt": question, "database": database, "reference": "SELECT 1"}
    problem = with_answer_instructions(problem_in(row, database))
    return str(formatted_problems([problem], settings)[0].prompt)


def _format_problem(problem: Problem, settings: SqlSettings) -> Problem:
    """Applies `settings` to the last question and the reference of one problem."""
    changed: dict[str, Any] = {}
    with _reading(str(problem.database), f"problem '{problem.problem_id}'") as source:
        if problem.prompt:
            changed["prompt"] = _format_prompt(problem.prompt, source, settings)
        elif problem.messages:
            *before, last = problem.messages
            prompt = _format_prompt(last["content"], source, settings)
            changed["messages"] = [*before, {**last, "content": prompt}]
        if settings.normalize_references and (query := problem.reference.get("sql")):
            changed["reference"] = {"sql": _normalized(query, source)}
    return problem.model_copy(update=changed)


def _format_prompt(prompt: str, source: Source, settings: SqlSettings) -> str:
    """Rewrites the schema in a prompt, and adds the hints that `settings` ask for. A prompt that
    shows the schema in a custom form is returned unchanged."""
    if settings.schema_format == "create" or not (shown := SHOWN_SCHEMA.match(prompt)):
        return prompt
    rest = prompt[shown.end() :]
    if settings.schema_format == "none":
        return rest
    question = without_note(rest)  # This removes the final request for a `sql` code block.
    # Schema linking guesses from the question's words which tables and columns the query needs.
    likely = linked(source, question) if settings.schema_linking else Linked({}, [])
    lines = [f"Question: {question}", *likely.lines()]
    if values := mentioned_values(source, question, settings.matched_values, likely.joins):
        lines.append(f"Values: {', '.join(values)}")
    parts = (
        # The request for a query comes first, so that its tokens are a prefix that all prompts
        # share.
        rest.removeprefix(question).strip(),
        f"The SQLite database has these tables:\n{compact_schema(source, settings.example_values)}",
        "\n".join(lines),
    )
    return "\n\n".join(filter(None, parts))


def _normalized(query: str, source: Source) -> str:
    """Returns the query in one fixed style: lower case, with table names in place of aliases."""
    # This import is deferred because sqlglot is slow to import.
    from haloforge.tasks.sql.normalizing import normalized

    return normalized(query.strip(), source)


@contextmanager
def _reading(database: str, place: str) -> Iterator[Source]:
    """Yields the source from which SQLite opens a database, which is a SQL script or a file. Turns
    SQLite's errors into an InputError that names `place`."""
    try:
        if is_script(database):
            yield Source(":memory:", database)
        else:
            yield Source(address_of(local_snapshot(str(database_snapshot(database))) / FILE))
    except sqlite3.Error as error:
        raise InputError(
            f"field 'database': the database's schema cannot be loaded ({error}), and the "
            "sql.* settings need it to write the prompt; correct the schema, or remove those "
            "settings",
            place=place,
        ) from None
