"""The error classes, grouped by who can fix the error, and their exit codes.

A wrong completion is not an error. It is data, and its verdict records the outcome.
"""

from threading import Event

UNPARSED = (SyntaxError, ValueError, RecursionError, MemoryError)
"""The errors that `ast.parse` raises for invalid Python.

It raises RecursionError or MemoryError for code that is nested too deeply.
"""


class HaloforgeError(Exception):
    """The base class of errors that the command line shows as one line, without a traceback. That
    line is `place: reason; advice`, where the place is a file's line or a setting, for example."""

    exit_code = 1

    def __init__(self, reason: str = "", *, place: str = "", advice: str = "") -> None:
        super().__init__(reason)
        self.reason = reason
        self.place = place
        self.advice = advice

    def __str__(self) -> str:
        return f"{self.place}: {self.without_place}" if self.place else self.without_place

    @property
    def without_place(self) -> str:
        return f"{self.reason}; {self.advice}" if self.advice else self.reason


class InputError(HaloforgeError):
    """The input or the settings are invalid. The message says where, and what was expected."""

    exit_code = 2


class ResourceError(HaloforgeError):
    """The machine or cluster lacks what a run needs. The message names the setting to change."""

    exit_code = 3


class TrainerMemoryError(ResourceError):
    """A trainer ran out of memory."""


class InfraError(HaloforgeError):
    """The infrastructure failed, such as by a dead actor, a missing compiler or a full disk.

    A sample is never to blame for this error.
    """

    exit_code = 4


class ProcessDiedError(InfraError):
    """A node or one of Ray's processes died. Committed samples are not lost."""


class AllSolvedError(HaloforgeError):
    """Every sample of a run passed, so the rewards gave no learning signal."""


class StoppedError(HaloforgeError):
    """Work in another thread was asked to stop."""


def raise_if_stopped(stop: Event | None) -> None:
    if stop is not None and stop.is_set():
        raise StoppedError(
            "background sampling was cancelled because the run is stopping; an earlier message "
            "says why"
        )


# A message with this prefix blames a problem's tests or reference solution, and not the completion.
AT_FAULT = "the problem's "
# The message for a SQL problem that cannot be judged. Queries are also run on variations (altered
# copies) of the database, so that a hard-coded answer fails. Callers compare messages with this.
CONSTANT_RESULT = (
    f"{AT_FAULT}reference query returns the same on every variation of its database, so a "
    "constant would pass"
)


class ProblemFaultError(InfraError):
    """A problem's tests, or the program that checks its outputs, are faulty. The message begins
    with `AT_FAULT`."""


def unrunnable(reason: str) -> str:
    """Returns the error message for tests that need something that no judge provides."""
    return f"{AT_FAULT}tests cannot be run: {reason}"


def first_line(error: BaseException) -> str:
    """Returns the first line of an error's message, or its class name if the message is empty."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0]
