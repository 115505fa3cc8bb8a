"""Starts a spawner, requests sandboxes from it, and ends it."""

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

from haloforge.errors import InfraError
from haloforge.sandbox import box_files, guards, interpreter, spawner
from haloforge.sandbox.places import PYTHON
from haloforge.sandbox.process import sealed_file, send_signal

WITHIN_S = 30.0
TEXT = """
import sys, types
for name, text in {texts!r}:
    sys.modules[name] = module = types.ModuleType(name)
    exec(compile(text, "<stdin>", "exec"), vars(module))
codes, note = [], sys.modules[{interpreter!r}].note
try:
    exec(*module.main(codes))
except BaseException as error:
    note(codes, error)
    raise
note(codes, None)
"""
"""The spawner's script: loads its modules and serves. In a sandbox it then runs a Python program,
here at the top level, so that the interpreter ends it as usual."""


def script(module: ModuleType, *arguments: str) -> tuple[str, ...]:
    """The command that runs `main` of a module that the spawner has loaded."""
    return (*PYTHON, "-m", module.__name__, *arguments)


class Launcher:
    """A running spawner, for one thread at a time.

    `command` is a prefix of its command line, and `python` its interpreter, if not the default.
    Without namespaces its sandboxes are in `folder`, which is deleted at its end. It can run the
    `preloaded` modules with `script`. Raises InfraError if it does not start.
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
        self._channel, other = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._channel.settimeout(WITHIN_S)
        modules = (*preloaded, guards, box_files, interpreter, spawner)
        texts = [(module.__name__, inspect.getsource(module)) for module in modules]
        text = TEXT.format(texts=texts, interpreter=interpreter.__name__)
        argv = [*command, python or PYTHON[0], *options, "-", str(other.fileno()), folder]
        self.alive = True
        """False once it has died and starts no more sandboxes."""
        with contextlib.ExitStack() as failed:
            failed.callback(shutil.rmtree, folder, ignore_errors=True)
            failed.enter_context(self._channel)
            with other, os.fdopen(sealed_file("spawner", text.encode())) as source:
                try:
                    # Without preexec_fn this is vfork, which costs nothing in a large process.
                    self._process = subprocess.Popen(
                        argv,
                        stdin=source,
                        stdout=subprocess.DEVNULL,
                        stderr=subprocess.PIPE,
                        pass_fds=[other.fileno()],
                        env=environment,
                        cwd="/",
                        start_new_session=True,
                    )
                except OSError as error:
                    raise InfraError(f"cannot start {command[0]}: {error}") from error
            failed.enter_context(self._process)
            failed.callback(self._process.kill)
            pidfd = self._answer()
            failed.pop_all()
        self.close = weakref.finalize(
            self, _end, os.getpid(), self._channel, self._process, pidfd, folder
        )
        """Ends the spawner and all of its sandboxes."""

    def launch(self, most: int, fds: Sequence[int], printed: int = 0) -> int:
        """Start the sandbox that `fds` request, and return a pidfd of its first process.

        `most` is how many processes and threads it may have, `printed` how many bytes to return of
        what it prints into a file. Raises InfraError if it does not start.
        """
        try:
            socket.send_fds(self._channel, [b"%d %d" % (most, printed)], fds)
        except OSError:
            self.alive = False  # its last message may still arrive
        return self._answer()

    def _answer(self) -> int:
        try:
            text, fds, *_ = socket.recv_fds(self._channel, 4096, 1, socket.MSG_CMSG_CLOEXEC)
        except OSError as error:
            self.alive = False
            raise InfraError(f"the sandbox failed: no answer from the spawner ({error})") from error
        if fds:
            return fds[0]
        if not text:
            self.alive = False
            try:
                stderr = self._process.communicate(timeout=WITHIN_S)[1].strip()
                text = stderr.splitlines()[-1] if stderr else b"the spawner died"
            except subprocess.TimeoutExpired:
                text = b"the spawner hung up"
        raise InfraError(f"the sandbox failed: {text.decode(errors='replace')}")


def _end(
    owner: int, channel: socket.socket, process: "subprocess.Popen[bytes]", pidfd: int, folder: str
) -> None:
    channel.close()
    if os.getpid() != owner:  # this is a fork of the verifier
        return
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(WITHIN_S)
    send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)
    with process:
        pass  # waits, and closes its pipe
    shutil.rmtree(folder, ignore_errors=True)  # the spawner may have had no time to delete it
