"""Runs an episode in a verifier's thread.

A `ChatModel` writes the replies, using an engine or a server, and a `ChatAgent` creates
one for each episode.
"""

from collections.abc import Callable
from contextlib import closing
from itertools import count
from typing import Any

from haloforge.episodes.chat import ChatAgent, ChatModel, EpisodeJob, NoReplyError
from haloforge.episodes.episode import ATTEMPTS, BrokenEnvironmentError, Episode
from haloforge.schema import Message, Problem
from haloforge.schema.sample import EndReason
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.queue import Played

# These are the sample's fields for an episode in which every attempt failed.
_FAILED_EPISODE_FIELDS = {
    "completion": "",
    "finish_reason": "stop",
    "num_turns": 0,
    "end_reason": EndReason.INFRA_ERROR.value,
}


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


def play_until_done(
    agent: ChatAgent, job: EpisodeJob, verifier: Verifier, problem: Problem, first_attempt: int
) -> Played | None:
    """Runs an episode, which starts over if its environment fails, up to attempt number `ATTEMPTS`.
    Returns None if a request to the model failed."""
    # If the earlier attempts have used up the limit, the loop does not run.
    failure = f"this episode was tried {ATTEMPTS} times, and each time its verifier process died"
    for _ in range(first_attempt, ATTEMPTS + 1):
        model = agent.chat_model(job)
        try:
            with closing(Episode(problem, verifier, agent.setup)) as episode:
                return Played(play(episode, model), model.context_tokens)
        except BrokenEnvironmentError as error:
            failure = str(error)
        except NoReplyError:
            return None
    return Played(agent.chat_model(job).sample_fields() | _FAILED_EPISODE_FIELDS, failure=failure)
