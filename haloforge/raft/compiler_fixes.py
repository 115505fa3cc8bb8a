"""Has the compiler fix samples of the problems that a cycle did not solve.

A fixed program that passes its tests is stored as `fixed_code` in its sample's verdict.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from haloforge.languages.rust import RUST
from haloforge.runtime.sampling.committing import judge_each
from haloforge.runtime.session import Session
from haloforge.schema import Outcome, Problem
from haloforge.store.judged import read_joined
from haloforge.store.layout import CycleFolder
from haloforge.store.shards import ShardWriter, read_judged, sample_shards
from haloforge.tasks.task import Task

_READ = ["sample_id", "problem_id", "index", "policy", "fixed_code"]


def find_fixes(session: Session, cycle: CycleFolder, unsolved: Sequence[Problem]) -> None:
    """Tries each problem's compile errors in the order of their samples, until one is fixed."""
    already_fixed = fixed_samples(cycle, unsolved)
    problems = {each.problem_id: each for each in unsolved if each.problem_id not in already_fixed}
    untried = defaultdict[str, list[dict[str, Any]]](list)
    for row in read_judged(cycle.samples):
        name = row.sample["problem_id"]
        if row.verdict["outcome"] == Outcome.COMPILE_ERROR and name in problems:
            untried[name].append(row.sample | {"verdict_to_fix": row.verdict})
    for samples in untried.values():
        samples.sort(key=lambda sample: -sample["index"])
    title, verify = f"raft cycle {cycle.number}: the compiler's fixes", session.settings.verify
    with ShardWriter(cycle.samples, replaces=Outcome.COMPILE_ERROR) as shards:
        while wave := [samples.pop() for samples in untried.values() if samples]:
            for row in judge_each(session, title, verify, problems, wave, len(wave)):
                name, code = row.sample["problem_id"], row.verdict.get("fixed_code")
                if code and _completion(Task(problems[name]), code):
                    shards.add(row.sample | {"end_reason": None}, row.verdict)
                    untried[name].clear()


def _completion(task: Task, code: str) -> str | None:
    """Returns `code` as the model's answer. If the prompt supplies the start of the answer, the
    model could never write one that begins differently."""
    completion = task.format.completion_of(code, RUST.fence)
    return completion if completion.startswith(task.prompt.completion_start()) else None


def fixed_samples(cycle: CycleFolder, problems: Sequence[Problem]) -> dict[str, dict[str, Any]]:
    """Returns the first fixed sample of each of `problems` that has one, by problem id.

    The first is the one with the lowest `index` among the problem's samples. Its `completion` is
    the fixed code, formatted as a model's answer, and it is marked as passed.
    """
    tasks = {problem.problem_id: Task(problem) for problem in problems}
    first: dict[str, dict[str, Any]] = {}
    for shard in sample_shards(cycle.samples):
        table = read_joined(shard, _READ)
        for row in table.filter(table["fixed_code"].is_valid()).to_pylist():
            name = row["problem_id"]
            if name not in tasks or (name in first and first[name]["index"] < row["index"]):
                continue
            if completion := _completion(tasks[name], row["fixed_code"]):
                first[name] = row | {
                    "completion": completion,
                    "outcome": Outcome.PASSED.value,
                    "reward": 1.0,
                    "shard": str(shard.relative_to(cycle.run)),
                }
    return first
