"""Spreads jobs over verifier actors, and sends them again if an actor dies."""

import time
from collections.abc import Callable, Sequence
from math import ceil
from typing import Any, Protocol

import ray
from ray.actor import ActorHandle
from ray.exceptions import ActorUnschedulableError, ObjectLostError, OutOfMemoryError, RayActorError

from haloforge.errors import InfraError
from haloforge.schema import Problem
from haloforge.store.reader import PER_TOKEN
from haloforge.system.ray_internals import actor_id, state
from haloforge.verify.workers.actor import IN_FLIGHT, Assignment, Batch
from haloforge.verify.workers.queue import Job, JobType, Result, VerifierQueue, Work

PATIENCE_S = 60.0
"""How long a queue waits while no verifier is running on any node, before it asks for new ones."""
_MAX_EMPTY_POOLS = 3
_BACKLOG = 1000
# Fast samples share a call, since each call has a cost. Slow ones do not, so that they spread
# evenly over the verifiers.
_BATCH_S = 0.1
_MAX_BATCH = 32
_DIED = (RayActorError, OutOfMemoryError, ActorUnschedulableError, ObjectLostError)


class Actors(Protocol):
    """The verifiers behind a queue."""

    @property
    def actors(self) -> list[ActorHandle]:
        """The current actors. It is another list whenever they have changed."""

    def replace(self) -> None:
        """Is called if none of the actors is running. New ones may fit on the remaining nodes."""


class ActorQueue(VerifierQueue[JobType]):
    """Sends each job to the least busy verifier, which has at most `in_flight` calls at once.

    If a verifier dies, the others take over its jobs. Before it gets any, a new or restarted
    verifier checks that its node can judge the `examples`.
    """

    def __init__(
        self,
        pool: Actors,
        assignment: Assignment,
        examples: Sequence[Problem],
        on_work: Callable[[Work], None],
        in_flight: int = IN_FLIGHT,
    ) -> None:
        super().__init__()
        self._max_calls = in_flight
        self._restarted_episodes = 0
        self._pool = pool
        self._assignment = assignment
        self._examples = ray.put([*examples])
        self._on_work = on_work
        self._actors: list[ActorHandle] = []
        self._preparing: dict[ray.ObjectRef[Any], ActorHandle] = {}
        self._calls_of_ready: dict[ActorHandle, int] = {}
        self._sent: dict[ray.ObjectRef[Any], tuple[ActorHandle, list[JobType]]] = {}
        self._num_sent = 0
        self._seconds_per_sample = _BATCH_S
        self._alive_at = time.monotonic()
        self._empty_pools = 0
        self._follow_pool()

    @property
    def num_jobs(self) -> int:
        return len(self.waiting) + self._num_sent

    @property
    def has_room(self) -> bool:
        return len(self.waiting) < max(_BACKLOG, self.capacity)

    @property
    def capacity(self) -> int:
        """The number of episodes that can run at once."""
        return self._max_calls * len(self._actors)

    def take_restarted_episodes(self) -> int:
        """Returns how many episodes began again since the last call, because their verifiers were
        released."""
        count, self._restarted_episodes = self._restarted_episodes, 0
        return count

    def advance(self, timeout_s: float) -> list[tuple[JobType, Result]]:
        """Raises Ray's error if a verifier raises one, and InfraError if none can be started."""
        self._follow_pool()
        self._send()
        awaited = [*self._sent, *self._preparing]
        ended, _ = ray.wait(awaited, num_returns=len(awaited), timeout=timeout_s)
        finished = []
        for call in ended:
            if call in self._preparing:
                ray.get(call)
                self._calls_of_ready[self._preparing.pop(call)] = 0
            else:
                finished += self._collect(call)
        self._send()
        self._require_actors()
        return finished

    def _follow_pool(self) -> None:
        """Prepares the pool's new actors, and takes back the jobs of those that it has released."""
        actors = self._pool.actors
        if actors is self._actors:
            return
        released = {*self._actors} - {*actors}
        for call in [call for call, (actor, _) in self._sent.items() if actor in released]:
            for job in self._take_back(call):
                job.attempts -= 1  # The job is not to blame.
                self._restarted_episodes += job.play is not None
        self._preparing = {call: of for call, of in self._preparing.items() if of not in released}
        for actor in released:
            self._calls_of_ready.pop(actor, None)
        known = {*self._actors}
        for actor in actors:
            if actor not in known:
                self._prepare(actor)
        self._actors = actors
        self._alive_at = time.monotonic()

    def _prepare(self, actor: ActorHandle) -> None:
        # Unlimited retries make this call wait until the actor has restarted.
        prepare = actor.prepare.options(max_task_retries=-1)
        self._preparing[prepare.remote(self._assignment, self._examples)] = actor

    def _send(self) -> None:
        calls = self._calls_of_ready
        if not (self.waiting and calls):
            return
        fast_enough = int(_BATCH_S / max(self._seconds_per_sample, _BATCH_S / _MAX_BATCH))
        size = min(fast_enough, ceil(len(self.waiting) / len(self._actors)))
        while self.waiting:
            actor = min(calls, key=calls.__getitem__)
            if calls[actor] >= self._max_calls:
                return
            jobs = [self.waiting.popleft()]
            while len(jobs) < size and self.waiting and not (jobs[0].play or self.waiting[0].play):
                jobs.append(self.waiting.popleft())
            for job in jobs:
                job.attempts += 1
            calls[actor] += 1
            self._num_sent += len(jobs)
            self._sent[actor.verify.remote(self._assignment, [*map(_slim, jobs)])] = actor, jobs

    def _collect(self, call: "ray.ObjectRef[Any]") -> list[tuple[JobType, Result]]:
        actor, jobs = self._sent[call]
        try:
            batch: Batch = ray.get(call)
        except _DIED:
            self._take_back(call)
            # All calls of a dead verifier fail, and the first makes the queue wait for its restart.
            if self._calls_of_ready.pop(actor, None) is not None:
                self._prepare(actor)
            return []
        del self._sent[call]
        self._num_sent -= len(jobs)
        if self._calls_of_ready.get(actor):
            self._calls_of_ready[actor] -= 1
        self._seconds_per_sample += (batch.seconds / len(jobs) - self._seconds_per_sample) / 8
        self._empty_pools = 0
        self._on_work(batch.work)
        return [*zip(jobs, batch.results, strict=True)]

    def _take_back(self, call: "ray.ObjectRef[Any]") -> list[JobType]:
        _, jobs = self._sent.pop(call)
        self._num_sent -= len(jobs)
        self.waiting.extendleft(reversed(jobs))
        return jobs

    def _require_actors(self) -> None:
        """Has the pool replace its actors if none has been running for `PATIENCE_S` seconds."""
        if not self._calls_of_ready and time.monotonic() - self._alive_at < PATIENCE_S:
            return
        self._alive_at = time.monotonic()
        if self._calls_of_ready or any(map(_is_alive, self._actors)):
            return
        self._empty_pools += 1
        if self._empty_pools == _MAX_EMPTY_POOLS:
            raise InfraError(
                "no node has room for a verifier",
                advice="free some CPUs or add a node, and repeat the command to resume",
            )
        self._pool.replace()


def _slim(job: Job) -> Job:
    """Returns the part of a job that a verifier needs."""
    sample = {name: value for name, value in job.sample.items() if name not in PER_TOKEN}
    return Job(sample, job.problem, job.play, job.attempts)


def _is_alive(actor: ActorHandle) -> bool:
    return bool(state.actors(actor_id(actor)).get("State") == "ALIVE")
