"""Chooses vLLM's parsers for a model's tool calls and reasoning, and reads replies with them.

The name of a fine-tuned model says little about its format. So an example reply is rendered with
the model's chat template, and the first parser that reads it back correctly is chosen.
"""

import json
import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from haloforge.schema import Message
from haloforge.tasks.tool_replies import ToolReplies
from haloforge.tasks.tools import BASH, ToolCall, calls_of, tools_in, tools_of

# vLLM's tool-call parsers are tried in this order. A lenient parser, which also accepts other
# formats, comes after the parsers that are made for those formats.
_TOOL_PARSERS = (
    "hermes",
    "qwen3_coder",
    "glm47",
    "gemma4",
    "mistral",
    "deepseek_v31",
    "deepseek_v3",
    "deepseek_v32",
    "kimi_k2",
    "minimax_m2",
    "seed_oss",
    "lfm2",
    "olmo3",
    "granite",
    "llama3_json",
    "llama4_pythonic",
    "pythonic",
)
_REASONING_PARSERS = ("qwen3", "deepseek_r1", "gemma4", "seed_oss")
# This token occurs in the chat template of gpt-oss, which has its own message format.
_GPT_OSS_MARKER = "<|channel|>"
# The parsers are tested on this example conversation. The quotes and the comma in its command
# expose a parser that splits arguments wrongly.
_EXAMPLE_ARGUMENTS = {"command": 'grep -n "a, b" x.py'}
# A turn carries its tool definitions in a field. This one offers the model a shell tool.
_EXAMPLE_QUESTION = {"role": "user", "content": "Look."} | tools_of([BASH], are_called=True)
_EXAMPLE_THOUGHT = "Let me think."
_EXAMPLE_ANSWER = "It is done."


def tool_parser_for(tokenizer: Any) -> str | None:
    """Returns the name of the parser that reads tool calls in the format of the tokenizer's chat
    template, or None if there is no such parser."""
    call = calls_of({"name": BASH["name"], "arguments": _EXAMPLE_ARGUMENTS, "id": "call00001"})
    text = _render_reply(tokenizer, {"role": "assistant", "content": ""} | call)
    if not text:
        return None
    for name in _TOOL_PARSERS:
        with _ignoring_errors():
            _, calls = read_calls(name, tokenizer, text, tools_in([_EXAMPLE_QUESTION]) or [])
            read_back = [(parsed.name, json.loads(parsed.arguments)) for parsed in calls]
            if read_back == [(BASH["name"], _EXAMPLE_ARGUMENTS)]:
                return name
    return None


def reasoning_parser_for(tokenizer: Any) -> str | None:
    """Returns the name of the parser that separates reasoning from the final response in the format
    of the tokenizer's chat template, or None if there is no such parser."""
    from vllm.reasoning import ReasoningParserManager

    content = f"<think>\n{_EXAMPLE_THOUGHT}\n</think>\n\n{_EXAMPLE_ANSWER}"
    thinking_reply = _render_reply(tokenizer, {"role": "assistant", "content": content})
    # A reply without reasoning is tested too, because many parsers would treat all of its text as
    # reasoning.
    plain_reply = _render_reply(tokenizer, {"role": "assistant", "content": _EXAMPLE_ANSWER})
    if "</think>" in thinking_reply and "</think>" not in tokenizer.chat_template:
        return None  # The template does not support reasoning, and has only copied the tags.
    for name in _REASONING_PARSERS:
        with _ignoring_errors():
            parser_class = ReasoningParserManager.get_reasoning_parser(name)
            read_back = [
                _reasoning_and_answer(parser_class(tokenizer), reply)
                for reply in (thinking_reply, plain_reply)
            ]
            if read_back == [(_EXAMPLE_THOUGHT, _EXAMPLE_ANSWER), ("", _EXAMPLE_ANSWER)]:
                return name
    return None


def _reasoning_and_answer(parser: Any, reply: str) -> tuple[str, str]:
    """Splits a reply with one of vLLM's reasoning parsers. A missing part becomes ''."""
    reasoning, answer = parser.extract_reasoning(reply, _request_with_tools([]))
    return (reasoning or "").strip(), (answer or "").strip()


def server_parsers(tokenizer: Any) -> tuple[str | None, str | None]:
    """Returns the names of the tool-call parser and the reasoning parser for vLLM's server."""
    if _GPT_OSS_MARKER in tokenizer.chat_template:  # gpt-oss's parsers work only inside the server.
        return "openai", "openai_gptoss"
    return tool_parser_for(tokenizer), reasoning_parser_for(tokenizer)


def read_calls(
    parser: str, tokenizer: Any, text: str, tools: Sequence[Any]
) -> tuple[str, list[ToolCall]]:
    """Splits a reply, whose reasoning has been removed, into its plain text and its tool calls. A
    call has an id only if the model wrote one."""
    from vllm.tool_parsers import ToolParserManager

    request = _request_with_tools(tools)
    reader = ToolParserManager.get_tool_parser(parser)(tokenizer, request.tools)
    with _without_logs():
        extracted = reader.extract_tool_calls(text, request)
    if not (extracted.tools_called and extracted.tool_calls):
        return text, []
    calls = [
        ToolCall(call.id if call.id in text else "", call.function.name, call.function.arguments)
        for call in extracted.tool_calls
    ]
    return (extracted.content or "").rstrip(), calls


def _render_reply(tokenizer: Any, reply: Message) -> str:
    """Returns the text that a model would write for this reply, or '' if the chat template refuses
    the reply."""
    try:
        return next(ToolReplies(tokenizer, [_EXAMPLE_QUESTION, reply]).since(0)).text
    except ValueError:
        return ""


def _request_with_tools(tools: Sequence[Any]) -> Any:
    """Returns an empty chat request that offers `tools`, because vLLM's parsers need a request."""
    from vllm.entrypoints.openai.chat_completion.protocol import ChatCompletionRequest

    return ChatCompletionRequest(messages=[], tools=list(tools) or None)


@contextmanager
def _ignoring_errors() -> Iterator[None]:
    """Ignores the errors and logs of a parser that is being tried out."""
    try:
        with _without_logs():
            yield
    except Exception:  # Another model's parser may raise anything, e.g. for a missing token.
        return


@contextmanager
def _without_logs() -> Iterator[None]:
    """Silences vLLM's logger, which would log a traceback for each malformed tool call."""
    logger = logging.getLogger("vllm")
    level = logger.level
    logger.setLevel(logging.CRITICAL)
    try:
        yield
    finally:
        logger.setLevel(level)
