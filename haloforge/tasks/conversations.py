"""Converts conversations from the formats of other data sets to haloforge's format.

A converted row has either its turns in `messages`, or a question in `prompt` and its `answer` (a
"pair"). The accepted names of columns and roles are the names that TRL, LLaMA-Factory, axolotl and
unsloth read.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from haloforge.errors import InputError
from haloforge.files.jsonl import json_object
from haloforge.schema import Message, Problem, asked_turns
from haloforge.tasks.attachments import AMBIGUOUS_COLUMNS
from haloforge.tasks.chat import parse_chatml
from haloforge.tasks.columns import FALLBACK_ID_COLUMN, VERL_REWARD_COLUMNS, refuse_misspelt
from haloforge.tasks.layouts import with_known_columns
from haloforge.tasks.literals import unpacked
from haloforge.tasks.tools import FUNCTIONS, TOOLS, TRAJECTORY, tools_of
from haloforge.tasks.turns import read_turns, text_of, unread_fields


def _word_set(text: str) -> frozenset[str]:
    return frozenset(text.split())


SYSTEM = ("system", "system_prompt")
"""The columns that may hold the system prompt."""
_TURNS_AS_TEXT = re.compile(r"""\s*\[\s*\{\s*["'](role|content|from|value)["']""")
"""Matches the beginning of a list of turns that a CSV stores as text."""
_CONVERSATIONS = ("messages", "conversations", "conversation")
_AGENT_LOG_COLUMNS = ("history", "trajectory")
"""Columns in which agents such as SWE-agent keep their turns."""
QUESTION_COLUMNS = ("instruction", "question", "query", "problem", "prompt", "input")
"""The columns that may hold a question, in the order in which they are preferred."""
ANSWER_COLUMNS = ("answer", "output", "response", "completion", "solution")
QUESTION_AND_ANSWER_COLUMNS = frozenset(
    (*_CONVERSATIONS, *QUESTION_COLUMNS, *ANSWER_COLUMNS, "text")
)
OPTIONAL_PAIR_COLUMNS = _word_set(
    "input history system score problem_id group language source license difficulty tags"
)
"""The other columns that a row with `prompt` and `answer` may have. `input` holds the text that the
question refers to."""
_PAIR = _word_set("prompt answer")
_ALL_PAIR_COLUMNS = _PAIR | OPTIONAL_PAIR_COLUMNS
IGNORED = _word_set(
    "id idx index uuid prompt_id category type topic domain dataset split url lang model date"
)
"""Columns of metadata that haloforge has no field for, and that are dropped."""
_TEMPLATED_COLUMNS = _word_set("prompt text")
"""Columns of Alpaca and similar data sets that repeat the question in a template."""
_SHORT_TEMPLATE_CHARS = 40
"""Text around a question is taken to be a template if it is shorter than this."""
_TEMPLATE = re.compile(
    r"### *(instruction|response|assistant|human|user)\b"  # A heading, as in Alpaca
    r"|<\||<\uff5c|<start_of_turn>|\[INST\]"  # The special tokens of chat models
    r"|Below is "  # The first words of Alpaca's template
    r"|\b(instruct(ion)?|question|problem|human|user|answer|response):",  # A label
    re.I,
)
"""Matches the markers that prompt templates add around a question."""
_PROBLEM_ONLY_FIELDS = (
    frozenset(Problem.model_fields)
    - OPTIONAL_PAIR_COLUMNS
    - IGNORED
    - AMBIGUOUS_COLUMNS
    - {"prompt"}
)
"""The fields that show that a row is a problem, and not just a question with an answer."""


def to_native_format(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Converts `row` to haloforge's format: a conversation in `messages`, or a question in `prompt`
    with its `answer`.

    Rows with ChatML in `text`, and rows without a conversation, are returned unchanged. Raises
    InputError for invalid turns, a misspelt column, or a second question or answer. The error names
    `place` and the field. Other unknown columns are dropped.
    """
    row = with_known_columns(row)
    if row.get("system_prompt") and not row.get("system"):
        others = {name: row[name] for name in row if name not in SYSTEM}
        row = {**others, "system": row["system_prompt"]}
    # In Anthropic's format, the system prompt may be a list of content blocks.
    if isinstance(row.get("system"), list):
        with suppress(ValueError):
            row = {**row, "system": text_of(row["system"])}
    messages = row.get("messages")
    if is_pair(row) or _has_only_chatml(row):
        return row
    column = turns_column(row)
    if column is not None:
        turns = read_turns(row[column], place, column)
        if messages:
            return row if turns == messages else {**row, "messages": turns}
        return _to_messages(row, turns, place, column)
    prompt = turns_in(row.get("prompt"))
    answer = turns_in(row.get("completion"))
    if isinstance(prompt, list) and isinstance(answer, list):
        turns = read_turns(prompt, place, "prompt") + read_turns(answer, place, "completion")
        return _to_messages(row, turns, place, "prompt", "completion")
    has_answer_or_reward = bool(row.keys() & {*ANSWER_COLUMNS, *VERL_REWARD_COLUMNS})
    if isinstance(prompt, list) and not messages and not has_answer_or_reward:
        # The turns in `prompt` are the whole conversation.
        return _to_messages(row, read_turns(prompt, place, "prompt"), place, "prompt")
    return _to_pair(row, place)


def _has_only_chatml(row: Mapping[str, Any]) -> bool:
    """Returns whether a row has ChatML in `text`, and no `messages`."""
    return not row.get("messages") and "<|im_start|>" in str(row.get("text"))


def turns_column(row: Mapping[str, Any]) -> str | None:
    """Returns the column that holds a whole conversation, or None if there is none. If the row also
    has a question, `history` is only the start of the conversation and does not count."""
    columns = [name for name in _CONVERSATIONS if row.get(name) not in (None, "")]
    if columns:
        return columns[0]
    if row.keys() & {*QUESTION_COLUMNS, "prefix", "text"}:
        return None
    for name in _AGENT_LOG_COLUMNS:
        match unpacked(row.get(name)):
            case [{"role": _} | {"from": _}, *_]:
                return name
    return None


def unread_columns(row: Mapping[str, Any]) -> set[str]:
    """Returns the columns of an SFT row that nothing reads, so that the user can be told. An unread
    field of a turn is named like `messages[].name`."""
    known: tuple[str, ...] = (
        *_CONVERSATIONS,
        *QUESTION_COLUMNS,
        *ANSWER_COLUMNS,
        *SYSTEM,
        *OPTIONAL_PAIR_COLUMNS,
        "context",
        "text",
    )
    column = turns_column(row) or "completion"
    known += (TRAJECTORY, column)
    known += _known_tool_columns(row)
    # The id of a row with turns is its digest, so its `task_id` is not read.
    has_turns = bool(row.keys() & {*_CONVERSATIONS, "text"})
    unread = row.keys() - known - Problem.model_fields.keys()
    if not has_turns:
        unread.discard(FALLBACK_ID_COLUMN)
    return unread | {f"{column}[].{name}" for name in unread_fields(turns_in(row.get(column)))}


def _known_tool_columns(row: Mapping[str, Any]) -> tuple[str, ...]:
    """Returns the columns for tools that need not be reported: those that are empty, and the one
    from which valid tools are read."""
    known = tuple(name for name in (TOOLS, FUNCTIONS) if row.get(name) in (None, "", "[]", []))
    # `functions` is OpenAI's earlier name for `tools`.
    read_column = TOOLS if row.get(TOOLS) else FUNCTIONS
    with suppress(ValueError):
        if tools_of(row.get(read_column), are_called=False):
            known += (read_column,)
    return known


def as_pair(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Converts a row to haloforge's format, after dropping the columns that only a problem needs,
    such as tests. A problem with an answer thus becomes a plain question with that answer."""
    plain = {name: value for name, value in row.items() if not _is_problem_column(name)}
    return to_native_format(plain, place)


def _is_problem_column(name: str) -> bool:
    """Returns whether only a problem needs a column of this name, such as one with tests."""
    return name in _PROBLEM_ONLY_FIELDS or "test" in name


def is_pair(row: dict[str, Any]) -> bool:
    """Returns whether a row has a question in `prompt`, an `answer`, and no unknown column."""
    return _PAIR <= row.keys() <= _ALL_PAIR_COLUMNS


def _to_messages(
    row: dict[str, Any], turns: list[Message], place: str, *columns: str
) -> dict[str, Any]:
    """Returns `row` with `columns` replaced by `messages`, which holds the row's system prompt and
    `turns`."""
    turns = asked_turns(turns, None, text(row, "system", place))
    replaced = (*columns, *SYSTEM)
    return {**{name: row[name] for name in row if name not in replaced}, "messages": turns}


def _to_pair(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Renames a row's question to `prompt` and its answer to `answer`, if it has one column for
    each and no tests. Other rows are returned unchanged."""
    filled = {name: value for name, value in row.items() if value not in (None, "")}
    # A question column with a value is preferred to an empty one.
    question_column = _first_column(QUESTION_COLUMNS, filled) or _first_column(
        QUESTION_COLUMNS, row
    )
    answer_column = _first_column(ANSWER_COLUMNS, row)
    if question_column is None or answer_column is None or isinstance(row[question_column], list):
        return row
    if any(_is_problem_column(name) for name in filled):
        return row
    if question_column not in ("instruction", "input") and {"input", "output"} <= filled.keys():
        # The columns `input` and `output` may be a test, so the row is not converted.
        return row
    fields = _pair_fields(row, filled, question_column, answer_column, place)
    return {"prompt": row[question_column], "answer": row[answer_column], **fields}


def _pair_fields(
    row: dict[str, Any],
    filled: dict[str, Any],
    question_column: str,
    answer_column: str,
    place: str,
) -> dict[str, Any]:
    """Returns the non-empty (`filled`) columns of `row` under the names of a pair's fields.

    Metadata and copies of the question are dropped. Raises InputError for any other column that has
    no free field and cannot be dropped.
    """
    renames = {question_column: "prompt", answer_column: "answer", "context": "input"}
    if "problem_id" not in filled:
        renames[FALLBACK_ID_COLUMN] = "problem_id"
    question = str(row[question_column] or "")
    other_texts = [
        str(filled[name]) for name in (answer_column, "input", "context") if name in filled
    ]
    fields: dict[str, Any] = {}
    for name, value in filled.items():
        may_be_template = name in _TEMPLATED_COLUMNS and name != question_column
        repeats_question = may_be_template and _repeats(str(value), question, *other_texts)
        if repeats_question or name in IGNORED:
            continue
        field = renames.get(name, name)
        is_known = field in _ALL_PAIR_COLUMNS
        if is_known and field not in fields:
            fields[field] = value
        elif not is_known and _can_be_dropped(name, value):
            refuse_misspelt({name: value}, _ALL_PAIR_COLUMNS, place)
        else:
            column_by_field = {renames.get(column, column): column for column in filled}
            options = _map_options(question_column, answer_column, column_by_field)
            raise InputError(
                f"the row has an unexpected field '{name}' besides '{question_column}' "
                f"and '{answer_column}', so it is unclear what to train on; remove that field, or "
                f"choose the columns to use with `halo-forge data prepare {options}`",
                place=place,
            )
    return fields


def _first_column(names: Sequence[str], row: Mapping[str, Any]) -> str | None:
    return next((name for name in names if name in row), None)


def _can_be_dropped(column: str, value: Any) -> bool:
    """Returns whether a row means the same without this column. It does not if the column has a
    second question or answer, or marks the answer as bad."""
    # In TRL's data for KTO, a `label` of false marks an answer as bad.
    marks_bad_answer = column == "label" and str(value).lower() == "false"
    is_question_or_answer = column in (*QUESTION_COLUMNS, *ANSWER_COLUMNS, *_TEMPLATED_COLUMNS)
    return not (is_question_or_answer or marks_bad_answer)


def _map_options(
    question_column: str, answer_column: str, column_by_field: Mapping[str, str]
) -> str:
    """Returns the `--map` options with which `data prepare` reads only the columns of a pair."""
    suggested = {"prompt": question_column, "answer": answer_column}
    for field in sorted(OPTIONAL_PAIR_COLUMNS):
        if field in column_by_field:
            suggested[field] = column_by_field[field]
    return " ".join(f"--map {field}={column}" for field, column in suggested.items())


def _repeats(text: str, question: str, *others: str) -> bool:
    """Returns whether `text` only repeats `question`, possibly inside a prompt template and
    together with the texts in `others`. It is always true for an empty question, because such rows
    are left out later anyway."""
    if question.strip() not in text:
        return False
    remainder = text
    for part in (question, *others):
        remainder = remainder.replace(part.strip(), "", 1)
    # What remains is taken to be a template if it is short or has a template's markers.
    is_short = len(remainder.strip()) < _SHORT_TEMPLATE_CHARS
    is_template = is_short or _TEMPLATE.search(remainder) is not None
    return is_template or not question.strip()


def turns_in(value: Any) -> Any:
    """Parses a list of turns that a CSV stores as text. Any other value is returned unchanged."""
    return unpacked(value) if isinstance(value, str) and _TURNS_AS_TEXT.match(value) else value


def turns_of_pair(row: Mapping[str, Any], place: str) -> list[Message]:
    """Returns the turns of a row with a question and an answer.

    They are, in this order, `system`, the turns in `history`, `prompt` followed by `input`, and
    `answer`. Raises an InputError that names `place` and the field.
    """
    system = text(row, "system", place)
    return [
        *([{"role": "system", "content": system}] if system else []),
        *_history(row.get("history"), place),
        {"role": "user", "content": with_input(row, "prompt", place)},
        {"role": "assistant", "content": trimmed(text(row, "answer", place))},
    ]


def trimmed(answer: str) -> str:
    """Strips the white space around `answer`, but keeps the indentation of its first line, which
    may be part of a function's body. A single leading space does not count as indentation."""
    # The first group matches leading blank lines, and the second matches a single leading space.
    return re.sub(r"\A(\s*\n)?( (?=\S))?", "", answer.rstrip())


def with_input(row: Mapping[str, Any], question: str, place: str) -> str:
    """Returns the text of the column that `question` names, followed by the text of the column
    `input`."""
    parts = (text(row, name, place).strip() for name in (question, "input"))
    return "\n\n".join(part for part in parts if part)


def question_in(turns: Sequence[Message]) -> dict[str, Any]:
    """Returns the fields of a problem whose prompt is `turns`. A single question gives `prompt` and
    possibly `system`, and a longer conversation gives `messages`."""
    roles = [turn["role"] for turn in turns]
    if roles == ["user"]:
        return {"prompt": turns[0]["content"]}
    if roles == ["system", "user"]:
        return {"system": turns[0]["content"], "prompt": turns[1]["content"]}
    return {"messages": [{name: turn[name] for name in ("role", "content")} for turn in turns]}


def _history(value: Any, place: str) -> list[Message]:
    """Returns the turns in the column `history`. It holds either turns, or pairs of a question and
    its answer as in LLaMA-Factory."""
    turns = unpacked(value)
    if isinstance(turns, list) and all(isinstance(p, list) and len(p) == 2 for p in turns):
        turns = [
            {"role": role, "content": content}
            for pair in turns
            for role, content in zip(("user", "assistant"), pair, strict=True)
        ]
    return read_turns(turns, place, "history") if turns else []


def text(row: Mapping[str, Any], name: str, place: str) -> str:
    """Returns the text in a field, or an empty string if the field is null or missing. Raises
    InputError for other types."""
    value = row.get(name)
    # pandas writes NaN for an empty cell, and only NaN differs from itself.
    if value is None or value != value:
        return ""
    if not isinstance(value, str):
        raise InputError(f"field '{name}': expected text, found {value!r:.40}", place=place)
    return value


def parse_row(line: str, place: str) -> dict[str, Any]:
    """Parses a JSON row and drops its null fields. Such fields arise because a table gives every
    row every column."""
    return {name: value for name, value in json_object(line, place).items() if value is not None}


def turns_of(row: dict[str, Any], place: str) -> list[Message]:
    """Returns the turns of a row, with its answer, but ignores a separate system prompt column."""
    return all_turns({name: row[name] for name in row if name not in SYSTEM}, place)


def all_turns(row: dict[str, Any], place: str) -> list[Message]:
    """Returns the turns of a row, including its answer if it has one.

    The turns may be in `messages`, `text` (as ChatML), `prompt` or `prefix`, or in a form that
    `to_native_format` converts. The column `system` is put before them, unless they have a system
    prompt. Raises an InputError that names `place` and the field.
    """
    row = to_native_format(row, place)
    return asked_turns(_turns(row, place), None, text(row, "system", place))


def _turns(row: dict[str, Any], place: str) -> list[Message]:
    """Returns the turns of a row that `to_native_format` has converted, from the first of the known
    columns that it has."""
    if row.get("messages"):
        turns: list[Message] = row["messages"]
        return turns
    if is_pair(row):
        return turns_of_pair(row, place)
    if row.get("text") is not None:
        try:
            return parse_chatml(row["text"])
        except (TypeError, ValueError) as error:
            raise InputError(f"field 'text': {error}", place=place) from None
    for name in ("prompt", "prefix", "question", "problem"):
        if isinstance(row.get(name), list):
            return read_turns(row[name], place, name)
        if row.get(name) is not None:
            return [{"role": "user", "content": text(row, name, place)}]
    raise InputError(
        "field 'prompt' is missing (a row needs 'prompt', 'messages' or ChatML in 'text')",
        place=place,
    )
