"""Lets users judge completions with their own code: a class with one method, or a command.

    from haloforge.verify.custom_verifier import BoxedRunner, Judgement, Outcome, Problem

    class Prints42:
        def judge(self, code: str, problem: Problem, sandbox: BoxedRunner) -> Judgement:
            result = sandbox.run(["/bin/sh", "answer.sh"], {"answer.sh": code.encode()})
            right = result.clean and result.stdout == b"42\\n"
            return Judgement(Outcome.PASSED if right else Outcome.WRONG_ANSWER)

The class is trusted, and runs in a Ray actor. One instance judges all completions, and is
called from several threads at once if a program is slow. Generated code is not trusted, so run it
only through `sandbox`. Only the file that defines the class is sent to the actors. That file can
import installed packages, but not other files in its folder.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from numbers import Real
from typing import NamedTuple, Protocol

from haloforge.errors import HaloforgeError, InfraError
from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.process import RunResult
from haloforge.schema import UNSCORED, Outcome, Problem
from haloforge.verify.custom_sources import FILE, VerifierSource
from haloforge.verify.extraction.likeness import guess_language
from haloforge.verify.judges.judgement import Judgement, failure, is_repeatable_run
from haloforge.verify.limits import compile_limits, run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import AUTO, select

__all__ = ["BoxedRunner", "Judgement", "Outcome", "OwnVerifier", "Problem", "RunResult"]

# The outcomes that the exit statuses of a command verifier stand for.
STATUSES: dict[int | None, Outcome] = {1: Outcome.WRONG_ANSWER, 2: Outcome.COMPILE_ERROR}
# Verdicts store rewards as 32-bit floats, so a much larger reward would be rounded or overflow.
MAX_REWARD = 1e6
NOT_RUN = (126, 127)  # A shell exits with these statuses if it cannot run a command.
# The outcomes that imply that the program compiled.
COMPILED = {Outcome.COMPILED, Outcome.COMPILED_WITH_WARNINGS, Outcome.WRONG_ANSWER, Outcome.PASSED}


class OwnVerifier(Protocol):
    """The interface that a user's verifier class must implement."""

    def judge(self, code: str, problem: Problem, sandbox: "BoxedRunner") -> Judgement:
        """Judges the `code` that was extracted from a completion. If this method raises an
        exception on both of two attempts, the outcome is `infra_error`."""
        ...


class BoxedRunner:
    """Runs the commands that judge one completion, each in a new sandbox, and adds up their
    times."""

    def __init__(self, sandbox: Sandbox, settings: VerifySettings, problem: Problem) -> None:
        self.settings = settings
        self.compile_ms = self.run_ms = 0.0
        self.is_repeatable = True
        """Whether all runs so far would end the same way again, so the result can be cached."""
        self._sandbox = sandbox
        self._problem = problem

    def run(
        self,
        argv: Sequence[str],
        files: Mapping[str, bytes] | None = None,
        stdin: bytes = b"",
        wall_s: float | None = None,
        memory_mb: int | None = None,
        processes: bool = False,
    ) -> RunResult:
        """Runs `argv` in a new sandbox whose folder contains `files`.

        `wall_s` and `memory_mb` override the limits of the problem and of the settings. The memory
        limit applies to all processes together. If `processes` is true, the command may start other
        processes.
        """
        requested = {"wall_s": wall_s, "memory_mb": memory_mb}
        overrides = {name: value for name, value in requested.items() if value}
        limits = run_limits(self.settings, self._problem.limits.model_copy(update=overrides))
        limits = replace(limits, single_process=not processes)
        result = self._sandboxed(argv, files or {}, stdin, limits)
        self.run_ms += result.wall_ms
        return result

    def compile(self, argv: Sequence[str], files: Mapping[str, bytes]) -> RunResult:
        """Runs a compiler within the time and memory limits for a compilation. The command
        must print the compiled program to standard output."""
        result = self._sandboxed(argv, files, b"", compile_limits(self.settings))
        self.compile_ms += result.wall_ms
        return result

    def _sandboxed(
        self, argv: Sequence[str], files: Mapping[str, bytes], stdin: bytes, limits: BoxLimits
    ) -> RunResult:
        result = self._sandbox.run(argv, files, stdin, limits)
        self.is_repeatable = self.is_repeatable and is_repeatable_run(result, limits.wall_s)
        return result


class CommandRun(NamedTuple):
    result: RunResult
    output: str
    """The standard error, followed by the standard output."""
    file_name: str


def run_command(
    source: VerifierSource, code: str, problem: Problem, sandbox: BoxedRunner
) -> CommandRun:
    """Runs a user's command on `code`. Raises InfraError if the command cannot be started."""
    # The code is saved under its language's usual file name, such as `main.c`. That name
    # replaces the placeholder FILE, which is `{file}`, in the command.
    toolchain = select(AUTO, problem.language, guess_language(code))
    name = toolchain.source if toolchain else "answer.txt"
    argv = [word.replace(FILE, name) for word in source.argv]
    files = {**source.files, name: code.encode(errors="replace")}
    settings = sandbox.settings
    run_wall_s = problem.limits.wall_s or settings.run_wall_s
    run_memory_mb = problem.limits.memory_mb or settings.run_memory_mb
    result = sandbox.run(
        argv,
        files,
        wall_s=settings.compile_wall_s + run_wall_s,
        memory_mb=max(settings.compile_memory_mb, run_memory_mb),
        processes=True,
    )
    output = (result.stderr + result.stdout).decode(errors="replace")
    if result.exit_code in NOT_RUN:
        raise InfraError(
            f"the command could not be run: {output.strip() or argv[0]}; check {source.label}"
        )
    return CommandRun(result, output, name)


class CommandVerifier:
    """A verifier that runs a command and takes the outcome from its exit status.

    Status 0 means `passed`, 1 means `wrong_answer` and 2 means `compile_error`. Statuses 126 and
    127 are infrastructure errors. Any other status or a signal is a runtime error, unless the
    command reached a limit of the sandbox.

    The command may start processes, and gets enough time and memory for a compilation and a run. It
    must not run the generated program, which could overwrite the command's files and so choose its
    verdict. To run the program, write a verifier class instead.
    """

    def __init__(self, source: VerifierSource) -> None:
        self._source = source

    def judge(self, code: str, problem: Problem, sandbox: BoxedRunner) -> Judgement:
        result, output, _ = run_command(self._source, code, problem, sandbox)
        outcome, _ = failure(result) or (Outcome.PASSED, "")
        if outcome is Outcome.RUNTIME_ERROR:
            outcome = STATUSES.get(result.exit_code, outcome)
        return Judgement(outcome, diagnostics=output)


class LoadedVerifier:
    """Wraps a user's verifier, and checks and completes the judgements that it returns.

    `source` is either a command (`argv`) or the code of a class, and its `name` is recorded in
    verdicts. The constructor raises InputError if the verifier cannot be loaded.
    """

    def __init__(self, source: VerifierSource) -> None:
        self.name = source.name
        self._label = source.label
        self._verifier: OwnVerifier
        if source.argv:
            self._verifier = CommandVerifier(source)
        else:
            verifier_class = source.load()
            self._verifier = verifier_class()

    def judge(
        self, code: str, problem: Problem, sandbox: Sandbox, settings: VerifySettings
    ) -> Judgement:
        """Returns the custom verifier's judgement, with the time spent in its sandboxes. Raises
        InfraError if the verifier fails or returns an invalid result."""
        runner = BoxedRunner(sandbox, settings, problem)
        try:
            judgement = self._verifier.judge(code, problem, runner)
        except HaloforgeError:
            raise
        except Exception as error:  # The verifier is at fault here, not the program.
            raise InfraError(
                f"verifier {self._label}: its method `judge` raised {type(error).__name__}: {error}"
            ) from error
        if not isinstance(judgement, Judgement) or judgement.outcome not in set(Outcome):
            reason = f"judge() returned {judgement!r}, not a Judgement"
            raise InfraError(
                f"verifier {self._label}: {reason}; import Judgement and Outcome from "
                "haloforge.verify.custom_verifier, and return a value such as "
                "Judgement(Outcome.PASSED)"
            )
        outcome = Outcome(judgement.outcome)
        reward = judgement.reward
        if reward is not None and not (isinstance(reward, Real) and abs(reward) <= MAX_REWARD):
            reason = f"expected a reward between -{MAX_REWARD:g} and {MAX_REWARD:g}, not {reward!r}"
            raise InfraError(f"verifier {self._label}: {reason}")
        return replace(
            judgement,
            outcome=outcome,
            # An outcome such as `passed` implies that the program compiled. With other outcomes,
            # the verifier's own claim is kept.
            compiled=judgement.compiled or outcome in COMPILED,
            warnings=judgement.warnings or outcome is Outcome.COMPILED_WITH_WARNINGS,
            ran=judgement.ran or outcome is Outcome.PASSED,
            compile_ms=runner.compile_ms,
            run_ms=runner.run_ms,
            is_repeatable=judgement.is_repeatable and runner.is_repeatable,
            # The UNSCORED outcomes are not the completion's fault, so they get no reward.
            reward=None if reward is None or outcome in UNSCORED else float(reward),
        )
