"""Splits a conversation into the text that a model is given and the text that it writes.

A chat template renders only whole conversations, so rendering each prompt would take quadratic
time. A reply is rendered after the first question and the previous reply alone instead.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from haloforge.schema import Message
from haloforge.tasks.chat import (
    after_reply,
    continuation,
    end_of_turn_ids,
    render,
    split_reasoning,
    without_end,
)
from haloforge.tasks.tools import is_trajectory

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase


class Reply(NamedTuple):
    """The turn at `position`: the text that is `given` before it, its `text`, and the token that
    ends it. That is empty if the template goes on without one."""

    position: int
    given: str
    text: str
    end: str


class Replies:
    """The replies of a conversation without calls. With `has_whole_history`, each is rendered after
    all earlier turns, as a template needs it that numbers them."""

    def __init__(
        self,
        tokenizer: "PreTrainedTokenizerBase",
        messages: list[Message],
        has_whole_history: bool = False,
    ) -> None:
        self._tokenizer = tokenizer
        self._messages = messages
        self._has_whole_history = has_whole_history
        self._ends = [*map(str, tokenizer.convert_ids_to_tokens(end_of_turn_ids(tokenizer)))]
        roles = [turn["role"] for turn in messages]
        question = roles.index("user") if "user" in roles else 0
        self._first = roles.index("assistant", question)
        self._positions = [at for at, role in enumerate(roles) if role == "assistant"]

    def since(self, start: int) -> Iterator[Reply]:
        """The replies from the turn `start` on. Raises ValueError if the template refuses them."""
        positions = [at for at in self._positions if at >= start]
        messages = self._messages
        keeps_replies = is_trajectory(messages)
        end = self._ends[0]
        replies: list[Reply] = []
        given = ""
        previous = 0
        for at, following in zip(positions, [*positions[1:], len(messages)], strict=True):
            history = [*self._before(previous), *messages[previous:at]]
            prompt = self._render(history)
            after = self._render([*history, *messages[at:following]], following < len(messages))
            # In a trajectory, each reply was the last turn when it was written.
            told = self._render([*history, messages[at]], False) if keeps_replies else after
            content = messages[at]["content"]
            text = continuation(prompt, content)
            if told.startswith(prompt):
                # Without its opening tag, which the prompt may have, reasoning is not recognised.
                answer = content if split_reasoning(content)[0] else text
                text = _as_told(told[len(prompt) :], answer, end) or text
            replies.append(Reply(at, given if previous else prompt, text, end))
            previous = at
            if after.startswith(prompt + text + end) or following == len(messages):
                given = after.removeprefix(prompt + text + end)
            elif keeps_replies:
                given = without_end(after_reply(self._tokenizer, messages[at + 1 : following]), end)
            else:  # the model never writes the rewritten text
                replies.clear()
        if (first := replies[0].position) != positions[0]:
            replies[0] = replies[0]._replace(given=self._render(messages[:first]))
        yield from replies

    def _before(self, position: int) -> list[Message]:
        """The turns that stand for the history before a reply."""
        return self._messages[: position if self._has_whole_history else min(position, self._first)]

    def _render(self, turns: list[Message], generation_prompt: bool = True) -> str:
        return render(self._tokenizer, turns, generation_prompt)


def _as_told(told: str, answer: str, end: str) -> str:
    """`answer` with all that the template puts around it, such as white space, empty reasoning or a
    channel: `told` has that up to `end`. It is empty if the template drops or rewrites a part."""
    body, (thoughts, bare) = told.partition(end)[0], split_reasoning(answer)
    if answer.startswith("<|channel|>") or not bare.strip():  # the model's own marks stay
        return ""
    return body if body.rstrip().endswith(bare.strip()) and thoughts in body else ""
