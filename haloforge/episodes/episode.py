"""The state of one episode, which does not depend on the model that writes the replies.

An episode is a conversation in which the model uses tools over several turns. Its environment holds
the tools and their state. Its tool protocol turns each reply into calls of the environment, either
from code blocks or from native tool calls. The caller passes each reply to `Episode.step` until
`end_reason` is set, and then calls `Episode.finish`.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from traceback import extract_tb
from typing import Any

from haloforge.episodes.environment import Environment, EpisodeSandbox
from haloforge.episodes.kinds import environment_class, with_instructions
from haloforge.episodes.protocols import PROTOCOLS, Step, ToolProtocol, text_or_none
from haloforge.errors import first_line
from haloforge.files.classes import ClassSource
from haloforge.rollout.settings import EpisodeConfig
from haloforge.schema import Message, Problem
from haloforge.schema.sample import EndReason
from haloforge.tasks.keys import encodable
from haloforge.tasks.task import Task
from haloforge.tasks.tools import ToolCall
from haloforge.verify.pinning import pinned
from haloforge.verify.verifier import Verifier
from haloforge.verify.workspace.workspace import WorkspaceFullError

ATTEMPTS = 3
"""The number of times that an episode is tried before it counts as an infrastructure error."""
MAX_FORMAT_ERRORS = 3
"""The number of malformed replies in a row that ends an episode, as in mini-swe-agent."""
_NOT_TRAINED = {"weight": "0"}  # A message with this field is left out of the loss.


class BrokenEnvironmentError(Exception):
    """The sandbox or the environment's code failed, which is not the model's fault."""


@dataclass(frozen=True)
class EpisodeSetup:
    """The settings that all episodes of a run share."""

    config: EpisodeConfig
    system: str | None = None
    """The system prompt."""
    custom: ClassSource | None = None
    """The source of the user's environment class, or None to use the built-in environments."""

    def environment(self, problem: Problem) -> type:
        """Returns the class of the environment in which `problem` is played."""
        kind = environment_class(problem, self.custom)
        assert kind is not None
        return kind

    def protocol(self, problem: Problem) -> ToolProtocol:
        config = self.config
        return PROTOCOLS[config.tool_protocol](self.environment(problem), config.observation_chars)

    def opening(self, problem: Problem) -> list[Message]:
        """Returns the prompt as a list of messages. Assistant messages in it are only examples, so
        they get weight 0 and are not trained on."""
        instructed = with_instructions(problem, self.custom, self.config.tool_protocol)
        turns = Task(instructed).prompt.served_turns(self.system)
        return [turn | (_NOT_TRAINED if turn["role"] == "assistant" else {}) for turn in turns]


class Episode:
    """The conversation and the environment of one episode. If the environment fails, the episode is
    closed and the method raises BrokenEnvironmentError."""

    def __init__(self, problem: Problem, verifier: Verifier, setup: EpisodeSetup) -> None:
        self.messages = setup.opening(problem)
        self._config = setup.config
        self.end_reason: EndReason | None = None
        self._replies: list[str] = []
        self._protocol = setup.protocol(problem)
        self._format_errors = 0
        self._is_open = False
        with self._catching_failures():
            # Use a snapshot of the problem's project or database, which cannot change meanwhile.
            [problem] = pinned([problem])
            self._sandbox = EpisodeSandbox(verifier.workplace(problem), setup.config)
            self.environment: Environment = setup.environment(problem)()
            self._is_open = True
            if prompt_suffix := text_or_none(self.environment.reset(problem, self._sandbox)):
                self.messages[-1]["content"] += f"\n\n{prompt_suffix}"

    def step(
        self, reply: str, cut_by: EndReason | None = None, calls: Sequence[ToolCall] = ()
    ) -> None:
        """Adds a reply to the conversation, runs its commands and adds their results. `cut_by`
        names the limit that cut the reply off, if any. That ends the episode, but a complete
        command in the reply still runs.
        """
        reply = encodable(reply)  # This replaces characters that UTF-8 cannot store.
        self._replies.append(reply)
        # Chat templates and servers need an id for each call. Mistral requires nine characters.
        numbered = enumerate(calls, len(self.messages))
        calls = [call._replace(id=call.id or f"call{number:05}") for number, call in numbered]
        self.messages.append({"role": "assistant", "content": reply})
        with self._catching_failures():
            step = self._protocol.act(self.environment, reply, calls)
            # A malformed reply gets weight 0, so that SFT does not train on it.
            self.messages[-1] = step.reply | (_NOT_TRAINED if step.is_malformed else {})
            self.messages += step.results
            self._format_errors = self._format_errors + 1 if step.is_malformed else 0
            self.end_reason = cut_by or self._end_after(step)

    def _end_after(self, step: Step) -> EndReason | None:
        """Returns the reason why the episode ends after `step`, or None if it continues."""
        if step.is_final:
            return EndReason.FINISHED
        if self._format_errors == MAX_FORMAT_ERRORS:
            return EndReason.FORMAT_ERROR
        return EndReason.MAX_TURNS if len(self._replies) == self._config.max_turns else None

    def finish(self) -> dict[str, Any]:
        """Closes the episode, and returns the fields that are stored for it as a sample.

        `code` is the program to judge, or None if it is to be extracted from the last reply. An
        episode without an end reason is recorded as having filled the model's context.
        """
        code: str | None = ""
        self._is_open = False
        with self._catching_failures(), self._sandbox.closing:
            code = text_or_none(self.environment.close())
        reason = self.end_reason or EndReason.CONTEXT
        return {
            "completion": self._replies[-1] if self._replies else "",
            "messages": json.dumps(self.messages, ensure_ascii=False),
            "num_turns": len(self._replies),
            "end_reason": reason.value,
            "finish_reason": reason.finish_reason,
            "code": "" if reason is EndReason.WORKSPACE_FULL else code,
        }

    def close(self) -> None:
        """Frees the sandbox of an episode that is abandoned, and discards its result."""
        if self._is_open:
            with suppress(BrokenEnvironmentError):
                self.finish()

    @contextmanager
    def _catching_failures(self) -> Iterator[None]:
        """Ends the episode if its workspace is full, and wraps any other error."""
        try:
            yield
        except WorkspaceFullError:
            self.end_reason = EndReason.WORKSPACE_FULL
        except Exception as error:  # A custom environment may raise any exception.
            self.close()
            reason = f"{type(error).__name__}: {first_line(error)}{_place_in_users_code(error)}"
            raise BrokenEnvironmentError(f"the environment failed: {reason}") from error


def _place_in_users_code(error: Exception) -> str:
    """Names the first frame of the traceback that is outside haloforge, which is usually a method
    of a custom environment. Returns an empty string if there is no such frame."""
    package = Path(__file__).parents[1]
    for frame in extract_tb(error.__traceback__):
        file = Path(frame.filename)
        if not file.is_relative_to(package):
            return f" (in {frame.name}() at {file.name}, line {frame.lineno})"
    return ""
