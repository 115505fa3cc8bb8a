"""The result of a run, and the files that sandboxes receive."""

import contextlib
import fcntl
import os
from dataclasses import dataclass

from haloforge.sandbox.guards import call, syscall

STDERR_CAP = 64 * 1024
# From the kernel's headers: conda's Python is built for old systems, and lacks these names and
# calls.
CLOEXEC_AND_SEALING, ADD_SEALS, SEALS, PIDFD_SEND_SIGNAL = 3, 1033, 15, 424


@dataclass(frozen=True)
class RunResult:
    """How a run ended. `exit_code` is None if it was killed or died of `signal`."""

    exit_code: int | None
    signal: int | None
    timed_out: bool
    output_truncated: bool
    """It was killed because it printed more than its limit."""
    stdout: bytes
    stderr: bytes
    """The first 64 KiB; the rest is dropped."""
    wall_ms: float
    memory_exceeded: bool = False
    """It exceeded its memory limit, or failed near it or with a message about memory."""
    disk_full: bool = False
    """Its folder was full at the end, or it was killed because it wrote too much."""
    max_rss: int = 0
    """Peak memory of its largest process in bytes; 0 if the sandbox was killed."""
    cpu_ms: float = 0.0
    """CPU time of all its processes that were waited for; 0 if the sandbox was killed."""

    @property
    def killed(self) -> bool:
        """It was killed because it exceeded a limit."""
        return self.exit_code is None and self.signal is None

    @property
    def clean(self) -> bool:
        """It ended by itself with exit status 0."""
        over = self.timed_out or self.output_truncated or self.memory_exceeded
        return self.exit_code == 0 and not over


def send_signal(pidfd: int, number: int) -> None:
    """Signal the process of a pidfd, unless it has ended."""
    with contextlib.suppress(ProcessLookupError):
        syscall(PIDFD_SEND_SIGNAL, pidfd, number)


def sealed_file(name: str, data: bytes) -> int:
    """The descriptor, at offset 0, of a read-only file in memory."""
    fd = call("memfd_create", name.encode(), CLOEXEC_AND_SEALING)
    with open(fd, "wb", closefd=False) as file:
        file.write(data)
    os.lseek(fd, 0, os.SEEK_SET)
    fcntl.fcntl(fd, ADD_SEALS, SEALS)
    return fd
