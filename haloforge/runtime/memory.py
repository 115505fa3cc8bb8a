"""Checks that a model fits into the memory of Ray's nodes, before any worker starts there.

The estimate comes from the package `plan`, which describes a machine as a `Node`. The
other functions here find the sizes of the GPUs for such estimates.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from haloforge.config import Settings
from haloforge.errors import ResourceError
from haloforge.model.policy import Policy
from haloforge.plan.memory_fit import memory_of
from haloforge.plan.nodes import Node, seat, smallest_gpu_gb
from haloforge.plan.shape import shape_at
from haloforge.plan.staying import staying_if_both_fit
from haloforge.runtime.each_node import NodeInfo, on_each_node
from haloforge.runtime.nvidia_driver import gpu_sizes, visible_gpu_sizes
from haloforge.system.placement import Part, Placement

# These are the phases of a run in which engines or trainers may lack memory. They are the keys of
# `Memory.misfits`, which has an error message for each phase that does not fit.
_PHASES = {"engines": ("engine", "swap the policy"), "trainers": ("trainer", "train")}


def gpu_memory_gb() -> float | None:
    """Returns the memory of this machine's smallest GPU, or None if it has no NVIDIA GPU."""
    return min(gpu_sizes(), default=None)


def with_local_gpus(settings: Settings) -> Settings:
    """Returns `settings` with the number and memory of this machine's GPUs in the section `plan`,
    which describes the hardware to estimate for. The settings are unchanged if the user has set
    `plan.gpus_per_node`."""
    set_by_user = settings.plan.model_fields_set
    if "gpus_per_node" in set_by_user:
        return settings
    sizes = visible_gpu_sizes()
    if not sizes:
        return settings
    # The sizes are sorted with the largest first, so the last is the smallest GPU's.
    local = {"gpus_per_node": len(sizes), "gpu_memory_gb": round(sizes[-1], 2)}
    unset = {name: value for name, value in local.items() if name not in set_by_user}
    plan = settings.plan.model_copy(update=unset)
    return settings.model_copy(update={"plan": plan})


def with_gpu_memory(computing: Sequence[tuple[NodeInfo, Node]]) -> list[Node]:
    """Returns the nodes, with the GPU memory that each node's NVIDIA driver reports filled in.
    `computing` pairs Ray's record of each node with its `Node`."""
    nodes = {info["NodeID"]: node for info, node in computing}
    for info, sizes in on_each_node([info for info, node in computing if node.gpus], gpu_sizes):
        node = nodes[info["NodeID"]]
        # `sizes` is not a list if the node could not be asked.
        if isinstance(sizes, list) and sizes:
            # If Ray has fewer GPUs than the driver lists, assume that the smallest are hidden.
            visible_sizes = sizes[: node.gpus]  # The largest GPUs come first.
            nodes[info["NodeID"]] = replace(node, gpu_memory_gb=min(visible_sizes))
    return list(nodes.values())


def check_memory(
    nodes: Sequence[Node],
    placement: Placement,
    policy: Policy,
    settings: Settings,
    parts: Sequence[Part],
) -> None:
    """Raises ResourceError if the engines or trainers (`parts`) for `policy` do not fit into the
    memory of `nodes`. Raises InputError if a quantised base model is to be trained.

    The estimate includes only memory that can be calculated. It leaves out the overhead of
    processes beside the model, and sandboxes, which rarely reach their limit.
    """
    if "trainers" in parts:
        policy.require_unquantised()
    elif policy.quantised:
        # Quantised weights take less memory than the estimate from their number.
        return
    train_overrides: dict[str, Any] = {"workers": placement.trainers}
    if policy.adapter is None and "trainers" not in parts:
        # Engines only sample from this base model, so no adapter is merged and no trainer holds it.
        train_overrides["use_lora"] = False
        placement = replace(placement, trainers_persist=False)
    changed = {"train": settings.train.model_copy(update=train_overrides)}
    settings = settings.model_copy(update=changed)
    # Take the model's dimensions, assign the workers to nodes, and estimate each phase's memory.
    # `process_gb=0` leaves out the overhead of each process.
    shape = shape_at(policy, settings)
    node_assignment = seat(nodes, placement)
    placement = staying_if_both_fit(shape, settings, placement, smallest_gpu_gb(node_assignment))
    misfits = memory_of(shape, node_assignment, placement, settings, process_gb=0).misfits
    phases = [phase for part in parts for phase in _PHASES[part]]
    for phase in phases:
        if phase in misfits:
            raise ResourceError(f"{misfits[phase]} (ray.check_memory=false skips this check)")
