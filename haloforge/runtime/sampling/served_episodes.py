"""Gets the replies of an episode from a server.

An episode is played in a verifier actor, but only the driver has the client for the
server, so a relay actor passes each request on.

Each reply is logged. An episode that starts over therefore repeats only its commands, and no turn
is paid for twice.
"""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import ray
from ray.actor import ActorHandle
from ray.exceptions import RayError

from haloforge.client.answer_log import CUT_OFF, OVERFLOW, Answer
from haloforge.client.background import BackgroundClient, ChatRequest
from haloforge.client.replies import calls_in, reasoning_in
from haloforge.episodes.chat import ChatReply, EpisodeJob, NoReplyError
from haloforge.episodes.episode import EpisodeSetup
from haloforge.errors import ProcessDiedError
from haloforge.runtime.sampling.episodes import Episodes
from haloforge.runtime.sampling.stream import Request
from haloforge.schema import Message
from haloforge.schema.sample import EndReason
from haloforge.tasks.tools import CALLS, TOOL, TOOLS, tools_in
from haloforge.verify.workers.actor_queue import ActorQueue

_SENT_FIELDS = ("role", "content", "tool_call_id", TOOLS)
_WORD = re.compile(r"[A-Za-z]+")
_MAX_WORDS_PER_TOKEN = 2  # A word normally takes at least one token, so this leaves a wide margin.


@dataclass(frozen=True)
class ServedAgent:
    """An agent that plays episodes with a model on a server."""

    model: str
    """The name of the model on the server."""
    relay: ActorHandle
    """The `RequestRelay` actor, which passes requests to the driver's client."""
    setup: EpisodeSetup

    def chat_model(self, job: EpisodeJob) -> "ServedChatModel":
        return ServedChatModel(self.model, self._ask, job.sample_id)

    def _ask(self, request: ChatRequest) -> Answer | None:
        try:
            answer: Answer | None = ray.get(self.relay.ask.remote(request))
        except RayError:
            raise ProcessDiedError(
                "the Ray actor that relays requests to the model's server died; repeat the "
                "command to resume"
            ) from None
        return answer


@dataclass
class ServedChatModel:
    """The served model of one episode. For each turn, it sends the whole conversation through the
    function `ask`."""

    model: str
    ask: Callable[[ChatRequest], Answer | None]
    sample_id: str
    context_tokens: int = 0
    """The number of tokens in the conversation, up to the end of the last reply."""
    _answers: dict[int, Answer] = field(default_factory=dict)
    """The server's responses so far, by the position of their reply in the conversation."""

    def reply(self, messages: list[Message]) -> ChatReply | None:
        """Returns the model's next reply, or None if the conversation no longer fits its context.
        Raises NoReplyError if the request fails."""
        has_tools = tools_in(messages) is not None
        request = ChatRequest(
            name=f"{self.sample_id}/{len(self._answers)}",
            messages=[
                self._sent(turn, position, has_tools) for position, turn in enumerate(messages)
            ],
            min_prompt_tokens=self._min_prompt_tokens(messages, has_tools),
        )
        answer = self.ask(request)
        if answer is None:
            raise NoReplyError
        if answer.finish == OVERFLOW:
            return None
        self._answers[len(messages)] = answer
        self.context_tokens = answer.tokens
        reasoning = reasoning_in(answer.fields)
        return ChatReply(
            text=f"<think>\n{reasoning}\n</think>\n\n{answer.text}" if reasoning else answer.text,
            cut_by=EndReason.MAX_TOKENS if answer.finish == CUT_OFF else None,
            calls=calls_in(answer.fields),
        )

    def _sent(self, turn: Message, position: int, has_tools: bool) -> dict[str, Any]:
        """Returns a turn in the form in which it is sent to the server. If the conversation has
        tools, a reply is sent back with its reasoning and with all fields of its tool calls,
        because DeepSeek and Gemini require them."""
        sent: dict[str, Any] = {name: turn[name] for name in _SENT_FIELDS if name in turn}
        answer = self._answers.get(position)
        if answer is None:
            return sent
        if has_tools:
            sent |= {name: value for name, value in answer.fields.items() if name != CALLS}
        if CALLS not in turn:
            # Some servers refuse an empty turn.
            return sent | {"content": answer.text if answer.text.strip() else "(no reply)"}
        # Each call goes back as the server sent it, but with the id that its tool result refers to.
        pairs = zip(answer.fields[CALLS], json.loads(turn[CALLS]), strict=True)
        calls = [received | {"id": stored["id"]} for received, stored in pairs]
        return sent | {"content": answer.text, CALLS: calls}

    def _min_prompt_tokens(self, messages: list[Message], has_tools: bool) -> int:
        """Returns a lower bound on the number of tokens in the next prompt: the tokens of the last
        prompt, plus a low estimate for the tool results that were added since. The client uses the
        bound to detect a server that silently truncates prompts."""
        if not self._answers:
            return 0
        position = max(self._answers)  # This is the position of the last reply.
        if has_tools and messages[-1]["role"] != TOOL:
            # After a user's message, a chat template may drop the reasoning of earlier turns. The
            # prompt may then be shorter than the last one, so the bound is only 1. It is not 0,
            # because the client takes 0 to mean the first turn.
            return 1
        words = sum(len(_WORD.findall(turn["content"])) for turn in messages[position + 1 :])
        return self._answers[position].input_tokens + max(1, words // _MAX_WORDS_PER_TOKEN)

    def sample_fields(self) -> dict[str, Any]:
        """Returns the fields of the stored sample that describe the model and its token count."""
        num_tokens = sum(answer.output_tokens for answer in self._answers.values())
        return {"policy": self.model, "sampling": "", "num_tokens": num_tokens}


class ServedEpisodes(Episodes):
    """Begins episodes with a model on a server. At most `max_running` run at once, which keeps the
    number of unfinished episodes small if the token budget runs out."""

    def __init__(
        self,
        agent: ServedAgent,
        verifiers: ActorQueue[Request],
        client: BackgroundClient,
        max_running: int,
    ) -> None:
        super().__init__(agent, verifiers)
        self._client = client
        self._max_running = max_running

    @property
    def is_exhausted(self) -> bool:
        return self._client.is_exhausted

    def _model_has_room(self, num_running: int) -> bool:
        return num_running < self._max_running
