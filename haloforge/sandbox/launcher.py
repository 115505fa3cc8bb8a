"""Starts a spawner process, requests sandboxes from it, and stops it.

The spawner is a small Python process that forks once for each sandbox, so that the large verifier
process never has to fork. haloforge is not installed there, so the source of the spawner's modules
is sent on its standard input. Requests and replies go through a Unix socket. A pidfd is a Linux
file descriptor that refers to a process, and unlike a PID cannot come to mean another one.
"""

import contextlib
import inspect
import os
import shutil
import signal
import socket
import subprocess
import weakref
from collections.abc import Mapping, Sequence
from types import ModuleType

from haloforge.errors import InfraError, MissingToolError
from haloforge.sandbox import (
    box_files,
    first_process,
    guards,
    interpreter,
    program_process,
    spawner,
)
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import sealed_file, send_signal

TIMEOUT_S = 30.0  # The spawner must answer a request, or exit, within this many seconds.
_MAX_REPLY_BYTES = 4096
# These modules make up the spawner. Each is listed after the modules that it imports.
_SPAWNER_MODULES = (guards, box_files, interpreter, program_process, first_process, spawner)
MAIN_SCRIPT = """
import sys, types
for name, source in {sources!r}:
    sys.modules[name] = types.ModuleType(name)
    exec(compile(source, "<stdin>", "exec"), vars(sys.modules[name]))
exit_codes = []
record_exit = sys.modules[{interpreter!r}].record_exit
try:
    exec(*sys.modules[{spawner!r}].main(exit_codes))
except BaseException as error:
    record_exit(exit_codes, error)
    raise
record_exit(exit_codes, None)
"""
"""The spawner's main script, which has three steps:

1. The loop creates the spawner's modules from their sources.
2. `spawner.main` serves requests, and forks for each. It returns only in a fork that is to run a
   Python program. Its result is that program's code and global variables.
3. `exec` runs the program, and `record_exit` stores its exit status for an exit handler. This
   happens at the top level, so that the interpreter shuts down in the usual way afterwards.
"""


def script(module: ModuleType, *arguments: str) -> tuple[str, ...]:
    """Returns the command that runs the function `main` of a module that the spawner has
    preloaded."""
    return (*PYTHON, "-m", module.__name__, *arguments)


class Launcher:
    """A handle to a running spawner process. Only one thread may use it at a time.

    `command` is the prefix of the spawner's command line, such as a call of bubblewrap. `python`
    overrides its interpreter, and `options` are the interpreter's options. Without Linux
    namespaces, sandboxes are created in `folder`, which is deleted when the spawner stops. The
    `preloaded` modules can be run in sandboxes with `script`. Raises InfraError if the spawner does
    not start.
    """

    def __init__(
        self,
        command: Sequence[str],
        environment: Mapping[str, str],
        folder: str = "",
        python: str = "",
        options: Sequence[str] = PYTHON[1:],
        preloaded: Sequence[ModuleType] = (),
    ) -> None:
        self._channel, spawner_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._channel.settimeout(TIMEOUT_S)
        main_script = _main_script(preloaded)
        # "-" makes Python read its script from standard input. The rest are the script's arguments.
        argv = [*command, python or PYTHON[0], *options, "-", str(spawner_end.fileno()), folder]
        self.alive = True
        """Whether the spawner can still start sandboxes. It becomes False when the spawner is found
        dead."""
        with contextlib.ExitStack() as undo_on_failure:
            undo_on_failure.callback(shutil.rmtree, folder, ignore_errors=True)
            undo_on_failure.enter_context(self._channel)
            with spawner_end, os.fdopen(sealed_file("spawner", main_script.encode())) as source:
                try:
                    # Without `preexec_fn`, Popen uses vfork, which is cheap even in a large
                    # process.
                    self._process = subprocess.Popen(
                        argv,
                        stdin=source,
                        stdout=subprocess.DEVNULL,
                        stderr=subprocess.PIPE,
                        pass_fds=[spawner_end.fileno()],
                        env=environment,
                        cwd="/",
                        start_new_session=True,
                    )
                except OSError as error:
                    raise MissingToolError(
                        f"cannot start {command[0]}, which sandboxes need: {error}; run "
                        "`halo-forge doctor` to see what is missing"
                    ) from error
            undo_on_failure.enter_context(self._process)
            undo_on_failure.callback(self._process.kill)
            pidfd = self._receive_pidfd()  # Once it is ready, the spawner sends its own pidfd.
            undo_on_failure.pop_all()
        # The spawner is also stopped if this object is garbage-collected, or this process exits.
        self.close = weakref.finalize(
            self, _stop_spawner, os.getpid(), self._channel, self._process, pidfd, folder
        )
        """Calling this stops the spawner and all of its sandboxes."""

    def launch(self, max_tasks: int, fds: Sequence[int], max_output: int = 0) -> int:
        """Starts a sandbox, and returns a pidfd of its first process.

        `fds` are the descriptors of the request file, of a pipe for the exit status, and of the
        files that the request refers to. `max_tasks` limits the number of processes and threads.
        `max_output` is the maximum number of bytes to return from the program's output file, or 0
        if its output is a pipe. Raises InfraError if the sandbox does not start.
        """
        try:
            socket.send_fds(self._channel, [b"%d %d" % (max_tasks, max_output)], fds)
        except OSError:
            # The spawner has died, but its last error message may still be readable.
            self.alive = False
        return self._receive_pidfd()

    def _receive_pidfd(self) -> int:
        """Returns the pidfd in the spawner's reply. Raises InfraError if it sends an error instead,
        or has died."""
        try:
            text, fds, *_ = socket.recv_fds(
                self._channel, _MAX_REPLY_BYTES, maxfds=1, flags=socket.MSG_CMSG_CLOEXEC
            )
        except OSError as error:
            self.alive = False
            raise InfraError(
                f"the sandbox failed: the process that starts sandboxes did not answer ({error}); "
                "check whether the machine is overloaded or out of memory"
            ) from error
        if fds:
            return fds[0]
        if not text:  # An empty message means that the spawner has closed the socket.
            self.alive = False
            try:
                stderr = self._process.communicate(timeout=TIMEOUT_S)[1].strip()
                text = (
                    stderr.splitlines()[-1] if stderr else b"the process that starts sandboxes died"
                )
            except subprocess.TimeoutExpired:
                text = b"the process that starts sandboxes closed its connection"
        raise InfraError(
            f"the sandbox failed: {text.decode(errors='replace')}; this is a fault of the machine "
            "and not of the program, so run `halo-forge doctor`"
        )


def _main_script(preloaded: Sequence[ModuleType]) -> str:
    """Returns the spawner's main script, with the sources of all its modules filled in."""
    modules = (*preloaded, *_SPAWNER_MODULES)
    return MAIN_SCRIPT.format(
        sources=[(module.__name__, inspect.getsource(module)) for module in modules],
        interpreter=interpreter.__name__,
        spawner=spawner.__name__,
    )


def _stop_spawner(
    owner: int, channel: socket.socket, process: "subprocess.Popen[bytes]", pidfd: int, folder: str
) -> None:
    """Stops the spawner and deletes its folder. `owner` is the PID that started the spawner."""
    channel.close()  # The spawner exits when its socket closes.
    if os.getpid() != owner:  # A fork of the verifier must not stop its parent's spawner.
        return
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(TIMEOUT_S)
    send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)
    with process:
        pass  # Leaving this block waits for the process and closes its pipe.
    # The spawner may have been killed before it could delete the folder.
    shutil.rmtree(folder, ignore_errors=True)
