"""Divides Ray's CPUs and GPUs among engines, verifiers and trainers, so that they cannot deadlock.

With `raft.overlap`, the next cycle is sampled during training. With `raft.problems_per_cycle`,
cycles are short: each samples only a batch of problems.

Ray reserves CPUs instead of measuring their use. On two cores, an engine and two trainers that
reserve one CPU each would therefore wait forever. This module sizes the reservations so that all
actors that run at the same time fit into what Ray has when the run begins. Engines live for the
whole run. Beside them run either verifiers or trainers, or both if `raft.overlap` or
`raft.problems_per_cycle` is set.

After a node is lost, the actors may no longer fit. Verifiers then get what is left
(`verify/workers/actor_queue.py`). A run on GPUs is placed again on the remaining nodes
(`Nodes.replanned`). A run on CPUs continues without the engines that no longer fit, as long as one
engine is left, and its trainers wait for a node.

On GPUs, `rollout.placement` chooses one of two layouts. With 'disaggregated', engines and trainers
have separate GPUs. With 'colocated', each GPU has an engine and a trainer, which never work at the
same time, so this layout cannot be used with `raft.overlap`. They take turns in the GPU's memory,
unless `plan/staying.py` finds that both fit.
"""

from dataclasses import dataclass, replace
from itertools import accumulate
from math import ceil, inf
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from haloforge.errors import ResourceError

if TYPE_CHECKING:
    from haloforge.verify.settings import VerifySettings

# The fractions of all CPUs that engines reserve, and that the verifiers or trainers beside them
# reserve. The tasks of Ray Data and Ray Train use the rest.
_ENGINE_SHARE = 0.25
_VERIFIER_OR_TRAINER_SHARE = 0.5
# The fractions of a GPU that a colocated engine and trainer reserve. Ray packs fractional GPUs as
# it likes, so these values ensure that two engines do not fit on one GPU, and that only one trainer
# fits beside an engine. Trainers that run without engines reserve whole GPUs instead (see
# `Trainers.placement`).
_COLOCATED_ENGINE = 0.6
_COLOCATED_TRAINER = 0.4
# For each GPU, this many cores get no verifier, because an engine's two processes keep them busy.
_ENGINE_CORES_PER_GPU = 2
# Trainers that stay alive between long cycles reserve this fraction of their usual CPUs.
_PERSISTENT_TRAINER_SHARE = 0.25

Layout = Literal["auto", "disaggregated", "colocated"]
Part = Literal["engines", "trainers"]


@dataclass(frozen=True)
class Cluster:
    """The resources that Ray has."""

    cpus: float
    """The total number of Ray's logical CPUs."""
    gpus: float
    """The total number of GPUs."""
    local_cores: int
    """The number of cores on this machine."""
    nodes: tuple[float, ...] = ()
    """The CPUs of each compute node. If any node has GPUs, only nodes with GPUs are listed. An
    empty tuple means that there is one node."""
    node_gpus: tuple[float, ...] = ()
    """The GPUs of each compute node. An empty tuple means that all have equally many."""


@dataclass(frozen=True)
class Placement:
    """The numbers of engines and trainers, and the CPUs and GPUs that each reserves."""

    engines: int
    cpus_per_engine: float
    gpus_per_engine: float
    trainers: int
    cpus_per_trainer: float
    gpus_per_trainer: float
    threads_per_trainer: int
    """The number of threads that a trainer really uses. On CPUs this is more than it reserves,
    because the engines are idle during training."""
    engines_sleep: bool = False
    """Whether engines free their GPU memory while the trainers train."""
    resource: str | None = None
    """A custom Ray resource. Engines and trainers run only on nodes that have it."""
    core_share: float = 1.0
    """The fraction of a node's cores that engines on CPUs use."""
    short_cycles: bool = False
    """Whether each cycle samples only a batch of problems."""
    trainers_persist: bool = False
    """Whether the trainers' processes persist from cycle to cycle."""
    nodes: tuple[str, ...] = ()
    """The ids of the GPU nodes that Ray had when the placement was made."""
    engine_nodes: tuple[str, ...] = ()
    """The id of each engine's node. The tuple is empty if Ray may choose the nodes."""
    trainer_nodes: tuple[str, ...] = ()
    """The id of each trainer's node. The tuple is empty if Ray may choose the nodes."""
    trainer_share: float = 0.0
    """The fraction of each GPU's memory that is the trainer's, if it stays there with an engine."""

    @property
    def colocated(self) -> bool:
        """Whether each GPU has both an engine and a trainer."""
        return self.engines_sleep or self.trainer_share > 0

    def staying(self, trainer_share: float) -> "Placement":
        """Returns a copy of a colocated placement in which engines and trainers keep their
        memory."""
        return replace(self, engines_sleep=False, trainer_share=trainer_share)

    def taking_turns(self) -> "Placement":
        """Undoes `staying`."""
        return replace(self, engines_sleep=self.colocated, trainer_share=0.0)

    @property
    def node_resources(self) -> dict[str, float]:
        """The value of Ray's `resources` option that steers engines and trainers to the nodes with
        the custom resource."""
        return _custom_resource(self.resource)

    def with_persistent_trainers(self) -> "Placement":
        """Returns a copy of this placement in which the trainers stay alive between long cycles.
        They then reserve fewer CPUs, so that the verifiers fit beside them."""
        cpus_per_trainer = self.cpus_per_trainer * _PERSISTENT_TRAINER_SHARE
        return replace(self, trainers_persist=True, cpus_per_trainer=cpus_per_trainer)


@dataclass(frozen=True)
class Fleet:
    """The size of a pool of verifier actors, and the resources that each actor reserves."""

    min_actors: int
    max_actors: int
    cpus_per_actor: float
    resource: str | None = None
    """A custom Ray resource. Verifiers run only on nodes that have it."""

    @property
    def node_resources(self) -> dict[str, Any]:
        """The Ray actor options that steer verifiers to the nodes with the custom resource."""
        return {"resources": _custom_resource(self.resource)} if self.resource else {}


def _custom_resource(resource: str | None) -> dict[str, float]:
    """Returns a tiny amount of a custom resource. Reserving it restricts which nodes an actor may
    use, but not how many actors fit on a node."""
    return {resource: 0.001} if resource else {}


def fleet(cpus: float, settings: "VerifySettings", gpus: float = 0, overlap: bool = False) -> Fleet:
    """Returns the pool of verifiers for nodes that have `cpus` CPUs and `gpus` GPUs in total.

    The pool fits beside the engines, and with `overlap` also beside the trainers. By default it may
    grow to one actor for each CPU that engines on GPUs leave free. No CPUs are subtracted for a CPU
    engine, because its cores are idle while it waits for verdicts.
    """
    free_cpus = max(cpus / 2, cpus - gpus * _ENGINE_CORES_PER_GPU)
    min_actors = settings.actors or settings.min_actors or 1
    max_actors = settings.actors or settings.max_actors or max(int(free_cpus), min_actors)
    cpus_per_actor = cpus * _verifier_or_trainer_share(overlap) / max_actors
    return Fleet(min_actors, max_actors, cpus_per_actor, settings.resource)


def _verifier_or_trainer_share(overlap: bool) -> float:
    """Returns the fraction of all CPUs that verifiers or trainers reserve. With `overlap`, both run
    at the same time, so each gets half as much."""
    return _VERIFIER_OR_TRAINER_SHARE / 2 if overlap else _VERIFIER_OR_TRAINER_SHARE


def place(
    cluster: Cluster,
    engines: int | None = None,
    tensor_parallel: int = 1,
    trainers: int | None = None,
    layout: Layout = "auto",
    max_trainers: float = inf,
    overlap: bool = False,
    trains: bool = True,
    short_cycles: bool = False,
) -> Placement:
    """Returns a placement of engines and trainers that fits `cluster` and leaves CPUs for
    verifiers.

    `engines` and `trainers` are chosen if they are None. On CPUs there is one of each. If
    colocated, there is one of each for every GPU. If disaggregated, engines get the GPUs that the
    trainers leave free (half of the GPUs if `trainers` is None too), and trainers get the rest. At
    most `max_trainers` trainers are chosen.

    The `layout` 'auto' is colocated if that puts one engine and at most one trainer on every GPU,
    and `overlap` is false. `overlap` means that engines and verifiers work while the trainers
    train. If `trains` is false, engines get all GPUs. With `short_cycles`, trainers and verifiers
    keep their CPUs while they are idle.

    Raises ResourceError with a message that names the setting to change.
    """
    if cluster.cpus < 1:
        raise ResourceError(
            f"Ray has {cluster.cpus:g} CPUs; at least 1 is needed, so add a node that has CPUs"
        )
    if cluster.gpus >= 1 and not trains:
        return _engines_alone(cluster, engines, tensor_parallel)
    request = _Request(engines, tensor_parallel, trainers, max_trainers, overlap)
    workers = _choose_workers(cluster, request, layout)
    share = _verifier_or_trainer_share(overlap or short_cycles)
    cpus_per_trainer = _cpus_each(cluster, share, workers.trainers, workers.gpus_per_trainer)
    # A trainer runs more threads than the CPUs that it reserves. Together, the trainers use all
    # CPUs if the engines are idle during training, and half of them with `overlap`.
    used_share = 0.5 if overlap else 1.0
    threads = cpus_per_trainer / share * used_share
    # An engine's thread that shares a core with a trainer keeps the engine's other threads waiting.
    # So a CPU engine that runs at the same time as trainers uses only half of the cores.
    competes_with_trainers = overlap and trains and not workers.gpus_per_engine
    core_share = 0.5 if competes_with_trainers else 1.0
    return Placement(
        engines=workers.engines,
        cpus_per_engine=_cpus_each(
            cluster, _ENGINE_SHARE, workers.engines, workers.gpus_per_engine
        ),
        gpus_per_engine=workers.gpus_per_engine,
        trainers=workers.trainers,
        cpus_per_trainer=cpus_per_trainer,
        gpus_per_trainer=workers.gpus_per_trainer,
        threads_per_trainer=max(1, min(cluster.local_cores, int(threads))),
        # Only a colocated engine reserves a fraction of a GPU.
        engines_sleep=0 < workers.gpus_per_engine < 1,
        core_share=core_share,
        short_cycles=short_cycles,
    )


class _Request(NamedTuple):
    """The arguments of `place` that decide the numbers of engines and trainers."""

    engines: int | None
    tensor_parallel: int
    trainers: int | None
    max_trainers: float
    overlap: bool


class _Workers(NamedTuple):
    """The chosen numbers of engines and trainers, and the GPUs that each reserves."""

    engines: int
    trainers: int
    gpus_per_engine: float
    gpus_per_trainer: float


def _choose_workers(cluster: Cluster, request: _Request, layout: Layout) -> _Workers:
    if cluster.gpus < 1:
        engines = request.engines or 1
        _check_cpus(cluster, engines, request.tensor_parallel)
        return _Workers(engines, request.trainers or 1, gpus_per_engine=0.0, gpus_per_trainer=0.0)
    if layout == "colocated" or (layout == "auto" and _should_colocate(cluster, request)):
        return _colocated(cluster, request)
    return _disaggregated(cluster, request)


def _should_colocate(cluster: Cluster, request: _Request) -> bool:
    """Returns whether the layout 'auto' lets an engine and a trainer share each GPU."""
    uses_every_gpu = request.engines is None or request.engines == cluster.gpus == 1
    return (
        uses_every_gpu
        and request.tensor_parallel == 1
        and (request.trainers or 1) <= cluster.gpus
        and not request.overlap
    )


def _colocated(cluster: Cluster, request: _Request) -> _Workers:
    if request.overlap:
        raise ResourceError(
            "raft.overlap generates samples during training, but rollout.placement=colocated "
            "pauses the vLLM engines during training; set rollout.placement=disaggregated, or "
            "turn raft.overlap off"
        )
    engines = request.engines or int(cluster.gpus)
    _check_colocated(cluster, engines, request.tensor_parallel, request.trainers)
    trainers = request.trainers or int(min(engines, request.max_trainers))
    return _Workers(engines, trainers, _COLOCATED_ENGINE, _COLOCATED_TRAINER)


def _disaggregated(cluster: Cluster, request: _Request) -> _Workers:
    tensor_parallel = request.tensor_parallel
    engines = request.engines
    if not engines:
        for_trainers = request.trainers or min(cluster.gpus / 2, request.max_trainers)
        num_fitting = int((cluster.gpus - for_trainers) // tensor_parallel)
        engines = max(1, min(num_fitting, _max_engines(cluster, tensor_parallel)))
    free_gpus = cluster.gpus - engines * tensor_parallel
    trainers = request.trainers or max(1, int(min(free_gpus, request.max_trainers)))
    needed = engines * tensor_parallel + trainers
    if needed > cluster.gpus:
        alternative = ""
        if request.overlap:
            alternative = ", or turn raft.overlap off"
        elif tensor_parallel == 1:
            alternative = ", or set rollout.placement=colocated"
        raise ResourceError(
            f"the run needs {needed} GPUs ({engines * tensor_parallel} for engines and {trainers} "
            f"for trainers), but Ray has {cluster.gpus:g}; lower rollout.engines, "
            f"rollout.tensor_parallel or train.workers{alternative}"
        )
    return _Workers(engines, trainers, gpus_per_engine=float(tensor_parallel), gpus_per_trainer=1.0)


def _max_engines(cluster: Cluster, tensor_parallel: int) -> int:
    """Returns how many engines fit, given that all GPUs of an engine must be on one node."""
    return sum(int(gpus // tensor_parallel) for gpus in cluster.node_gpus or (cluster.gpus,))


def _engines_alone(cluster: Cluster, engines: int | None, tensor_parallel: int) -> Placement:
    """Places the requested number of engines, or by default as many as fit on the GPUs."""
    limit = _max_engines(cluster, tensor_parallel)
    if (engines or 1) > limit:
        raise ResourceError(
            f"rollout.engines={engines or 1} with rollout.tensor_parallel={tensor_parallel} needs "
            f"too many GPUs: Ray's nodes have room for {limit} such engines; lower "
            "rollout.engines or rollout.tensor_parallel"
        )
    count = engines or limit
    gpus = float(tensor_parallel)
    return _without_training(count, _cpus_each(cluster, _ENGINE_SHARE, count, gpus), gpus)


def _without_training(engines: int, cpus_per_engine: float, gpus_per_engine: float) -> Placement:
    """Returns a placement of engines, with one placeholder trainer that reserves nothing."""
    return Placement(
        engines=engines,
        cpus_per_engine=cpus_per_engine,
        gpus_per_engine=gpus_per_engine,
        trainers=1,
        cpus_per_trainer=0.0,
        gpus_per_trainer=0.0,
        threads_per_trainer=1,
    )


def place_replicas(
    cluster: Cluster, min_replicas: int, max_replicas: int, tensor_parallel: int = 1
) -> Placement:
    """Returns a placement of `min_replicas` engines for serving, without trainers or verifiers.
    Their reservations are sized so that `max_replicas` engines fit, if possible. Raises
    ResourceError with a message that names the setting to change."""
    # Even if no replica runs at first, one must fit, because it starts at the first request.
    min_replicas = max(1, min_replicas)
    if cluster.gpus < 1:
        # This checks only `tensor_parallel`. The number of replicas is checked below.
        _check_cpus(cluster, engines=0, tensor_parallel=tensor_parallel)
        gpus = 0
        needed = min_replicas
        available = cluster.cpus
        unit = "CPUs"
    else:
        gpus = tensor_parallel
        needed = min_replicas * tensor_parallel
        available = cluster.gpus
        unit = "GPUs"
    if needed > available:
        raise ResourceError(
            f"{min_replicas} replicas need {needed} {unit}, but Ray has {available:g}; lower "
            "serve.min_replicas or rollout.tensor_parallel, or serve fewer base models"
        )
    cpus = _cpus_each(cluster, _VERIFIER_OR_TRAINER_SHARE, max_replicas, gpus)
    return _without_training(min_replicas, cpus, float(gpus))


def _check_cpus(cluster: Cluster, engines: int, tensor_parallel: int) -> None:
    if tensor_parallel > 1:
        raise ResourceError("rollout.tensor_parallel needs GPUs; on CPUs leave it at 1")
    if engines > cluster.cpus:
        raise ResourceError(
            f"{engines} CPU engines need one CPU each, but Ray has {cluster.cpus:g}; lower "
            "rollout.engines"
        )


def _check_colocated(
    cluster: Cluster, engines: int, tensor_parallel: int, trainers: int | None
) -> None:
    if tensor_parallel > 1:
        raise ResourceError(
            f"rollout.tensor_parallel={tensor_parallel} does not work with "
            "rollout.placement=colocated, which gives each engine one GPU; set "
            "rollout.tensor_parallel=1 or rollout.placement=disaggregated"
        )
    # Engines must fill whole nodes, because two trainers would fit on a GPU without an engine. For
    # nodes with 8 and 4 GPUs, that allows 8 or 12 engines.
    counts_that_fill_nodes = accumulate(cluster.node_gpus or (cluster.gpus,))
    if engines not in counts_that_fill_nodes or (trainers or engines) > engines:
        raise ResourceError(
            "rollout.placement=colocated needs exactly one engine and at most one trainer per "
            f"GPU, and Ray has {cluster.gpus:g} GPUs; set rollout.engines={cluster.gpus:g} and "
            f"train.workers to at most {cluster.gpus:g}, or set rollout.placement=disaggregated"
        )


def _cpus_each(cluster: Cluster, share: float, count: int, gpus_each: float) -> float:
    """Returns the most CPUs that each of `count` actors can reserve, if together they may use the
    fraction `share` of every node.

    Each actor also needs `gpus_each` GPUs. Ray may put as many such actors on one node as its GPUs
    allow, so their CPUs must fit in that case too.
    """
    node_cpus = cluster.nodes or (cluster.cpus,)
    if not gpus_each:
        return _largest_reservation([cpus * share for cpus in node_cpus], count)
    node_gpus = cluster.node_gpus or [ceil(cluster.gpus / len(node_cpus))] * len(node_cpus)
    limits = []
    for cpus, gpus in zip(node_cpus, node_gpus, strict=True):
        # Actors of one kind never share a GPU, even if each reserves only a fraction of it.
        max_actors = min(count, int(gpus // max(1, gpus_each)))
        limits.append(cpus * share / max(1, max_actors))
    return min(limits)


def _largest_reservation(usable_cpus: list[float], count: int) -> float:
    """Returns the most CPUs that each of `count` actors can reserve, given the usable CPUs of each
    node. An actor cannot span nodes."""
    # The best size divides the CPUs of some node evenly among its actors, so only these are tried.
    sizes = {cpus / actors for cpus in usable_cpus if cpus for actors in range(1, count + 1)}
    return max(size for size in sizes if _num_fitting(usable_cpus, size) >= count)


def _num_fitting(usable_cpus: list[float], cpus_per_actor: float) -> int:
    """Returns how many actors fit on all nodes. The 1e-9 makes up for floating-point rounding."""
    return sum(int(cpus / cpus_per_actor + 1e-9) for cpus in usable_cpus)
