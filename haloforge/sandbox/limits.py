"""The resource limits of a sandbox, and the guards that isolate it."""

import math
import os
import resource
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.sandbox.mirrors import UNPRIVILEGED as UNPRIVILEGED

MIB = 1024 * 1024
# Address space beyond the memory limit: stacks, tables and heaps reserve more than they use.
SPARE_ADDRESSES_MIB = 8192
OPEN_FILES = 64
FILES_PER_MIB = 256
SPARE_TASKS = 1024
UNLIMITED = dict[str, Any](memory_mb=sys.maxsize, processes=256, file_mb=1024, files=262144)
"""The limits of a sandbox without the guard `limits`, which still protect the machine."""


@dataclass(frozen=True)
class Guards:
    """What isolates a sandbox. The strongest tier has all; tests turn one off to see its effect."""

    namespaces: bool = True
    landlock: bool = True
    seccomp: bool = True
    limits: bool = True


@dataclass(frozen=True)
class BoxLimits:
    """The limits of one run. Memory and CPU time are those of all its processes together."""

    wall_s: float
    cpu_s: float
    """Processes that have ended do not count."""
    memory_mb: int
    """Memory in use, not address space."""
    processes: int
    """Processes and threads at a time."""
    output_kb: int
    file_mb: int
    files: int
    """Files and folders at a time."""
    single_process: bool
    """Deny new processes, but not threads."""
    open_files: int = OPEN_FILES
    writes: bool = False
    """A single process may write to its folder in every tier, not only in that with namespaces."""
    loopback: bool = False
    """It gets a private network with only a loopback interface."""
    shared_memory: bool = False
    """It gets a private /dev/shm, which counts as files. This needs `Places.hosts_tests`."""
    only_fixed: tuple[str, ...] | None = None
    """If given, only these files of the fixed tree are read-only."""
    spare_addresses_mb: int = SPARE_ADDRESSES_MIB


def kernel_cpu_s(limits: BoxLimits) -> int:
    """CPU seconds after which the kernel kills a process, in case the verifier has died: more than
    the limit that the verifier enforces."""
    return math.ceil(min(limits.cpu_s, limits.wall_s * (os.cpu_count() or 1))) + 1


def rlimits(limits: BoxLimits, namespaces: bool) -> dict[int, int]:
    """The kernel's limits for each process, none above the host's own."""
    wanted = {
        resource.RLIMIT_AS: (limits.memory_mb + limits.spare_addresses_mb) * MIB,
        resource.RLIMIT_CPU: kernel_cpu_s(limits),
        resource.RLIMIT_FSIZE: limits.file_mb * MIB,
        resource.RLIMIT_NOFILE: limits.open_files,
        resource.RLIMIT_MEMLOCK: 0,
        resource.RLIMIT_CORE: 0,
        # Deep recursion may use all of the memory. Threads get libc's 2 MiB for "unlimited".
        resource.RLIMIT_STACK: resource.RLIM_INFINITY,
        resource.RLIMIT_NPROC: limits.processes,
    }
    if not namespaces:
        # Counts all processes of the user: a backstop until the spawner has seen a fork bomb.
        running = int(Path("/proc/loadavg").read_text().split()[3].partition("/")[2])
        wanted[resource.RLIMIT_NPROC] = running + SPARE_TASKS
    return {key: hard_limited(key, value) for key, value in wanted.items()}


def hard_limited(key: int, value: int) -> int:
    """`value`, or this process's hard limit if that is lower."""
    hard = resource.getrlimit(key)[1]
    return min(value, hard, key=lambda limit: math.inf if limit < 0 else limit)
