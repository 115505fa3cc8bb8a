"""Converts conversation turns from the formats of other trainers and APIs to the format of
transformers' chat templates.

In a converted turn, the field CALLS (`tool_calls`) holds the assistant's tool calls as
JSON text, and TOOLS holds the definitions of the available tools. TRAJECTORY marks the
conversation as an agent's run, and BROKEN says why a tool call is malformed.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import Message
from haloforge.tasks.chat import ROLES, thoughts_in
from haloforge.tasks.hermes import split_calls
from haloforge.tasks.literals import unpacked
from haloforge.tasks.tools import (
    BROKEN,
    CALLS,
    TOOL,
    TOOLS,
    TRAJECTORY,
    calls_of,
    tools_of,
    without_nulls,
)

CALLING = ("tool_call", "function_call")
"""The roles of a turn that holds only a tool call, in ShareGPT, ms-swift and OpenAI's Responses
API."""
_RESULT_ROLES = (
    "tool_response",
    "observation",
    "function",
    "function_response",
    "function_call_output",
)
_ROLES = {
    **dict.fromkeys(("system", "developer"), "system"),
    **dict.fromkeys(("user", "human", "prompter"), "user"),
    **dict.fromkeys(("assistant", "gpt", "chatgpt", "bing", "bard", "model"), "assistant"),
    **dict.fromkeys(("bot", "ai", *CALLING), "assistant"),
    **dict.fromkeys((TOOL, "ipython", *_RESULT_ROLES), TOOL),
}
"""Maps the names that data sets give to roles to haloforge's roles."""
_ROLE_FIELDS = ("role", "from", "type")
"""The fields in which data sets keep a turn's role. The next three tuples list the fields for
its text, for its tool calls, and for the id of the call that it answers."""
CONTENT_FIELDS = ("content", "value", "text", "output")
CALL_FIELDS = (CALLS, "function_call")
_ID_FIELDS = ("tool_call_id", "tool_use_id", "call_id", "tool_call_ids")
_COPIED_FIELDS = {TOOL: ("name",), "user": (TRAJECTORY,)}
"""Maps a role to the fields that its turns keep unchanged."""
THOUGHTS = ("reasoning_content", "reasoning", "thinking")
"""The fields in which a turn may hold its reasoning. They are used by the templates of Qwen3 and
gpt-oss, and by vLLM."""
WEIGHTS = ("weight", "train", "training", "train_on_turn", "loss")
"""The fields that exclude a turn from the loss if they are 0 or false. They are used by OpenAI,
axolotl and ms-swift."""
_FALSE = ("0", "0.0", "false")
_TRUE = ("1", "1.0", "true")
_KNOWN_FIELDS = {
    *(*_ROLE_FIELDS, *CONTENT_FIELDS, *CALL_FIELDS, *_ID_FIELDS, *THOUGHTS, *WEIGHTS),
    *(TOOLS, TRAJECTORY, BROKEN, "functions", "name", "arguments", "id", "extra"),
}
"""The fields that a turn may have without being reported to the user as ignored."""


def read_turns(value: Any, place: str, column: str = "messages") -> list[Message]:
    """Converts `value`, a list of turns or such a list as text, to haloforge's turns.

    Each returned turn has a `content`, and a role that is in ROLES or is TOOL. Raises an InputError
    that names `place`, `column` and the invalid turn.
    """
    raw = unpacked(value)
    if not isinstance(raw, list) or not raw:
        raise InputError(f"field '{column}': expected a list of turns", place=place)
    is_padded = any(map(_is_padded, raw))
    turns: list[Message] = []
    for number, raw_turn in enumerate(raw, 1):
        try:
            if not isinstance(raw_turn, dict):
                raise ValueError("expected an object with the keys 'role' and 'content'")
            if turns and raw_turn.get("role") == "exit":
                # A turn with the role `exit` is mini-swe-agent's note on how its run ended.
                continue
            for turn in _convert_and_split(raw_turn, is_padded):
                # Some formats give each tool call its own turn, which belongs to the reply before
                # it.
                follows_reply = bool(turns) and turns[-1]["role"] == "assistant"
                if follows_reply and role_name(raw_turn) in CALLING:
                    turns[-1] = _joined(turns[-1], turn)
                else:
                    turns.append(turn)
        except ValueError as error:
            why = f"{error} (in turn {number})"
            raise InputError(f"field '{column}': {why}", place=place) from None
    return turns


def unread_fields(value: Any) -> set[str]:
    """Returns the names of the fields in these turns that have a value but no effect, such as a
    weight of 0.5."""
    turns = unpacked(value)
    return {
        str(name)
        for turn in (turns if isinstance(turns, list) else ())
        for name, field in (turn.items() if isinstance(turn, dict) else ())
        if field not in (None, "", [], {}) and _is_ignored(name, field)
    }


def _is_ignored(name: str, value: Any) -> bool:
    if name not in _KNOWN_FIELDS:
        return True
    return name in WEIGHTS and str(value).lower() not in (*_FALSE, *_TRUE)


def role_name(turn: Mapping[str, Any]) -> str:
    """Returns a turn's role as the data set names it, in lower case."""
    return str(_first_value(turn, _ROLE_FIELDS)).strip().lower()


def _first_value(turn: Mapping[str, Any], fields: Sequence[str]) -> Any:
    """Returns the first value of these fields that is not empty, or None if there is none."""
    return next(filter(None, map(turn.get, fields)), None)


def _is_padded(turn: Any) -> bool:
    """Returns whether a turn shows that a table has padded the conversation with nulls. Parquet
    gives each object the keys of all other objects, so even a user's turn then has null fields for
    tool calls."""
    if not isinstance(turn, dict) or _ROLES.get(role_name(turn)) != "user":
        return False
    blocks = turn["content"] if isinstance(turn.get("content"), list) else []
    if any(isinstance(block, dict) and _is_null(block, "input") for block in blocks):
        return True
    return any(_is_null(turn, field) for field in CALL_FIELDS)


def _is_null(fields: Mapping[str, Any], name: str) -> bool:
    return name in fields and fields[name] is None


def _convert_and_split(turn: dict[str, Any], is_padded: bool) -> list[Message]:
    """Converts one turn of a data set to one or more of haloforge's turns. In Anthropic's format,
    reasoning, calls and results are blocks in a turn's content, and each result becomes a separate
    turn."""
    # A turn with just a standard role and a text needs no conversion.
    if len(turn) == 2 and turn.get("role") in ROLES and isinstance(turn.get("content"), str):
        return [turn]
    if is_padded:
        turn = {name: without_nulls(value) for name, value in turn.items()}
    if not isinstance(turn.get("content"), list) or _ROLES.get(role_name(turn)) == TOOL:
        return [_convert_turn(turn)]
    blocks: dict[str, list[Any]] = {"tool_use": [], "tool_result": [], "thinking": []}
    texts: list[Any] = []
    for each in map(_block, turn["content"]):
        kind = str(each.get("type")) if isinstance(each, dict) else ""
        if kind in blocks:
            blocks[kind].append(each)
        else:
            texts.append(each)
    remainder = {**turn, "content": texts, CALLS: turn.get(CALLS) or blocks["tool_use"]}
    if blocks["thinking"]:
        remainder["thinking"] = text_of([each.get("thinking") for each in blocks["thinking"]])
    results = [_convert_turn({**each, "role": TOOL}) for each in blocks["tool_result"]]
    is_remainder_empty = not (texts or blocks["tool_use"] or blocks["thinking"])
    if results and is_remainder_empty:
        return results
    return [*results, _convert_turn(remainder)]


def _block(block: Any) -> Any:
    """Converts a content block from LLaMA-Factory's format to Anthropic's. Other blocks are
    returned unchanged."""
    match block:
        case {"type": "reasoning", "value": value}:
            return {"type": "thinking", "thinking": value}
        case {"type": "tool_call", "value": value}:
            return {"type": "tool_use", "function": unpacked(value)}
        case {"type": "text", "value": value}:
            return value
    return block


def _convert_turn(turn: dict[str, Any]) -> Message:
    """Converts a turn whose content has no blocks of calls or results. Raises ValueError if its
    role is unknown or its content is not text."""
    role = _ROLES.get(role_name(turn))
    if role is None:
        raise ValueError(
            f"role {_first_value(turn, _ROLE_FIELDS)!r:.40} is not one of {', '.join(ROLES)}"
        )
    calls = _first_value(turn, CALL_FIELDS)
    is_call_turn = role_name(turn) in CALLING
    contents = [turn[field] for field in CONTENT_FIELDS if field in turn]
    if not (contents or calls or is_call_turn) and role != TOOL:
        raise ValueError("expected the text under the key 'content' or 'value'")
    value = next((each for each in contents if each is not None), "")
    content = _data_text(value) if is_call_turn or role == TOOL else text_of(value)
    if is_call_turn and not calls:
        if content:
            content, calls = _call_in(content)
        else:
            calls = turn  # The turn itself has the call's name and arguments.
    extra_fields = _extra_fields(turn, role, calls)
    if role != "assistant":
        return {"role": role, "content": content} | extra_fields
    thoughts = _reasoning_of(turn)
    # The reasoning is put before the content, in Qwen3's format. It is left out if the answer is
    # otherwise empty, or already begins with reasoning.
    if thoughts and (content.strip() or calls) and not thoughts_in(content):
        content = f"<think>\n{thoughts}\n</think>\n\n" + content.lstrip("\n")
    is_excluded_from_loss = any(str(turn.get(name)).lower() in _FALSE for name in WEIGHTS)
    if is_excluded_from_loss:
        return {"role": role, "content": content, "weight": "0"} | extra_fields
    return {"role": role, "content": content} | extra_fields


def _extra_fields(turn: dict[str, Any], role: str, calls: Any) -> Message:
    """Returns the converted turn's fields for tool use: its `calls`, the definitions of tools, the
    fields that are copied unchanged, and the id of the call that it answers."""
    fields = calls_of(calls) if calls else {}
    if role in ("system", "user"):
        fields |= tools_of(_first_value(turn, (TOOLS, "functions")), are_called=False)
    for name in (*_COPIED_FIELDS.get(role, ()), BROKEN):
        if isinstance(turn.get(name), str):
            fields[name] = turn[name]
    if role == TOOL and (call_id := _first_value(turn, _ID_FIELDS)):
        fields["tool_call_id"] = str(call_id[0] if isinstance(call_id, list) else call_id)
    return fields


def _reasoning_of(turn: dict[str, Any]) -> str:
    """Returns the text of the first field in THOUGHTS that is not blank, or an empty string."""
    for name in THOUGHTS:
        text = turn.get(name)
        if isinstance(text, str) and text.strip():
            return text.strip("\n")
    return ""


def _call_in(text: str) -> tuple[str, Any]:
    """Splits the text of a call turn into its reasoning and the call's JSON. LLaMA-Factory allows
    reasoning before the JSON."""
    content, calls = split_calls(text)
    if calls:
        return content, calls
    call = text.removeprefix(thoughts_in(text)).lstrip()
    return text.removesuffix(call).lstrip(), call or "{}"


def _joined(reply: Message, call: Message) -> Message:
    """Merges a turn that holds a call into the reply before it. A reply's text and its parallel
    calls form one turn, with one weight."""
    calls = [*json.loads(reply.get(CALLS, "[]")), *json.loads(call.get(CALLS, "[]"))]
    return reply | call | {"content": reply["content"] + call["content"]} | calls_of(calls)


def text_of(content: Any) -> str:
    """Returns the text of a turn's content. A list of parts is joined with line ends, as vLLM does.
    Raises ValueError if a part is not text."""
    parts = map(_block, content if isinstance(content, list) else [content])
    texts: list[Any] = [part.get("text") if isinstance(part, dict) else part for part in parts]
    if not all(isinstance(text, str) for text in texts):
        raise ValueError("'content' is not text")
    return "\n".join(texts)


def _data_text(value: Any) -> str:
    """Returns a tool call or a tool's result as text. A value that is neither a string nor a list
    of content parts is written as JSON."""
    parts = value if isinstance(value, list) else [value]
    kinds = {str(part.get("type")) if isinstance(part, dict) else "" for part in parts}
    if isinstance(value, str) or kinds & {"text", "input_text", "image", "image_url"}:
        return text_of(value)
    return json.dumps(value, ensure_ascii=False, default=str)
