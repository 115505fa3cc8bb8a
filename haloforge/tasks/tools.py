"""Tools in conversations. A `Message` holds only texts, so their structures are kept as JSON."""

import json
from collections.abc import Iterable, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from haloforge.schema import Message
from haloforge.tasks.literals import unpacked

TOOL = "tool"
"""The role of a tool's result."""
TOOLS, CALLS, TRAJECTORY = "tools", "tool_calls", "trajectory_format"
"""`tools` and `trajectory_format` are columns of a row, and are kept in its first user's turn."""
FUNCTIONS = "functions"
"""OpenAI's earlier name for `tools`."""
EPISODE = "haloforge"
"""The `trajectory_format` of the episodes that haloforge writes."""
BROKEN = "broken_call"
_ARGUMENTS = ("arguments", "args", "input", "parameters")
BASH: dict[str, Any] = {
    "name": "bash",
    "description": "Execute a bash command",
    "parameters": {
        "type": "object",
        "properties": {"command": {"type": "string", "description": "The bash command to execute"}},
        "required": ["command"],
    },
}
"""mini-swe-agent 2 offers this tool, but does not store it in its trajectories."""


class ToolCall(NamedTuple):
    """A call as a model made it. Its `id` may be empty, and its `arguments` may be invalid JSON."""

    id: str
    name: str
    arguments: str


def has_tools(turns: Iterable[Message]) -> bool:
    """Whether a conversation has tools or calls that its chat template must write."""
    return any(CALLS in turn or TOOLS in turn for turn in turns)


def uses_tools(turns: Iterable[Message]) -> bool:
    return any(turn["role"] == TOOL or CALLS in turn for turn in turns)


def is_trajectory(turns: Iterable[Message]) -> bool:
    """Whether an agent wrote all replies in one context, so that each is trained on."""
    return any(TRAJECTORY in turn or CALLS in turn or turn["role"] == TOOL for turn in turns)


def asked_part(turns: Sequence[Message]) -> Sequence[Message]:
    """The turns of a prompt. For a trajectory, these are the turns before its first reply."""
    if is_trajectory(turns):
        return [*takewhile(lambda turn: turn["role"] != "assistant", turns)]
    return turns


def calls_of(value: Any) -> Message:
    """The field for calls in the form of OpenAI, Anthropic, LangChain, transformers or ShareGPT."""
    calls = []
    try:
        for given, function in functions_of(value):
            call = {
                "type": "function",
                "function": {"name": function["name"], "arguments": _arguments(function)},
            }
            call_id = given.get("call_id") or given.get("id")
            calls.append(call | ({"id": call_id} if call_id else {}))
        return {CALLS: json.dumps(calls, ensure_ascii=False)} if calls else {}
    except (ValueError, TypeError):  # models write such calls, so one must not stop a data set
        return {CALLS: "[]", BROKEN: "a tool call lacks a name, or a JSON object of arguments"}


def _arguments(function: Mapping[str, Any]) -> dict[str, Any]:
    """Raises ValueError if they are no object, or may be in a field of an unknown name."""
    given: Any = next(filter(None, map(function.get, _ARGUMENTS)), {})
    others = function.keys() - {"name", "id", "call_id", "type", "index"}
    if others.isdisjoint(_ARGUMENTS) and any(function[name] for name in others):
        raise ValueError("expected 'arguments'")
    arguments = unpacked(given)
    if not isinstance(arguments, dict):
        raise ValueError("expected an object")
    return arguments


def tools_of(value: Any, are_called: bool) -> Message:
    """The field for the tools that are offered. Raises ValueError for invalid ones, unless they
    are neither called nor objects: a column of this name may be about something else."""
    try:
        functions = [function for _, function in functions_of(value or [])]
    except ValueError:
        if are_called or str(value).lstrip("[ \n").startswith("{"):
            raise
        return {}
    # A schema has null only as a default or a constant. Any other shows that a table added them.
    if without_nulls(functions, kept=("default", "const")) != functions:
        functions = without_nulls(functions)
    listed = [
        {"type": "function", "function": _with_parameters(function)} for function in functions
    ]
    return {TOOLS: json.dumps(listed, ensure_ascii=False, default=str)} if listed else {}


def _with_parameters(function: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "parameters" if name in ("input_schema", "inputSchema") else name: value
        for name, value in function.items()
        if (name, value) != ("type", "function") and name != "cache_control"
    }


def with_tools(turns: list[Message], row: Mapping[str, Any]) -> list[Message]:
    """`turns` with the row's tools and its mark of a trajectory. Raises ValueError."""
    kind = str(row.get(TRAJECTORY) or "")
    tools = row.get(TOOLS) or row.get(FUNCTIONS)
    if not tools and kind.startswith("mini-swe-agent") and uses_tools(turns):
        tools = [BASH]
    fields = {TRAJECTORY: kind} if kind else {}
    fields |= tools_of(tools, are_called=uses_tools(turns))
    first = next(at for at, turn in enumerate(turns) if turn["role"] == "user")
    return [*turns[:first], turns[first] | fields, *turns[first + 1 :]]


def without_nulls(value: Any, kept: Sequence[str] = ()) -> Any:
    """A JSON value without the null fields of its objects, except for those that are `kept`."""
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
    return [{name: turn[name] for name in turn if name not in names} for turn in turns]


def with_first_calls(turns: Iterable[Message]) -> list[Message]:
    return [t | calls_of(json.loads(t[CALLS])[:1]) if CALLS in t else t for t in turns]


def tools_in(turns: Iterable[Message]) -> list[Any] | None:
    return next((unpacked(turn[TOOLS]) for turn in turns if TOOLS in turn), None)


def for_template(
    turns: list[Message], arguments_as_text: bool = False
) -> tuple[list[dict[str, Any]], list[Any] | None]:
    """The messages and the tools as a chat template takes them."""
    messages: list[dict[str, Any]] = without(turns, TOOLS, TRAJECTORY)
    for message in (each for each in messages if CALLS in each):
        message[CALLS] = unpacked(message[CALLS])
        for call in message[CALLS] if arguments_as_text else ():
            function = call["function"]
            function["arguments"] = json.dumps(function["arguments"], ensure_ascii=False)
    return messages, tools_in(turns)


def episode_row(turns: list[Message]) -> dict[str, Any]:
    """An episode as a row for SFT, in the conversational format of TRL."""
    messages, tools = for_template(turns)
    return {TRAJECTORY: EPISODE, "messages": messages} | ({TOOLS: tools} if tools else {})


def functions_of(value: Any) -> list[tuple[dict[str, Any], dict[str, Any]]]:
    """Each entry with its function, which may be the entry itself. Raises ValueError."""
    value = unpacked(value)
    if isinstance(value, str):
        raise ValueError("expected JSON")
    found = []
    for entry in map(unpacked, value if isinstance(value, list) else [value]):
        function = entry.get("function") or entry if isinstance(entry, dict) else None
        if not (isinstance(function, dict) and isinstance(function.get("name"), str)):
            raise ValueError("expected functions with a 'name'")
        found.append((entry, function))
    return found
