"""The interface between an episode's loop and the model that writes the replies.

The loop runs in a verifier, which is the worker that owns the sandbox. The model runs elsewhere, on
the run's vLLM engines or on a server.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.tokens import Frame
from haloforge.schema import Message
from haloforge.schema.sample import EndReason
from haloforge.tasks.tools import ToolCall


class NoReplyError(Exception):
    """A request to the model failed. The episode yields no sample, and starts over when the run is
    resumed."""


class ChatReply(NamedTuple):
    text: str
    cut_by: EndReason | None = None
    """The limit that cut the reply off, if any."""
    calls: Sequence[ToolCall] = ()
    """The tool calls that the reply makes."""


class ChatModel(Protocol):
    """The model that writes the replies of one episode."""

    context_tokens: int
    """The number of tokens in the conversation, up to the end of the last reply."""

    def reply(self, messages: list[Message]) -> ChatReply | None:
        """Returns the model's next reply, or None if the conversation fills the model's context.
        Raises NoReplyError if the request fails."""

    def sample_fields(self) -> dict[str, Any]:
        """Returns the fields of a `Sample` that describe this model and the tokens that it
        wrote."""


@dataclass(frozen=True)
class EpisodeJob:
    """One episode to run."""

    sample_id: str
    opening: Frame | None = None
    """The text that the chat template writes around the prompt. It is None for a served model,
    because the server applies its own template."""
    engine: int = 0
    """The index of the engine that gets the episode's first request."""
    seed: str | None = None
    """The seed for sampling the episode's replies, or None for unseeded sampling."""


class ChatAgent(Protocol):
    """Creates the `ChatModel` of each episode. All episodes of a sampling pass share one agent,
    which is sent to the verifiers."""

    # The setup holds the settings that all episodes of the run share.
    @property
    def setup(self) -> EpisodeSetup: ...

    def chat_model(self, job: EpisodeJob) -> ChatModel: ...
