"""Keeps a compiler running in a sandbox, for languages whose compiler is slow to start.

A request on its standard input is a length and a source file. The reply has an exit status and two
lengths, followed by the built program and the diagnostics. All numbers are big-endian with 32 bits.
"""

import socket
import struct
import time
from contextlib import ExitStack
from dataclasses import replace

from haloforge.errors import InfraError
from haloforge.languages.language import Shortcut
from haloforge.sandbox.base import BaseSandbox
from haloforge.sandbox.box import Box
from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.process import STDERR_CAP, RunResult

_REPLY_HEAD = struct.Struct(">III")
_LIFETIME_S = 24 * 3600
_MAX_FAILURES_IN_A_ROW = 3


class CompileServer:
    """Starts with its first program, and again after it has failed. It is not thread-safe."""

    def __init__(self, shortcut: Shortcut, executable: str) -> None:
        self._shortcut = shortcut
        self._executable = executable
        self._connection: socket.socket | None = None
        self._box: Box | None = None
        self._closing = ExitStack()
        self._failures = 0

    def compile(self, source: bytes, sandbox: BaseSandbox, limits: BoxLimits) -> RunResult | None:
        """Returns what a build command would give, or None if the server fails or exceeds a limit.
        The usual command then finds out whether the program is to blame."""
        if self._failures == _MAX_FAILURES_IN_A_ROW:
            return None
        began = time.monotonic()
        try:
            connection = self._connection or self._start(sandbox, limits)
            connection.settimeout(limits.cpu_s)
            connection.sendall(struct.pack(">I", len(source)) + source)
            status, *sizes = _REPLY_HEAD.unpack(_receive(connection, _REPLY_HEAD.size))
            if sum(sizes) > limits.output_kb * 1024:
                raise EOFError
            program, diagnostics = (_receive(connection, size) for size in sizes)
        except (OSError, EOFError, InfraError):
            self.close()
            self._failures += 1
            return None
        self._failures = 0
        return RunResult(
            exit_code=status,
            signal=None,
            timed_out=False,
            output_truncated=False,
            stdout=program,
            stderr=diagnostics[:STDERR_CAP],
            wall_ms=(time.monotonic() - began) * 1000,
        )

    def _start(self, sandbox: BaseSandbox, limits: BoxLimits) -> socket.socket:
        assert self._shortcut.server
        name, text = self._shortcut.server
        ours, theirs = socket.socketpair()
        # Starting the first sandbox calls `close`, which must not find this socket yet.
        with theirs, ExitStack() as opened:
            opened.enter_context(ours)
            self._box = sandbox.start(
                self._shortcut.compile,
                {name: text.encode()},
                b"",
                replace(limits, wall_s=_LIFETIME_S, cpu_s=_LIFETIME_S),
                self._executable,
                streams=dict.fromkeys((0, 1), theirs.fileno()),
            )
            opened.enter_context(self._box)
            self._closing = opened.pop_all()
        self._connection = ours
        return ours

    def close(self) -> None:
        self._connection = None
        self._closing.close()


def _receive(connection: socket.socket, size: int) -> bytes:
    received = bytearray()
    while len(received) < size:
        if not (part := connection.recv(size - len(received))):
            raise EOFError
        received += part
    return bytes(received)
