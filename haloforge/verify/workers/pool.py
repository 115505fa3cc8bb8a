"""Starts and releases the verifiers of a run."""

import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from typing import Any, Protocol

import ray
from ray.actor import ActorHandle

from haloforge.schema import Problem
from haloforge.system.placement import Fleet
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.actor import IN_FLIGHT, Assignment, VerifierActor
from haloforge.verify.workers.actor_queue import ActorQueue
from haloforge.verify.workers.local import LocalPool, ThreadQueue
from haloforge.verify.workers.queue import VerifierQueue, Work

_SAMPLES_PER_VERIFIER = 8
"""Another verifier would hardly help if it got fewer than this many samples."""


class WorkObserver(Protocol):
    def verifiers(self, number: int) -> None: ...

    def verifier_worked(self, work: Work) -> None: ...


class Verifiers:
    """A run's verifier actors. They start when a stage first needs them, and serve all later stages
    until they are released, because a start takes as long as the verdicts of a short cycle.

    `fleet` returns the limits on their number, and the resources of each, for the current nodes. An
    actor plays at most `max_episodes` at once.
    """

    def __init__(self, fleet: Callable[[], Fleet], max_episodes: int, observer: WorkObserver):
        self._fleet = fleet
        self._max_episodes = max_episodes
        self._observer = observer
        self._actors: list[ActorHandle] = []
        self._started_with: Fleet | None = None
        self._num_samples = 0

    @property
    def actors(self) -> list[ActorHandle]:
        """The actors, which are started again if they were released."""
        return self._actors or self.start(self._num_samples)

    def start(self, num_samples: int) -> list[ActorHandle]:
        """Makes sure that enough actors for so many samples are running, and returns them. All are
        replaced if the nodes have changed. Raises ResourceError if no node may verify."""
        fleet = self._fleet()
        if fleet != self._started_with:
            self.release()
        self._started_with = fleet
        self._num_samples = num_samples
        count = max(fleet.min_actors, min(fleet.max_actors, num_samples // _SAMPLES_PER_VERIFIER))
        numbers = range(len(self._actors), count)
        if numbers:
            self._actors = [*self._actors, *(self._new_actor(each, fleet) for each in numbers)]
        self._observer.verifiers(len(self._actors))
        return self._actors

    def _new_actor(self, number: int, fleet: Fleet) -> ActorHandle:
        options: dict[str, Any] = {
            "name": f"verifier-{number}",
            # A released verifier of the same name may still be shutting down.
            "namespace": uuid.uuid4().hex,
            "num_cpus": fleet.cpus_per_actor,
            "max_restarts": -1,
            "max_concurrency": IN_FLIGHT + self._max_episodes,
            "scheduling_strategy": "SPREAD",
        }
        actor: ActorHandle = (
            ray.remote(VerifierActor).options(**options, **fleet.node_resources).remote()
        )
        return actor

    def release(self) -> None:
        """Ends the actors, with their programs and workspaces, and frees their CPUs."""
        for actor in self._actors:
            ray.kill(actor)
        self._actors = []

    replace = release

    @contextmanager
    def releasing_on_error(self) -> Iterator[None]:
        """Keeps the actors from working on after an error has ended their stage."""
        try:
            yield
        except BaseException:
            self.release()
            raise

    @contextmanager
    def queue(
        self, settings: VerifySettings, problems: Iterable[Problem], num_samples: int
    ) -> Iterator[VerifierQueue[Any]]:
        """Provides a queue for so many samples of `problems`."""
        with self.releasing_on_error():
            yield self.open_queue(settings, problems, num_samples)

    def open_queue(
        self,
        settings: VerifySettings,
        problems: Iterable[Problem],
        num_samples: int,
        episodes: int = 0,
    ) -> ActorQueue[Any]:
        """Returns a queue that may be used for as long as the run lasts. If the samples are
        episodes, each verifier plays up to `episodes` at once."""
        self.start(num_samples)
        in_flight = episodes or IN_FLIGHT
        on_work = self._observer.verifier_worked
        return ActorQueue(self, new_assignment(settings), examples(problems), on_work, in_flight)


class LocalVerifiers(Verifiers):
    """The verifiers of a run without Ray, which are threads of this process."""

    @contextmanager
    def queue(
        self, settings: VerifySettings, problems: Iterable[Problem], num_samples: int
    ) -> Iterator[VerifierQueue[Any]]:
        verifier = Verifier(settings, {each.problem_id: each for each in examples(problems)})
        self._observer.verifiers(1)
        with closing(LocalPool(verifier, self._fleet().max_actors)) as pool:
            yield ThreadQueue(pool, self._observer.verifier_worked)


def new_assignment(settings: VerifySettings) -> Assignment:
    return Assignment(settings, settings.custom_source(), stage=uuid.uuid4().hex)


def examples(problems: Iterable[Problem]) -> list[Problem]:
    """Returns few of the problems, which together need the same toolchains as all of them."""
    kinds: dict[tuple[str, str | None], Problem] = {}
    for problem in problems:
        kinds.setdefault((problem.judge, problem.language), problem)
    return [*kinds.values()]
