"""Mines a project: from its folder to problems that were checked."""

import functools
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.data.mine import checks, python
from haloforge.data.mine.found import Candidate, Reason
from haloforge.data.mine.frozen import frozen_files
from haloforge.data.mine.output import Written, held_out_files
from haloforge.data.mine.prompt import Count, prompt_for
from haloforge.data.mine.survey import Survey, find_tests, survey
from haloforge.data.mine.workers import Workers
from haloforge.errors import InputError
from haloforge.schema import Problem, digest
from haloforge.store.cache import cache_folder
from haloforge.verify.project.folders import snapshot_of
from haloforge.verify.settings import FLEET

LARGE = 2000
"""From this many functions on, a local Ray is worth its start."""
_LAYOUT = re.compile(rb"\s+|\\[nrt]|\\")  # also as JSON and notebooks write code


@dataclass(frozen=True)
class Choices:
    """The options of `data mine`."""

    tests: Sequence[str] = ()
    prompt_tokens: int = 768
    answer_tokens: int = 512
    test_fraction: float = 0.2


@dataclass(frozen=True)
class Mined:
    """What was written, and how many `functions` were left out for which reason."""

    output: Path
    problems: int
    test_output: Path
    test_problems: int
    project: Path
    functions: int
    left_out: dict[str, int]
    tests_passed: int
    tests_failed: int


def mine(
    location: str,
    output: Path,
    choices: Choices,
    settings: Settings,
    count: Count,
    with_ray: bool = False,
    fresh: bool = False,
) -> Mined:
    """Writes the problems of the project in a folder or an archive. `count` gives the tokens of a
    text. The same call resumes. Raises InputError if the project gives no problem."""
    written = Written(
        output, location if "://" in location else str(Path(location).resolve()), fresh
    )
    files, verify = frozen_files(location), settings.verify
    snapshot = snapshot_of(files)
    base = Problem.model_construct(
        problem_id=location,
        language=python.LANGUAGE,
        judge="project",
        project=str(snapshot),
        environment=verify.environment,
    )
    judged_by = verify.environment_of(), verify.model_dump(exclude=FLEET)
    journal = cache_folder() / "mining" / digest(snapshot.name, choices.tests, *judged_by)
    if fresh:
        journal.unlink(missing_ok=True)
    with Workers(settings, Report(), journal) as workers:
        if with_ray:
            workers.use_ray()
        base, found = find_tests(workers, base, files, choices.tests)
        functions = [*python.candidates(files, [each.test for each in found], workers.report.warn)]
        if len(functions) >= LARGE:
            workers.use_ray()
        tested = survey(workers, base, files, found)
        if tested.warning:
            workers.report.warn(f"warning: failing tests are not used: {tested.warning}")
        problems, reasons = _problems(workers, base, functions, tested, files, choices, count)
        left_out = {str(reason): reasons[reason] for reason in Reason if reasons[reason]}
        if not problems:
            workers.forget()
            why = ", ".join(f"{number} {reason}" for reason, number in left_out.items())
            raise InputError(
                f"{location}: none of {len(functions)} functions gives a problem "
                f"({why or 'it has no Python code'}); mining needs tests that check their results"
            )
        held = held_out_files(problems, choices.test_fraction, settings.seed)
        train = [each for each in problems if each.solution_files[0] not in held]
        # Intervals resample whole groups, and a few files would make them meaningless.
        test = [
            p.model_copy(update={"group": None}) for p in problems if p.solution_files[0] in held
        ]
        about = {"revision": snapshot.name, "seed": settings.seed}
        written.write((train, test), files, left_out, asdict(choices), **about)
        workers.forget()
    paths = output, len(train), written.test_output, len(test), written.archive
    return Mined(*paths, len(functions), left_out, tested.passed, tested.failed)


def _problems(
    workers: Workers,
    base: Problem,
    functions: Sequence[Candidate],
    tested: Survey,
    files: Mapping[str, bytes],
    choices: Choices,
    count: Count,
) -> tuple[list[Problem], Counter[Reason]]:
    """The problems that pass all checks, and the reasons against the other functions."""
    # Prompts are made of the project's text, so a body that occurs once is in no other file's.
    text = b"\0".join(_LAYOUT.sub(b"", each) for each in files.values() if b"\0" not in each)
    count, reasons, jobs = functools.lru_cache(2**14)(count), Counter[Reason](), {}
    with workers.report.stage("writing prompts", len(functions), "functions") as stage:
        for each in functions:
            stage.advance()
            if not (tests := tested.chosen(each)):
                reasons[Reason.TOO_SLOW if tested.reaching(each) else Reason.NO_TEST] += 1
            elif text.count(_LAYOUT.sub(b"", each.body.encode())) > 1:
                reasons[Reason.COPIED] += 1
            elif count(each.body) > choices.answer_tokens or not (
                prompt := prompt_for(each, python.LANGUAGE, choices.prompt_tokens, count)
            ):
                reasons[Reason.TOO_LONG] += 1
            else:
                returned = next((test.returned for test in tests if test.returned), None)
                problem = _problem(base, each, prompt, [test.test for test in tests])
                jobs[f"check {each.problem_id}"] = problem, python.wrong_bodies(returned)
    results = workers.results("checking problems", "functions", checks.check, jobs)
    reasons.update(Reason(reason) for reason in results.values() if reason)
    return [problem for key, (problem, _) in jobs.items() if not results[key]], reasons


def _problem(base: Problem, function: Candidate, prompt: str, tests: Sequence[str]) -> Problem:
    return Problem(
        problem_id=function.problem_id,
        prompt=prompt,
        language=base.language,
        judge=base.judge,
        reference={python.LANGUAGE: function.body},
        group=function.path,
        environment=base.environment,
        project=base.project,
        solution_files=[function.path],
        function=function.name,
        test_command=[*base.test_command, *tests],
    )
