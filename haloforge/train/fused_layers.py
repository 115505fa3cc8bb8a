"""Computes LoRA layers and RMS norms with fewer kernels, for training on a GPU.

Between a GPU's matrix products, the time goes into elementwise kernels, each of which reads and
writes a whole activation. The functions here give the same results up to rounding.
"""

from functools import partial
from typing import Any

import torch
from peft.tuners import lora
from torch import Tensor
from torch.nn.functional import linear, rms_norm
from transformers.models.llama.modeling_llama import LlamaRMSNorm

_ADAPTER = "default"  # This is PEFT's name for a model's only adapter.


def fuse_layers(model: torch.nn.Module) -> None:
    """Replaces the `forward` of the model's plain LoRA layers and plain RMS norms. The weights must
    not be sharded by ZeRO 3, which gathers a weight only when its own module is called."""
    for module in model.modules():
        if _is_plain_lora(module):
            module.forward = partial(_lora_forward, module)
        elif _is_plain_norm(module):
            module.forward = partial(_norm_forward, module)


def _is_plain_lora(module: Any) -> bool:
    if type(module) is not lora.Linear:
        return False
    is_linear = type(module.base_layer) is torch.nn.Linear
    return is_linear and not module.lora_variant and not module.lora_bias[_ADAPTER]


def _lora_forward(layer: Any, states: Tensor) -> Tensor:
    """Adds the adapter's output inside its second matrix product. PEFT writes that output, scales
    it, and then adds it."""
    rows = states.reshape(-1, states.shape[-1])
    output = layer.base_layer(rows)
    if not layer.disable_adapters:
        low_rank = linear(layer.lora_dropout[_ADAPTER](rows), layer.lora_A[_ADAPTER].weight)
        output.addmm_(low_rank, layer.lora_B[_ADAPTER].weight.T, alpha=layer.scaling[_ADAPTER])
    return output.view(*states.shape[:-1], output.shape[-1])


def _is_plain_norm(module: Any) -> bool:
    """Returns whether `module` is the RMS norm of Llama. Each family of transformers has a copy of
    that class, but some have changed it, so the code itself is compared."""
    code = getattr(type(module).forward, "__code__", None)
    usual = LlamaRMSNorm.forward.__code__
    parts = ("co_code", "co_names", "co_consts")
    return code is not None and all(getattr(code, each) == getattr(usual, each) for each in parts)


def _norm_forward(norm: Any, states: Tensor) -> Tensor:
    return rms_norm(states, norm.weight.shape, norm.weight, norm.variance_epsilon)
