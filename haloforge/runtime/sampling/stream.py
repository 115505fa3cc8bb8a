"""The sampling loop: it has each request generated and judged, and collects the verdicts."""

import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from threading import Event

from ray.exceptions import RayError

from haloforge.errors import raise_if_stopped
from haloforge.rollout.engine import Prompt
from haloforge.store.shards import Judged
from haloforge.system.ray_errors import cause_of
from haloforge.verify.workers.queue import Job, Played, VerifierQueue

POLL_S = 0.1
"""How long results gather before they are collected. Each poll looks at all calls in flight."""


@dataclass
class Request(Job):
    """A sample on its way to its verdict. Its row gains the completion once that is generated."""

    prompt: Prompt | None = None
    generator: "Generator | None" = None
    """None if the sample already has its completion."""


class Generator(ABC):
    """Prepares requests for the verifiers, by giving each a completion or an episode to play.

    It takes new requests until `window` of them are waiting or in flight.
    """

    def __init__(self, window: int) -> None:
        self.waiting: deque[Request] = deque()
        self.window = window

    @property
    def num_in_flight(self) -> int:
        return 0

    @property
    def is_exhausted(self) -> bool:
        """Whether no further request may begin, because a budget is used up."""
        return False

    @property
    def num_requests(self) -> int:
        return len(self.waiting) + self.num_in_flight

    @abstractmethod
    def advance(self, timeout_s: float) -> list[Request]:
        """Begins waiting requests, and returns those that are ready within `timeout_s` seconds."""

    def episode_ended(self, request: Request, played: Played) -> None:
        """Is called for each episode that this generator began."""
        return


class SampleStream:
    """The requests that are being generated or judged. Each completion goes to a verifier as soon
    as it is finished. `title` names the stage in messages."""

    def __init__(self, verifiers: VerifierQueue[Request], title: str) -> None:
        self._verifiers = verifiers
        self._title = title
        self._generators: set[Generator] = set()

    @property
    def num_requests(self) -> int:
        return self._verifiers.num_jobs + sum(each.num_requests for each in self._generators)

    def submit(self, request: Request) -> None:
        if request.generator is None:
            self._verifiers.waiting.append(request)
        else:
            self._generators.add(request.generator)
            request.generator.waiting.append(request)

    def advance(self) -> list[Judged]:
        """Moves all requests on, and returns the samples that were judged since the last call. It
        waits for about `POLL_S` seconds at most."""
        if not self.num_requests:
            time.sleep(POLL_S)
        try:
            for generator in self._generators:
                if generator.is_exhausted:
                    generator.waiting.clear()
                self._verifiers.waiting += generator.advance(POLL_S)
            has_waited = any(generator.num_in_flight for generator in self._generators)
            finished = self._verifiers.advance(0 if has_waited else POLL_S)
        except RayError as error:
            raise cause_of(error, self._title) from error
        for request, (_, played) in finished:
            if played and request.generator:
                request.sample |= played.fields
                request.generator.episode_ended(request, played)
        return [Judged(request.sample, verdict) for request, (verdict, _) in finished if verdict]

    def run(self, requests: Iterable[Request], stop: Event | None = None) -> Iterator[list[Judged]]:
        """Submits `requests` no faster than they are judged, and yields the result of each
        `advance` until all are done. Raises StoppedError soon after `stop` is set."""
        unsent = iter(requests)
        while True:
            raise_if_stopped(stop)
            while self._has_room() and (request := next(unsent, None)):
                self.submit(request)
            if not self.num_requests:
                return
            yield self.advance()

    def _has_room(self) -> bool:
        return self._verifiers.has_room and all(
            each.num_requests < each.window and not each.is_exhausted for each in self._generators
        )
