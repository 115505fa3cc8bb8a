"""A running sandbox: its output is read up to a cap, and it is ended at its deadline or a limit."""

import contextlib
import functools
import json
import math
import os
import re
import select
import selectors
import signal
import stat
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from haloforge.errors import InfraError
from haloforge.sandbox.limits import MIB, BoxLimits, Guards, kernel_cpu_s
from haloforge.sandbox.process import STDERR_CAP, RunResult, send_signal
from haloforge.sandbox.spawner import descendants

READ_SIZE = 64 * 1024
GONE_WITHIN_S = 10.0
LAST_READ_S = 1.0
BUSY_FACTOR = 10  # on a busy machine the deadline moves to at most this many times `wall_s`
LEAST_EXTENSION_S = 0.02
LOOK_EVERY_S = 0.1  # the interval at which all limits are checked
# Memory is checked as often as it could be filled in between, at this many bytes a second.
FILL_RATE, LEAST_LOOK_S = 8 << 30, 0.005
NEAR_LIMIT = 0.75  # a program that fails above this share of its memory counts as out of memory
OUT_OF_MEMORY = re.compile(
    rb"(?i)MemoryError|bad_alloc|out ?of ?memory|cannot allocate memory|memory exhausted"
    rb"|memory allocation of \d+ bytes failed"
)
OUTLIVED = f"a sandbox was still running {GONE_WITHIN_S:.0f} s after it was ended"
PAGE, TICKS_PER_S = os.sysconf("SC_PAGE_SIZE"), os.sysconf("SC_CLK_TCK")


def oom_kills() -> bytes:
    """How many processes the kernel has ended as the machine's memory ran out."""
    return Path("/proc/vmstat").read_bytes().partition(b"\noom_kill ")[2].partition(b"\n")[0]


class Box:
    """A running sandbox and its pipes, which it reads and closes. Made by `Sandbox.start`."""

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
        """A sandbox that this one waits for: while that gets no CPU, neither's clock runs."""
        self.into_file = False
        """Whether the program prints into a file, which is sent through the pipe at the end."""
        self.files_of: Box | None = None
        """The sandbox in whose folder this one works, if that is not its own."""
        self.folder = ""
        """The folder as the program sees it. It must be set before other sandboxes share it."""
        self._start = start
        self._deadline = start + limits.wall_s
        self._next_check = start + LOOK_EVERY_S
        self._next_memory_check = start + limits.memory_mb * MIB / FILL_RATE
        self._readers = {stdout: self._on_stdout, stderr: self._on_stderr, status: self._on_status}
        self._stdout, self._stderr, self._status = bytearray(), bytearray(), bytearray()
        self._measured, self._starved_s = start, 0.0
        self._thread_times: dict[Path, tuple[int, int]] = {}
        self._exceeded: str | None = None
        """The limit for which the sandbox was ended."""
        self._gone = False
        self._wall_ms = 0.0
        self._oom_kills = oom_kills()

    def __enter__(self) -> "Box":
        return self

    def __exit__(self, *_: object) -> None:
        """End the sandbox, wait until all of it is gone, and close its pipes."""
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
        """PID of the sandbox's first process on this host; negative if that has already ended."""
        text = Path(f"/proc/self/fdinfo/{self.pidfd}").read_text()
        return int(text.rpartition("Pid:")[2].split()[0])

    def processes(self) -> list[int]:
        """PIDs on this host of the sandbox's processes, except the first one."""
        return descendants(self.pid)

    def kill(self) -> None:
        """End the sandbox. Without namespaces the first process must live on to end the others."""
        send_signal(self.pidfd, signal.SIGKILL if self.guards.namespaces else signal.SIGTERM)

    def end_within(self, seconds: float) -> None:
        """Stop the program unless it ends in that time, without what it waits for a CPU, which
        another thread measures in `wait`."""
        until = time.monotonic() + seconds - self._starved_s
        while (left := until + self._starved_s - time.monotonic()) > 0:
            if self._ends_within(left):
                return
        if not self._status:
            self._stop("time")

    def _ends_within(self, seconds: float) -> bool:
        poll = select.poll()
        poll.register(self.pidfd, select.POLLIN)
        return bool(poll.poll(seconds * 1000))

    def wait(self) -> RunResult:
        """Run the sandbox to its end, its deadline or a limit; all of it is gone on return.

        Time in which it was ready to run but got no CPU does not count: a busy machine is not the
        program's fault. Raises InfraError when that extends the deadline beyond `BUSY_FACTOR` times
        `wall_s`, or when the sandbox itself fails.
        """
        with selectors.DefaultSelector() as selector:
            for fd in (self.pidfd, *self._readers):
                selector.register(fd, selectors.EVENT_READ)
            while selector.get_map():
                until = min(self._deadline, self._next_memory_check)
                for key, _ in selector.select(max(0.0, until - time.monotonic())):
                    if key.fd == self.pidfd:
                        selector.unregister(key.fd)
                        self._end()
                    elif data := os.read(key.fd, READ_SIZE):
                        self._readers[key.fd](data)
                    else:
                        selector.unregister(key.fd)
                if time.monotonic() >= self._next_memory_check:
                    self._check_memory()
                if time.monotonic() >= self._deadline:
                    if self._gone:
                        break  # a process outside of the sandbox holds a pipe open
                    self._extend_or_stop()
        return self._result()

    def _extend_or_stop(self) -> None:
        if self._exceeded or self._status:
            raise InfraError(OUTLIVED)
        now = time.monotonic()
        self._measure_starvation()
        self._deadline = self._start + self.limits.wall_s + self._starved_s
        if self._deadline <= now + LEAST_EXTENSION_S:
            self._stop("time")
        elif now >= self._start + self.limits.wall_s * BUSY_FACTOR:
            self.kill()
            took = now - self._start
            raise InfraError(
                f"for {self._starved_s:.0f} of a sandbox's {took:.0f} s others had the CPUs"
            )

    def _measure_starvation(self) -> None:
        """Add the time since the last call in which the program was ready to run but got no CPU.

        Measured often, since the kernel forgets what a process waited when that ends. CPU time that
        the program had meanwhile is subtracted, so that many threads or processes that wait for
        each other gain nothing.
        """
        now, waited, used = time.monotonic(), 0, 0
        before, self._thread_times = self._thread_times, {}
        for box in filter(None, (self, self.waits_for)):
            longest = 0
            for thread, run, wait in box._read_thread_times():
                self._thread_times[thread] = run, wait
                ran, waited_before = before.get(thread, (0, 0))
                used += run - ran
                longest = max(longest, wait - waited_before)
            waited += longest
        self._starved_s += max(0.0, min(waited / 1e9, now - self._measured - used / 1e9))
        self._measured = now

    def _read_thread_times(self) -> Iterator[tuple[Path, int, int]]:
        """Nanoseconds that each thread of the sandbox has run, and waited for a CPU."""
        for pid in [self.pid, *self.processes()]:
            with contextlib.suppress(OSError):
                for thread in Path(f"/proc/{pid}/task").iterdir():
                    run, wait, _ = (thread / "schedstat").read_text().split()
                    yield thread, int(run), int(wait)

    def _read_proc(self, file: str) -> Iterator[list[str]]:
        """The fields of /proc/PID/`file`, without the process's name, for each process."""
        for pid in self.processes():
            with contextlib.suppress(OSError):
                yield Path(f"/proc/{pid}/{file}").read_text().rpartition(")")[2].split()

    def _check_memory(self) -> None:
        """Stop the sandbox if its processes together exceed a limit."""
        memory = sum(int(fields[1]) for fields in self._read_proc("statm")) * PAGE
        memory += self._queued_bytes() if self.limits.loopback and self.guards.namespaces else 0
        free = self.limits.memory_mb * MIB - memory
        if free < 0:
            self._stop("memory")
        now = time.monotonic()
        if now >= self._next_check:
            self._next_check = now + LOOK_EVERY_S
            self._check_other_limits()
        self._next_memory_check = min(self._next_check, now + max(LEAST_LOOK_S, free / FILL_RATE))

    def _queued_bytes(self) -> int:
        """The data in the sockets of the sandbox's network, which is in no process's memory."""
        total = 0
        for pid in self.processes()[:1]:
            for table in ("tcp", "udp", "tcp6", "udp6"):
                with contextlib.suppress(OSError):
                    for line in Path(f"/proc/{pid}/net/{table}").read_text().splitlines()[1:]:
                        total += sum(int(size, 16) for size in line.split()[4].split(":"))
        return total

    def _check_other_limits(self) -> None:
        self._measure_starvation()
        if self.limits.cpu_s < math.inf:
            # Includes threads that have ended.
            ticks = sum(int(f[11]) + int(f[12]) for f in self._read_proc("stat"))
            if ticks > self.limits.cpu_s * TICKS_PER_S:
                self._stop("time")
        if self.into_file:
            self._check_output_file()
        if self.exceeds_disk():
            self._stop("disk")

    def exceeds_disk(self) -> bool:
        """Whether the folder is over its limits. With namespaces its file system prevents that."""
        if self.guards.namespaces:
            return False
        written, files = self._disk_usage()
        return written > self.limits.file_mb * MIB or files > self.limits.files

    def _check_output_file(self) -> None:
        """Stop a program that has printed too much into its file."""
        cap = self.limits.output_kb * 1024
        for pid in self.processes()[:1]:
            with contextlib.suppress(OSError):
                # The program may have replaced it by something that blocks, such as a pipe.
                file = os.open(f"/proc/{pid}/fd/1", os.O_RDONLY | os.O_NONBLOCK)
                try:
                    if os.fstat(file).st_size > cap:
                        self._on_stdout(os.pread(file, cap + 1, 0))
                finally:
                    os.close(file)

    def _disk_usage(self) -> tuple[int, int]:
        """Bytes and number of files in a sandbox's folder that is no file system of its own. Each
        file counts as a page more than it has; deleted files that are still open count too."""
        try:
            top = Path((self.files_of or self).folder or Path(f"/proc/{self.pid}/cwd").readlink())
            total, files, folders, device = 0, 0, [str(top)], top.stat().st_dev
        except OSError:  # it has ended
            return 0, 0
        for folder in folders:  # grows in the loop
            try:
                for found in [*os.scandir(folder)]:
                    entry = found.stat(follow_symlinks=False)
                    total += PAGE + entry.st_blocks * 512
                    files += 1
                    if stat.S_ISDIR(entry.st_mode):
                        folders.append(found.path)
            except FileNotFoundError:
                continue
            except OSError:  # nested too deeply or made unreadable, to hide what it writes
                return sys.maxsize, files
        deleted = dict[int, int]()
        for pid in self.processes():
            with contextlib.suppress(OSError):
                for fd in Path(f"/proc/{pid}/fd").iterdir():
                    file = fd.stat()
                    if file.st_dev == device and file.st_nlink == 0:
                        deleted[file.st_ino] = file.st_blocks * 512
        return total + sum(deleted.values()), files

    def _on_stdout(self, data: bytes) -> None:
        self._stdout += data
        if len(self._stdout) > self.limits.output_kb * 1024:
            del self._stdout[self.limits.output_kb * 1024 :]
            self._stop("output")

    def _on_stderr(self, data: bytes) -> None:
        self._stderr += data[: STDERR_CAP - len(self._stderr)]

    def _on_status(self, data: bytes) -> None:
        """The status line arrives when the program has ended."""
        self._status += data
        self._wall_ms = (time.monotonic() - self._start) * 1000
        self._deadline = time.monotonic() + GONE_WITHIN_S

    def _stop(self, limit: str) -> None:
        if self._exceeded is None:
            self._exceeded = limit
            self._deadline = time.monotonic() + GONE_WITHIN_S
            self.kill()

    def _end(self) -> None:
        """The first process has ended, and all of the sandbox with it."""
        self._gone = True
        self._next_memory_check = math.inf
        self._wall_ms = self._wall_ms or (time.monotonic() - self._start) * 1000
        self._deadline = time.monotonic() + LAST_READ_S

    def _result(self) -> RunResult:
        status: dict[str, Any] = json.loads(self._status) if self._status[:1] == b"{" else {}
        if self._exceeded is None and (not status or status["terminated"]):
            reason = b"" if status else self._status.strip()
            raise InfraError(f"the sandbox failed: {reason.decode() or 'it was killed'}")
        killed = self._exceeded is not None or bool(status["crowded"])
        code = None if killed else status["code"]
        stderr, max_rss = bytes(self._stderr), status.get("max_rss", 0)
        limit = self.limits.memory_mb * MIB
        out_of_memory = max_rss > limit  # between two checks
        near = max_rss >= NEAR_LIMIT * limit
        out_of_memory |= bool(code) and (near or bool(OUT_OF_MEMORY.search(stderr)))
        cpu_ms = status.get("cpu_ms", 0.0)
        # The kernel's limit and the reported usage have different clocks, which drift under load.
        allowed_s = min(self.limits.cpu_s, 0.9 * kernel_cpu_s(self.limits))
        by_kernel = code == -signal.SIGKILL and cpu_ms >= 1000 * allowed_s
        ended = code == -signal.SIGKILL or b"Killed signal terminated" in stderr  # as GCC says
        if ended and not (by_kernel or out_of_memory) and oom_kills() != self._oom_kills:
            raise InfraError("this machine ran out of memory, so the kernel ended a program")
        return RunResult(
            exit_code=code if code is not None and code >= 0 else None,
            signal=-code if code is not None and code < 0 else None,
            timed_out=self._exceeded == "time" or by_kernel,
            output_truncated=self._exceeded == "output",
            stdout=bytes(self._stdout),
            stderr=stderr,
            wall_ms=self._wall_ms,
            memory_exceeded=self._exceeded == "memory" or out_of_memory,
            disk_full=self._exceeded == "disk" or bool(status.get("full")),
            max_rss=max_rss,
            cpu_ms=cpu_ms,
        )
