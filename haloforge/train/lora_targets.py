"""Decides which layers LoRA adapts, from the structure of the model."""

import re
from typing import Any

import torch
from peft import LoraConfig
from transformers.pytorch_utils import Conv1D

from haloforge.model.layout import NOT_LANGUAGE, layer_kind
from haloforge.store.run import FIRST_DEFAULTS
from haloforge.train.settings import LoraSettings

_EXPERT_LAYER_NAMES = {"gate_proj", "up_proj", "down_proj", "gate_up_proj", "w1", "w2", "w3"}
"""In a mixture of experts, PEFT applies these names to the routed experts, even if another layer
with the same name was meant."""
# This matches the full name of a layer in the MLP block of a mixture of experts, such as a router.
_IN_EXPERT_BLOCK = re.compile(r"expert|router|\b(?:gate|mlp|feed_forward|block_sparse_moe)\b")
_FOLDED_BY_VLLM = "kv_b_proj"
"""vLLM folds this latent-attention matrix into other matrices, and then ignores its adapter."""


def lora_config(model: Any, settings: LoraSettings) -> LoraConfig:
    """Returns the config of a new adapter for `model`.

    `all-linear` means every linear layer of the language model except its output layer. In a
    mixture of experts it means only the attention layers, because adapting a router changes which
    experts are used, and adapting all experts takes a billion parameters. Layers that the user
    names are adapted only in the language model. Routed experts do not support dropout, so the
    default with which earlier runs began does not apply if the user names them.
    """
    targets: list[str] | str = settings.target_modules
    dropout = settings.dropout
    if targets == "all-linear":
        allowed_layers = _default_layers(model)
        targets = sorted({_short_name(name) for name in allowed_layers})
    else:
        allowed_layers = [
            name for name, _ in model.named_modules() if not NOT_LANGUAGE.search(name)
        ]
        targets_experts = has_experts(model) and not _EXPERT_LAYER_NAMES.isdisjoint(targets)
        if targets_experts and dropout == FIRST_DEFAULTS["LoraSettings.dropout"]:
            dropout = 0.0
    # PEFT matches targets by the end of a name, so the other layers with such a name are excluded.
    matches = {name for name, _ in model.named_modules() if _matches_target(name, targets)}
    unwanted_matches = matches - set(allowed_layers)
    excluded = sorted({_pattern_for_all_blocks(name) for name in unwanted_matches})
    return LoraConfig(
        r=settings.rank,
        lora_alpha=settings.alpha,
        lora_dropout=dropout,
        target_modules=targets,
        exclude_modules="|".join(excluded) or None,
        task_type="CAUSAL_LM",
    )


def _default_layers(model: Any) -> list[str]:
    """Returns the full names of the layers that `all-linear` stands for."""
    decoder_ids = {id(module) for module in model.get_decoder().modules()}
    is_mixture = has_experts(model)
    names = []
    for name, module in model.named_modules():
        is_linear = isinstance(module, torch.nn.Linear | Conv1D)
        in_language_model = id(module) in decoder_ids and not NOT_LANGUAGE.search(name)
        if not (is_linear and in_language_model):
            continue
        if module is model.get_output_embeddings() or name.endswith(_FOLDED_BY_VLLM):
            continue
        in_expert_block = _IN_EXPERT_BLOCK.search(name) or _short_name(name) in _EXPERT_LAYER_NAMES
        if not (is_mixture and in_expert_block):
            names.append(name)
    return names


def has_experts(model: Any) -> bool:
    """Returns whether the model is a mixture of experts."""
    return any("expert" in name or "_moe." in name for name, _ in model.named_parameters())


def adapted_kinds(model: Any) -> tuple[str, ...]:
    """Returns the kinds of layer that LoRA adapts in `model`, in the model's order. A kind is a
    short name such as `q_proj`, or `experts` for all routed experts."""
    names = (name for name, _ in model.named_parameters() if ".lora_A" in name)
    return tuple(dict.fromkeys(layer_kind(name.partition(".lora_")[0]) for name in names))


def describe_trained_layers(model: Any) -> str:
    """Returns a description for the user of which layers are trained and which stay frozen."""
    layers = [
        name.partition(".lora_")[0] for name, _ in model.named_parameters() if ".lora_A" in name
    ]
    if not layers:
        return "all weights"
    names = dict.fromkeys(_short_name(name.replace(".base_layer", "")) for name in layers)
    frozen = []
    if has_experts(model) and not any("experts" in name for name in layers):
        frozen.append("experts and routers")
    has_vision = any(NOT_LANGUAGE.search(name) for name, _ in model.named_parameters())
    if has_vision and not any(map(NOT_LANGUAGE.search, layers)):
        frozen.append("the vision tower")
    exceptions = f"; not {' or '.join(frozen)}" if frozen else ""
    return f"LoRA on {', '.join(names)}{exceptions}"


def _pattern_for_all_blocks(name: str) -> str:
    """Returns a regex that matches the layer `name` in every block, which keeps the config short.
    For `layers.3.mlp`, it accepts any number in place of the 3."""
    escaped = re.escape(name)  # For example, this is `layers\.3\.mlp`.
    block_number = r"\.\d+\\\."  # This matches its `.3\.`.
    any_number = r".\\d+\\."  # This replacement writes `.\d+\.`.
    return re.sub(block_number, any_number, escaped)


def _short_name(name: str) -> str:
    return name.rpartition(".")[2]


def _matches_target(name: str, targets: list[str] | str) -> bool:
    return any(f".{name}".endswith(f".{target}") for target in targets)
