"""Spreads episodes over verifiers and engines. Each advances by itself, and is committed whole."""

from collections import Counter, deque
from collections.abc import Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from typing import Any

import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError

from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.playing import Agent, Job, Played, play_and_judge
from haloforge.episodes.tokens import Frame, Template
from haloforge.errors import InfraError, InputError
from haloforge.rollout.budget import Budget
from haloforge.rollout.custom import find_environment
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import Done, Requests
from haloforge.runtime.committing import Committer, SampleStore
from haloforge.runtime.judging import ProcessDiedError, cause_of, counted
from haloforge.runtime.session import Session
from haloforge.runtime.verifiers import RayVerifiers
from haloforge.schema.sample import EndReason
from haloforge.verify.settings import VerifySettings
from haloforge.verify.workers.pool import NoVerifierError, VerifierDispatch
from haloforge.verify.workers.problems import SharedProblems

MAX_FAILURES = 8
"""If this many episodes fail before any is played, the environment is broken."""


def episode_setup(session: Session, sampling: Sampling, system: str | None) -> EpisodeSetup:
    assert sampling.episodes is not None
    custom = find_environment(session.settings.rollout.environment)
    return EpisodeSetup(sampling.episodes, system, custom)


def episode_verifiers(
    session: Session, verify: VerifySettings, episodes: int
) -> AbstractContextManager[list[ActorHandle]]:
    """`RayVerifiers.for_episodes` as a function."""
    return RayVerifiers(session, verify).for_episodes(episodes)


@dataclass
class EpisodePass:
    """Plays the `requests` that are not `done`. None begins once the `budget` is used up."""

    store: SampleStore
    requests: Requests
    done: Done
    pool: EnginePool
    sampling: Sampling
    budget: Budget
    _load: Counter[int] = field(default_factory=Counter)
    """The number of episodes on each engine."""

    def commit(self, committer: Committer) -> Iterator[None]:
        """Yields after each episode. Raises ProcessDiedError if no verifier is left."""
        session, title = self.store.session, self.store.title
        left, failures = len(self.requests) - self.done.count, 0
        try:
            with episode_verifiers(session, self.store.verify, left) as actors:
                worked = counted(session, replace(session.fleet, min_actors=len(actors)))
                for sample, verdict, work, _ in self._played(actors):
                    self.done.add(sample["problem_id"], sample["index"])
                    committer.add(sample, verdict)
                    worked(work)
                    failures += sample["end_reason"] == EndReason.INFRA_ERROR
                    if failures == self.done.count == min(MAX_FAILURES, left):
                        raise InfraError(
                            f"{title}: no episode can be played: {verdict['diagnostics']}"
                        )
                    yield
        except NoVerifierError:
            raise ProcessDiedError(f"{title} stopped: no verifier is left") from None
        except RayError as error:
            raise cause_of(error, title) from error

    def _played(self, actors: list[ActorHandle]) -> Iterator[Played]:
        agent, numbers = self._agent(), self.done.left(len(self.requests))
        needed = {name: self.store.problems[name] for name in self.requests.problems(numbers)}
        shared, waiting = ray.put(agent), deque(numbers.tolist())

        def send(actor: ActorHandle, job: Job, *use: Any) -> Any:
            job.attempts += 1
            return actor.call.remote(play_and_judge, *use, shared, job)

        each = self.store.session.settings.rollout.episodes_per_verifier
        dispatch = VerifierDispatch[Job](actors, ray.put(SharedProblems(needed)), send, each)
        last: Job | None = None
        self._load.clear()
        while self._load.total() or (waiting and not self.budget.used_up):
            while waiting and self._load.total() < each * len(actors) and not self.budget.used_up:
                dispatch.waiting.append(last := self._job(waiting.popleft(), agent, last))
                self._load[last.engine] += 1
            for played in dispatch.advance():
                self._load[played.engine] -= 1
                self.budget.tokens -= played.sample["num_tokens"]
                yield played

    def _job(self, number: int, agent: Agent, last: Job | None) -> Job:
        """The episodes of a problem share an engine, which then computes their prompt once."""
        sample, seed = self.requests.sample(number), self.requests.seeded_prompt(number).seed
        if last and last.sample["problem_id"] == sample["problem_id"]:
            return Job(sample, last.opening, last.engine, seed)
        turns = agent.setup.opening(self.store.problems[sample["problem_id"]])
        opening = Frame.of_prompt(self.store.session.tokenizer(agent.policy.base), turns)
        return Job(
            sample, opening, min(range(len(agent.engines)), key=self._load.__getitem__), seed
        )

    def _agent(self) -> Agent:
        session, policy = self.store.session, self.pool.policy
        try:
            template = Template.of(session.tokenizer(policy.base))
        except ValueError as error:
            raise InputError(
                f"rollout.max_turns: {policy.name} takes no second turn: {error}"
            ) from None
        return Agent(
            engines=self.pool.engines,
            policy=policy,
            sampling=self.sampling,
            template=template,
            restart_timeout_s=self.pool.start_timeout_s,
            setup=episode_setup(
                session, self.sampling, policy.system_prompt(session.settings.system)
            ),
        )
