"""Converts a row of a user's file to a problem or a conversation. The row's fields decide which
form it has.

- `Adapted` holds both readings of a row, `problem` and `conversation`. A reading that the row does
  not give is a `LeftOut` with the reason.
- `answered` is true if the caller wants the conversation, and false if it wants the problem.
- A "pair" is a row with a question in `prompt` and its `answer`. `to_native_format` renames a row's
  columns so that it is a pair, or has its turns in `messages`.
- `with_known_columns` renames the columns of popular data sets, such as NeMo Gym's.
- `place` says where a row is, such as `data.jsonl, line 7`. A `Row` is a dict with a `place`.
- `COLUMNS` has the names that other data sets give to columns of tests, such as `test_cases`.
"""

from contextlib import suppress
from dataclasses import replace
from typing import Any

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.schema import Message, Problem, asked_turns, digest
from haloforge.tasks.attachments import AMBIGUOUS_COLUMNS, foreign_columns, with_query_as_reference
from haloforge.tasks.columns import (
    FALLBACK_ID_COLUMN,
    VERL_REWARD_COLUMNS,
    may_hold_tests,
    refuse_misspelt,
)
from haloforge.tasks.conversations import (
    as_pair,
    is_pair,
    to_native_format,
    turns_column,
    unread_columns,
    with_input,
)
from haloforge.tasks.demonstrations import conversation, is_blank, reference_conversations
from haloforge.tasks.forms import appended, swe_bench, text_to_sql
from haloforge.tasks.forms.adapter import Adapted, LeftOut, no_problem
from haloforge.tasks.forms.answers import (
    InstructionOptions,
    adapt_instruction,
    conversation_of,
    labels,
)
from haloforge.tasks.forms.cases import COLUMNS, NAME_COLUMNS
from haloforge.tasks.forms.problem import problem_with_tested_names, prompt_fields, without_empty
from haloforge.tasks.forms.row_tests import (
    TEST_COLUMNS,
    require_tests_read,
    unread_tests_error,
    with_tests_found,
    with_tests_gathered,
)
from haloforge.tasks.forms.verl import SHAPES
from haloforge.tasks.language_request import (
    DEFAULT_LANGUAGE,
    with_answer_instructions,
    with_default_language,
)
from haloforge.tasks.layouts import with_known_columns
from haloforge.tasks.parsing import (
    BrokenCodeError,
    NoPromptError,
    is_answered,
    parse_native_problem,
    parse_problem,
)
from haloforge.tasks.tools import TOOL, uses_tools

OTHER_FIELDS = {*Problem.model_fields} - {"prompt", "messages", "prefix"}
"""The fields of a problem other than its question."""
_QUESTION_FIELDS = {"prompt", "messages", "prefix"}
_PROBLEM_COLUMNS = {*Problem.model_fields, *COLUMNS, *NAME_COLUMNS, "text"}
"""The columns that are read from a problem's row: its fields, other known columns of tests, and
ChatML in `text`."""
_VERL_COLUMNS = {name for shape in SHAPES for name in shape.required | shape.optional}
"""The columns that a row in the format of the verl trainer may have."""


def is_public(row: dict[str, Any]) -> bool:
    """Returns whether the row has the format of a public benchmark whose files are read directly,
    such as Spider, MultiPL-E or SWE-bench."""
    forms = text_to_sql.is_text_to_sql, appended.has_appended_tests, swe_bench.is_swe_task
    return any(has_form(row) for has_form in forms)


def problem_in(row: dict[str, Any], place: str, ignored: set[str] | None = None) -> Problem:
    """Returns the problem in a row of any form, and adds the columns that are not read to
    `ignored`. Raises InputError if the row has no valid problem."""
    ignored = set() if ignored is None else ignored
    row = with_query_as_reference(row)  # A SQL row may have its reference in a column like `sql`.
    row = with_tests_found(with_known_columns(row))
    # Most rows use haloforge's field names, and need no conversion.
    try:
        problem = parse_native_problem(row, place)
    except BrokenCodeError:  # The row's tests do not parse, which no conversion can change.
        raise
    except InputError:
        pass
    else:
        if not problem.has_tests:
            require_tests_read(row, place)
        # Foreign columns are named like a field of a problem, but do not apply to this problem.
        ignored |= (row.keys() - _PROBLEM_COLUMNS - {"system_prompt"}) | foreign_columns(row)
        return problem
    adapted = adapt_user_row(Row(row, place), language=None, answered=False)
    if isinstance(adapted.problem, LeftOut):
        if isinstance(adapted.conversation, LeftOut):
            converted = to_native_format(row, place)
            # A pair whose question or answer is empty still gives a problem, with only a prompt.
            if is_pair(converted):
                return parse_problem({"prompt": converted["prompt"] or ""}, place)
        raise InputError(f"{adapted.problem.reason}", place=place)
    ignored |= adapted.ignored
    return parse_problem(adapted.problem, place)


def conversation_in(
    row: dict[str, Any], place: str, language: str | None, ignored: set[str]
) -> list[Message] | LeftOut:
    """Returns the conversation to train on in a row of any form, or the reason why the row has
    none. Adds the columns that are not read to `ignored`. Raises InputError for an invalid row."""
    try:
        turns = conversation(row, place)
    except InputError:
        adapted = adapt_user_row(Row(row, place), language, answered=True)
        ignored |= adapted.ignored
        return adapted.conversation
    ignored |= unread_columns(with_known_columns(row))
    if not any(turn["content"].strip() for turn in turns if turn["role"] == "user"):
        return LeftOut("its question is empty")
    return LeftOut("its last answer is empty") if is_blank(turns[-1]) else turns


def problem_fields(row: Row) -> Row:
    """Returns the columns that make up the problem in a row without an answer. Raises InputError if
    a field is misspelt, or if the row's only tests would be dropped."""
    known_columns = set(_PROBLEM_COLUMNS)
    if row.keys() & VERL_REWARD_COLUMNS:
        known_columns |= _VERL_COLUMNS
    if not row.keys() & _QUESTION_FIELDS:
        known_columns |= {"question", "problem"}
    fields = {name: value for name, value in row.items() if name in known_columns}
    if FALLBACK_ID_COLUMN in row and "problem_id" not in row:
        fields["problem_id"] = row[FALLBACK_ID_COLUMN]
    unknown = [name for name in row if name not in known_columns]
    if not unknown:
        return Row(fields, row.place)
    has_tests = bool(fields.keys() & {"tests", "test_code", *COLUMNS, *VERL_REWARD_COLUMNS})
    if not has_tests and {"input", "output"} <= row.keys():
        raise InputError(
            "the fields 'input' and 'output' are ambiguous; if they are a test, "
            "rename them to 'inputs' and 'outputs'; if 'output' is the answer to train on, run "
            "`halo-forge data prepare` with `--map answer=output --map prompt=QUESTION_COLUMN`, "
            "and add `--map input=input` to append 'input' to the question",
            place=row.place,
        )
    # An unknown column is an error if it resembles a field's name, or seems to hold the only tests.
    values = {name: row[name] for name in unknown}
    refuse_misspelt(values, Problem.model_fields.keys() - AMBIGUOUS_COLUMNS, row.place)
    if has_tests:
        return Row(fields, row.place)
    if column := next((name for name in unknown if may_hold_tests(name) and row[name]), None):
        raise unread_tests_error(column, row.place)
    return Row(fields, row.place)


def adapt_user_row(row: Row, language: str | None, answered: bool) -> Adapted:
    """Converts a row of a user's file to a problem and a conversation.

    Apart from the formats of public benchmarks, the row may be one of these:

    - A conversation, possibly with fields of a problem.
    - A problem. It gets `language` if it names none, and its reference becomes the answer.
    - An instruction and its answer.

    If `answered` is true, conversations without an answer are left out. Raises InputError for an
    invalid row.
    """
    if text_to_sql.is_text_to_sql(row):
        return text_to_sql.adapt(row, text_to_sql.DatabaseOptions())
    if appended.has_appended_tests(row):
        return appended.adapt(row)
    if swe_bench.is_swe_task(row):
        return swe_bench.adapt(row)
    row = Row(with_known_columns(with_query_as_reference(row)), row.place)
    if answered:
        return _adapt_for_sft(row, language)
    row = Row(with_tests_in_place(row, row.place), row.place)
    converted = Row(to_native_format(row, row.place), row.place)
    adapted = _adapt_converted(converted, language, wants_conversation=False)
    # A problem's fields name a judge only if it has tests.
    if isinstance(adapted.problem, dict) and "judge" not in adapted.problem:
        require_tests_read(row, row.place)
    return _with_unread_columns(adapted, row)


def with_tests_in_place(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Prepares a row to be read as a problem. Its tests move to a column that `to_native_format`
    keeps, even if the row also has a question and an answer."""
    row = with_tests_found(with_known_columns(row))
    is_conversation = turns_column(row) is not None or "text" in row
    has_tests = any(row.get(name) for name in TEST_COLUMNS & COLUMNS)
    if is_conversation or not has_tests:
        return row
    row = with_tests_gathered(without_empty(row))
    question = next((name for name in ("instruction", "query") if name in row), None)
    if question and row.keys().isdisjoint((*_QUESTION_FIELDS, "question", "problem")):
        others = {name: row[name] for name in row if name not in (question, "input")}
        return {**others, "prompt": with_input(row, question, place)}
    return row


def _adapt_for_sft(row: Row, language: str | None) -> Adapted:
    """Converts a row whose conversation is wanted. A problem without a reference, or one that is
    invalid, may still have an answer in a column such as `solution`."""
    try:
        converted = Row(to_native_format(row, row.place), row.place)
        if not is_pair(converted):
            converted = Row(with_tests_found(converted), row.place)
        adapted = _adapt_converted(converted, language, wants_conversation=True)
    except InputError:
        has_columns_of_problem = not row.keys().isdisjoint(("starter_code", *COLUMNS))
        pair = _adapt_as_pair(row, language) if has_columns_of_problem else None
        if pair is None:
            raise
        return pair
    lacks_reference = adapted.conversation == _no_reference(adapted, language)
    pair = _adapt_as_pair(row, language) if lacks_reference else None
    return pair or _with_unread_columns(adapted, Row(with_tests_found(row), row.place))


def _adapt_as_pair(row: Row, language: str | None) -> Adapted | None:
    """Converts only the question and the answer of a row. Returns None if it has no such pair."""
    with suppress(InputError):
        pair = as_pair({name: row[name] for name in row if name not in COLUMNS}, row.place)
        if is_pair(pair):
            adapted = _adapt_converted(Row(pair, row.place), language, wants_conversation=True)
            return replace(adapted, ignored=frozenset(unread_columns(row)))
    return None


def _with_unread_columns(adapted: Adapted, row: Row) -> Adapted:
    """Adds the columns of `row` that nothing has read to `adapted.ignored`."""
    unread = unread_columns(row) - _PROBLEM_COLUMNS - _VERL_COLUMNS
    return replace(adapted, ignored=adapted.ignored | unread | foreign_columns(row))


def _no_reference(adapted: Adapted, language: str | None) -> LeftOut:
    """Returns the reason why a problem without a reference gives no conversation."""
    problem_language = (
        adapted.problem.get("language") if isinstance(adapted.problem, dict) else None
    )
    wanted_language = problem_language or language or DEFAULT_LANGUAGE
    return LeftOut(f"it has neither an answer nor a reference solution in {wanted_language}")


def _adapt_converted(converted: Row, language: str | None, wants_conversation: bool) -> Adapted:
    """Converts a row whose conversation, if it has one, already has haloforge's format."""
    row = Row(without_empty(converted), converted.place)
    # Removing empty columns can make a row a pair, or make it stop being one.
    if is_pair(converted) or is_pair(row):
        instruction = adapt_instruction(row, InstructionOptions(language=language))
        if wants_conversation or isinstance(instruction.conversation, LeftOut):
            return instruction
        # The caller wants a problem, so the pair continues below as a conversation. `names` has its
        # metadata, such as the id and the license.
        row = Row({**instruction.names, "messages": instruction.conversation}, row.place)
    roles = {turn["role"] for turn in row.get("messages", [])}
    if not wants_conversation and uses_tools(row.get("messages", [])):
        return no_problem("it has tool calls or tool results")
    # A final user turn is either the question of a problem, or a remark after the conversation's
    # last answer. In the second case, it is cut off.
    ends_at_last_answer = wants_conversation and "assistant" in roles and "reference" not in row
    has_answer = TOOL in roles or ends_at_last_answer or is_answered(row.get("messages"))
    may_be_chatml = wants_conversation and "text" in row
    if has_answer or may_be_chatml:
        return _adapt_conversation(row, language, wants_conversation)
    return _adapt_problem(row, language)


def _adapt_conversation(row: Row, language: str | None, wants_conversation: bool) -> Adapted:
    """Converts a row with a conversation. The turns before its last answer are the prompt."""
    # The system prompt is left out here, because the problem keeps it in a separate field.
    without_system = Row({name: row[name] for name in row if name != "system"}, row.place)
    dialogue = conversation_of(without_system)
    if isinstance(dialogue, LeftOut) and wants_conversation:
        return Adapted(dialogue, dialogue)
    turns = row["messages"] if isinstance(dialogue, LeftOut) else dialogue
    question = prompt_fields(turns[:-1])
    try:
        problem = _problem_of_conversation(row, question, language, reads_test_columns=True)
    except InputError:
        if not wants_conversation:
            raise
        # The answer can be trained on even if the columns with its tests are invalid.
        problem = _problem_of_conversation(row, question, language, reads_test_columns=False)
    if not isinstance(dialogue, LeftOut):
        # Put the problem's system prompt back into the conversation.
        dialogue = asked_turns(dialogue, None, problem.system)
    return Adapted(problem.model_dump(exclude_defaults=True), dialogue)


def _adapt_problem(row: Row, language: str | None) -> Adapted:
    """Converts a row without an answer. The problem's reference answers the conversation."""
    fields = problem_fields(row)
    ignored = frozenset(row.keys() - fields.keys() - {FALLBACK_ID_COLUMN})
    try:
        problem = with_default_language(problem_with_tested_names(fields, row.place), language)
    except NoPromptError as error:
        raise InputError(
            f"{error}; rename the question's column to 'prompt', or convert the file with "
            "`halo-forge data prepare --map prompt=COLUMN`"
        ) from None
    adapted = Adapted(problem.model_dump(exclude_defaults=True), LeftOut(""), ignored=ignored)
    written_in = problem.language or language or DEFAULT_LANGUAGE
    # The conversation gets the same prompt that the problem has in sampling. A problem with a
    # `prefix` is code for a base model to continue, so it gives no conversation.
    if not problem.prefix:
        conversations = reference_conversations([with_answer_instructions(problem)], written_in)
        if conversations:
            return replace(adapted, conversation=conversations[0])
    return replace(adapted, conversation=_no_reference(adapted, language))


def _problem_of_conversation(
    row: Row, question: dict[str, Any], language: str | None, reads_test_columns: bool
) -> Problem:
    """Returns the problem of a row that has an answer. With `reads_test_columns`, tests in columns
    such as `test_cases` are read too."""
    metadata = beside_answer(row, tested=reads_test_columns)
    # Converting these tests may add text to the prompt. The id is computed first, so that it equals
    # the id of the SFT row.
    if metadata.keys() & COLUMNS:
        problem_id = digest(question.get("prompt"), question.get("messages"))
        metadata = {"problem_id": problem_id, **metadata}
    default_language = {"language": language} if language else {}
    return problem_with_tested_names({**default_language, **metadata, **question}, row.place)


def beside_answer(row: Row, tested: bool) -> dict[str, Any]:
    """Returns the problem's fields in a row that has an answer, except for the question.

    If `tested` is true, columns with tests under other known names are included, and a column that
    seems to hold tests under an unknown name raises InputError.
    """
    known = OTHER_FIELDS - {"language", "tags"}  # `labels` reads the language and tags below.
    # Starter code and references that are bare code, and not a JSON mapping by language, are read
    # only together with the tests.
    if not tested:
        for field in ("starter_code", "reference"):
            is_bare_code = isinstance(row.get(field), str) and not row[field].startswith("{")
            if is_bare_code:
                known.discard(field)
    elif row.keys() & {"tests", "test_code"}:
        known |= {*NAME_COLUMNS}
    else:
        known |= {*COLUMNS, *NAME_COLUMNS}
        filled = (name for name in row if isinstance(row[name], str | list | dict) and row[name])
        unread_tests = next(filter(may_hold_tests, filled), None)
        if unread_tests and not row.keys() & COLUMNS:
            raise unread_tests_error(unread_tests, row.place)
    return {name: row[name] for name in row if name in known} | labels(row)
