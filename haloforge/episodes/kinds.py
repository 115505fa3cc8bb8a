"""Chooses the environment for a problem, and adds that environment's instructions to the prompt."""

from haloforge.episodes.protocols import PROTOCOLS
from haloforge.episodes.shell import ShellEnvironment
from haloforge.episodes.sql import SqlEnvironment
from haloforge.files.classes import ClassSource
from haloforge.rollout.custom_environment import find_environment, load_class
from haloforge.rollout.settings import RolloutSettings
from haloforge.schema import Problem
from haloforge.tasks.task import Task

ENVIRONMENTS: dict[str, type] = {"patch": ShellEnvironment, "sql": SqlEnvironment}
"""The built-in tools for each judge, which is a problem's way of testing: a shell for problems that
edit a project, and a database for SQL problems."""


def environment_class(problem: Problem, custom: ClassSource | None) -> type | None:
    """Returns the problem's environment class, or None if the problem has no tools and so takes a
    single turn."""
    # A prompt that a base model continues as plain text cannot have further turns.
    if not Task(problem).prompt.is_chat:
        return None
    return load_class(custom) if custom else ENVIRONMENTS.get(problem.judge)


def is_episode(problem: Problem, settings: RolloutSettings) -> bool:
    """Returns whether the model solves this problem with tools, over several turns."""
    custom = find_environment(settings.environment)
    return settings.max_turns > 1 and environment_class(problem, custom) is not None


def with_episode_prompt(problem: Problem, settings: RolloutSettings) -> Problem:
    """Returns `problem` with the tools' instructions in its prompt, if it takes several turns."""
    if settings.max_turns == 1:
        return problem
    custom = find_environment(settings.environment)
    return with_instructions(problem, custom, settings.tool_protocol)


def with_instructions(
    problem: Problem, custom: ClassSource | None, protocol: str = "code_blocks"
) -> Problem:
    """Returns `problem` with its environment's instructions in the prompt. Raises InputError if the
    environment does not support the tool protocol."""
    kind = environment_class(problem, custom)
    return PROTOCOLS[protocol](kind).asked(problem) if kind else problem
