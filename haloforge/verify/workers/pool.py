"""Runs verifiers as plain Ray actors, outside Ray Data.

The actors of Ray Data end with each pass, and starting one takes as long as judging the samples of
a short cycle. Plain actors persist from pass to pass. They also judge the samples that do not flow
through Ray Data, such as multi-turn episodes.

`VerifierPool` starts the actors, each a `PersistentVerifierActor`, and returns them as `Verifiers`.
`VerifierDispatch` distributes the jobs of one pass among them. `stage` is the unique id of a pass.
"""

import threading
import time
import uuid
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any, Generic, TypeVar

import pyarrow as pa
import ray
from ray.actor import ActorHandle
from ray.exceptions import ActorUnschedulableError, ObjectLostError, OutOfMemoryError, RayActorError

from haloforge.errors import raise_if_stopped
from haloforge.schema.sample_blocks import split_block
from haloforge.system.placement import Fleet
from haloforge.system.ray_internals import actor_id, state
from haloforge.verify.custom_sources import VerifierSource
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers.stage import IN_FLIGHT, VerifierActor, verifier_name

PATIENCE_S = 60.0
"""How many seconds a pass waits while no verifier is running on any node."""
_SAMPLES_PER_VERIFIER = 8
"""Another verifier would hardly help if it got fewer than this many of a cycle's samples."""
_Job = TypeVar("_Job")
VERIFIER_DIED = (RayActorError, OutOfMemoryError, ActorUnschedulableError, ObjectLostError)


class NoVerifierError(Exception):
    """No verifier is running, because nodes were lost. A new pool may fit on the remaining
    nodes."""


@dataclass(frozen=True)
class Verifiers:
    """A list of verifier actors with the same settings. Ray restarts an actor that has died."""

    actors: list[ActorHandle]

    def part(self, index: int, count: int) -> "Verifiers":
        """Returns part number `index` of `count` equal parts. If there are fewer actors than parts,
        the parts share actors."""
        # The actors are dealt out in turn, so a part gets every `count`-th actor.
        first = index % len(self.actors)
        return replace(self, actors=self.actors[first::count])

    def judged(
        self,
        blocks: Iterable[pa.Table],
        problems: "ray.ObjectRef[Any]",
        stop: threading.Event | None = None,
    ) -> Iterator[pa.Table]:
        """Judges blocks of samples, and yields blocks with their verdicts. Raises NoVerifierError,
        or Ray's error if a verifier raises an exception."""
        dispatch = VerifierDispatch[pa.Table](self.actors, problems, _judge_group, IN_FLIGHT, stop)
        for block in blocks:
            dispatch.waiting += split_block(block, len(self.actors))
            yield from dispatch.advance(timeout_s=0)
            # Read the next block only when this one is sent, so engines wait for slow verifiers.
            while dispatch.waiting:
                yield from dispatch.advance()
        while dispatch.num_jobs:
            yield from dispatch.advance()


def _judge_group(actor: ActorHandle, *arguments: Any) -> Any:
    return actor.judge.remote(*arguments)


class VerifierDispatch(Generic[_Job]):
    """A queue that sends each job to the least busy verifier.

    Each verifier has at most `in_flight` jobs at once. If a verifier dies, the others take over its
    jobs, and it gets no new jobs until it has restarted.

    `send` makes the remote call for a job. Its arguments are the actor, the job, a list with the
    reference to the problems, and the id of the pass. If `problems` is None, each job must carry
    its problem, and may then run alongside the jobs of another pass.
    """

    def __init__(
        self,
        actors: list[ActorHandle],
        problems: "ray.ObjectRef[Any] | None",
        send: Callable[..., Any],
        in_flight: int,
        stop: threading.Event | None = None,
    ) -> None:
        self._stop = stop
        self.waiting: deque[_Job] = deque()
        """The jobs that have not been sent yet. Callers add their jobs here."""
        self.sent: dict[ray.ObjectRef, tuple[int, _Job]] = {}
        """The verifier's index and the job for each unfinished remote call."""
        self._send_job = send
        self._max_in_flight = in_flight
        self._actors = actors
        self._stage = uuid.uuid4().hex
        # Ray would fetch a bare reference for every call, but leaves one inside a list alone.
        self._problems = [] if problems is None else [problems]
        self._in_flight: dict[int, int] = {}
        """The number of jobs in each running verifier, by its index."""
        # Each key is a remote call that returns once a verifier has started.
        # The value is that verifier's index.
        self._starting = {self._start(index): index for index in range(len(actors))}
        self._up_at = time.monotonic()  # The last time at which some verifier was running.

    @property
    def num_jobs(self) -> int:
        """The number of jobs that have not finished."""
        return len(self.waiting) + len(self.sent)

    def _start(self, index: int) -> "ray.ObjectRef[Any]":
        """Calls `PersistentVerifierActor.use`, which prepares a verifier for this pass."""
        # Unlimited retries make this call wait until the actor has restarted.
        use = self._actors[index].use.options(max_task_retries=-1)
        started: ray.ObjectRef[Any] = use.remote(self._problems, self._stage)
        return started

    def advance(self, timeout_s: float = 1.0) -> Iterator[Any]:
        """Sends as many waiting jobs as the verifiers have room for, and yields the results of
        finished jobs. Waits at most `timeout_s` seconds for a result."""
        raise_if_stopped(self._stop)
        self._send()
        awaited = [*self.sent, *self._starting]
        # Wait for one call to finish, and then collect all that have finished.
        ray.wait(awaited, timeout=timeout_s)
        finished, _ = ray.wait(awaited, num_returns=len(awaited), timeout=0)
        for call in finished:
            if call in self._starting:
                ray.get(call)
                started_index = self._starting.pop(call)
                self._in_flight[started_index] = 0
                continue
            index, job = self.sent.pop(call)
            try:
                judged = ray.get(call)
            except VERIFIER_DIED:
                # All jobs of a dead verifier fail, and are queued again. The first failure also
                # moves the verifier from the running ones to the starting ones.
                self.waiting.appendleft(job)
                if index in self._in_flight:
                    del self._in_flight[index]
                    self._starting[self._start(index)] = index
                continue
            if self._in_flight.get(index):
                self._in_flight[index] -= 1
            yield judged
        self._send()

    def _send(self) -> None:
        if self._in_flight:
            self._up_at = time.monotonic()
        while self.waiting and self._in_flight:
            index = min(self._in_flight, key=self._in_flight.__getitem__)
            if self._in_flight[index] >= self._max_in_flight:
                return
            self._in_flight[index] += 1
            job = self.waiting.popleft()
            call = self._send_job(self._actors[index], job, self._problems, self._stage)
            self.sent[call] = (index, job)
        if time.monotonic() - self._up_at > PATIENCE_S and not any(map(_is_alive, self._actors)):
            raise NoVerifierError


def _is_alive(actor: ActorHandle) -> bool:
    return bool(state.actors(actor_id(actor))["State"] == "ALIVE")


class VerifierPool:
    """A pool that starts verifiers when they are first needed, and keeps them until `stop` is
    called."""

    def __init__(self, settings: VerifySettings, samples: int, episodes: int = 0) -> None:
        """`samples` is the number of samples in a cycle, which sets the size of the pool.
        `episodes` is the number of episodes that each verifier runs at once."""
        # An actor needs a thread for each of its IN_FLIGHT blocks of samples, and for each episode.
        self._threads = IN_FLIGHT + episodes
        self.settings = settings
        self._samples = samples
        self._actors: list[ActorHandle] = []
        self._fleet: Fleet | None = None

    def verifiers(self, fleet: Fleet, custom_source: VerifierSource | None) -> Verifiers:
        """Returns the running verifiers. New verifiers are started on the first call, and whenever
        `fleet` differs because the nodes have changed.

        `fleet` gives the smallest and largest number of actors, and the resources of each.
        `custom_source` is the user's own verifier, if there is one.
        """
        count = max(fleet.min_actors, min(fleet.max_actors, self._samples // _SAMPLES_PER_VERIFIER))
        fleet = replace(fleet, min_actors=count)
        if fleet != self._fleet:
            self.stop()
            actor = ray.remote(
                num_cpus=fleet.cpus_per_actor,
                max_restarts=-1,
                max_concurrency=self._threads,
                scheduling_strategy="SPREAD",
                **fleet.steering,  # This may restrict the actors to certain nodes.
            )(PersistentVerifierActor)
            self._actors = [
                actor.options(**verifier_name(number)).remote(self.settings, custom_source)
                for number in range(count)
            ]
            self._fleet = fleet
        return Verifiers(self._actors)

    def stop(self) -> None:
        for actor in self._actors:
            ray.kill(actor)
        self._actors = []
        self._fleet = None


class PersistentVerifierActor:
    """A wrapper that lets one `VerifierActor` serve pass after pass. Each call names its pass,
    because a restarted actor has lost that state."""

    def __init__(self, settings: VerifySettings, custom_source: VerifierSource | None) -> None:
        self._settings = settings
        self._custom_source = custom_source
        self._actor: VerifierActor | None = None
        self._stage = ""
        self._lock = threading.Lock()

    def __repr__(self) -> str:
        return "Verifier(judging samples and episodes)"

    def use(self, problems: "list[ray.ObjectRef[Any]]", stage: str) -> None:
        """Prepares the actor for the pass with the id `stage`. The reference to the problems is
        wrapped in a list, so that Ray does not fetch them for every call."""
        with self._lock:
            if self._actor is None:
                self._actor = VerifierActor(
                    self._settings, problems[0] if problems else {}, self._custom_source, stage
                )
            elif problems and stage != self._stage:
                self._actor.begin(problems[0], stage)
            if problems:
                self._stage = stage

    def judge(self, block: pa.Table, problems: "list[ray.ObjectRef[Any]]", stage: str) -> pa.Table:
        self.use(problems, stage)
        assert self._actor is not None
        return self._actor(block)

    def call(
        self,
        function: Callable[..., Any],
        problems: "list[ray.ObjectRef[Any]]",
        stage: str,
        *arguments: Any,
    ) -> Any:
        """Calls `function` with the `VerifierActor` and the `arguments`."""
        self.use(problems, stage)
        return function(self._actor, *arguments)
