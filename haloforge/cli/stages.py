"""Maps stage names to commands, for the entry scripts in `jobs/` and for `halo-forge submit`."""

import sys
from collections.abc import Sequence
from functools import partial
from typing import Any

import click

from haloforge.cli.main import cli, run_command

STAGES = {
    "prepare": ("data", "prepare"),
    "sft": ("sft", "train"),
    "raft": ("raft", "train"),
    "benchmark": ("benchmark", "run"),
    "pipeline": ("pipeline",),
    "verify": ("verify",),
    "serve": ("serve",),
    "env": ("env", "prepare"),
}
"""The default command of each stage.

A stage's first argument may select another command of the same group, as in `benchmark eval`.
"""


def command_line(stage: str, arguments: Sequence[str]) -> list[str]:
    """Returns the `halo-forge` arguments that run `stage` with `arguments`."""
    group, *subcommand = STAGES[stage]
    command = cli.get_command(click.Context(cli), group)
    if isinstance(command, click.Group) and arguments and arguments[0] in command.commands:
        subcommand = []
    return [group, *subcommand, *arguments]


def parse_command_line(words: Sequence[str]) -> click.Context:
    """Parses the command line `words` without running it, and returns click's context.

    Raises UsageError for invalid arguments.
    """
    context = click.Context(cli, info_name="halo-forge")
    command: click.Command | None = cli
    rest = list(words)
    while isinstance(command, click.Group):
        command = command.get_command(context, rest.pop(0))
    assert command is not None  # `command_line` returns only known commands.
    return command.make_context(command.name, rest, parent=context)


def run_stage(stage: str) -> None:
    """Runs `stage` with this process's arguments, as `halo-forge` would.

    Help and usage errors show the name of the calling script.
    """
    arguments = sys.argv[1:]
    words = command_line(stage, arguments)
    command: Any = cli
    # Descend to the stage's command through the words that `command_line` put before the arguments.
    command_names = words[: len(words) - len(arguments)]
    for word in command_names:
        command = command.get_command(click.Context(command), word)
    usage = {"prog_name": f"python {sys.argv[0]}", **cli.context_settings}
    run_command(partial(command.main, arguments, standalone_mode=False, **usage))
