"""Parses a row that uses haloforge's field names into a `Problem`."""

import json
import math
import re
from contextlib import suppress
from typing import Any

from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.schema import Problem, SyntaxValueError, digest
from haloforge.tasks.attachments import foreign_columns, implied_judge, with_attachments
from haloforge.tasks.chat import ROLES, parse_chatml
from haloforge.tasks.columns import may_hold_tests
from haloforge.tasks.conversations import turns_in
from haloforge.tasks.literals import unpacked
from haloforge.tasks.patches import with_code_shown
from haloforge.tasks.tested_names import with_names_shown
from haloforge.tasks.tools import TOOL
from haloforge.tasks.turns import read_turns
from haloforge.tasks.typed_calls import calls_fault
from haloforge.verify.extraction.likeness import guess_language
from haloforge.verify.kinds import JUDGES, judge_named
from haloforge.verify.toolchains import language_of

LONE_SURROGATE = (
    "half a surrogate pair was found, which is not valid Unicode; remove the unpaired escape, "
    "such as \\ud800"
)


class NoPromptError(InputError):
    """A row has none of the fields that hold a question."""


class BrokenCodeError(InputError):
    """A row's tests or checker do not parse, which no conversion of the row can change."""


def parse_native_problem(row: dict[str, Any], place: str) -> Problem:
    """Returns the problem in a row that uses haloforge's field names. If the row is a conversation
    that ends with an answer, the turns before that answer are the prompt. Raises InputError for an
    invalid row."""
    row = _with_roles(row, place)
    answered = is_answered(row.get("messages"))
    filled_columns = (
        name for name, value in row.items() if value and isinstance(value, str | list | dict)
    )
    is_sft_without_tests = (answered or "text" in row) and not row.keys() & {"tests", "test_code"}
    # A column that seems to hold tests must not be dropped silently.
    if is_sft_without_tests and (column := next(filter(may_hold_tests, filled_columns), None)):
        raise InputError(
            f"field '{column}' is not read, although it may hold the tests; rename it to "
            "'tests', or remove it",
            place=place,
        )
    return parse_problem(_without_answer(row, place) if answered else row, place)


def _with_roles(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns `row` with its turns in `messages`, and with their roles converted to haloforge's
    names."""
    name = "messages" if "messages" in row else "prompt"
    # A `prompt` is usually plain text, so it is parsed only if it looks like a list of turns.
    turns = unpacked(row.get(name)) if name == "messages" else turns_in(row.get(name))
    if not isinstance(turns, list):
        return row
    if name == "messages" and all(map(_is_plain, turns)):
        return {**row, name: turns}
    others = {column: row[column] for column in row if column != name}
    return {**others, "messages": read_turns(turns, place, name)}


def _is_plain(turn: Any) -> bool:
    """Returns whether a turn has only string values and one of haloforge's roles, and so needs no
    conversion."""
    has_only_strings = isinstance(turn, dict) and all(
        isinstance(value, str) for value in turn.values()
    )
    return has_only_strings and turn.get("role") in (*ROLES, TOOL)


def parse_problem(row: dict[str, Any], place: str) -> Problem:
    """Validates a row and returns it as a problem.

    By default, the id is a digest of the prompt, and the judge follows from the kind of tests.
    Raises an InputError that names `place` and the field.
    """
    # JSON allows lone surrogates in strings, but they cannot be stored as UTF-8.
    for name, value in row.items():
        try:
            json.dumps(value, ensure_ascii=False, default=str).encode()
        except UnicodeEncodeError:
            raise InputError(f"field '{name}': {LONE_SURROGATE}", place=place) from None
    # The judge is checked first, because it decides how the other fields are read.
    if row.get("judge") and str(row["judge"]) not in JUDGES:
        expected = f"expected one of {', '.join(JUDGES)}"
        raise InputError(f"field 'judge': {expected}, found {row['judge']!r:.40}", place=place)
    # Drop the columns that are named like a problem's field, but that this judge does not read.
    foreign = foreign_columns(row)
    row = {name: value for name, value in row.items() if name not in foreign}
    if judge := implied_judge(row):
        row = {**row, "judge": row.get("judge") or judge}
    row = _with_types(row, place)
    if "text" in row:
        row = _without_answer(row, place)
    if not row.keys() & {"prompt", "messages", "prefix"}:
        expected = "a row needs 'prompt', 'messages' or ChatML in 'text'"
        raise NoPromptError(f"{place}: field 'prompt' is missing ({expected})")
    # The kind of tests gives a default judge, which the row's own `judge` overrides.
    if row.get("tests"):
        row = {"judge": "stdio", **row}
    elif row.get("test_code"):
        row = {"judge": "function", **row}
    # Paths become absolute, and the prompt gets a database's schema or a request for files.
    row = with_attachments(row, place)
    if "problem_id" not in row:
        prefix = [row["prefix"]] if "prefix" in row else []
        row = {**row, "problem_id": digest(row.get("prompt"), row.get("messages"), *prefix)}
    try:
        problem = Problem.model_validate(row)
        if fault := calls_fault(problem):
            raise InputError(fault)
        # If the model must answer with edits, the prompt has to show the code to edit.
        return with_code_shown(problem) if judge_named(judge).applies_edits else problem
    except InputError as error:
        raise InputError(f"{error}", place=place) from None
    except ValidationError as error:
        cause = error.errors()[0].get("ctx", {}).get("error")
        kind = BrokenCodeError if isinstance(cause, SyntaxValueError) else InputError
        raise kind(f"{place}: {first_fault(error)}{judge_advice(row)}") from None


def judge_advice(row: dict[str, Any]) -> str:
    """Returns advice to append to an error if a row's test code was read as Python although the row
    names another language, and otherwise an empty string."""
    language = language_of(str(row.get("language"))) or "python"
    judge = judge_named(row.get("judge") or "function")
    is_read_as_python = row.get("test_code") and judge.has_python_tests
    if language == "python" or not is_read_as_python:
        return ""
    return (
        f"; the row's language is {language}, but the tests were read as Python, so add "
        f'"judge": "program" to run them as {language}'
    )


def _with_types(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns `row` with its values normalized. Ids and labels become strings, languages get
    haloforge's names, and JSON that a table stores as text is parsed."""
    typed = dict(row)
    for name in _LABEL_FIELDS & row.keys():
        typed[name] = as_name(row[name])
        if typed[name] is None:
            del typed[name]
    for name in _JSON_FIELDS & row.keys():
        typed[name] = _parsed_field(row, name, place)
    for name in ("files", "hidden_files"):
        # A table gives each row the paths of all rows, with null for the files that it lacks.
        if isinstance(files := typed.get(name), dict):
            typed[name] = {path: text for path, text in files.items() if text is not None}
    for name in _BY_LANGUAGE & row.keys():
        if isinstance(codes := typed[name], dict):
            typed[name] = {language_of(str(key)) or key: code for key, code in codes.items()}
    if isinstance(language := row.get("language"), str):
        typed["language"] = language_of(language) or language
    elif _is_bare_code(row.get("starter_code")) and isinstance(typed["starter_code"], dict):
        # The model continues this code, so the problem has the code's language.
        typed["language"] = next(iter(typed["starter_code"]), None)
    return typed


def _is_bare_code(value: Any) -> bool:
    """Returns whether a field that maps languages to code holds only the code instead."""
    return isinstance(value, str) and not value.lstrip().startswith("{")


def _parsed_field(row: dict[str, Any], name: str, place: str) -> Any:
    """Returns the value of a field that a table may store as JSON text. Raises InputError for text
    that is not JSON, unless the field may hold plain text or code."""
    value = row[name]
    is_plain_text = name in _MAY_BE_TEXT and not str(value).lstrip().startswith(("{", "["))
    if is_plain_text or not isinstance(value, str):
        return value
    with suppress(RecursionError, ValueError):
        return json.loads(value)
    # The text is not JSON. A reference that consists of whole files or of edits may be plain text.
    has_files = row.get("solution_files") or judge_named(row.get("judge")).applies_edits
    if name in _MAY_BE_TEXT or (name == "reference" and has_files):
        return value
    # Code without a fence may stand for a mapping from the row's language to that code.
    is_bare_code = not value.lstrip().startswith("```")
    if name not in _BY_LANGUAGE or not is_bare_code:
        raise InputError(
            f"field '{name}': expected a JSON object or list, found the text {value!r:.40}",
            place=place,
        ) from None
    default_language = "python" if row.get("test_code") else None
    language = row.get("language") or judge_named(row.get("judge")).language or default_language
    if not (language or value.strip()):
        return {}
    language = language or language_of_code(value)
    if not isinstance(language, str):
        raise InputError(
            f"field '{name}': cannot tell the language of this code; add the field "
            "'language' to the row",
            place=place,
        )
    return {language: value}


def language_of_code(code: str) -> str | None:
    """Returns the language that the fence around `code` names, or else the language that the code
    looks like. Returns None if neither is known."""
    fence = re.match(r"\s*```(\S+)", code)
    return (language_of(fence[1]) if fence else None) or guess_language(code)


_LABEL_FIELDS = {"problem_id", "group", "difficulty", "date"}
"""The fields that hold an id or a label, which a table may store as a number."""
_BY_LANGUAGE = {"starter_code", "reference"}
"""The fields that map a language to code."""
_MAY_BE_TEXT = {"metadata", "test_command", "solution_files"}
"""The fields in which plain text is valid too."""
_JSON_FIELDS = {
    *("messages", "stop", "tests", "limits", "tags", "files", *_BY_LANGUAGE, *_MAY_BE_TEXT),
    *("hidden_files", "fail_to_pass", "pass_to_pass"),
}
"""The fields whose values are lists or objects, which a table may store as JSON text."""


def is_answered(messages: Any) -> bool:
    """Returns whether `messages` is a list of turns that ends with an assistant's turn."""
    last = messages[-1] if isinstance(messages, list) and messages else None
    return isinstance(last, dict) and last.get("role") == "assistant"


def _without_answer(row: dict[str, Any], place: str) -> dict[str, Any]:
    """Returns the fields of the problem in an SFT row. Its prompt is the conversation without the
    last answer. `messages` takes precedence over `text`, because `text` may be in a template other
    than ChatML."""
    try:
        messages = row.get("messages") or parse_chatml(row["text"])
    except (TypeError, ValueError) as error:
        raise InputError(f"field 'text': {error}", place=place) from None
    if is_answered(messages):
        messages = messages[:-1]
    fields = {key: value for key, value in row.items() if key in Problem.model_fields}
    if row.get("system_prompt") and not fields.get("system"):
        fields["system"] = row["system_prompt"]
    try:
        # The prompt must mention the names that the tests call, which a model could not guess.
        return with_names_shown({**fields, "messages": messages})
    except ValueError as error:
        raise InputError(f"field 'test_code': {error}{judge_advice(fields)}", place=place) from None


def as_name(value: Any) -> Any:
    """Converts a numeric id or label to a string, and returns other values unchanged. In a column
    with empty cells, pandas saves 12 as 12.0 and an empty cell as NaN, so these become "12" and
    None."""
    if isinstance(value, float):
        if math.isnan(value):
            return None
        return f"{value:.0f}" if value.is_integer() else str(value)
    return str(value) if isinstance(value, int) and not isinstance(value, bool) else value
