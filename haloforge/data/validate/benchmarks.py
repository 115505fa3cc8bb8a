"""Loads the benchmarks for the contamination check: the benchmarks that are available on this
machine, and the files that the user names.

The check warns of training rows that contain a benchmark's problem.
"""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from haloforge.config import Settings
from haloforge.data.prompts import problem_fields_of_row
from haloforge.data.validate.contamination import Task
from haloforge.data.validate.rows import without_shared_notes
from haloforge.errors import InputError
from haloforge.files.streams import read_objects
from haloforge.schema import Problem
from haloforge.tasks.benchmark_problems import read_source
from haloforge.tasks.bundled import STARTER
from haloforge.tasks.conversations import turns_of
from haloforge.tasks.forms.native import is_public, problem_in
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.problems import starter_problems
from haloforge.tasks.suites import PREFIX, SUITES, each_problem, suite_of
from haloforge.verify.extraction.extract import extract

STARTER_TEST_SET = f"{STARTER}/test"


class Benchmarks(NamedTuple):
    """The benchmarks that rows are compared with."""

    tasks: dict[str, list[Task]]
    """The tasks of each benchmark, keyed by the benchmark's name."""
    missing: dict[str, str]
    """The reason why each missing benchmark is not available."""


def load_benchmarks(settings: Settings, against: Sequence[str]) -> Benchmarks:
    """Loads the bundled test split, the suites whose data is on this machine, and the sources in
    `against`, which are JSONL files of problems or of SFT rows.

    Raises InputError if a source in `against` cannot be read.
    """
    tasks = {STARTER_TEST_SET: _tasks(starter_problems("test"))}
    tasks |= {name: _user_tasks(name, settings) for name in against}
    missing = {}
    # Some suites can be filtered by their problems' dates. A leaked task matters whatever its date,
    # so the user's date range is ignored.
    all_dates = settings.benchmark.model_copy(update={"from_date": None, "to_date": None})
    for suite in SUITES.values():
        name = PREFIX + suite.name
        try:
            # The prompt style with the shortest prompts is used, because a leaked task rarely
            # includes a suite's instructions. Styles are loaded one at a time, and the problems'
            # tests are not kept, because they may take gigabytes.
            tasks[name] = min(
                (_tasks(each_problem(suite, style, all_dates)) for style in suite.styles),
                key=lambda tasks: sum(len(task.prompt) for task in tasks),
            )
        except InputError as error:
            missing[name] = str(error)
    return Benchmarks(tasks, missing)


def _tasks(problems: Iterable[Problem]) -> list[Task]:
    return [Task(problem.problem_id, asked(problem), problem.reference) for problem in problems]


def _user_tasks(source: str, settings: Settings) -> list[Task]:
    """Loads the tasks of a source that the user named. The answer in an SFT row counts as a
    solution."""
    # The source is the name of a suite or of another set of problems, and not a local file.
    if suite_of(source) is not None or not Path(source).exists():
        return _tasks(read_source(source, settings))
    tasks = []
    for place, row in read_objects(Path(source)):
        # A row in the format of a public benchmark, such as Spider, is read as a problem directly.
        if is_public(row):
            tasks += _tasks([problem_in(row, place)])
            continue
        # `place` is the row's file and line, for error messages.
        problem = parse_problem(problem_fields_of_row(row, place), place)
        last_turn = turns_of(row, place)[-1]
        answer = extract(last_turn["content"], None) if last_turn["role"] == "assistant" else None
        solutions = {answer.language or "": answer.code} if answer else {}
        tasks.append(Task(problem.problem_id, asked(problem), problem.reference | solutions))
    return tasks


def asked(problem: Problem) -> str:
    """Returns the text of a problem's prompt, without its system prompt, and without the parts that
    many problems share, such as a database schema."""
    if problem.prefix is not None:  # The prompt is plain text instead of a conversation.
        return problem.prefix
    return "\n".join(
        without_shared_notes(turn["content"])
        for turn in problem.turns()
        if turn["role"] != "system"
    )
