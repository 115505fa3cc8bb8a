"""Fits engines, trainers, replicas and verifiers onto a given list of nodes.

These functions do not call Ray.
"""

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from haloforge.config import Settings
from haloforge.errors import ResourceError
from haloforge.plan.nodes import Node, assign_nodes, cluster_of, placement_for, seat
from haloforge.system.placement import Cluster, Fleet, Placement, fleet, place_replicas

Resources = Mapping[str, float]
"""The resources that Ray reports for one node, such as `{"CPU": 8, "GPU": 1}`."""


def compute_nodes(nodes: Sequence[Resources], gpus: bool, resource: str | None) -> list[Node]:
    """Returns the nodes that engines and trainers may use. Nodes with more GPUs come first, so that
    trainers span as few nodes as possible."""
    usable = (node_of(node) for node in nodes if is_compute_node(node, gpus, resource))
    return sorted(usable, key=lambda node: -node.gpus)


def is_compute_node(node: Resources, gpus: bool, resource: str | None) -> bool:
    """Returns whether engines and trainers may use the node. It needs a CPU, a GPU if `gpus` is
    true, and the custom `resource` if one is given."""
    needed = ["CPU"]
    if gpus:
        needed.append("GPU")
    if resource:
        needed.append(resource)
    return all(node.get(name) for name in needed)


def node_of(resources: Resources) -> Node:
    """Converts Ray's resources to a `Node`. Ray does not report GPU memory, so that is left
    infinite."""
    # Ray reserves up to a third of the free memory for its object store. A run hardly uses the
    # store, so that memory counts as available.
    memory = resources.get("memory", float("inf")) + resources.get("object_store_memory", 0.0)
    cpus = resources.get("CPU", 0.0)
    gpus = int(resources.get("GPU", 0))
    node_id = getattr(resources, "id", "")  # A node that an autoscaler may add has no id yet.
    return Node(cpus, gpus, memory / 2**30, gpu_memory_gb=float("inf"), id=node_id)


def placement_on(
    nodes: Sequence[Resources], settings: Settings, gpus: bool, trains: bool = True
) -> Placement:
    """Returns the placement of engines and trainers on `nodes`. Raises ResourceError if the nodes
    have too little room. `trains` is false for a job that only samples."""
    return _place_on(
        nodes, settings, gpus, lambda cluster: placement_for(cluster, settings, trains)
    )


def replicas_on(
    nodes: Sequence[Resources], settings: Settings, gpus: bool, bases: int
) -> Placement:
    """Returns the placement of the engines that serve `bases` base models on `nodes`. Raises
    ResourceError if the nodes lack room for `serve.min_replicas` engines for each base model."""
    min_replicas = bases * settings.serve.min_replicas
    max_replicas = bases * settings.serve.max_replicas
    tensor_parallel = settings.rollout.tensor_parallel

    def find(cluster: Cluster) -> Placement:
        return place_replicas(cluster, min_replicas, max_replicas, tensor_parallel)

    return _place_on(nodes, settings, gpus, find)


def _place_on(
    nodes: Sequence[Resources],
    settings: Settings,
    gpus: bool,
    find: Callable[[Cluster], Placement],
) -> Placement:
    """Calls `find` with the nodes that engines and trainers may use, and returns its placement. On
    GPUs, the workers are also assigned to nodes."""
    resource = settings.ray.compute_resource
    usable_nodes = compute_nodes(nodes, gpus, resource)
    if not usable_nodes:
        resource_clause = (
            f" and the Ray resource '{resource}' together; start such a node with `ray start "
            "--resources`, or change ray.compute_resource"
            if resource
            else ""
        )
        raise ResourceError(f"no node has {'a GPU' if gpus else 'a CPU'}{resource_clause}")
    placement = find(replace(cluster_of(usable_nodes), local_cores=os.cpu_count() or 1))
    if gpus:
        # All GPUs of an actor must be on one node. `seat` distributes the actors accordingly, and
        # `assign_nodes` records their nodes. A placement on CPUs already fits the nodes.
        placement = assign_nodes(placement, seat(usable_nodes, placement), settings.raft.overlap)
    return replace(placement, resource=resource)


def fleet_on(nodes: Sequence[Resources], settings: Settings) -> Fleet:
    """Returns the pool of verifiers for `nodes`. Raises ResourceError if no node may verify."""
    resource = settings.verify.resource
    verifier_nodes = [node for node in nodes if node.get(resource or "CPU")]
    cpus = sum(node.get("CPU", 0.0) for node in verifier_nodes)
    gpus = sum(node.get("GPU", 0.0) for node in verifier_nodes)
    if not cpus and not resource:
        raise ResourceError(
            "no node has a CPU for verifiers; start a Ray node with --num-cpus above 0"
        )
    if not cpus:
        raise ResourceError(
            f"no node with a CPU has the Ray resource '{resource}' that verify.resource requires; "
            f"start such a node with `ray start --resources='{{\"{resource}\": 1}}'`"
        )
    # If trainers run while verifiers do, the pool must leave them CPUs.
    return fleet(cpus, settings.verify, gpus, settings.raft.trains_while_verifying)
