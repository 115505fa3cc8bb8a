"""Checks that a task works in its environment, and caches the result on this machine.

A task is a SWE-bench-style row: a repository at a commit, tests, and a gold patch,
which is the reference solution. It is ready if its tests pass with that patch and fail
without it.
"""

import json
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from haloforge.environments.task_sets.builds import Build, Builder
from haloforge.environments.task_sets.planning import PlannedTask
from haloforge.errors import InputError, ResourceError, raise_if_stopped
from haloforge.files.jsonl import write_lines
from haloforge.files.rows import Row
from haloforge.schema import Outcome, digest
from haloforge.schema.sample import VerdictCause
from haloforge.store.cache import cache_folder
from haloforge.tasks.forms.native import problem_in
from haloforge.tasks.readiness import Cause, Readiness
from haloforge.verify.storage.snapshots import environment_named, environments
from haloforge.verify.toolchains.environment import record_of
from haloforge.verify.verifier import Verifier

# Matches the errors of tests that need a network, which sandboxes do not have.
_NO_NETWORK = re.compile(
    r"gaierror|Network is unreachable|Name or service not known|failure in name resolution"
    r"|\bConnectionError: "
)
# These failures may be caused by a wrong environment, so the task's next build is tried.
_MAY_BE_THE_ENVIRONMENT = (Cause.GOLD_FAILS, Cause.PASSES_UNCHANGED, Cause.NO_ENVIRONMENT)


def prepared_row(row: Row, task: PlannedTask, environment: str) -> dict[str, Any]:
    """Returns the task's original row with two more columns, which give its project folder and its
    environment."""
    return {**row, "project": str(task.clone), "environment": environment}


class Checker:
    """Checks whether tasks are ready to use. With `retry` or extra `libraries`, it checks tasks
    again that failed an earlier check."""

    def __init__(
        self, verifier: Verifier, builder: Builder, retry: bool, libraries: Sequence[str]
    ) -> None:
        self._verifier = verifier
        self._builder = builder
        self._retry = retry or bool(libraries)
        self._libraries = libraries

    def known(self, task: PlannedTask) -> Readiness | None:
        """Returns the task's known fault or the cached result of an earlier check. Returns None if
        the task must be checked, for example because its environment has changed."""
        if task.fault:
            return task.fault
        with suppress(OSError, ValidationError):
            result = Readiness.model_validate_json(self._path(task).read_bytes())
            folder = environments().get(result.environment)
            # An environment's folder is named after the digest of its content.
            is_same_environment = (folder.name if folder else "") == result.digest
            return result if is_same_environment and not (self._retry and result.cause) else None
        return None

    def check(self, task: PlannedTask, row: Row) -> Readiness:
        """Tries the task's builds until the result no longer points to the environment, and caches
        and returns the last result."""
        began = time.monotonic()
        for build in self._builds_for(task):
            result = self._check_with(build, task, row)
            if result.cause not in _MAY_BE_THE_ENVIRONMENT:
                break
        result = result.model_copy(update={"seconds": round(time.monotonic() - began, 1)})
        # An interruption is not the task's fault, so its result must not be cached.
        raise_if_stopped(self._builder.stop)
        if result.cause is not Cause.INFRA_ERROR:
            write_lines(self._path(task), [result.model_dump_json()])
        return result

    def _builds_for(self, task: PlannedTask) -> list[Build | None]:
        """Returns the builds to try for a task, in order. The first is shared by the tasks of its
        version, and the second adds the user's libraries. The last is built from the task's own
        commit, whose dependencies or extensions may differ."""
        if not task.build:
            return [None]
        extended = replace(task.build, recipe=task.build.recipe.with_libraries(self._libraries))
        return [*dict.fromkeys((task.build, extended, replace(extended, commit=task.commit)))]

    def _path(self, task: PlannedTask) -> Path:
        """Returns the file that caches the result for this task, build and verifier's settings."""
        judged_by = json.dumps(self._verifier.settings.verdict_identity(), default=str)
        build_name = task.build.name if task.build else None
        name = digest(task.row_digest, build_name, judged_by)
        return cache_folder() / "tasks" / f"{name}.json"

    def _check_with(self, build: Build | None, task: PlannedTask, row: Row) -> Readiness:
        """Builds the environment if necessary, and judges the task's reference patch in it."""
        if build and (fault := self._builder.try_building(build)):
            return task.result(Cause.NO_ENVIRONMENT, fault)
        name = build.name if build else row["environment"]
        try:
            folder = environment_named(name)
            problem = problem_in(prepared_row(row, task, name), row.place)
        except InputError as error:
            return task.result(Cause.UNREADABLE, str(error))
        except ResourceError as error:
            return task.result(Cause.INFRA_ERROR, str(error))
        sample = {
            "sample_id": task.instance_id,
            "problem": problem.model_dump_json(exclude_defaults=True),
            "code": problem.reference.get(problem.language or "", ""),
        }
        verdict = self._verifier.verify(sample)
        # Free the verifier's remembered results, because this problem is not judged again here.
        self._verifier.forget()
        cause = _cause_of(verdict, has_patch=bool(sample["code"]))
        detail = " ".join(verdict["diagnostics"].split()) if cause else ""
        # Name the packages that the build had to leave out, because they may be the reason.
        if build and cause and (left_out := record_of(str(folder)).left_out):
            detail += f" (the environment lacks {', '.join(left_out)}; see {build.log})"
        return task.result(
            cause,
            detail,
            environment=name,
            digest=folder.name,
            listed_tests=len(problem.fail_to_pass) + len(problem.pass_to_pass),
            passed_tests=verdict["tests_passed"],
        )


def _cause_of(verdict: dict[str, Any], has_patch: bool) -> Cause | None:
    """Returns why a task is not ready, given the verdict on its reference patch. Returns None if it
    is ready."""
    # A task without a gold patch has no code to judge, so NO_CODE is its expected outcome.
    if verdict["outcome"] == (Outcome.PASSED if has_patch else Outcome.NO_CODE):
        return None
    if verdict["outcome"] == Outcome.INFRA_ERROR:
        return Cause.INFRA_ERROR
    if verdict["cause"] == VerdictCause.PASSES_UNCHANGED:
        return Cause.PASSES_UNCHANGED
    return Cause.NETWORK if _NO_NETWORK.search(verdict["diagnostics"]) else Cause.GOLD_FAILS
