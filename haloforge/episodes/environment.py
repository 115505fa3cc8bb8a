"""The interface of an environment, and the sandbox that an environment may use."""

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

_MAX_COMMAND_OUTPUT_KB = 2048


class FormatError(Exception):
    """A reply is malformed. The model is shown the error's message, and gets another turn."""


class EpisodeSandbox:
    """Creates the workspaces of one episode. Whatever is registered in the exit stack `closing` is
    closed when the episode ends."""

    def __init__(self, place: Workplace, config: EpisodeConfig) -> None:
        self.place = place
        """The sandbox and the verifier's settings with which the problem's programs run."""
        self.closing = ExitStack()
        # The model's commands get the limits of a compilation, with the episode's own timeout and
        # disk space, and no limit on CPU time.
        self.limits = replace(
            compile_limits(place.settings),
            wall_s=config.command_timeout_s,
            cpu_s=inf,
            output_kb=_MAX_COMMAND_OUTPUT_KB,
            file_mb=config.workspace_mb,
            files=config.workspace_mb * FILES_PER_MIB,
            open_files=OPEN_FILES,
        )

    def workspace(self, files: Mapping[str, str | bytes]) -> Workspace:
        """Returns a new workspace that holds `files`, which maps relative paths to their
        contents."""
        for path in files:
            if not is_inside(path):
                raise InputError(
                    f"a workspace needs relative paths such as 'src/a.py', not '{path}'"
                )
        tree = {p: each.encode() if isinstance(each, str) else each for p, each in files.items()}
        workspace = Workspace(self.place.sandbox, tree, self.limits)
        self.closing.callback(workspace.close)
        return workspace


class Environment(Protocol):
    """The tools and state that a model acts on during an episode.

    Each episode has its own instance, in a verifier's process. Replies are untrusted, so code from
    them may run only in a workspace.

    For native tool calls, the class lists the JSON schemas of its tools in the attribute `tools`,
    and has one method per tool. Such a method returns a string, a dict, or None to end the episode.
    A class with tools does not need `step`.
    """

    def reset(self, problem: Problem, sandbox: EpisodeSandbox) -> str | None:
        """Begins the episode. Returns text to append to the prompt, or None."""

    def step(self, reply: str) -> str | None:
        """Acts on a reply. Returns the observation, or None to end the episode. Raises FormatError
        if the reply is malformed."""

    def close(self) -> str | None:
        """Returns the program to judge, or None to have it extracted from the last reply."""


def command_in(reply: str, *languages: str) -> str | None:
    """Returns the code of the reply's first Markdown code block that is tagged with one of these
    languages and has a closing fence, or None. The reply's reasoning is ignored."""
    return next((each.code for each in command_blocks(reply, languages) if each.closed), None)
