"""The conversation and the environment of one episode, whichever model writes the replies."""

import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from haloforge.episodes.environment import Environment, EpisodeSandbox
from haloforge.episodes.kinds import environment_class, with_instructions
from haloforge.errors import first_line
from haloforge.files.classes import ClassSource
from haloforge.rollout.settings import EpisodeConfig
from haloforge.schema import Message, Problem
from haloforge.schema.sample import EndReason
from haloforge.tasks.keys import encodable
from haloforge.tasks.task import Task
from haloforge.verify.pinning import pinned
from haloforge.verify.verifier import Verifier
from haloforge.verify.workspace.workspace import WorkspaceFullError

ATTEMPTS = 3
"""How often an episode is begun before it counts as an infrastructure error."""


class BrokenEnvironmentError(Exception):
    """The sandbox or the environment's own code failed, which is no fault of the model."""


@dataclass(frozen=True)
class EpisodeSetup:
    """What all episodes of a run share."""

    config: EpisodeConfig
    system: str | None = None
    custom: ClassSource | None = None

    def opening(self, problem: Problem) -> list[Message]:
        """The prompt. Replies in it are examples, so they are not trained on."""
        turns = Task(with_instructions(problem, self.custom)).prompt.served_turns(self.system)
        return [turn | ({"weight": "0"} if turn["role"] == "assistant" else {}) for turn in turns]


class Episode:
    """Its methods raise BrokenEnvironmentError, after which it is closed."""

    def __init__(self, problem: Problem, verifier: Verifier, setup: EpisodeSetup) -> None:
        self.messages, self._config = setup.opening(problem), setup.config
        self.end_reason: EndReason | None = None
        self._replies: list[str] = []
        self._is_open = False
        with self._guarded():
            [problem], kind = pinned([problem]), environment_class(problem, setup.custom)
            assert kind is not None
            self._sandbox = EpisodeSandbox(verifier.workplace(problem), setup.config)
            self._environment: Environment = kind()
            self._is_open = True
            if more := _text(self._environment.reset(problem, self._sandbox)):
                self.messages[-1]["content"] += f"\n\n{more}"

    def step(self, reply: str, cut_by: EndReason | None = None) -> None:
        """Adds a reply, which a limit may have cut, and its observation. A whole command in the
        last reply still runs."""
        self._replies.append(reply := encodable(reply))
        self.messages.append({"role": "assistant", "content": reply})
        with self._guarded():
            if (observation := _text(self._environment.step(reply))) is None:
                self.end_reason = cut_by or EndReason.FINISHED
                return
            shown = _shortened(observation.strip(), self._config.observation_chars)
            self.messages.append({"role": "user", "content": shown or "(no output)"})
            is_last = len(self._replies) == self._config.max_turns
            self.end_reason = cut_by or (EndReason.MAX_TURNS if is_last else None)

    def finish(self) -> dict[str, Any]:
        """Closes the episode, and returns its fields of a `Sample`. One that has not ended has
        filled the model's context."""
        code: str | None = ""
        self._is_open = False
        with self._guarded(), self._sandbox.closing:
            code = _text(self._environment.close())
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
        if self._is_open:
            with suppress(BrokenEnvironmentError):
                self.finish()

    @contextmanager
    def _guarded(self) -> Iterator[None]:
        try:
            yield
        except WorkspaceFullError:
            self.end_reason = EndReason.WORKSPACE_FULL
        except Exception as error:  # a custom environment may raise anything
            self.close()
            reason = f"{type(error).__name__}: {first_line(error)}"
            raise BrokenEnvironmentError(f"the environment failed: {reason}") from error


def _text(result: object) -> str | None:
    if not isinstance(result, str | None):
        raise TypeError(f"its methods must return a text or None, not {result!r:.60}")
    return result and encodable(result)


def _shortened(text: str, limit: int) -> str:
    if len(text) <= limit:
        return text
    half = limit // 2
    return f"{text[:half]}\n[{len(text) - 2 * half:,} characters left out]\n{text[-half:]}"
