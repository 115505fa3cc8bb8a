"""Partial rollouts inside an engine: a completion is interrupted when the policy changes, keeps its
tokens, and continues under the next policy.

A policy's version is the number of cycles that ended before it began to sample.
"""

import asyncio
import math
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field, replace

from haloforge.rollout.engine import (
    FENCE_LINE,
    INTERRUPTED,
    Completion,
    Engine,
    Prompt,
    end_of_completion,
)
from haloforge.rollout.settings import Sampling
from haloforge.schema.sample import NOT_SAMPLED


class PolicyGate:
    """Holds partial rollouts while the engine has no policy for them."""

    def __init__(self) -> None:
        self.version: int | None = None
        self._waiting: dict[int, asyncio.Event] = {}

    async def wait(self, ticket: int) -> int:
        """Returns the policy's version when the gate is open. Each rollout has its own `ticket`."""
        while self.version is None:
            await self._waiting.setdefault(ticket, asyncio.Event()).wait()
        return self.version

    def open(self, version: int) -> None:
        """The oldest go first, since a step may be waiting for them, and vLLM preempts the last."""
        self.version = version
        for ticket in sorted(self._waiting):
            self._waiting.pop(ticket).set()

    def close(self) -> None:
        self.version = None


@dataclass
class PartialRollout:
    """Generates one completion across interruptions. Its sampling must keep log-probabilities."""

    engine: Engine
    turn: Callable[[], AbstractAsyncContextManager[int]]
    """Waits until the engine may be used, and gives the version of its policy."""
    _versions: list[int] = field(default_factory=list)

    def encode(self, text: str) -> list[int]:
        return self.engine.encode(text)

    def decode(self, token_ids: list[int]) -> str:
        return self.engine.decode(token_ids)

    def versions_of(self, completion: Completion) -> list[int]:
        """The version of the policy that sampled each token of the finished completion."""
        sampled = iter(self._versions)
        logprobs = completion.logprobs or ()
        return [NOT_SAMPLED if math.isnan(each) else next(sampled) for each in logprobs]

    async def generate(
        self, prompt: Prompt, sampling: Sampling, on_first_token: Callable[[], None] | None = None
    ) -> Completion:
        tokens: list[int] = []
        logprobs: list[float] = []
        text = ""
        while len(tokens) < sampling.max_tokens:
            continued = prompt._replace(
                token_ids=prompt.token_ids + tokens, answer_start=prompt.answer_start + text
            )
            # An engine would miss a character or a stop string that begins in its prompt. Sampling
            # those tokens again would bias them, so they are completed one token at a time.
            is_stepping = _ends_in_the_middle(text, prompt, sampling)
            limit = 1 if is_stepping else sampling.max_tokens - len(tokens)
            async with self.turn() as version:
                part = await self.engine.generate(
                    continued._replace(stop=()) if is_stepping else continued,
                    sampling.model_copy(update={"max_tokens": limit}),
                    None if tokens else on_first_token,
                )
            tokens += part.token_ids
            logprobs += part.logprobs or ()
            self._versions += [version] * part.num_tokens
            if is_stepping and part.finish_reason == "stop":  # the token ended the turn
                return Completion(continued.answer_start, tokens, "stop", logprobs)
            if not is_stepping and part.finish_reason != INTERRUPTED:
                return replace(part, token_ids=tokens, logprobs=logprobs)
            text = self.engine.decode_after(prompt.token_ids, tokens)
            end = end_of_completion(prompt, text, sampling)
            if end is not None:
                return Completion(prompt.answer_start + text[: end[0]], tokens, "stop", logprobs)
        return Completion(prompt.answer_start + text, tokens, "length", logprobs)


def _ends_in_the_middle(text: str, prompt: Prompt, sampling: Sampling) -> bool:
    """Whether the text ends inside a character, or with the beginning of a stop string."""
    stops = prompt.stop
    if stops is None:
        stops = (FENCE_LINE,) if sampling.stop_at_fence else ()
    beginnings = (stop[:length] for stop in stops for length in range(1, len(stop)))
    return text.endswith(("\ufffd", *beginnings))
