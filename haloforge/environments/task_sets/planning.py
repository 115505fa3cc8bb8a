"""Works out which git clones and environments a file of SWE-bench-style tasks needs.

The file's rows are not kept in memory, because the lists of tests in some datasets take gigabytes.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.environments.task_sets.builds import Build
from haloforge.environments.task_sets.clones import commit_time, fetched_commit
from haloforge.environments.task_sets.recipes import Recipe, recipe_for
from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.files.streams import read_objects
from haloforge.schema import digest
from haloforge.tasks.forms.fields import text
from haloforge.tasks.forms.swe_bench import is_swe_task, named_environment, refuse_images
from haloforge.tasks.forms.swe_repositories import CLONES, Repository
from haloforge.tasks.readiness import Cause, Readiness
from haloforge.tasks.reading_report import with_progress
from haloforge.verify.storage.snapshots import environments


@dataclass
class PlannedTask:
    """A task from the file, with what is needed to build its environment."""

    instance_id: str
    row_digest: str
    repository: Repository
    version: str
    """The project's version, such as `4.2`, or an empty string if the row gives none."""
    clone: Path
    commit: str
    """The commit at which the task's issue is to be fixed."""
    setup_commit: str
    """The commit at which the dataset says to build the environment. It may be empty."""
    recipe: Recipe | None
    """The recipe for the task's environment. It is None if the row names an environment that
    already exists."""
    build: Build | None = None
    """The build that makes the task's environment, once `assign_builds` has chosen it."""
    fault: Readiness | None = None
    """The reason why the task cannot be prepared, or None if none has been found."""

    def result(self, cause: Cause | None, detail: str, **fields: Any) -> Readiness:
        """Returns the record that says whether this task is ready. `cause` is the reason why it is
        not, or None if it is."""
        names = {"instance_id": self.instance_id, "repo": str(self.repository)}
        return Readiness(cause=cause, detail=detail, **names, **fields)


def task_rows(file: Path, repos: Collection[str]) -> Iterator[Row]:
    """Yields the rows of the repositories in `repos`, which are given as NAME or OWNER/NAME. Yields
    all rows if `repos` is empty."""
    for place, fields in read_objects(file):
        row = Row(fields, place)
        refuse_images(row)
        if not is_swe_task(row):
            raise InputError(f"{place}: expected the columns instance_id, repo and FAIL_TO_PASS")
        repository = Repository.of(row)
        if not repos or {repository.name, str(repository)} & {*repos}:
            yield row


def read_tasks(file: Path, repos: Collection[str], beside: Path) -> list[PlannedTask]:
    """Reads the tasks of `repos` from a file. If a repository has no clone yet, its task gets a
    path for one below the folder `beside`. Raises InputError if a row is invalid or a repository
    has no task."""
    tasks: dict[str, PlannedTask] = {}
    existing_environments = environments()
    for row in with_progress(task_rows(file, repos), f"reading {file}"):
        name = text(row, "instance_id")
        repository = Repository.of(row)
        if name in tasks:
            raise InputError(
                f"{row.place}: field 'instance_id': an earlier row also has the id '{name}'; "
                "remove one of the two rows"
            )
        new_clone = beside / CLONES / f"{repository.owner}__{repository.name}"
        clone = repository.clone_for(row, beside)
        clone = (clone if clone and clone.exists() else new_clone).absolute()
        tasks[name] = PlannedTask(
            instance_id=name,
            row_digest=digest(json.dumps(row, sort_keys=True)),
            repository=repository,
            version=str(row.get("version") or ""),
            clone=clone,
            commit=repository.commit_for(row, clone),
            setup_commit=text(row, "environment_setup_commit"),
            recipe=None if named_environment(row) in existing_environments else recipe_for(row),
        )
    repository_names = {
        word for t in tasks.values() for word in (t.repository.name, str(t.repository))
    }
    if missing := [name for name in repos if name not in repository_names]:
        raise InputError(
            f"{file} has no task of the repository '{missing[0]}'; --repo expects a NAME or "
            "OWNER/NAME from the file's column 'repo'"
        )
    return [*tasks.values()]


def assign_builds(tasks: Sequence[PlannedTask], python: str) -> None:
    """Assigns one shared build to the tasks of each version of a project. The build uses the tasks'
    setup commit, or else the newest of their commits. A task whose commit is missing gets a fault
    instead."""
    versions = defaultdict[object, list[PlannedTask]](list)
    for task in (each for each in tasks if not each.fault):
        try:
            task.commit = fetched_commit(task.clone, task.commit)
        except InputError as error:
            task.fault = task.result(Cause.NO_COMMIT, str(error))
        else:
            version = task.version or task.commit
            versions[task.clone, version, task.setup_commit, task.recipe].append(task)
    for group in versions.values():
        first = group[0]
        if recipe := first.recipe:
            commit = _setup_commit(group)
            build = Build(first.repository, first.version, recipe, first.clone, commit, python)
            for task in group:
                task.build = build


def _setup_commit(group: Sequence[PlannedTask]) -> str:
    """Returns the tasks' setup commit if it can be found, or else the newest of their commits."""
    clone = group[0].clone
    try:
        return fetched_commit(clone, group[0].setup_commit)
    except InputError:
        commits = sorted({task.commit for task in group})  # Sorting breaks ties reproducibly.
        return max(commits, key=lambda commit: commit_time(clone, commit))
