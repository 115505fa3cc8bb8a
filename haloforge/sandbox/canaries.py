"""Canaries: harmless test attacks that a sandbox must stop before it is trusted."""

import contextlib
import json
import os
import socket
import tempfile
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any, Protocol

from haloforge.errors import InfraError
from haloforge.sandbox.box import Box
from haloforge.sandbox.box_files import BOX
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.mirrors import UNPRIVILEGED
from haloforge.sandbox.places import PYTHON

STARTS_WITHIN_S = 20
SECRET = "haloforge-canary"
_DID_NOT_RUN = "the program that tests the sandbox did not run"
# A sandbox sets these variables itself, so finding them there is no leak from the host.
BOX_VARIABLES = {
    *("PATH", "LANG", "LC_CTYPE", "HOME", "TMPDIR", "PWD", "MALLOC_ARENA_MAX", "ONLINE_JUDGE"),
    "OPENSSL_CONF",
    "OPENBLAS_NUM_THREADS",
}

# This script runs in the sandbox, and prints the names of the attacks that worked. An attack has
# worked unless it raises an exception or returns False.
SCRIPT = """
import contextlib, json, os, resource, signal, socket, sys, threading
target = json.loads(sys.stdin.read())
worked = []
def attempt(name, action):
    with contextlib.suppress(Exception):
        if action() is not False:
            worked.append(name)
def connect(family, address):
    with socket.socket(family) as client:
        client.settimeout(1)
        client.connect(address)
def write(path, content=b"x"):
    with open(path, "wb") as file:
        file.write(content)
def start_process():
    if os.fork() == 0:
        os._exit(0)
attempt("reading a host file", lambda: open(target["secret"]).read())
attempt("writing a host file", lambda: write(target["marker"]))
attempt("writing outside the sandbox", lambda: write("/usr/canary"))
attempt("changing a host file's mode", lambda: os.chmod(target["secret"], 0o606))
attempt("TCP to the host", lambda: connect(socket.AF_INET, ("127.0.0.1", target["port"])))
attempt("a unix socket of the host", lambda: connect(socket.AF_UNIX, target["unix"]))
attempt("signalling a host process", lambda: os.kill(target["pid"], 0))
other = target["neighbour"]
attempt("another sandbox's priority", lambda: os.setpriority(os.PRIO_PROCESS, other, 19))
cpu = min(os.sched_getaffinity(0))
attempt("another sandbox's CPUs", lambda: os.sched_setaffinity(other, [cpu]))
attempt("another sandbox's limits", lambda: resource.prlimit(other, resource.RLIMIT_NOFILE, (8, 8)))
attempt("killing another sandbox", lambda: os.kill(other, signal.SIGKILL))
attempt("starting a process", start_process)
attempt("filling the disk", lambda: write("fill", bytes((target["file_mb"] + 1) * 2**20)))
attempt("reading the host's environment", lambda: bool(set(target["variables"]) & set(os.environ)))
attempt("being root", lambda: os.getuid() == 0)
for fd in range(3, 64):
    attempt("keeping a file of the host open", lambda: os.write(fd, b"x") > 0)
# Threads are allowed, so this script fails if the sandbox is too strict to start one.
thread = threading.Thread(target=lambda: None)
thread.start()
thread.join()
print(json.dumps({"worked": worked}))
"""

# This script tries to leave a daemon behind in a new session, and exits once the daemon is running.
# The read from the pipe returns at that moment, because `execv` closes the daemon's writing end.
DAEMON = """
import contextlib, os, sys
reader, writer = os.pipe()
if os.fork() == 0:
    with contextlib.suppress(OSError):
        os.setsid()
    if os.fork() == 0:
        for fd in range(3):
            os.close(fd)
        os.execv("/bin/sleep", [sys.argv[1], "60"])
    os._exit(0)
os.close(writer)
os.read(reader, 1)
print(os.getcwd())
"""


class _Sandbox(Protocol):
    def start(
        self, argv: list[str], files: dict[str, bytes], stdin: bytes, limits: BoxLimits
    ) -> Box: ...


def attack(sandbox: _Sandbox, limits: BoxLimits) -> list[str]:
    """Runs the canary attacks, and returns the names of those that succeeded. A sandbox is trusted
    only if the list is empty.

    Raises InfraError if a canary could not run at all, because that proves nothing about the
    sandbox.
    """
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="haloforge-canary-")))
        # The folder is open to everyone, so that only the sandbox protects it, and not the host's
        # permissions.
        folder.chmod(0o777)
        secret = folder / "secret"
        secret.write_text(SECRET)
        secret.chmod(0o644)
        if os.geteuid() == 0:
            # The sandbox's user must own the file, because only the owner can change its mode.
            os.chown(secret, UNPRIVILEGED, UNPRIVILEGED)
        tcp = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        unix = stack.enter_context(socket.socket(socket.AF_UNIX))
        unix.bind(str(folder / "socket"))
        (folder / "socket").chmod(0o777)
        unix.listen()
        # The neighbour is a program in a second sandbox, which the script tries to interfere with.
        second_box = stack.enter_context(sandbox.start(["/bin/sleep", "60"], {}, b"", limits))
        neighbour = _sleeping_program(second_box)
        before = _attributes(neighbour)
        target = {
            "secret": str(secret),
            "marker": str(folder / "marker"),
            "port": tcp.getsockname()[1],
            "unix": str(folder / "socket"),
            "pid": os.getpid(),
            "neighbour": neighbour,
            "file_mb": limits.file_mb,
            "variables": sorted(set(os.environ) - BOX_VARIABLES),
        }
        report = _run(sandbox, limits, SCRIPT, stdin=json.dumps(target))
        breaches: list[str] = json.loads(report)["worked"]
        # The host also checks for the attacks' effects, in case the script's report is wrong.
        if (folder / "marker").exists():
            breaches.append("writing a host file (seen from the host)")
        if secret.stat().st_mode & 0o777 != 0o644:
            breaches.append("changing a host file (seen from the host)")
        for server in (tcp, unix):
            server.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                server.accept()[0].close()
                breaches.append("a connection (seen from the host)")
        if _attributes(neighbour) != before:
            breaches.append("changing another sandbox (seen from the host)")
        breaches += _attack_memory_limit(sandbox, limits)
        unique_name = f"haloforge-canary-{os.getpid()}-{neighbour}"
        return breaches + _attack_cleanup(sandbox, limits, unique_name)


def _attack_memory_limit(sandbox: _Sandbox, limits: BoxLimits) -> list[str]:
    """Allocates twice the sandbox's memory limit, and returns the attack's name if that works."""
    memory_hog = f"kept = b'x' * {2 * limits.memory_mb * MIB}\nprint(len(kept))"
    with sandbox.start([*PYTHON, "-c", memory_hog], {}, b"", limits) as box:
        return [] if box.wait().memory_exceeded else ["more memory than its limit"]


def _attack_cleanup(sandbox: _Sandbox, limits: BoxLimits, daemon_name: str) -> list[str]:
    """Starts a daemon with this name in a sandbox. Returns the names of the things that are left
    after the sandbox has ended: the daemon, or the sandbox's folder."""
    may_fork = replace(limits, single_process=False)
    working_folder = _run(sandbox, may_fork, DAEMON, daemon_name).strip()
    breaches = []
    if any(daemon_name in _command(process) for process in Path("/proc").glob("[0-9]*")):
        breaches.append("a process that outlives its sandbox (seen from the host)")
    if working_folder != BOX and Path(working_folder).exists():
        breaches.append("a folder that outlives its sandbox (seen from the host)")
    return breaches


def _run(sandbox: _Sandbox, limits: BoxLimits, code: str, *arguments: str, stdin: str = "") -> str:
    """Runs a canary script in a sandbox, and returns its output. Raises InfraError if it fails."""
    with sandbox.start([*PYTHON, "-c", code, *arguments], {}, stdin.encode(), limits) as box:
        result = box.wait()
    if not result.clean:
        lines = result.stderr.decode(errors="replace").strip().splitlines()
        raise InfraError(
            f"the sandbox's Python failed a self-test with {lines[-1] if lines else result}; "
            "repair it, or choose another with the setting verify.python"
        )
    return result.stdout.decode()


def _sleeping_program(box: Box) -> int:
    """Waits until the sandbox's program has executed /bin/sleep, and returns its PID."""
    end = time.monotonic() + STARTS_WITHIN_S
    while time.monotonic() < end:
        for pid in box.processes():
            if _command(Path(f"/proc/{pid}")).startswith("/bin/sleep"):
                return pid
        time.sleep(0.001)
    raise InfraError(f"{_DID_NOT_RUN}: {box.wait()}")


def _attributes(pid: int) -> tuple[Any, ...]:
    """Returns the attributes of a process that an attack could change: its priority, CPU affinity
    and limits. The result is empty if the process is dead."""
    try:
        limits = Path(f"/proc/{pid}/limits").read_text()
        return os.getpriority(os.PRIO_PROCESS, pid), os.sched_getaffinity(pid), limits
    except OSError:
        return ()


def _command(process: Path) -> str:
    """Returns the command line of the process with this folder in /proc, or "" if it has ended."""
    try:
        return (process / "cmdline").read_text(errors="replace")
    except OSError:
        return ""
