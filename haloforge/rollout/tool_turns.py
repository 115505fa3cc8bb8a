"""Renders and reads the turns of an episode with native tool calls, inside an engine.

The inference engine keeps an episode's tokens, so after each reply only the text that
follows it has to be rendered.
"""

import copy
import re
import secrets
from collections.abc import Collection
from typing import Any

from haloforge.errors import InputError, ResourceError
from haloforge.rollout.parsers import read_calls, tool_parser_for
from haloforge.schema import Message
from haloforge.tasks.chat import opened_reasoning, render, thoughts_in
from haloforge.tasks.encoding import counts_turns
from haloforge.tasks.tool_replies import MARKERS, ToolReplies
from haloforge.tasks.tools import ToolCall, tools_in

_SETTING = "rollout.tool_protocol=native"


class ToolTurns:
    """Converts between messages and text in the tool-call format of one chat template.

    The constructor raises InputError if vLLM has no parser for that format, and ResourceError if
    vLLM is not installed.
    """

    def __init__(self, tokenizer: Any, template: str, stop_token_ids: Collection[int]) -> None:
        self._tokenizer = copy.copy(tokenizer)
        self._tokenizer.chat_template = template
        self._stop_token_ids = stop_token_ids
        try:
            import vllm  # noqa: F401
        except ImportError:
            raise ResourceError(
                f"{_SETTING} needs vLLM to parse tool calls; install vLLM"
            ) from None
        parser = tool_parser_for(self._tokenizer)
        if parser is None:
            raise InputError(
                f"{_SETTING}: vLLM has no parser for the tool calls that this model writes; set "
                "rollout.tool_protocol=code_blocks, or use another model"
            )
        self.parser = parser
        # If the template ends a prompt with a tag such as `<think>`, this is that tag.
        self._reasoning_tag = opened_reasoning(self._tokenizer)
        added_tokens = tokenizer.added_tokens_decoder.values()
        special_tokens = [token.content for token in added_tokens if token.special]
        stop_tokens = tokenizer.convert_ids_to_tokens([*stop_token_ids])
        # To find where a turn begins and ends, `ToolReplies` renders it with one of the MARKERS in
        # place of its text, and searches for that word. No message may therefore forge a marker.
        marks = [*special_tokens, *stop_tokens, *MARKERS]
        self._special_token_pattern = re.compile("|".join(map(re.escape, marks)))

    def texts(self, messages: list[Message], is_first: bool) -> list[str]:
        """Returns the text that precedes the next reply, in pieces that must be tokenized
        separately.

        This is the whole prompt if `is_first`, and otherwise the text since the last reply. It is
        split inside each special token that a message contains, so that a tool's output cannot
        forge the end of a turn.
        """
        # A random string marks the places at which the rendered text is split afterwards.
        separator = secrets.token_hex(16)

        def split_mark(mark: re.Match[str]) -> str:
            """Inserts the separator after the first character of a special token."""
            token = mark[0]
            return token[0] + separator + token[1:]

        def with_separators(turn: Message) -> Message:
            """Breaks up the special tokens in a message. Assistant turns in the first prompt come
            from the problem, so they stay as they are."""
            content = self._special_token_pattern.sub(split_mark, turn["content"])
            return turn if is_first and turn["role"] == "assistant" else turn | {"content": content}

        turns = [with_separators(turn) for turn in messages]
        if is_first:
            return render(self._tokenizer, turns, generation_prompt=True).split(separator)
        # `ToolReplies` renders the text after a reply. It uses a shortened history, unless the
        # template's text depends on the number of earlier turns, as when it numbers the calls.
        # `counts_turns` finds that out by rendering a sample conversation with the given class.
        depends_on_turn_count = counts_turns(
            self._tokenizer, self._tokenizer.chat_template, ToolReplies
        )
        replies = ToolReplies(self._tokenizer, turns, has_whole_history=depends_on_turn_count)
        return replies.after_last().split(separator)

    def read(self, token_ids: list[int], messages: list[Message]) -> tuple[str, list[ToolCall]]:
        """Decodes a sampled reply. Returns its text, including the reasoning, and its tool
        calls."""
        if token_ids and token_ids[-1] in self._stop_token_ids:
            token_ids = token_ids[:-1]
        text = self._tokenizer.decode(token_ids, skip_special_tokens=False)
        # Tool calls are read only from the text after the reasoning.
        thoughts = thoughts_in(text, self._reasoning_tag)
        response = text.removeprefix(thoughts)
        tools = tools_in(messages) or []
        content, calls = read_calls(self.parser, self._tokenizer, response, tools)
        opening = f"{self._reasoning_tag}\n" if self._reasoning_tag else ""
        return opening + thoughts + content, calls
