"""The `halo-forge env` commands, which install and list the libraries that programs may use.

A task is ready if its known solution passes its tests in its environment.
"""

from pathlib import Path
from typing import TYPE_CHECKING

import click

from haloforge.cli.options import FILE, LOCAL, config_option, set_option, settings_of
from haloforge.console.output import json_option, show, to_stderr
from haloforge.console.sanitize import visible

if TYPE_CHECKING:
    from haloforge.config import Settings

_DEFAULT_TASKS_OUTPUT = Path("ready.jsonl")


@click.group("env")
def env_group() -> None:
    """Prepares the libraries that generated programs may use."""


@env_group.command("prepare")
@click.argument("name", required=False)
@click.argument("manifests", nargs=-1, type=click.Path(path_type=Path))
@click.option(
    "--crates",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="A folder of unpacked crates to use instead of crates.io, such as that of `cargo vendor` "
    "or Debian's /usr/share/cargo/registry.",
)
@click.option(
    "--extra",
    "extras",
    multiple=True,
    metavar="NAME",
    help="Another extra or dependency group of a Python project; may be repeated.",
)
@click.option(
    "--with",
    "requirements",
    multiple=True,
    metavar="REQUIREMENT",
    help="Another library, or another version of one, such as 'pytest<9'; may be repeated. "
    "With --tasks, it is added for those that are not ready without it.",
)
@click.option(
    "--without", multiple=True, metavar="NAME", help="A library to leave out; may be repeated."
)
@click.option("--no-build", is_flag=True, help="Do not build the Python project itself.")
@click.option("--no-lock", is_flag=True, help="Ignore the Python project's lock file.")
@click.option(
    "--tasks",
    type=LOCAL,
    help="A file of tasks from SWE-bench, SWE-Gym, SWE-smith or SWE-rebench, in place of NAME and "
    "MANIFESTS.",
)
@click.option(
    "--output",
    type=FILE,
    help=f"With --tasks: the file for the ready tasks.  [default: {_DEFAULT_TASKS_OUTPUT}]",
)
@click.option(
    "--repo",
    "repos",
    multiple=True,
    metavar="NAME",
    help="With --tasks: prepare only this repository's tasks; may be repeated.",
)
@click.option("--retry", is_flag=True, help="With --tasks: try again those that were not ready.")
@click.option(
    "--dry-run", is_flag=True, help="With --tasks: only say whose build scripts would run."
)
@config_option
@set_option
@json_option
def prepare(
    name: str | None,
    manifests: tuple[Path, ...],
    crates: Path | None,
    config: Path | None,
    assignments: tuple[str, ...],
    as_json: bool,
    extras: tuple[str, ...] = (),
    requirements: tuple[str, ...] = (),
    no_build: bool = False,
    no_lock: bool = False,
    without: tuple[str, ...] = (),
    tasks: Path | None = None,
    output: Path | None = None,
    repos: tuple[str, ...] = (),
    retry: bool = False,
    dry_run: bool = False,
) -> None:
    """Installs libraries once, as a read-only environment.

    Each of MANIFESTS is a project's folder, a requirements.txt, a Cargo.toml, a package.json, a jar
    file, a folder of jar files, or a folder that C and C++ compilers search for headers. A Python
    project is built in a copy, and gets its Python version, locked versions and test dependencies.
    Programs get the libraries with `--set verify.environment=NAME`, or from the `environment` field
    of their problem.

    With --tasks, it clones the tasks' repositories, installs their Pythons, builds an environment
    for each version, and checks that each gold patch passes. The same command resumes.

    \b
    Example:
        halo-forge env prepare data-science requirements.txt
        halo-forge env prepare --tasks test.parquet --output ready.jsonl
    """
    if tasks:
        manifest_options = {
            "NAME and MANIFESTS": name,
            "--crates": crates,
            "--extra": extras,
            "--without": without,
            "--no-build": no_build,
            "--no-lock": no_lock,
        }
        if given := [option for option, value in manifest_options.items() if value]:
            raise click.UsageError(
                f"--tasks cannot be used with {given[0]}, because each task has its own install "
                f"commands; remove {given[0]}"
            )
        settings = settings_of(config, assignments, address=None)
        _prepare_tasks(
            settings=settings,
            tasks=tasks,
            output=output or _DEFAULT_TASKS_OUTPUT,
            repos=repos,
            libraries=requirements,
            retry=retry,
            dry_run=dry_run,
            as_json=as_json,
        )
        return
    task_options = {"--output": output, "--repo": repos, "--retry": retry, "--dry-run": dry_run}
    if given := [option for option, value in task_options.items() if value]:
        raise click.UsageError(f"{given[0]} needs --tasks")
    if not (name and manifests):
        raise click.UsageError("give NAME and MANIFESTS, or --tasks")

    from haloforge.environments.installers.project import ProjectOptions
    from haloforge.environments.prepare import prepare_environment

    places = settings_of(config, assignments, address=None).verify.places()
    options = ProjectOptions(
        extras, requirements, build=not no_build, lock=not no_lock, without=without
    )
    folder = prepare_environment(name, manifests, places, to_stderr, crates, options)
    # An environment's folder is named after its digest.
    tree = {"name": name, "digest": folder.name, "folder": folder}
    show(as_json, lambda: tree, lambda: f"{name} {folder.name}")


def _prepare_tasks(
    settings: "Settings",
    tasks: Path,
    output: Path,
    repos: tuple[str, ...],
    libraries: tuple[str, ...],
    retry: bool,
    dry_run: bool,
    as_json: bool,
) -> None:
    """Runs `env prepare --tasks`, and prints which tasks are ready to be judged."""
    from haloforge.cli.render.task_sets import readiness_table, readiness_tree
    from haloforge.console.progress import Report
    from haloforge.environments.task_sets.prepare import announcement, plan_tasks, prepare_tasks
    from haloforge.errors import HaloforgeError, InfraError
    from haloforge.tasks.readiness import Cause

    task_set = plan_tasks(tasks, repos, output)
    # These lines tell the user whose build scripts are going to run.
    lines = announcement(task_set.tasks)
    report = Report()
    if dry_run:
        show(as_json, lambda: {"plan": lines}, lambda: visible("\n".join(lines)))
        return
    for line in lines:
        report.say(line)
    results = prepare_tasks(task_set, settings.verify, report, retry, libraries)
    show(as_json, lambda: readiness_tree(results, output), lambda: readiness_table(results, output))
    # A result's `cause` says why the task is not ready. A ready task has none.
    if lost := sum(result.cause is Cause.INFRA_ERROR for result in results):
        raise InfraError(
            f"the tests of {lost} of the tasks could not be run, because of infrastructure errors "
            "(see the results above); repeat the command to retry these tasks"
        )
    if all(result.cause for result in results):
        raise HaloforgeError("no task is ready for use; the results above give the causes")


@env_group.command("list")
@json_option
def list_environments(as_json: bool) -> None:
    """Lists the environments on this machine.

    Each line has an environment's name, digest and manifests.

    \b
    Example:
        halo-forge env list
    """
    from haloforge.verify.storage.snapshots import environments
    from haloforge.verify.toolchains.environment import record_of

    rows = []
    lines = []
    for name, folder in environments().items():
        record = record_of(str(folder))
        rows.append({"name": name, "digest": folder.name, "folder": folder, **record.model_dump()})
        lines.append(f"{name} {folder.name} {', '.join(record.manifests)}")
    show(as_json, lambda: {"environments": rows}, lambda: "\n".join(lines) or "No environments.")
