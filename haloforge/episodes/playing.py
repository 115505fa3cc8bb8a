"""Runs an episode in a verifier's thread, and judges it.

`Episode` holds the conversation and runs the tools. A `ChatModel` writes the replies, using an
engine or a server, and a `ChatAgent` creates one for each episode.
"""

from collections.abc import Callable
from contextlib import closing
from itertools import count
from typing import Any, NamedTuple

from haloforge.episodes.chat import ChatAgent, ChatModel, EpisodeJob, NoReplyError
from haloforge.episodes.episode import ATTEMPTS, BrokenEnvironmentError, Episode
from haloforge.schema import Message
from haloforge.schema.sample import EndReason
from haloforge.verify.workers.stage import VerifierActor

# These are the sample's fields for an episode in which every attempt failed.
_FAILED_EPISODE_FIELDS = {
    "completion": "",
    "finish_reason": "stop",
    "num_turns": 0,
    "end_reason": EndReason.INFRA_ERROR.value,
}


class EpisodeResult(NamedTuple):
    """A finished episode: the fields of its sample and of its verdict."""

    sample: dict[str, Any]
    verdict: dict[str, Any]
    work: dict[str, Any]
    """The metrics of the verifier that ran the episode."""
    engine: int
    """The index of the engine to which the episode was assigned."""
    context_tokens: int = 0
    """The number of tokens in the conversation, up to the end of the last reply."""


def play(
    episode: Episode,
    model: ChatModel,
    on_turn: Callable[[int, list[Message]], None] | None = None,
) -> dict[str, Any]:
    """Runs the episode to its end, and returns its fields of a `Sample`. After each turn, `on_turn`
    is called with the turn's number and its new messages: the reply and the tool results."""
    numbers = count(1)
    while episode.end_reason is None:
        reply = model.reply(episode.messages)
        if reply is None:  # The conversation has filled the model's context.
            break
        num_earlier = len(episode.messages)
        # `cut_by` names the limit that cut the reply off, if any, and `calls` has its tool calls.
        episode.step(reply.text, reply.cut_by, reply.calls)
        if on_turn:
            on_turn(next(numbers), episode.messages[num_earlier:])
    return model.sample_fields() | episode.finish()


def play_and_judge(actor: VerifierActor, agent: ChatAgent, job: EpisodeJob) -> EpisodeResult | None:
    """Runs an episode and judges its result. The episode starts over if its environment fails, up
    to `ATTEMPTS` times in all. Returns None if a request to the model failed."""
    verifier = actor.verifier
    problem = verifier.problem_of(job.sample)
    # `job.attempts` includes this attempt, and earlier ones whose verifier died. If those have used
    # up the limit, the loop does not run and this reason is reported.
    reason = f"this episode was tried {ATTEMPTS} times, and each time its verifier process died"
    for _ in range(job.attempts, ATTEMPTS + 1):
        model = agent.chat_model(job)
        try:
            with closing(Episode(problem, verifier, agent.setup)) as episode:
                sample = job.sample | play(episode, model)
            verdict = actor.judge(sample)
            return EpisodeResult(sample, verdict, actor.work(), job.engine, model.context_tokens)
        except BrokenEnvironmentError as error:
            reason = str(error)
        except NoReplyError:
            return None
    # All attempts have failed. `give_up` returns the verdict `infra_error`, which does not count
    # against the model.
    sample = job.sample | agent.chat_model(job).sample_fields() | _FAILED_EPISODE_FIELDS
    return EpisodeResult(sample, verifier.give_up(sample, reason), actor.work(), job.engine)
