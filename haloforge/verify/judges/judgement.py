"""The result that every judge returns, and functions that describe how a run ended."""

import math
import re
import signal
from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import NamedTuple

from haloforge.errors import ProblemFaultError
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome

# Matches the messages of compilers and linkers that could not get memory or start a process.
MACHINE_FAILED = re.compile(
    rb"(?i)killed signal|terminated with signal|terminated program|temporarily unavailable"
    rb"|cannot allocate|out of memory|memory exhausted|allocation failure"
)
# Matches the line of standard error that says why a program crashed.
_CRASH = re.compile(
    r"panic: |fatal error: "  # Go
    r"|Exception in thread "  # Java
    r"|thread '.*'(?: \(\d+\))? panicked at "  # Rust
    r"|(?:\w+\.)*\w*(?:Error|Exception)\b"  # Node and Python, as in `TypeError: ...`
    r"|lua[\w.]*: "  # Lua
    r"|\w+\.rb:\d+:in "  # Ruby
    r"|Unhandled exception\. "  # .NET
)


@dataclass(frozen=True)
class Judgement:
    """The result of judging a program, from which the verifier makes a verdict by adding ids and
    the reward. Times are in milliseconds."""

    outcome: Outcome
    compiled: bool = False
    warnings: bool = False
    ran: bool = False
    """Whether the program ran without crashing, even if its results were wrong."""
    tests_passed: int = 0
    tests_total: int = 0
    diagnostics: str = ""
    compile_ms: float = 0.0
    run_ms: float = 0.0
    is_repeatable: bool = True
    """Whether judging again would give the same result, so that it can be cached. It is false if a
    run came close to its time limit or the machine failed."""
    reward: float | None = None
    """The reward that a custom verifier gives. If it is None, the reward follows from the
    outcome."""
    result_hash: str | None = None
    """A digest of the rows that the model's SQL query returned, for majority voting. It is "" if
    the rows exceed the output limit, and None if there is no query result."""
    patch: str | None = None
    """The unified diff of a completion's edits, if the problem asks for changes to a project."""
    failed_test: str | None = None
    """The number or the name of the test whose failure `diagnostics` shows. It is None if the
    failure has another cause, such as a crash of the test runner or a module that does not load."""
    test_result: str | None = None
    cause: str | None = None
    failure_if_sound: str = ""
    """For a `problem_error`, the program's diagnostics if the problem turns out to be sound."""

    def blaming(self, error: ProblemFaultError) -> "Judgement":
        """Returns this judgement as a `problem_error`. Its other fields are kept, because the
        program counts as wrong unless the problem fails in this way without it too."""
        return replace(
            self,
            outcome=Outcome.PROBLEM_ERROR,
            diagnostics=str(error),
            cause=error.verdict_cause,
            failure_if_sound=error.without_place,
        )


class FailedTest(NamedTuple):
    """The first failure of one kind among a problem's numbered tests."""

    line: str
    number: int | None = None
    result: str | None = None


def with_failures(built: Judgement, failures: Mapping[Outcome, FailedTest]) -> Judgement:
    """Returns the judgement of a program that compiled with `built` and then had these failures. A
    crash or a timeout is more informative than a wrong answer, so it decides the outcome."""
    ordered = sorted(failures.items(), key=lambda item: item[0] is Outcome.WRONG_ANSWER)
    outcome, first = next(iter(ordered), (Outcome.PASSED, FailedTest("")))
    lines = [*(failure.line for _, failure in ordered), *built.diagnostics.splitlines()]
    return replace(
        built,
        outcome=outcome,
        diagnostics="\n".join(lines),
        failed_test=str(first.number) if first.number else None,
        test_result=first.result,
    )


def is_repeatable_run(result: RunResult, wall_s: float = math.inf) -> bool:
    """Returns whether running the program again would give the same result. A run that took at
    least half of `wall_s` might time out next time, so it does not count as repeatable."""
    # A kill for too much output would happen again, but other kills may depend on the machine.
    killed = result.killed and not result.output_truncated
    killed = killed or result.signal == signal.SIGKILL
    in_time = result.wall_ms < wall_s * 1000 / 2
    return in_time and not killed and not MACHINE_FAILED.search(result.stderr)


def failure(result: RunResult) -> tuple[Outcome, str] | None:
    """Returns the outcome of a failed run and the reason for it, or None if the run succeeded."""
    if result.clean:
        return None
    reason = describe_ending(result)
    if result.timed_out:
        return Outcome.TIMEOUT, reason
    if result.output_truncated:
        return Outcome.OUTPUT_LIMIT, reason
    if result.memory_exceeded and result.exit_code == 0:
        return Outcome.MEMORY_LIMIT, f"took {result.max_rss >> 20} MiB, more than its limit"
    if result.memory_exceeded:
        return Outcome.MEMORY_LIMIT, f"ran out of memory: {reason}"
    if result.disk_full or result.signal == signal.SIGXFSZ:
        return Outcome.OUTPUT_LIMIT, f"wrote too much into files: {reason}"
    return Outcome.RUNTIME_ERROR, reason


def describe_ending(result: RunResult) -> str:
    """Describes how a failed run ended, with the line of standard error that gives the reason."""
    if result.timed_out:
        return f"was stopped after {result.wall_ms / 1000:.1f} s"
    if result.output_truncated:
        return f"printed more than {len(result.stdout) // 1024} KiB"
    if result.killed:
        return "was killed because its processes together exceeded a limit"
    if result.signal is not None:
        name = signal.strsignal(result.signal)
        return f"died of signal {result.signal} ({name}) {_crash_line(result.stderr)}".rstrip()
    return f"ended with status {result.exit_code}: {_crash_line(result.stderr)}".removesuffix(": ")


def _crash_line(stderr: bytes) -> str:
    """Returns the line of standard error that explains a crash, or else the last line."""
    lines = stderr.decode(errors="replace").strip().splitlines()
    last = lines[-1] if lines else ""
    if _CRASH.match(last):  # If Python prints chained exceptions, the last one ended the program.
        return last.strip()
    for line, following in pairwise(lines):
        if _CRASH.match(line):  # Rust prints the reason on the next line.
            return f"{line} {following.strip()}" if line.endswith(":") else line
    return last.strip()
