"""What mining learns about a project, in any language."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple


class Reason(StrEnum):
    """Why a function becomes no problem."""

    NO_TEST = "no test"
    FLAKY = "flaky"
    TOO_SLOW = "too slow"
    TOO_LONG = "too long"
    WEAK_TESTS = "weak tests"
    COPIED = "body is elsewhere too"


class Piece(NamedTuple):
    """A part of a prompt's context. Lower ranks get room first; rank 0 always does."""

    text: str
    rank: float


@dataclass(frozen=True)
class Candidate:
    """A function that begins in `line` of the file `path`. `head` has its signature and docstring,
    and `context` makes the pieces that may be shown with it, in the order in which they are."""

    path: str
    name: str
    line: int
    head: str
    body: str
    context: Callable[[], Sequence[Piece]]

    @property
    def problem_id(self) -> str:
        return f"{self.path}::{self.name}"


class Trace(NamedTuple):
    """A test's run. `reached` has path and line of each function that it called, and the source
    code of a constant that the function returned, if any."""

    test: str
    status: str
    message: str = ""
    seconds: float = 0.0
    reached: Sequence[tuple[str, int, str | None]] = ()
