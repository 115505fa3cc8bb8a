"""Describes the nodes of a real or planned cluster, and works out how Ray can place workers there.

The work has three steps:

1. `placement_for` returns a `Placement`: how many engines and trainers there are, and what each
   reserves. `fleet_of` returns a `Fleet`, which says the same for the verifiers.
2. `seat` and `seat_verifiers` fit these workers onto nodes, with one `Seats` for each node.
3. `assign_nodes` pins engines and trainers to those nodes, where Ray would choose badly.
"""

import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from math import inf

import psutil

from haloforge.config import Settings
from haloforge.config.plan import PlanSettings
from haloforge.errors import ResourceError
from haloforge.system.placement import Cluster, Fleet, Placement, fleet, place
from haloforge.verify.settings import VerifySettings

_TOLERANCE = 1e-9  # Reservations are fractional, so comparisons allow for rounding errors.


@dataclass(frozen=True)
class Node:
    """The resources of one node. Memory is in GB of 2^30 bytes."""

    cpus: float
    gpus: int
    memory_gb: float
    gpu_memory_gb: float
    """The memory of each of the node's GPUs."""
    only_verifies: bool = False
    """Whether the node runs only verifiers, because it has no GPU while other nodes do."""
    id: str = field(default="", compare=False)
    """Ray's id for the node. It is empty if the node is only planned."""
    has_local_memory: bool = field(default=False, compare=False)
    """Whether a planned node is assumed to have as much memory as this machine."""


@dataclass
class Seats:
    """The workers that are placed on one node, and the resources that remain free."""

    node: Node
    engines: int = 0
    trainers: int = 0
    verifiers: int = 0
    """The maximum number of verifiers on the node."""
    cpus: float = field(init=False)
    """The number of CPUs that are still free."""
    gpus: list[float] = field(init=False)
    """The fraction of each GPU that is still free."""

    def __post_init__(self) -> None:
        self.cpus = self.node.cpus
        self.gpus = [1.0] * self.node.gpus

    def take(self, cpus: float, gpus: float) -> bool:
        """Reserves these resources if they are free, and returns whether they were.

        `gpus` is either a whole number of GPUs or a fraction of a single GPU.
        """
        usable_gpus = [
            index
            for index, free_fraction in enumerate(self.gpus)
            if free_fraction + _TOLERANCE >= min(gpus, 1)
        ]
        count = max(1, round(gpus)) if gpus else 0
        if self.cpus + _TOLERANCE < cpus or len(usable_gpus) < count:
            return False
        self.cpus -= cpus
        for index in usable_gpus[:count]:
            self.gpus[index] -= min(gpus, 1)
        return True


def smallest_gpu_gb(seats: Sequence[Seats]) -> float:
    """Returns the memory of the nodes' smallest GPU, or 0 if they have none."""
    return min((each.node.gpu_memory_gb for each in seats if each.node.gpus), default=0.0)


def nodes_of(settings: PlanSettings) -> list[Node]:
    """Returns the nodes that `settings` describe, without the head node, which runs no workers."""
    local_memory_gb = psutil.virtual_memory().total / 2**30
    memory = settings.node_memory_gb or local_memory_gb
    cpus = settings.cpus_per_node or os.cpu_count() or 1
    compute = Node(cpus, settings.gpus_per_node, memory, settings.gpu_memory_gb)
    compute = replace(compute, has_local_memory=settings.node_memory_gb is None)
    verifier_memory = settings.verifier_memory_gb or memory
    verifier = Node(
        settings.verifier_cpus,
        gpus=0,
        memory_gb=verifier_memory,
        gpu_memory_gb=0,
        only_verifies=True,
    )
    return [compute] * settings.nodes + [verifier] * settings.verifier_nodes


def cluster_of(nodes: Sequence[Node]) -> Cluster:
    """Sums up the nodes' CPUs and GPUs as a `Cluster`, from which a placement is computed."""
    gpus = sum(node.gpus for node in nodes)
    # Engines and trainers run on the GPU nodes, or on all nodes if there are no GPUs.
    computing = [node for node in nodes if node.gpus or not gpus]
    return Cluster(
        cpus=sum(node.cpus for node in nodes),
        gpus=gpus,
        local_cores=int(computing[0].cpus),
        nodes=tuple(node.cpus for node in computing),
        node_gpus=tuple(float(node.gpus) for node in computing),
    )


def placement_for(cluster: Cluster, settings: Settings, trains: bool = True) -> Placement:
    """Returns the placement of the engines and trainers that `settings` ask for.

    `trains` is false for a run that only samples. Raises the errors of `place` if the workers do
    not fit.
    """
    rollout = settings.rollout
    train = settings.train
    # Trainers beyond the batch size would be idle, unless ZeRO uses them to shard the model.
    max_trainers = inf if train.zero_stage else (train.batch_size or inf)
    gpus_per_node = max(cluster.node_gpus, default=0)
    if train.zero_stage == 3 and gpus_per_node > 1:
        # ZeRO 3 gathers the whole model for each micro-batch, which is slow between nodes.
        max_trainers = gpus_per_node
    short_cycles = settings.raft.problems_per_cycle is not None
    placement = place(
        cluster,
        rollout.engines,
        rollout.tensor_parallel,
        train.workers,
        rollout.placement,
        max_trainers,
        settings.raft.overlap,
        trains,
        short_cycles,
    )
    return replace(
        placement, trainers_persist=trains and short_cycles and can_persist(placement, settings)
    )


def can_persist(placement: Placement, settings: Settings) -> bool:
    """Returns whether the trainers' processes can stay alive while the engines sample.

    If they share GPUs with the engines, they must offload the base model. That is possible only for
    a frozen base that is not sharded.
    """
    can_offload = settings.train.use_lora and settings.train.zero_stage < 3
    return can_offload or not placement.engines_sleep


def assign_nodes(placement: Placement, seats: Sequence[Seats], overlap: bool) -> Placement:
    """Returns `placement` with the ids of its GPU nodes, and a node for each engine and trainer.

    Ray chooses a node by the sum of its free GPU fractions, so it could send a colocated engine to
    a node where no single GPU has room (https://github.com/ray-project/ray/issues/52133). It would
    also scatter ZeRO's trainers across nodes.

    The choice is still left to Ray in two cases. If the run leaves whole GPUs free, only Ray knows
    which GPUs other jobs use. With `overlap`, the run cannot pause to move its workers.
    """
    seats = [each for each in seats if each.node.id]  # A node that is only planned has no id.
    placement = replace(placement, nodes=tuple(each.node.id for each in seats))
    has_free_gpu = any(free_fraction for each in seats for free_fraction in each.gpus)
    takes_all_gpus = placement.gpus_per_trainer and not has_free_gpu
    if overlap or not (placement.colocated or takes_all_gpus):
        return placement
    return replace(
        placement,
        engine_nodes=tuple(each.node.id for each in seats for _ in range(each.engines)),
        trainer_nodes=tuple(each.node.id for each in seats for _ in range(each.trainers)),
    )


def fleet_of(nodes: Sequence[Node], settings: VerifySettings, overlap: bool = False) -> Fleet:
    """Returns the verifier pool for these nodes.

    If `verify.resource` names a custom Ray resource for the verifiers, and there are verifier-only
    nodes, the pool uses only those nodes.
    """
    judging = _verifier_nodes(nodes, settings)
    cpus = sum(node.cpus for node in judging)
    gpus = sum(node.gpus for node in judging)
    return fleet(cpus, settings, gpus, overlap)


def _verifier_nodes(nodes: Sequence[Node], settings: VerifySettings) -> list[Node]:
    """Returns the nodes on which verifiers may run."""
    verifier_only = [node for node in nodes if node.only_verifies]
    return verifier_only if settings.resource and verifier_only else list(nodes)


def seat(nodes: Sequence[Node], placement: Placement) -> list[Seats]:
    """Returns one possible assignment of the engines and trainers in `placement` to the nodes.

    Engines are placed first, and each node is filled before the next. Ray may spread them more
    widely. Raises ResourceError if an actor fits on no node, because Ray would wait forever.
    """
    seats = [Seats(node) for node in nodes]
    for kind, count, cpus, gpus in (
        ("engine", placement.engines, placement.cpus_per_engine, placement.gpus_per_engine),
        ("trainer", placement.trainers, placement.cpus_per_trainer, placement.gpus_per_trainer),
    ):
        for number in range(count):
            node_seats = _reserve_on_first_node(seats, cpus, gpus)
            if node_seats is None:
                raise ResourceError(_no_room_message(kind, number, count, cpus, gpus, nodes))
            if kind == "engine":
                node_seats.engines += 1
            else:
                node_seats.trainers += 1
    return seats


def _reserve_on_first_node(seats: Sequence[Seats], cpus: float, gpus: float) -> Seats | None:
    """Reserves one worker's resources on the first node with room, and returns that node's seats.
    Returns None if no node has room."""
    for node_seats in seats:
        is_allowed = gpus or not node_seats.node.only_verifies
        if is_allowed and node_seats.take(cpus, gpus):
            return node_seats
    return None


def seat_verifiers(seats: Sequence[Seats], judges: Fleet, settings: VerifySettings) -> None:
    """Spreads the verifiers over the nodes that may run them, in proportion to the nodes' CPUs."""
    judging = _verifier_nodes([each.node for each in seats], settings)
    cpus = sum(node.cpus for node in judging)
    for node_seats in seats:
        if node_seats.node in judging and cpus:
            node_seats.verifiers = round(judges.max_actors * node_seats.node.cpus / cpus)


def _no_room_message(
    kind: str, number: int, count: int, cpus: float, gpus: float, nodes: Sequence[Node]
) -> str:
    """Returns the error message for an engine or trainer that fits on no node."""
    max_gpus = max((node.gpus for node in nodes), default=0)
    advice = "lower train.workers or rollout.engines"
    if kind == "engine":
        advice = "lower rollout.engines or rollout.tensor_parallel"
    if gpus > max_gpus:
        advice = (
            "an engine's GPUs must be on one node, so set rollout.tensor_parallel to at most "
            f"{max_gpus}"
        )
    node_summary = ", ".join(
        f"{len(list(alike))} with {node.cpus:g} CPUs and {node.gpus} GPUs"
        for node, alike in groupby(nodes)
    )
    return (
        f"{kind} {number + 1} of {count} needs {gpus:g} GPUs and {cpus:g} CPUs, but no node has "
        f"that many free (nodes: {node_summary or 'none'}); {advice}"
    )
