"""Reads and writes a DeepSpeed engine's state as whole, unsharded tensors.

This state fits any ZeRO stage and any number of workers. DeepSpeed's checkpoints are sharded, and
can be loaded only by the same number of workers.

Under ZeRO 3, a parameter holds only a shard (`ds_tensor`), and its full shape is in
`ds_shape`.
"""

from collections.abc import Iterator, Mapping
from typing import Any

import torch
from torch import Tensor
from torch.nn import Parameter

from haloforge.train.deepspeed_import import deepspeed

WEIGHT = "weight"
MOMENTS = ("exp_avg", "exp_avg_sq")
"""PyTorch's names for AdamW's first and second moments."""


def read_state(engine: Any) -> dict[str, Tensor]:
    """Returns the trained weights in fp32 and AdamW's moments. Only rank 0 gets a non-empty dict.

    The keys are `weight/NAME`, `exp_avg/NAME` and `exp_avg_sq/NAME`. Every rank must call it, after
    at least one step.
    """
    state: dict[str, Tensor] = {}
    for name, weight in _trained_weights(engine):
        tensors = _read(engine, weight)
        if engine.global_rank == 0:
            state |= {f"{kind}/{name}": tensor.cpu().clone() for kind, tensor in tensors.items()}
    return state


def read_moments(engine: Any) -> Iterator[tuple[str, Tensor]]:
    """Yields AdamW's moments one at a time on rank 0, with the keys that `read_state` uses. The
    tensors are valid until the next step."""
    for name, weight in _trained_weights(engine):
        tensors = _read(engine, weight)
        if engine.global_rank == 0:
            yield from ((f"{kind}/{name}", tensors[kind].cpu().contiguous()) for kind in MOMENTS)


def write_state(engine: Any, state: Mapping[str, Tensor], step: int) -> None:
    """Restores exactly the state that `read_state` returned after `step` steps. Only rank 0 needs
    `state`, but every rank must call it."""
    _allocate_moments(engine)
    for name, weight in _trained_weights(engine):
        shape = getattr(weight, "ds_shape", weight.shape)
        tensors = {
            kind: _broadcast_from_rank_0(engine, state.get(f"{kind}/{name}"), shape)
            for kind in (WEIGHT, *MOMENTS)
        }
        _write(engine, weight, tensors)
    for moments in _torch_optimizer(engine).state.values():
        # The step count is set in place, because the fused AdamW keeps it on the GPU.
        moments["step"].fill_(step)


def read_weights(engine: Any) -> dict[str, Tensor]:
    """Returns the optimizer's fp32 master weights by name. Only rank 0 gets a non-empty dict, but
    every rank must call it."""
    weights: dict[str, Tensor] = {}
    for name, weight in _trained_weights(engine):
        unsharded = _read_weight(engine, weight)
        if engine.global_rank == 0:
            weights[name] = unsharded.cpu().clone()
    return weights


def write_weights(engine: Any, weights: Mapping[str, Tensor]) -> None:
    """Sets the fp32 master weights, and the model's rounded copies of them. Only rank 0 needs
    `weights`, but every rank must call it."""
    for name, weight in _trained_weights(engine):
        shape = getattr(weight, "ds_shape", weight.shape)
        unsharded = _broadcast_from_rank_0(
            engine, weights[name] if engine.global_rank == 0 else None, shape
        )
        _write(engine, weight, {WEIGHT: unsharded})


def _trained_weights(engine: Any) -> Iterator[tuple[str, Parameter]]:
    parameters = engine.module.named_parameters()
    return ((name, weight) for name, weight in parameters if weight.requires_grad)


def _torch_optimizer(engine: Any) -> Any:
    """Returns PyTorch's optimizer, which DeepSpeed may have wrapped."""
    return getattr(engine.optimizer, "optimizer", engine.optimizer)


def _master(engine: Any, weight: Parameter) -> Tensor:
    """Returns the tensor that the optimizer updates for `weight` without ZeRO. In bf16 training,
    that tensor is an fp32 copy."""
    outer = engine.optimizer
    if not hasattr(outer, "fp32_groups"):
        return weight
    # Despite its name, DeepSpeed's `fp16_groups` also holds the weights of a bf16 model.
    for weights, masters in zip(outer.fp16_groups, outer.fp32_groups, strict=True):
        for candidate, master in zip(weights, masters, strict=True):
            if candidate is weight:
                return master
    raise KeyError(
        "a trained weight has no fp32 copy in DeepSpeed's optimizer; this is a bug in haloforge, "
        "so please report it"
    )


def _read_weight(engine: Any, weight: Parameter) -> Tensor:
    if engine.zero_optimization_stage():
        return deepspeed.utils.safe_get_full_fp32_param(weight)
    return _master(engine, weight).detach().float()


def _read(engine: Any, weight: Parameter) -> dict[str, Tensor]:
    """Returns a weight's unsharded fp32 value and its two moments, under the keys `weight`,
    `exp_avg` and `exp_avg_sq`."""
    if engine.zero_optimization_stage():
        tensors = {
            kind: deepspeed.utils.safe_get_full_optimizer_state(weight, kind) for kind in MOMENTS
        }
    else:
        moments = _torch_optimizer(engine).state[_master(engine, weight)]
        tensors = {kind: moments[kind] for kind in MOMENTS}
    return {WEIGHT: _read_weight(engine, weight), **tensors}


@torch.no_grad()
def _write(engine: Any, weight: Parameter, tensors: dict[str, Tensor]) -> None:
    """Sets a weight, its fp32 copy, and those of its moments that are in `tensors`."""
    moments = [kind for kind in MOMENTS if kind in tensors]
    if engine.zero_optimization_stage():
        if hasattr(weight, "ds_tensor"):
            _write_shard(weight, tensors)  # Only ZeRO 3 gives a weight a `ds_tensor`.
        else:
            deepspeed.utils.safe_set_full_fp32_param(weight, tensors[WEIGHT])
            for kind in moments:
                deepspeed.utils.safe_set_full_optimizer_state(weight, tensors[kind], kind)
        # DeepSpeed's setters change only the optimizer's fp32 copy, so set the model's weight too.
        with deepspeed.zero.GatheredParameters([weight], modifier_rank=0):
            weight.copy_(tensors[WEIGHT])
        return
    master = _master(engine, weight)
    master.copy_(tensors[WEIGHT])
    weight.copy_(tensors[WEIGHT])
    for kind in moments:
        _torch_optimizer(engine).state[master][kind].copy_(tensors[kind])


def _write_shard(weight: Parameter, tensors: dict[str, Tensor]) -> None:
    """Writes this worker's shard under ZeRO 3, padded as DeepSpeed pads it. DeepSpeed's
    `safe_set_full_*` functions fail for tensors that do not divide evenly among the workers."""
    size = weight.ds_tensor.numel()
    begin = torch.distributed.get_rank(weight.ds_process_group) * size
    for kind, tensor in tensors.items():
        shard = tensor.new_zeros(size)
        values = tensor.flatten()[begin : begin + size]
        shard[: values.numel()] = values
        if kind == WEIGHT:
            deepspeed.utils.safe_set_local_fp32_param(weight, shard)
        else:
            deepspeed.utils.safe_set_local_optimizer_state(weight, shard, kind)


def _allocate_moments(engine: Any) -> None:
    """Takes a step with a learning rate of 0, because AdamW allocates moments in its first step."""
    idle = torch.zeros((1, 1), dtype=torch.long, device=engine.device)
    engine.set_gradient_accumulation_boundary(True)
    engine.backward(engine(input_ids=idle).logits.float().sum() * 0.0)
    for group in engine.optimizer.param_groups:
        group["lr"] = 0.0
    engine.step()


def _broadcast_from_rank_0(engine: Any, tensor: Tensor | None, shape: Any) -> Tensor:
    unsharded = torch.empty(shape, dtype=torch.float32, device=engine.device)
    if tensor is not None:
        unsharded.copy_(tensor)
    torch.distributed.broadcast(unsharded, 0)
    return unsharded
