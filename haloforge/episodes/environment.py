"""The interface of an environment, and what it may use."""

from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import replace
from math import inf
from typing import Protocol

from haloforge.episodes.commands import command_blocks
from haloforge.errors import InputError
from haloforge.rollout.settings import EpisodeConfig
from haloforge.sandbox.limits import FILES_PER_MIB
from haloforge.schema import Problem, is_inside
from haloforge.verify.limits import compile_limits
from haloforge.verify.project.judge import OPEN_FILES
from haloforge.verify.workplaces import Workplace
from haloforge.verify.workspace.workspace import Workspace

_OUTPUT_KB = 2048


class FormatError(Exception):
    """A reply is malformed. The model is told this message, and gets another turn."""


class EpisodeSandbox:
    """Makes the workspaces of one episode. Those in `closing` end with it."""

    def __init__(self, place: Workplace, config: EpisodeConfig) -> None:
        self.place, self.closing = place, ExitStack()
        self.limits = replace(
            compile_limits(place.settings),
            wall_s=config.command_timeout_s,
            cpu_s=inf,
            output_kb=_OUTPUT_KB,
            file_mb=config.workspace_mb,
            files=config.workspace_mb * FILES_PER_MIB,
            open_files=OPEN_FILES,
        )

    def workspace(self, files: Mapping[str, str | bytes]) -> Workspace:
        """A new workspace with these contents, by their relative paths."""
        if wrong := [path for path in files if not is_inside(path)]:
            raise InputError(f"a workspace needs paths such as 'src/a.py', not '{wrong[0]}'")
        tree = {p: each.encode() if isinstance(each, str) else each for p, each in files.items()}
        workspace = Workspace(self.place.sandbox, tree, self.limits)
        self.closing.callback(workspace.close)
        return workspace


class Environment(Protocol):
    """Each episode has its own instance, in a verifier's process. Replies are hostile, so code in
    them may run only in a workspace.

    For native tool calls, it has the JSON schemas of its tools in the attribute `tools`, and a
    method for each. That returns a text, a dict, or None to end the episode. It then needs no
    `step`.
    """

    def reset(self, problem: Problem, sandbox: EpisodeSandbox) -> str | None:
        """Begins the episode. It may return a text to add to the prompt."""

    def step(self, reply: str) -> str | None:
        """Acts on a reply, and returns the observation, or None to end the episode. It may raise
        FormatError."""

    def close(self) -> str | None:
        """Returns the code to judge. With None, the code is extracted from the last reply."""


def command_in(reply: str, *languages: str) -> str | None:
    """The first closed code block in one of these languages, outside of the reasoning."""
    return next((each.code for each in command_blocks(reply, languages) if each.closed), None)
