"""Itemised estimates of the GPU memory of an engine (`engine_gpu`) and a trainer (`trainer_gpu`).

Weights, the KV cache, gradients and optimizer states are computed exactly, and the other items are
estimated. The constants for the overhead of libraries are conservative guesses.

If an engine and a trainer share a GPU and do not both fit, they take turns: the engine "sleeps"
during training, and the trainer "rests" during sampling, each with its weights off the GPU. The
functions take these descriptions of a run:

- `Shape` has the model's dimensions. `parameters` counts the base model's parameters, `added` the
  LoRA adapter's, `size.trained` the trained ones, and `teacher` those of a model to distil from.
- `Placement` has the numbers of engines and trainers, and their GPUs. `trainers_persist` means that
  the trainers stay alive between cycles, and `engines_sleep` that they share the engines' GPUs.
"""

from math import inf

from haloforge.config import Settings
from haloforge.plan.shape import Shape
from haloforge.rollout.policy_swap import prefers_lora
from haloforge.rollout.vllm_arguments import VLLM_SHARE, lora_capacity
from haloforge.system.placement import Placement
from haloforge.train.deepspeed_config import deepspeed_config
from haloforge.train.deepspeed_json import read_deepspeed
from haloforge.train.estimate import trainer_memory
from haloforge.train.output_layer import chunk_tokens
from haloforge.train.settings import MICRO_BATCH_TOKENS, TrainSettings

GB = 2**30
Items = dict[str, float]
"""A size in bytes for each named use of memory or disk space."""

BF16_BYTES = 2.0
FP32_BYTES = 4.0
_CUDA_ENGINE = 2.0 * GB
"""An engine's GPU overhead: the CUDA context, kernel workspaces, NCCL and CUDA graphs."""
_CUDA_ASLEEP = 2.0 * GB
"""The GPU overhead that an engine keeps while it sleeps."""
_CUDA_TRAINER = 2.0 * GB
"""A trainer's GPU overhead: the CUDA context, workspaces, NCCL and allocator fragmentation."""
# These are the default limits on tokens and sequences per step in vLLM's offline `LLM` class. vLLM
# uses the larger limits on GPUs with at least 70 GB, except for the A100.
_STEP_TOKENS = 8192
_STEP_TOKENS_LARGE = 16384
_LARGE_GB = 70
_STEP_SEQUENCES = 256
_STEP_SEQUENCES_LARGE = 1024
_BLOCK_TOKENS = 16  # vLLM allocates its KV cache in blocks of this many tokens.
_SPARE_TOKENS = 256  # vLLM needs this much cache beyond one sequence to start.
# These are DeepSpeed's default buffer sizes in bytes: the bucket for reducing gradients (in fp32
# here), and the parameters that ZeRO 3 gathers at a time.
_REDUCE_BUCKET_BYTES = 500_000_000 * int(FP32_BYTES)
_LIVE_PARAMETER_BYTES = 1_000_000_000 * int(BF16_BYTES)
# These micro-batch sizes, in tokens, are tried in order on a GPU. The largest is verl's limit.
_MICRO_BATCHES = (16384, 12288, 8192, 6144, 5120, MICRO_BATCH_TOKENS["gpu"])
MAX_TRAINER_FILL = 0.9
"""The fraction of a GPU's memory that a trainer may fill when its settings are tuned."""
_ROUNDING_BYTES = 1  # A share that was computed from a trainer's size must fit that trainer.


def weight_bytes(settings: Settings) -> int:
    """Returns the number of bytes per parameter in an engine."""
    return 4 if settings.rollout.dtype == "float32" else 2


def kv_bytes_per_token(shape: Shape, settings: Settings) -> float:
    """Returns the bytes of KV cache that one token takes on each GPU of an engine.

    A token has a key and a value for each attention layer and KV head. If there are fewer KV heads
    than GPUs, the heads are replicated.
    """
    recurrent = shape.size.recurrent
    layers = recurrent.attention_layers if recurrent else shape.size.layers
    return layers * _layer_kv_bytes(shape, settings)


def _layer_kv_bytes(shape: Shape, settings: Settings) -> float:
    """Returns the bytes per GPU of one token's keys and values in one attention layer."""
    heads = max(1, shape.kv_heads / settings.rollout.tensor_parallel)
    return 2 * heads * shape.head_dim * weight_bytes(settings)


def _min_bytes_per_sequence(shape: Shape, settings: Settings) -> float:
    """Returns the minimum bytes of cache per GPU that one sequence of a hybrid model takes.

    A hybrid model has both attention layers and recurrent layers. vLLM gives all layers the same
    page size, which must hold a recurrent layer's state. Returns 0 for other models.
    """
    recurrent = shape.size.recurrent
    if recurrent is None:
        return 0.0
    page = recurrent.state_bytes / settings.rollout.tensor_parallel
    # vLLM rounds the page size up to whole blocks of tokens.
    page += _BLOCK_TOKENS * _layer_kv_bytes(shape, settings)
    return (recurrent.layers + recurrent.attention_layers) * page


def kv_bytes_per_sequence(shape: Shape, settings: Settings) -> float:
    """Returns the bytes of KV cache per GPU for a sequence of `rollout.max_model_len` tokens.

    With prefix caching, each recurrent layer needs room for two states.
    """
    attention_bytes = kv_bytes_per_token(shape, settings) * settings.rollout.max_model_len
    state_bytes = 2 * _min_bytes_per_sequence(shape, settings)
    # `cache_padding` is the factor by which the cache grows because vLLM pads its groups of layers.
    return (attention_bytes + state_bytes) * shape.cache_padding


def least_kv_cache(shape: Shape, settings: Settings) -> float:
    """Returns the bytes of KV cache that vLLM needs to start: one sequence and some spare
    blocks."""
    spare = _SPARE_TOKENS * kv_bytes_per_token(shape, settings)
    return kv_bytes_per_sequence(shape, settings) + spare


def sequences_that_fit(shape: Shape, settings: Settings, cache_bytes: float) -> float:
    """Returns how many sequences a cache of this size can hold at once, however short they are.

    Only hybrid models have such a limit, and the result is infinite for other models. vLLM refuses
    to start if `max_num_seqs` is far above the limit.
    """
    min_bytes = _min_bytes_per_sequence(shape, settings)
    return max(1, cache_bytes // min_bytes) if min_bytes and cache_bytes < inf else inf


def max_num_seqs(settings: Settings, gpu_memory_gb: float) -> int:
    """Returns how many completions an engine generates concurrently on GPUs of this size."""
    default = _STEP_SEQUENCES_LARGE if gpu_memory_gb >= _LARGE_GB else _STEP_SEQUENCES
    return settings.rollout.max_num_seqs or default


def resting_trainer(shape: Shape) -> float:
    """Returns the bytes that an offloaded trainer keeps on its GPU while an engine uses the GPU.

    These are CUDA's overhead, and the adapter with its gradients, fp32 copies and Adam moments,
    which together take 16 bytes per parameter.
    """
    return _CUDA_TRAINER + 16.0 * shape.size.trained


def engine_gpu(
    shape: Shape, settings: Settings, gpu_memory_gb: float, placement: Placement | None = None
) -> Items:
    """Returns the itemised bytes on each GPU of an engine.

    The KV cache has the size `rollout.kv_cache_gb` if that is set. Otherwise it gets the remainder
    of vLLM's share of the GPU, which is negative if the other items do not fit.
    """
    rollout = settings.rollout
    size = shape.size
    value_bytes = weight_bytes(settings)
    num_gpus = rollout.tensor_parallel
    step_tokens = _STEP_TOKENS_LARGE if gpu_memory_gb >= _LARGE_GB else _STEP_TOKENS
    items: Items = {"weights": shape.parameters * value_bytes / num_gpus}
    if prefers_lora(rollout, on_gpu=True, adapters=shape.added > 0):
        # vLLM reserves room for the next larger rank that it supports.
        rank = max(settings.train.lora.rank, 1)
        items["adapter"] = shape.added * value_bytes * lora_capacity(rank) / rank
    # Inference keeps no activations, so only those of one layer are counted. For each token, they
    # are about four vectors of the hidden size, and three of the MLP's intermediate size.
    items["activations"] = (
        step_tokens * value_bytes * (4 * size.hidden + 3 * size.intermediate / num_gpus)
    )
    # Each logit is counted in the model's dtype, plus 8 bytes for two fp32 copies.
    items["logits"] = max_num_seqs(settings, gpu_memory_gb) * size.vocabulary * (value_bytes + 8)
    items["CUDA and vLLM"] = _CUDA_ENGINE
    if placement and placement.trainers_persist and placement.engines_sleep:
        items["resting trainer"] = resting_trainer(shape)
    if placement and placement.trainer_share:
        items["trainer's share"] = placement.trainer_share * gpu_memory_gb * GB
    remainder = gpu_memory_gb * VLLM_SHARE * GB - sum(items.values())
    return {**items, "KV cache": rollout.kv_cache_gb * GB if rollout.kv_cache_gb else remainder}


def trainer_capacity(placement: Placement, gpu_memory_gb: float) -> float:
    """Returns the bytes of a GPU of this size that a trainer may use."""
    return (placement.trainer_share or 1) * gpu_memory_gb * GB


def tuned_for_gpu(
    shape: Shape, settings: Settings, placement: Placement, gpu_memory_gb: float
) -> TrainSettings:
    """Returns `settings.train` with the fastest `gradient_checkpointing` and `micro_batch_tokens`
    that fit a GPU of this size, or the trainer's share of it. The user's own values are kept.

    Turning off gradient checkpointing saves a third of the computation, so it takes priority over
    larger micro-batches.
    """
    train = settings.train
    usable_bytes = MAX_TRAINER_FILL * trainer_capacity(placement, gpu_memory_gb)
    user_checkpointing = train.gradient_checkpointing
    user_tokens = train.micro_batch_tokens
    # A 4-bit base always uses gradient checkpointing, because its estimate omits the weights that
    # are kept for the backward pass.
    allowed = (True,) if train.load_in_4bit else (False, True)
    checkpointing_choices = allowed if user_checkpointing is None else (user_checkpointing,)
    size_choices = _MICRO_BATCHES if user_tokens is None else (user_tokens,)
    for checkpointing in checkpointing_choices:
        for size in size_choices:
            changes = {"gradient_checkpointing": checkpointing, "micro_batch_tokens": size}
            tuned = settings.model_copy(update={"train": train.model_copy(update=changes)})
            gpu_items, _ = trainer_gpu(shape, tuned, placement)
            is_gpu_size_known = usable_bytes < inf
            if is_gpu_size_known and sum(gpu_items.values()) <= usable_bytes + _ROUNDING_BYTES:
                return tuned.train
    return train.on(gpu=True)


def with_larger_chunks(logit_bytes: float, shape: Shape, free_bytes: float) -> float:
    """Returns the bytes of a trainer's logits once its chunks have grown into the free memory."""
    vocabulary = shape.size.vocabulary
    grown = (
        logit_bytes * chunk_tokens(vocabulary, free_bytes + logit_bytes) / chunk_tokens(vocabulary)
    )
    return min(grown, logit_bytes + max(0.0, free_bytes))


def _largest_micro_batches(shape: Shape, train: TrainSettings) -> list[tuple[int, int]]:
    """Returns the token count and attention mask length of two worst-case micro-batches.

    One is filled with short rows that are packed into sequences, and the other holds the longest
    rows. A mask length of 0 means that no attention mask is needed.
    """
    assert train.micro_batch_tokens is not None
    row_length = train.max_length
    batch_size = train.micro_batch_size
    # The trainer limits a packed sequence to twice the length of the longest row.
    packed_length = min(train.micro_batch_tokens, 2 * row_length)
    # A row needs a mask if it shares its micro-batch, or exceeds the model's attention window.
    is_masked = (batch_size or 1) > 1 or row_length > shape.size.window
    packed_tokens = batch_size * packed_length if batch_size else train.micro_batch_tokens
    longest_tokens = (batch_size or 1) * row_length
    return [(packed_tokens, packed_length), (longest_tokens, row_length if is_masked else 0)]


def trainer_gpu(shape: Shape, settings: Settings, placement: Placement) -> tuple[Items, Items]:
    """Returns a trainer's itemised bytes on its GPU and in host memory.

    The estimate is for the largest possible micro-batch, with a loss on every token.
    """
    train = settings.train.on(gpu=placement.gpus_per_trainer > 0, longest=settings.train.max_length)
    peaks = (
        trainer_memory(
            shape.size,
            train,
            placement.trainers,
            tokens,
            predicted=tokens,
            mask_length=mask_length,
            teacher=shape.teacher_size,
        )
        for tokens, mask_length in _largest_micro_batches(shape, train)
    )
    gpu = max(peaks, key=lambda items: sum(items.values()))
    if shape.teacher:
        bytes_per_parameter = 2 if train.dtype == "bf16" else 4
        gpu["teacher"] = shape.teacher * bytes_per_parameter
    offloaded = ["optimizer"] if train.cpu_offload else []
    custom = read_deepspeed(train.deepspeed) if train.deepspeed else {}
    zero = deepspeed_config(train, custom)["zero_optimization"]
    offloads_weights = zero.get("offload_param", {}).get("device") == "cpu"
    if offloads_weights:
        offloaded += ["frozen weights", "trained weights"]
    on_host = {name: gpu.pop(name) for name in offloaded}
    if offloads_weights:
        # The host holds the gradients twice: their accumulated sum, and the optimizer's copy.
        on_host["gradients"] = 2 * gpu.pop("gradients")
    if train.zero_stage:
        gpu["DeepSpeed's buffers"] = min(_REDUCE_BUCKET_BYTES, FP32_BYTES * shape.size.trained)
    if train.zero_stage == 3:
        gpu["DeepSpeed's buffers"] += min(_LIVE_PARAMETER_BYTES, BF16_BYTES * shape.size.parameters)
    if placement.engines_sleep:
        gpu["sleeping engine"] = _CUDA_ASLEEP
    if placement.gpus_per_trainer:
        gpu["CUDA and allocator"] = _CUDA_TRAINER
    return gpu, on_host
