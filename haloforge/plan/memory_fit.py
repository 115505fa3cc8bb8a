"""Checks whether a model's engines and trainers fit into GPU and host memory.

A trainer "persists" if it stays alive between the cycles of sampling and training. It then saves
its startup time, but holds some memory while the engines sample.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from math import inf

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.plan import host_memory, memory
from haloforge.plan.host_memory import PROCESS_GB, Host
from haloforge.plan.memory import GB, Items
from haloforge.plan.nodes import Seats, can_persist, smallest_gpu_gb
from haloforge.plan.shape import Shape
from haloforge.rollout.vllm_arguments import VLLM_SHARE
from haloforge.system.placement import Placement
from haloforge.train.settings import TrainSettings

_MIN_CACHE_FRACTION = 0.85
"""Trainers persist only if the engines keep at least this fraction of their KV cache."""
_MAX_HOST_FILL = 0.7
"""Trainers persist only if the run then fills at most this fraction of each node's memory."""
_MAX_SUGGESTED_GPUS = 8
"""An error suggests values of `rollout.tensor_parallel` up to this, the GPUs of a usual node."""


@dataclass(frozen=True)
class Memory:
    """The GPU and host memory that a model needs, in bytes."""

    shape: Shape
    engine_gpu: Items | None
    """The itemised bytes on each GPU of an engine, or None in a run on CPUs."""
    trainer_gpu: Items | None
    """The itemised bytes on a trainer's GPU, or None in a run on CPUs."""
    kv_sequences: float | None
    """The number of sequences of `rollout.max_model_len` tokens that an engine's KV cache holds."""
    hosts: list[Host]
    """The host memory of each node."""
    misfits: dict[str, str] = field(default_factory=dict)
    """Messages that say what does not fit and what to change. The key is `engine`, `trainer`, or
    the phase in which a node has too little memory."""
    max_num_seqs: int | None = None
    """The number of sequences that an engine generates concurrently."""
    train: TrainSettings | None = None
    """The training settings, as tuned for the GPUs."""


def memory_of(
    shape: Shape,
    seats: list[Seats],
    placement: Placement,
    settings: Settings,
    process_gb: float = PROCESS_GB,
) -> Memory:
    """Returns the GPU and host memory that a model needs with the workers in `seats`.

    `process_gb` is the memory that each process takes in addition to the model. Raises InputError
    if vLLM would refuse the tensor parallelism or the context length.
    """
    _check_shape(shape, settings)
    gpu_gb = smallest_gpu_gb(seats)
    has_gpus = gpu_gb > 0
    engine_gpu = memory.engine_gpu(shape, settings, gpu_gb, placement) if has_gpus else None
    train = memory.tuned_for_gpu(shape, settings, placement, gpu_gb) if has_gpus else settings.train
    tuned = settings.model_copy(update={"train": train})
    trainer_gpu, trainer_host = memory.trainer_gpu(shape, tuned, placement)
    if not has_gpus:  # Without a GPU, everything that a trainer needs is in host memory.
        trainer_host = {**trainer_host, **trainer_gpu}
    sequence_bytes = memory.kv_bytes_per_sequence(shape, settings)
    max_num_seqs = None
    if engine_gpu:
        num_fitting = memory.sequences_that_fit(shape, settings, engine_gpu["KV cache"])
        max_num_seqs = int(min(memory.max_num_seqs(settings, gpu_gb), num_fitting))
    result = Memory(
        shape=shape,
        engine_gpu=engine_gpu,
        trainer_gpu=trainer_gpu if has_gpus else None,
        kv_sequences=max(0.0, engine_gpu["KV cache"]) / sequence_bytes if engine_gpu else None,
        hosts=[
            host_memory.host(node_seats, shape, settings, placement, trainer_host, process_gb)
            for node_seats in seats
        ],
        max_num_seqs=max_num_seqs,
        train=train,
    )
    if engine_gpu and (misfit := _engine_misfit(engine_gpu, shape, placement, settings, gpu_gb)):
        result.misfits["engine"] = misfit
    if has_gpus and (misfit := _trainer_misfit(trainer_gpu, placement, settings, gpu_gb)):
        result.misfits["trainer"] = misfit
    if has_gpus and gpu_gb < inf:
        free_bytes = memory.trainer_capacity(placement, gpu_gb) - sum(trainer_gpu.values())
        trainer_gpu["logits"] = memory.with_larger_chunks(trainer_gpu["logits"], shape, free_bytes)
    result.misfits.update(_host_misfits(result.hosts, seats))
    return result


def worth_persisting(
    shape: Shape, seats: list[Seats], placement: Placement, settings: Settings
) -> bool:
    """Returns whether trainers on GPUs should stay alive between cycles that use all problems.

    Persisting saves a trainer start in each cycle, which is worthwhile only if the engines lose
    little of their KV cache.
    """
    # If sampling overlaps with training, the engines sample from an older policy. The trainer must
    # load that policy to check the engines' log-probabilities, which only a new trainer does.
    if settings.raft.trains_while_verifying or settings.train.load_in_4bit:
        return False
    if not (placement.gpus_per_trainer and can_persist(placement, settings)):
        return False
    if placement.trainer_share:  # The trainers' memory is set aside for them anyway.
        return True
    persisting = placement.with_persistent_trainers()
    if any(host_memory.offloaded_to_disk(each, shape, persisting) for each in seats):
        return False
    # The same run is estimated twice: with trainers that restart in each cycle, and that persist.
    restarted = memory_of(shape, seats, placement, settings, process_gb=0)
    persistent = memory_of(shape, seats, persisting, settings, process_gb=0)
    assert restarted.kv_sequences is not None and persistent.kv_sequences is not None
    # The number of sequences is infinite if the size of the GPUs is unknown.
    keeps_cache = _MIN_CACHE_FRACTION * restarted.kv_sequences <= persistent.kv_sequences < inf
    if settings.rollout.kv_cache_gb and persistent.engine_gpu:
        # A KV cache of fixed size cannot shrink, so the trainer must fit beside it.
        gpu_gb = smallest_gpu_gb(seats)
        keeps_cache &= sum(persistent.engine_gpu.values()) <= VLLM_SHARE * gpu_gb * GB
    hosts = zip(persistent.hosts, seats, strict=True)
    has_room = all(_has_spare_memory(host, node_seats) for host, node_seats in hosts)
    return keeps_cache and has_room and not persistent.misfits


def _has_spare_memory(host: Host, seats: Seats) -> bool:
    """Returns whether a node stays within _MAX_HOST_FILL in the phase that needs most memory."""
    _, peak_bytes = host.peak_phase
    return peak_bytes <= _MAX_HOST_FILL * seats.node.memory_gb * GB


def _check_shape(shape: Shape, settings: Settings) -> None:
    """Raises InputError if the tensor parallelism or context length does not suit the model."""
    rollout = settings.rollout
    if shape.heads % rollout.tensor_parallel:
        fitting = [n for n in range(1, _MAX_SUGGESTED_GPUS + 1) if shape.heads % n == 0]
        raise InputError(
            f"rollout.tensor_parallel={rollout.tensor_parallel} cannot split the {shape.heads} "
            f"attention heads of {shape.name}; use one of {fitting}"
        )
    if rollout.max_model_len > shape.max_positions:
        raise InputError(
            f"rollout.max_model_len={rollout.max_model_len} is more than the "
            f"{shape.max_positions} tokens that {shape.name} supports; lower it"
        )


# This maps each phase of a cycle to the usual remedy if a node lacks host memory in that phase.
_ADVICE = {
    "sample": "lower verify.max_actors, verify.compile_memory_mb or rollout.engines",
    "swap the policy": "set rollout.policy_swap=lora, or lower rollout.engines",
    "train": "lower train.workers, or set train.zero_stage=3",
}


def _advice(phase: str, items: Items, seats: Seats) -> str:
    """Returns what to change if a node has too little host memory in `phase`."""
    if phase == "train" and seats.trainers == 1 and seats.node.gpus:
        if "weights of sleeping engines" in items:
            return "set rollout.policy_swap=merge, so that vLLM keeps no weights while it sleeps"
        return "choose a smaller model, or a node with more memory"
    # A workspace is the in-memory folder in which a model runs its tools during a conversation.
    if "workspaces, at their limit" in items:
        return "lower verify.max_actors, rollout.episodes_per_verifier or rollout.workspace_mb"
    return _ADVICE[phase]


def _host_misfits(hosts: list[Host], seats: list[Seats]) -> Iterator[tuple[str, str]]:
    """Yields the phase and a message for each phase in which a node has too little memory."""
    for host, workers in zip(hosts, seats, strict=True):
        for phase, items in host.phases.items():
            total = sum(items.values()) / GB
            if total > workers.node.memory_gb:
                advice = _advice(phase, items, workers)
                if workers.node.has_local_memory:
                    advice = (
                        "that is this machine's memory, so set plan.node_memory_gb and "
                        f"plan.cpus_per_node to describe another, or else {advice}"
                    )
                yield (
                    phase,
                    f"a node with {workers.engines} engines and {workers.trainers} trainers takes "
                    f"{total:.0f} GB of memory to {phase} ({listed(items)}), but it has only "
                    f"{workers.node.memory_gb:.0f} GB; {advice}",
                )


def _engine_misfit(
    engine: Items,
    shape: Shape,
    placement: Placement,
    settings: Settings,
    gpu_gb: float,
) -> str | None:
    """Returns why an engine does not fit its GPUs and what to change, or None if it fits."""
    rollout = settings.rollout
    min_kv = memory.least_kv_cache(shape, settings)
    total = sum(engine.values())
    cache = engine["KV cache"]
    without_cache = total - cache
    advice = "lower rollout.max_model_len or rollout.max_num_seqs"
    larger_splits = [n for n in (2, 4, 8) if n > rollout.tensor_parallel and shape.heads % n == 0]
    if larger_splits:
        condition = " (with rollout.placement=disaggregated)" if placement.colocated else ""
        advice = f"raise rollout.tensor_parallel to {larger_splits[0]}{condition}, or {advice}"
    # If the KV cache has a fixed size, vLLM is not limited to its default share of the GPU.
    usable = gpu_gb * GB * (1 if rollout.kv_cache_gb else VLLM_SHARE)
    num_gpus = rollout.tensor_parallel
    on_each = f"on each of its {num_gpus} GPUs" if num_gpus > 1 else "on its GPU"
    if without_cache + min_kv > usable:
        return (
            f"an engine needs {without_cache / GB:.1f} GB ({engine['weights'] / GB:.1f} GB for "
            f"weights) plus {min_kv / GB:.2f} GB of KV cache for one sequence of "
            f"{rollout.max_model_len} tokens {on_each}, but it can use only {usable / GB:.1f} GB "
            f"per GPU; {advice}"
        )
    if cache < min_kv:
        return (
            f"rollout.kv_cache_gb={rollout.kv_cache_gb:g} is too small for one sequence of "
            f"{rollout.max_model_len} tokens, which takes {min_kv / GB:.2f} GB per GPU; raise "
            "rollout.kv_cache_gb, or lower rollout.max_model_len"
        )
    if total > usable:
        return (
            f"an engine takes {total / GB:.1f} GB {on_each} ({listed(engine)}), but a GPU has "
            f"only {gpu_gb:g} GB; lower rollout.kv_cache_gb, or {advice}"
        )
    return None


def _trainer_misfit(
    trainer: Items, placement: Placement, settings: Settings, gpu_gb: float
) -> str | None:
    """Returns why a trainer does not fit its GPU and what to change, or None if it fits."""
    total = sum(trainer.values())
    train = settings.train
    if total <= gpu_gb * GB:
        return None
    remedies = ["lower train.max_length and train.micro_batch_tokens"]
    if train.gradient_checkpointing is False:
        remedies.insert(0, "set train.gradient_checkpointing=true")
    if train.zero_stage < 3 and not train.load_in_4bit and placement.trainers > 1:
        remedies.append("set train.zero_stage=3")
    if train.zero_stage == 3:
        remedies.append(f"raise train.workers (now {placement.trainers})")
    if not train.load_in_4bit and train.use_lora and train.zero_stage < 3:
        remedies.append("set train.load_in_4bit=true")
    return (
        f"a trainer takes {total / GB:.1f} GB of its GPU ({listed(trainer)}), but the GPU has "
        f"only {gpu_gb:g} GB; {', or '.join(remedies)}"
    )


def listed(items: Items) -> str:
    """Formats the items in GB (2^30 bytes), largest first, and omits items below 0.05 GB."""
    shown = sorted(items.items(), key=lambda item: -item[1])
    return ", ".join(f"{name} {size / GB:.1f}" for name, size in shown if size > 0.05 * GB)
