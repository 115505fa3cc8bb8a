"""Reads the data for supervised fine-tuning: conversations that end with the answer to train on."""

from array import array
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, cast

from haloforge.errors import InputError
from haloforge.files.jsonl import View
from haloforge.files.stored import rows_in
from haloforge.files.versions import FileVersion
from haloforge.schema import Message, asked_turns, digest
from haloforge.store.storage import local_path
from haloforge.tasks import format_5, format_6
from haloforge.tasks.conversations import turns_column, without_beside
from haloforge.tasks.demonstrations import (
    conversation,
    reference_conversations,
)
from haloforge.tasks.format_4 import conversation_of_format_4
from haloforge.tasks.forms.adapter import LeftOut
from haloforge.tasks.forms.native import conversation_in
from haloforge.tasks.hermes import as_tags
from haloforge.tasks.keys import question_digest, task_digest
from haloforge.tasks.language_request import DEFAULT_LANGUAGE, without_note
from haloforge.tasks.placeholders import PLACEHOLDER_REASON, has_placeholder_question
from haloforge.tasks.problems import BUNDLED, fixed_subset, read_problems
from haloforge.tasks.reading_report import Notes, with_progress
from haloforge.tasks.sql.formatting import formatted_conversation, names_database
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.tools import TOOLS, TRAJECTORY, asked_part, uses_tools, without
from haloforge.verify.sql.databases import DATABASE_FILES

_CACHED_ROWS = 2**14


@format_5.with_fallback
def read_sft(
    source: str | None,
    language: str | None = None,
    system: str | None = None,
    difficulty: Collection[str] = (),
    limit: int | None = None,
    beside: bool = True,
    keep_empty: bool = False,
    format_3: bool = False,
    sql: SqlSettings = DEFAULT_SQL_SETTINGS,
    format_4: bool = False,
) -> Sequence[list[Message]]:
    """Returns the conversations in `source`, each of which ends with an assistant's turn.

    `source` is a file of rows, or a bundled set such as `starter`, whose references are the
    answers. None gives an empty list. A file is read lazily, so it may be larger than memory. Rows
    without a question or an answer are left out and reported. Raises an InputError that names the
    file, the line and the field of a fault.

    As in sampling, a conversation without a system prompt gets `system`. `difficulty` selects
    problems of a bundled set, and `limit` selects a fixed subset of the conversations. `sql` says
    how a prompt shows the database of a text-to-SQL row.

    Four arguments reproduce how earlier releases read a file, so that their runs can resume with
    the same data. A "stored format" is a version of a run's files on disk.

    - `beside=False` ignores system prompts and reasoning in separate fields, as the first release
      did.
    - `keep_empty` keeps rows with an empty turn, as the first two releases did.
    - `format_3` (stored format 3) leaves out conversations with tool calls. It also omits the notes
      that are appended to questions, on how to write SQL and on the limits of Mono's C# compiler.
    - `format_4` (stored format 4) converts tool calls with the older rules of that format.

    Each of them implies `format_5.reading()`, which reads a file as release 0.5.0 did.
    """
    if source is None:
        return []
    if source in BUNDLED and not Path(source).exists():
        language = language or DEFAULT_LANGUAGE
        problems = read_problems(source, language, difficulty=difficulty)
        solved = [problem for problem in problems if language in problem.reference]
        subset = fixed_subset(solved, limit, lambda problem: problem.problem_id)
        # Here and below, `asked_turns` adds the system prompt to a conversation that has none.
        return [asked_turns(row, None, system) for row in reference_conversations(subset, language)]
    is_older_format = format_4 or format_3 or keep_empty or not beside
    rows = _conversations(
        source,
        FileVersion.of(local_path(source)),
        database_revision=DATABASE_FILES.revision(),
        language=language,
        beside=beside,
        keep_empty=keep_empty,
        format_3=format_3,
        format_4=format_4 or format_3,
        is_format_5=is_older_format or format_5.is_active(),
        is_format_6=is_older_format or format_6.is_active(),
        sql=sql,
    )
    if limit is not None:
        return [asked_turns(row, None, system) for row in fixed_subset(rows, limit, str)]
    return View(rows, lambda index: asked_turns(rows[index], None, system))


# The result is cached because the checks before a run read the same two files as the run's SFT
# stage.
@lru_cache(maxsize=2)
def _conversations(
    source: str,
    file: FileVersion,
    *,
    database_revision: int,
    language: str | None,
    beside: bool,
    keep_empty: bool,
    format_3: bool,
    format_4: bool,
    is_format_5: bool,
    is_format_6: bool,
    sql: SqlSettings,
) -> Sequence[list[Message]]:
    """Checks every row of the file, and returns a lazy view of the usable conversations.
    `database_revision` only serves as a part of the cache's key. `read_sft` describes the other
    arguments."""
    file_rows = rows_in(file.path)
    notes = Notes(source)
    usable_indices = array("q")

    # Rows are read lazily, so the rules for reading them are selected anew for each row.
    @format_5.reading(is_format_5)
    @format_6.reading(is_format_6)
    def read(index: int) -> list[Message] | LeftOut:
        """Returns the conversation in one row, or the reason why the row is left out."""
        row = file_rows[index]
        place = file_rows.place(index)
        if keep_empty or not beside:
            return _as_in_first_releases(row if beside else without_beside(row), place)
        turns = conversation_in(row, place, language, notes.ignored)
        if format_4 and not row.get("reference") and (column := turns_column(row)):
            turns = conversation_of_format_4(row, column, place)
        if isinstance(turns, LeftOut):
            return turns
        if has_placeholder_question(turns):
            return LeftOut(PLACEHOLDER_REASON)
        turns = formatted_conversation(turns, row, place, sql)
        return _as_in_format_3(turns) if format_3 else turns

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


def _as_in_first_releases(row: dict[str, Any], place: str) -> list[Message]:
    """Returns a row's conversation as the first two releases read it. They ignored the fields that
    list tools and mark agent trajectories."""
    return without(conversation(row, place), TOOLS, TRAJECTORY)


def _as_in_format_3(turns: list[Message]) -> list[Message] | LeftOut:
    """Returns a conversation as stored format 3 had it: without tools, and without the notes that
    are appended to questions."""
    if uses_tools(turns):
        return LeftOut("it has tool calls or tool results")
    turns = without(turns, TOOLS, TRAJECTORY)
    return [{**turn, "content": without_note(turn["content"])} for turn in turns]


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
    if source is None or (source in BUNDLED and not Path(source).exists()):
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
