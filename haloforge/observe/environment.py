"""Collects the package versions and the hardware that a run or a benchmark uses."""

import os
import platform

import psutil
import ray

from haloforge.model.adapter import recorded_versions
from haloforge.store.machine import Environment, Hardware, cpu_name

# Ray reports each type of GPU as a resource whose name has this prefix.
_ACCELERATOR = "accelerator_type:"


def environment() -> Environment:
    """Describes this machine, and the Ray cluster if the process is connected to one."""
    total = ray.cluster_resources() if ray.is_initialized() else {}
    nodes = ray.nodes() if ray.is_initialized() else []
    memory = psutil.virtual_memory().total
    return Environment(
        versions={"python": platform.python_version(), **recorded_versions()},
        hardware=Hardware(
            cpu=cpu_name(),
            cores=os.cpu_count() or 1,
            memory_gb=round(memory / 2**30, 1),
            ray_nodes=sum(node["Alive"] for node in nodes),
            ray_cpus=total.get("CPU", 0.0),
            ray_gpus=total.get("GPU", 0.0),
            accelerators=sorted(
                name.removeprefix(_ACCELERATOR) for name in total if name.startswith(_ACCELERATOR)
            ),
        ),
    )
