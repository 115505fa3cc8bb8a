"""Errors by who can fix them. A bad sample is none: it is data, with an outcome in its verdict."""

from threading import Event

UNPARSED = (SyntaxError, ValueError, RecursionError, MemoryError)
"""What `ast.parse` raises for invalid Python; the last two for code that is nested too deeply."""


class HaloforgeError(Exception):
    """Base of all errors that the command line shows as one line, without a traceback."""

    exit_code = 1


class InputError(HaloforgeError):
    """Input or settings are wrong; the message says where and what was expected."""

    exit_code = 2


class ResourceError(HaloforgeError):
    """The machine or cluster is not enough for a run; the message names the setting to change."""

    exit_code = 3


class TrainerMemoryError(ResourceError):
    """A trainer ran out of memory."""


class InfraError(HaloforgeError):
    """An infrastructure failure (dead actor, missing compiler, full disk): never a sample's."""

    exit_code = 4


class AllSolvedError(HaloforgeError):
    """Every sample of a run passed, so its rewards had nothing to teach."""


class StoppedError(HaloforgeError):
    """Work in another thread was asked to stop."""


def raise_if_stopped(stop: Event | None) -> None:
    if stop is not None and stop.is_set():
        raise StoppedError("sampling was stopped")


AT_FAULT = "the problem's "
CONSTANT_RESULT = (
    f"{AT_FAULT}reference query returns the same on every variation of its database, so a "
    "constant would pass"
)


class ProblemFaultError(InfraError):
    """A problem's own tests or checker are at fault. Its message begins with AT_FAULT."""


def unrunnable(reason: str) -> str:
    """The message for tests that need what no judge offers."""
    return f"{AT_FAULT}tests cannot be run: {reason}"


def first_line(error: BaseException) -> str:
    """The first line of an error's message, or its class name."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0]
