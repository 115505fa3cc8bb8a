"""Wraps the model in a DeepSpeed engine, takes optimizer steps, and saves the trained weights.

When the model computes in bf16, the optimizer updates fp32 copies of the trainable weights, which
are called the master weights. The model's own weights are these copies rounded to bf16.
"""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

import torch
from peft import PeftModel
from transformers.integrations import HfDeepSpeedConfig

from haloforge.train.deepspeed_config import deepspeed_config
from haloforge.train.deepspeed_import import deepspeed
from haloforge.train.deepspeed_json import adamw_options
from haloforge.train.engine_state import read_weights, write_weights
from haloforge.train.model import load_fp32_weights, load_policy, stored_in_fp32
from haloforge.train.settings import ADAM_EPSILON, TrainSettings

SHARD = "1GB"
"""The maximum size of a saved model's files, each of which goes through Ray's object store."""


def start_engine(
    base_path: Path,
    adapter_path: Path | None,
    settings: TrainSettings,
    custom_config: Mapping[str, Any] = {},
) -> Any:
    """Returns a DeepSpeed engine with the policy, and AdamW for its trainable weights.

    The policy is the model in `base_path`, with the LoRA adapter in `adapter_path` if one is given.
    `custom_config` holds the user's own DeepSpeed options.

    A process group must exist. Under ZeRO 3 the base model is sharded while it loads, so no worker
    ever holds all of it. In bf16 the optimizer's master weights start from the stored fp32 values,
    so that updates too small for bf16 add up from one training to the next.
    """
    # On H100s PyTorch prefers cuDNN's attention, which builds a plan for every new sequence length.
    torch.backends.cuda.enable_cudnn_sdp(False)
    # DeepSpeed would compile its shared-memory all-reduce; gloo needs no compiler.
    deepspeed.ops.__compatible_ops__["deepspeed_shm_comm"] = False
    config = deepspeed_config(settings, custom_config)
    deepspeed.init_distributed()
    in_bf16 = settings.dtype == "bf16"
    continues_model = in_bf16 and not settings.use_lora and stored_in_fp32(base_path)
    continues_adapter = in_bf16 and settings.use_lora and adapter_path is not None
    # These are the stored fp32 weights from which training continues, by parameter name.
    masters: dict[str, torch.Tensor] = {}
    if continues_model and torch.distributed.get_rank() == 0:
        # The fp32 weights are loaded first, because ZeRO 3 would shard them once it is set up.
        masters = load_fp32_weights(base_path)
    sharding = HfDeepSpeedConfig(config) if settings.zero_stage == 3 else None
    model = load_policy(base_path, adapter_path, settings)
    del sharding  # transformers sees this object through a weak reference while it loads the model.
    if settings.zero_stage == 3:
        # The submodules of an adapted output layer run once per chunk of logits. Marking the layer
        # as a leaf makes ZeRO 3 gather their weights only once.
        deepspeed.utils.set_z3_leaf_module(model.get_output_embeddings(), True)
    trainable = {name: each for name, each in model.named_parameters() if each.requires_grad}
    if continues_adapter:
        for name, weight in trainable.items():
            masters[name] = weight.data
            weight.data = weight.data.bfloat16()
    # The learning rate starts at 0, because the training loop sets it at each step.
    options = {
        "weight_decay": settings.weight_decay,
        "betas": (settings.adam_beta1, settings.adam_beta2),
        "eps": settings.adam_epsilon or ADAM_EPSILON,
        **adamw_options(custom_config),
    }
    optimizer = torch.optim.AdamW(trainable.values(), lr=0.0, fused=True, **options)
    engine, *_ = deepspeed.initialize(model=model, optimizer=optimizer, config=config)
    if settings.zero_stage == 0:
        # DeepSpeed's wrapper for bf16 allocates the moments by a step on zeros. Adam's bias
        # correction would count that step, and make the first real step a quarter smaller.
        optimizer.state.clear()
        if in_bf16:
            engine.optimizer.step = partial(_step_all_at_once, engine.optimizer)
    if continues_model or continues_adapter:
        write_weights(engine, masters)
    engine.train()
    return engine


@torch.no_grad()
def _step_all_at_once(wrapper: Any) -> None:
    """Takes an optimizer step on all tensors at once, for bf16 without ZeRO. It replaces
    DeepSpeed's step, which checks, casts and scales each tensor separately and waits for the GPU
    every time. `wrapper` is DeepSpeed's wrapper around the PyTorch optimizer."""
    # There is one parameter group. DeepSpeed calls it `fp16_groups` even in bf16.
    [weights] = wrapper.fp16_groups
    [masters] = wrapper.fp32_groups
    gradients = [torch.zeros_like(each) if each.grad is None else each.grad for each in weights]
    for master in masters:
        master.grad = torch.empty_like(master)
    in_fp32 = [master.grad for master in masters]
    torch._foreach_copy_(in_fp32, gradients)
    norm = torch.nn.utils.clip_grad_norm_(masters, wrapper.clip_grad, foreach=True)
    wrapper.optimizer.step()
    wrapper.optimizer.zero_grad()
    torch._foreach_copy_(weights, masters)
    wrapper._global_grad_norm = norm


class GradientSums:
    """Sums the gradients of a step's micro-batches in fp32. With ZeRO 0 and 1, DeepSpeed would sum
    them in bf16 and lose small gradients.

    Call `take` after each backward pass but the last, and `put_back` before the last. In fp32, or
    with ZeRO 2 and 3, both methods do nothing.
    """

    def __init__(self, engine: Any) -> None:
        in_bf16 = engine.bfloat16_enabled() and engine.zero_optimization_stage() < 2
        weights = engine.module.parameters() if in_bf16 else ()
        self._trained = [weight for weight in weights if weight.requires_grad]
        self._sums: dict[torch.nn.Parameter, torch.Tensor] = {}

    def take(self) -> None:
        """Moves the gradients of a backward pass into the sums."""
        weights = [weight for weight in self._trained if weight.grad is not None]
        summed = [weight for weight in weights if weight in self._sums]
        if summed:
            torch._foreach_add_(
                [self._sums[each] for each in summed], [each.grad for each in summed]
            )
        for weight in weights:
            if weight not in self._sums:
                self._sums[weight] = weight.grad.float()
            weight.grad = None

    def put_back(self) -> None:
        """Sets the weights' gradients to the sums, so that the last backward pass adds to them."""
        for weight, total in self._sums.items():
            weight.grad = total.to(weight.dtype)


def optimizer_step(engine: Any) -> float:
    """Clips and applies the accumulated gradient. Returns the gradient's 2-norm over all workers
    before clipping."""
    # A plain optimizer (ZeRO 0, fp32) reports no norm, so the norm is computed here. Its
    # gradients have already been reduced over the workers.
    gradients = [weight.grad for weight in engine.module.parameters() if weight.grad is not None]
    norm = torch.nn.utils.get_total_norm(gradients)
    engine.step()
    reported = engine.get_global_grad_norm()
    return float(norm if reported is None else reported)


def save_trained(engine: Any, folder: Path) -> None:
    """Writes the adapter in PEFT's format, or the whole model in transformers' format, to `folder`.

    The files hold the fp32 master weights, because a step at a usual learning rate leaves most bf16
    weights unchanged. Only rank 0 writes, but every rank must call this function. Under ZeRO the
    weights are gathered one at a time, so that no GPU has to hold the whole model.
    """
    model = engine.module
    state = read_weights(engine)
    if engine.global_rank != 0:
        return
    if isinstance(model, PeftModel):
        model.save_pretrained(folder, state_dict=state, save_embedding_layers=False)
        return
    saved_names = model.state_dict().keys()
    buffers = {name: value.cpu() for name, value in model.named_buffers() if name in saved_names}
    model.save_pretrained(folder, state_dict=state | buffers, max_shard_size=SHARD)
