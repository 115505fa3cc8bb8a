"""Decides whether a colocated engine and trainer both stay in their GPU's memory.

Taking turns moves the model off the GPU and back twice in each cycle. Staying saves that time, but
leaves both less memory. It is chosen only if that does not slow either of them down: the trainer
needs no gradient checkpointing, and the engine keeps enough KV cache.
"""

from math import inf

from haloforge.config import Settings
from haloforge.plan import memory
from haloforge.plan.memory import GB
from haloforge.plan.shape import Shape
from haloforge.rollout.vllm_arguments import VLLM_SHARE
from haloforge.store.storage import is_served
from haloforge.system.placement import Placement

_ENOUGH_SEQUENCES = 256
"""A KV cache for this many sequences of full length keeps an engine busy. It holds several times as
many real ones, which are shorter and share their prompts."""


def staying_if_both_fit(
    shape: Shape, settings: Settings, placement: Placement, gpu_memory_gb: float
) -> Placement:
    """Returns `placement` with the trainers' share of each GPU, or unchanged if they must take
    turns with the engines."""
    if not (placement.engines_sleep and gpu_memory_gb < inf and _is_predictable(settings)):
        return placement
    engine = memory.engine_gpu(shape, settings, gpu_memory_gb)
    if not settings.rollout.kv_cache_gb:
        engine["KV cache"] = _enough_kv_cache(shape, settings)
    free_share = VLLM_SHARE - sum(engine.values()) / GB / gpu_memory_gb
    if free_share <= 0:
        return placement
    # The trainer gets the largest micro-batches that fit, and the KV cache gets the rest.
    staying = placement.staying(free_share)
    train = memory.tuned_for_gpu(shape, settings, staying, gpu_memory_gb)
    trainer, _ = memory.trainer_gpu(shape, settings.model_copy(update={"train": train}), staying)
    needed_share = sum(trainer.values()) / memory.MAX_TRAINER_FILL / GB / gpu_memory_gb
    is_slower = train.gradient_checkpointing and not settings.train.gradient_checkpointing
    return placement if is_slower or needed_share > free_share else placement.staying(needed_share)


def _is_predictable(settings: Settings) -> bool:
    """Returns whether one estimate of memory holds for the whole run, and whether a trainer could
    still leave the GPU if that estimate were wrong."""
    train = settings.train
    teacher = settings.raft.teacher
    engines_change_model = teacher is not None and not is_served(teacher)
    user_sets_memory = "gpu_memory_utilization" in settings.rollout.engine_kwargs
    can_offload = train.use_lora and train.zero_stage < 3 and not train.load_in_4bit
    return can_offload and not (engines_change_model or user_sets_memory)


def _enough_kv_cache(shape: Shape, settings: Settings) -> float:
    """Returns the bytes of KV cache with which an engine samples at nearly its full speed."""
    raft = settings.raft
    in_cycle = (raft.problems_per_cycle or inf) * raft.samples_per_prompt * (1 + raft.max_staleness)
    sequences = min(in_cycle, settings.rollout.max_num_seqs or inf, _ENOUGH_SEQUENCES)
    cache = sequences * memory.kv_bytes_per_sequence(shape, settings)
    return max(cache, memory.least_kv_cache(shape, settings))
