"""The settings of the inference engines and of sampling.

`Sampling` and `EpisodeConfig` are the subsets that change what is generated, so a run
cannot resume with other values for them.
"""

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator

from haloforge.errors import InputError
from haloforge.rollout.custom_environment import find_environment
from haloforge.schema import Section

MAX_NUM_SEQS = 64
"""The default number of completions that an engine generates at a time. On GPUs, vLLM chooses the
number instead."""
SKIP_CHECK = "rollout.check_policy=false"
"""The setting that the error message suggests if the check of a loaded policy fails."""
_DECIDED_BY = {
    "model": "model",
    "tokenizer": "model",
    "dtype": "rollout.dtype",
    "max_model_len": "rollout.max_model_len",
    "max_num_seqs": "rollout.max_num_seqs",
    "tensor_parallel_size": "rollout.tensor_parallel",
    "data_parallel_size": "rollout.engines",
    "kv_cache_memory_bytes": "rollout.kv_cache_gb",
    "enable_lora": "rollout.policy_swap",
    "enable_sleep_mode": "rollout.placement",
    "seed": "rollout.seeded",
    "logprobs_mode": "",
    "worker_extension_cls": "",
}
"""The vLLM arguments that `engine_kwargs` may not contain, each with the setting to use instead.
An empty string means that no setting changes the argument."""


class RolloutSettings(Section):
    """The inference engines and their sampling parameters."""

    engine: Literal["auto", "vllm", "transformers"] = "auto"
    """Inference engine. `auto` uses vLLM if it is installed, and transformers otherwise."""
    engines: int | None = Field(None, ge=1)
    """Number of engines. If null, it is as many as the GPUs allow, or one on CPUs."""
    tensor_parallel: int = Field(1, ge=1)
    """Number of GPUs per engine (the tensor parallel size)."""
    placement: Literal["auto", "disaggregated", "colocated"] = "auto"
    """How engines and trainers use the GPUs. With `disaggregated`, each has its own. With
    `colocated`, each GPU has one of each, and they take turns in its memory unless both fit. `auto`
    is `colocated` if `engines` is null, an engine fits on one GPU, and `raft.overlap` is off."""
    policy_swap: Literal["auto", "merge", "lora"] = "auto"
    """How engines load an adapter. `merge` merges it into the base model. `lora` applies it
    unmerged, which makes each token somewhat slower. `auto` is `lora` on GPUs and `merge` on CPUs.
    If merging would lose more than a tenth of the update, GPUs use `lora` and CPUs use float32
    instead."""
    max_num_seqs: int | None = Field(None, ge=1)
    """Maximum number of completions that one engine generates at a time. If null, it is vLLM's
    default for the GPU (256 or 1,024, depending on its memory), or 64 on CPUs and for `serve`. For
    a hybrid model on a GPU, it is lowered to the number that the KV cache can hold."""
    max_model_len: int = Field(2048, ge=16)
    """Maximum number of tokens in the prompt and completion together. If you do not set it, a run
    raises it to hold its longest prompt, and `serve` uses the model's context length."""
    kv_cache_gb: float | None = Field(None, gt=0)
    """Size of the KV cache in GB, per GPU of an engine or per CPU engine. If null, vLLM chooses it
    on GPUs, and it is 1 GB on CPUs, or more if a context that the run has chosen needs that."""
    dtype: Literal["bfloat16", "float16", "float32"] = "bfloat16"
    """Data type of the model in the engines."""
    temperature: float = Field(0.7, ge=0)
    """Sampling temperature."""
    top_p: float = Field(1.0, gt=0, le=1)
    """Sample from the most likely tokens whose probabilities add up to this value. 1 disables
    it."""
    top_k: int = Field(0, ge=0)
    """Sample from this many of the most likely tokens. 0 disables it."""
    max_tokens: int = Field(1024, ge=1)
    """Maximum number of tokens in a completion. If you do not set it, a run doubles it until 95% of
    its reference solutions fit, as far as the model's context allows."""
    thinking_tokens: int | None = Field(None, ge=0)
    """Maximum number of reasoning tokens. At this limit the reasoning is closed, and the text after
    it can still use all of `max_tokens`. If null, reasoning counts toward `max_tokens`."""
    stop_at_fence: bool = True
    """Stop a completion after the first code block that holds an answer, which saves the
    explanations that small models add. The default is false if `max_tokens` is 4,096 or more,
    because models that need so many tokens write drafts."""
    logprobs: bool = False
    """Store the token ids and log-probabilities of each completion, at some extra cost. RAFT then
    trains on those tokens instead of tokenizing the text again."""
    start_timeout_s: float = Field(600, gt=0)
    """Seconds that an engine may take to start, after the base model is on its node."""
    max_restarts: int = Field(3, ge=0)
    """Maximum number of restarts of an engine that crashed."""
    check_policy: bool = True
    """After loading a policy, compare the engine's log-probabilities on a short fixed text with the
    trainer's. Stop if the policy has no effect or the wrong effect."""
    upcast_on_cpu: bool = True
    """Compute in float32 on CPUs without bfloat16 instructions, which is faster. On those CPUs,
    vLLM needs false for linear attention models and for gpt-oss."""
    seeded: bool = False
    """Derive each sample's random numbers from `seed` and the sample's id, so that a run can be
    repeated. Rounding can still change a sample. Served models are not seeded."""
    max_turns: int = Field(1, ge=1)
    """Maximum number of replies in an episode. Above 1, problems of judge `patch` get a shell and
    those of judge `sql` can run queries. `max_tokens` then limits each reply."""
    environment: str | None = None
    """Custom environment for episodes, as `file.py:Class`. Requires `max_turns` above 1."""
    command_timeout_s: float = Field(60, gt=0)
    """Seconds that a shell command in an episode may take."""
    observation_chars: int = Field(4000, ge=100)
    """Maximum number of characters of a tool's output that the model sees. The middle is cut."""
    workspace_mb: int = Field(256, ge=1)
    """Space in MB that an episode's commands may fill, in addition to the project."""
    episodes_per_verifier: int = Field(16, ge=1, le=128)
    """Maximum number of episodes that a verifier runs at a time. Each has its own workspace."""
    engine_kwargs: dict[str, Any] = {}
    """Further arguments for vLLM's `AsyncEngineArgs`, such as `{kv_offloading_size: 16}`. They
    replace haloforge's defaults. Arguments that another setting decides are refused."""
    tool_protocol: Literal["code_blocks", "native"] = "code_blocks"
    """How a model uses tools in an episode. With `code_blocks` it writes a command in a code block.
    With `native` it makes tool calls in its own format, as coding agents expect. Requires
    `max_turns` above 1."""

    @field_validator("engine_kwargs")
    @classmethod
    def _check_engine_kwargs(cls, arguments: dict[str, Any]) -> dict[str, Any]:
        for name, setting in _DECIDED_BY.items():
            if name in arguments:
                advice = (
                    f"set {setting} instead" if setting else "remove it, because haloforge sets it"
                )
                raise InputError(f"rollout.engine_kwargs: '{name}' cannot be given; {advice}")
        return arguments

    def require_resettable_cache(self) -> None:
        """Raises InputError if `engine_kwargs` put the KV cache in an external store. vLLM reports
        success when asked to clear such a store, even if its connector cannot do that."""
        has_other_backend = self.engine_kwargs.get("kv_offloading_backend", "native") != "native"
        if has_other_backend or self.engine_kwargs.get("kv_transfer_config"):
            name = "kv_offloading_backend" if has_other_backend else "kv_transfer_config"
            raise InputError(
                f"rollout.engine_kwargs: '{name}' is not supported, because its KV cache would be "
                "stale after the weights are updated; remove that key, and use only "
                "kv_offloading_size to offload the cache"
            )


class EpisodeConfig(BaseModel):
    """The settings that affect the result of an episode."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    max_turns: int
    max_model_len: int
    command_timeout_s: float
    observation_chars: int
    workspace_mb: int
    environment: str | None = None
    """The name of the custom environment, which includes a digest of its source code."""
    tool_protocol: str = "code_blocks"


class Sampling(BaseModel):
    """The parameters with which completions are sampled. They are part of a run's identity."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    temperature: float
    top_p: float
    max_tokens: int
    stop_at_fence: bool
    logprobs: bool = False
    top_k: int = 0
    thinking_tokens: int | None = None
    episodes: EpisodeConfig | None = None

    @property
    def max_total_tokens(self) -> int:
        """The maximum number of tokens in a completion, including its reasoning."""
        return self.max_tokens + (self.thinking_tokens or 0)

    @property
    def sample_tokens(self) -> int:
        """The maximum number of generated tokens in a sample, over all its turns."""
        if self.episodes is None:
            return self.max_total_tokens
        return min(self.max_total_tokens * self.episodes.max_turns, self.episodes.max_model_len)


def sampling_of(settings: RolloutSettings, greedy: bool = False) -> Sampling:
    """Returns the sampling parameters in `settings`. With `greedy`, the temperature, top-p and
    top-k are replaced so that the most likely token is always chosen."""
    values = settings.model_dump(include=set(Sampling.model_fields))
    if settings.max_turns > 1:
        custom = find_environment(settings.environment)
        values["episodes"] = settings.model_dump(include=set(EpisodeConfig.model_fields))
        values["episodes"]["environment"] = custom.name if custom else None
    if greedy:
        values |= {"temperature": 0.0, "top_p": 1.0, "top_k": 0}
    return Sampling(**values)
