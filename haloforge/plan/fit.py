"""Builds a plan: where the workers run, what they need, and whether that fits the nodes.

Trainers persist if their processes stay alive between cycles.
"""

from dataclasses import dataclass, replace
from pathlib import Path

from haloforge.config import Settings
from haloforge.errors import InputError, ResourceError
from haloforge.plan.datasheet import with_computed
from haloforge.plan.host_memory import disk, offloaded_to_disk
from haloforge.plan.hours import Stage, cycle_samples, rates_of, stages_of
from haloforge.plan.memory import GB, Items
from haloforge.plan.memory_fit import Memory, listed, memory_of, worth_persisting
from haloforge.plan.nodes import (
    Node,
    Seats,
    cluster_of,
    fleet_of,
    nodes_of,
    placement_for,
    seat,
    seat_verifiers,
    smallest_gpu_gb,
)
from haloforge.plan.rates import Rates
from haloforge.plan.shape import Shape, shape_of, teacher_shape
from haloforge.plan.staying import staying_if_both_fit
from haloforge.system.placement import Fleet, Placement


@dataclass(frozen=True)
class Plan:
    """The placement of a run's workers, and the memory, disk space and time that the run needs."""

    memory: Memory
    placement: Placement
    """The numbers of engines and trainers, and the CPUs and GPUs that each reserves."""
    fleet: Fleet
    """The number of verifier actors, and the CPUs that each reserves."""
    seats: list[Seats]
    """How many engines, trainers and verifiers run on each node."""
    disks: list[Items]
    """The itemised disk usage of each node, in bytes."""
    rates: Rates
    """The speeds of generating, judging and training, from which the hours are estimated."""
    stages: list[Stage]
    """The work and the estimated hours of each stage of the run."""
    hours_unknown: str | None
    """The reason why `stages` is empty, or None if the hours were estimated."""
    misfits: list[str]
    """One message for each thing that does not fit, with advice on what to change."""
    teacher: Memory | None = None
    """The memory that is needed while the engines run the teacher model, if there is one."""

    def require_fit(self) -> None:
        """Raises ResourceError for the first thing that does not fit."""
        if self.misfits:
            raise ResourceError(f"does not fit: {self.misfits[0]}")


def plan(settings: Settings, measured: Path | None = None) -> Plan:
    """Returns the plan for the machines that `settings.plan` describes.

    `measured` is the folder of a RAFT run or the file of `make test-gpu`, whose speeds the plan
    then uses. Raises the same errors as `plan_on`.
    """
    return plan_on(nodes_of(settings.plan), settings, measured)


def plan_on(nodes: list[Node], settings: Settings, measured: Path | None = None) -> Plan:
    """Returns the plan for `nodes`.

    Raises ResourceError if the actors cannot be placed on the nodes. Raises InputError if the
    model's architecture is unknown, or does not allow the context length or tensor parallelism.
    """
    placement = placement_for(cluster_of(nodes), settings)
    seats = seat(nodes, placement)  # This assigns the engines and trainers to the nodes.
    verifier_pool = fleet_of(nodes, settings.verify, settings.raft.trains_while_verifying)
    seat_verifiers(seats, verifier_pool, settings.verify)
    policy_shape = shape_of(settings)
    placement = staying_if_both_fit(policy_shape, settings, placement, smallest_gpu_gb(seats))
    if not placement.short_cycles and worth_persisting(policy_shape, seats, placement, settings):
        placement = placement.with_persistent_trainers()
    memory = memory_of(policy_shape, seats, placement, settings)
    # Speeds that are neither given nor measured are computed from the GPU's data sheet.
    rates = with_computed(rates_of(settings, measured), settings, placement, memory)
    samples = 0
    stages = []
    hours_unknown = None
    try:
        samples = cycle_samples(settings)
        verifier_cpus = sum(node_seats.node.cpus for node_seats in seats if node_seats.verifiers)
        stages = stages_of(settings, placement, verifier_cpus, rates)
    except InputError as error:
        # The problem files may exist only on the machine that will do the run.
        hours_unknown = str(error)
    disks = [
        disk(node_seats, memory.shape, settings, samples, rates.answer_tokens)
        for node_seats in seats
    ]
    for node_seats, items in zip(seats, disks, strict=True):
        # On a node with little memory, idle trainers move their weights to the disk.
        offloaded = offloaded_to_disk(node_seats, memory.shape, placement)
        if offloaded:
            items["weights of resting trainers"] = offloaded
    misfits = [*memory.misfits.values()]
    teacher = None
    # Unless it is on a server, a teacher model also runs on the engines, so it must fit too.
    if shape := teacher_shape(settings):
        teacher, teacher_misfits = _teacher_memory(shape, seats, placement, settings)
        misfits += teacher_misfits
    fullest_disk = max(disks, key=lambda items: sum(items.values()))
    limit = settings.plan.disk_gb
    if limit is not None and (total := sum(fullest_disk.values()) / GB) > limit:
        misfits.append(
            f"a node takes {total:.0f} GB of disk ({listed(fullest_disk)}), but it has only "
            f"{limit:g} GB; use a larger disk, or lower train.save_total_limit or "
            "raft.keep_adapters"
        )
    return Plan(
        memory,
        placement,
        verifier_pool,
        seats,
        disks,
        rates,
        stages,
        hours_unknown,
        misfits,
        teacher,
    )


def _teacher_memory(
    shape: Shape, seats: list[Seats], placement: Placement, settings: Settings
) -> tuple[Memory, list[str]]:
    """Returns the memory that is needed while the engines run the teacher model, and a message for
    each thing that does not fit."""
    # With short cycles, which each sample a batch of the problems, the placement fixes whether
    # trainers persist. Otherwise a run decides that at each start of the engines, and lets them
    # persist only if there is room, so they cannot keep the teacher from fitting.
    persist = placement.trainers_persist and placement.short_cycles
    memory = memory_of(shape, seats, replace(placement, trainers_persist=persist), settings)
    # `memory_of` sizes the trainers for the model in `shape`, but the teacher is never trained. So
    # the host's memory is checked without them. The check of the GPU still leaves room for one.
    without_trainers = memory_of(shape, seats, replace(placement, trainers_persist=False), settings)
    gpu_misfit = memory.misfits.get("engine")
    host_misfit = without_trainers.misfits.get("sample")
    return memory, [f"with the teacher, {misfit}" for misfit in (gpu_misfit, host_misfit) if misfit]
