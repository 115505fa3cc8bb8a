"""Reads Ray's tables to find which nodes and processes of this job have died, and why.

Ray restarts actors without telling their owner, and a restarted actor's row has no cause of death.
This module therefore compares the live actors from one call to the next, and reads the cause from
the row of the actor's process or node.

Deaths are reported as outages. An `Outage` lists the processes that were lost on one node for one
cause, and also the surviving actors there, since Ray may kill one actor to free memory for another.
"""

import socket
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import ray

from haloforge.runtime.each_node import NodeInfo, name_and_address, on_each_node
from haloforge.runtime.outages import Outage, OutageCause
from haloforge.store.cgroups import oom_kills
from haloforge.system.ray_internals import (
    failed_processes,
    living_actors,
    node_death_reason,
    process_exit,
    was_dismissed,
)

# A lost node is probed with a connection, to tell a crash of Ray from an unreachable machine.
_CONNECT_S = 2.0
_PROBES_AT_ONCE = 32


@dataclass(frozen=True)
class Process:
    """The process of an actor or a task."""

    name: str
    node: str
    seen_at: float
    """The monotonic time at which the process was last known to be alive."""
    actor: str | None = None
    """The id of the process's actor, or None if the process runs a task."""


class Deaths:
    """A tracker that reports each death of a node or process once. It ignores deaths from before
    its creation."""

    def __init__(self) -> None:
        self.living: dict[bytes, Process] = {}
        """The job's live actors, by the ids of their processes."""
        self.last_seen: dict[str, float] = {}
        """When each lost actor was last known to be alive, by the actor's name."""
        self._missing: dict[bytes, Process] = {}
        """The processes that have disappeared, but whose cause of death is not known yet."""
        self._settled: set[bytes] = set()
        """The ids of the processes whose end has been reported, or needs no report."""
        self._nodes = {node["NodeID"]: node for node in ray.nodes()}
        self._oom_kills: dict[str, int] = {}
        """The number of out-of-memory kills that are accounted for, by the id of their node."""
        self._refresh_actors()

    def new_outages(self, with_tasks: bool = False) -> list[Outage]:
        """Returns the outages since the last call. The processes of tasks are checked only if
        `with_tasks` is true, because Ray's table of all processes can be very large."""
        self._refresh_actors()
        if with_tasks:
            self._add_failed_tasks()
        # Read the nodes after the actors, so that an actor that died with its node is reported as
        # part of that node's loss.
        lost_nodes = self._lost_nodes()
        with ThreadPoolExecutor(_PROBES_AT_ONCE) as threads:
            causes = [*threads.map(_cause_of_node, lost_nodes)]
        lost: dict[tuple[str, OutageCause], list[str]] = defaultdict(list)
        for node, cause in zip(lost_nodes, causes, strict=True):
            lost[node["NodeID"], cause] = self._mark_lost_on_node(node["NodeID"])
        for process, cause in self._take_failed_processes():
            lost[process.node, cause].append(process.name)
        self._count_oom_kills_of_new_nodes()
        return [self._outage(node, cause, names) for (node, cause), names in lost.items()]

    def _refresh_actors(self) -> None:
        """Reads the live actors, and records those that have disappeared as missing."""
        now = time.monotonic()
        rows = living_actors()
        living = {row.process: Process(row.name, row.node, now, row.actor) for row in rows}
        for key, process in self.living.items():
            if key not in living:
                self._missing[key] = process
        self.living = {key: process for key, process in living.items() if key not in self._settled}

    def _add_failed_tasks(self) -> None:
        """Records as missing the failed processes that are not known actors, and so ran tasks."""
        known = {*self.living, *self._missing, *self._settled}
        for key, node in failed_processes():
            if key not in known:
                self._missing[key] = Process("a task", node, time.monotonic())

    def _lost_nodes(self) -> list[NodeInfo]:
        """Returns the nodes that have died since the last call, except idle nodes that the
        autoscaler has removed."""
        before = self._nodes
        self._nodes = {node["NodeID"]: node for node in ray.nodes()}
        # A node that joined and died between two calls is not in `before`, and is left out too.
        return [
            node
            for key, node in self._nodes.items()
            if not node["Alive"]
            and before.get(key, node)["Alive"]
            and node_death_reason(node) != "AUTOSCALER_DRAIN_IDLE"
        ]

    def _mark_lost_on_node(self, node: str) -> list[str]:
        """Marks all processes of a node as lost, and returns their names."""
        known = {**self.living, **self._missing}
        return [
            self._mark_lost(key, process).name
            for key, process in known.items()
            if process.node == node
        ]

    def _take_failed_processes(self) -> Iterator[tuple[Process, OutageCause]]:
        """Yields each missing process whose exit Ray has recorded, with the cause. Intended exits
        are skipped."""
        for key, process in [*self._missing.items()]:
            exit_type = process_exit(key)
            node = self._nodes.get(process.node)
            if _is_intended_exit(exit_type, process) or not (node and node["Alive"]):
                del self._missing[key]
                self._settled.add(key)
            elif exit_type is not None:
                no_memory = exit_type == "NODE_OUT_OF_MEMORY" or self._has_new_oom_kill(node)
                yield (
                    self._mark_lost(key, process),
                    OutageCause.OUT_OF_MEMORY if no_memory else OutageCause.CRASHED,
                )

    def _mark_lost(self, key: bytes, process: Process) -> Process:
        """Records that the process is lost, so that it is reported only once, and returns it."""
        self.living.pop(key, None)
        self._missing.pop(key, None)
        self._settled.add(key)
        self.last_seen[process.name] = process.seen_at
        return process

    def _has_new_oom_kill(self, node: NodeInfo) -> bool:
        """Returns whether the node's kernel has killed one more process for lack of memory than is
        accounted for. That happens if memory fills faster than Ray's monitor checks it, and Ray
        reports it as a crash."""
        key = node["NodeID"]
        known = self._oom_kills.get(key)
        if known is None or _oom_kills_on([node]).get(key, 0) <= known:
            return False
        self._oom_kills[key] += 1
        return True

    def _count_oom_kills_of_new_nodes(self) -> None:
        """Records the initial count of each newly used node, so that earlier kills are ignored."""
        in_use = {process.node for process in self.living.values()} & self._nodes.keys()
        new = in_use - self._oom_kills.keys()
        self._oom_kills |= _oom_kills_on([self._nodes[key] for key in new])

    def _outage(self, node: str, cause: OutageCause, names: list[str]) -> Outage:
        neighbours = [process.name for process in self.living.values() if process.node == node]
        return Outage(name_and_address(self._nodes[node]), cause, sorted({*names}), neighbours)


def _is_intended_exit(exit_type: str | None, process: Process) -> bool:
    if exit_type == "SYSTEM_ERROR":
        # Ray also records SYSTEM_ERROR for an actor that was ended on purpose, if it exits before
        # reporting why.
        return process.actor is not None and was_dismissed(process.actor)
    return exit_type in ("INTENDED_SYSTEM_EXIT", "INTENDED_USER_EXIT")


def _cause_of_node(node: NodeInfo) -> OutageCause:
    """Returns why a dead node was lost: it was preempted, Ray crashed, or it is unreachable."""
    if node_death_reason(node) in ("AUTOSCALER_DRAIN_PREEMPTED", "EXPECTED_TERMINATION"):
        return OutageCause.PREEMPTED
    # Ray knows only that the node stopped responding. If a connection to Ray's port there is
    # refused, the machine is still up, so only Ray has crashed.
    try:
        address = node["NodeManagerAddress"], node["NodeManagerPort"]
        socket.create_connection(address, _CONNECT_S).close()
    except ConnectionRefusedError:
        return OutageCause.NODE_CRASHED
    except OSError:
        pass
    return OutageCause.UNREACHABLE


def _oom_kills_on(nodes: list[NodeInfo]) -> dict[str, int]:
    """Returns the number of out-of-memory kills on each node that responds. The local node is read
    directly, without starting a process."""
    here = ray.get_runtime_context().get_node_id()
    counts = {here: oom_kills()} if any(node["NodeID"] == here for node in nodes) else {}
    for node, count in on_each_node([node for node in nodes if node["NodeID"] != here], oom_kills):
        if isinstance(count, int):
            counts[node["NodeID"]] = count
    return counts
