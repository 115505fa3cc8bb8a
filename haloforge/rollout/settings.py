"""Settings of generation: the engines, and how they sample."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from haloforge.schema import Section

MAX_NUM_SEQS = 64
"""Answers at once where nothing is set, but for vLLM on a GPU, which knows better."""
SKIP_CHECK = "rollout.check_policy=false"


class RolloutSettings(Section):
    """How answers are generated."""

    engine: Literal["auto", "vllm", "transformers"] = "auto"
    """`auto` takes vLLM where it is installed."""
    engines: int | None = Field(None, ge=1)
    """None for as many as the GPUs allow, and one on CPUs."""
    tensor_parallel: int = Field(1, ge=1)
    """GPUs of one engine."""
    placement: Literal["auto", "disaggregated", "colocated"] = "auto"
    """`colocated`: engines and trainers take turns on the same GPUs, and engines sleep while
    trainers train; `auto` takes it where `engines` is None and an engine fits one GPU."""
    policy_swap: Literal["auto", "merge", "lora"] = "auto"
    """How engines load an adapter. `merge` merges it into the base, and `lora` applies it unmerged,
    at some cost for each token. `auto` is `lora` on GPUs and `merge` on CPUs. A merge that would
    lose more than a tenth of the update is replaced by `lora` on GPUs and by float32 on CPUs."""
    max_num_seqs: int | None = Field(None, ge=1)
    """Answers that one engine generates at once. None is what vLLM itself takes for its GPU, 256 or
    1,024 by its memory; on CPUs, and for `serve`, it is 64."""
    max_model_len: int = Field(2048, ge=16)
    """Most tokens of prompt and answer together; `serve` takes the model's own length where this
    is not set."""
    kv_cache_gb: float | None = Field(None, gt=0)
    """KV cache on each GPU of an engine, where None leaves it to vLLM, or of an engine on a CPU,
    where None is 1 GB."""
    dtype: Literal["bfloat16", "float16", "float32"] = "bfloat16"
    temperature: float = Field(0.7, ge=0)
    top_p: float = Field(1.0, gt=0, le=1)
    top_k: int = Field(0, ge=0)
    """Draw from so many of the likeliest tokens; 0 for all."""
    max_tokens: int = Field(1024, ge=1)
    """Most tokens of an answer."""
    thinking_tokens: int | None = Field(None, ge=0)
    """Most tokens of a model's reasoning, which is then closed, so that the answer has all of
    `max_tokens`; None counts both in `max_tokens`."""
    stop_at_fence: bool = True
    """End an answer when its first code block closes, which spares the prose that small models
    add."""
    logprobs: bool = False
    """Keep the tokens of each answer with their log-probabilities, at some cost; RAFT then trains
    on those tokens instead of tokenizing the text again."""
    start_timeout_s: float = Field(600, gt=0)
    """Seconds that an engine may take to start, once its node has the base."""
    max_restarts: int = Field(3, ge=0)
    """How often an engine that died is restarted."""
    check_policy: bool = True
    """After loading a policy, compare the engine's log-probabilities on a short fixed text with the
    trainer's, and stop if the policy has no effect or the wrong effect."""
    upcast_on_cpu: bool = True
    """Compute in float32 on a CPU without bfloat16 instructions, which is faster. vLLM needs false
    there for linear attention and for gpt-oss."""


class Sampling(BaseModel):
    """Parameters of a completion; part of a run's identity."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    temperature: float
    top_p: float
    max_tokens: int
    stop_at_fence: bool
    logprobs: bool = False
    top_k: int = 0
    thinking_tokens: int | None = None

    @property
    def most_tokens(self) -> int:
        """Of the reasoning and the answer together."""
        return self.max_tokens + (self.thinking_tokens or 0)


def sampling_of(settings: RolloutSettings, greedy: bool = False) -> Sampling:
    """The sampling of `settings`, or greedy sampling with the rest of it."""
    values = settings.model_dump(include=set(Sampling.model_fields))
    return Sampling(**values | ({"temperature": 0.0, "top_p": 1.0, "top_k": 0} if greedy else {}))
