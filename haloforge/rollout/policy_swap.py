"""Chooses whether engines merge an adapter into the base model or apply it unmerged.

Merged weights are faster to run, but rounding them to 16 bits can erase a small update.

The setting `policy_swap` is `merge`, `lora` (unmerged) or `auto`.
"""

from collections.abc import Collection
from typing import NamedTuple

from haloforge.errors import ResourceError
from haloforge.model.layout import adapted_kinds
from haloforge.model.lora import MIN_KEPT, Update, is_plain
from haloforge.model.policy import Policy
from haloforge.rollout.engine import (
    EngineSpec,
    NoLoraSupportError,
    NotOnCpuError,
    computed_dtype,
    engine_kind,
)
from haloforge.rollout.settings import RolloutSettings

LORA_RANKS = (16, 32, 64, 128, 256, 320, 512)
"""The values of `max_lora_rank` that vLLM supports, starting at its default."""


class Swap(NamedTuple):
    """The decision on how engines load a policy."""

    settings: RolloutSettings
    """The settings for the engines, in which `policy_swap` is either `merge` or `lora`."""
    reason: str | None = None
    """A message for the user, if the settings were changed because merging would lose too much of
    the adapter's update."""


def prefers_lora(settings: RolloutSettings, on_gpu: bool, adapters: bool = True) -> bool:
    """Returns whether engines should apply adapters unmerged. `adapters` says whether they will get
    any. The setting `auto` does this only on GPUs, because it is slow on CPUs."""
    return settings.policy_swap == "lora" or (
        settings.policy_swap == "auto" and on_gpu and adapters
    )


def layers_outside(policy: Policy, lora_layers: Collection[str] | None) -> list[str]:
    """Returns the layers of the policy's adapter that are not in `lora_layers`, the layers to which
    an engine can apply LoRA. vLLM would silently ignore that part of the adapter."""
    if policy.adapter is None or lora_layers is None:
        return []
    return sorted(adapted_kinds(policy.adapter) - set(lora_layers))


def merges_in_memory(policy: Policy) -> bool:
    """Returns whether vLLM on a CPU can merge the policy's adapter in memory, one matrix at a
    time."""
    if policy.adapter is None or policy.quantised:
        return False
    return Update.of(policy.base.path, policy.adapter).complete


def choose_swap(
    settings: RolloutSettings,
    policy: Policy,
    on_gpu: bool,
    adapters_follow: bool = False,
    supports_lora: bool = True,
) -> Swap:
    """Decides how engines should be started for `policy`.

    `adapters_follow` says whether the engines will get adapters later. `supports_lora` says whether
    they can apply unmerged adapters to this base model.

    vLLM on a CPU rounds merged weights to bfloat16 stochastically, which preserves the update. If
    any other merge would lose more than a tenth of the update, a GPU applies the adapter unmerged
    if it can. Otherwise the engines compute in float32.
    """

    def with_swap(policy_swap: str, **changes: str) -> RolloutSettings:
        return settings.model_copy(update={"policy_swap": policy_swap, **changes})

    adapter = policy.adapter
    if settings.policy_swap == "lora":
        return Swap(settings)
    # vLLM applies only plain LoRA, and none of PEFT's variants.
    can_apply_unmerged = supports_lora and (
        adapter is None or (is_plain(adapter) and policy.lora_rank <= LORA_RANKS[-1])
    )
    gets_adapters = adapters_follow or adapter is not None
    if can_apply_unmerged and prefers_lora(settings, on_gpu, gets_adapters):
        return Swap(with_swap("lora"))
    if policy.quantised:
        return Swap(with_swap("merge"))
    dtype = computed_dtype(settings.dtype, not on_gpu, settings.upcast_on_cpu)
    on_cpu_vllm = not on_gpu and engine_kind(settings) == "vllm"
    if adapter is None:
        if adapters_follow and dtype != "float32" and not (on_gpu or on_cpu_vllm):
            # The first update of a run is small, so these engines would have to restart for it.
            reason = f"merging into {dtype} can lose an update, so the engines compute in float32"
            return Swap(with_swap("merge", dtype="float32"), reason)
        return Swap(with_swap("merge"))
    if on_cpu_vllm and dtype == "bfloat16" and merges_in_memory(policy):
        return Swap(with_swap("merge"))
    surviving_fraction = Update.of(policy.base.path, adapter).kept(dtype)
    if surviving_fraction >= MIN_KEPT:
        return Swap(with_swap("merge"))
    loss = f"merging {policy.name} into {dtype} loses {1 - surviving_fraction:.0%} of its update"
    if on_gpu and can_apply_unmerged:
        return Swap(with_swap("lora"), f"{loss}, so the engines apply it unmerged")
    return Swap(with_swap("merge", dtype="float32"), f"{loss}, so the engines compute in float32")


class SwapChooser:
    """Remembers the swap for each policy, and learns from engines that fail to start."""

    def __init__(self) -> None:
        self._swaps_by_policy: dict[str, Swap] = {}
        self._bases_without_lora: set[str] = set()
        self._bases_without_vllm: set[str] = set()

    def choose(
        self, policy: Policy, rollout: RolloutSettings, on_gpu: bool, adapters_follow: bool
    ) -> Swap:
        if policy.digest not in self._swaps_by_policy:
            if policy.base.digest in self._bases_without_vllm:
                rollout = rollout.model_copy(update={"engine": "transformers"})
            supports_lora = policy.base.digest not in self._bases_without_lora
            swap = choose_swap(rollout, policy, on_gpu, adapters_follow, supports_lora)
            self._swaps_by_policy[policy.digest] = swap
        return self._swaps_by_policy[policy.digest]

    def fall_back(self, error: ResourceError, tried: EngineSpec, given: RolloutSettings) -> str:
        """Rules out the choice that made engines fail to start, and returns a line that says so.
        The line is empty if there is no other choice, or if the user has `given` this one."""
        self._swaps_by_policy.clear()
        base = tried.base
        chose_lora = tried.settings.policy_swap == "lora" and given.policy_swap != "lora"
        if chose_lora and isinstance(error, NoLoraSupportError):
            self._bases_without_lora.add(base.digest)
            return f"vLLM does not support LoRA for {base.name}, so the adapter is merged"
        if tried.settings.engine == "auto" and isinstance(error, NotOnCpuError):
            self._bases_without_vllm.add(base.digest)
            return f"{error.reason}; the slower transformers engine is used instead"
        return ""
