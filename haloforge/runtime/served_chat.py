"""Gets an episode's replies from a server. Each reply is logged, so an episode that begins again
only repeats its commands, and pays for no turn twice."""

from dataclasses import dataclass
from typing import Any

import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError

from haloforge.client.answers import CUT_OFF, OVERFLOW
from haloforge.client.background import BackgroundClient, ChatRequest
from haloforge.episodes.chat import ChatReply, EpisodeJob, NoReplyError
from haloforge.episodes.episode import EpisodeSetup
from haloforge.runtime.episodes import EpisodeScheduler
from haloforge.runtime.judging import ProcessDiedError
from haloforge.schema import Message
from haloforge.schema.sample import EndReason


@dataclass(frozen=True)
class ServedAgent:
    """The name of a served model, and the `RequestRelay` through which it is asked."""

    model: str
    relay: ActorHandle
    setup: EpisodeSetup

    def chat_model(self, job: EpisodeJob) -> "ServedChatModel":
        return ServedChatModel(self, job.sample["sample_id"])


@dataclass
class ServedChatModel:
    """Sends the whole conversation for each turn."""

    agent: ServedAgent
    sample_id: str
    num_turns: int = 0
    num_tokens: int = 0
    context_tokens: int = 0

    def reply(self, messages: list[Message]) -> ChatReply | None:
        request = ChatRequest(
            name=f"{self.sample_id}/{self.num_turns}",
            messages=[{"role": each["role"], "content": each["content"]} for each in messages],
            is_later_turn=self.num_turns > 0,
        )
        try:
            answer = ray.get(self.agent.relay.ask.remote(request))
        except RayError:
            raise ProcessDiedError("the relay of requests to the server died") from None
        if answer is None:
            raise NoReplyError
        if answer.finish == OVERFLOW:
            return None
        self.num_turns += 1
        self.context_tokens = answer.tokens
        self.num_tokens += answer.output_tokens
        return ChatReply(answer.text, EndReason.MAX_TOKENS if answer.finish == CUT_OFF else None)

    def sample_fields(self) -> dict[str, Any]:
        return {"policy": self.agent.model, "sampling": "", "num_tokens": self.num_tokens}


@dataclass
class ServedEpisodePass(EpisodeScheduler):
    """At most `max_running` episodes are open, so that few are unfinished if the tokens run out."""

    agent: ServedAgent
    client: BackgroundClient
    max_running: int

    def _agent(self) -> ServedAgent:
        return self.agent

    def _may_begin(self, num_running: int) -> bool:
        return num_running < self.max_running and not self.client.is_exhausted
