"""Converts each row of a data set to the line that `data prepare` writes for it. This code runs in
Ray's workers.

Depending on the `Purpose`, a line holds a problem, or a conversation for supervised
fine-tuning (SFT).
"""

import json
from dataclasses import dataclass
from typing import Any, Literal

import pyarrow as pa

from haloforge.data.adapters import Adapted, LeftOut
from haloforge.data.sources import Source
from haloforge.errors import InputError
from haloforge.files.jsonl import json_object
from haloforge.files.rows import Row
from haloforge.schema import PATCH_FIELDS, PROJECT_FIELDS, Message, asked_turns
from haloforge.tasks.chat import MARKS, render, tokenizer_in
from haloforge.tasks.columns import may_hold_tests
from haloforge.tasks.conversations import with_input
from haloforge.tasks.forms.adapter import no_problem
from haloforge.tasks.forms.native import adapt_user_row
from haloforge.tasks.forms.problem import prompt_fields
from haloforge.tasks.forms.row_tests import require_tests_read, unread_tests_error
from haloforge.tasks.keys import digest64, encodable, turns_digest
from haloforge.tasks.parsing import LONE_SURROGATE, parse_problem
from haloforge.tasks.placeholders import PLACEHOLDER_REASON, has_placeholder_question
from haloforge.tasks.sft import to_chatml

Purpose = Literal["sft", "problems"]
# An SFT row does not repeat these fields of its problem, because its conversation replaces them.
_CONVERSATION_FIELDS = {
    "prompt",
    "messages",
    "prefix",
    "system",
    "stop",
    "answer_start",
    "reference",
}
# These fields define a problem's tests. The SFT row of a very large problem omits them.
_TEST_FIELDS = {
    "judge",
    "tests",
    "num_public_tests",
    "test_code",
    "entry_point",
    "checker",
    "comparison",
    "float_tolerance",
    "database",
    "expected_rows",
    "signature",
    *PROJECT_FIELDS,
    *PATCH_FIELDS,
}
MAX_COPIED_PROBLEM_CHARACTERS = 2**16
"""The maximum size of a problem, in characters, for its tests to be copied into an SFT row. Some
problems have megabytes of tests, which would be repeated for each of their many answers."""

LINES = pa.schema(
    [
        *((name, pa.string()) for name in ("row", "problem", "left_out", "fault", "ignored")),
        *((name, pa.uint64()) for name in ("prompt", "group", "name", "language", "read")),
        *((name, pa.bool_()) for name in ("untested", "stops")),
    ]
)
"""The schema of converted rows, which `write` returns.

- `row` is the line for the output file.
- `problem` is the line for a file of problems, if that differs from `row`.
- `left_out` is the reason why the row gives no line.
- `fault` is the error message for an invalid row, with its location and field.
- `ignored` lists the row's unknown columns, as JSON.
- `prompt`, `group`, `name` (the problem's id), `language` and `read` (the whole input row) are
  digests. `group` names related problems, which must stay in the same split.
- `untested` marks a problem without tests, whose programs are only compiled.
- `stops` marks a fault that stops the command, as any fault in a user's files does.
"""


@dataclass(frozen=True)
class Writing:
    """The settings for converting the rows of a source to lines."""

    source: Source
    purpose: Purpose
    language: str | None = None
    template: str | None = None
    """The folder of a tokenizer whose chat template formats conversations. The default is
    ChatML."""


def write(rows: pa.Table, writing: Writing) -> pa.Table:
    """Converts a table of input rows to a table with the schema LINES, in the same order. The input
    has each row's JSON text in the column `row`, and its location in `place`."""
    pairs = zip(rows["place"].to_pylist(), rows["row"].to_pylist(), strict=True)
    return pa.Table.from_pylist([line_of(*pair, writing) for pair in pairs], schema=LINES)


def line_of(place: str, text: str, writing: Writing) -> dict[str, Any]:
    """Converts the JSON `text` of one input row to a record with the schema LINES. `place` is the
    row's location, such as "a.jsonl, line 3"."""
    record: dict[str, Any] = {"read": digest64(text)}
    try:
        row = json_object(text, place)
    except InputError as error:
        # Invalid JSON means that the file is broken, so it stops the command for any data set.
        return {**record, "left_out": "not JSON", "fault": encodable(error), "stops": True}
    try:
        adapted = _adapted(row, place, writing)
        output = _output_record(adapted, place, writing)
    except InputError as error:
        fault = encodable(error)  # The message may quote invalid Unicode from the row.
        reason = encodable(error.about(place))
        return {**record, "left_out": reason, "fault": fault, "stops": writing.source.strict}
    if adapted.ignored:
        record["ignored"] = json.dumps(sorted(adapted.ignored))
    if isinstance(output, dict):
        return record | output
    return record | {"left_out": encodable(output.reason)}


def _adapted(row: dict[str, Any], place: str, writing: Writing) -> Adapted:
    """Converts a row to a problem and a conversation. A row that says that it is not for training
    is left out, unless it is read from a test file or the user allows test data."""
    source = writing.source
    # A data set that is bundled with haloforge needs no more conversion than a user's own rows.
    if source.entry is None or source.bundled:
        return adapt_user_row(Row(row, place), writing.language, answered=writing.purpose == "sft")
    # This maps haloforge's field names to the data set's column names.
    columns = source.entry.fields
    is_alpaca = columns.get("prompt") == "instruction" and "input" not in columns.values()
    # In Alpaca's format, the instruction and the input together form the question.
    if is_alpaca and {"instruction", "input"} <= row.keys():
        row = {**row, "instruction": with_input(row, "instruction", place)}
    adapted = source.entry.adapt(row, place, writing.language, source.strict)
    is_untested = isinstance(adapted.problem, dict) and "judge" not in adapted.problem
    if is_untested and source.strict and writing.purpose == "problems":
        # The column `metadata` is copied without reading any tests inside it. It therefore counts
        # as unread here, so that such tests are reported instead of silently lost.
        read_by_name = {*source.entry.by_name.values()} - {"metadata"}
        _require_tests_mapped(row, {*columns.values(), *read_by_name}, place)
    split = source.entry.splits.get(adapted.split or "")
    if split is None or split.used_for == "train" or source.allow_test_data:
        return adapted
    if place.startswith(source.test_files):
        return adapted
    return no_problem(f"it belongs to the data set's split '{adapted.split}'")


def _require_tests_mapped(row: dict[str, Any], read_columns: set[str], place: str) -> None:
    """Raises InputError if a column that was not read seems to hold the tests of the row."""
    if row.get("judge") == "compile":
        return
    unread = {name: value for name, value in row.items() if name not in read_columns}
    for name, value in unread.items():
        is_label = isinstance(value, str) and value.isalnum()  # Such as "passed" or "12".
        if may_hold_tests(name) and value and isinstance(value, str | list | dict) and not is_label:
            raise unread_tests_error(name, place)
    require_tests_read(unread, place)


def _output_record(adapted: Adapted, place: str, writing: Writing) -> dict[str, Any] | LeftOut:
    """Returns the output line of a converted row together with its digests, as columns of LINES, or
    the reason why the row is left out."""
    content = adapted.conversation if writing.purpose == "sft" else adapted.problem
    if isinstance(content, LeftOut):
        return content
    fields = _with_origin(_problem_fields(adapted, place, writing), place, writing.source)
    problem_line = json.dumps(fields, ensure_ascii=False)
    is_sft_row = isinstance(content, list)
    if isinstance(content, list):
        conversation = content
        text = _chat_text(conversation, writing.template)
        if isinstance(text, LeftOut):
            return text
        line = sft_line(text, conversation, fields)
        question_turns = conversation[:-1]
        prompt_digest = turns_digest(question_turns)
    else:
        line = problem_line
        # The fields are read directly, because building a Problem with its many defaults would take
        # a quarter of the time spent on a row.
        question_turns = asked_turns(
            fields.get("messages"), fields.get("prompt"), fields.get("system")
        )
        prompt_digest = turns_digest(question_turns, fields.get("prefix"))
    try:
        line.encode()
    except UnicodeEncodeError:
        raise InputError(f"{LONE_SURROGATE}", place=place) from None
    if not any(turn["content"].strip() for turn in question_turns) and not fields.get("prefix"):
        raise InputError("field 'prompt' is empty; fill it in, or remove the row", place=place)
    if has_placeholder_question(question_turns):
        return LeftOut(PLACEHOLDER_REASON)
    return {
        "row": line,
        "problem": problem_line if is_sft_row else None,
        "prompt": prompt_digest,
        "group": digest64(fields["group"]),
        "name": digest64(fields["problem_id"]),
        "language": digest64(fields.get("language")),
        "untested": not is_sft_row and fields.get("judge", "compile") == "compile",
    }


def sft_line(text: str, messages: list[Message], problem: dict[str, Any]) -> str:
    """Returns the JSON line of an SFT row. It holds the conversation, both as text and as messages,
    and the problem's other fields. The tests of a very large problem are omitted."""
    is_large = len(json.dumps(problem, ensure_ascii=False)) > MAX_COPIED_PROBLEM_CHARACTERS
    omitted = _CONVERSATION_FIELDS | _TEST_FIELDS if is_large else _CONVERSATION_FIELDS
    other_fields = {name: value for name, value in problem.items() if name not in omitted}
    return json.dumps({"text": text, "messages": messages, **other_fields}, ensure_ascii=False)


def _problem_fields(adapted: Adapted, place: str, writing: Writing) -> dict[str, Any]:
    """Returns the fields of the row's problem. If the row has only a conversation, the problem is
    built from the conversation's question and has no tests."""
    if isinstance(adapted.problem, dict):
        return adapted.problem
    assert isinstance(adapted.conversation, list)
    languages = writing.source.entry.languages if writing.source.entry else []
    language = writing.language or (languages[0] if len(languages) == 1 else None)
    question = prompt_fields(adapted.conversation[:-1])
    problem = parse_problem({"language": language, **adapted.names, **question}, place)
    return problem.model_dump(exclude_defaults=True)


def _with_origin(fields: dict[str, Any], place: str, source: Source) -> dict[str, Any]:
    """Returns `fields` with a group, the row's origin, and its licence if that is known. If a
    user's row already names an earlier origin in `source`, that origin is kept in parentheses."""
    origin = source.named(place)
    licence = fields.get("license") or source.licence
    row_may_name_origin = source.entry is None or "source" in source.entry.fields
    if row_may_name_origin and fields.get("source"):
        origin += f" (of {fields['source']})"
    group = fields.get("group") or fields["problem_id"]
    return {**fields, "group": group, "source": origin, **({"license": licence} if licence else {})}


def _chat_text(messages: list[Message], template: str | None) -> str | LeftOut:
    """Formats a conversation with the chat template, or else as ChatML."""
    if template is not None:
        try:
            return render(tokenizer_in(template), messages, generation_prompt=False)
        except ValueError as error:
            return LeftOut(f"the chat template refuses it: {error.__cause__}")
    if any(mark in turn["content"] for turn in messages for mark in MARKS):
        return LeftOut("a turn contains ChatML's special tokens")
    return to_chatml(messages)
