"""Renders and reads the turns of an episode with native tool calls, inside an engine."""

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
    """For one chat `template`. Raises InputError if vLLM has no parser for its calls, and
    ResourceError if vLLM is missing."""

    def __init__(self, tokenizer: Any, template: str, stop_token_ids: Collection[int]) -> None:
        self._tokenizer = copy.copy(tokenizer)
        self._tokenizer.chat_template = template
        self._stop_token_ids = stop_token_ids
        try:
            import vllm  # noqa: F401
        except ImportError:
            raise ResourceError(f"{_SETTING} needs vLLM for its parsers of tool calls") from None
        parser = tool_parser_for(self._tokenizer)
        if parser is None:
            raise InputError(
                f"{_SETTING}: no parser of vLLM reads the tool calls of this model's chat "
                "template; use code_blocks, or a server that parses them"
            )
        self.parser = parser
        self._reasoning = opened_reasoning(self._tokenizer)
        added = [each.content for each in tokenizer.added_tokens_decoder.values() if each.special]
        ends = tokenizer.convert_ids_to_tokens([*stop_token_ids])
        self._marks = re.compile("|".join(map(re.escape, [*added, *ends, *MARKERS])))

    def texts(self, messages: list[Message], is_first: bool) -> list[str]:
        """The prompt, or the text between the last reply and the next one. It is cut inside each
        special token of a message, so that an output cannot end its turn."""
        cut = secrets.token_hex(16)

        def with_cuts(turn: Message) -> Message:
            content = self._marks.sub(lambda mark: mark[0][0] + cut + mark[0][1:], turn["content"])
            return turn if is_first and turn["role"] == "assistant" else turn | {"content": content}

        turns = [*map(with_cuts, messages)]
        if is_first:
            return render(self._tokenizer, turns, generation_prompt=True).split(cut)
        is_counted = counts_turns(self._tokenizer, self._tokenizer.chat_template, ToolReplies)
        return ToolReplies(self._tokenizer, turns, is_counted).after_last().split(cut)

    def read(self, token_ids: list[int], messages: list[Message]) -> tuple[str, list[ToolCall]]:
        """The text of a sampled reply with its reasoning, and its calls."""
        if token_ids and token_ids[-1] in self._stop_token_ids:
            token_ids = token_ids[:-1]
        text = self._tokenizer.decode(token_ids, skip_special_tokens=False)
        thoughts = thoughts_in(text, self._reasoning)
        answer = text.removeprefix(thoughts)
        said, calls = read_calls(self.parser, self._tokenizer, answer, tools_in(messages) or [])
        opening = f"{self._reasoning}\n" if self._reasoning else ""
        return opening + thoughts + said, calls
