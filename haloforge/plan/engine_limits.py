"""Computes two limits that keep a vLLM engine within its GPU memory: the number of concurrent
sequences, and the kinds of layer that accept LoRA adapters.
"""

from collections.abc import Sequence
from math import inf

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.model.architecture import text_values
from haloforge.model.layout import EXPERTS, adapted_kinds, tensor_files
from haloforge.model.policy import Policy
from haloforge.plan.memory import engine_gpu, max_num_seqs, sequences_that_fit
from haloforge.plan.shape import Shape, shape_at
from haloforge.system.placement import Placement


def lowered_max_num_seqs(
    policy: Policy,
    settings: Settings,
    gpu_memory_gb: float | None,
    placement: Placement | None = None,
) -> int | None:
    """Returns a lower `max_num_seqs` for a hybrid model, or None if no lower limit is needed.

    A hybrid model keeps a recurrent state for each sequence. The result is the number of sequences
    that its KV cache can hold on a GPU of this size. `gpu_memory_gb` is None if the size is
    unknown. `placement` says whether a trainer takes a part of the same GPU.
    """
    shape = _shape_if_known(policy, settings)
    if shape is None or shape.size.recurrent is None:
        return None
    # This estimates the bytes on each of the engine's GPUs, by what they are used for.
    items = engine_gpu(shape, settings, gpu_memory_gb or inf, placement)
    cache_bytes = items["KV cache"]
    if policy.quantised and not settings.rollout.kv_cache_gb:
        # The estimate assumes unquantised weights. What quantisation saves goes to the cache.
        stored_bytes = sum(
            path.stat().st_size for path in {*tensor_files(policy.base.path).values()}
        )
        cache_bytes += items["weights"] - stored_bytes / settings.rollout.tensor_parallel
    fitting = sequences_that_fit(shape, settings, cache_bytes)
    return int(fitting) if fitting < max_num_seqs(settings, gpu_memory_gb or inf) else None


def lora_layers(policies: Sequence[Policy], settings: Settings) -> tuple[str, ...] | None:
    """Returns the kinds of layer in which an engine must accept adapters, or None for all layers.

    All `policies` have the same base model. A policy without an adapter stands for the adapters
    that `settings` would train. Only mixture-of-experts models are restricted, because vLLM would
    give each expert adapter buffers, which take several GB from the KV cache.
    """
    model_config = text_values(policies[0].base.path)
    # A mixture-of-experts model has a key such as `num_experts` in its config.
    if not any(value for key, value in model_config.items() if key.endswith("_experts")):
        return None
    kinds: set[str] = set()
    for policy in policies:
        if policy.adapter is not None:
            kinds.update(adapted_kinds(policy.adapter))
        elif shape := _shape_if_known(policy, settings):
            kinds.update(shape.size.adapted_kinds)
    # If an adapter changes the experts themselves, their buffers are needed and nothing is saved.
    return tuple(sorted(kinds)) if kinds and EXPERTS not in kinds else None


def _shape_if_known(policy: Policy, settings: Settings) -> Shape | None:
    try:
        return shape_at(policy, settings)
    except InputError:  # vLLM can sample from some models that transformers cannot train.
        return None
