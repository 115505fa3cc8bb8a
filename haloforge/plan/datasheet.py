"""Estimates the rates that were not measured, from a data sheet or a GPU's measured speed.

It uses the roofline model: an engine step takes the time of its memory reads or of its arithmetic,
whichever is longer.
"""

from dataclasses import replace

from haloforge.config import Settings
from haloforge.plan.memory import kv_bytes_per_token, weight_bytes
from haloforge.plan.memory_fit import Memory
from haloforge.plan.rates import GpuSpeed, Rates
from haloforge.system.placement import Placement

GPU = "H100 SXM"
# Large matrix products and copies reach about four fifths of the data sheet's figures.
_DATA_SHEET = GpuSpeed(GPU, flops=0.8 * 989e12, bytes_per_s=0.8 * 3.35e12)
# A large model reaches this fraction of a `GpuSpeed`, which is 40% of the data sheet. The training
# of Llama 3 reached 38 to 43%.
_UTILISATION = 0.5
_FULL_WIDTH = 3584
"""The hidden size from which a model trains at `_UTILISATION`. A narrower one reaches
proportionally less, because it does less arithmetic for each byte of its activations."""
_PROMPT_TOKENS = 1024  # The assumed length of a prompt, in tokens.
_STEP_OVERHEAD_S = 0.005  # Each engine step spends this long on scheduling and launching kernels.
# The host takes this long to launch one layer's kernels in a forward or backward training pass. A
# model of 28 tiny layers took 0.17 s per step on a CPU, and 0.28 s with gradient checkpointing.
_LAYER_PASS_S = 0.003


def with_computed(rates: Rates, settings: Settings, placement: Placement, memory: Memory) -> Rates:
    """Returns `rates` with unknown engine and trainer rates computed from the GPU's speed.

    `rates.engine` and `rates.trainer` are the tokens per second of one worker, and
    `rates.answer_tokens` is the mean length of a completion. `memory` is the run's memory
    estimate, whose `shape` has the model's dimensions. If the engines run on CPUs, `rates` is
    returned unchanged.
    """
    if not placement.gpus_per_engine:
        return rates
    shape = memory.shape
    gpu = rates.gpu or _DATA_SHEET
    num_gpus = settings.rollout.tensor_parallel
    # First find how many sequences an engine generates at once. Its KV cache holds `kv_sequences`
    # of full context length, and proportionally more if they are shorter.
    context = settings.rollout.max_model_len
    length = rates.answer_tokens + min(_PROMPT_TOKENS, context)
    if settings.rollout.max_turns > 1 or length > context:
        length = context
    sequences = min(memory.max_num_seqs or 1, (memory.kv_sequences or 1) * context / length)
    # An engine step generates one token for each sequence, and reads all weights and the cache.
    cache_bytes = sequences * rates.answer_tokens * kv_bytes_per_token(shape, settings)
    model_bytes = shape.parameters * weight_bytes(settings) / num_gpus
    read_s = (model_bytes + cache_bytes) / gpu.bytes_per_s
    arithmetic_s = 2 * shape.parameters * sequences / num_gpus / gpu.flops
    step_s = max(read_s, arithmetic_s) / _UTILISATION + _STEP_OVERHEAD_S
    single_sample_step_s = model_bytes / gpu.bytes_per_s / _UTILISATION + _STEP_OVERHEAD_S
    # Training costs a forward pass and a backward pass through the activations. Training all
    # weights adds one more pass, and so does gradient checkpointing.
    train = (memory.train or settings.train).on(gpu=True)
    weight_gradient_passes = 0 if train.use_lora else 1
    recompute_passes = 1 if train.gradient_checkpointing else 0
    passes = 2 + weight_gradient_passes + recompute_passes
    # Attention has a forward pass, and a backward pass that costs two and a half times as much.
    attention_passes = 1 + 2.5 + recompute_passes
    # A token attends to half of its row on average.
    attention_scores = min(rates.answer_tokens, train.max_length) / 2 * shape.size.layers
    # Each score takes two operations per dimension for the query and key, and two for the value.
    attention_flops = 4 * shape.heads * shape.head_dim * attention_scores * attention_passes
    # A pass takes two operations per parameter and token: a multiplication and an addition.
    flops_per_token = 2 * passes * shape.parameters + attention_flops
    training_utilisation = _UTILISATION * min(1, shape.size.hidden / _FULL_WIDTH)
    return replace(
        rates,
        engine=rates.engine or sequences / step_s,
        trainer=rates.trainer or gpu.flops * training_utilisation / flops_per_token,
        computed=tuple(name for name in ("engine", "trainer") if getattr(rates, name) is None),
        # An optimizer step takes at least the time to launch its kernels, however few tokens it
        # has.
        min_step_s=0.0 if rates.trainer else passes * shape.size.layers * _LAYER_PASS_S,
        # This is the time per token when an engine generates only one sample.
        token_s=0.0 if rates.engine else single_sample_step_s,
    )
