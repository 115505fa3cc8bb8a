"""Reads and checks the user's custom DeepSpeed JSON, which the setting `train.deepspeed` names.

Some of its keys mean the same as one of haloforge's `train.*` settings. Their values are copied
into the settings, and must agree with any value that the user has set there too.
"""

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.errors import InputError

AUTO = "auto"
# This maps DeepSpeed's offload device to the value of `train.cpu_offload`.
_OFFLOAD_DEVICES = {"cpu": True, "none": False}


class _Equivalent(NamedTuple):
    """A key of a DeepSpeed JSON, and the `train.*` setting that means the same."""

    key: str
    setting: str
    convert: Callable[[Any], Any]
    """Converts the key's value to the setting's value."""


_EQUIVALENT_SETTINGS = (
    _Equivalent("zero_optimization.stage", "zero_stage", int),
    _Equivalent(
        "zero_optimization.offload_optimizer.device",
        "cpu_offload",
        lambda device: _OFFLOAD_DEVICES[device],
    ),
    _Equivalent("bf16.enabled", "dtype", lambda on: "bf16" if on else "fp32"),
    _Equivalent("gradient_clipping", "max_grad_norm", float),
    _Equivalent("train_batch_size", "batch_size", int),
    _Equivalent("train_micro_batch_size_per_gpu", "micro_batch_size", int),
    _Equivalent("optimizer.params.lr", "learning_rate", float),
    _Equivalent("optimizer.params.weight_decay", "weight_decay", float),
)
_ADAMW_PARAMETERS = ("betas", "eps")  # These optimizer parameters are passed to AdamW unchanged.
# These DeepSpeed keys would have no effect, so they are refused. Each maps to the reason that the
# error message gives.
_REFUSED_KEYS = {
    "gradient_accumulation_steps": "it follows from train.batch_size",
    "scheduler": "train.schedule and train.warmup_ratio set the schedule",
    "communication_data_type": "gradients are summed in fp32",
    "data_types": "gradients are summed in fp32",
    "zero_force_ds_cpu_optimizer": "PyTorch's AdamW is always used, even with offloading",
}


def read_deepspeed(path: str) -> dict[str, Any]:
    """Returns the config in a DeepSpeed JSON, without the values that are `auto`.

    Raises InputError for invalid JSON and for keys that would have no effect. The message names the
    file and the key.
    """
    try:
        config = json.loads(Path(path).expanduser().read_text(), object_hook=_without_auto)
    except OSError as error:
        raise InputError(f"train.deepspeed={path}: {error.strerror}") from None
    except ValueError as error:
        raise InputError(f"{path}: expected JSON: {error}") from None
    if not isinstance(config, dict):
        raise InputError(f"{path}: expected a JSON object with a DeepSpeed configuration")
    for key, reason in _REFUSED_KEYS.items():
        if key in config:
            raise InputError(f"{path}: '{key}' cannot be set here: {reason}; leave it out")
    if value_at(config, "fp16.enabled"):
        raise InputError(
            f"{path}: 'fp16.enabled' is not supported; remove it, and set train.dtype to bf16 or "
            "fp32"
        )
    kind = value_at(config, "optimizer.type")
    if kind not in (None, "Adam", "AdamW"):
        raise InputError(
            f"{path}: 'optimizer.type' is {kind}, but only AdamW is supported; set it to AdamW, or "
            "leave it out"
        )
    known = {"lr", "weight_decay", *_ADAMW_PARAMETERS}
    unknown = sorted(set(value_at(config, "optimizer.params") or ()) - known)
    if unknown:
        raise InputError(
            f"{path}: 'optimizer.params.{unknown[0]}' is not known; expected one of {sorted(known)}"
        )
    return config


def settings_from(path: str, given: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the explicit settings in `given`, plus the settings from the DeepSpeed JSON at
    `path`.

    Raises an InputError that lists every conflict between the explicit settings and the JSON.
    """
    config = read_deepspeed(path)
    settings = dict(given)
    conflicts = []
    for key, name, convert in _EQUIVALENT_SETTINGS:
        raw = value_at(config, key)
        if raw is None:
            continue
        try:
            value = convert(raw)
        except (TypeError, ValueError):
            raise InputError(f"{path}: '{key}' is {raw!r}: expected a number") from None
        except KeyError:  # Only the conversion of the offload device raises this.
            raise InputError(
                f"{path}: '{key}' is {raw!r}: expected one of {list(_OFFLOAD_DEVICES)}"
            ) from None
        if given.get(name) is not None and _differ(given[name], value):
            conflicts.append(f"{key} is {raw}, but train.{name} is {given[name]}")
        settings[name] = value
    if conflicts:
        raise InputError(
            f"{path} and the settings differ: {'; '.join(conflicts)}; set each value in only one "
            "place"
        )
    return settings


def _differ(one: Any, other: Any) -> bool:
    """Compares two values as numbers if possible, and otherwise as text."""
    try:
        return float(one) != float(other)
    except ValueError:
        return str(one) != str(other)


def adamw_options(custom_config: Mapping[str, Any]) -> dict[str, Any]:
    """Returns AdamW's `betas` and `eps`, if the custom DeepSpeed config sets them."""
    parameters = value_at(custom_config, "optimizer.params") or {}
    return {name: parameters[name] for name in _ADAMW_PARAMETERS if name in parameters}


def check_adamw(path: str, given: Mapping[str, Any]) -> None:
    """Raises InputError if the JSON at `path` and the settings in `given` disagree about AdamW's
    betas or epsilon. These values are not copied into the settings, because stored runs did not
    record them there, and would refuse to resume with seemingly changed settings."""
    options = adamw_options(read_deepspeed(path))
    betas = options.get("betas", [None, None])
    if not isinstance(betas, list) or len(betas) != 2:
        raise InputError(f"{path}: 'optimizer.params.betas' is {betas!r}: expected two numbers")
    values = {"adam_beta1": betas[0], "adam_beta2": betas[1], "adam_epsilon": options.get("eps")}
    for name, value in values.items():
        if value is not None and name in given and _differ(given[name], value):
            key = {"adam_beta1": "betas[0]", "adam_beta2": "betas[1]"}.get(name, "eps")
            raise InputError(
                f"{path}: 'optimizer.params.{key}' is {value}, but train.{name} is "
                f"{given[name]}; set the value in only one place"
            )


def _without_auto(section: dict[str, Any]) -> dict[str, Any]:
    """Drops the values that are `auto`, which means that the reader of the JSON chooses them."""
    return {key: value for key, value in section.items() if value != AUTO}


def value_at(config: Mapping[str, Any], dotted: str) -> Any:
    """Returns the value of a dotted key such as `a.b.c`, or None if it is not set."""
    value: Any = config
    for key in dotted.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    return value
