"""Defines a `Finding`, the result of one check or of one step of a `doctor --run` test."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum

from haloforge.errors import HaloforgeError, InfraError, first_line


class Status(StrEnum):
    """The severity of a finding. A warning costs speed or a feature, and a fault prevents runs."""

    OK = "ok"
    WARNING = "warning"
    FAULT = "fault"


@dataclass(frozen=True)
class Finding:
    """The result of one check."""

    name: str
    status: Status
    found: str
    """A description of what the check found."""
    advice: str | None = None
    """How to fix the problem, in one or more lines. Each command is on a separate line."""


Check = Callable[[], Finding]


def run_check_safely(name: str, check: Check) -> Finding:
    """Runs `check` and returns its finding. If the check raises an error, it returns a fault."""
    try:
        return check()
    except Exception as error:  # Catch any error, so that the other checks still run.
        return fault(name, f"could not be checked: {reason(error)}")


def reason(error: Exception) -> str:
    """Returns an error's first line, prefixed with its class unless it is a HaloforgeError."""
    line = first_line(error)
    return line if isinstance(error, HaloforgeError) else f"{type(error).__name__}: {line}"


def ok(name: str, found: str) -> Finding:
    return Finding(name, Status.OK, found)


def warning(name: str, found: str, advice: str | None = None) -> Finding:
    return Finding(name, Status.WARNING, found, advice)


def fault(name: str, found: str, advice: str | None = None) -> Finding:
    return Finding(name, Status.FAULT, found, advice)


class Steps:
    """Collects a finding for each step of a `doctor --run` test, until a step fails.

    `part` is the test's name, such as `train`, which prefixes the name of each finding. If `tell`
    is true, each finding is also printed to standard error at once.
    """

    def __init__(self, part: str, tell: bool = True) -> None:
        self.findings: list[Finding] = []
        self._part = part
        self._tell = tell

    @contextmanager
    def step(self, name: str) -> Iterator[list[str]]:
        """Runs the block as a timed step, and records its finding.

        The block adds its observations to the yielded list. If it raises an error, the step is a
        fault and StepFailedError is raised. That ends the test, because later steps depend on this
        one.
        """
        notes: list[str] = []
        start = time.perf_counter()
        try:
            yield notes
        except Exception as error:  # Any error becomes the result of the step.
            self._add(fault, name, start, [*notes, reason(error)])
            raise StepFailedError from error
        self._add(ok, name, start, notes)

    def _add(
        self, status: Callable[[str, str], Finding], name: str, start: float, notes: list[str]
    ) -> None:
        found = f"{time.perf_counter() - start:.1f} s; {'; '.join(notes)}".rstrip("; ")
        self.findings.append(status(f"{self._part}: {name}", found))
        if self._tell:
            print(f"{self._part}: {name}: {found}", file=sys.stderr, flush=True)


class StepFailedError(Exception):
    """A step of a `doctor --run` test failed. The step's finding has the reason."""


def require(holds: bool, otherwise: str) -> None:
    """Fails the current step with the message `otherwise` if the condition `holds` is false."""
    if not holds:
        raise InfraError(otherwise)
