"""The interface through which samples reach the verifiers, whether those are actors or threads."""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple, TypeVar

from haloforge.schema import Problem
from haloforge.verify.verifier import Verifier

Row = dict[str, Any]


class Played(NamedTuple):
    """An episode that has ended."""

    fields: Row
    """The fields that the episode adds to its sample."""
    context_tokens: int = 0
    """The number of tokens in the conversation, up to the end of the last reply."""
    failure: str = ""
    """Why there is nothing to judge, if the environment failed in every attempt."""


@dataclass
class Job:
    """A sample that needs a verdict."""

    sample: Row
    problem: Problem | None = None
    """None if the sample has its problem as JSON."""
    play: Callable[[Verifier, Problem, int], Played | None] | None = None
    """Plays the sample's episode inside the verifier. It also gets the number of the attempt, and
    returns None if a request to the model failed."""
    attempts: int = 0
    """How often the job has been sent to a verifier."""

    @property
    def row(self) -> Row:
        """The sample in the form that `Verifier.verify` takes."""
        return self.sample | {"problem": self.problem} if self.problem else self.sample


class Result(NamedTuple):
    verdict: Row | None
    """None if an episode ended because a request to the model failed."""
    played: Played | None = None


class Work(NamedTuple):
    """The totals of a verifier's process since it started."""

    actor: str
    process: int
    busy_s: float
    cache_hits: int


JobType = TypeVar("JobType", bound=Job)


class VerifierQueue(ABC, Generic[JobType]):
    """Hands jobs to verifiers, and collects their results. Callers append jobs to `waiting`."""

    def __init__(self) -> None:
        self.waiting: deque[JobType] = deque()

    @property
    @abstractmethod
    def num_jobs(self) -> int:
        """The number of jobs that wait or run."""

    @property
    @abstractmethod
    def has_room(self) -> bool:
        """Whether the verifiers could run out of work unless more jobs are added."""

    @abstractmethod
    def advance(self, timeout_s: float) -> list[tuple[JobType, Result]]:
        """Starts waiting jobs, and returns those that have finished within `timeout_s` seconds."""
