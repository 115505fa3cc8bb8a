"""Mines a project: from its folder to problems that were checked."""

import functools
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from haloforge.config import Settings
from haloforge.console.progress import Report
from haloforge.data.mine import checks, python
from haloforge.data.mine.bugs import BugWriter
from haloforge.data.mine.found import REMEDIES, Candidate, Reason
from haloforge.data.mine.frozen import Frozen
from haloforge.data.mine.output import Written, held_out_files
from haloforge.data.mine.problems import Writer, problems_and_reasons, searchable
from haloforge.data.mine.prompt import Count
from haloforge.data.mine.survey import find_tests, survey
from haloforge.data.mine.workers import Workers
from haloforge.errors import InputError
from haloforge.schema import Limits, Problem, digest
from haloforge.store.cache import cache_folder
from haloforge.verify.project.folders import snapshot_of
from haloforge.verify.settings import FLEET, VerifySettings
from haloforge.verify.toolchains.environment import record_of

LARGE = 2000
"""From this many functions on, a local Ray is worth its start."""
_NO_PARSE = "does not parse"


@dataclass(frozen=True)
class Choices:
    """The options of `data mine`."""

    tests: Sequence[str] = ()
    prompt_tokens: int = 768
    answer_tokens: int = 512
    test_fraction: float = 0.2
    keep: Sequence[str] = ()
    pytest_args: Sequence[str] = ()
    variables: Sequence[str] = ()
    kind: str = "functions"
    bugs_per_function: int = 4
    edit_format: str = "function"

    @property
    def writer(self) -> Callable[..., Writer]:
        if self.kind == "functions":
            return Writer
        return functools.partial(
            BugWriter,
            per_function=self.bugs_per_function,
            asks_for_function=self.edit_format == "function",
        )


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
    tests_left_out: dict[str, int] = field(default_factory=dict)
    files_left_out: dict[str, list[str]] = field(default_factory=dict)
    permissions: dict[str, int] = field(default_factory=dict)
    """The number of problems that have each permission."""
    functions_left_out: dict[str, list[str]] = field(default_factory=dict)
    """The ids of the functions that `left_out` counts."""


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
    verify = settings.verify
    _check_python(verify)
    frozen = Frozen(location, choices.keep, verify.environment_of())
    files, snapshot = frozen.files, snapshot_of(frozen.tree)
    base = Problem.model_construct(
        problem_id=location,
        language=python.LANGUAGE,
        judge="project",
        project=str(snapshot),
        environment=verify.environment,
        test_command=[*choices.variables, "pytest", *choices.pytest_args],
        limits=_limits(verify),
    )
    judged_by = verify.environment_of(), verify.model_dump(exclude=FLEET)
    journal = (
        cache_folder()
        / "mining"
        / digest(snapshot.name, choices.tests, base.test_command, *judged_by)
    )
    if fresh:
        journal.unlink(missing_ok=True)
    with Workers(settings, Report(), journal) as workers:
        if with_ray:
            workers.use_ray()
        base, found = find_tests(workers, base, files, choices.tests)
        functions, unparsed = _functions(workers, base, [each.test for each in found])
        if len(functions) >= LARGE:
            workers.use_ray()
        diagnosis = python.Diagnosis(files, location, verify.environment, frozen.keepable)
        tested = survey(workers, base, files, found, diagnosis)
        writer = choices.writer(
            base=base,
            tested=tested,
            files=files,
            readable=searchable([*files.values(), *frozen.generated]),
            count=functools.lru_cache(2**14)(count),
            prompt_tokens=choices.prompt_tokens,
            answer_tokens=choices.answer_tokens,
        )
        results = writer.results(workers, functions)
        problems, reasons = problems_and_reasons(results)
        left_out = {str(reason): reasons[reason] for reason in Reason if reasons[reason]}
        if not problems:
            workers.forget()
            why = ", ".join(f"{number} {reason}" for reason, number in left_out.items())
            remedies = (
                REMEDIES[reason] for reason, _ in reasons.most_common() if reason in REMEDIES
            )
            raise InputError(
                f"{location}: none of {len(functions)} functions gives a problem "
                f"({why or 'it has no Python code that parses, outside of tests and examples'}); "
                f"{next(remedies, 'mining needs tests that check their results')}"
            )
        held = held_out_files(problems, choices.test_fraction, settings.seed)
        train = [each for each in problems if each.solution_files[0] not in held]
        test = [writer.held_out(each) for each in problems if each.solution_files[0] in held]
        about = {"revision": snapshot.name, "seed": settings.seed}
        written.write((train, test), frozen.tree, left_out, asdict(choices), **about)
        workers.forget()
    files_left_out: dict[str, list[str]] = {}
    for path, why in (frozen.left_out | dict.fromkeys(unparsed, _NO_PARSE)).items():
        files_left_out.setdefault(why, []).append(path)
    return Mined(
        output=output,
        problems=len(train),
        test_output=written.test_output,
        test_problems=len(test),
        project=written.archive,
        functions=len(functions),
        left_out=left_out,
        tests_passed=tested.passed,
        tests_failed=tested.failed,
        tests_left_out={cause.kind: cause.tests for cause in tested.causes},
        files_left_out=files_left_out,
        permissions=dict(Counter[str](name for each in problems for name in each.permissions)),
        functions_left_out={
            reason: sorted(name for name in results if results[name] == reason)
            for reason in left_out
        },
    )


def _functions(
    workers: Workers, base: Problem, tests: list[str]
) -> tuple[list[Candidate], list[str]]:
    """The project's functions, and the files that do not parse."""
    jobs = {"functions": (base, tests)}
    [(rows, warnings)] = workers.results("reading code", "runs", checks.functions, jobs).values()
    for warning in warnings:
        workers.report.warn(warning)
    return [*map(python.candidate_of, rows)], [each.partition(": ")[0] for each in warnings]


def _limits(settings: VerifySettings) -> Limits:
    """The limits that the user has raised, which the problems need in every run."""

    def limits_of(given: VerifySettings) -> dict[str, Any]:
        wall_s = given.run_wall_s + given.compile_wall_s
        return {
            "wall_s": wall_s,
            "memory_mb": given.run_memory_mb,
            "file_mb": given.file_mb,
            "processes": given.processes,
        }

    usual = limits_of(VerifySettings())
    return Limits(
        **{name: value for name, value in limits_of(settings).items() if value > usual[name]}
    )


def _check_python(verify: VerifySettings) -> None:
    places = verify.places()
    if environment := verify.environment_of():
        places = record_of(environment).with_python(places)
    if places.has_old_python():
        version = ".".join(map(str, places.python_version()))
        raise InputError(
            f"mining needs Python 3.9 or later, but the tests would run on {version}; prepare the "
            "environment with `--set verify.python=PATH`"
        )
