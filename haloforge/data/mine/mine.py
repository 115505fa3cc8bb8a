"""Turns a software project and its tests into training problems, for `halo-forge data mine`.

A problem asks the model to write a removed function, to fix an inserted bug, or to redo
a commit, and the project's tests judge it. A `Miner` makes one of these kinds. Its
`findings` come from a first run of the tests, and its `candidates` map the id of each
function or commit to its file.
"""

import functools
import math
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from haloforge.config import Settings
from haloforge.console.names import plural
from haloforge.console.progress import Report
from haloforge.data.mine.commit_miner import CommitMiner
from haloforge.data.mine.ecosystems import (
    ECOSYSTEMS,
    PYTHON,
    Ecosystem,
    Node,
    ecosystem_of,
    has_python_tests,
)
from haloforge.data.mine.findings import Reason
from haloforge.data.mine.frozen import Frozen, frozen_files
from haloforge.data.mine.miner import Choices, Miner, Mining
from haloforge.data.mine.output import Written
from haloforge.data.mine.problems import Results, problems_and_reasons
from haloforge.data.mine.prompt import Count
from haloforge.data.mine.syntax_bugs import BugMiner
from haloforge.data.mine.traced import TracingMiner
from haloforge.data.mine.workers import Workers
from haloforge.errors import InputError
from haloforge.schema import Limits, Problem, digest
from haloforge.store.cache import cache_folder
from haloforge.store.cgroups import usable_cores
from haloforge.verify.project.commands import runner_of
from haloforge.verify.project.folders import snapshot_of
from haloforge.verify.project.node_members import workspace_around
from haloforge.verify.settings import FLEET, VerifySettings
from haloforge.verify.toolchains.environment import record_of

_DOES_NOT_PARSE = "does not parse"
_CACHED_TOKEN_COUNTS = 2**14


@dataclass(frozen=True)
class Mined:
    """The result of mining: the written files, and what was left out and why."""

    output: Path
    problems: int
    """The number of training problems in `output`."""
    test_output: Path
    test_problems: int
    """The number of held-out problems in `test_output`."""
    project: Path
    """The archive of the project's files, which the problems need."""
    functions: int
    """The number of functions or commits that were considered."""
    left_out: dict[str, int]
    """The number of functions or commits that were left out, for each reason."""
    tests_passed: int
    tests_failed: int
    tests_left_out: dict[str, int] = field(default_factory=dict)
    """The number of the project's tests that could not be used, for each reason."""
    files_left_out: dict[str, list[str]] = field(default_factory=dict)
    """The paths of the files that were not copied or not parsed, for each reason."""
    permissions: dict[str, int] = field(default_factory=dict)
    """The number of problems that need each sandbox permission."""
    functions_left_out: dict[str, list[str]] = field(default_factory=dict)
    """The ids of the functions or commits that were left out, for each reason."""
    unit: str = "function"
    """What the field `functions` counts: `function`, or `commit` if commits were mined."""
    language: str = "python"
    test_command: list[str] = field(default_factory=list)
    explanations: dict[str, str] = field(default_factory=dict)
    """The most common cause and its remedy, for those reasons in `left_out` that have either."""


def mine(
    location: str,
    output: Path,
    choices: Choices,
    settings: Settings,
    count: Count,
    with_ray: bool = False,
    fresh: bool = False,
) -> Mined:
    """Mines the project in the folder or archive `location`, and writes its problems to `output`.
    `count` returns the number of tokens in a text.

    Repeating an interrupted call resumes it. Raises InputError if the project gives no problem.
    """
    origin = location if "://" in location else str(Path(location).resolve())
    outputs = Written(output, origin, fresh)
    verify = settings.verify
    location, member = _project_and_member(location, choices)
    # Problems refer to a frozen copy, so that they keep working when the project changes.
    frozen = Frozen(location, choices.keep, verify.environment_of())
    ecosystem = Node(member) if member else _ecosystem(frozen.files, choices)
    miner_type = _miner_type(location, ecosystem, choices)
    if ecosystem is PYTHON:
        _check_has_python(location, frozen.files)
        _check_python(verify)
    command = choices.test_command or ecosystem.test_command(frozen.files)
    snapshot = snapshot_of(frozen.tree)
    # This template has the fields that all problems share. It is incomplete, so it is not
    # validated.
    base = Problem.model_construct(
        problem_id=location,
        language=ecosystem.language,
        judge="project",
        project=str(snapshot),
        environment=verify.environment,
        # The command begins with the user's assignments of environment variables.
        test_command=[*choices.variables, *command, *choices.pytest_args],
        limits=_limits(verify),
    )
    journal = _journal_path(snapshot.name, choices, base, verify)
    if fresh:
        journal.unlink(missing_ok=True)
    with Workers(settings, Report(), journal) as workers:
        if with_ray:
            workers.use_ray()
        mining = Mining(
            location=location,
            choices=choices,
            ecosystem=ecosystem,
            frozen=frozen,
            base=base,
            workers=workers,
            count=functools.lru_cache(_CACHED_TOKEN_COUNTS)(count),
            seed=settings.seed,
        )
        miner = miner_type(mining)
        findings = miner.findings
        results = _results(miner, mining)
        problems, reason_counts = problems_and_reasons(results)
        left_out = {str(each): reason_counts[each] for each in Reason if reason_counts[each]}
        if not problems:
            workers.forget()  # This deletes the journal, so that the next run starts afresh.
            raise _no_problem_error(mining, miner, reason_counts)
        train, test = miner.split(problems)
        outputs.write(
            parts=(train, test),
            files=miner.archived(problems),
            left_out=left_out,
            choices=asdict(choices),
            revision=snapshot.name,
            seed=settings.seed,
        )
        workers.forget()
    return Mined(
        output=output,
        problems=len(train),
        test_output=outputs.test_output,
        test_problems=len(test),
        project=outputs.archive,
        functions=len(findings.candidates),
        left_out=left_out,
        tests_passed=findings.tests_passed,
        tests_failed=findings.tests_failed,
        tests_left_out=findings.tests_left_out,
        files_left_out=_files_left_out(frozen, findings.unparsed),
        permissions=dict(Counter[str](name for each in problems for name in each.permissions)),
        functions_left_out={
            reason: sorted(name for name in results if results[name] == reason)
            for reason in left_out
        },
        unit=miner.unit,
        language=ecosystem.language,
        test_command=[*findings.test_command],
        explanations=miner.losses.explanations(reason_counts),
    )


def _project_and_member(location: str, choices: Choices) -> tuple[str, str]:
    """Returns the project to copy, and the member to mine in it if `location` is a member of a
    JavaScript workspace. Such a member needs the root's configuration and the other members."""
    workspace = workspace_around(Path(location)) if not choices.test_command else None
    if not workspace or not isinstance(_ecosystem(frozen_files(location), choices), Node):
        return location, ""
    root, member = workspace
    Report().say(f"{member} is a member of the workspace in {root}, which is copied as a whole.")
    return str(root), member


def _files_left_out(frozen: Frozen, unparsed: Iterable[str]) -> dict[str, list[str]]:
    """Returns the paths of the files that were not copied or not parsed, for each reason."""
    reason_by_path = frozen.left_out | dict.fromkeys(unparsed, _DOES_NOT_PARSE)
    paths_by_reason: dict[str, list[str]] = {}
    for path, reason in reason_by_path.items():
        paths_by_reason.setdefault(reason, []).append(path)
    return paths_by_reason


def _journal_path(revision: str, choices: Choices, base: Problem, verify: VerifySettings) -> Path:
    """Returns the path of the journal, which stores finished steps so that an interrupted run
    resumes. Its name depends on everything that can affect a verdict. `Workers.forget` deletes the
    journal once the run is over."""
    environment = verify.environment_of()
    # FLEET names the settings for the number and placement of verifiers, which change no verdict.
    judging_settings = verify.model_dump(exclude=FLEET)
    folder = cache_folder() / "mining"
    return folder / digest(
        revision, choices.tests, base.test_command, environment, judging_settings
    )


def _ecosystem(files: Mapping[str, bytes], choices: Choices) -> Ecosystem:
    """Returns the project's language and build tool, as the options state them or as the files
    suggest."""
    if choices.language:
        return ECOSYSTEMS[choices.language]
    if choices.test_command:
        runner, _ = runner_of(choices.test_command, {**files})
        if runner.language not in ECOSYSTEMS:
            raise InputError(
                f"--test-command: mining does not support {runner.name}; it supports projects in "
                "Python, Rust, Go, C, C++, JavaScript or TypeScript"
            )
        return ECOSYSTEMS[runner.language]
    is_for_python = choices.kind == "functions" or choices.tests or choices.pytest_args
    return PYTHON if is_for_python and has_python_tests(files) else ecosystem_of(files)


def _miner_type(location: str, ecosystem: Ecosystem, choices: Choices) -> type[Miner]:
    """Returns the miner class for the project's language and the requested kind of problem. Raises
    InputError for options that do not fit the language."""
    if ecosystem is PYTHON:
        if choices.test_command:
            raise InputError(
                "--test-command cannot be used with a Python project; use --tests or --pytest-args "
                "instead"
            )
        # `TracingMiner` makes both function problems and bug problems for Python.
        return CommitMiner if choices.kind == "commits" else TracingMiner
    about = f"{location} is a project in {ecosystem.title}"
    if choices.kind == "functions":
        raise InputError(
            f"{about}, but --kind functions, the default, works only for Python; use --kind bugs "
            "or --kind commits"
        )
    if choices.edit_format == "function":
        raise InputError(
            f"{about}, but --edit-format function works only for Python; leave that option out"
        )
    if choices.tests or choices.pytest_args:
        raise InputError(
            f"{about}, but --tests and --pytest-args work only for Python; use --test-command "
            "instead"
        )
    return CommitMiner if choices.kind == "commits" else BugMiner


def _results(miner: Miner, mining: Mining) -> Results:
    """Mines the candidates and returns the result for each. With `--limit`, candidates are tried
    in batches until there are enough problems."""
    candidates = miner.findings.candidates
    limit = mining.choices.limit
    if limit is None:
        return miner.results([*candidates])
    waiting = miner.in_order_of_trial()
    problems_needed = limit
    results: Results = dict.fromkeys(candidates, Reason.NOT_TRIED)
    problems_per_candidate = (
        mining.choices.bugs_per_function if mining.choices.kind == "bugs" else 1
    )
    while waiting and problems_needed:
        # A batch has enough candidates to reach the limit if all succeed, and to use every core.
        batch_size = max(usable_cores(), math.ceil(problems_needed / problems_per_candidate))
        batch = _take_batch(waiting, batch_size, miner)
        batch_results = miner.results(batch)
        for name in batch:
            # Results beyond the limit are ignored, so that the output does not depend on the batch
            # size.
            if not problems_needed:
                break
            result = batch_results[name]
            if isinstance(result, Reason):
                results[name] = result
                miner.losses.add(name, result)
            else:
                results[name] = result[:problems_needed]
                problems_needed -= min(problems_needed, len(result))
        losses = miner.losses.counts()
        left_out = f"; left out: {losses}" if losses else ""
        mining.workers.report.say(f"{limit - problems_needed} of {limit} problems so far{left_out}")
    return results


def _take_batch(waiting: list[str], size: int, miner: Miner) -> list[str]:
    """Removes `size` candidates from the front of `waiting`, and returns them. Hopeless candidates
    run no tests, so they are taken along without being counted."""
    batch = []
    room = size
    while waiting and room:
        name = waiting.pop(0)
        batch.append(name)
        if not miner.is_hopeless(name):
            room -= 1
    return batch


def _no_problem_error(mining: Mining, miner: Miner, reasons: Counter[Reason]) -> InputError:
    """Returns the error for a project that gives no problem, with the reasons and a remedy."""
    why = ", ".join(f"{reason}: {reasons[reason]}" for reason in Reason if reasons[reason])
    empty = f"it has no {mining.ecosystem.title} code that parses, outside of tests and examples"
    explanations = miner.losses.explanations(reason for reason, _ in reasons.most_common())
    remedies = (f"for '{reason}', {text}" for reason, text in explanations.items())
    remedy = next(remedies, f"mining needs {miner.unit}s that the project's tests check")
    return InputError(
        f"{mining.location}: no training problem could be made from "
        f"{plural(reasons.total(), miner.unit)} ({why or empty}); {remedy}"
    )


def _limits(settings: VerifySettings) -> Limits:
    """Returns the limits that the user has raised above their defaults. They are stored in the
    problems, which need them in every later run."""

    def limits_of(verify: VerifySettings) -> dict[str, Any]:
        # A project's test command both builds and runs the code, so it gets both time limits.
        wall_s = verify.run_wall_s + verify.compile_wall_s
        return {
            "wall_s": wall_s,
            "memory_mb": verify.run_memory_mb,
            "file_mb": verify.file_mb,
            "processes": verify.processes,
        }

    defaults = limits_of(VerifySettings())
    return Limits(
        **{name: value for name, value in limits_of(settings).items() if value > defaults[name]}
    )


def _check_python(verify: VerifySettings) -> None:
    """Raises InputError if the tests would run on a Python that is too old for mining."""
    places = verify.places()
    if environment := verify.environment_of():
        places = record_of(environment).with_python(places)
    if places.has_old_python():
        version = ".".join(map(str, places.python_version()))
        raise InputError(
            "mining needs Python 3.9 or later, but the project's environment has Python "
            f"{version}; to choose a newer one, run `halo-forge env prepare` with "
            "`--set verify.python=PATH`"
        )


def _check_has_python(location: str, files: Mapping[str, bytes]) -> None:
    """Raises InputError for a project that was taken for Python only because no other build tool
    was recognised, as in a C project with a Makefile."""
    others = (each for each in ECOSYSTEMS.values() if each is not PYTHON)
    found = next((each for each in others if each.sources(files)), None)
    if found and not PYTHON.sources(files) and not has_python_tests(files):
        raise InputError(
            f"{location}: it has code in {found.title}, but no {found.manifests[0]} in its top "
            "folder; give the folder that has this file, since other build tools are not supported"
        )
