"""Finds room for a run's workers on Ray's nodes, and waits for nodes that an autoscaler may add.

If the workers do not fit and there is no autoscaler, or if they would not fit even on the largest
possible cluster, the run fails at once. Otherwise the autoscaler is asked for the missing
resources, and the run waits at most `ray.wait_s` seconds. The run also waits if the workers did fit
earlier, because something else may replace a lost node.

A `node_resources` value names the custom Ray resource, if any, that keeps workers on certain
nodes.
"""

import os
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TypeVar

import ray
import ray.autoscaler.sdk
import yaml

from haloforge.config import NodeKind, RaySettings, Settings
from haloforge.console.progress import Report
from haloforge.errors import InputError, ResourceError
from haloforge.model.policy import Policy
from haloforge.plan.nodes import Node, seat
from haloforge.rollout.settings import RolloutSettings
from haloforge.runtime.each_node import NodeInfo, alive_nodes
from haloforge.runtime.node_placement import (
    Resources,
    compute_nodes,
    fleet_on,
    is_compute_node,
    node_of,
    placement_on,
    replicas_on,
)
from haloforge.runtime.shared_output import check_readable
from haloforge.runtime.versions import check_torch_builds, check_versions
from haloforge.system.placement import Fleet, Part, Placement
from haloforge.system.ray_internals import state

Bundles = list[dict[str, float]]
"""A request to the autoscaler, with the Ray resources of each worker."""
_T = TypeVar("_T")
_ENGINES_AND_TRAINERS = "engines and trainers"
# While the run waits for nodes, it checks for them and prints a message at these intervals.
_POLL_S = 2.0
_REPORT_S = 15.0
# `ray up` leaves this description of the cluster on the head node, where a job's driver runs.
_RAY_UP_CONFIG = Path("~/ray_bootstrap_config.yaml")


class NodeResources(dict[str, float]):
    """The resources of an existing node, with the node's `id` and its number of `busy_gpus`."""

    def __init__(self, node: NodeInfo, busy_gpus: float = 0) -> None:
        super().__init__(node["Resources"])
        self.id = str(node["NodeID"])
        self.busy_gpus = busy_gpus


def living() -> list[NodeResources]:
    """Returns the resources of each live node. Nodes with fewer busy GPUs come first."""
    nodes = [NodeResources(node) for node in alive_nodes()]
    if sum("GPU" in node for node in nodes) > 1:
        free = state.available_resources_per_node()
        for node in nodes:
            free_on_node = free.get(node.id, node)  # A node without a report counts as idle.
            node.busy_gpus = node.get("GPU", 0) - free_on_node.get("GPU", 0)
    return sorted(nodes, key=lambda node: node.busy_gpus)


def autoscaler_nodes(settings: RaySettings) -> list[Resources]:
    """Returns the resources of each node of the largest cluster that the autoscaler may create.

    The nodes come from `ray.scales_to`, or else from the config file of `ray up`. KubeRay has no
    such file. The list is empty if no autoscaler is known.
    """
    kinds = settings.scales_to
    if kinds is None:
        kinds = _node_kinds_in(_RAY_UP_CONFIG.expanduser())
    return [kind.resources for kind in kinds for _ in range(kind.count)]


def _node_kinds_in(path: Path) -> list[NodeKind]:
    """Returns the kinds of node in a config file of `ray up`, or none if it cannot be read."""
    try:
        config = yaml.safe_load(path.read_text())
        head = config.get("head_node_type")
        kinds = []
        for name, kind in config["available_node_types"].items():
            count = 1 if name == head else kind.get("max_workers", 0)
            if kind["resources"] and count:
                kinds.append(NodeKind(count=count, resources=kind["resources"]))
        return kinds
    except (OSError, AttributeError, KeyError, TypeError, ValueError, yaml.YAMLError):
        return []


class Nodes:
    """A run's view of Ray's nodes. It finds room for workers, and checks each node before it is
    used. The autoscaler keeps the requested nodes until `release` is called."""

    def __init__(self, settings: Settings, report: Report, trains: bool = True) -> None:
        self._settings = settings
        self._report = report
        self._trains = trains
        self._requested: dict[str, Bundles] = {}
        """The resources that were requested from the autoscaler, by the kind of worker."""
        self._release_lock = threading.Lock()
        self._ids_with_same_versions: set[str] | None = None
        """The ids of the nodes whose versions match the driver's. None turns this check off."""
        self._measured_by_id: dict[str, Node] = {}
        """The nodes that were asked for the memory of their GPUs, by id."""
        self._had_room: set[str] = set()
        """The kinds of worker for which the nodes have had room at some time."""
        self._ids_with_cuda: set[str] | None = None
        """The ids of the nodes that have a CUDA build of torch. None turns this check off."""
        self._reader_ids: dict[str, set[str]] = {}
        """For each shared folder or URL, the ids of the nodes that can read it."""

    def use_settings(self, settings: Settings) -> None:
        self._settings = settings

    def compare_versions(self) -> None:
        """Raises ResourceError if any nodes have other package versions than this process. From now
        on, new nodes are checked too, before engines, trainers or verifiers start."""
        self._ids_with_same_versions = set()
        self._compare_new_nodes()

    def check_torch_builds(self) -> None:
        """From now on, placing engines or trainers on GPUs raises ResourceError if a node has the
        CPU build of torch."""
        self._ids_with_cuda = set()

    def require_readable(self, places: Sequence[str | None]) -> None:
        """Raises InputError if a node for engines or trainers cannot read one of the folders or
        URLs in `places`. From now on, new nodes are checked too."""
        self._reader_ids = {place: set() for place in places if place}
        self._check_readers()

    def _check_readers(self) -> None:
        """Checks that each new node for engines or trainers can read the shared folders and
        URLs."""
        for place, readers in self._reader_ids.items():
            readers.add(ray.get_runtime_context().get_node_id())
            new = [node for node in alive_nodes() if node["NodeID"] not in readers]
            resource = self._settings.ray.compute_resource
            gpus = self.gpus()
            computing = [node for node in new if is_compute_node(node["Resources"], gpus, resource)]
            readers |= check_readable(place, computing)

    def gpus(self) -> bool:
        """Returns whether any node has a GPU, including the nodes that an autoscaler may add."""
        nodes = [*living(), *autoscaler_nodes(self._settings.ray)]
        return any(node.get("GPU") for node in nodes)

    def placement(self) -> Placement:
        """Returns the placement of engines and trainers, and waits for nodes if more may come.
        Raises ResourceError if the workers do not fit."""
        gpus = self.gpus()
        placement = self._wait_for(
            _ENGINES_AND_TRAINERS,
            lambda nodes: placement_on(nodes, self._settings, gpus, self._trains),
            _bundles,
        )
        self._require_cuda(placement)
        return placement

    def replanned(self, current: Placement) -> Placement | None:
        """Returns a new placement if GPU nodes were added or lost in a way that affects `current`,
        and otherwise None.

        After a loss, the new placement has fewer engines than `rollout.engines` if necessary. If
        even that does not fit, this waits for nodes and raises the same errors as `placement`.
        """
        if not current.nodes:
            return None
        gpu_nodes = [
            node for node in living() if is_compute_node(node, gpus=True, resource=current.resource)
        ]
        alive = {node.id for node in gpu_nodes}
        planned = set(current.nodes)
        if alive == planned:
            return None
        has_lost_nodes = bool(planned - alive)
        # A new node with busy GPUs was probably added for another job, so it is left out. The
        # exception is that Ray may have restarted this run's lost workers there.
        busy_new_nodes = {node.id for node in gpu_nodes if node.busy_gpus} - planned
        engines_may_move = not current.engine_nodes  # They are not bound to particular nodes.
        may_hold_our_workers = has_lost_nodes and engines_may_move
        excluded = set() if may_hold_our_workers else busy_new_nodes
        any_number_of_engines = _with_any_number_of_engines(self._settings, current)

        def place_again(nodes: Sequence[Resources]) -> Placement:
            """Tries the configured number of engines first. If that does not fit, it takes fewer
            engines after a loss, and otherwise keeps the current placement."""
            nodes = [node for node in nodes if node_of(node).id not in excluded]
            with suppress(ResourceError):
                return placement_on(nodes, self._settings, gpus=True, trains=self._trains)
            if has_lost_nodes:
                return placement_on(nodes, any_number_of_engines, gpus=True, trains=self._trains)
            return current

        requested = self._requested.get(_ENGINES_AND_TRAINERS, [])

        def larger_request(placement: Placement) -> Bundles:
            """Never shrinks the request, so that the autoscaler replaces a lost node."""
            return max(requested, _bundles(placement), key=len)

        new = self._wait_for(_ENGINES_AND_TRAINERS, place_again, larger_request)
        all_workers_survived = alive >= {*current.engine_nodes, *current.trainer_nodes}
        has_same_counts = (new.engines, new.trainers) == (current.engines, current.trainers)
        if all_workers_survived and has_same_counts:
            return None
        self._require_cuda(new)
        return new

    def room_for_replicas(self, bases: int) -> Placement:
        """Returns the placement for serving `bases` base models without training. It waits for
        nodes and raises errors in the same way as `placement`."""
        gpus = self.gpus()
        placement = self._wait_for(
            "replicas", lambda nodes: replicas_on(nodes, self._settings, gpus, bases), _bundles
        )
        self._require_cuda(placement)
        return placement

    def _require_cuda(self, placement: Placement) -> None:
        """Raises ResourceError if a GPU node that was not checked yet has the CPU build of
        torch."""
        if self._ids_with_cuda is not None and placement.gpus_per_engine:
            unchecked = [
                info
                for info in _usable_nodes(placement)
                if info["NodeID"] not in self._ids_with_cuda
            ]
            self._ids_with_cuda.update(check_torch_builds(unchecked))

    def room_for_later_replicas(self, bases: int) -> Placement:
        """Returns the placement for serving `bases` base models on the largest possible cluster. It
        does not wait, because Ray Serve itself waits for the nodes."""
        nodes = autoscaler_nodes(self._settings.ray) or living()
        return replicas_on(nodes, self._settings, self.gpus(), bases)

    def room_for_trainers(self, placement: Placement) -> None:
        """Waits until the trainers of `placement` fit on the nodes beside its engines. Raises
        ResourceError if nodes were lost and are not replaced in time."""
        gpus = placement.gpus_per_trainer > 0
        is_on_kuberay = "RAY_USAGE_STATS_KUBERAY_IN_USE" in os.environ
        if is_on_kuberay and not autoscaler_nodes(self._settings.ray):
            # KubeRay adds nodes when Ray Train asks for them, so the engines need not be counted.
            placement = replace(placement, engines=0)
        # The nodes had room for the trainers when the placement was made.
        self._had_room.add("trainers")
        self._wait_for(
            "trainers",
            lambda nodes: seat(compute_nodes(nodes, gpus, placement.resource), placement),
            lambda _: [],  # The trainers were requested when the placement was made.
        )

    def check_memory(
        self,
        placement: Placement,
        policy: Policy,
        parts: Sequence[Part],
        rollout: RolloutSettings | None = None,
    ) -> None:
        """Raises ResourceError if the engines or trainers (`parts`) for `policy` do not fit into
        the nodes' memory. If `rollout` is given, it replaces the run's settings for the engines."""
        # This import is local because it loads torch, which verifiers do not need.
        from haloforge.runtime.memory import check_memory

        settings = self._settings.model_copy(update={"rollout": rollout} if rollout else {})
        check_memory(self._measured(placement), placement, policy, settings, parts)

    def trainers_persist(self, placement: Placement, policy: Policy) -> bool:
        """Returns whether the trainer processes for the model `policy` should stay alive between
        cycles that sample all problems. That saves the time to start them, but takes memory from
        the engines."""
        from haloforge.plan.memory_fit import worth_persisting  # This imports torch.
        from haloforge.plan.shape import shape_at

        # Short cycles sample only a batch of problems. For them, `placement.trainers_persist`
        # already holds the answer.
        if not placement.gpus_per_trainer or placement.short_cycles or policy.quantised:
            return False
        seats = seat(self._measured(placement), placement)
        settings = self._settings
        try:
            return worth_persisting(shape_at(policy, settings), seats, placement, settings)
        except InputError:
            # For example, a teacher model may lack the layers that LoRA adapts.
            return False

    def gpu_memory_gb(self, placement: Placement) -> float | None:
        """Returns the memory of the smallest GPU that `placement` may use, or None if it is
        unknown."""
        sizes = [node.gpu_memory_gb for node in self._measured(placement) if node.gpus]
        # Infinity stands for a node that has not reported the memory of its GPUs.
        return min(sizes) if sizes and max(sizes) < float("inf") else None

    def _measured(self, placement: Placement) -> list[Node]:
        """Returns the nodes that `placement` may use, with the memory of their GPUs. A node is
        queried on each call until it has reported its memory once."""
        from haloforge.runtime.memory import with_gpu_memory  # This imports torch.

        infos = _usable_nodes(placement)
        answered = {
            node_id
            for node_id, node in self._measured_by_id.items()
            if node.gpu_memory_gb < float("inf")
        }
        unmeasured = [
            (info, node_of(NodeResources(info))) for info in infos if info["NodeID"] not in answered
        ]
        self._measured_by_id.update({node.id: node for node in with_gpu_memory(unmeasured)})
        return [self._measured_by_id[info["NodeID"]] for info in infos]

    def fleet(self) -> Fleet:
        """Returns the pool of verifiers that may be started now, and waits for nodes if more may
        come. Raises ResourceError if no node may verify."""

        def bundles(verifiers: Fleet) -> Bundles:
            custom = verifiers.node_resources.get("resources", {})
            return [{"CPU": verifiers.cpus_per_actor, **custom}] * verifiers.min_actors

        return self._wait_for("verifiers", lambda nodes: fleet_on(nodes, self._settings), bundles)

    def release(self) -> None:
        """Withdraws the requests to the autoscaler, so that it can remove idle nodes."""
        # The lock keeps the session from shutting Ray down while another thread is releasing.
        with self._release_lock:
            if self._requested:
                self._requested.clear()
                with suppress(Exception):  # If Ray has already ended, so have the requests.
                    ray.autoscaler.sdk.request_resources(bundles=[])

    def _compare_new_nodes(self) -> None:
        """Compares the package versions of the nodes that were not checked yet."""
        if self._ids_with_same_versions is not None:
            resource = self._settings.ray.compute_resource
            self._ids_with_same_versions |= check_versions(
                self._ids_with_same_versions, resource, self._report
            )

    def _wait_for(
        self,
        what: str,
        find: Callable[[Sequence[Resources]], _T],
        bundles: Callable[[_T], Bundles],
    ) -> _T:
        """Calls `find` with the live nodes until it raises no ResourceError, and returns its
        result.

        `what` names the workers in messages, and `bundles` turns a result into a request to the
        autoscaler. Raises ResourceError if there is no autoscaler and there never was room, if even
        the largest possible cluster has no room, or if no nodes come within `ray.wait_s` seconds.
        """
        possible_nodes = autoscaler_nodes(self._settings.ray)
        limit_s = self._settings.ray.wait_s
        start = time.monotonic()
        next_report = start
        while True:
            try:
                result = find(living())
            except ResourceError as error:
                no_room_error = error
            else:
                self._had_room.add(what)
                if possible_nodes:
                    self._request(what, bundles(result))
                self._compare_new_nodes()
                self._check_readers()
                return result
            # The live nodes have no room. Waiting helps only if the autoscaler can add enough
            # nodes, or if there was room earlier, since a lost node may be replaced.
            if possible_nodes:
                try:
                    self._request(what, bundles(find(possible_nodes)))
                except ResourceError as error:
                    raise ResourceError(
                        f"{error}; the run does not fit even if the autoscaler grows the cluster "
                        f"to its maximum of {len(possible_nodes)} nodes"
                    ) from None
            elif what not in self._had_room:
                raise no_room_error
            self._report.pause()
            now = time.monotonic()
            if now - start > limit_s:
                raise ResourceError(
                    f"nodes for {what} did not join within {limit_s:g} s (ray.wait_s); check them "
                    "with `ray status`, or raise ray.wait_s. As the cluster is now, "
                    f"{no_room_error}"
                )
            if now >= next_report:
                next_report = now + _REPORT_S
                self._report.say(
                    f"waiting for nodes for {what}: {no_room_error}; {now - start:.0f} s so far, "
                    f"{limit_s:g} at most"
                )
            time.sleep(_POLL_S)

    def _request(self, what: str, bundles: Bundles) -> None:
        self._requested[what] = bundles
        # Each call replaces the previous request, so it must name the bundles of all workers.
        all_bundles = [bundle for request in self._requested.values() for bundle in request]
        ray.autoscaler.sdk.request_resources(bundles=all_bundles)


def _with_any_number_of_engines(settings: Settings, current: Placement) -> Settings:
    """Returns settings that keep the layout of `current`, with as many engines as fit."""
    layout = "colocated" if current.colocated else "disaggregated"
    rollout = settings.rollout.model_copy(update={"engines": None, "placement": layout})
    return settings.model_copy(update={"rollout": rollout})


def _usable_nodes(placement: Placement) -> list[NodeInfo]:
    """Returns the live nodes that the engines and trainers of `placement` may use."""
    gpus = placement.gpus_per_engine > 0
    resource = placement.resource
    usable = [info for info in alive_nodes() if is_compute_node(info["Resources"], gpus, resource)]
    # The nodes keep the placement's order, and nodes that joined later come last.
    order = {node: number for number, node in enumerate(placement.nodes)}
    return sorted(usable, key=lambda info: order.get(info["NodeID"], len(order)))


def _bundles(placement: Placement) -> Bundles:
    """Returns the resources that each engine and each trainer reserves."""

    def bundles(count: int, cpus: float, gpus: float) -> Bundles:
        if not cpus:
            return []
        resources = {"CPU": cpus, "GPU": gpus} if gpus else {"CPU": cpus}
        return [resources | placement.node_resources for _ in range(count)]

    if placement.colocated:
        # Request a whole GPU for each engine and its trainer. The autoscaler adds up fractions of
        # GPUs, and would start too few nodes.
        return bundles(placement.engines, placement.cpus_per_engine, 1.0)
    engines = bundles(placement.engines, placement.cpus_per_engine, placement.gpus_per_engine)
    trainers = bundles(placement.trainers, placement.cpus_per_trainer, placement.gpus_per_trainer)
    return engines + trainers
