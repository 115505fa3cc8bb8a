"""Monitors a running sandbox: reads its output up to a limit, and stops it when it passes its
deadline or exceeds another limit.

A sandbox's first process starts the untrusted program. When the program has exited, that process
writes a status line with the exit code and the resource usage, and exits too. The sandbox is then
"gone". In the strongest isolation, the sandbox has its own Linux namespaces and a tmpfs as its
folder (`guards.namespaces`). Start with `Box.wait`, which polls /proc to enforce the limits.
"""

import contextlib
import functools
import json
import math
import os
import re
import select
import selectors
import signal
import time
from pathlib import Path
from typing import Any

from haloforge.errors import InfraError
from haloforge.sandbox import usage
from haloforge.sandbox.first_process import descendants
from haloforge.sandbox.limits import MIB, BoxLimits, Guards, kernel_cpu_s
from haloforge.sandbox.process import STDERR_CAP, RunResult, send_signal

READ_SIZE = 64 * 1024
# The seconds within which a sandbox must be gone after its program has exited or been killed.
GONE_WITHIN_S = 10.0
# The seconds for which the pipes are still read after the sandbox is gone.
LAST_READ_S = 1.0
# On a busy machine, a program's deadline is extended to at most this multiple of its time limit.
BUSY_FACTOR = 10
# A program is stopped if extending its deadline would gain fewer seconds than this.
MIN_EXTENSION_S = 0.02
CHECK_EVERY_S = 0.1  # The interval in seconds at which all limits are checked.
_TICK_S = 0.01  # The resolution of the CPU times in /proc.
# The assumed rate, in bytes per second, at which a program can fill memory. Memory is checked again
# before the remaining allowance could be used up at this rate.
FILL_RATE = 8 * 1024 * MIB
# The shortest interval in seconds between two checks of a sandbox's memory.
MIN_MEMORY_CHECK_S = 0.005
# A program that fails after using this fraction of its memory limit counts as out of memory.
NEAR_LIMIT = 0.75
# Matches the messages with which programs in various languages report a failed allocation.
OUT_OF_MEMORY = re.compile(
    rb"(?i)MemoryError|bad_alloc|out ?of ?memory|cannot allocate memory|memory exhausted"
    rb"|memory allocation of \d+ bytes failed"
)
OUTLIVED = (
    f"a sandbox was still running {GONE_WITHIN_S:.0f} s after its program exited or was killed"
)


def oom_kills() -> bytes:
    """Returns the kernel's count of the processes that it has killed because the machine ran out of
    memory."""
    after_name = Path("/proc/vmstat").read_bytes().partition(b"\noom_kill ")[2]
    return after_name.partition(b"\n")[0]


class Box:
    """Monitors one running sandbox, and reads and closes its pipes.

    `_deadline` has three meanings in turn. While the program runs, it is the program's time limit.
    Once the program has exited or been killed, the sandbox must be gone by then. After that, it is
    the time until which the pipes are still read.

    `start` is the `time.monotonic` at which it began, and `pidfd` refers to its first process.
    `status`, `stdout` and `stderr` are the reading ends of its pipes. `guards` says which isolation
    mechanisms are on.
    """

    def __init__(
        self,
        start: float,
        pidfd: int,
        status: int,
        stdout: int,
        stderr: int,
        limits: BoxLimits,
        guards: Guards,
    ) -> None:
        self.pidfd = pidfd
        self.limits = limits
        self.guards = guards
        self.waits_for: Box | None = None
        """Another sandbox that this one waits for. Time in which the other sandbox is waiting for a
        CPU does not count against this sandbox's deadline either."""
        self.into_file = False
        """Whether standard output is a file, whose content is sent through the pipe when the
        program exits."""
        self.files_of: Box | None = None
        """The sandbox whose folder this one shares, or None if it has a separate folder."""
        self.folder = ""
        """The path of the sandbox's folder as the program sees it. It must be set before other
        sandboxes share the folder."""
        self._start = start
        self._deadline = start + limits.wall_s
        self._next_check = start + min(CHECK_EVERY_S, limits.cpu_s)
        self._next_memory_check = start + limits.memory_mb * MIB / FILL_RATE
        self._readers = {stdout: self._on_stdout, stderr: self._on_stderr, status: self._on_status}
        self._stdout = bytearray()
        self._stderr = bytearray()
        self._status = bytearray()
        self._measured = start  # This is when the time spent waiting for a CPU was last measured.
        # A program is starved while it is ready to run, but other processes have the CPUs.
        self._starved_s = 0.0
        self._thread_times: dict[Path, usage.ThreadTimes] = {}
        self._exceeded: str | None = None
        """The name of the exceeded limit for which the sandbox was stopped, if any."""
        self._gone = False
        self._wall_ms = 0.0
        self._oom_kills = oom_kills()

    def __enter__(self) -> "Box":
        return self

    def __exit__(self, *_: object) -> None:
        """Kills the sandbox, waits until all of its processes have exited, and closes its pipes."""
        try:
            if not self._gone:
                self.kill()
                if not self._ends_within(GONE_WITHIN_S):
                    raise InfraError(OUTLIVED)
        finally:
            for fd in (self.pidfd, *self._readers):
                os.close(fd)

    @functools.cached_property
    def pid(self) -> int:
        """The host's PID of the sandbox's first process. It is negative if that process has already
        exited."""
        text = Path(f"/proc/self/fdinfo/{self.pidfd}").read_text()
        return int(text.rpartition("Pid:")[2].split()[0])

    def processes(self) -> list[int]:
        """Returns the host's PIDs of the sandbox's processes, except for the first process."""
        return descendants(self.pid)

    def kill(self) -> None:
        """Kills the sandbox. Without namespaces, its first process gets SIGTERM instead of SIGKILL,
        because it must survive to kill the other processes."""
        send_signal(self.pidfd, signal.SIGKILL if self.guards.namespaces else signal.SIGTERM)

    def end_within(self, seconds: float) -> None:
        """Stops the program unless it exits within `seconds`. Time spent waiting for a CPU does not
        count. That time is measured by `wait`, which must be running in another thread."""
        deadline = time.monotonic() + seconds
        starved_before_s = self._starved_s
        while True:
            extension_s = self._starved_s - starved_before_s
            remaining_s = deadline + extension_s - time.monotonic()
            if remaining_s <= 0:
                break
            if self._ends_within(remaining_s):
                return
        if not self._status:  # Without a status line, the program is still running.
            self._stop("time")

    def _ends_within(self, seconds: float) -> bool:
        poll = select.poll()
        poll.register(self.pidfd, select.POLLIN)
        return bool(poll.poll(seconds * 1000))

    def wait(self) -> RunResult:
        """Waits until the program exits or exceeds a limit, and returns the result. All of the
        sandbox's processes have exited by then.

        Time in which the program was ready to run but got no CPU does not count, because a busy
        machine is not the program's fault. Raises InfraError if this extends the deadline beyond
        `BUSY_FACTOR` times `wall_s`, or if the sandbox itself fails.
        """
        with selectors.DefaultSelector() as selector:
            for fd in (self.pidfd, *self._readers):
                selector.register(fd, selectors.EVENT_READ)
            while selector.get_map():
                until = min(self._deadline, self._next_memory_check)
                for key, _ in selector.select(max(0.0, until - time.monotonic())):
                    if key.fd == self.pidfd:
                        selector.unregister(key.fd)
                        self._on_gone()
                    elif data := os.read(key.fd, READ_SIZE):
                        self._readers[key.fd](data)
                    else:  # The pipe has been closed.
                        selector.unregister(key.fd)
                if time.monotonic() >= self._next_memory_check:
                    self._check_memory()
                if time.monotonic() >= self._deadline:
                    if self._gone:
                        break  # The sandbox is gone, but a process outside it holds a pipe open.
                    self._extend_or_stop()
        return self._result()

    def _extend_or_stop(self) -> None:
        """Handles a passed deadline: extends it by the time for which the program was starved, or
        else stops the program."""
        # If the program was killed or has exited, the deadline was for the sandbox to be gone.
        if self._exceeded or self._status:
            raise InfraError(OUTLIVED)
        now = time.monotonic()
        self._measure_starvation()
        self._deadline = self._start + self.limits.wall_s + self._starved_s
        if self._deadline <= now + MIN_EXTENSION_S:
            self._stop("time")
        elif now >= self._start + self.limits.wall_s * BUSY_FACTOR:
            self.kill()
            took = now - self._start
            raise InfraError(
                f"this machine is too busy: a program spent {self._starved_s:.0f} of {took:.0f} "
                "seconds waiting for a CPU; stop other processes, or lower verify.max_actors"
            )

    def _measure_starvation(self) -> None:
        """Adds to `_starved_s` the time since the last call in which the program was ready to run
        but got no CPU.

        This is measured often, because the kernel discards a process's waiting time when the
        process exits. The CPU time that the program used in the interval is subtracted, so a
        program cannot extend its deadline with many threads or processes that compete with each
        other.
        """
        now = time.monotonic()
        waited_ns = 0
        used_ns = 0
        previous_times = self._thread_times
        self._thread_times = {}
        boxes = (self, self.waits_for) if self.waits_for else (self,)
        for box in boxes:
            # Threads wait at the same time, so only the longest wait in each sandbox counts.
            longest_wait_ns = 0
            for thread, times in usage.thread_times([box.pid, *box.processes()]).items():
                self._thread_times[thread] = times
                before = previous_times.get(thread, usage.ThreadTimes())
                used_ns += times.run_ns - before.run_ns
                longest_wait_ns = max(longest_wait_ns, times.wait_ns - before.wait_ns)
            waited_ns += longest_wait_ns
        # The time gained is at most the part of the interval in which the program used no CPU.
        idle_s = now - self._measured - used_ns / 1e9
        self._starved_s += max(0.0, min(waited_ns / 1e9, idle_s))
        self._measured = now

    def _check_memory(self) -> None:
        """Stops the sandbox if its processes together exceed the memory limit, and checks the other
        limits when they are due."""
        pids = self.processes()
        used_bytes = usage.resident_bytes(pids)
        # With `loopback`, the sandbox has a private network, whose socket buffers also use memory.
        if pids and self.limits.loopback and self.guards.namespaces:
            used_bytes += usage.queued_bytes(pids[0])
        free_bytes = self.limits.memory_mb * MIB - used_bytes
        if free_bytes < 0:
            self._stop("memory")
        now = time.monotonic()
        if now >= self._next_check:
            self._next_check = now + CHECK_EVERY_S
            self._check_other_limits()
        until_full_s = max(MIN_MEMORY_CHECK_S, free_bytes / FILL_RATE)
        self._next_memory_check = min(self._next_check, now + until_full_s)

    def _check_other_limits(self) -> None:
        """Stops the sandbox if it exceeds its limit on CPU time, output or disk space."""
        self._measure_starvation()
        has_cpu_limit = self.limits.cpu_s < math.inf
        if has_cpu_limit:
            left_s = self.limits.cpu_s - usage.cpu_seconds(self.processes())
            self._next_check = min(self._next_check, time.monotonic() + max(left_s, _TICK_S))
            if left_s < 0:
                self._stop("time")
        if self.into_file:
            self._check_output_file()
        if self.exceeds_disk():
            self._stop("disk")

    def exceeds_disk(self) -> bool:
        """Returns whether the sandbox's folder exceeds its limits on size or number of files. With
        namespaces this cannot happen, because the folder's tmpfs enforces the limits."""
        if self.guards.namespaces:
            return False
        owner = self.files_of or self
        try:
            # If the folder's path is unknown, it is the working directory of the first process.
            folder = Path(owner.folder or Path(f"/proc/{self.pid}/cwd").readlink())
            device = folder.stat().st_dev
        except OSError:  # The sandbox has already exited.
            return False
        num_bytes, num_files = usage.folder_usage(folder)
        num_bytes += usage.deleted_bytes(self.processes(), device)
        return num_bytes > self.limits.file_mb * MIB or num_files > self.limits.files

    def _check_output_file(self) -> None:
        """Stops the program if its output file exceeds the output limit."""
        cap = self.limits.output_kb * 1024
        for pid in self.processes()[:1]:  # This is the program itself, unless it has exited.
            with contextlib.suppress(OSError):
                # O_NONBLOCK is needed because the program may have replaced its standard output
                # with something that blocks, such as a pipe.
                file = os.open(f"/proc/{pid}/fd/1", os.O_RDONLY | os.O_NONBLOCK)
                try:
                    if os.fstat(file).st_size > cap:
                        self._on_stdout(os.pread(file, cap + 1, 0))
                finally:
                    os.close(file)

    def _on_stdout(self, data: bytes) -> None:
        self._stdout += data
        if len(self._stdout) > self.limits.output_kb * 1024:
            del self._stdout[self.limits.output_kb * 1024 :]
            self._stop("output")

    def _on_stderr(self, data: bytes) -> None:
        self._stderr += data[: STDERR_CAP - len(self._stderr)]

    def _on_status(self, data: bytes) -> None:
        """Receives the sandbox's status line, which arrives when the program has exited."""
        self._status += data
        self._wall_ms = (time.monotonic() - self._start) * 1000
        self._deadline = time.monotonic() + GONE_WITHIN_S

    def _stop(self, limit: str) -> None:
        if self._exceeded is None:
            self._exceeded = limit
            self._deadline = time.monotonic() + GONE_WITHIN_S
            self.kill()

    def _on_gone(self) -> None:
        """Records that the sandbox's first process has exited, and therefore all the others."""
        self._gone = True
        self._next_memory_check = math.inf
        self._wall_ms = self._wall_ms or (time.monotonic() - self._start) * 1000
        self._deadline = time.monotonic() + LAST_READ_S

    def _result(self) -> RunResult:
        """Returns how the program ended, and which limit it exceeded, if any. Raises InfraError if
        the sandbox or the machine failed, so that the program is not blamed."""
        status = self._parsed_status()
        # `crowded` means that the program was killed for having too many processes or threads.
        was_stopped = self._exceeded is not None or bool(status["crowded"])
        # `code` is the exit status, or minus the number of the signal that ended the program.
        code = None if was_stopped else status["code"]
        stderr = bytes(self._stderr)
        max_rss = status.get("max_rss", 0)
        cpu_ms = status.get("cpu_ms", 0.0)
        out_of_memory = self._ran_out_of_memory(max_rss, has_failed=bool(code))
        # The kernel's CPU limit and the reported CPU time use different clocks, which drift apart
        # under load. The comparison therefore has a margin of 10%.
        allowed_s = min(self.limits.cpu_s, 0.9 * kernel_cpu_s(self.limits))
        hit_kernel_cpu_limit = code == -signal.SIGKILL and cpu_ms >= 1000 * allowed_s
        # GCC prints this message if one of its subprocesses is killed.
        got_sigkill = code == -signal.SIGKILL or b"Killed signal terminated" in stderr
        is_unexplained_kill = got_sigkill and not (hit_kernel_cpu_limit or out_of_memory)
        if is_unexplained_kill and oom_kills() != self._oom_kills:
            raise InfraError(
                "this machine ran out of memory, so the kernel killed a program; free some memory, "
                "or lower verify.max_actors"
            )
        return RunResult(
            exit_code=code if code is not None and code >= 0 else None,
            signal=-code if code is not None and code < 0 else None,
            timed_out=self._exceeded == "time" or hit_kernel_cpu_limit,
            output_truncated=self._exceeded == "output",
            stdout=bytes(self._stdout),
            stderr=stderr,
            wall_ms=self._wall_ms,
            memory_exceeded=self._exceeded == "memory" or out_of_memory,
            disk_full=self._exceeded == "disk" or bool(status.get("full")),
            max_rss=max_rss,
            cpu_ms=cpu_ms,
        )

    def _parsed_status(self) -> dict[str, Any]:
        """Returns the fields of the status line, which may be missing if a limit was exceeded.
        Raises InfraError if the sandbox failed."""
        # The status line is JSON if the program ran, and otherwise an error message.
        status: dict[str, Any] = json.loads(self._status) if self._status[:1] == b"{" else {}
        if self._exceeded is not None:
            return status
        if not status:
            reason = (
                self._status.strip().decode()
                or "it was killed from outside, possibly by the kernel's OOM killer"
            )
            raise InfraError(
                f"the sandbox failed: {reason}; the model's code is not at fault, so check the "
                "machine with `halo-forge doctor`"
            )
        # The first process got SIGTERM, although no limit was exceeded, so someone else sent it.
        if status["terminated"]:
            raise InfraError(
                "the sandbox failed: it was killed from outside; check whether the machine ran "
                "out of memory"
            )
        return status

    def _ran_out_of_memory(self, peak_bytes: int, has_failed: bool) -> bool:
        """Returns whether a program ran out of memory, judging by its peak and its error output."""
        limit_bytes = self.limits.memory_mb * MIB
        if peak_bytes > limit_bytes:  # The peak may have occurred between two memory checks.
            return True
        is_near_limit = peak_bytes >= NEAR_LIMIT * limit_bytes
        return has_failed and (is_near_limit or bool(OUT_OF_MEMORY.search(self._stderr)))
