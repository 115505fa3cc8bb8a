"""Checks this machine's CPU, memory and disk space, within the limits of its container.

The `root` parameters name the folder that contains /proc and /sys, so that tests can replace it.
"""

import os
import platform
import re
import shutil
from pathlib import Path

from haloforge.doctor.finding import Finding, fault, ok, warning
from haloforge.model.precision import has_bf16
from haloforge.store.cgroups import ROOT, cpu_limit, kernel_file, memory_limit
from haloforge.store.machine import cpu_name

GB = 2**30
# The minimum and the recommended memory. A pipeline with SmolLM2-135M and a few problems used 5 GB
# for Ray and an engine while sampling, and 7.2 GB with a trainer as well. These figures are the
# processes' proportional set size (PSS), which includes file pages that the kernel can reclaim.
LEAST_GB = 6
ENOUGH_GB = 8
# A run of smollm2-135m writes about 1 GB (see `halo-forge plan`), and needs another 1 GB for
# copies.
LEAST_DISK_GB = 1
ENOUGH_DISK_GB = 5
RAY_FULL = 0.95
"""Ray stops spilling objects to a disk once more than this fraction of the disk is in use."""
# The largest object store that Ray accepts on a disk instead of in shared memory.
_SLOW_STORE_GB = 10e9 / GB
# NVIDIA recommends this much shared memory for NCCL in a container. Docker's default is 0.06 GB.
_NCCL_GB = 1
_SPARE_SHARED_GB = 0.5  # The advised size of shared memory has this much to spare.


def check_system(system: str | None = None) -> Finding:
    """Checks that the operating system is Linux, which the sandbox needs."""
    name = system or platform.system()
    if name == "Linux":
        return ok("system", f"Linux {platform.release()}, {platform.machine()}")
    advice = "docker build -f cluster/images/cpu.Dockerfile -t haloforge-cpu ."
    found = f"{name}: the sandbox needs Linux, so model-written code cannot be judged here"
    return fault("system", found, advice)


def check_cpu(root: Path = ROOT) -> Finding:
    """Reports the number of usable CPU cores, and whether the CPU supports bfloat16."""
    cores = os.cpu_count() or 1
    affinity = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else cores
    limit = cpu_limit(root)
    facts = [cpu_name(root), f"{cores} cores"]
    if affinity < cores:
        facts.append(f"this process may use {affinity} of them")
    if limit is not None and limit < cores:
        facts.append(f"its cgroup allows {limit:g} of them")
    bf16 = has_bf16(root / "proc/cpuinfo")
    facts.append("bfloat16" if bf16 else "no bfloat16 instructions, so it computes in float32")
    found = ", ".join(facts)
    if min(affinity, limit or affinity) < 2:
        slow = "runs will be slow, because engines, trainers and verifiers must share one core"
        return warning("cpu", f"{slow} ({found})", "Allow at least 2 cores if you can.")
    return ok("cpu", found)


def check_memory(root: Path = ROOT) -> Finding:
    """Checks the total and the free memory of the machine or its container."""
    # The file has lines such as `MemTotal:  16384 kB`.
    meminfo = dict(re.findall(r"^(\w+): +(\d+) kB", kernel_file(root / "proc/meminfo"), re.M))
    total, free = (int(meminfo[name]) * 1024 for name in ("MemTotal", "MemAvailable"))
    limit, used = memory_limit(root)
    found = f"{free / GB:.1f} of {total / GB:.1f} GB free"
    if limit is not None and limit < total:
        found += f"; its cgroup may use {limit / GB:.1f} GB and uses {used / GB:.1f}"
        free = min(free, limit - used)
        total = limit
    advice = "Use a larger machine, or stop processes that use much memory:\n"
    advice += "ps aux --sort=-rss | head"
    if min(free, total) < LEAST_GB * GB:
        status = fault if total < LEAST_GB * GB else warning
        return status("memory", f"{found}; a run needs at least {LEAST_GB} GB", advice)
    if total < ENOUGH_GB * GB:
        found += "; this is enough only for small models and short completions"
        return warning("memory", found, "To see how much memory a run needs:\nhalo-forge plan")
    return ok("memory", found)


def check_shared_memory(
    object_store_mb: int, path: Path = Path("/dev/shm"), gpus: int = 0
) -> Finding:
    """Checks that shared memory has room for the object store of a private Ray instance.

    With several GPUs, it must also have room for NCCL.
    """
    name = "shared memory"
    store_gb = object_store_mb / 1024
    if not path.is_dir():
        return warning(name, f"no {path}: Ray will keep its objects on the disk, which is slower")
    free = shutil.disk_usage(path).free / GB
    found = f"{free:.2f} GB free in {path}"
    nccl_gb = _NCCL_GB if gpus > 1 else 0
    if free >= max(store_gb, nccl_gb):
        return ok(name, found)
    advised_gb = store_gb + nccl_gb + _SPARE_SHARED_GB
    advice = f"sudo mount -o remount,size={advised_gb:.1f}G {path}"
    if Path("/.dockerenv").exists():
        advice = f"Start the container with --shm-size={advised_gb:.1f}g"
    if free < nccl_gb:
        return fault(name, f"{found}: too little for NCCL to train on {gpus} GPUs", advice)
    found += f", but ray.object_store_mb is {object_store_mb}"
    if store_gb > _SLOW_STORE_GB:
        return fault(name, f"{found}, so Ray will not start", advice)
    return warning(name, f"{found}, so Ray will use the disk, which is slower", advice)


def check_disk(name: str, path: Path, for_ray: bool = False) -> Finding:
    """Checks that `path`, which need not exist yet, is writable and has enough free space.
    `for_ray` marks the folder to which Ray spills objects."""
    folder = path.expanduser().absolute()
    while not folder.exists():
        folder = folder.parent
    disk = os.statvfs(folder)
    free = disk.f_bavail * disk.f_frsize
    used = 1 - disk.f_bavail / disk.f_blocks if disk.f_blocks else 0.0
    found = f"{path}: {free / GB:.1f} GB free"
    if not folder.is_dir() or not os.access(folder, os.W_OK | os.X_OK):
        variable = {"disk cache": "HALOFORGE_CACHE", "disk ray": "RAY_TMPDIR"}.get(name)
        advice = f"Set {variable} to a writable folder." if variable else "Work in another folder."
        return fault(name, f"{folder} cannot be written to", advice)
    if disk.f_files and not disk.f_favail:
        return fault(name, f"{found}, but no file can be added (no inodes left)", f"df -i {folder}")
    advice = f"du -xh --max-depth=2 {folder} | sort -h | tail"
    if free < LEAST_DISK_GB * GB:
        return fault(name, f"{found}; at least {LEAST_DISK_GB} GB is needed", advice)
    if for_ray and used > RAY_FULL:
        found += f"; the disk is {used:.0%} full, so Ray would not spill objects to it"
        return warning(name, found, advice)
    if free < ENOUGH_DISK_GB * GB:
        found += "; a run of smollm2-135m takes 1 to 2 GB, and larger models take more"
        return warning(name, found, advice)
    return ok(name, found)
