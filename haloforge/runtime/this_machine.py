"""Answers questions about the nodes for a session that starts no Ray."""

from dataclasses import replace

import psutil

from haloforge.plan.nodes import Node
from haloforge.runtime.node_placement import Resources, node_of, placement_on
from haloforge.runtime.nodes import Nodes
from haloforge.runtime.nvidia_driver import visible_gpu_sizes
from haloforge.store.cgroups import usable_cores
from haloforge.system.placement import Placement


class ThisMachine(Nodes):
    """The one node that a private Ray would have."""

    def gpus(self) -> bool:
        return bool(visible_gpu_sizes())

    def placement(self) -> Placement:
        return placement_on([self._resources()], self._settings, self.gpus(), self._trains)

    def replanned(self, current: Placement) -> None:
        return None

    def _measured(self, placement: Placement) -> list[Node]:
        gpu_memory_gb = min(visible_gpu_sizes(), default=float("inf"))
        return [replace(node_of(self._resources()), gpu_memory_gb=gpu_memory_gb)]

    def _resources(self) -> Resources:
        return {
            "CPU": self._settings.ray.num_cpus or usable_cores(),
            "GPU": len(visible_gpu_sizes()),
            "memory": psutil.virtual_memory().available,
        }
