"""Finds the cause of an error that Ray raises."""

from collections.abc import Iterator

from ray.exceptions import (
    NodeDiedError,
    ObjectLostError,
    OutOfMemoryError,
    RayTaskError,
    WorkerCrashedError,
)

from haloforge.errors import HaloforgeError, InfraError, ProcessDiedError

HOW_TO_RESUME = "repeat the command to resume from the saved samples"
_DEATHS = (WorkerCrashedError, ObjectLostError, NodeDiedError, OutOfMemoryError)


def cause_of(error: BaseException, title: str) -> HaloforgeError:
    """Returns the HaloforgeError inside a Ray error, or else an InfraError that says why the stage
    `title` stopped."""
    for cause in _chain_of_causes(error):
        if isinstance(cause, HaloforgeError):
            return cause
        if isinstance(cause, _DEATHS):
            died = f"a process died ({type(cause).__name__})"
            return ProcessDiedError(f"{title} stopped: {died}", advice=HOW_TO_RESUME)
    last_line = str(error).strip().splitlines()[-1]
    return InfraError(f"{title} stopped: {last_line}", advice=HOW_TO_RESUME)


def _chain_of_causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yields `error`, then its cause, and so on. A RayTaskError is skipped, because it is an
    instance of its cause's class but has a whole traceback as its text."""
    while error is not None:
        if isinstance(error, RayTaskError) and error.cause is not None:
            error = error.cause
        else:
            yield error
            error = error.__cause__
