"""Pins a problem: replaces the names of its project, database and environment with the paths of
their immutable snapshots. A run then judges with the same files from its start to its end."""

import functools
from collections.abc import Callable, Iterable
from pathlib import Path

from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.verify.project.commits import commit_snapshot
from haloforge.verify.project.folders import project_snapshot
from haloforge.verify.sql.databases import database_snapshot, is_script
from haloforge.verify.storage.snapshots import environment_named, is_snapshot

# For each field of a problem that is pinned, the function that returns the snapshot for the field's
# value. A database that is given as the text of an SQL script needs no snapshot.
_SNAPSHOT_OF: dict[str, Callable[[str], Path | str]] = {
    "project": project_snapshot,
    "database": lambda value: value if is_script(value) else database_snapshot(value),
    "environment": environment_named,
}


def pinning() -> Callable[[Problem], Problem]:
    """Returns a function that pins one problem to its snapshots. The function reads each folder
    only once, and raises an InputError that names the problem if it fails."""
    snapshot_of = functools.cache(lambda field, value: str(_SNAPSHOT_OF[field](value)))
    snapshot_of_commit = functools.cache(commit_snapshot)

    def pin(problem: Problem) -> Problem:
        try:
            if problem.project and problem.commit:
                project = str(snapshot_of_commit(problem.project, problem.commit))
                problem = problem.model_copy(update={"project": project})
            fields = _pinnable_fields(problem)
            snapshots = {field: snapshot_of(field, value) for field, value in fields.items()}
        except InputError as error:
            raise InputError(f"problem {problem.problem_id}: {error}") from None
        return problem.model_copy(update=snapshots) if snapshots else problem

    return pin


def pinned(problems: Iterable[Problem]) -> list[Problem]:
    """Returns the problems, pinned to their snapshots. Raises InputError if a snapshot cannot be
    made or found."""
    return [*map(pinning(), problems)]


def by_digest(problem: Problem) -> Problem:
    """Returns the problem with each snapshot's path replaced by its digest, because the paths
    differ between machines."""
    fields = _pinnable_fields(problem)
    # A snapshot's folder is named by its digest.
    digests = {field: Path(value).name for field, value in fields.items() if is_snapshot(value)}
    return problem.model_copy(update=digests) if digests else problem


def _pinnable_fields(problem: Problem) -> dict[str, str]:
    """Returns those of the problem's `project`, `database` and `environment` that are set."""
    values = {field: getattr(problem, field) for field in _SNAPSHOT_OF}
    return {field: value for field, value in values.items() if value}
