"""The spawner: a small process that starts sandboxes, so that the large verifier never forks.

The verifier sends one message for each sandbox. The spawner then forks the sandbox's first process
(`first_process.py`), which in turn forks the program. The reply is a pidfd (a file descriptor that
refers to the first process), or an error message. When the verifier closes its socket, the spawner
and all sandboxes exit.

A message holds two numbers: the limit on processes and threads, and the limit on the bytes to
return from the program's output file. It also carries file descriptors: a file with the request,
which describes the sandbox, and the sandbox's pipes and files. The spawner itself never reads a
request, so a program cannot find an earlier request in the memory that it inherits.

The spawner runs as `python - SOCKET_FD BOXES_FOLDER` with its source on standard input, and needs
only the standard library. If BOXES_FOLDER is an empty string, each sandbox gets Linux namespaces
and a private file system. Otherwise it gets no namespaces, and works in a subfolder of that folder.

Most of a sandbox's cost comes from copying the memory pages that its processes write to. The
spawner's modules therefore create few objects, and call the C library directly if Python's
functions would do more work.
"""

import atexit
import contextlib
import ctypes
import gc
import os
import signal
import site
import socket
import sys
from typing import NoReturn

from haloforge.sandbox.box_files import BOX
from haloforge.sandbox.first_process import SIGCHLD, descendants, fork_program, remove
from haloforge.sandbox.guards import libc, syscall
from haloforge.sandbox.interpreter import Program, exit_quickly, hide_spawner
from haloforge.sandbox.program_process import CLONE_NEWNS, SIG_DFL

PACKAGES = "/packages"
"""The folder in which sandboxes find the Python packages that haloforge provides, such as numpy."""
LIBRARIES = "HALOFORGE_LIBRARIES"
"""The environment variable that carries the programs' PYTHONPATH. It has a different name so that
it does not affect the spawner's imports."""
MORE_MODULES = "HALOFORGE_MODULES"
"""The environment variable that lists extra modules that every program needs. The spawner imports
them once, before it forks."""
READY = b"ready"
MAX_MESSAGE_BYTES = 64
MAX_FDS = 250  # The maximum number of file descriptors in one message.
# The spawner imports these common modules once, so that programs start faster.
PRELOADED = (
    "bisect collections copy datetime functools heapq itertools math operator random re string "
    "threading time typing"
)

# These system call numbers and flags come from Linux's headers.
CLONE = {"x86_64": 56, "aarch64": 220}
PIDFD_OPEN = 434  # This call is made by number, because conda's Python has no `os.pidfd_open`.
CLONE_PIDFD = 0x1000
CLONE_NEWIPC = 0x8000000
CLONE_NEWPID = 0x20000000
SIG_IGN = 1


def main(exit_codes: list[int]) -> Program:
    """Starts sandboxes on request until the verifier closes the socket.

    Like `fork`, this function continues in several processes. In the spawner it never returns. It
    returns only in the process of a sandboxed Python program, and its result is the compiled
    program. The caller runs that program, and appends its exit status to `exit_codes`.
    """
    atexit.register(exit_quickly, exit_codes)  # This handler is registered first, so it runs last.
    channel = socket.socket(fileno=int(sys.argv[1]))
    boxes_folder = sys.argv[2]
    _prepare_for_forks(boxes_folder)
    return _serve(channel, boxes_folder)


def _prepare_for_forks(boxes_folder: str) -> None:
    """Sets up the environment, signals and modules that all sandboxes inherit."""
    os.umask(0o022)
    # This variable made the spawner resolve all library symbols once. Programs must not inherit it.
    del os.environ["LD_BIND_NOW"]
    # LD_LIBRARY_PATH was set for this interpreter, and must not affect compilers.
    os.environ.pop("LD_LIBRARY_PATH", None)
    libc.signal(SIGCHLD, SIG_IGN)  # With SIGCHLD ignored, the kernel reaps finished sandboxes.
    signal.pthread_sigmask(signal.SIG_SETMASK, {signal.SIGINT, signal.SIGTERM})
    add_packages(boxes_folder + PACKAGES)
    for name in (*PRELOADED.split(), *os.environ.pop(MORE_MODULES, "").split()):
        __import__(name)
    hide_spawner()  # Programs must not see the spawner's own modules and names.
    # Frozen objects are skipped by the garbage collector, so forks do not copy their pages.
    gc.collect()
    gc.freeze()


def _serve(channel: socket.socket, boxes_folder: str) -> Program:
    """Forks a sandbox's first process for each message on `channel`."""
    has_namespaces = not boxes_folder
    # `clone` works like `fork`. It can also create namespaces, and stores the child's pidfd.
    clone_syscall = CLONE[os.uname().machine]
    clone_flags = SIGCHLD | CLONE_PIDFD
    if has_namespaces:
        clone_flags |= CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWIPC
    child_pidfd = ctypes.c_int()
    spawner_pid = os.getpid()
    sandbox_number = 0
    # The spawner announces that it is ready by sending its own pidfd.
    socket.send_fds(channel, [READY], [syscall(PIDFD_OPEN, spawner_pid)])
    while True:
        message, fds, *_ = socket.recv_fds(
            channel, MAX_MESSAGE_BYTES, MAX_FDS, socket.MSG_CMSG_CLOEXEC
        )
        if not message:  # The verifier has closed the socket.
            shut_down(boxes_folder)
        sandbox_number += 1
        folder = BOX if has_namespaces else f"{boxes_folder}/{sandbox_number}"
        try:
            if not has_namespaces:
                os.mkdir(folder, 0o700)
                # The verifier finds this folder through the sandbox's working directory.
                os.chdir(folder)
            child_pid = syscall(clone_syscall, clone_flags, 0, ctypes.addressof(child_pidfd))
        except OSError as error:
            channel.send(str(error).encode())
        else:
            if child_pid == 0:  # This is the sandbox's first process.
                channel.close()
                max_tasks, max_output = map(int, message.split())
                # From inside a PID namespace, the parent process has the PID 0.
                parent_pid = 0 if has_namespaces else spawner_pid
                return fork_program(fds, folder, max_tasks, max_output, parent_pid)
            socket.send_fds(channel, [READY], [child_pidfd.value])
            os.close(child_pidfd.value)
        for fd in fds:
            os.close(fd)


def add_packages(bundled: str) -> None:
    """Sets up `sys.path` for programs.

    The project's libraries, which the variable LIBRARIES names, come first. The system's packages
    follow, and then the folder `bundled` with the packages that haloforge provides. Under
    `python -S`, those last two are left out.
    """
    sys.path[:] = [path for path in sys.path if path]  # An empty path means the working folder.
    if sys.flags.no_site:
        # Define the built-ins `exit`, `quit` and `help`, which `-S` leaves out.
        site.setquit()
        site.sethelper()
    elif os.path.isdir(bundled):
        sys.path.append(bundled)
    libraries = os.environ.pop(LIBRARIES, "")
    if libraries:
        os.environ["PYTHONPATH"] = libraries
        # They go after the standard library, and before the first folder such as `site-packages`.
        package_positions = (index for index, path in enumerate(sys.path) if "packages" in path)
        sys.path.insert(next(package_positions, len(sys.path)), libraries)


def shut_down(boxes_folder: str) -> NoReturn:
    """Stops all sandboxes and exits the spawner. Sandboxes with namespaces need no signal, because
    they die with the spawner."""
    if boxes_folder:
        for pid in descendants(os.getpid()):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        with contextlib.suppress(ChildProcessError):
            os.waitpid(-1, 0)  # This waits for all children, because SIGCHLD is ignored.
        libc.signal(SIGCHLD, SIG_DFL)
        remove(boxes_folder)
    os._exit(0)
