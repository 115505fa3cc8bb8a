"""Reads a conversation for SFT in the way that older releases did, so that their runs can resume.

A run resumes only if its training data is unchanged, and the current reader converts some rows
differently. "Format 4" is the version number of the run folders that those releases wrote.

A turn is one message. `TOOLS` is the field with the definitions of tools, `CALLS` the field with a
turn's tool calls, and `TRAJECTORY` the column that names the format of an agent's transcript.
"""

import json
from contextlib import suppress
from typing import Any

from haloforge.schema import Message, asked_turns
from haloforge.tasks.conversations import text, to_native_format
from haloforge.tasks.demonstrations import is_blank
from haloforge.tasks.forms.adapter import LeftOut
from haloforge.tasks.literals import unpacked
from haloforge.tasks.tools import BROKEN, CALLS, TOOLS, TRAJECTORY, functions_of, with_tools
from haloforge.tasks.turns import CALL_FIELDS, CALLING, CONTENT_FIELDS, read_turns, role_name

_UNREAD_FIELDS = ("loss", "functions", "tool_call_ids", "tool_use_id", "call_id")
"""The fields of a message that older releases ignored, and that are therefore dropped here."""


def conversation_of_format_4(
    row: dict[str, Any], column: str, place: str
) -> list[Message] | LeftOut:
    """Returns the conversation in a row's `column`, or the reason why it is left out. Unlike the
    current reader, it neither splits nor merges turns, and leaves their tags and nulls as they are.
    Raises InputError for invalid turns."""
    system = text(to_native_format({**row, "messages": row[column]}, place), "system", place)
    # A turn with the role `exit` is mini-swe-agent's note on how its run ended.
    try:
        turns = [
            _convert_turn(each, place)
            for each in unpacked(row[column])
            if role_name(each) != "exit"
        ]
    except ValueError:
        return LeftOut("a tool call is malformed")
    # Turns after the last answer have nothing to train on.
    while turns and turns[-1]["role"] != "assistant":
        turns.pop()
    questions = [turn for turn in turns if turn["role"] == "user"]
    if not any(turn["content"].strip() for turn in questions) or is_blank(turns[-1]):
        return LeftOut("its question or its answer is empty")
    first_question = turns.index(questions[0])
    # The trajectory format and the tool definitions are kept in the first user turn.
    turns = with_tools(turns, {TRAJECTORY: row.get(TRAJECTORY)})
    with suppress(ValueError):
        functions = functions_of(_parsed(row.get(TOOLS) or []))
        if listed := [{"type": "function", "function": each} for _, each in functions]:
            turns[first_question][TOOLS] = json.dumps(listed, ensure_ascii=False)
    return asked_turns(turns, None, system)  # This adds the system prompt.


def _convert_turn(raw_turn: dict[str, Any], place: str) -> Message:
    """Converts one turn of the data set. Raises ValueError if it has a malformed tool call."""
    is_call = role_name(raw_turn) in CALLING
    # A turn with a role such as `function_call` has the call as its content.
    fields_with_calls = CONTENT_FIELDS if is_call else CALL_FIELDS
    calls: Any = next(filter(None, map(raw_turn.get, fields_with_calls)), [])
    fields = {
        name: raw_turn[name] for name in raw_turn if name not in (*_UNREAD_FIELDS, *CALL_FIELDS)
    }
    fields[CALLS] = [
        {
            "id": entry.get("id"),
            "name": function["name"],
            "arguments": _parsed(function.get("arguments") or {}),
        }
        for entry, function in functions_of(_parsed(calls))
    ]
    if is_call:
        fields |= {"role": "assistant", "content": ""}
    turn = read_turns([fields], place)[0]
    if BROKEN in turn:  # This field holds the reason why a tool call is malformed.
        raise ValueError(turn[BROKEN])
    # Tool definitions are kept only in a user's turn, and only if they are already text.
    if turn["role"] == "user" and isinstance(raw_turn.get(TOOLS), str):
        return turn | {TOOLS: raw_turn[TOOLS]}
    return {name: turn[name] for name in turn if name != TOOLS}


def _parsed(value: Any) -> Any:
    return json.loads(value) if isinstance(value, str) else value
