"""Exports samples in the formats of other evaluation tools.

With these files, users can score a benchmark's samples again with the official tools. Each `Judged`
row holds a `sample` and the `verdict` on it.
"""

import json
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from haloforge.benchmark.voting import winners
from haloforge.config import Settings
from haloforge.languages import LANGUAGES
from haloforge.languages.sql_clauses import one_line
from haloforge.schema import Problem
from haloforge.schema.sample import EndReason, Outcome
from haloforge.store.run import write_atomic
from haloforge.store.shards import Judged
from haloforge.tasks.suites import suite_of
from haloforge.tasks.task import Task
from haloforge.tasks.tools import episode_row
from haloforge.verify.answers import program_of
from haloforge.verify.settings import VerifySettings

# The names of the exported files.
LIVECODEBENCH = "livecodebench.json"
HUMAN_EVAL = "human-eval.jsonl"
MULTIPL_E = "multipl-e"
"""The name of the folder that holds MultiPL-E's input, with one file for each problem."""
SANITISED = "samples.jsonl"
RAW = "samples-raw.jsonl"
PREDICTIONS = "predictions.sql"
GOLD = "gold.sql"
PATCHES = "predictions.jsonl"
EPISODES = "episodes.jsonl"


def export_samples(
    folder: Path, problems: Sequence[Problem], judged: Iterable[Judged], settings: VerifySettings
) -> None:
    """Writes `samples.jsonl` and `samples-raw.jsonl`.

    The rows of the first file have `task_id` and `solution`, which is the judged code, as EvalPlus
    reads it. The rows of the second have `task_id` and `completion`, which is the whole text.
    """
    samples = [
        (name, sample["completion"], code)
        for name, pairs in _samples_with_code(problems, judged, settings).items()
        for sample, code in pairs
    ]
    solutions = [{"task_id": name, "solution": code} for name, _, code in samples]
    _write_lines(folder / SANITISED, solutions)
    completions = [{"task_id": name, "completion": text} for name, text, _ in samples]
    _write_lines(folder / RAW, completions)


def export_for_harness(
    folder: Path, problems: Sequence[Problem], judged: Iterable[Judged], settings: Settings
) -> None:
    """Writes the input for the suite's official harness, if that does not read `samples.jsonl`.
    This applies to human-eval, LiveCodeBench's `custom_evaluator` and MultiPL-E."""
    suite = suite_of(settings.benchmark.prompts)
    if suite is None:
        return
    by_id = _samples_with_code(problems, judged, settings.verify)
    if suite.name == "humaneval":
        lines = [
            # The harness appends this to its prompt, which is a function with an empty body.
            {"task_id": name, "completion": f"\n{code}\n"}
            for name, pairs in by_id.items()
            for _, code in pairs
        ]
        _write_lines(folder / HUMAN_EVAL, lines)
    elif suite.name == "livecodebench":
        codes = [
            {"question_id": name.partition("/")[2], "code_list": [code for _, code in pairs]}
            for name, pairs in by_id.items()
        ]
        write_atomic(folder / LIVECODEBENCH, json.dumps(codes, indent=1) + "\n")
    elif suite.name.startswith("multipl-e"):
        for problem in problems:
            samples = [sample for sample, _ in by_id[problem.problem_id]]
            sampling = json.loads(samples[0]["sampling"]) if samples else {}
            name = problem.problem_id.rpartition("/")[2]
            # The prefix is the unfinished code that the model continues.
            prompt = problem.prefix or ""
            # A language may have several names in MultiPL-E. The last is the one inside its rows,
            # such as `go_test.go`.
            language = LANGUAGES[problem.language or ""].multipl_e_names[-1]
            row = {
                "name": name,
                **{key: sampling.get(key) for key in ("temperature", "top_p", "max_tokens")},
                "language": language,
                "prompt": prompt,
                "tests": problem.test_code,
                "stop_tokens": problem.stop,
                "completions": [sample["completion"].removeprefix(prompt) for sample in samples],
            }
            _write_lines(folder / MULTIPL_E / f"{name}.json", [row])


def export_queries(
    folder: Path, problems: Sequence[Problem], judged: Iterable[Judged], settings: VerifySettings
) -> None:
    """Writes the predicted and the gold SQL queries in the two files that Spider's evaluator reads.
    A problem's prediction is the query with the most common result among its samples."""
    chosen = winners((problem for problem in problems if problem.sql_benchmark), judged)
    if not chosen:
        return
    problems = [problem for problem in problems if problem.problem_id in chosen]
    queries = []
    for samples in _samples_with_code(problems, chosen.values(), settings).values():
        [(_, query)] = samples  # Each problem has exactly one winning sample.
        queries.append(query)
    # The evaluator would read an empty line as the end of a dialogue.
    write_atomic(folder / PREDICTIONS, "".join(f"{one_line(q) or 'SELECT'}\n" for q in queries))
    # A SQL problem's `test_code` is its gold query, and its `group` is the name of its database.
    gold = (f"{one_line(problem.test_code or '')}\t{problem.group}\n" for problem in problems)
    write_atomic(folder / GOLD, "".join(gold))


def export_patches(
    folder: Path, problems: Sequence[Problem], judged: Iterable[Judged], model: str
) -> None:
    """Writes the diff of each problem's first sample, in SWE-bench's format for predictions."""
    patches = {problem.problem_id: "" for problem in problems if Task(problem).judge.applies_edits}
    for row in judged:
        if row.sample["index"] == 0 and row.sample["problem_id"] in patches:
            patches[row.sample["problem_id"]] = row.verdict.get("patch") or ""
    rows = [
        {"instance_id": name, "model_name_or_path": model, "model_patch": patch}
        for name, patch in patches.items()
    ]
    if rows:
        _write_lines(folder / PATCHES, rows)


def export_episodes(folder: Path, judged: Iterable[Judged]) -> None:
    """Writes the multi-turn episodes that passed and that the model ended itself, as SFT data."""
    good = (
        (row.sample["problem_id"], row.sample["messages"])
        for row in judged
        if row.sample["end_reason"] == EndReason.FINISHED
        and row.verdict["outcome"] == Outcome.PASSED
    )
    rows = (
        {"group": name, **episode_row(json.loads(messages))} for name, messages in sorted(set(good))
    )
    _write_lines(folder / EPISODES, rows)


def _samples_with_code(
    problems: Sequence[Problem], judged: Iterable[Judged], settings: VerifySettings
) -> dict[str, list[tuple[dict[str, Any], str]]]:
    """Returns each problem's samples in order of index, by problem_id. Each sample is paired with
    its extracted code, or with an empty string if it has none."""
    by_id = {problem.problem_id: problem for problem in problems}
    pairs: dict[str, list[tuple[dict[str, Any], str]]] = {name: [] for name in by_id}
    is_custom = settings.custom_source() is not None
    for row in sorted(judged, key=lambda row: int(row.sample["index"])):
        name = row.sample["problem_id"]
        program = program_of(row.sample, by_id[name], settings.verifier, is_custom)
        pairs[name].append((row.sample, program.code if program else ""))
    return pairs


def _write_lines(path: Path, rows: Iterable[dict[str, Any]]) -> None:
    write_atomic(path, "".join(f"{json.dumps(row)}\n" for row in rows))
