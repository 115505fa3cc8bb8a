"""Plays and judges an episode in a thread of a verifier, which asks an engine for each reply."""

from contextlib import closing
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, NamedTuple

from ray.actor import ActorHandle

from haloforge.episodes.episode import ATTEMPTS, BrokenEnvironmentError, Episode, EpisodeSetup
from haloforge.episodes.tokens import Frame, Template, Trajectory
from haloforge.model.policy import Policy
from haloforge.rollout.dispatch import TurnDispatch
from haloforge.rollout.engine import Prompt, Turn
from haloforge.rollout.settings import Sampling
from haloforge.schema.sample import EndReason
from haloforge.verify.workers.stage import VerifierActor

_UNPLAYED = {"completion": "", "finish_reason": "stop", "num_tokens": 0, "num_turns": 0}


@dataclass(frozen=True)
class Agent:
    """The one policy that writes all replies, and the engines that have it."""

    engines: list[ActorHandle]
    policy: Policy
    sampling: Sampling
    template: Template
    restart_timeout_s: float
    setup: EpisodeSetup


@dataclass
class Job:
    """`sample` has the fields that are known in advance, and `engine` is an index. `attempts`
    counts the verifiers that it was sent to."""

    sample: dict[str, Any]
    opening: Frame
    engine: int
    seed: str | None = None
    attempts: int = 0


class Played(NamedTuple):
    sample: dict[str, Any]
    verdict: dict[str, Any]
    work: dict[str, Any]
    engine: int


def play_and_judge(actor: VerifierActor, agent: Agent, job: Job) -> Played:
    """Raises InfraError if no engine is left."""
    verifier, reason = actor.verifier, f"{ATTEMPTS} verifiers died during this episode"
    sample = job.sample | {
        "policy": agent.policy.digest,
        "sampling": agent.sampling.model_dump_json(),
    }
    for _ in range(job.attempts, ATTEMPTS + 1):
        try:
            with closing(Episode(verifier.problem_of(sample), verifier, agent.setup)) as episode:
                sample |= (
                    _play(episode, agent, job).fields(agent.sampling.logprobs) | episode.finish()
                )
            return Played(sample, actor.judge(sample), actor.work(), job.engine)
        except BrokenEnvironmentError as error:
            reason = str(error)
    sample |= _UNPLAYED | {"end_reason": EndReason.INFRA_ERROR.value}
    return Played(sample, verifier.give_up(sample, reason), actor.work(), job.engine)


def _play(episode: Episode, agent: Agent, job: Job) -> Trajectory:
    engine = TurnDispatch(
        agent.engines,
        policy=agent.policy,
        sampling=agent.sampling,
        restart_timeout_s=agent.restart_timeout_s,
        prompt_of=attrgetter("prompt"),
        first=job.engine,
    )
    template, tokens, frame = agent.template, Trajectory(), job.opening
    while episode.end_reason is None:
        so_far = tokens.prompt_ids + tokens.token_ids
        prompt = Prompt(so_far, stop=(), reasoning=template.reasoning, seed=job.seed)
        row = engine.reply(Turn(prompt, template.texts(frame, episode.messages[-1]["content"])))
        if "completion" not in row:
            break
        tokens.append(row["added_ids"], row["token_ids"], row["logprobs"])
        limit = EndReason.CONTEXT if row["lacked_room"] else EndReason.MAX_TOKENS
        episode.step(row["completion"], cut_by=limit if row["finish_reason"] == "length" else None)
        frame = template.frame_after(tokens.token_ids[-1])
    return tokens
