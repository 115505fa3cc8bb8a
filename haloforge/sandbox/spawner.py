"""The spawner: a small process that starts sandboxes, so that the large verifier never forks.

It runs as `PYTHON - FD FOLDER` with its source on standard input, and needs only the standard
library. FD is a SOCK_SEQPACKET socket; when it closes, the spawner and every sandbox end. Each
message requests a sandbox. It has two numbers: the most processes and threads that the sandbox may
have, and how many bytes to return of what it prints into a file (0 if it prints into a pipe). It
brings file descriptors: the request (a file in marshal's format 2), a pipe for the status line, and
those that the request refers to by index. The answer is a pidfd of the sandbox's first process, or
an error message. The spawner itself reads no request, so that no program finds an earlier one's in
the memory that it inherits.

The first process forks the program and reports how that ended. With namespaces (FOLDER is empty) it
is PID 1, whose end ends all others. Without them the sandbox is a new folder in FOLDER, and the
first process adopts and kills what the program leaves behind; SIGTERM makes it end the program.

Most of a sandbox's cost is copying the memory pages that these two processes write to: they create
few objects, and call the C library where Python's own functions would do more.
"""

import atexit
import contextlib
import ctypes
import fcntl
import gc
import marshal
import math
import os
import resource
import signal
import site
import socket
import struct
import sys
from typing import Any, NoReturn

from haloforge.sandbox.box_files import (
    BOX,
    FIXED_TREE,
    STDOUT,
    TEMPORARY,
    WORKSPACE_DEV,
    copy,
    fix_files,
    fix_tree,
    mount_descriptors,
    mount_folder,
    write_files,
    write_tree,
)
from haloforge.sandbox.guards import (
    PR_SET_CHILD_SUBREAPER,
    bind_to_parent,
    call,
    drop_capabilities,
    install_filter,
    libc,
    prctl,
    restrict,
    syscall,
)
from haloforge.sandbox.interpreter import Program, finish, hide, python

PACKAGES = "/packages"
LIBRARIES = "HALOFORGE_LIBRARIES"
"""The variable that brings PYTHONPATH, which must not affect the spawner's own imports."""
MORE_MODULES = "HALOFORGE_MODULES"
"""The variable that names modules to import once, because each of its programs needs them."""
READY = b"ready"
MOST_FDS = 250
COUNT_EVERY_S = 0.02
HIGH_FD = 512  # above every descriptor that a program gets
PRELOADED = (
    "bisect collections copy datetime functools heapq itertools math operator random re string "
    "threading time typing"
)

# From the kernel's headers.
CLONE = {"x86_64": 56, "aarch64": 220}
PIDFD_OPEN = 434  # conda's Python has no `os.pidfd_open`
CLONE_PIDFD, CLONE_NEWNS, CLONE_NEWIPC = 0x1000, 0x20000, 0x8000000
CLONE_NEWUSER, CLONE_NEWPID, CLONE_NEWNET = 0x10000000, 0x20000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
SIG_DFL, SIG_IGN, SIG_SETMASK, NO_SIGNALS = 0, 1, 2, bytes(128)
SIGKILL, SIGPIPE, SIGTERM, SIGCHLD, SIGXFSZ = 9, 13, 15, 17, 25


def main(codes: list[int]) -> Program:
    """Start sandboxes until the verifier is gone. Returns only in a sandbox: the program to run,
    whose exit status `codes` collects (see `interpreter.note`)."""
    atexit.register(finish, codes)  # registered first, so run last
    channel, shared = socket.socket(fileno=int(sys.argv[1])), sys.argv[2]
    os.umask(0o022)
    del os.environ["LD_BIND_NOW"]
    os.environ.pop("LD_LIBRARY_PATH", None)  # it is meant for this interpreter, not for compilers
    libc.signal(SIGCHLD, SIG_IGN)  # the kernel reaps sandboxes
    signal.pthread_sigmask(signal.SIG_SETMASK, {signal.SIGINT, signal.SIGTERM})
    add_packages(shared + PACKAGES)
    for name in (*PRELOADED.split(), *os.environ.pop(MORE_MODULES, "").split()):
        __import__(name)
    hide()
    gc.collect()
    gc.freeze()
    flags = SIGCHLD | CLONE_PIDFD
    if not shared:
        flags |= CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC
    clone, spawner, pidfd, number = CLONE[os.uname().machine], os.getpid(), ctypes.c_int(), 0
    socket.send_fds(channel, [READY], [syscall(PIDFD_OPEN, spawner)])
    while True:
        message, fds, *_ = socket.recv_fds(channel, 64, MOST_FDS, socket.MSG_CMSG_CLOEXEC)
        if not message:
            end(shared)
        number += 1
        folder = f"{shared}/{number}" if shared else BOX
        try:
            if shared:
                os.mkdir(folder, 0o700)
                os.chdir(folder)  # the verifier finds it by the sandbox's working directory
            child = syscall(clone, flags, 0, ctypes.addressof(pidfd))
        except OSError as error:
            channel.send(str(error).encode())
        else:
            if child == 0:
                channel.close()
                max_tasks, max_output = map(int, message.split())
                return start(fds, folder, max_tasks, max_output, spawner if shared else 0)
            socket.send_fds(channel, [READY], [pidfd.value])
            os.close(pidfd.value)
        for fd in fds:
            os.close(fd)


def add_packages(bundled: str) -> None:
    """Put an environment's packages before the system's, which `python -S` leaves out."""
    sys.path[:] = filter(None, sys.path)
    if sys.flags.no_site:
        site.setquit()
        site.sethelper()
    elif os.path.isdir(bundled):
        sys.path.append(bundled)
    if packages := os.environ.pop(LIBRARIES, ""):
        os.environ["PYTHONPATH"] = packages
        system = (at for at, path in enumerate(sys.path) if "packages" in path)
        sys.path.insert(next(system, len(sys.path)), packages)


def end(shared: str) -> NoReturn:
    """End the spawner and its sandboxes. Sandboxes with namespaces end by themselves."""
    if shared:
        for pid in descendants(os.getpid()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        with contextlib.suppress(ChildProcessError):
            os.waitpid(-1, 0)  # waits for all, since SIGCHLD is ignored
        libc.signal(SIGCHLD, SIG_DFL)
        remove(shared)
    os._exit(0)


def start(fds: list[int], folder: str, max_tasks: int, max_output: int, spawner: int) -> Program:
    """The first process of a sandbox. Returns only in the program's process, which it forks.
    `spawner` is the PID of its parent, 0 with namespaces."""
    try:
        libc.signal(SIGCHLD, SIG_DFL)
        if spawner:
            bind_to_parent(spawner, SIGTERM)
            prctl(PR_SET_CHILD_SUBREAPER, 1)
        failure, failure_end = os.pipe()
        first, program = os.getpid(), call("fork")
    except OSError as error:
        report(fds[1], str(error).encode())
    if program:
        for fd in (fds[0], fds[2], *fds[3 + bool(max_output) :], failure_end):
            os.close(fd)  # a pipe that is open here would not end
        watch(program, failure, fds, folder, max_tasks if spawner else 0, max_output)
    return enter(fds, folder, first if spawner else 0, failure_end)


def watch(
    program: int, failure: int, fds: list[int], folder: str, max_tasks: int, max_output: int
) -> NoReturn:
    """Wait for the program, end all that it leaves behind, and report how it ended.

    `max_tasks` is 0 with namespaces, where the kernel counts processes and ends them with this one;
    `max_output` is 0 if the program prints into a pipe.
    """
    status, terminated, crowded = fds[1], False, False
    counting = bool(max_tasks)

    def stop(*_: Any) -> None:
        nonlocal terminated
        terminated = True
        kill_group(program)

    def count(*_: Any) -> None:
        nonlocal crowded
        if not counting:
            return
        running = descendants(os.getpid(), max_tasks)
        if len(running) > max_tasks or sum(map(num_threads, running)) > max_tasks:
            crowded = True
            kill_group(program)
        # No repeating timer: a count that takes longer than its interval would never finish.
        signal.setitimer(signal.ITIMER_REAL, COUNT_EVERY_S)

    try:
        if max_tasks:
            signal.signal(signal.SIGTERM, stop)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM})
            signal.signal(signal.SIGALRM, count)
            signal.setitimer(signal.ITIMER_REAL, COUNT_EVERY_S)
            os.waitid(os.P_PID, program, os.WEXITED | os.WNOWAIT)
            counting = False
            kill_group(program)  # before it is reaped, after which its PID may be reused
        ended = 0
        while ended != program:  # orphans are reaped too
            ended, code, usage = os.wait4(-1, 0)
        failed, full = os.read(failure, 4096), False
        if max_output:
            path = f"{folder}.stdout" if max_tasks else "/proc/stdout"
            with contextlib.suppress(FileNotFoundError, BrokenPipeError):  # it may not have started
                copy(os.open(path, os.O_RDONLY), fds[3], max_output)
        if max_tasks:
            end_descendants()
            remove(folder)
            with contextlib.suppress(FileNotFoundError):  # the program may have printed into a pipe
                os.unlink(f"{folder}.stdout")
        else:
            space = os.statvfs(folder)
            full = space.f_bfree == 0 or space.f_ffree == 0
    except OSError as error:
        failed = str(error).encode()
    if failed:
        report(status, failed)
    ended = os.waitstatus_to_exitcode(code)
    cpu_ms = (usage.ru_utime + usage.ru_stime) * 1000
    line = b'{"code":%d,"max_rss":%d,"cpu_ms":%.3f,"full":%d,"terminated":%d,"crowded":%d}'
    report(status, line % (ended, usage.ru_maxrss * 1024, cpu_ms, full, terminated, crowded))


def report(status: int, line: bytes) -> NoReturn:
    """End a sandbox's first process with its status line: JSON, or an error message."""
    os.write(status, line + b"\n")
    os._exit(0)


def descendants(pid: int, most: float = math.inf) -> list[int]:
    """The processes below `pid`, parents first. Stops early once there are more than `most`."""
    pids = [pid]
    for each in pids:  # grows in the loop
        if len(pids) > most + 1:
            break
        with contextlib.suppress(OSError):
            for task in os.listdir(f"/proc/{each}/task"):
                with open(f"/proc/{each}/task/{task}/children") as file:
                    pids += map(int, file.read().split())
    return pids[1:]


def num_threads(pid: int) -> int:
    """The number of a process's threads."""
    with contextlib.suppress(OSError):
        return len(os.listdir(f"/proc/{pid}/task"))
    return 0


def kill_group(program: int) -> None:
    """Kill the program and its group in one call: a fork bomb outruns a loop."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(program, signal.SIGKILL)
    with contextlib.suppress(ProcessLookupError):
        os.kill(program, signal.SIGKILL)  # it may not lead a group yet


def end_descendants() -> None:
    """Kill every process below this one, which adopts orphans, so that none escapes. All dead ones
    are reaped before the next look: a fork bomb leaves thousands."""
    while True:
        killed = 0
        for pid in descendants(os.getpid()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
                killed += 1
        try:
            os.waitpid(-1, 0 if killed else os.WNOHANG)
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
        except ChildProcessError:
            return


def remove(folder: str) -> None:
    """Remove a folder, even if its content is write-protected or nested too deeply for a path."""
    try:
        for name in os.listdir(folder):
            os.unlink(f"{folder}/{name}")
        os.rmdir(folder)
    except OSError:
        for command in (("chmod", "-R", "u+rwx"), ("rm", "-rf")):
            os.waitpid(os.posix_spawnp(command[0], (*command, folder), os.environ), 0)


def enter(fds: list[int], folder: str, first: int, failure: int) -> Program:
    """Make the sandbox's folder, apply the guards, and become the program, or return it if it is in
    Python. `first` is the PID of the parent, 0 with namespaces."""
    try:
        request = marshal.loads(os.pread(fds[0], os.fstat(fds[0]).st_size, 0))
        if first:
            bind_to_parent(first, SIGKILL)
        if request["shares"]:  # the files of another sandbox, whose pidfd comes last
            folder = request["shares"]
            if not first:
                call("setns", fds[-1], CLONE_NEWNS)
                if os.path.isdir(WORKSPACE_DEV):
                    call("unshare", CLONE_NEWNS)
                    mount_descriptors()
            os.chmod(folder, 0o700)  # an earlier program must not make this sandbox fail
        elif not first:
            mount_folder(request, fds)
        if FIXED_TREE in request["files"]:
            names = write_tree(fds[request["files"].pop(FIXED_TREE)], folder)
            if request["only_fixed"] is None:
                fix_tree(names, folder, not first)
            else:
                fix_files(request["only_fixed"], folder, not first)
        if not first:
            call("unshare", CLONE_NEWUSER)  # each sandbox has its own count of processes
            if request["loopback"]:
                start_loopback()
        write_files(request["files"], fds, folder)
        os.chdir(folder)
        os.setsid()
        if request["into_file"]:
            path = f"{folder}.stdout" if first else STDOUT
            flags = os.O_RDWR | os.O_APPEND | os.O_CLOEXEC | (os.O_CREAT if first else 0)
            fds[request["streams"][1]] = os.open(path, flags, 0o600)
        failure = keep_streams(request["streams"], fds, failure)
        drop_capabilities()
        if request["landlock"]:
            restrict(folder, **request["landlock"])
        for key, value in request["rlimits"].items():
            resource.setrlimit(key, (value, value))
        call("sigprocmask", SIG_SETMASK, NO_SIGNALS, None)
        os.environ["HOME"] = os.environ["TMPDIR"] = TEMPORARY if request["scratch"] else folder
        os.environ.update(request["variables"])
        if request["seccomp"]:
            install_filter(request["seccomp"])
        if request["python"] is None:
            execute(request["argv"], request["files"])
        os.close(failure)
    except BaseException as error:
        os.write(failure, repr(error).encode())
        os._exit(1)
    return python(request["argv"], request["python"])


def start_loopback() -> None:
    """Give this sandbox a network that it shares with neither the host nor other sandboxes."""
    call("unshare", CLONE_NEWNET)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def keep_streams(streams: dict[int, int], fds: list[int], failure: int) -> int:
    """Close all descriptors but the streams and `failure`, whose new number is returned."""
    failure = fcntl.fcntl(failure, fcntl.F_DUPFD_CLOEXEC, HIGH_FD)
    high = {
        target: fcntl.fcntl(fds[index], fcntl.F_DUPFD_CLOEXEC, HIGH_FD)
        for target, index in streams.items()
    }
    os.closerange(3, HIGH_FD)
    for target, fd in high.items():
        os.dup2(fd, target)
        os.close(fd)
    return failure


def execute(argv: list[str], files: dict[str, int]) -> None:
    """Replace this process by a command. Raises OSError if that fails, unless the command is one of
    the sandbox's own files."""
    for number in (SIGPIPE, SIGXFSZ):  # Python ignores them
        libc.signal(number, SIG_DFL)
    try:
        os.execvp(argv[0], argv)
    except OSError as error:
        if argv[0].lstrip("./") not in files:
            raise
        os.write(2, f"{argv[0]}: {error.strerror}\n".encode())  # like a shell
        os._exit(126)
