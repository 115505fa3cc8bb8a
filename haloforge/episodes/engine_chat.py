"""Gets an episode's replies from the run's vLLM engines, and records their tokens.

Sampled tokens are never tokenized again, so training sees exactly what the model
sampled.
"""

from dataclasses import dataclass
from operator import attrgetter
from typing import Any

from ray.actor import ActorHandle

from haloforge.episodes.chat import ChatReply, EpisodeJob
from haloforge.episodes.episode import EpisodeSetup
from haloforge.episodes.tokens import Template, Trajectory
from haloforge.model.policy import Policy
from haloforge.rollout.dispatch import TurnDispatch
from haloforge.rollout.engine import Prompt, Turn
from haloforge.rollout.settings import Sampling
from haloforge.schema import Message
from haloforge.schema.sample import EndReason


@dataclass(frozen=True)
class EngineAgent:
    """Creates the chat model of each episode, whose replies are sampled from `policy`."""

    engines: list[ActorHandle]
    policy: Policy
    sampling: Sampling
    template: Template
    """The pieces of text that the model's chat template puts around messages."""
    restart_timeout_s: float
    setup: EpisodeSetup
    """The settings that all episodes of a run share, such as the system prompt."""
    is_partial: bool = False
    """Whether episodes are partial rollouts, which continue under later policies."""
    tool_template: str | None = None
    """The full chat template, if native tool calls are used. The engines then render the
    messages."""

    def chat_model(self, job: EpisodeJob) -> "EngineChatModel":
        return EngineChatModel(self, job)


class EngineChatModel:
    """Writes the replies of one episode with the run's engines. In each turn, only the new messages
    are tokenized and appended to the tokens so far."""

    def __init__(self, agent: EngineAgent, job: EpisodeJob) -> None:
        assert job.opening is not None
        self.context_tokens = 0
        self._agent = agent
        self._policy_digest = agent.policy.digest
        self._seed = job.seed
        self._frame = job.opening  # This is the chat template's text around the next user message.
        self._trajectory = Trajectory()  # This collects the tokens of all turns.
        # All turns go to the engine with the index `job.engine`, unless it dies. Without a
        # `policy`, they are sampled from whichever policy that engine has loaded.
        self._dispatch = TurnDispatch(
            [*agent.engines[job.engine :], *agent.engines[: job.engine]],
            policy=None if agent.is_partial else agent.policy,
            sampling=agent.sampling,
            restart_timeout_s=agent.restart_timeout_s,
            prompt_of=attrgetter("prompt"),
        )

    def reply(self, messages: list[Message]) -> ChatReply | None:
        """Returns the next reply, or None if the context is full. Raises InfraError if no engine is
        left."""
        template = self._agent.template
        trajectory = self._trajectory
        context_ids = trajectory.prompt_ids + trajectory.token_ids
        prompt = Prompt(context_ids, stop=(), reasoning=template.reasoning, seed=self._seed)
        # A `Turn` is the request to an engine. It holds the tokens so far, and either all messages
        # for the engine to render, or the last message already in the template's text.
        if self._agent.tool_template:
            turn = Turn(prompt, [], messages, self._agent.tool_template)
        else:
            turn = Turn(prompt, template.texts(self._frame, messages[-1]["content"]))
        result = self._dispatch.reply(turn)
        if "completion" not in result:  # The context had no room for a reply.
            return None
        # `added_ids` are the tokens of the new messages, and `token_ids` are the sampled tokens.
        trajectory.append(
            result["added_ids"],
            result["token_ids"],
            result["logprobs"],
            result.get("policy_versions"),
        )
        self.context_tokens = len(trajectory.prompt_ids) + len(trajectory.token_ids)
        self._policy_digest = result["policy"]
        self._frame = template.frame_after(trajectory.token_ids[-1])
        # A reply that was cut off has hit either the end of the context or its own token limit.
        limit = EndReason.CONTEXT if result["lacked_room"] else EndReason.MAX_TOKENS
        cut_by = limit if result["finish_reason"] == "length" else None
        return ChatReply(result["completion"], cut_by, result.get("calls", ()))

    def sample_fields(self) -> dict[str, Any]:
        """Returns the policy, the sampling settings and the tokens, as fields of the episode's
        stored sample."""
        sampling = self._agent.sampling
        policy_fields = {"policy": self._policy_digest, "sampling": sampling.model_dump_json()}
        return policy_fields | self._trajectory.fields(sampling.logprobs)
