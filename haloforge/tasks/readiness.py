"""The report that `env prepare --tasks` writes beside a file of ready tasks.

The command checks each task, and writes those that work, the ready ones, to a file. The report has
a line for every task, so that later scores can say how many tasks were left out.
"""

from collections.abc import Collection
from contextlib import suppress
from enum import StrEnum
from pathlib import Path

from pydantic import BaseModel, ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import read_jsonl


class Cause(StrEnum):
    """Why a task is not ready."""

    NO_COMMIT = "the repository or the commit is missing"
    UNREADABLE = "the row cannot be used"
    NO_ENVIRONMENT = "the environment cannot be built"
    NETWORK = "the tests need the network"
    GOLD_FAILS = "the gold patch fails"
    PASSES_UNCHANGED = "the tests pass without a change"
    INFRA_ERROR = "an infrastructure error"


class Readiness(BaseModel, frozen=True):
    """The result of checking one task. A task is ready if its tests pass with the gold patch and
    fail without it."""

    instance_id: str
    repo: str
    cause: Cause | None = None
    """Why the task is not ready, or None if it is ready."""
    detail: str = ""
    environment: str = ""
    """The name of the environment, which holds the libraries that the task's tests need."""
    digest: str = ""
    """The hash that identified the environment's contents when the task was checked."""
    listed_tests: int = 0
    """The number of tests that the task lists in `fail_to_pass` and `pass_to_pass`."""
    passed_tests: int = 0
    """The number of tests that pass with the gold patch. Tests that are skipped with the gold patch
    do not count in any verdict."""
    seconds: float = 0.0


def report_path(ready: Path) -> Path:
    """Returns the path of the report that belongs to the file of ready tasks `ready`."""
    return ready.with_suffix(".report.jsonl")


def unready_tasks(source: str, problem_ids: Collection[str]) -> list[str]:
    """Returns the ids of the tasks that were left out of the file `source` because they are not
    ready. The list is empty unless the file has a report whose ready tasks are exactly
    `problem_ids`."""
    if not (Path(source).is_file() and (report := report_path(Path(source))).is_file()):
        return []
    # An unrelated file may have the report's name, so a file that cannot be parsed is ignored.
    with suppress(InputError, ValidationError):
        tasks = [Readiness.model_validate(row) for _, row in read_jsonl(report)]
        if {task.instance_id for task in tasks if not task.cause} == {*problem_ids}:
            return [task.instance_id for task in tasks if task.cause]
    return []
