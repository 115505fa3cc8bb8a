"""Tool protocols, which turn a reply into calls of an environment, and the results into messages.

With `CodeBlocks`, the model writes commands in code blocks. With `NativeCalls`, it uses the
tool-call format of its chat template.

An environment's method returns None to end the episode.
"""

import json
import re
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from haloforge.episodes.environment import FormatError
from haloforge.errors import InputError
from haloforge.schema import Message, Problem
from haloforge.tasks.keys import encodable
from haloforge.tasks.language_request import with_question
from haloforge.tasks.tools import TOOL, ToolCall, calls_of, tools_in, tools_of, with_tools
from haloforge.verify.extraction.blocks import reasoning_length

_NO_OUTPUT = "(no output)"
_NOT_RUN = "This call did not run, since an earlier one in the same reply was invalid."
_CALL_MARK = re.compile(
    r"<\|?tool_call|<function=|\[TOOL_CALLS\]|<\|python_tag\|>|\A\s*\{\s*\"name\""
)
"""Matches text that shows that a reply was meant as a tool call, even if no call could be
parsed."""


class Step(NamedTuple):
    """One turn of an episode: the model's reply, and the messages with its results. `is_final`
    means that the episode ends, and `is_malformed` that the reply caused a FormatError."""

    reply: Message
    results: list[Message]
    is_final: bool = False
    is_malformed: bool = False


class ToolProtocol(ABC):
    """The way in which a model uses the tools of the environment class `kind`.

    A tool's output is shortened to `max_chars` characters. The constructor raises InputError if the
    environment does not support the protocol.
    """

    def __init__(self, kind: type, max_chars: int = 0) -> None:
        self._kind = kind
        self._max_chars = max_chars

    @abstractmethod
    def asked(self, problem: Problem) -> Problem:
        """Returns `problem` with a prompt that explains the tools."""

    def act(self, environment: Any, text: str, calls: Sequence[ToolCall]) -> Step:
        """Runs the commands or tool calls of a reply in the environment. Each call must have an
        id."""
        try:
            return self._act(environment, text, calls)
        except FormatError as error:
            result = {"role": "user", "content": f"Format error: {encodable(str(error))}"}
            return Step(_assistant_message(text), [result], is_malformed=True)

    @abstractmethod
    def _act(self, environment: Any, text: str, calls: Sequence[ToolCall]) -> Step: ...

    def _with_prompt(self, problem: Problem, method: str) -> Problem:
        """Rewrites the problem's question with the environment's static method that is named
        `method`, if it has one. That method adds the instructions for the tools."""
        prompt = getattr(self._kind, method, None)
        if prompt is None:
            return problem
        return with_question(problem, lambda question: prompt(question, problem))

    def _shortened(self, text: str) -> str:
        """Cuts the middle out of a tool's output if it is too long."""
        if len(text) <= self._max_chars:
            return text
        half = self._max_chars // 2
        return f"{text[:half]}\n[{len(text) - 2 * half:,} characters left out]\n{text[-half:]}"


class CodeBlocks(ToolProtocol):
    """The protocol in which the environment's `step` method reads the reply's text. The observation
    that it returns becomes a user message."""

    def __init__(self, kind: type, max_chars: int = 0) -> None:
        super().__init__(kind, max_chars)
        if not hasattr(kind, "step"):
            raise InputError(
                f"the environment {kind.__name__} has no step(reply) method, which "
                "rollout.tool_protocol=code_blocks (the default) needs; add that method, or set "
                "rollout.tool_protocol=native"
            )

    def asked(self, problem: Problem) -> Problem:
        return self._with_prompt(problem, "prompt")

    def _act(self, environment: Any, text: str, calls: Sequence[ToolCall]) -> Step:
        if calls:
            raise FormatError(
                "Your tool call did not run, because this task does not accept tool calls. Write "
                "code blocks as the task explains."
            )
        observation = text_or_none(environment.step(text))
        if observation is None:
            return Step(_assistant_message(text), [], is_final=True)
        shown = self._shortened(observation.strip()) or _NO_OUTPUT
        return Step(_assistant_message(text), [{"role": "user", "content": shown}])


class NativeCalls(ToolProtocol):
    """The protocol in which the model calls the environment's `tools` in its native format. Each
    tool is a method of the same name, and each result becomes a message with the role `tool`."""

    def __init__(self, kind: type, max_chars: int = 0) -> None:
        super().__init__(kind, max_chars)
        place = f"rollout.tool_protocol=native: the environment {kind.__name__}"
        try:
            declared = list(getattr(kind, "tools", ()))
            # This validates the tools, and converts them to OpenAI's format for functions.
            self._tools = tools_in([tools_of(declared, are_called=True)]) or []
        except (TypeError, ValueError) as error:
            raise InputError(
                f"{place}: attribute 'tools': {error}; list OpenAI-style function schemas, such as "
                "[{'name': 'guess', 'parameters': {...}}]"
            ) from None
        if not self._tools:
            raise InputError(f"{place} declares no tools; expected a list in its attribute 'tools'")
        functions = (tool["function"] for tool in self._tools)
        self._schemas = {each["name"]: each.get("parameters") or {} for each in functions}
        for name in self._schemas:
            if not callable(getattr(kind, name, None)):
                raise InputError(
                    f"{place} has no method for its tool '{name}'; add a method of that name"
                )

    def asked(self, problem: Problem) -> Problem:
        problem = self._with_prompt(problem, "tool_prompt")
        # The tool definitions are stored in the first user turn, for the chat template.
        turns = with_tools(problem.turns(), {"tools": self._tools})
        return problem.model_copy(update={"prompt": None, "messages": turns})

    def _act(self, environment: Any, text: str, calls: Sequence[ToolCall]) -> Step:
        if not calls:
            self._require_valid_final_reply(text)
            return Step(_assistant_message(text), [], is_final=True)
        parsed = [call._asdict() | {"arguments": _parsed_arguments(call)} for call in calls]
        reply = _assistant_message(text) | _all_encodable(calls_of(parsed))
        results: list[Message] = []
        is_malformed = False
        for call in parsed:
            try:
                shown = _NOT_RUN if is_malformed else self._run(environment, call)
            except FormatError as error:
                shown = f"Format error: {error}"
                is_malformed = True
            if shown is None:
                return Step(reply, results, is_final=True)
            result = {"content": shown, "name": call["name"], "tool_call_id": call["id"]}
            results.append({"role": TOOL} | _all_encodable(result))
        return Step(reply, results, is_malformed=is_malformed)

    def _require_valid_final_reply(self, text: str) -> None:
        """Checks a reply that has no tool call, and raises FormatError unless it may end the
        episode."""
        after_reasoning = text[reasoning_length(text) :]
        if _CALL_MARK.search(after_reasoning):
            raise FormatError("A tool call could not be read, so nothing ran. Write it again.")
        # An environment with a `call_reminder` can be ended only by a tool call. The reminder is
        # the text that tells the model so.
        reminder = getattr(self._kind, "call_reminder", "")
        if reminder or not after_reasoning.strip():
            raise FormatError(f"Your reply has no tool call. {reminder}".strip())

    def _run(self, environment: Any, call: dict[str, Any]) -> str | None:
        """Runs a tool call, and returns its result as text, or None if the call ends the
        episode."""
        arguments = self._validated_arguments(call["name"], call["arguments"])
        result = getattr(environment, call["name"])(**arguments)
        if not isinstance(result, dict):
            text = text_or_none(result)
            if text is None:
                return None
            return self._shortened(text.strip()) or _NO_OUTPUT
        from jinja2.utils import htmlsafe_json_dumps

        # Results are written as HTML-safe JSON, as in mini-swe-agent. This also escapes any tags of
        # the chat template in them.
        shortened = {k: self._shortened(v) if isinstance(v, str) else v for k, v in result.items()}
        return str(htmlsafe_json_dumps(shortened, indent=2))

    def _validated_arguments(self, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
        """Validates a call, and returns only the arguments that the tool declares. Models often add
        others, such as a comment."""
        from jsonschema import ValidationError, validate

        if name not in self._schemas:
            raise FormatError(f"There is no tool {name!r:.100}. Use {', '.join(self._schemas)}.")
        schema = self._schemas[name]
        try:
            validate(arguments, schema)
        except ValidationError as error:
            raise FormatError(f"The call of {name} did not run: {error.message:.200}.") from None
        return {key: arguments[key] for key in schema.get("properties", ()) if key in arguments}


PROTOCOLS: dict[str, type[ToolProtocol]] = {"code_blocks": CodeBlocks, "native": NativeCalls}


def text_or_none(result: object) -> str | None:
    """Checks the return value of an environment's method, and returns it as valid Unicode text or
    None. Raises TypeError for any other type."""
    if not isinstance(result, str | None):
        raise TypeError(
            f"an environment's methods must return a string or None, not {result!r:.60}"
        )
    return encodable(result) if result else result


def _all_encodable(fields: Mapping[str, str]) -> Message:
    """Returns the fields of a message with any invalid Unicode replaced."""
    return {name: encodable(text) for name, text in fields.items()}


def _assistant_message(text: str) -> Message:
    return {"role": "assistant", "content": text}


def _parsed_arguments(call: ToolCall) -> dict[str, Any]:
    try:
        arguments = json.loads(call.arguments or "{}")
    except (ValueError, RecursionError):
        arguments = None
    if not isinstance(arguments, dict):
        raise FormatError(
            f"The arguments of {call.name!r:.100} are not a JSON object, so nothing ran."
        )
    return arguments
