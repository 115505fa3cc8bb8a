"""The nodes that Ray has and those that an autoscaler may add.

What does not fit is refused at once where nothing adds nodes, or where it would not fit all that
may be added. Otherwise the autoscaler is asked for what is missing, and `ray.wait_s` limits the
wait. Nodes that were there before are waited for as well: something else may replace a lost one.
"""

import os
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TypeVar

import ray
import ray.autoscaler.sdk
import yaml

from haloforge.config import NodeKind, RaySettings, Settings
from haloforge.console.progress import Report
from haloforge.errors import ResourceError
from haloforge.model.policy import Policy
from haloforge.placement import Cluster, Fleet, Part, Placement, fleet, place_replicas
from haloforge.plan.nodes import Node, cluster_of, placed, seat
from haloforge.runtime.each_node import NodeInfo, alive_nodes
from haloforge.runtime.versions import check_torch_builds, check_versions

Resources = Mapping[str, float]
Bundles = list[dict[str, float]]
_T = TypeVar("_T")
_POLL_S = 2.0
_REPORT_S = 15.0
# Describes the cluster that `ray up` started; on its head, where a job's driver runs.
_LAUNCHED = Path("~/ray_bootstrap_config.yaml")


def living() -> list[dict[str, float]]:
    """The resources of each node that is alive."""
    return [node["Resources"] for node in alive_nodes()]


def all_that_may_be(settings: RaySettings) -> list[Resources]:
    """The resources of each node after the autoscaler has added all it may, by `ray.scales_to` or
    the configuration of `ray up`; empty where nothing adds nodes. KubeRay has no such file."""
    kinds = settings.scales_to
    if kinds is None:
        kinds = _launched(_LAUNCHED.expanduser())
    return [kind.resources for kind in kinds for _ in range(kind.count)]


def _launched(path: Path) -> list[NodeKind]:
    try:
        config = yaml.safe_load(path.read_text())
        head = config.get("head_node_type")
        return [
            NodeKind(count=count, resources=kind["resources"])
            for name, kind in config["available_node_types"].items()
            if kind["resources"] and (count := 1 if name == head else kind.get("max_workers", 0))
        ]
    except (OSError, AttributeError, KeyError, TypeError, ValueError, yaml.YAMLError):
        return []


class Nodes:
    """What a run may book on the nodes; an autoscaler keeps the requested ones until `release`."""

    def __init__(self, settings: Settings, report: Report, trains: bool = True) -> None:
        self._settings, self._report, self._trains = settings, report, trains
        self._requested: dict[str, Bundles] = {}
        self._releasing = threading.Lock()
        self._same_versions: set[str] | None = None  # ids of nodes; None: not compared
        self._had_room: set[str] = set()
        self._cuda_builds: set[str] | None = None  # ids of nodes; None: not checked

    def compare_versions(self) -> None:
        """Raises ResourceError naming the nodes that have other versions than this process. From
        now on new nodes are compared too, before engines, trainers or verifiers start."""
        self._same_versions = set()
        self._compare()

    def check_torch_builds(self) -> None:
        """From now on, placing engines or trainers on GPUs raises ResourceError if a node has the
        CPU build of torch."""
        self._cuda_builds = set()

    def gpus(self) -> bool:
        """Whether there are GPUs, or may be."""
        nodes = [*living(), *all_that_may_be(self._settings.ray)]
        return any(node.get("GPU") for node in nodes)

    def placement(self) -> Placement:
        """The bookings of engines and trainers; waits for nodes that may still come. Raises
        ResourceError, with the numbers, where they do not fit."""
        gpus = self.gpus()
        placement = self._wait_for(
            "engines and trainers",
            lambda nodes: placement_on(nodes, self._settings, gpus, self._trains),
            _bundles,
        )
        self._require_cuda(placement)
        return placement

    def room_for_replicas(self, bases: int) -> Placement:
        """The same where each of so many bases is served, and nothing trains."""
        gpus = self.gpus()
        placement = self._wait_for(
            "replicas", lambda nodes: replicas_on(nodes, self._settings, gpus, bases), _bundles
        )
        self._require_cuda(placement)
        return placement

    def _require_cuda(self, placement: Placement) -> None:
        if self._cuda_builds is not None and placement.gpus_per_engine:
            known = self._cuda_builds
            known |= check_torch_builds([n for n in _infos(placement) if n["NodeID"] not in known])

    def room_for_later_replicas(self, bases: int) -> Placement:
        """The same on all nodes that there may be, where Ray Serve itself waits for them."""
        nodes = all_that_may_be(self._settings.ray) or living()
        return replicas_on(nodes, self._settings, self.gpus(), bases)

    def room_for_trainers(self, placement: Placement) -> None:
        """Returns when the trainers of `placement` fit the nodes beside its engines; some nodes may
        have been lost. Raises ResourceError where they do not come back."""
        gpus = placement.gpus_per_trainer > 0
        kuberay = "RAY_USAGE_STATS_KUBERAY_IN_USE" in os.environ
        if kuberay and not all_that_may_be(self._settings.ray):  # Ray Train's demand brings nodes
            placement = replace(placement, engines=0)
        self._had_room.add("trainers")  # as the placement shows
        self._wait_for(
            "trainers",
            lambda nodes: seat(_computing(nodes, gpus, placement.resource), placement),
            lambda _: [],  # `placement` has asked for them
        )

    def check_memory(self, placement: Placement, policy: Policy, parts: Sequence[Part]) -> None:
        """Raises ResourceError, with the numbers, where one of the `parts` of `policy` does not fit
        the memory of the nodes."""
        # Imports torch, which verifiers do without.
        from haloforge.runtime.memory import check_memory

        check_memory(_measured(placement), placement, policy, self._settings, parts)

    def gpu_memory_gb(self, placement: Placement) -> float | None:
        """The memory of the smallest GPU that `placement` may use, or None if it is not known."""
        sizes = [node.gpu_memory_gb for node in _measured(placement) if node.gpus]
        return min(sizes) if sizes and max(sizes) < float("inf") else None

    def fleet(self) -> Fleet:
        """The verifiers that may be started now; waits for their nodes if those may still come.
        Raises ResourceError where no node may verify."""

        def bundles(judges: Fleet) -> Bundles:
            custom = judges.steering.get("resources", {})
            return [{"CPU": judges.cpus_per_actor, **custom}] * judges.min_actors

        return self._wait_for("verifiers", lambda nodes: fleet_on(nodes, self._settings), bundles)

    def release(self) -> None:
        """Withdraws the requests to the autoscaler, so that it can remove idle nodes."""
        with self._releasing:  # Ray must not end while another thread is at it
            if self._requested:
                self._requested.clear()
                with suppress(Exception):  # Ray may be gone, and the requests with it
                    ray.autoscaler.sdk.request_resources(bundles=[])

    def _compare(self) -> None:
        if self._same_versions is not None:
            computing = self._settings.ray.compute_resource
            self._same_versions |= check_versions(self._same_versions, computing, self._report)

    def _wait_for(
        self,
        what: str,
        find: Callable[[Sequence[Resources]], _T],
        bundles: Callable[[_T], Bundles],
    ) -> _T:
        """What `find` returns for the living nodes, as soon as it raises no ResourceError. Raises
        that error where nothing adds nodes and there never was room, one that says more where not
        even all nodes that may be have room, or where none came in `ray.wait_s`."""
        most = all_that_may_be(self._settings.ray)
        limit_s = self._settings.ray.wait_s
        start = time.monotonic()
        next_report = start
        while True:
            try:
                result = find(living())
            except ResourceError as error:
                lacking = error
            else:
                self._had_room.add(what)
                if most:
                    self._request(what, bundles(result))
                self._compare()
                return result
            if most:
                try:
                    self._request(what, bundles(find(most)))
                except ResourceError as error:
                    all_nodes = f"all {len(most)} nodes that the autoscaler may bring it to"
                    raise ResourceError(f"{error}; that counts {all_nodes}") from None
            elif what not in self._had_room:
                raise lacking
            now = time.monotonic()
            if now - start > limit_s:
                raise ResourceError(
                    f"{lacking}; nodes for {what} did not come in {limit_s:g} s (ray.wait_s)"
                )
            if now >= next_report:
                next_report = now + _REPORT_S
                self._report.say(
                    f"waiting for nodes for {what}: {lacking}; {now - start:.0f} s so far, "
                    f"{limit_s:g} at most"
                )
            time.sleep(_POLL_S)

    def _request(self, what: str, bundles: Bundles) -> None:
        self._requested[what] = bundles
        every = [bundle for each in self._requested.values() for bundle in each]
        ray.autoscaler.sdk.request_resources(bundles=every)


def _infos(placement: Placement) -> list[NodeInfo]:
    """The living nodes that the engines and trainers of `placement` may use."""
    gpus, resource = placement.gpus_per_engine > 0, placement.resource
    return [info for info in alive_nodes() if _computes(info["Resources"], gpus, resource)]


def _measured(placement: Placement) -> list[Node]:
    """The same nodes, with the memory of their GPUs."""
    from haloforge.runtime.memory import with_gpu_memory  # imports torch

    return with_gpu_memory([(info, node_of(info["Resources"])) for info in _infos(placement)])


def _bundles(placed: Placement) -> Bundles:
    """What each engine and trainer books."""
    parts = [
        (placed.engines, placed.cpus_per_engine, placed.gpus_per_engine),
        (placed.trainers, placed.cpus_per_trainer, placed.gpus_per_trainer),
    ]
    return [
        {"CPU": cpus, **({"GPU": gpus} if gpus else {}), **placed.steering}
        for count, cpus, gpus in parts
        for _ in range(count if cpus else 0)
    ]


def _computing(nodes: Sequence[Resources], gpus: bool, resource: str | None) -> list[Node]:
    return [node_of(node) for node in nodes if _computes(node, gpus, resource)]


def _computes(node: Resources, gpus: bool, resource: str | None) -> bool:
    """Whether engines and trainers may use it: only nodes with GPUs, where there are any."""
    return bool(node.get("CPU") and (node.get("GPU") or not gpus) and node.get(resource or "CPU"))


def node_of(resources: Resources) -> Node:
    """A node as Ray describes it, which leaves out the memory of its GPUs."""
    # Ray books up to a third of what is free for its object store, which a run hardly uses.
    memory = resources.get("memory", float("inf")) + resources.get("object_store_memory", 0.0)
    cpus, gpus = resources.get("CPU", 0.0), int(resources.get("GPU", 0))
    return Node(cpus, gpus, memory / 2**30, float("inf"))


def placement_on(
    nodes: Sequence[Resources], settings: Settings, gpus: bool, trains: bool = True
) -> Placement:
    """The bookings on `nodes`. Raises ResourceError, with the numbers, where those are too few."""
    return _seated(nodes, settings, gpus, lambda cluster: placed(cluster, settings, trains))


def replicas_on(
    nodes: Sequence[Resources], settings: Settings, gpus: bool, bases: int
) -> Placement:
    """The booking of each engine that serves, where `nodes` have room for the least number for each
    of so many bases. Raises ResourceError, with the numbers, where they have not."""
    least, most = (bases * n for n in (settings.serve.min_replicas, settings.serve.max_replicas))
    parallel = settings.rollout.tensor_parallel
    return _seated(
        nodes, settings, gpus, lambda cluster: place_replicas(cluster, least, most, parallel)
    )


def _seated(
    nodes: Sequence[Resources],
    settings: Settings,
    gpus: bool,
    find: Callable[[Cluster], Placement],
) -> Placement:
    resource = settings.ray.compute_resource
    computing = _computing(nodes, gpus, resource)
    if not computing:
        named = f" and the Ray resource '{resource}' of ray.compute_resource" if resource else ""
        raise ResourceError(f"no node has {'a GPU' if gpus else 'a CPU'}{named}")
    found = find(replace(cluster_of(computing), local_cores=os.cpu_count() or 1))
    if gpus:  # an actor's GPUs have to be on one node; for CPUs `place` checks that
        seat(computing, found)
    return replace(found, resource=resource)


def fleet_on(nodes: Sequence[Resources], settings: Settings) -> Fleet:
    """The verifiers that `nodes` may have. Raises ResourceError where none may."""
    resource = settings.verify.resource
    judging = [node for node in nodes if node.get(resource or "CPU")]
    cpus, gpus = (sum(node.get(kind, 0.0) for node in judging) for kind in ("CPU", "GPU"))
    if not cpus:
        raise ResourceError(
            f"no node with a CPU has the Ray resource '{resource}' of verify.resource: start one "
            f"with ray start --resources='{{\"{resource}\": 1}}'"
            if resource
            else "no node has a CPU for verifiers"
        )
    return fleet(cpus, settings.verify, gpus, settings.raft.side_by_side)
