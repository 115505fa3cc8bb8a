"""Prepares a set of tasks: clones their repositories, builds their environments and checks each
task. It then writes the tasks that are ready, and a report on all tasks.

A `Readiness` is the result of checking a task. Its `cause` says why the task is not
ready, so a ready task has none.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from haloforge.console.names import abbreviated_list, plural
from haloforge.console.progress import Report
from haloforge.environments.task_sets.builds import Builder
from haloforge.environments.task_sets.checks import Checker, prepared_row
from haloforge.environments.task_sets.clones import clone
from haloforge.environments.task_sets.planning import (
    PlannedTask,
    assign_builds,
    read_tasks,
    task_rows,
)
from haloforge.environments.task_sets.shell import Installs
from haloforge.errors import InputError
from haloforge.files.jsonl import write_jsonl, write_lines
from haloforge.files.rows import Row
from haloforge.tasks.readiness import Cause, Readiness, report_path
from haloforge.verify.settings import VerifySettings
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.local import LocalPool


@dataclass(frozen=True)
class TaskSet:
    """The tasks that were selected from a file for preparation."""

    file: Path
    repos: Collection[str]
    """The repositories whose tasks are selected. If it is empty, all tasks are selected."""
    output: Path
    """The file to which the ready tasks are written."""
    tasks: Sequence[PlannedTask]

    def with_rows(self) -> Iterator[tuple[PlannedTask, Row]]:
        """Pairs each task with its whole row, which is read from the file again."""
        return zip(self.tasks, task_rows(self.file, self.repos), strict=True)


def plan_tasks(file: Path, repos: Collection[str], output: Path) -> TaskSet:
    """Reads the tasks in `file` without running any code from their projects. Raises InputError if
    the file or the output path is not valid."""
    if output.suffix != ".jsonl":
        raise InputError(f"{output}: the ready tasks are written as JSON Lines; use a .jsonl file")
    if output.resolve() == file.resolve() or (output.exists() and not report_path(output).exists()):
        raise InputError(f"{output} already exists and would be overwritten; use another --output")
    return TaskSet(file, repos, output, read_tasks(file, repos, output.absolute().parent))


def announcement(tasks: Sequence[PlannedTask]) -> list[str]:
    """Returns the lines of a notice that says which projects' build scripts will run outside the
    sandbox, and which system packages will not be installed."""
    recipes = {(str(task.repository), task.recipe) for task in tasks if task.recipe}
    if not recipes:
        return []
    names = sorted({name for name, _ in recipes})
    sources = sorted({recipe.source for _, recipe in recipes})
    lines = [
        f"{plural(len(tasks), 'task')}, with recipes from: {', '.join(sources)}.",
        "Outside the sandbox, this runs the build scripts of any libraries that have no wheel, and "
        f"of these projects: {', '.join(names)}.",
    ]
    system = {name for _, each in recipes for name in Installs.of(each.commands).system_packages}
    if system:
        lines.append(
            f"It does not install the recipes' system packages: {abbreviated_list(sorted(system))}."
        )
    return lines


def prepare_tasks(
    task_set: TaskSet,
    settings: VerifySettings,
    report: Report,
    retry: bool = False,
    libraries: Sequence[str] = (),
) -> list[Readiness]:
    """Prepares and checks the tasks, and returns the result of each. Repeating the call resumes an
    interrupted preparation. The extra `libraries` are installed only for tasks that are not ready
    without them. With `retry`, incomplete builds and failed checks are repeated."""
    tasks = task_set.tasks
    places = settings.places()
    builder = Builder(places, retry)
    with ExitStack() as stack:
        pool = LocalPool(Verifier(settings, {}))
        stack.callback(pool.close)
        stack.callback(builder.stop.set)
        _clone_missing(tasks, report)
        assign_builds(tasks, places.python)
        checker = Checker(pool.verifier, builder, retry, libraries)
        # `checker.known` gives a task's result if it needs no check, and so no build. The dict
        # removes duplicate builds and keeps their order.
        builds = {task.build: None for task in tasks if task.build and not checker.known(task)}
        with report.stage("environments", len(builds), "environments") as stage:
            for build, fault in pool.map(builder.try_building, builds):
                if fault:
                    report.warn(
                        f"warning: {build.name}: this environment could not be built, so its "
                        "tasks are left out unless a build at their own commit succeeds: "
                        f"{fault}"
                    )
                stage.advance()
        # A task that was ready is checked again if its environment has just been rebuilt.
        known = (result for result in map(checker.known, tasks) if result)
        results = {result.instance_id: result for result in known}
        with report.stage("checking", len(tasks), "tasks") as stage:
            stage.already(len(results))
            waiting = (
                (task, row) for task, row in task_set.with_rows() if task.instance_id not in results
            )
            ready = sum(not result.cause for result in results.values())
            for _, result in pool.map(lambda job: checker.check(*job), waiting):
                results[result.instance_id] = result
                if not result.cause:
                    ready += 1
                stage.advance(fact=f"{ready} ready")
    ordered = [results[task.instance_id] for task in tasks]
    _write(task_set, ordered)
    return ordered


def _clone_missing(tasks: Sequence[PlannedTask], report: Report) -> None:
    """Clones the missing repositories. If a clone fails, its tasks are marked as not ready."""
    missing = {task.clone: task.repository for task in tasks if not task.clone.exists()}
    faults = {}
    for folder, repository in missing.items():
        report.say(f"Cloning {repository} into {folder} ...")
        try:
            clone(repository, folder)
        except InputError as error:
            faults[folder] = str(error)
            report.warn(
                f"warning: {repository}: not cloned, so its tasks are left out until you repeat "
                f"the command: {error}"
            )
    for task in tasks:
        if task.clone in faults:
            task.fault = task.result(Cause.NO_COMMIT, faults[task.clone])


def _write(task_set: TaskSet, results: Sequence[Readiness]) -> None:
    """Writes the report and the ready tasks. The report is written first, because its presence
    marks the output file as safe to replace."""
    write_lines(report_path(task_set.output), (result.model_dump_json() for result in results))
    rows = (
        prepared_row(row, task, result.environment)
        for (task, row), result in zip(task_set.with_rows(), results, strict=True)
        if not result.cause
    )
    write_jsonl(task_set.output, rows)
