"""Distributes multi-turn episodes over verifiers and engines.

An episode runs inside a verifier, which asks the model for each reply and runs its tool calls.
Episodes advance independently of each other, and each is committed (written to disk) as one sample
when it has ended. Ray Data is not used.

A request is the order for one sample of a problem, and a pass is one attempt to play all unfinished
requests. An agent is the object through which a verifier gets the model's replies.
`EpisodeScheduler` runs a pass with any agent. `EpisodePass` is its subclass for the run's own vLLM
engines, and uses `EngineEpisodes` to build the agent and the jobs.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property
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
from haloforge.model.tokenizer import ensure_template
from haloforge.rollout.admission import EpisodeAdmission
from haloforge.rollout.budget import Budget
from haloforge.rollout.custom_environment import find_environment
from haloforge.rollout.pool import EnginePool, call
from haloforge.rollout.settings import Sampling
from haloforge.rollout.stage import CompletedRequests, Requests
from haloforge.runtime.sampling.committing import Committer, SampleStore
from haloforge.runtime.sampling.judging import verifier_metrics_callback
from haloforge.runtime.sampling.verifiers import RayVerifiers
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.schema.sample import EndReason
from haloforge.verify.workers.pool import VerifierDispatch
from haloforge.verify.workers.problems import SharedProblems

MAX_FAILURES = 8
"""The job fails if this many episodes end with an infrastructure error before any episode ends
normally, because the environment must then be broken."""


def episode_setup(session: Session, sampling: Sampling, system: str | None) -> EpisodeSetup:
    """Returns what all episodes of a run share: their settings, the `system` prompt, and the user's
    class with custom tools, if there is one."""
    assert sampling.episodes is not None
    custom = find_environment(session.settings.rollout.environment)
    return EpisodeSetup(sampling.episodes, system, custom)


@dataclass
class EpisodeScheduler(ABC):
    """Plays an episode for each of the numbered `requests` that is not yet `done`, and saves it in
    `store`. Each subclass gets the replies from one kind of model."""

    store: SampleStore
    requests: Requests
    done: CompletedRequests
    stop: Event | None = field(default=None, kw_only=True)

    @abstractmethod
    def _agent(self) -> ChatAgent: ...

    @abstractmethod
    def _may_begin(self, num_running: int) -> bool:
        """Returns whether the model can take another episode. Returning false while no episode is
        running ends the pass."""

    def _job(self, number: int) -> EpisodeJob:
        return EpisodeJob(self.requests.sample(number))

    def commit(self, committer: Committer) -> Iterator[None]:
        """Plays and commits the episodes, and yields after each one. Raises ProcessDiedError if no
        verifier is left."""
        session = self.store.session
        title = self.store.title
        num_left = len(self.requests) - self.done.count
        failures = 0
        with RayVerifiers(session, self.store.verify).actors(num_left, title) as actors:
            # This callback reports how busy the verifiers are, from the `work` in each result.
            on_metrics = verifier_metrics_callback(
                session, replace(session.fleet, min_actors=len(actors))
            )
            for result in self._results(actors):
                self.done.add(result.sample["problem_id"], result.sample["index"])
                committer.add(result.sample, result.verdict)
                on_metrics(result.work)
                if result.sample["end_reason"] == EndReason.INFRA_ERROR:
                    failures += 1
                all_have_failed = failures == self.done.count
                if all_have_failed and failures == min(MAX_FAILURES, num_left):
                    reason = result.verdict["diagnostics"]
                    raise InfraError(
                        f"{title}: every episode so far has failed ({reason}); fix that error, and "
                        "repeat the command. If you set rollout.environment, check that class first"
                    )
                yield

    def _results(self, actors: list[ActorHandle]) -> Iterator[EpisodeResult]:
        """Sends the episodes to the verifier `actors` as room becomes free, and yields each
        result."""
        shared_agent = ray.put(self._agent())
        numbers = self.done.left(len(self.requests))
        shared_problems = ray.put(
            SharedProblems(self.store.needed(self.requests.problems(numbers)))
        )

        def send(actor: ActorHandle, job: EpisodeJob, problems: list[Any], stage: str) -> Any:
            job.attempts += 1
            return actor.call.remote(play_and_judge, problems, stage, shared_agent, job)

        per_verifier = self.store.session.settings.rollout.episodes_per_verifier
        # The dispatcher calls `send` for each waiting job as soon as a verifier has room for it.
        dispatch = VerifierDispatch[EpisodeJob](
            actors, shared_problems, send, per_verifier, self.stop
        )
        waiting = deque(numbers.tolist())
        capacity = per_verifier * len(actors)
        while True:
            while waiting and dispatch.num_jobs < capacity and self._may_begin(dispatch.num_jobs):
                dispatch.waiting.append(self._job(waiting.popleft()))
            if not dispatch.num_jobs:
                return
            # An episode gives None instead of a result if a request to an external server failed.
            yield from filter(None, dispatch.advance())


class EngineEpisodes:
    """Prepares episodes for the engines of `pool`. The constructor raises InputError if the model's
    chat template allows no second turn, or if the model's tool calls cannot be parsed.

    `is_partial` means that an episode may continue with newer weights after a training step.
    """

    def __init__(
        self, session: Session, pool: EnginePool, sampling: Sampling, is_partial: bool = False
    ) -> None:
        policy = pool.policy
        self._tokenizer = session.tokenizer(policy.base)
        try:
            template = Template.of(self._tokenizer)
        except ValueError as error:
            raise InputError(
                f"rollout.max_turns is above 1, but haloforge cannot render a second turn with the "
                f"chat template of {policy.name} ({error}); set rollout.max_turns=1, or use "
                "another model"
            ) from None
        # With native tool calls, the engines must parse calls in the model's own format. One engine
        # is asked now, so that a missing parser is reported before any episode begins.
        tool_template = None
        if sampling.episodes and sampling.episodes.tool_protocol == "native":
            tool_template = ensure_template(self._tokenizer)
            parser = pool.engines[0].tool_parser.remote(tool_template)
            call([parser], "an engine could not choose a parser for tool calls")
        # The admission limits each engine's open episodes, so that they fit into its KV cache.
        self.admission = EpisodeAdmission(pool.cache, len(pool.engines))
        self.agent = EngineAgent(
            engines=pool.engines,
            policy=policy,
            sampling=sampling,
            template=template,
            restart_timeout_s=pool.start_timeout_s,
            setup=episode_setup(session, sampling, policy.system_prompt(session.settings.system)),
            is_partial=is_partial,
            tool_template=tool_template,
        )

    def job(self, sample: dict[str, Any], problem: Problem, seed: str | None) -> EpisodeJob:
        """Assigns an episode to an engine, and returns its job. The caller must call
        `admission.release` when the episode has ended."""
        # The opening holds the tokens of the episode's first prompt.
        opening = Frame.of_prompt(self._tokenizer, self.agent.setup.opening(problem))
        return EpisodeJob(sample, opening, self.admission.admit(problem.problem_id), seed)


@dataclass
class EpisodePass(EpisodeScheduler):
    """Plays episodes with replies from the vLLM engines of `pool`. No episode begins once the
    sampling `budget` is used up."""

    pool: EnginePool
    sampling: Sampling
    budget: Budget

    @cached_property
    def _episodes(self) -> EngineEpisodes:
        return EngineEpisodes(self.store.session, self.pool, self.sampling)

    def _agent(self) -> EngineAgent:
        return self._episodes.agent

    def _may_begin(self, num_running: int) -> bool:
        return self._episodes.admission.has_room and not self.budget.used_up

    def _job(self, number: int) -> EpisodeJob:
        sample = self.requests.sample(number)
        problem = self.store.problems[sample["problem_id"]]
        return self._episodes.job(sample, problem, self.requests.seeded_prompt(number).seed)

    def _results(self, actors: list[ActorHandle]) -> Iterator[EpisodeResult]:
        for result in super()._results(actors):
            self._episodes.admission.release(result.engine, result.context_tokens)
            self.budget.tokens -= result.sample["num_tokens"]
            yield result
