"""Spreads episodes over verifiers and engines. Each advances by itself, and is committed whole."""

from abc import ABC, abstractmethod
from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from threading import Event
from typing import Any

import ray
from ray.actor import ActorHandle

from haloforge.episodes.chat import ChatAgent, EpisodeJob
from haloforge.episodes.engine_chat import EngineAgent
from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.playing import EpisodeResult, play_and_judge
from haloforge.episodes.tokens import Frame, Template
from haloforge.errors import InfraError, InputError
from haloforge.rollout.budget import Budget
from haloforge.rollout.custom import find_environment
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import Done, Requests
from haloforge.runtime.committing import Committer, SampleStore
from haloforge.runtime.judging import counted
from haloforge.runtime.session import Session
from haloforge.runtime.verifiers import RayVerifiers
from haloforge.schema.sample import EndReason
from haloforge.verify.workers.pool import VerifierDispatch
from haloforge.verify.workers.problems import SharedProblems

MAX_FAILURES = 8
"""If this many episodes fail before any is played, the environment is broken."""


def episode_setup(session: Session, sampling: Sampling, system: str | None) -> EpisodeSetup:
    assert sampling.episodes is not None
    custom = find_environment(session.settings.rollout.environment)
    return EpisodeSetup(sampling.episodes, system, custom)


@dataclass
class EpisodeScheduler(ABC):
    """Plays the `requests` that are not `done`. Each subclass has one kind of model."""

    store: SampleStore
    requests: Requests
    done: Done
    stop: Event | None = field(default=None, kw_only=True)

    @abstractmethod
    def _agent(self) -> ChatAgent: ...

    @abstractmethod
    def _may_begin(self, num_running: int) -> bool:
        """Whether the model can take another episode. If none is running, false ends the pass."""

    def _job(self, number: int, setup: EpisodeSetup) -> EpisodeJob:
        return EpisodeJob(self.requests.sample(number))

    def commit(self, committer: Committer) -> Iterator[None]:
        """Yields after each episode. Raises ProcessDiedError if no verifier is left."""
        session = self.store.session
        title = self.store.title
        num_left = len(self.requests) - self.done.count
        failures = 0
        with RayVerifiers(session, self.store.verify).actors(num_left, title) as actors:
            worked = counted(session, replace(session.fleet, min_actors=len(actors)))
            for result in self._results(actors):
                self.done.add(result.sample["problem_id"], result.sample["index"])
                committer.add(result.sample, result.verdict)
                worked(result.work)
                failures += result.sample["end_reason"] == EndReason.INFRA_ERROR
                if failures == self.done.count == min(MAX_FAILURES, num_left):
                    reason = result.verdict["diagnostics"]
                    raise InfraError(f"{title}: no episode can be played: {reason}")
                yield

    def _results(self, actors: list[ActorHandle]) -> Iterator[EpisodeResult]:
        agent = self._agent()
        shared_agent = ray.put(agent)
        numbers = self.done.left(len(self.requests))
        problems = ray.put(SharedProblems(self.store.needed(self.requests.problems(numbers))))

        def send(actor: ActorHandle, job: EpisodeJob, *use: Any) -> Any:
            job.attempts += 1
            return actor.call.remote(play_and_judge, *use, shared_agent, job)

        per_verifier = self.store.session.settings.rollout.episodes_per_verifier
        dispatch = VerifierDispatch[EpisodeJob](actors, problems, send, per_verifier, self.stop)
        waiting = deque(numbers.tolist())
        capacity = per_verifier * len(actors)
        while True:
            while waiting and dispatch.num_jobs < capacity and self._may_begin(dispatch.num_jobs):
                dispatch.waiting.append(self._job(waiting.popleft(), agent.setup))
            if not dispatch.num_jobs:
                return
            yield from filter(None, dispatch.advance())


@dataclass
class EpisodePass(EpisodeScheduler):
    """Episodes on the engines of `pool`. None begins once the `budget` is used up."""

    pool: EnginePool
    sampling: Sampling
    budget: Budget
    _load: Counter[int] = field(default_factory=Counter)
    """The number of episodes on each engine."""
    _last_job: EpisodeJob | None = None

    def _may_begin(self, num_running: int) -> bool:
        return not self.budget.used_up

    def _results(self, actors: list[ActorHandle]) -> Iterator[EpisodeResult]:
        self._load.clear()
        for result in super()._results(actors):
            self._load[result.engine] -= 1
            self.budget.tokens -= result.sample["num_tokens"]
            yield result

    def _job(self, number: int, setup: EpisodeSetup) -> EpisodeJob:
        """The episodes of a problem share an engine, which then computes their prompt once."""
        job = super()._job(number, setup)
        job.seed = self.requests.seeded_prompt(number).seed
        problem_id = job.sample["problem_id"]
        if self._last_job and self._last_job.sample["problem_id"] == problem_id:
            job.opening = self._last_job.opening
            job.engine = self._last_job.engine
        else:
            tokenizer = self.store.session.tokenizer(self.pool.policy.base)
            job.opening = Frame.of_prompt(tokenizer, setup.opening(self.store.problems[problem_id]))
            job.engine = min(range(len(self.pool.engines)), key=self._load.__getitem__)
        self._load[job.engine] += 1
        self._last_job = job
        return job

    def _agent(self) -> EngineAgent:
        session, policy = self.store.session, self.pool.policy
        try:
            template = Template.of(session.tokenizer(policy.base))
        except ValueError as error:
            raise InputError(
                f"rollout.max_turns: {policy.name} takes no second turn: {error}"
            ) from None
        return EngineAgent(
            engines=self.pool.engines,
            policy=policy,
            sampling=self.sampling,
            template=template,
            restart_timeout_s=self.pool.start_timeout_s,
            setup=episode_setup(
                session, self.sampling, policy.system_prompt(session.settings.system)
            ),
        )
