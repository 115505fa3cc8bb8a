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

    def about(self, place: str) -> str:
        """Returns the message for a reader who already knows that it concerns `place`."""
        return self.without_place if place == self.place else str(self)


class InputError(HaloforgeError):
    """The input or the settings are invalid. The message says where, and what was expected."""

    exit_code = 2


class ChangedDataError(InputError):
    """A folder holds a run that began with other problems or conversations."""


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


class ProblemFaultError(InfraError):
    """A problem's tests, or the program that checks its outputs, are faulty. The reason continues
    the words "the problem's". `verdict_cause` becomes the verdict's `cause`."""

    lead = ""

    def __init__(self, reason: str, *, advice: str = "", verdict_cause: str | None = None) -> None:
        super().__init__(reason, advice=advice)
        self.verdict_cause = verdict_cause

    def __str__(self) -> str:
        return f"the problem's {self.lead}{self.without_place}"


class UnrunnableTestsError(ProblemFaultError):
    """A problem's tests need something that no judge provides."""

    lead = "tests cannot be run: "


class FailingReferenceError(ProblemFaultError):
    lead = "reference fails its tests: "


class MissingToolError(InfraError):
    """A program that the sandboxes need cannot be started."""


def first_line(error: BaseException) -> str:
    """Returns the first line of an error's message, or its class name if the message is empty."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0]
