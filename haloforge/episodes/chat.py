"""What the loop of an episode needs from the model that writes its replies."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.tokens import Frame
from haloforge.schema import Message
from haloforge.schema.sample import EndReason
from haloforge.tasks.tools import ToolCall


class NoReplyError(Exception):
    """A request failed. Its episode gives no sample, and begins again when the run resumes."""


class ChatReply(NamedTuple):
    text: str
    cut_by: EndReason | None = None
    calls: Sequence[ToolCall] = ()


class ChatModel(Protocol):
    """A model in one episode."""

    context_tokens: int
    """The length of the conversation, up to the end of its last reply."""

    def reply(self, messages: list[Message]) -> ChatReply | None:
        """Returns None if the conversation fills the model's context. Raises NoReplyError."""

    def sample_fields(self) -> dict[str, Any]:
        """The fields of a `Sample` that describe this model and the tokens that it has written."""


@dataclass
class EpisodeJob:
    """One episode to run."""

    sample: dict[str, Any]
    """The fields of its sample that are known in advance."""
    opening: Frame | None = None
    """The chat template's text around the prompt. A server applies its own template."""
    engine: int = 0
    """The index of the engine to ask first."""
    seed: str | None = None
    attempts: int = 0
    """The number of verifiers that it was sent to."""


class ChatAgent(Protocol):
    """What all episodes of a pass share. It is sent to the verifiers."""

    @property
    def setup(self) -> EpisodeSetup: ...

    def chat_model(self, job: EpisodeJob) -> ChatModel: ...
