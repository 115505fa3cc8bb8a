"""Matches the layers of an adapter with the tensors in its base model's files.

PEFT uses the layer names of the transformers class, which may differ from the names in the
checkpoint. For example, Qwen3.5 is trained as `model.layers.0` but stored as
`model.language_model.layers.0`. vLLM knows only the checkpoint's names, and silently skips an
adapter's layers that have other names.
"""

import json
import re
import shutil
from collections.abc import Collection
from pathlib import Path

from safetensors import SafetensorError, safe_open

from haloforge.errors import InputError, first_line
from haloforge.store.cache import cache_folder, creating_cache_entry

WEIGHTS = "model.safetensors"
INDEX = "model.safetensors.index.json"
ADAPTER = "adapter_model.safetensors"
# PEFT names a layer's two LoRA matrices PREFIX + layer + LORA_A, and PREFIX + layer + LORA_B.
PREFIX = "base_model.model."
LORA_A = ".lora_A.weight"
LORA_B = ".lora_B.weight"
EXPERTS = "experts"
NOT_LANGUAGE = re.compile(r"vision|visual|audio|multi_modal|\bmtp\b")
"""Matches the names of layers outside the language model: vision and audio towers, their
projectors, and draft layers for multi-token prediction."""
# Splits a name at its first numbered part: `model.layers.0.mlp` gives `model.` and `layers.0.mlp`.
_IN_LAYER = re.compile(r"(.*?)(\w+\.\d+\..*)")


def tensor_files(base: Path) -> dict[str, Path]:
    """Returns the file that holds each tensor of the model in `base`. The result is empty if the
    model has no safetensors files."""
    if (base / WEIGHTS).is_file():
        return dict.fromkeys(shapes_in(base / WEIGHTS), base / WEIGHTS)
    if not (base / INDEX).is_file():
        return {}
    names = json.loads((base / INDEX).read_text())["weight_map"]
    return {name: base / file for name, file in names.items()}


def shapes_in(path: Path) -> dict[str, list[int]]:
    """Returns the shape of each tensor in a safetensors file. Raises InputError if it is
    invalid."""
    try:
        with safe_open(path, "np") as file:
            return {name: file.get_slice(name).get_shape() for name in file.offset_keys()}
    except SafetensorError as error:
        raise InputError(
            f"{path}: cannot be read ({first_line(error)}); the file is probably truncated or "
            "damaged, so download, copy or create it again"
        ) from None


def adapted_layers(adapter: Path) -> tuple[list[str], list[str]]:
    """Returns the names of the adapter's effective layers, and the names of its idle layers. An
    idle layer is outside the language model, as in a vision tower, and its B matrix is all zeros.
    Adapters from earlier releases have such layers."""
    keys = shapes_in(adapter / ADAPTER)
    # Each layer has one B matrix, whose key is the layer's name between PREFIX and LORA_B.
    names = [key[len(PREFIX) : -len(LORA_B)] for key in keys if key.endswith(LORA_B)]
    outside = [name for name in names if NOT_LANGUAGE.search(name)]
    if not outside:
        return names, []
    with safe_open(adapter / ADAPTER, "pt") as file:
        idle = [name for name in outside if not file.get_tensor(f"{PREFIX}{name}{LORA_B}").any()]
    return [name for name in names if name not in idle], idle


def adapted_kinds(adapter: Path) -> set[str]:
    """Returns the kinds of layer that an adapter changes, such as `q_proj` (see `layer_kind`)."""
    if not (adapter / ADAPTER).is_file():
        # The layers of an adapter in PEFT's older format are unknown. Reporting experts is the safe
        # choice, because engines then accept adapters in all layers.
        return {EXPERTS}
    return {layer_kind(name) for name in adapted_layers(adapter)[0]}


def layer_kind(name: str) -> str:
    """Returns the last part of a layer's name, such as `q_proj`, or `experts` for a routed
    expert."""
    parts = name.replace(".base_layer", "").split(".")
    return EXPERTS if EXPERTS in parts else parts[-1]


def stored_names(layers: Collection[str], tensors: Collection[str]) -> dict[str, str]:
    """Maps an adapter's `layers` to their names in the checkpoint, which has these `tensors`.
    Layers that are not found are left out.

    The two names may differ only in the prefix before a numbered part such as `layers.0`, and that
    difference must be the same for all renamed layers. For example, `model.layers.0.mlp` becomes
    `model.language_model.layers.0.mlp` if all the other layers are found under that prefix too.
    """
    stored = {name.rpartition(".")[0] for name in tensors}
    unchanged = {name: name for name in layers if name in stored}
    adapter_prefixes = set()
    suffixes = {}
    for name in layers:
        match = _IN_LAYER.fullmatch(name)
        if match and name not in unchanged:
            adapter_prefixes.add(match[1])
            suffixes[name] = match[2]
    if len(adapter_prefixes) != 1:
        return unchanged
    # Look for the one prefix under which the checkpoint has all the remaining layers.
    stored_prefixes = {match[1] for match in map(_IN_LAYER.fullmatch, stored) if match}
    candidates = [
        prefix
        for prefix in stored_prefixes
        if not NOT_LANGUAGE.search(prefix)
        and all(prefix + suffix in stored for suffix in suffixes.values())
    ]
    if len(candidates) != 1:
        return unchanged
    return unchanged | {name: candidates[0] + suffix for name, suffix in suffixes.items()}


def with_checkpoint_names(base: Path, adapter: Path, digest: str) -> Path:
    """Returns a folder in which the adapter has the checkpoint's layer names, as vLLM needs.

    This is either `adapter` itself or a renamed copy, cached under `digest`. Raises InputError if
    none of the adapter's layers is in the base model.
    """
    tensors = tensor_files(base)
    if not tensors or not (adapter / ADAPTER).is_file():
        return adapter
    layers, idle = adapted_layers(adapter)
    names = stored_names(layers, tensors)
    # Experts are exempt, because a checkpoint may store them under other names than PEFT uses.
    if layers and not names and not any(".experts" in name for name in layers):
        raise InputError(
            f"{adapter}: the base model has none of the adapter's layers, such as {layers[0]}, so "
            "the adapter would have no effect; check that it was trained on this base model"
        )
    if not idle and all(name == stored for name, stored in names.items()):
        return adapter
    copy = cache_folder() / "adapters" / digest
    # `partial` is a temporary path. The block holds a lock, so only one process writes the copy.
    with creating_cache_entry(copy) as partial:
        if not copy.is_dir():
            _write_renamed(adapter, partial, names, idle)
            partial.rename(copy)
    return copy


def _write_renamed(adapter: Path, folder: Path, names: dict[str, str], idle: list[str]) -> None:
    """Copies the adapter to `folder`, renaming layers by `names` and dropping the `idle` ones."""
    from safetensors.torch import load_file, save_file

    tensors = {}
    for key, tensor in load_file(adapter / ADAPTER).items():
        layer, lora, rest = key.removeprefix(PREFIX).partition(".lora_")
        if layer not in idle:
            tensors[f"{PREFIX}{names.get(layer, layer)}{lora}{rest}"] = tensor
    folder.mkdir()
    save_file(tensors, folder / ADAPTER, {"format": "pt"})
    shutil.copyfile(adapter / "adapter_config.json", folder / "adapter_config.json")
