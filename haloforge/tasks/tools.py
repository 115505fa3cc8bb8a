"""Represents tools and tool calls in conversations. A `Message` holds only strings, so they are
stored in it as JSON text.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from haloforge.schema import Message
from haloforge.tasks.literals import unpacked

TOOL = "tool"
"""The role of a turn that holds a tool's result."""
TOOLS = "tools"
"""The column that lists the tools that the model may call. In a conversation, it is kept in the
first user turn."""
CALLS = "tool_calls"
"""The field of an assistant's turn that holds its tool calls."""
TRAJECTORY = "trajectory_format"
"""The column that marks a row as an agent's trajectory, and names its format. In a conversation, it
is kept in the first user turn."""
FUNCTIONS = "functions"
"""OpenAI's earlier name for `tools`."""
EPISODE = "haloforge"
"""The `trajectory_format` of episodes, the conversations with tools that haloforge itself
samples."""
BROKEN = "broken_call"
"""The field that marks a turn with a malformed tool call. It holds the reason."""
_ARGUMENT_FIELDS = ("arguments", "args", "input", "parameters")
"""The names that different APIs give to the field with a call's arguments."""
BASH: dict[str, Any] = {
    "name": "bash",
    "description": "Execute a bash command",
    "parameters": {
        "type": "object",
        "properties": {"command": {"type": "string", "description": "The bash command to execute"}},
        "required": ["command"],
    },
}
"""The definition of the tool that mini-swe-agent 2 offers, but does not store in its
trajectories."""


class ToolCall(NamedTuple):
    """A tool call as a model made it. Its `id` may be empty, and its `arguments` may be invalid
    JSON."""

    id: str
    name: str
    arguments: str


def has_tools(turns: Iterable[Message]) -> bool:
    """Returns whether a conversation has tool definitions or calls that the chat template must
    render."""
    return any(CALLS in turn or TOOLS in turn for turn in turns)


def uses_tools(turns: Iterable[Message]) -> bool:
    """Returns whether a conversation has a tool call or a tool's result."""
    return any(turn["role"] == TOOL or CALLS in turn for turn in turns)


def is_trajectory(turns: Iterable[Message]) -> bool:
    """Returns whether a conversation is an agent's trajectory. The agent wrote all its replies in
    one context, so every reply is trained on."""
    return any(TRAJECTORY in turn or CALLS in turn or turn["role"] == TOOL for turn in turns)


def asked_part(turns: Sequence[Message]) -> Sequence[Message]:
    """Returns the turns that form the prompt. For a trajectory, these are the turns before its
    first reply."""
    if is_trajectory(turns):
        return [*takewhile(lambda turn: turn["role"] != "assistant", turns)]
    return turns


def calls_of(value: Any) -> Message:
    """Converts tool calls to the field `tool_calls` of a turn. They may be in the format of OpenAI,
    Anthropic, LangChain, transformers or ShareGPT."""
    calls = []
    try:
        for entry, function in functions_of(value):
            call = {
                "type": "function",
                "function": {"name": function["name"], "arguments": _arguments(function)},
            }
            call_id = entry.get("call_id") or entry.get("id")
            calls.append(call | ({"id": call_id} if call_id else {}))
        return {CALLS: json.dumps(calls, ensure_ascii=False)} if calls else {}
    except (ValueError, TypeError):
        # Models do write malformed calls, so the turn is only marked, and the rest of the data set
        # can still be read.
        return {CALLS: "[]", BROKEN: "a tool call lacks a name, or a JSON object of arguments"}


def _arguments(function: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the arguments of a call. Raises ValueError if they are not an object, or if they may
    be in a field with an unknown name."""
    raw_arguments: Any = next(filter(None, map(function.get, _ARGUMENT_FIELDS)), {})
    other_fields = function.keys() - {"name", "id", "call_id", "type", "index"}
    if other_fields.isdisjoint(_ARGUMENT_FIELDS) and any(function[name] for name in other_fields):
        raise ValueError("expected 'arguments'")
    arguments = unpacked(raw_arguments)
    if not isinstance(arguments, dict):
        raise ValueError("expected an object that maps each argument's name to its value")
    return arguments


def tools_of(value: Any, are_called: bool) -> Message:
    """Converts tool definitions to the field `tools` of a turn.

    Raises ValueError for invalid definitions if the conversation calls tools (`are_called`), or if
    they look like JSON objects. Other invalid values are ignored, because a column named `tools`
    may be about something else.
    """
    try:
        functions = [function for _, function in functions_of(value or [])]
    except ValueError:
        if are_called or str(value).lstrip("[ \n").startswith("{"):
            raise
        return {}
    # A table format such as Parquet gives all definitions the same fields, and fills missing ones
    # with null. A real JSON schema has null only as a `default` or a `const`. Any other null
    # therefore reveals such padding, and all nulls are then removed.
    if without_nulls(functions, kept=("default", "const")) != functions:
        functions = without_nulls(functions)
    listed = [
        {"type": "function", "function": _with_parameters(function)} for function in functions
    ]
    return {TOOLS: json.dumps(listed, ensure_ascii=False, default=str)} if listed else {}


def _with_parameters(function: Mapping[str, Any]) -> dict[str, Any]:
    """Converts a tool's definition to OpenAI's format. The schema of its arguments moves to
    `parameters`, and fields that only concern an API are dropped."""
    return {
        "parameters" if name in ("input_schema", "inputSchema") else name: value
        for name, value in function.items()
        if (name, value) != ("type", "function") and name != "cache_control"
    }


def with_tools(turns: list[Message], row: Mapping[str, Any]) -> list[Message]:
    """Returns `turns` with the row's tools and trajectory format stored in the first user turn.
    Raises ValueError for invalid tools."""
    kind = str(row.get(TRAJECTORY) or "")
    tools = row.get(TOOLS) or row.get(FUNCTIONS)
    if not tools and kind.startswith("mini-swe-agent") and uses_tools(turns):
        tools = [BASH]
    fields = {TRAJECTORY: kind} if kind else {}
    fields |= tools_of(tools, are_called=uses_tools(turns))
    first = next(at for at, turn in enumerate(turns) if turn["role"] == "user")
    return [*turns[:first], turns[first] | fields, *turns[first + 1 :]]


def without_nulls(value: Any, kept: Sequence[str] = ()) -> Any:
    """Returns a JSON value without the null fields of its objects. Fields whose names are in `kept`
    stay."""
    if isinstance(value, list):
        return [without_nulls(each, kept) for each in value]
    if not isinstance(value, dict):
        return value
    return {
        name: without_nulls(each, kept)
        for name, each in value.items()
        if each is not None or name in kept
    }


def without(turns: Iterable[Message], *names: str) -> list[Message]:
    """Returns copies of the turns without the fields in `names`."""
    return [{name: turn[name] for name in turn if name not in names} for turn in turns]


def with_first_calls(turns: Iterable[Message]) -> list[Message]:
    """Returns the turns with only the first tool call of each."""
    return [t | calls_of(json.loads(t[CALLS])[:1]) if CALLS in t else t for t in turns]


def tools_in(turns: Iterable[Message]) -> list[Any] | None:
    """Returns the conversation's tool definitions, or None if it has none."""
    return next((unpacked(turn[TOOLS]) for turn in turns if TOOLS in turn), None)


def for_template(
    turns: list[Message], arguments_as_text: bool = False
) -> tuple[list[dict[str, Any]], list[Any] | None]:
    """Returns the messages and the tools in the form that a chat template takes.
    `arguments_as_text` is for templates that expect a call's arguments as a JSON string."""
    messages: list[dict[str, Any]] = without(turns, TOOLS, TRAJECTORY)
    for message in (each for each in messages if CALLS in each):
        message[CALLS] = unpacked(message[CALLS])
        if arguments_as_text:
            for call in message[CALLS]:
                function = call["function"]
                function["arguments"] = json.dumps(function["arguments"], ensure_ascii=False)
    return messages, tools_in(turns)


def episode_row(turns: list[Message]) -> dict[str, Any]:
    """Returns an episode as a row for SFT, in the conversational format of TRL."""
    messages, tools = for_template(turns)
    return {TRAJECTORY: EPISODE, "messages": messages} | ({TOOLS: tools} if tools else {})


def functions_of(value: Any) -> list[tuple[dict[str, Any], dict[str, Any]]]:
    """Parses a list of tools or calls into pairs of an entry and its function. The function is the
    entry's field `function`, or else the entry itself. Raises ValueError if a function has no
    name."""
    value = unpacked(value)
    if isinstance(value, str):
        raise ValueError(
            "expected a list of functions, such as [{'name': 'search'}], but found text that is "
            "not valid JSON"
        )
    found = []
    for entry in map(unpacked, value if isinstance(value, list) else [value]):
        function = (entry.get("function") or entry) if isinstance(entry, dict) else None
        if not (isinstance(function, dict) and isinstance(function.get("name"), str)):
            raise ValueError("expected functions with a 'name'")
        found.append((entry, function))
    return found
