"""Gives a model's reasoning a separate token budget, so that long reasoning cannot use up the
tokens of the final response.

The engine first generates the reasoning, up to its closing tag, and then the response. vLLM's
`thinking_token_budget` is not used. It counts both parts toward `max_tokens`, and does not
distinguish the tokens that it inserts from the tokens that the policy sampled.

The finish reason "length" means that a call ran out of tokens, so the completion can be
continued.
"""

import math
from collections.abc import Callable, Collection
from dataclasses import replace

from haloforge.rollout.engine import REASONING_START_PATTERN, Completion, Engine, Prompt
from haloforge.rollout.partial import PartialRollout
from haloforge.rollout.settings import Sampling
from haloforge.verify.extraction.blocks import REASONING_END_TAG, closing_tag

# This many tokens are generated first, to see whether the model starts with reasoning.
_FIRST_TOKENS = 16
# A tokenizer decodes the first bytes of a multi-byte character as this replacement character.
_INCOMPLETE_CHARACTER = "\ufffd"


async def complete(
    engine: Engine | PartialRollout,
    prompt: Prompt,
    sampling: Sampling,
    stop_token_ids: Collection[int],
    on_first_token: Callable[[], None] | None = None,
) -> Completion:
    """Completes the prompt, with at most `sampling.thinking_tokens` tokens of reasoning and
    `sampling.max_tokens` tokens after it.

    Reasoning that reaches its limit is closed by inserting the closing tag. The inserted tokens
    have the log-probability NaN, because the policy did not sample them.
    """
    budget = sampling.thinking_tokens
    response_has_begun = not prompt.may_reason or prompt.answer_start.strip()
    if budget is None or response_has_begun:
        return await engine.generate(prompt, sampling, on_first_token)
    growing = _GrowingCompletion(engine, prompt, sampling, on_first_token)
    # If the prompt has not opened the reasoning, the first tokens show whether the model does.
    if not prompt.reasoning:
        await growing.extend(min(_FIRST_TOKENS, sampling.max_tokens), prompt.stop)
        await growing.finish_character()
    opening_tag = REASONING_START_PATTERN.match(prompt.reasoning + growing.so_far.text)
    if not growing.is_cut_off():
        return growing.so_far
    if opening_tag is None:  # The model does not reason.
        remaining = sampling.max_tokens - growing.so_far.num_tokens
        if remaining:
            await growing.extend(remaining, prompt.stop)
        return growing.so_far
    # If the reasoning has no closing tag yet, it continues until that tag or its limit.
    if not REASONING_END_TAG.search(growing.so_far.text):
        tag = closing_tag(opening_tag[1])
        closing_text = f"\n{tag}\n\n"
        closing_ids = engine.encode(closing_text)
        remaining = budget - growing.so_far.num_tokens - len(closing_ids)
        if remaining > 0:
            await growing.extend(remaining, stop=(tag,))
        if growing.is_cut_off():  # The reasoning has reached its limit.
            growing.insert(closing_text, closing_ids)
        elif growing.so_far.token_ids[-1] in stop_token_ids:  # The model has ended its turn.
            return growing.so_far
        else:  # The model wrote the closing tag itself.
            growing.restore_stop_string(tag)
    await growing.extend(sampling.max_tokens, prompt.stop)
    return growing.so_far


class _GrowingCompletion:
    """Builds one completion, `so_far`, from several calls to the engine."""

    def __init__(
        self,
        engine: Engine | PartialRollout,
        prompt: Prompt,
        sampling: Sampling,
        on_first_token: Callable[[], None] | None,
    ) -> None:
        self._engine = engine
        self._prompt = prompt
        self._sampling = sampling
        self._on_first_token = on_first_token
        logprobs: list[float] | None = [] if sampling.logprobs else None
        self.so_far = Completion(prompt.answer_start, [], "length", logprobs)

    def is_cut_off(self) -> bool:
        """Returns whether the completion can be continued, because nothing has ended it yet."""
        return self.so_far.finish_reason == "length"

    async def extend(self, max_tokens: int, stop: tuple[str, ...] | None) -> None:
        """Continues the completion by at most `max_tokens` tokens, or until a string in `stop`."""
        token_ids = [*self._prompt.token_ids, *self.so_far.token_ids]
        prompt = self._prompt._replace(
            token_ids=token_ids, answer_start=self.so_far.text, stop=stop
        )
        sampling = self._sampling.model_copy(update={"max_tokens": max_tokens})
        continuation = await self._engine.generate(prompt, sampling, self._on_first_token)
        self._on_first_token = None  # Only the first call to the engine gets the callback.
        self.so_far = _joined(self.so_far, continuation)

    async def finish_character(self) -> None:
        """Generates single tokens while the completion ends inside a multi-byte character. If a
        normal call began there, vLLM would repeat the whole prompt in its output."""
        while (
            self.is_cut_off()
            and self.so_far.num_tokens < self._sampling.max_tokens
            and self._engine.decode(self.so_far.token_ids).endswith(_INCOMPLETE_CHARACTER)
        ):
            await self.extend(1, stop=())
            text = self._prompt.answer_start + self._engine.decode(self.so_far.token_ids)
            self.so_far = replace(self.so_far, text=text)

    def insert(self, text: str, token_ids: list[int]) -> None:
        """Appends text that the model did not generate, together with its tokens."""
        logprobs = [math.nan] * len(token_ids) if self._sampling.logprobs else None
        inserted = Completion(self.so_far.text + text, token_ids, "length", logprobs)
        self.so_far = _joined(self.so_far, inserted)

    def restore_stop_string(self, stop: str) -> None:
        """Appends the string at which the engine stopped, which it left out of the text."""
        self.so_far = replace(self.so_far, text=self.so_far.text + stop)


def _joined(first: Completion, second: Completion) -> Completion:
    """Joins a completion and its continuation. The text of `second` already includes the text of
    `first`, so only the tokens and log-probabilities are concatenated."""
    logprobs = None if second.logprobs is None else [*(first.logprobs or []), *second.logprobs]
    return replace(second, token_ids=[*first.token_ids, *second.token_ids], logprobs=logprobs)
