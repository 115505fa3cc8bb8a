"""Finds the replies of a conversation with tool calls in the text of any chat template.

Templates rewrite earlier turns, so the rendering of a conversation is not a prefix of the rendering
of its continuation. This module therefore renders stand-ins: turns whose text is replaced by a
marker. The markers show where a turn begins and ends in the rendered text.

Training needs its exact text, because only that text gets a loss. In ChatML, the terms
of this module mean the following:

    <|im_start|>user\\nQUESTION<|im_end|>\\n<|im_start|>assistant\\nCALL<|im_end|>\\n...RESULT...

- The "opening" is the end of the prompt, between QUESTION and CALL.
- The "text" is what the model writes, here CALL, and the "end" is the token that ends it.
- The "closing" is what the template writes after a reply if that reply is the last turn.
- The "gap" is everything between a reply and the next reply, including the tool's RESULT.
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from haloforge.schema import Message
from haloforge.tasks.chat import (
    OPEN_REASONING_AT_END,
    SENTINEL,
    continuation,
    first_mark,
    render,
    split_reasoning,
)
from haloforge.tasks.replies import Replies, Reply
from haloforge.tasks.tools import CALLS, TOOL, TOOLS, calls_of, with_first_calls, without
from haloforge.verify.extraction.blocks import OPENS_REASONING, REASONING_END_TAG

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

_TEXT_MARKER = "haloforgecalltext"
"""The marker for the text that a reply has in addition to its tool call. Gemma's template writes
that text after the call's result."""
MARKERS = (SENTINEL, _TEXT_MARKER)
_TAG_OR_CHARACTER = re.compile(r"<[^<>\s]{1,60}>|\[/?[A-Z_]{1,60}\]|.", re.S)
"""Matches a whole tag, such as `<|im_end|>` or `[/INST]`, or else a single character."""
_EMPTY_REASONING = re.compile(rf"\s*(?:{OPENS_REASONING})\s*(?:{REASONING_END_TAG.pattern})\s*")
"""Matches reasoning tags with nothing between them, such as `<think></think>`."""


class _RenderedReply(NamedTuple):
    """The rendered text of one reply and around it, in the terms of the module's docstring."""

    opening: str
    text: str
    end: str
    gap: str


class ToolReplies(Replies):
    """The replies of a conversation with tool calls.

    Each reply is rendered as it appears in later prompts. If later prompts drop a part of it, it is
    rendered as if it were the last turn.

    The base class provides `_reply_positions` (the indices of the assistant's turns), `_end_tokens`
    (the tokens that can end a turn), `_render(turns, generation_prompt)`, and `_history_before`,
    which returns the turns to render before a reply, usually only those before the first reply.
    """

    def since(self, start: int) -> Iterator[Reply]:
        """Yields the replies from the turn at index `start` on. Raises ValueError if the template
        drops a part of them."""
        messages = self._messages
        positions = [
            position
            for position in self._reply_positions
            if position >= max(start, self._first_reply)
        ]
        history = messages[: positions[0]]
        # `given` is the text that the model reads before a reply: first the prompt, then each gap.
        given = self._render(history)
        # Some templates write a reply's prose after the result of its call. That prose is yielded
        # as a separate reply in the next round of the loop.
        deferred_reply: Reply | None = None
        next_positions = [*positions[1:], len(messages)]
        for position, next_position in zip(positions, next_positions, strict=True):
            turn = messages[position]
            # The context ends with a marker, so the text after that marker belongs to this reply.
            context = [*history[:-1], _marked(history[-1])]
            is_last = next_position == len(messages)
            if is_last:
                later_turns = _placeholder_turns_after(turn)
            else:
                later_turns = messages[position + 1 : next_position]
            next_history = [*self._history_before(position), _stand_in(turn), *later_turns]
            rendered = self._render_reply(context, turn, later_turns, next_history, is_last)

            kept_opening, text = self._split_off_opening(rendered.opening, rendered.text, turn)
            dropped_opening = rendered.opening.removeprefix(kept_opening)
            given = given.removesuffix(dropped_opening)
            if deferred_reply:
                tool_result, _, given = given.partition(_TEXT_MARKER)
                yield deferred_reply._replace(given=tool_result)
                deferred_reply = None

            thoughts, prose = split_reasoning(turn["content"])
            has_prose_in_gap = _TEXT_MARKER in rendered.gap and not is_last
            if has_prose_in_gap:
                deferred_reply = Reply(position, given="", text=prose.strip(), end="")
            elif not _contains(text, prose):
                raise _dropped_error(f"text beside a tool call (turn {position + 1})")
            if not _contains(text, thoughts):
                text = self._with_reasoning(context, kept_opening, text, thoughts)
            end = rendered.end
            if end not in self._end_tokens and is_last:
                end = self._end_tokens[0]
            yield Reply(position, given, text, end)
            given = rendered.gap
            history = next_history

    def _render_reply(
        self,
        context: list[Message],
        turn: Message,
        later_turns: list[Message],
        next_history: list[Message],
        is_last: bool,
    ) -> _RenderedReply:
        """Renders the reply `turn` between `context` and `later_turns`. `next_history` ends with a
        stand-in for the reply and the same later turns. The text may still include the opening."""
        opening = self._text_after_marker(context, generation_prompt=True)
        text = self._text_after_marker([*context, turn], generation_prompt=False).rstrip()
        gap = ""
        is_complete = is_last and text.endswith(tuple(self._end_tokens))
        if not is_complete:  # The turns after the reply show where it ends.
            text, gap = self._split_when_followed(text, next_history, len(later_turns), turn)
            next_prompt = [*context, turn, *later_turns]
            text = self._text_in_next_prompt(next_prompt, opening, gap, turn) or text
        text, end, gap = self._split_at_end(text, gap)
        return _RenderedReply(opening, text, end, gap)

    def after_last(self) -> str:
        """Returns the text that a model is given after the token that ended its last reply. It
        consists of the turns that follow that reply, and the opening of the next reply."""
        at = self._reply_positions[-1]
        turn = self._messages[at] | {"content": ""}
        try:
            return self._gap_after(at, turn)
        except ValueError:
            # Llama 3.1 can generate several calls, but its template accepts only one.
            return self._gap_after(at, with_first_calls([turn])[0])

    def _gap_after(self, at: int, turn: Message) -> str:
        """Returns the text after the token that ends `turn`, the reply at index `at`."""
        later = self._messages[at + 1 :]
        history = [*self._history_before(at), _stand_in(turn)]
        closing = self._text_after_marker(history, generation_prompt=False).rstrip()
        closing, gap = self._split_when_followed(closing, [*history, *later], len(later), turn)
        _, _, after_end = self._split_at_end(closing, gap)
        return after_end

    def _text_after_marker(self, turns: list[Message], generation_prompt: bool) -> str:
        """Renders `turns`, and returns the text after the last marker."""
        _, marker, tail = self._render(turns, generation_prompt).rpartition(SENTINEL)
        if not marker:
            raise _dropped_error("tool calls or their results")
        return tail

    def _split_when_followed(
        self, text: str, history: list[Message], num_later: int, turn: Message
    ) -> tuple[str, str]:
        """Returns the text of a reply when other turns follow it, and the text that follows the
        reply.

        `text` is the rendering of `turn` as a last turn. The ending that the template writes only
        for a last turn is removed from it. `history` ends with a stand-in for the reply and
        `num_later` further turns.
        """
        through_reply = history[: len(history) - num_later]
        closing = self._text_after_marker(through_reply, generation_prompt=False).rstrip()
        after = self._text_after_marker(history, generation_prompt=True)
        # What both renderings share belongs to the reply. The rest of `after` is the gap.
        shared = _common_start(closing, after)
        prose = _prose_of(turn)
        final_ending = closing.removeprefix(shared).replace(_TEXT_MARKER, prose)
        return text.removesuffix(final_ending), after.removeprefix(shared)

    def _text_in_next_prompt(
        self, turns: list[Message], opening: str, gap: str, turn: Message
    ) -> str:
        """Returns the text of `turn` as it appears in the next prompt, or an empty string if that
        prompt drops a part of the turn."""
        text = self._text_after_marker(turns, generation_prompt=True)
        if not (text.startswith(opening) and text.endswith(gap)):
            return ""
        text = text.removesuffix(gap)
        thoughts, prose = split_reasoning(turn["content"])
        return text if _contains(text, thoughts) and _contains(text, prose) else ""

    def _split_at_end(self, text: str, gap: str) -> tuple[str, str, str]:
        """Returns a reply's text, the token that ends the reply, and the text after that token. The
        token is either the last token of `text` or the first token of `gap`."""
        for end in self._end_tokens:
            if text.endswith(end):
                return text.removesuffix(end), end, gap
        end = first_mark(self._tokenizer, gap)
        if not end:
            return text, end, gap
        before_end, _, after_end = gap.partition(end)
        return text + before_end, end, after_end

    def _split_off_opening(self, opening: str, text: str, turn: Message) -> tuple[str, str]:
        """Returns the part of the prompt's `opening` that is kept, and the reply that follows it.
        The rendered `text` may not begin with the whole opening if either the prompt or the turn
        has reasoning, but not both."""
        if text.startswith(opening):
            return opening, text.removeprefix(opening)
        shared = _common_start(opening, text)
        reply = text.removeprefix(shared)
        has_thoughts = bool(split_reasoning(turn["content"])[0])
        if _EMPTY_REASONING.fullmatch(opening.removeprefix(shared)) and not has_thoughts:
            # The empty reasoning is kept, because it is in every prompt that the model will see.
            return opening, reply
        # If the prompt ends with an open `<think>`, a reply without reasoning must first close it.
        if OPEN_REASONING_AT_END.search(opening) and not REASONING_END_TAG.search(reply):
            return opening, reply if has_thoughts else continuation(opening, reply)
        return shared, reply

    def _with_reasoning(
        self, context: list[Message], opening: str, text: str, thoughts: str
    ) -> str:
        """Restores the reasoning that the template has removed from a reply. Raises ValueError if
        the template's reasoning tags cannot be found."""
        tagged = f"<think>\n{thoughts}\n</think>\n\n"
        # Mistral's templates refuse a call whose id does not have nine characters.
        call = {"role": "assistant", "content": ""} | calls_of({"name": "x", "id": "x" * 9})
        # Gemma's first template writes reasoning only before a call. So a dummy call is rendered
        # with and without the reasoning, and the difference is the reasoning with its tags.
        with suppress(ValueError):
            plain = self._text_after_marker([*context, call], generation_prompt=False)
            call_text = plain.removeprefix(opening)
            reasoned_call = call | {"content": tagged}
            reasoned = self._text_after_marker([*context, reasoned_call], generation_prompt=False)
            only_adds_reasoning = reasoned.startswith(opening) and reasoned.endswith(call_text)
            if thoughts in reasoned and only_adds_reasoning:
                rendered_reasoning = reasoned.removeprefix(opening).removesuffix(call_text)
                return rendered_reasoning + text
        has_think_tags = "</think>" in self._tokenizer.chat_template
        if not has_think_tags or REASONING_END_TAG.search(opening + text):
            raise _dropped_error("reasoning")
        return continuation(opening, tagged + text)


def _marked(turn: Message) -> Message:
    """Returns the turn before a reply with its text replaced by a marker. A tool call gets the
    marker in its arguments."""
    return _stand_in(turn) if CALLS in turn else turn | {"content": SENTINEL}


def _stand_in(turn: Message) -> Message:
    """Returns a reply with its content replaced by markers. Its tool calls keep their structure,
    but each argument's value becomes SENTINEL."""
    if CALLS not in turn:
        return {"role": "assistant", "content": SENTINEL}
    calls = json.loads(turn[CALLS])
    for call in calls:
        function = call["function"]
        function["arguments"] = dict.fromkeys(function["arguments"] or ["x"], SENTINEL)
    content = _TEXT_MARKER if _prose_of(turn) else ""
    return {"role": "assistant", "content": content} | calls_of(calls)


def _prose_of(turn: Message) -> str:
    """Returns a reply's text without its reasoning and its tool calls."""
    _, prose = split_reasoning(turn["content"])
    return prose.strip()


def _placeholder_turns_after(turn: Message) -> list[Message]:
    """Returns placeholder turns that could follow the last reply. They are needed because GLM ends
    a reply only with the token that starts the next turn."""
    if CALLS not in turn:
        return [{"role": "user", "content": "x"}]
    return [
        {"role": TOOL, "content": "x", "name": "x", "tool_call_id": call.get("id", "")}
        for call in json.loads(turn[CALLS])
    ]


def _common_start(first: str, second: str) -> str:
    """Returns the longest common prefix of two texts that does not end inside a tag."""
    shared = []
    for one, other in zip(
        _TAG_OR_CHARACTER.finditer(first), _TAG_OR_CHARACTER.finditer(second), strict=False
    ):
        if one[0] != other[0]:
            break
        shared.append(one[0])
    return "".join(shared)


def _contains(text: str, part: str) -> bool:
    """Returns whether `text` contains `part`. White space is ignored, because templates change
    it."""
    return "".join(part.split()) in "".join(text.split())


def _dropped_error(part: str) -> ValueError:
    return ValueError(
        f"the model's chat template drops the conversation's {part}; use a model that was "
        "made for such tool calls, such as Qwen2.5-Coder-Instruct"
    )


def require_tools(tokenizer: "PreTrainedTokenizerBase", messages: list[Message]) -> None:
    """Raises ValueError if the chat template drops any of the conversation's tools, calls or
    results."""
    rendered = render(tokenizer, messages, generation_prompt=False)
    for marker in MARKERS:
        if marker in rendered:
            raise ValueError(
                f"a conversation with tools cannot contain the word {marker!r}, which haloforge "
                "uses internally to find the turns; remove that word"
            )
    # Each variant lacks or changes one part. If it renders to the same text, the template ignores
    # that part.
    variants = {
        "tool calls": without(messages, CALLS),
        "parallel tool calls": with_first_calls(messages),
        "tool results": [t | {"content": SENTINEL} if t["role"] == TOOL else t for t in messages],
        "tools": without(messages, TOOLS),
    }
    for part, variant in variants.items():
        try:
            is_dropped = (
                variant != messages
                and render(tokenizer, variant, generation_prompt=False) == rendered
            )
        except ValueError:
            # The template refuses the changed conversation, so it does not ignore this part.
            continue
        if is_dropped:
            raise _dropped_error(part)
