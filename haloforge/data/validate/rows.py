"""Checks one row of a data file for `data validate`, and extracts what later checks need.

Checks that compare rows or run code are made elsewhere, but `Kind` lists their faults
too.
"""

import json
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Literal, Self

from haloforge.errors import InputError
from haloforge.files.rows import given_fields
from haloforge.schema import Message, asked_turns
from haloforge.tasks.attachments import SHOWN_SCHEMA
from haloforge.tasks.chat import MARKS, ROLES, parse_chatml
from haloforge.tasks.conversations import is_pair, parse_row, to_native_format, turns_of_pair
from haloforge.tasks.conversations import text as text_in
from haloforge.tasks.demonstrations import check_messages, conversation, is_blank
from haloforge.tasks.forms.native import is_public, problem_in
from haloforge.tasks.forms.row_tests import TEST_COLUMNS
from haloforge.tasks.keys import digest64
from haloforge.tasks.language_request import without_note
from haloforge.tasks.parsing import is_answered, parse_problem
from haloforge.tasks.task import Task
from haloforge.tasks.tools import CALLS, FUNCTIONS, TOOL, TOOLS, TRAJECTORY, tools_in, uses_tools
from haloforge.tasks.turns import read_turns
from haloforge.verify.extraction.extract import extract
from haloforge.verify.toolchains import language_of

Purpose = Literal["sft", "problems"]
# A row without an answer counts as a problem if it has one of these fields.
_PROBLEM_FIELDS = {"prompt", "prefix", "tests", "test_code", "judge", "reference", "starter_code"}
_PROBLEM_FIELDS |= TEST_COLUMNS
_MAX_EXTRACTED = 10**6
"""The maximum length, in characters, of an answer that is searched for code."""
# The name of a language or licence is cut to this many characters.
_MAX_NAME_CHARACTERS = 60
# Matches a special token, such as `<|begin_of_text|>` or `[CLS]`.
_SPECIAL_TOKEN = r"(?:<[^<>\s]+>|\[[A-Z]+\])"
# Matches any number of them with white space between, as may surround a conversation.
_SPECIAL_TOKENS = re.compile(rf"\s*(?:{_SPECIAL_TOKEN}\s*)*")
# Matches the line that begins a turn in ChatML, such as `<|im_start|>user`.
_CHATML_TURN = re.compile(rf"<\|im_start\|>(?:{'|'.join(ROLES)})\n")
# Matches the reasoning at the start of an answer.
_THOUGHT = re.compile(r"\A\s*<think>.*?</think>", re.DOTALL)


class Kind(StrEnum):
    """The kinds of faults and warnings. A fault makes a row invalid, and a warning does not.

    Each member is defined by two texts: its value, and the `meaning` that the report shows.
    """

    meaning: str

    JSON = "json", "not a JSON object"
    SCHEMA = "schema", "a field is missing, unknown or of the wrong type"
    CHATML = "chatml", "its ChatML is unbalanced, or differs from 'messages'"
    ROLES = "roles", "its turns are out of order, or end with the wrong role"
    EMPTY = "empty", "a turn without text"
    HUGE = "huge", "more tokens than --max-tokens"
    PROBLEM_ID = "problem_id", "an earlier problem has the same id and another prompt"
    DUPLICATE = (
        "duplicate",
        "the same as an earlier row (for problems, in prompt and language)",
    )
    REFERENCE = "reference", "its reference fails its tests, or the tests are broken"
    CONTAMINATED = "contaminated", "contains a problem of a benchmark"
    NEAR_DUPLICATE = "near_duplicate", "very similar to an earlier row"
    UNJUDGED = "unjudged", "a reference could not be judged"
    WEAK_TESTS = "weak_tests", "an empty or a constant program passes its tests"
    VISIBLE_TESTS = "visible_tests", "its prompt shows all its tests"
    MUTANTS = "mutants", "its reference still passes after a small change"

    def __new__(cls, name: str, meaning: str = "") -> Self:
        kind = str.__new__(cls, name)
        kind._value_ = name
        kind.meaning = meaning
        return kind


# The warnings that concern a problem's tests.
TEST_WARNING_KINDS = (Kind.WEAK_TESTS, Kind.VISIBLE_TESTS, Kind.MUTANTS)
WARNINGS = {
    kind: kind.meaning for kind in (Kind.NEAR_DUPLICATE, Kind.UNJUDGED, *TEST_WARNING_KINDS)
}
FAULTS = {kind: kind.meaning for kind in Kind if kind not in WARNINGS}

Fault = tuple[Kind, str]
"""A fault, as its kind and a message that explains it."""
Reporter = Callable[[Kind, int, str], None]
"""A callback that reports a fault. It takes the fault's kind, the row's number and a message."""


@dataclass
class Checked:
    """The result of checking one row: its faults, and the data that later checks need."""

    faults: list[Fault] = field(default_factory=list)
    turns: list[Message] = field(default_factory=list)
    """The row's conversation. It is empty if the row cannot be read."""
    key: int | None = None
    """A digest that is equal for duplicate rows."""
    is_problem: bool = False
    """Whether the row is a problem, whose last turn is the user's, instead of an SFT row."""
    prefix: str | None = None
    """The code that the model continues, if the problem has that instead of a chat prompt."""
    problem_id: str | None = None
    solutions: list[tuple[str, str]] = field(default_factory=list)
    """The row's solutions, as pairs of language and code."""
    references: int = 0
    """The number of reference solutions that the row's problem has."""
    language: str = "not known"
    licence: str = "not told"

    def text(self) -> str:
        """Returns the text that is compared with other rows and with benchmarks. It includes
        everything except the system prompt."""
        texts = [
            without_shared_notes(turn["content"]) for turn in self.turns if turn["role"] != "system"
        ]
        # SQL solutions are left out, because paraphrases of a question share the same query.
        if self.language == "sql":
            return "\n".join(texts)
        # An SFT row's solution is already in its last turn.
        if self.is_problem:
            texts += [code for _, code in self.solutions]
        return "\n".join(texts)


def without_shared_notes(question: str) -> str:
    """Returns a question without its database schema and haloforge's standard closing notes.
    Many questions share these, so they would make different questions look alike."""
    return without_note(SHOWN_SCHEMA.sub("", question))


def check_row(line: str, place: str, purpose: Purpose | None) -> Checked:
    """Checks the JSON text of one row. `place` is its location, such as "a.jsonl, line 3".
    `purpose` says whether it must be an SFT row or a problem. If that is None, the row's fields
    decide."""
    try:
        row = parse_row(line, place)
        # Encoding fails if the row has an unpaired surrogate, which no UTF-8 file could hold.
        json.dumps(row, ensure_ascii=False).encode()
    except InputError as error:
        return Checked([(Kind.JSON, error.about(place))])
    except UnicodeEncodeError:
        return Checked(
            [(Kind.SCHEMA, "the row contains half a surrogate pair, which is not valid Unicode")]
        )
    # A row in the format of a public benchmark, such as Spider, is always a problem.
    if is_public(row):
        return _check_problem(row, place)
    try:
        # Other formats of conversations, and pairs of a prompt and an answer, become `messages`.
        row = to_native_format(row, place)
        if is_pair(row):
            row["messages"] = turns_of_pair(row, place)
    except InputError as error:
        return Checked([(Kind.SCHEMA, error.about(place))])
    if purpose is None:
        answered = "text" in row or is_answered(row.get("messages"))
        purpose = "problems" if not answered and row.keys() & _PROBLEM_FIELDS else "sft"
    checked = _check_problem(row, place) if purpose == "problems" else _check_sft_row(row, place)
    checked.licence = _first_name_in(row, "license", "licence") or checked.licence
    if language := _first_name_in(row, "language"):
        checked.language = language_of(language) or language
    return checked


def _check_sft_row(row: dict[str, Any], place: str) -> Checked:
    """Checks an SFT row, whose conversation is in `messages`, in `text` as ChatML, or in both."""
    checked = Checked()
    messages = row.get("messages")
    text = row.get("text")
    if "messages" in row:
        try:
            check_messages(messages, place)
            messages = read_turns(messages, place)
            if uses_tools(messages) or any(map(row.get, (TRAJECTORY, TOOLS, FUNCTIONS))):
                # A conversation with tools also needs the row's other columns, such as `tools`.
                messages = conversation(row, place)
            checked.turns = asked_turns(messages, None, text_in(row, "system", place))
        except InputError as error:
            checked.faults.append((Kind.SCHEMA, error.about(place)))
    elif "text" not in row:
        checked.faults.append((Kind.SCHEMA, "field 'text' (ChatML) or 'messages' is missing"))
    # `text` is compared with `messages` only without tools, whose rendering depends on the
    # template.
    is_plain = checked.turns and not (uses_tools(checked.turns) or tools_in(checked.turns))
    if is_plain and isinstance(text, str) and not _text_matches_turns(text, checked.turns):
        checked.faults.append(
            (Kind.CHATML, "the conversation in 'text' differs from that in 'messages'")
        )
    elif "text" in row and not checked.turns:
        try:
            checked.turns = parse_chatml(text or "")
        except (TypeError, ValueError) as error:
            checked.faults.append((Kind.CHATML, f"field 'text': {error}"))
    if not checked.turns:
        return checked
    checked.faults += _turn_faults(checked.turns, "assistant")
    checked.key = key_of(checked.turns)
    # The code in the last answer gives the row's language and its solution.
    content = checked.turns[-1]["content"]
    answer = extract(content, None) if len(content) <= _MAX_EXTRACTED else None
    if answer is not None and answer.language is not None:
        checked.language = answer.language
        checked.solutions = [(answer.language, answer.code)]
    return checked


def _check_problem(row: dict[str, Any], place: str) -> Checked:
    """Checks a row that holds a problem, whose prompt must end with the user's turn."""
    try:
        # A row with an answer is parsed directly. `problem_in` would silently drop the answer,
        # which must be reported as a fault here.
        read = parse_problem if is_answered(row.get("messages")) else problem_in
        problem = read(given_fields(row), place)
        if problem.messages is not None:
            check_messages(problem.messages, place)
    except InputError as error:
        return Checked([(Kind.SCHEMA, error.about(place))], is_problem=True)
    turns = Task(problem).prompt.turns
    return Checked(
        faults=_turn_faults(turns, "user"),
        turns=turns,
        key=key_of(turns, f"{'prefix' if problem.prefix else 'turns'} {problem.language}"),
        is_problem=True,
        prefix=problem.prefix,
        problem_id=problem.problem_id,
        solutions=list(problem.reference.items()),
        references=len(problem.reference),
        language=problem.language or "not known",
    )


def key_of(turns: list[Message], form: str = "turns") -> int:
    """Returns a 64-bit digest of `turns`, by which duplicates are found. `form` is included in
    it, so that the same text as a code prefix or for another language is not a duplicate."""
    parts = [form]
    for turn in turns:
        # CALLS and TOOLS are the fields with a turn's tool calls and tool definitions, as JSON.
        parts += [turn["role"], turn["content"] + turn.get(CALLS, "") + turn.get(TOOLS, "")]
    return digest64(*parts)


def _turn_faults(turns: list[Message], last_role: str) -> list[Fault]:
    """Returns the faults in the order and the contents of `turns`. The last turn must have the role
    `last_role`."""
    faults = []
    expected = "user"
    previous_role = ""
    for number, turn in enumerate(turns, 1):
        role = turn["role"]
        content = turn["content"]
        # From the third turn on, a tool's result may follow any turn but the user's. The assistant
        # speaks after it.
        is_tool_result = role == TOOL and number > 2 and previous_role != "user"
        previous_role = role
        if is_tool_result:
            expected = "assistant"
            continue
        # Apart from a leading system turn, the user and the assistant must alternate.
        is_system_prompt = role == "system" and number == 1
        if not is_system_prompt:
            if role != expected:
                why = f"turn {number}: expected the role '{expected}', found '{role}'"
                faults.append((Kind.ROLES, why))
                break
            expected = "assistant" if role == "user" else "user"
        # A turn's text must not contain ChatML's `<|im_start|>` or `<|im_end|>`.
        if marks := [mark for mark in MARKS if mark in content]:
            faults.append(
                (Kind.CHATML, f"turn {number}: its text contains the special token '{marks[0]}'")
            )
        if role != "system" and is_blank(turn):
            faults.append((Kind.EMPTY, f"turn {number} ({role}) has no text"))
    if turns[-1]["role"] != last_role:
        faults.append((Kind.ROLES, f"the last turn is not the {last_role}'s"))
    return faults


def _text_matches_turns(text: str, turns: list[Message]) -> bool:
    """Returns whether a chat template could have produced `text` from `turns`.

    ChatML text, which may be surrounded by special tokens, must have the same turns. Text from a
    template with similar markers must contain the turns' contents in order. Text from other
    templates is not checked.
    """
    start_mark, end_mark = MARKS
    if start_mark not in text:
        return True
    # Special tokens before the first turn and after the last turn are skipped.
    begin = text.index(start_mark)
    if not _SPECIAL_TOKENS.fullmatch(text[:begin]):
        begin = 0
    end = text.rfind(end_mark) + len(end_mark)
    if not _SPECIAL_TOKENS.fullmatch(text[end:]):
        end = len(text)
    expected = _comparable(turns)
    try:
        return _comparable(parse_chatml(text[begin:end])) == expected
    except ValueError:
        if _CHATML_TURN.match(text, begin):  # The text is broken ChatML, not another template.
            return False
    position = 0
    for _, content in expected:
        found_at = text.find(content, position)
        if found_at < 0:
            return False
        position = found_at + len(content)
    return True


def _comparable(turns: list[Message]) -> list[tuple[str, str]]:
    """Returns the turns without the parts that chat templates add or remove: the system prompt, the
    reasoning before an answer, and surrounding white space."""
    return [
        (turn["role"], _THOUGHT.sub("", turn["content"]).strip())
        for turn in turns
        if turn["role"] != "system"
    ]


def _first_name_in(row: Mapping[str, Any], *fields: str) -> str | None:
    """Returns the first of the row's `fields` that holds text, cut to a short length, or None."""
    values = (row.get(field) for field in fields)
    return next(
        (value[:_MAX_NAME_CHARACTERS] for value in values if isinstance(value, str) and value), None
    )
