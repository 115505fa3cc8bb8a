"""Builds a program once, and runs it on its tests.

Most programs run for a few milliseconds, and optimising them takes far longer. So an unoptimised
build comes first where there is one, and is replaced as soon as that could change a result.
"""

import os
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from types import MappingProxyType

from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.process import RunResult, sealed_file
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges.compilation import Compilation, compile_answer
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain, without_shortcut

UNOPTIMISED_S = 0.1
"""The CPU time that all runs of an unoptimised build may take, which is about what optimising
costs."""
_PANIC = 101  # The exit status of a Rust program that panics.


class Build(ExitStack):
    """A program's compilation, for the length of a `with` block. The arguments are those of
    `compile_answer`."""

    def __init__(
        self,
        answer: Extracted,
        toolchain: Toolchain,
        sandbox: Sandbox,
        settings: VerifySettings,
        solution: str | None = None,
    ) -> None:
        super().__init__()
        self._toolchain = toolchain
        self._sandbox = sandbox
        self._compile = partial(
            compile_answer, answer, sandbox=sandbox, settings=settings, solution=solution
        )
        self._seconds_left = UNOPTIMISED_S
        self._use(self._compile(toolchain))

    def _use(self, compilation: Compilation) -> None:
        self.compilation = compilation
        # The sandboxes of all tests share one read-only copy of the program.
        self._program = sealed_file(self._toolchain.program, compilation.program or b"")
        self.callback(os.close, self._program)

    def run(
        self,
        command: Sequence[str],
        limits: BoxLimits,
        stdin: bytes = b"",
        files: Mapping[str, bytes] = MappingProxyType({}),
        into_file: bool = False,
    ) -> RunResult:
        """Runs the program, which must have compiled, in a new sandbox."""

        def run(limits: BoxLimits) -> RunResult:
            all_files: dict[str, bytes | int] = {self._toolchain.program: self._program, **files}
            executable = self._toolchain.executable
            return self._sandbox.run(command, all_files, stdin, limits, executable, into_file)

        if not self.compilation.is_optimised and self._seconds_left > 0:
            result = run(replace(limits, cpu_s=min(limits.cpu_s, self._seconds_left)))
            self._seconds_left -= result.cpu_ms / 1000
            # Optimisation can save stack and memory too.
            if result.clean or (result.exit_code == _PANIC and not result.memory_exceeded):
                return result
        if not self.compilation.is_optimised:
            self._optimise()
        return run(limits)

    def _optimise(self) -> None:
        first = self.compilation
        optimised = self._compile(without_shortcut(self._toolchain))
        # If optimising exceeds the compiler's limits, the first build gets the full time to run.
        usable = optimised if optimised.program else first
        self._use(replace(usable, wall_ms=first.wall_ms + optimised.wall_ms, is_optimised=True))
