"""Chooses vLLM's parsers for a model's tool calls and reasoning, and reads replies with them.

A model's name says little about its format once it is fine-tuned. So the chat template writes a
reply, and the first parser that reads it back is the right one.
"""

import json
import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from haloforge.schema import Message
from haloforge.tasks.tool_replies import ToolReplies
from haloforge.tasks.tools import BASH, ToolCall, calls_of, tools_in, tools_of

# A lenient parser comes after those for the formats that it would also accept.
_TOOL_PARSERS = (
    *("hermes", "qwen3_coder", "glm47", "gemma4", "mistral", "deepseek_v31", "deepseek_v3"),
    *("deepseek_v32", "kimi_k2", "minimax_m2", "seed_oss", "lfm2", "olmo3", "granite"),
    *("llama3_json", "llama4_pythonic", "pythonic"),
)
_REASONING_PARSERS = ("qwen3", "deepseek_r1", "gemma4", "seed_oss")
_HARMONY = "<|channel|>"
_ARGUMENTS = {"command": 'grep -n "a, b" x.py'}
_QUESTION = {"role": "user", "content": "Look."} | tools_of([BASH], are_called=True)
_THOUGHT, _ANSWER = "Let me think.", "It is done."


def tool_parser_for(tokenizer: Any) -> str | None:
    """The name of the parser that reads the calls of the tokenizer's chat template, if any."""
    call = calls_of({"name": BASH["name"], "arguments": _ARGUMENTS, "id": "call00001"})
    text = _written(tokenizer, {"role": "assistant", "content": ""} | call)
    for name in _TOOL_PARSERS if text else ():
        with _trying():
            _, calls = read_calls(name, tokenizer, text, tools_in([_QUESTION]) or [])
            found = [(each.name, json.loads(each.arguments)) for each in calls]
            if found == [(BASH["name"], _ARGUMENTS)]:
                return name
    return None


def reasoning_parser_for(tokenizer: Any) -> str | None:
    """The name of the parser that separates the template's reasoning from its answer, if any."""
    from vllm.reasoning import ReasoningParserManager

    contents = (f"<think>\n{_THOUGHT}\n</think>\n\n{_ANSWER}", _ANSWER)
    texts = [_written(tokenizer, {"role": "assistant", "content": each}) for each in contents]
    if "</think>" in texts[0] and "</think>" not in tokenizer.chat_template:
        return None  # the template knows no reasoning, and has only copied its tags
    for name in _REASONING_PARSERS:
        with _trying():
            kind = ReasoningParserManager.get_reasoning_parser(name)
            parsed = (kind(tokenizer).extract_reasoning(text, _request([])) for text in texts)
            # Many parsers would take all of a reply without reasoning for reasoning.
            found = [(part or "").strip() for parts in parsed for part in parts]
            if found == [_THOUGHT, _ANSWER, "", _ANSWER]:
                return name
    return None


def server_parsers(tokenizer: Any) -> tuple[str | None, str | None]:
    """The parsers of tool calls and of reasoning for vLLM's server."""
    if _HARMONY in tokenizer.chat_template:  # gpt-oss, whose parsers work only inside the server
        return "openai", "openai_gptoss"
    return tool_parser_for(tokenizer), reasoning_parser_for(tokenizer)


def read_calls(
    parser: str, tokenizer: Any, text: str, tools: Sequence[Any]
) -> tuple[str, list[ToolCall]]:
    """The text beside the calls of a reply without reasoning, and the calls. A call has an id only
    if the model wrote one."""
    from vllm.tool_parsers import ToolParserManager

    request = _request(tools)
    reader = ToolParserManager.get_tool_parser(parser)(tokenizer, request.tools)
    with _without_logs():
        found = reader.extract_tool_calls(text, request)
    if not (found.tools_called and found.tool_calls):
        return text, []
    calls = [
        ToolCall(call.id if call.id in text else "", call.function.name, call.function.arguments)
        for call in found.tool_calls
    ]
    return (found.content or "").rstrip(), calls


def _written(tokenizer: Any, reply: Message) -> str:
    """The text that a model writes for this reply. It is empty if the template refuses it."""
    try:
        return next(ToolReplies(tokenizer, [_QUESTION, reply]).since(0)).text
    except ValueError:
        return ""


def _request(tools: Sequence[Any]) -> Any:
    from vllm.entrypoints.openai.chat_completion.protocol import ChatCompletionRequest

    return ChatCompletionRequest(messages=[], tools=list(tools) or None)


@contextmanager
def _trying() -> Iterator[None]:
    try:
        with _without_logs():
            yield
    except Exception:  # a parser for another model may raise anything, as for a missing token
        return


@contextmanager
def _without_logs() -> Iterator[None]:
    """vLLM logs a traceback for each malformed call."""
    logger = logging.getLogger("vllm")
    level = logger.level
    logger.setLevel(logging.CRITICAL)
    try:
        yield
    finally:
        logger.setLevel(level)
