"""Formats the result of `env prepare --tasks`: which tasks are ready, and why others are not."""

from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from haloforge.cli.render.tables import columns
from haloforge.console.names import plural
from haloforge.tasks.readiness import Readiness, report_path

_SHOWN_TASKS_PER_CAUSE = 2


def readiness_table(results: Sequence[Readiness], output: Path) -> str:
    """Returns tables of the ready tasks by repository, and of the other tasks by cause.

    A result's `cause` says why its task is not ready. A ready task has none.
    """
    by_repo = defaultdict[str, list[Readiness]](list)
    by_cause = defaultdict[str, list[str]](list)
    for result in results:
        by_repo[result.repo].append(result)
        if result.cause:
            by_cause[result.cause].append(result.instance_id)
    ready = [result for result in results if not result.cause]
    counts = [
        [repo, str(len(tasks)), str(sum(not task.cause for task in tasks))]
        for repo, tasks in sorted(by_repo.items())
    ]
    lines = columns([["repository", "tasks", "ready"], *counts])
    if by_cause:
        causes = [
            [cause, str(len(names)), ", ".join(names[:_SHOWN_TASKS_PER_CAUSE])]
            for cause, names in sorted(by_cause.items(), key=lambda item: -len(item[1]))
        ]
        lines += ["", *columns([["not ready", "tasks", "such as"], *causes])]
    lines += ["", f"{len(ready):,} of {plural(len(results), 'task')} are ready: {output}"]
    # A task lists the tests that judge it. It can be ready although not all of them count.
    if partial := sum(0 < result.passed_tests < result.listed_tests for result in ready):
        lines.append(
            f"In {partial:,} of them, some listed tests are skipped or expected to fail, and do "
            "not count."
        )
    return "\n".join([*lines, f"The result of each task: {report_path(output)}"])


def readiness_tree(results: Sequence[Readiness], output: Path) -> dict[str, Any]:
    """Returns the counts of tasks, and the results of unready ones, as plain values for JSON."""
    return {
        "output": output,
        "report": report_path(output),
        "tasks": len(results),
        "ready": sum(not result.cause for result in results),
        "unready": [result.model_dump(mode="json") for result in results if result.cause],
    }
