"""Runs partial rollouts inside an engine. A partial rollout is a completion that is interrupted
when the policy changes, keeps its tokens, and continues under the next policy.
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
    """Makes partial rollouts wait while the engine has no policy for them. `version` is the version
    of the loaded policy, or None while the gate is closed."""

    def __init__(self) -> None:
        self.version: int | None = None
        self._waiting: dict[int, asyncio.Event] = {}

    async def wait(self, ticket: int) -> int:
        """Waits until the gate is open, and returns the policy's version. `ticket` is a number that
        is unique to the rollout, and lower for older rollouts."""
        while self.version is None:
            await self._waiting.setdefault(ticket, asyncio.Event()).wait()
        return self.version

    def open(self, version: int) -> None:
        """Lets the waiting rollouts continue, oldest first. A training step may be waiting for the
        oldest ones, and vLLM preempts the requests that came last."""
        self.version = version
        for ticket in sorted(self._waiting):
            self._waiting.pop(ticket).set()

    def close(self) -> None:
        self.version = None


@dataclass
class PartialRollout:
    """Generates one completion across interruptions, and records which policy sampled each token.

    It wraps an engine, and offers the same `encode`, `decode` and `generate`. `Sampling.logprobs`
    must be on, because log-probabilities tell sampled tokens from inserted ones.
    """

    engine: Engine
    turn: Callable[[], AbstractAsyncContextManager[int]]
    """Returns a context manager that waits until the engine may be used, and yields the version of
    the loaded policy."""
    _versions: list[int] = field(default_factory=list)

    def encode(self, text: str) -> list[int]:
        return self.engine.encode(text)

    def decode(self, token_ids: list[int]) -> str:
        return self.engine.decode(token_ids)

    def versions_of(self, completion: Completion) -> list[int]:
        """Returns the version of the policy that sampled each token of the finished completion. A
        token that was inserted instead of sampled has NaN as its log-probability, and gets
        NOT_SAMPLED."""
        sampled = iter(self._versions)
        logprobs = completion.logprobs or ()
        return [NOT_SAMPLED if math.isnan(logprob) else next(sampled) for logprob in logprobs]

    async def generate(
        self, prompt: Prompt, sampling: Sampling, on_first_token: Callable[[], None] | None = None
    ) -> Completion:
        """Generates the completion in parts. After each interruption, the tokens so far are
        appended to the prompt, and a new request continues from there.

        `prompt.answer_start` is prefilled text with which the returned completion begins.
        """
        tokens: list[int] = []
        logprobs: list[float] = []
        text = ""
        while len(tokens) < sampling.max_tokens:
            continued = prompt._replace(
                token_ids=prompt.token_ids + tokens, answer_start=prompt.answer_start + text
            )
            # An engine would miss a multi-byte character or a stop string that begins in its
            # prompt. Discarding and resampling that beginning would bias the sample, so the rest is
            # generated one token at a time and checked here.
            token_by_token = _ends_in_the_middle(text, prompt, sampling)
            limit = 1 if token_by_token else sampling.max_tokens - len(tokens)
            async with self.turn() as version:
                part = await self.engine.generate(
                    continued._replace(stop=()) if token_by_token else continued,
                    sampling.model_copy(update={"max_tokens": limit}),
                    None if tokens else on_first_token,
                )
            tokens += part.token_ids
            logprobs += part.logprobs or ()
            self._versions += [version] * part.num_tokens
            if token_by_token and part.finish_reason == "stop":  # The model sampled a stop token.
                return Completion(continued.answer_start, tokens, "stop", logprobs)
            if not token_by_token and part.finish_reason != INTERRUPTED:
                return replace(part, token_ids=tokens, logprobs=logprobs)
            # The engine has not finished the completion, so look for a stop string here.
            text = self.engine.decode_after(prompt.token_ids, tokens)
            end = end_of_completion(prompt, text, sampling)
            if end is not None:
                kept_text = text[: end.kept_chars]
                return Completion(prompt.answer_start + kept_text, tokens, "stop", logprobs)
        return Completion(prompt.answer_start + text, tokens, "length", logprobs)


def _ends_in_the_middle(text: str, prompt: Prompt, sampling: Sampling) -> bool:
    """Returns whether the text ends inside a character, or with the beginning of a stop string."""
    # A prompt without its own stop strings may end at the fence that closes its code block.
    stops = prompt.stop
    if stops is None:
        stops = (FENCE_LINE,) if sampling.stop_at_fence else ()
    beginnings = (stop[:length] for stop in stops for length in range(1, len(stop)))
    # An incomplete character is decoded as U+FFFD, the replacement character.
    return text.endswith(("\ufffd", *beginnings))
