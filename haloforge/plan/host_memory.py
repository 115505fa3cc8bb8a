"""Itemised estimates of a node's host memory (`host`) and disk space (`disk`).

If an engine and a trainer share a GPU, they take turns: the engine "sleeps" during
training, and the trainer "rests" during sampling. The weights of the idle one may then
be in host memory or on the disk. The functions take these descriptions of a run:

- `Shape` has the model's dimensions. `parameters` counts the base model's parameters, `added` the
  LoRA adapter's, `size.trained` the trained ones, and `teacher` those of a model to distil from.
- `Placement` has the numbers of engines and trainers, and their GPUs. `trainers_persist` means that
  the trainers stay alive between cycles, and `short_cycles` that a cycle samples only one batch.
- `Seats` has the numbers of engines, trainers and verifiers on one node.
"""

from dataclasses import dataclass
from math import inf

from haloforge.config import Settings
from haloforge.model.merge import SHARD_BYTES
from haloforge.plan.memory import BF16_BYTES, FP32_BYTES, GB, Items, weight_bytes
from haloforge.plan.nodes import Seats
from haloforge.plan.shape import Shape
from haloforge.rollout.engine import computed_dtype
from haloforge.rollout.policy_swap import prefers_lora
from haloforge.rollout.vllm_arguments import CPU_KV_CACHE_GB
from haloforge.rollout.vllm_engine import pinned_bytes
from haloforge.system.placement import Placement
from haloforge.train.offload import offloads_to_disk
from haloforge.verify.sandbox import PROJECTS_AT_ONCE

# These sizes are per trained parameter. Adam has two moments, and a checkpoint adds the weight.
_MOMENTS_BYTES = 2 * FP32_BYTES
_CHECKPOINT_BYTES = FP32_BYTES + _MOMENTS_BYTES
_BASE_SHARD_BYTES = 5e9  # A weights file on the Hub usually has about this many bytes.
PROCESS_GB = 3.0  # An actor that imports torch, vLLM or DeepSpeed takes this much memory.
# A sample in Parquet takes about _ROW_BYTES bytes, plus _TOKEN_BYTES for each token.
_ROW_BYTES = 500
_TOKEN_BYTES = 4


@dataclass(frozen=True)
class Host:
    """The peak host memory that a node needs in each phase of a cycle. Phases do not overlap."""

    phases: dict[str, Items]

    @property
    def peak_phase(self) -> tuple[str, float]:
        """The name of the phase that needs the most memory, and its total in bytes."""
        sums = {name: sum(items.values()) for name, items in self.phases.items()}
        return max(sums.items(), key=lambda item: item[1])


def host(
    seats: Seats,
    shape: Shape,
    settings: Settings,
    placement: Placement,
    trainer: Items,
    process_gb: float = PROCESS_GB,
) -> Host:
    """Returns the host memory that a node needs for the workers in `seats`.

    `trainer` lists what each trainer keeps in host memory. `process_gb` is the memory that each
    engine or trainer process takes in addition to the model.
    """
    all_trainers = {name: seats.trainers * num_bytes for name, num_bytes in trainer.items()}
    common = _host_in_all_phases(seats, shape, settings, placement, all_trainers, process_gb)
    unmerged = _applies_adapter_unmerged(shape, settings, on_gpu=placement.gpus_per_engine > 0)
    engine_weights = seats.engines * (shape.parameters * weight_bytes(settings))
    # In short cycles, engines keep the pinned memory for their weights from one sleep to the next,
    # if the node has enough.
    pinned = pinned_bytes(engine_weights, seats.node.memory_gb * GB)
    if pinned and unmerged and placement.engines_sleep and placement.short_cycles:
        common["weights of sleeping engines"] = pinned
    # In the swap phase, the engines load the newly trained policy. One merges it for all of them.
    swap_phase = dict(common)
    if seats.engines and settings.train.use_lora and not unmerged:
        swap_phase["merging in fp32"] = _host_for_merging(shape)
    sample_phase = common | _host_for_sandboxes(seats, settings)
    train_phase = dict(common)
    # Engines that apply adapters without merging keep the base model in host memory as they sleep.
    if placement.engines_sleep and (unmerged or settings.rollout.engine == "transformers"):
        train_phase.setdefault("weights of sleeping engines", engine_weights)
    if seats.trainers and placement.gpus_per_engine > 0:
        train_phase |= _host_for_reading_or_saving(seats.trainers, shape, settings)
    train_phase |= all_trainers
    return Host({"sample": sample_phase, "swap the policy": swap_phase, "train": train_phase})


def _host_in_all_phases(
    seats: Seats,
    shape: Shape,
    settings: Settings,
    placement: Placement,
    all_trainers: Items,
    process_gb: float,
) -> Items:
    """Returns the host memory of the processes, of engines on CPUs, and of trainers that persist.
    `all_trainers` lists what the node's trainers together keep there."""
    rollout = settings.rollout
    items: Items = {"processes": (seats.engines + seats.trainers) * process_gb * GB}
    if not placement.gpus_per_engine:
        dtype = computed_dtype(rollout.dtype, on_cpu=True, upcast=rollout.upcast_on_cpu)
        value_bytes = FP32_BYTES if dtype == "float32" else weight_bytes(settings)
        items["engines' weights"] = seats.engines * (shape.parameters * value_bytes)
        items["KV cache"] = seats.engines * (rollout.kv_cache_gb or CPU_KV_CACHE_GB) * GB
    if placement.trainers_persist:
        items |= all_trainers
        if placement.engines_sleep and not offloaded_to_disk(seats, shape, placement):
            parameters = seats.trainers * (shape.parameters + shape.teacher)
            items["weights of resting trainers"] = parameters * BF16_BYTES
    return items


def _host_for_merging(shape: Shape) -> float:
    """Returns the host memory for merging an adapter. Some LoRA variants are merged with the whole
    model in memory. Others are merged shard by shard, which is estimated at two shards."""
    whole_model = shape.parameters * FP32_BYTES
    return whole_model if shape.merged_whole else min(whole_model, 2.0 * SHARD_BYTES)


def _host_for_sandboxes(seats: Seats, settings: Settings) -> Items:
    """Returns the host memory that the sandboxes of the node's verifiers may take."""
    sandbox_bytes = max(settings.verify.compile_memory_mb, settings.verify.run_memory_mb) * 2**20
    items = {"sandboxes, at their limit": float(seats.verifiers * sandbox_bytes)}
    # With multi-turn episodes, a verifier runs several sandboxes at once, and each open episode
    # keeps its files in memory.
    if settings.rollout.max_turns > 1:
        items["sandboxes, at their limit"] *= PROJECTS_AT_ONCE
        workspaces = _open_episodes(seats, settings) * settings.rollout.workspace_mb * 2.0**20
        items["workspaces, at their limit"] = workspaces
    return items


def _host_for_reading_or_saving(trainers: int, shape: Shape, settings: Settings) -> Items:
    """Returns the host memory for reading the base model or for writing a checkpoint, whichever is
    larger. The two never happen at the same time."""
    # Under ZeRO 3, the first trainer reads the whole model. Otherwise each trainer moves the model
    # to its GPU one shard at a time.
    read_bytes = shape.parameters * BF16_BYTES
    if settings.train.zero_stage < 3:
        read_bytes = trainers * min(read_bytes, _BASE_SHARD_BYTES)
    read_bytes = max(read_bytes, trainers * shape.teacher * BF16_BYTES)
    # Writing is estimated at twice the checkpoint's size.
    checkpoint_bytes = 2 * _CHECKPOINT_BYTES * shape.size.trained
    if read_bytes >= checkpoint_bytes:
        return {"trainers read the base": read_bytes}
    return {"a checkpoint that is written": checkpoint_bytes}


def offloaded_to_disk(seats: Seats, shape: Shape, placement: Placement) -> float:
    """Returns the bytes of weights that the node's trainers offload to disk.

    Trainers offload to disk, instead of host memory, only on a node with little memory.
    """
    weights = (shape.parameters + shape.teacher) * BF16_BYTES
    offloads = placement.trainers_persist and placement.engines_sleep
    is_small = offloads_to_disk(weights, seats.node.memory_gb * GB)
    return seats.trainers * weights if offloads and is_small else 0.0


def _open_episodes(seats: Seats, settings: Settings) -> float:
    """Returns how many episodes can be open at once on the node, each with a workspace."""
    raft = settings.raft
    in_cycle = (raft.problems_per_cycle or inf) * raft.samples_per_prompt
    in_verifiers = seats.verifiers * settings.rollout.episodes_per_verifier
    # With `max_staleness`, the episodes of that many more cycles can be running as well.
    return min(in_verifiers, in_cycle * (1 + raft.max_staleness))


def _applies_adapter_unmerged(shape: Shape, settings: Settings, on_gpu: bool) -> bool:
    """Returns whether the engines apply an adapter as it is, rather than load merged weights."""
    has_plain_adapter = shape.added > 0 and not shape.merged_whole
    return prefers_lora(settings.rollout, on_gpu, adapters=has_plain_adapter)


def disk(seats: Seats, shape: Shape, settings: Settings, samples: int, tokens: float) -> Items:
    """Returns the itemised disk bytes of a node and of the run's folder, as if on one disk.

    `samples` is the number of samples per cycle, and `tokens` is the length of each.
    """
    parameters = shape.parameters
    trained = shape.size.trained
    train = settings.train
    cycles = settings.raft.cycles
    items: Items = {"base": parameters * BF16_BYTES}
    runs_adapter = seats.engines and train.use_lora
    on_gpu = seats.node.gpus > 0
    if runs_adapter and not _applies_adapter_unmerged(shape, settings, on_gpu):
        items["merged copy, for a while"] = parameters * BF16_BYTES
    # The newest checkpoints, the best one and one that is being written can all exist at once.
    items["checkpoints"] = (train.save_total_limit + 2) * trained * _CHECKPOINT_BYTES
    # The best adapter is kept in addition to the newest `keep_adapters`.
    adapters_kept = min(cycles, (settings.raft.keep_adapters or cycles) + 1)
    # The estimate leaves room for one further policy.
    items["policies of all cycles"] = (adapters_kept + 1) * trained * FP32_BYTES
    if settings.raft.problems_per_cycle:
        # Two optimizer states are kept while a third is being written.
        items["optimizer states"] = 3 * trained * _MOMENTS_BYTES
    items["samples of all cycles"] = cycles * samples * (_ROW_BYTES + _TOKEN_BYTES * tokens)
    return items
