"""The `halo-forge solve` command, which lets a model work on a task in the user's checkout."""

import sys
from pathlib import Path
from typing import Any

import click

from haloforge.cli.options import FOLDER, setting, settings_of, settings_options
from haloforge.cli.starting import say_starting
from haloforge.console.output import json_option, show, to_stderr
from haloforge.console.sanitize import visible
from haloforge.errors import HaloforgeError, InputError


@click.command("solve")
@click.argument("task")
@click.argument("folder", type=FOLDER, default=".")
@setting(
    "model",
    "The agent: an adapter, a model folder, a Hugging Face id, or an OpenAI-compatible address.",
)
@setting("benchmark.served_model", "The model's name on its server.  [default: the first one]")
@click.option("--test", "test_command", help="A shell command that must pass after the change.")
@click.option(
    "--samples",
    type=click.IntRange(min=1),
    default=1,
    show_default=True,
    help="The maximum number of attempts. It stops at the first change that passes --test.",
)
@setting("verify.environment", "Libraries for the project, from `halo-forge env prepare`.")
@click.option("--apply", is_flag=True, help="Write the change into FOLDER, unless it fails --test.")
@json_option
@settings_options
def solve_command(
    task: str,
    folder: Path,
    test_command: str | None,
    samples: int,
    apply: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Lets a model work on TASK in a sandboxed copy of FOLDER, and prints its diff.

    FOLDER is the current folder by default, and only --apply changes it. Each turn is shown on
    standard error. The exit status is 1 if the model changed nothing, or if --test fails.

    \b
    Example:
        halo-forge solve "Make parse() accept empty lines" --model models/agent --test pytest
    """
    from haloforge.benchmark.served import policy_to_measure
    from haloforge.runtime.shared_session import open_session
    from haloforge.stages import solve
    from haloforge.stages.checkout import apply_changes
    from haloforge.store.storage import is_served
    from haloforge.verify.storage.snapshots import project_tree

    settings = settings_of(**options, defaults={"rollout.max_turns": solve.MAX_TURNS})
    if settings.model is None:
        raise InputError("no model was given; use --model")
    if settings.rollout.max_turns == 1:
        raise InputError("solve needs rollout.max_turns above 1; raise or remove that setting")
    if settings.rollout.environment:
        raise InputError("solve does not support rollout.environment; remove that setting")
    folder, task, test_command = solve.in_whole_project(folder, task, test_command)
    # The problem holds a snapshot of the folder, so the model never works on the original.
    problem = solve.problem_in(folder, task, test_command)
    # A model behind a server's URL needs no Ray, so its session runs locally.
    if not is_served(settings.model):
        say_starting(settings)
    with open_session(settings, trains=False, local=is_served(settings.model)) as session:
        policy = policy_to_measure(session, settings.model)
        # This chooses a tool-call format and a context length that suit the model.
        session.use_settings(solve.with_agent_defaults(settings, policy))
        try:
            best = solve.Solver(session, policy, problem, test_command).best_of(samples)
        # The usual Ctrl-C message says that the command can resume, but `solve` cannot.
        except KeyboardInterrupt:
            to_stderr("halo-forge: stopped; nothing was changed")
            sys.exit(130)
    # A terminal gets the diff with its control characters escaped. A pipe gets it unchanged, so
    # that `git apply` can read it.
    diff = visible(best.diff) if sys.stdout.isatty() else best.diff
    show(
        as_json,
        tree=lambda: {"diff": best.diff, "files": [*best.changes], "passed": best.passed},
        text=lambda: click.echo(diff, nl=False, color=True),
    )
    if not best.changes:
        raise HaloforgeError(
            "the model changed nothing; describe the task in more detail, or raise --samples"
        )
    if not best.is_accepted:
        consequence = ", so none was applied" if apply else ""
        raise HaloforgeError(
            f"no change passes the tests{consequence}; raise --samples to allow more attempts"
        )
    if apply:
        apply_changes(folder, project_tree(problem.project or ""), best.changes)
        to_stderr(f"applied to {folder}")
