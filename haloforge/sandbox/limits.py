"""The resource limits of a sandbox, and the guards that isolate it.

The strongest tier uses Linux namespaces. Where those are unavailable, a weaker tier relies on
Landlock, which restricts access to files, and seccomp, which filters system calls.
"""

import math
import os
import resource
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

MIB = 1024 * 1024
# The address space that is allowed beyond the memory limit. Stacks, tables and heaps reserve more
# addresses than they use.
SPARE_ADDRESSES_MIB = 8192
OPEN_FILES = 64
FILES_PER_MIB = 256  # A sandbox may create this many files for each MiB of its file size limit.
# Without namespaces, the process limit allows this many tasks beyond those that already exist.
SPARE_TASKS = 1024
UNLIMITED = dict[str, Any](memory_mb=sys.maxsize, processes=256, file_mb=1024, files=262144)
"""The generous limits that apply if a test turns off a sandbox's normal limits. They still protect
the machine."""


@dataclass(frozen=True)
class Guards:
    """The mechanisms that isolate a sandbox. The strongest tier enables all of them. Tests disable
    one at a time to check its effect."""

    namespaces: bool = True
    landlock: bool = True
    seccomp: bool = True
    limits: bool = True


@dataclass(frozen=True)
class BoxLimits:
    """The limits of one sandbox. The limits on memory and CPU time apply to the sum over all of its
    processes."""

    wall_s: float
    cpu_s: float
    """The limit on CPU time in seconds. Processes that have already exited do not count."""
    memory_mb: int
    """The limit on memory in MiB. It counts memory in use, not address space."""
    processes: int
    """The maximum number of processes and threads that may exist at once."""
    output_kb: int
    file_mb: int
    files: int
    """The maximum number of files and folders that may exist at once."""
    single_process: bool
    """Whether the program is forbidden to start new processes. Threads are still allowed."""
    open_files: int = OPEN_FILES
    writes: bool = False
    """Whether a program with `single_process` may write to its folder in every tier. By default, it
    may do so only in the tier with namespaces."""
    loopback: bool = False
    """Whether the sandbox gets a private network that has only a loopback interface."""
    shared_memory: bool = False
    """Whether the sandbox gets a private /dev/shm, whose content counts towards the file limits.
    Only sandboxes that run a project's tests can have one."""
    read_only_files: tuple[str, ...] | None = None
    """A sandbox may be given a tree of read-only files, such as a project. If this is set, only
    these files of the tree are read-only."""
    spare_addresses_mb: int = SPARE_ADDRESSES_MIB


def kernel_cpu_s(limits: BoxLimits) -> int:
    """Returns the CPU seconds after which the kernel kills a process. This is a fallback in case
    the verifier has died, so it is higher than the limit that the verifier enforces."""
    on_all_cpus_s = limits.wall_s * (os.cpu_count() or 1)
    return math.ceil(min(limits.cpu_s, on_all_cpus_s)) + 1


def rlimits(limits: BoxLimits, namespaces: bool) -> dict[int, int]:
    """Returns the kernel's resource limits for each process in a sandbox. None of them exceeds the
    hard limit of the calling process."""
    wanted = {
        resource.RLIMIT_AS: (limits.memory_mb + limits.spare_addresses_mb) * MIB,
        resource.RLIMIT_CPU: kernel_cpu_s(limits),
        resource.RLIMIT_FSIZE: limits.file_mb * MIB,
        resource.RLIMIT_NOFILE: limits.open_files,
        resource.RLIMIT_MEMLOCK: 0,
        resource.RLIMIT_CORE: 0,
        # The stack is unlimited, so that deep recursion may use all of the memory. With this
        # setting, libc gives each new thread a stack of 2 MiB.
        resource.RLIMIT_STACK: resource.RLIM_INFINITY,
        resource.RLIMIT_NPROC: limits.processes,
    }
    if not namespaces:
        # Without namespaces, this limit counts all processes of the user. It is only a fallback
        # that slows a fork bomb until the spawner detects it.
        wanted[resource.RLIMIT_NPROC] = _threads_on_machine() + SPARE_TASKS
    return {key: hard_limited(key, value) for key, value in wanted.items()}


def _threads_on_machine() -> int:
    # In a line such as "0.2 0.1 0.1 3/412 9876", 3 threads are runnable and 412 exist.
    runnable_and_total = Path("/proc/loadavg").read_text().split()[3]
    return int(runnable_and_total.partition("/")[2])


def hard_limited(key: int, value: int) -> int:
    """Returns `value`, or this process's hard limit for the resource `key` if that is lower."""
    hard = resource.getrlimit(key)[1]
    # A negative limit is RLIM_INFINITY, which means no limit.
    return min(value, hard, key=lambda limit: math.inf if limit < 0 else limit)
