"""Reads the data for supervised fine-tuning: conversations that end with the answer to train on."""

import json
from array import array
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, cast

from haloforge.errors import InputError
from haloforge.files.jsonl import View
from haloforge.files.stored import rows_in
from haloforge.files.versions import FileVersion
from haloforge.schema import Message, asked_turns, digest
from haloforge.store.run import identity_of
from haloforge.store.storage import local_path
from haloforge.tasks.demonstrations import (
    reference_conversations,
)
from haloforge.tasks.forms.adapter import LeftOut
from haloforge.tasks.forms.native import conversation_in
from haloforge.tasks.hermes import as_tags
from haloforge.tasks.keys import question_digest, task_digest
from haloforge.tasks.language_request import DEFAULT_LANGUAGE
from haloforge.tasks.placeholders import PLACEHOLDER_REASON, has_placeholder_question
from haloforge.tasks.problems import BUILT_IN_SETS, fixed_subset, read_problems
from haloforge.tasks.reading_report import Notes, with_progress
from haloforge.tasks.readings import Reading
from haloforge.tasks.sql.formatting import formatted_conversation, names_database
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.tools import asked_part
from haloforge.verify.sql.databases import DATABASE_FILES

if TYPE_CHECKING:
    from haloforge.config import Settings

_CACHED_ROWS = 2**14


def read_sft(
    source: str | None,
    language: str | None = None,
    system: str | None = None,
    difficulty: Collection[str] = (),
    limit: int | None = None,
    sql: SqlSettings = DEFAULT_SQL_SETTINGS,
    runs: Sequence[Path] = (),
) -> Sequence[list[Message]]:
    """Returns the conversations in `source`, each of which ends with an assistant's turn.

    `source` is a file of rows, or a bundled set such as `starter`, whose references are the
    answers. None gives an empty list. A file is read lazily, so it may be larger than memory. Rows
    without a question or an answer are left out and reported. Raises an InputError that names the
    file, the line and the field of a fault.

    As in sampling, a conversation without a system prompt gets `system`. `difficulty` selects
    problems of a bundled set, and `limit` selects a fixed subset of the conversations. `sql` says
    how a prompt shows the database of a text-to-SQL row. `runs` are the folders of resumed runs,
    which get the conversations that they read.
    """
    if source is None:
        return []
    if source in BUILT_IN_SETS and not Path(source).exists():
        language = language or DEFAULT_LANGUAGE
        problems = read_problems(source, language, difficulty=difficulty)
        solved = [problem for problem in problems if language in problem.reference]
        subset = fixed_subset(solved, limit, lambda problem: problem.problem_id)
        # Here and below, `asked_turns` adds the system prompt to a conversation that has none.
        return [asked_turns(row, None, system) for row in reference_conversations(subset, language)]
    if stored := _reading(source, language, sql, runs).by_other_version():
        lines = rows_in(stored)
        rows: Sequence[list[Message]] = View(lines, lambda index: lines[index]["messages"])
    else:
        rows = _conversations(source, language, sql)
    if limit is not None:
        return [asked_turns(row, None, system) for row in fixed_subset(rows, limit, str)]
    return View(rows, lambda index: asked_turns(rows[index], None, system))


def store_conversations(run: Path, source: str, settings: "Settings") -> None:
    """Stores the conversations in the file `source` with the run in the folder `run`."""
    reading = _reading(source, settings.language, settings.sql, settings.resumes)
    if Path(source).is_file() and not reading.by_other_version():
        rows = _conversations(source, settings.language, settings.sql)
        reading.store(run, (json.dumps({"messages": turns}) for turns in rows))


def _reading(source: str, language: str | None, sql: SqlSettings, runs: Sequence[Path]) -> Reading:
    return Reading(source, ("sft", language, identity_of(sql)), runs)


def _conversations(source: str, language: str | None, sql: SqlSettings) -> Sequence[list[Message]]:
    version = FileVersion.of(local_path(source))
    return _read(source, language, sql, version, DATABASE_FILES.revision())


# The result is cached because the checks before a run read the same two files as the run's SFT
# stage.
@lru_cache(maxsize=2)
def _read(
    source: str, language: str | None, sql: SqlSettings, file: FileVersion, database_revision: int
) -> Sequence[list[Message]]:
    """Checks every row of the file, and returns a lazy view of the usable conversations.
    `database_revision` only serves as a part of the cache's key."""
    file_rows = rows_in(file.path)
    notes = Notes(source)
    usable_indices = array("q")

    def read(index: int) -> list[Message] | LeftOut:
        """Returns the conversation in one row, or the reason why the row is left out."""
        row = file_rows[index]
        place = file_rows.place(index)
        turns = conversation_in(row, place, language, notes.ignored)
        if isinstance(turns, LeftOut):
            return turns
        if has_placeholder_question(turns):
            return LeftOut(PLACEHOLDER_REASON)
        return formatted_conversation(turns, row, place, sql)

    # Rows with a database are slow to convert, and a run reads each row several times.
    if len(file_rows) and names_database(file_rows[0]):
        read = lru_cache(_CACHED_ROWS)(read)
    for index in with_progress(range(len(file_rows)), f"reading {source}", len(file_rows)):
        result = read(index)
        if isinstance(result, LeftOut):
            notes.leave_out(file_rows.place(index), result.reason)
        else:
            usable_indices.append(index)
    notes.tell(len(usable_indices))
    return View(usable_indices, lambda index: cast(list[Message], read(usable_indices[index])))


def to_chatml(messages: Iterable[Message]) -> str:
    """Returns a conversation as one ChatML text. Tools and their calls are written in the tags of
    the Hermes format, such as `<tool_call>`."""
    return "\n".join(
        f"<|im_start|>{m['role']}\n{m['content']}<|im_end|>" for m in as_tags([*messages])
    )


def hold_out(
    rows: Sequence[list[Message]], share: float, seed: int
) -> tuple[Sequence[list[Message]], Sequence[list[Message]]]:
    """Splits `rows` into a training set and a validation set. The validation set gets about `share`
    of the prompts, and at least one prompt.

    Rows with the same prompt stay together. The split depends only on the prompts and `seed`.
    Raises InputError if all rows have the same prompt.
    """
    prompts = [digest(asked_part(row[:-1])) for row in rows]
    order = sorted(set(prompts), key=lambda prompt: digest(seed, prompt))
    if len(order) < 2:
        raise InputError(
            "sft.validation: all conversations have the same prompt, so none can be held out; "
            "remove the setting, or set it to a file"
        )
    # Each of the two sets gets at least one prompt.
    num_held_out = min(max(1, round(share * len(order))), len(order) - 1)
    held_out = set(order[:num_held_out])
    trained = array("q", (n for n, prompt in enumerate(prompts) if prompt not in held_out))
    validated = array("q", (n for n, prompt in enumerate(prompts) if prompt in held_out))
    return (
        View(trained, lambda index: rows[trained[index]]),
        View(validated, lambda index: rows[validated[index]]),
    )


def digests_of(
    rows: Iterable[list[Message]], source: str | None, language: str | None
) -> Iterator[int]:
    """Yields the digests of the questions in `rows`, which were read from `source`, and those of
    the public tasks among them (`task_digest`)."""
    questions = {question_digest(row[:-1]) for row in rows}  # The last turn is the answer.
    yield from questions
    if source is None or (source in BUILT_IN_SETS and not Path(source).exists()):
        return
    # A conversation has no id, so the ids are looked up in the file.
    file_rows = rows_in(local_path(source))
    for index in range(len(file_rows)):
        row = file_rows[index]
        task = task_digest(row.get("problem_id") or row.get("task_id"))
        if task is None:
            continue
        with suppress(InputError):  # A resumed run may have a row that today's rules refuse.
            turns = conversation_in(row, file_rows.place(index), language, set())
            if not isinstance(turns, LeftOut) and question_digest(turns[:-1]) in questions:
                yield task


def common_system(rows: Iterable[list[Message]]) -> str | None:
    """Returns the system prompt that all conversations share, or None if they differ or have
    none."""
    systems = {row[0]["content"] if row[0]["role"] == "system" else None for row in rows}
    return systems.pop() if len(systems) == 1 else None
