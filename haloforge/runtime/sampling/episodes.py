"""Starts episodes, which run inside the verifiers and ask the model for each reply."""

from abc import abstractmethod
from functools import partial
from typing import Any

from haloforge.episodes.chat import ChatAgent, EpisodeJob
from haloforge.episodes.engine_chat import EngineAgent
from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.playing import play_until_done
from haloforge.episodes.tokens import Frame, Template
from haloforge.errors import InputError
from haloforge.model.tokenizer import ensure_template
from haloforge.rollout.admission import EpisodeAdmission
from haloforge.rollout.budget import Budget
from haloforge.rollout.custom_environment import find_environment
from haloforge.rollout.pool import EnginePool, call
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.stream import Generator, Request
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.verify.workers.actor_queue import ActorQueue
from haloforge.verify.workers.queue import Played


def episode_setup(environment: str | None, sampling: Sampling, system: str | None) -> EpisodeSetup:
    """Returns what all episodes of a run share: their settings, the `system` prompt, and the user's
    class with custom tools, if `environment` names one."""
    assert sampling.episodes is not None
    return EpisodeSetup(sampling.episodes, system, find_environment(environment))


class Episodes(Generator):
    """Begins episodes with `agent` while the model and the `verifiers` have room for them."""

    def __init__(self, agent: ChatAgent, verifiers: ActorQueue[Request]) -> None:
        super().__init__(window=verifiers.capacity)
        self._agent = agent
        self._verifiers = verifiers

    @abstractmethod
    def _model_has_room(self, num_running: int) -> bool: ...

    def _job(self, request: Request) -> EpisodeJob:
        return EpisodeJob(request.sample["sample_id"])

    def advance(self, timeout_s: float) -> list[Request]:
        begun: list[Request] = []
        while self.waiting:
            num_running = self._verifiers.num_jobs + len(begun)
            if num_running >= self._verifiers.capacity or not self._model_has_room(num_running):
                break
            request = self.waiting.popleft()
            request.play = partial(play_until_done, self._agent, self._job(request))
            begun.append(request)
        return begun


class EngineEpisodes(Episodes):
    """Begins episodes on the engines of `pool`, as many as their KV caches hold, until the `budget`
    is used up. With `is_partial`, an episode may continue with newer weights."""

    def __init__(
        self,
        session: Session,
        pool: EnginePool,
        sampling: Sampling,
        verifiers: ActorQueue[Request],
        budget: Budget | None = None,
        is_partial: bool = False,
    ) -> None:
        self._tokenizer = session.tokenizer(pool.policy.base)
        super().__init__(engine_agent(session, pool, sampling, is_partial), verifiers)
        self._admission = EpisodeAdmission(pool.cache, len(pool.engines))
        self._engine_of: dict[str, int] = {}
        self._budget = budget or Budget()

    @property
    def is_exhausted(self) -> bool:
        return self._budget.used_up

    def _model_has_room(self, num_running: int) -> bool:
        return self._admission.has_room

    def _job(self, request: Request) -> EpisodeJob:
        assert request.problem is not None and request.prompt is not None
        name = request.sample["sample_id"]
        engine = self._engine_of[name] = self._admission.admit(request.problem.problem_id)
        frame = opening(self._tokenizer, self._agent, request.problem)
        return EpisodeJob(name, frame, engine, request.prompt.seed)

    def episode_ended(self, request: Request, played: Played) -> None:
        engine = self._engine_of.pop(request.sample["sample_id"])
        self._admission.release(engine, played.context_tokens)
        self._budget.tokens -= request.sample["num_tokens"]


def opening(tokenizer: Any, agent: ChatAgent, problem: Problem) -> Frame:
    """Returns the text that the chat template writes around an episode's first prompt."""
    return Frame.of_prompt(tokenizer, agent.setup.opening(problem))


def engine_agent(
    session: Session, pool: EnginePool, sampling: Sampling, is_partial: bool = False
) -> EngineAgent:
    """Returns the agent that gets its replies from `pool`. Raises InputError if the model's chat
    template allows no second turn, or if the model's tool calls cannot be parsed."""
    policy = pool.policy
    settings = session.settings
    tokenizer = session.tokenizer(policy.base)
    try:
        template = Template.of(tokenizer)
    except ValueError as error:
        raise InputError(
            f"rollout.max_turns is above 1, but haloforge cannot render a second turn with the "
            f"chat template of {policy.name} ({error}); set rollout.max_turns=1, or use "
            "another model"
        ) from None
    # With native tool calls, the engines must parse calls in the model's own format. One engine is
    # asked now, so that a missing parser is reported before any episode begins.
    tool_template = None
    if sampling.episodes and sampling.episodes.tool_protocol == "native":
        tool_template = ensure_template(tokenizer)
        parser = pool.engines[0].tool_parser.remote(tool_template)
        call([parser], "an engine could not choose a parser for tool calls")
    system = policy.system_prompt(settings.system)
    return EngineAgent(
        engines=pool.engines,
        policy=policy,
        sampling=sampling,
        template=template,
        restart_timeout_s=pool.start_timeout_s,
        setup=episode_setup(settings.rollout.environment, sampling, system),
        is_partial=is_partial,
        tool_template=tool_template,
    )
