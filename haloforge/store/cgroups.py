"""Reads the CPU and memory limits that Linux control groups (cgroups) put on this process.

In a container, these can be far below what the machine has.
"""

import os
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path("/")
_UNLIMITED = 2**60  # cgroups v1 reports at least this many bytes if there is no memory limit.


def cpu_limit(root: Path = ROOT) -> float | None:
    """Returns how many cores this process's cgroups allow, or None if there is no limit."""
    limits = []
    for folder in _cgroups(root, "cpu"):
        # cgroups v2 has the quota and the period in one file, and v1 has them in two.
        fields = kernel_file(folder / "cpu.max").split()
        quota = fields[0] if fields else ""
        period = fields[1] if len(fields) > 1 else ""
        if not quota:
            quota = kernel_file(folder / "cpu.cfs_quota_us").strip()
            period = kernel_file(folder / "cpu.cfs_period_us").strip()
        if quota.isdigit() and period.isdigit() and int(period):
            limits.append(int(quota) / int(period))
    return min(limits, default=None)


def memory_limit(root: Path = ROOT) -> tuple[int | None, int]:
    """Returns the memory limit of this process's cgroups and the unreclaimable usage, in bytes.

    Of several limits, it is the one with the least room left. Returns `(None, 0)` if there is none.
    """
    limits: list[tuple[int, int]] = []
    # These are the files with the limit and the usage, first in cgroups v2 and then in v1.
    names = ("memory.max", "memory.current"), ("memory.limit_in_bytes", "memory.usage_in_bytes")
    for folder in _cgroups(root, "memory"):
        for limit_name, usage_name in names:
            limit = kernel_file(folder / limit_name).strip()
            if limit.isdigit() and int(limit) < _UNLIMITED:
                statistics = kernel_file(folder / "memory.stat")
                # The usage includes inactive file cache, which the kernel can reclaim.
                cached = re.search(r"^(?:total_)?inactive_file (\d+)$", statistics, re.M)
                usage = int(kernel_file(folder / usage_name).strip() or 0)
                reclaimable = int(cached[1]) if cached else 0
                limits.append((int(limit), max(0, usage - reclaimable)))
    return min(limits, key=_room_left, default=(None, 0))


def _room_left(limit_and_usage: tuple[int, int]) -> int:
    limit, usage = limit_and_usage
    return limit - usage


def oom_kills(root: Path = ROOT) -> int:
    """Returns how many processes in this process's cgroup the kernel has killed for lack of memory.

    If the cgroup has no such counter, returns the count for the whole machine.
    """
    names = ("memory.events", "memory.oom_control")
    files = [folder / name for folder in _cgroups(root, "memory") for name in names]
    for path in (*files, root / "proc/vmstat"):
        if count := re.search(r"^oom_kill (\d+)$", kernel_file(path), re.M):
            return int(count[1])
    return 0


def _cgroups(root: Path, controller: str) -> Iterator[Path]:
    """Yields the folders of this process's cgroup and its ancestors, for cgroups v1 and v2.

    In a container, the kernel may report the host's path. Only the outermost folder exists then.
    """
    mount = root / "sys/fs/cgroup"
    for line in kernel_file(root / "proc/self/cgroup").splitlines():
        # A line is `4:cpu,cpuacct:/path` in v1, and `0::/path`, without controllers, in v2.
        _, _, after_id = line.partition(":")
        controllers, _, path = after_id.partition(":")
        if controllers and controller not in controllers.split(","):
            continue
        top = mount / controller if controllers else mount
        folder = top / path.strip("/")
        while folder != top:
            yield folder
            folder = folder.parent
        yield top


def kernel_file(path: Path) -> str:
    """Returns the text of a file in /proc or /sys, or an empty string if it cannot be read."""
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


def usable_cores() -> int:
    """Returns how many cores this process may use.

    If more programs than this ran at once, they would slow down and exceed their time limits.
    """
    cores = len(os.sched_getaffinity(0))
    return max(1, int(min(cores, cpu_limit() or cores)))
