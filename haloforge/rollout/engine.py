"""The interface of an inference engine, which vLLM and transformers implement.

This module also has the rules that both share for ending a completion at a stop string or after the
code block with its answer.
"""

import importlib.util
import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from ray.exceptions import ActorUnschedulableError, OutOfMemoryError, RayActorError

from haloforge.errors import ResourceError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.model.precision import cpu_has_bf16
from haloforge.rollout.settings import RolloutSettings, Sampling
from haloforge.schema import Message, digest
from haloforge.verify.extraction.awaited import AwaitedBlock
from haloforge.verify.extraction.blocks import OPENS_REASONING, REASONING_END_TAG

ENGINE_DIED = (RayActorError, OutOfMemoryError, ActorUnschedulableError)
"""The errors that Ray raises for a call to an engine that died or cannot be scheduled again."""
INTERRUPTED = "abort"
"""vLLM's finish reason for a request that was interrupted."""
DECODED_BEFORE = 8
"""New tokens are decoded together with this many preceding tokens, to keep their leading space."""
_SEED_LIMIT = 2**63  # A seed must fit into a signed 64-bit integer.
FENCE = "```"
# This is a closing code fence on a line of its own. A fence that opens a block without a language
# looks the same, and `must_continue` tells the two apart.
FENCE_LINE = f"\n{FENCE}\n"
REASONING_START_PATTERN = re.compile(rf"\s*({OPENS_REASONING})")
"""Matches a tag that opens the model's reasoning, such as `<think>`. Group 1 is the tag."""


class NotOnCpuError(ResourceError):
    """vLLM cannot run the model on this CPU, but transformers may."""


class NoLoraSupportError(ResourceError):
    """vLLM cannot apply an unmerged adapter to the model."""


class EngineMemoryError(ResourceError):
    """An engine found too little memory to start."""


class Prompt(NamedTuple):
    """The input of one completion."""

    token_ids: list[int]
    """The tokens of the prompt, including the tokens of `answer_start`."""
    answer_start: str = ""
    """Text that is prefilled as the beginning of the completion."""
    stop: tuple[str, ...] | None = None
    """The completion ends before the first of these strings. If this is None, it ends after the
    `awaited` code block, provided that `Sampling.stop_at_fence` is set."""
    reasoning: str = ""
    """The tag with which the prompt opens the model's reasoning, or '' if it opens none."""
    may_reason: bool = True
    """False if the model continues plain text instead of a chat, and so does not reason first."""
    seed: str | None = None
    """If set, this determines the random numbers with which the completion is sampled."""
    awaited: AwaitedBlock = AwaitedBlock()

    def seed_after(self, num_tokens: int) -> int | None:
        """Returns the seed for an engine call that continues after `num_tokens` generated tokens. A
        completion may take several calls, which must not use the same random numbers."""
        if self.seed is None:
            return None
        return int(digest(self.seed, len(self.token_ids) + num_tokens), 16) % _SEED_LIMIT


class Turn(NamedTuple):
    """A request for the next reply of an episode."""

    prompt: Prompt
    """The episode's tokens so far."""
    texts: list[str]
    """The texts to append to the prompt, such as a tool's output. Each is tokenized separately."""
    messages: list[Message] | None = None
    """The whole conversation, if native tool calls are used. The engine then renders the texts to
    append itself, with the chat template `template`."""
    template: str = ""


@dataclass(frozen=True)
class Completion:
    """The output of an engine for one prompt."""

    text: str
    """The prompt's `answer_start`, followed by the generated text."""
    token_ids: list[int]
    """The generated tokens, without the prompt."""
    finish_reason: str
    logprobs: list[float] | None = None
    """The log-probability of each token in nats, after temperature, top-p and top-k, or None if not
    requested. Tokens that were inserted to close the reasoning were not sampled, and have NaN."""

    @property
    def num_tokens(self) -> int:
        return len(self.token_ids)

    @property
    def logprob_sum(self) -> float | None:
        if self.logprobs is None:
            return None
        return sum(logprob for logprob in self.logprobs if not math.isnan(logprob))


@dataclass(frozen=True)
class EngineSpec:
    """Everything that is needed to start an engine."""

    base: Base
    """The base model to load."""
    settings: RolloutSettings
    stop_token_ids: tuple[int, ...]
    seed: int = 0
    """The engine's random seed. `EngineActor` chooses a new one for each start."""
    sleeps: bool = False
    """Whether the engine must be able to free its GPU's memory."""
    lora_rank: int = 0
    """The maximum rank of adapters that are applied unmerged. If it is 0, adapters are merged."""
    cores: tuple[int, ...] = ()
    """The cores to which a CPU engine binds its threads."""
    core_share: float = 1.0
    """The fraction of its allotted cores that the engine uses."""
    left_to_trainers: float = 0.0
    """The fraction of the GPU's total memory that is subtracted from the engine's usual share, to
    leave room for trainers."""
    short_cycles: bool = False
    """Whether the run trains after each small batch of problems. That makes many policies, so the
    engine's actor deletes its node's copies of old ones."""
    node_engines: int | None = None
    """The number of engines on this engine's node, if that is known."""
    lora_layers: tuple[str, ...] | None = None
    """The names of the layers that accept an unmerged adapter. None means all layers."""


class Engine(Protocol):
    """A loaded model that completes up to `max_num_seqs` prompts concurrently."""

    max_num_seqs: int
    tokenizer: Any
    dtype: str
    """The data type in which the engine computes, such as 'bfloat16'."""
    sleep_drops_weights: bool = False
    """Whether sleeping discards the weights. If so, `take` must be called after every `wake`."""
    keeps_special_tokens: bool = False
    """Whether decoded completions keep their special tokens, because the model marks its reasoning
    with them."""
    cache_tokens: int | None = None
    """The size of the KV cache in tokens, or None if the engine keeps no cache between requests."""
    prompt_tokens: int = 0
    """The number of prompt tokens, summed over all requests."""
    cached_tokens: int = 0
    """The number of prompt tokens that were found in the KV cache, summed over all requests."""

    @property
    def dead(self) -> bool:
        """Whether a subprocess that the engine needs has died."""

    async def generate(
        self, prompt: Prompt, sampling: Sampling, on_first_token: Callable[[], None] | None = None
    ) -> Completion:
        """Completes the prompt. `on_first_token` is called when the first token has been generated,
        possibly from another thread."""

    def encode(self, text: str) -> list[int]:
        """Returns the tokens of `text`, without adding special tokens."""
        return list(self.tokenizer.encode(text, add_special_tokens=False))

    def decode(self, token_ids: list[int]) -> str:
        """Returns the text of these tokens. Special tokens are dropped, unless the model uses them
        to mark its reasoning."""
        skips_special_tokens = not self.keeps_special_tokens
        return str(self.tokenizer.decode(token_ids, skip_special_tokens=skips_special_tokens))

    def decode_after(self, before: list[int], tokens: list[int]) -> str:
        """Returns the text that `tokens` add after the tokens `before`. Some tokenizers would drop
        a leading space if `tokens` were decoded alone."""
        before = before[-DECODED_BEFORE:]
        return self.decode(before + tokens).removeprefix(self.decode(before))

    async def interrupt(self) -> None:
        """Makes the requests in flight return their tokens so far, with the finish reason
        INTERRUPTED. An engine that cannot do this lets them finish."""
        return

    async def score(self, token_ids: list[int]) -> list[float]:
        """Returns the log-probability of each token except the first, under the loaded policy."""

    async def try_out(self) -> None:
        """Raises ResourceError if the engine has started but cannot run its model."""
        return

    async def take(self, policy: Policy) -> None:
        """Loads `policy`. No request may be in flight."""

    async def sleep(self) -> None:
        """Frees the GPU's memory. No request may be in flight, and none may be sent before
        `wake`."""

    async def wake(self) -> None:
        """Restores the weights to the GPU. If this fails for lack of memory, it may be called
        again."""

    async def stop(self) -> None:
        """Ends the engine's processes."""


def marks_reasoning_with_special_tokens(tokenizer: Any) -> bool:
    """Returns whether the model marks its reasoning with special tokens. If decoding dropped those
    tokens, the reasoning would look like a part of the final response."""
    marks = [token.content for token in tokenizer.added_tokens_decoder.values() if token.special]
    # gpt-oss marks its reasoning with channels, and other models with tags such as `</think>`.
    return any(mark == "<|channel|>" or REASONING_END_TAG.fullmatch(mark) for mark in marks)


def engine_kind(settings: RolloutSettings) -> str:
    """Returns 'vllm' or 'transformers'. The setting `auto` means vLLM if it is installed."""
    if settings.engine != "auto":
        return settings.engine
    return "vllm" if importlib.util.find_spec("vllm") else "transformers"


def must_continue(text: str, prompt: Prompt) -> bool:
    """Returns whether a completion must continue after the code fence at the end of its `text`.

    That is the case if the fence is inside the model's reasoning, opens a code block, or closes one
    that is not the answer.
    """
    text = prompt.reasoning + text
    if REASONING_START_PATTERN.match(text):
        closing_tag = REASONING_END_TAG.search(text)
        if closing_tag is None:
            return True
        text = text[closing_tag.end() :]
    return not prompt.awaited.ends(text)


def end_of_answer(text: str, prompt: Prompt) -> int | None:
    """Returns the index just after the code block with the answer, or None if `text` has none."""
    end = 0
    while (start := text.find(FENCE_LINE, end)) >= 0:
        end = start + len(FENCE_LINE)
        if not must_continue(text[:end], prompt):
            return end
        end -= 1  # The fence's last newline may also begin the next fence line.
    return None


class CompletionEnd(NamedTuple):
    """The place at which a stop string or a closing fence ends the generated text."""

    kept_chars: int
    """The number of characters to keep. A stop string is not kept, but a closing fence is."""
    stop_end: int
    """The index just after the stop string or the fence."""


def end_of_completion(prompt: Prompt, text: str, sampling: Sampling) -> CompletionEnd | None:
    """Finds the first stop string or closing fence in the generated `text`, if there is one."""
    if prompt.stop is not None:
        ends = []
        for stop in prompt.stop:
            position = text.find(stop)
            if position >= 0:
                ends.append(CompletionEnd(kept_chars=position, stop_end=position + len(stop)))
        return min(ends, default=None)
    if not sampling.stop_at_fence:
        return None
    block_end = end_of_answer(prompt.answer_start + text, prompt)
    if block_end is None:
        return None
    length = block_end - len(prompt.answer_start)
    return CompletionEnd(kept_chars=length, stop_end=length)


def computed_dtype(dtype: str, on_cpu: bool, upcast: bool = True) -> str:
    """Returns the dtype that an engine really uses if the setting is `dtype`. With `upcast`, a CPU
    that is slow in bfloat16 uses float32 instead."""
    if dtype == "bfloat16" and on_cpu and upcast and not cpu_has_bf16():
        return "float32"
    return dtype
