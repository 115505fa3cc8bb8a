"""Builds DeepSpeed's config from the training settings and the user's custom DeepSpeed JSON."""

from collections.abc import Mapping
from typing import Any

from haloforge.train.deepspeed_json import value_at
from haloforge.train.settings import TrainSettings

QUIET = 1_000_000_000
"""A value for `steps_per_print` that is so large that DeepSpeed never prints."""
_OFFLOAD_KEY = "zero_optimization.offload_optimizer.device"


def deepspeed_config(
    settings: TrainSettings, custom_config: Mapping[str, Any] = {}
) -> dict[str, Any]:
    """Returns the config for DeepSpeed: the user's `custom_config`, overridden by `settings`.

    The batch sizes only satisfy DeepSpeed's checks. Micro-batches vary in size, and the training
    loop sets the boundaries of gradient accumulation itself.
    """
    zero: dict[str, Any] = {"stage": settings.zero_stage}
    if settings.cpu_offload:
        zero["offload_optimizer"] = {"device": "cpu"}
        # If the user's JSON asked for offloading, it also decides whether weights are offloaded.
        if settings.zero_stage == 3 and not value_at(custom_config, _OFFLOAD_KEY):
            zero["offload_param"] = {"device": "cpu"}
    overrides: dict[str, Any] = {
        "train_micro_batch_size_per_gpu": 1,
        "gradient_accumulation_steps": 1,
        "gradient_clipping": settings.max_grad_norm,
        "bf16": {"enabled": settings.dtype == "bf16"},
        # An adapter's gradients are small, so they are summed in fp32.
        "communication_data_type": "fp32",
        "zero_optimization": zero,
        # PyTorch's AdamW is used even if the optimizer is offloaded.
        "zero_force_ds_cpu_optimizer": False,
        "steps_per_print": custom_config.get("steps_per_print", QUIET),
        # This timer would wait for the GPU before each forward pass.
        "timers": {"throughput": {"enabled": False}},
    }
    if settings.zero_stage >= 2:
        overrides["data_types"] = {"grad_accum_dtype": "fp32"}
    # haloforge builds the optimizer and forms the batches itself, so DeepSpeed gets neither key.
    unused = ("optimizer", "train_batch_size")
    custom = {key: value for key, value in custom_config.items() if key not in unused}
    return _merged(custom, overrides)


def _merged(base: Mapping[str, Any], override: Mapping[str, Any]) -> dict[str, Any]:
    """Merges nested dicts. If both have a value for a key, the value in `override` wins."""
    merged = {**base, **override}
    for key in base.keys() & override.keys():
        if isinstance(base[key], dict) and isinstance(override[key], dict):
            merged[key] = _merged(base[key], override[key])
    return merged
