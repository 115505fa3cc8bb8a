"""Runs a project's whole test command once, and narrows it to the suites that a problem needs."""

import shlex
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from haloforge.console.names import plural
from haloforge.data.mine import trials
from haloforge.data.mine.causes import PREPARE, Cause
from haloforge.data.mine.ecosystems import PYTHON
from haloforge.data.mine.miner import Findings, Mining
from haloforge.errors import (
    InputError,
    ProblemFaultError,
)
from haloforge.schema import Outcome, Problem
from haloforge.verify.project.commands import runner_of
from haloforge.verify.project.runner import split_variables
from haloforge.verify.storage.snapshots import environment_named, local_snapshot
from haloforge.verify.toolchains.environment import INCLUDE

# These margins, in seconds, are added to the tests' measured time to get their time limits.
_SPARE_S = 60
_QUICK_SPARE_S = 20
_SLOWDOWN = 3  # A run may take this many times the measured time.
_MAX_FAILURE_CHARS = 600  # A message quotes at most this much of a failed test's output.


class Suites:
    """The test suites of a project, with their results on the unchanged code.

    The attribute `base` is a problem that asks for an edit, and whose command runs all tests. The
    constructor runs them, and raises InputError if they do not build or if most of them fail.
    """

    def __init__(self, mining: Mining, base: Problem) -> None:
        self._files = mining.frozen.files
        _check_no_source_copies(mining)
        self._runner, self._arguments = runner_of(base.test_command, {**self._files})
        variables, _ = split_variables(base.test_command)
        self._variables = [f"{name}={value}" for name, value in variables.items()]
        self.base = base.model_copy(update={"judge": "patch"})
        command_text = shlex.join(base.test_command)
        mining.workers.report.say(
            f"The project is in {mining.ecosystem.title}; its test command is: {command_text}"
        )
        if not mining.choices.test_command:
            for warning in mining.ecosystem.warnings(self._files):
                mining.workers.report.warn(warning)
        self._baseline = self._run_all_tests(mining)
        self._check_baseline(mining, command_text)
        # Keep the sandbox permissions that the tests turned out to need, such as `loopback`.
        self.base = self.base.model_copy(update={"permissions": [*self._baseline.permissions]})

    def _run_all_tests(self, mining: Mining) -> trials.Suite:
        """Runs all tests on the unchanged code, unless an interrupted run has stored the result."""
        result_key = f"suite {self.base.test_command}"
        arguments_by_key = {result_key: (self.naming_suites(),)}
        try:
            [row] = mining.workers.results(
                "building and testing", "runs", trials.whole_suite, arguments_by_key
            ).values()
        except ProblemFaultError as error:
            raise InputError(error.lead + error.without_place, place=mining.location) from None
        return self._parse_run(row)

    def _check_baseline(self, mining: Mining, command_text: str) -> None:
        """Raises InputError if no test passed or if most failed, and warns if only some failed."""
        workers = mining.workers
        run = self._baseline
        passed = len(run.named("passed"))
        failed = len(run.named("failed"))
        first_failure = " ".join(run.failure.split())[:_MAX_FAILURE_CHARS]
        if not passed or failed > passed:
            workers.forget()  # The stored result is deleted, so that the next run tests again.
            if run.outcome == Outcome.COMPILE_ERROR:
                summary = "the project does not build"
            elif failed:
                summary = f"{passed} of {passed + failed} tests pass"
            else:
                summary = "no test ran"
            first_failure = first_failure.removeprefix(summary).lstrip(": ")
            details = f" ({first_failure})" if first_failure else ""
            advice = Cause(*run.cause) if run.cause else _general_advice(mining, command_text)
            raise InputError(f"{mining.location}: {summary}{details}; {advice}")
        if failed:
            explanation = f"the first failure is: {first_failure}"
            if run.cause:
                explanation += f"; {Cause(*run.cause)}"
            workers.report.warn(
                f"warning: the unchanged project fails {plural(failed, 'test')}, such as "
                f"{self.failing[0]}; failing tests are left out of the problems; {explanation}"
            )

    @property
    def allowed_s(self) -> float:
        """The time limit in seconds for a run that may have to recompile the whole project."""
        measured_s = self.seconds + self._baseline.full_build_s
        return max(self.base.limits.wall_s or 0, _SPARE_S + _SLOWDOWN * measured_s)

    @property
    def quick_s(self) -> float:
        """The time limit in seconds for a run with one changed function. It has little to spare,
        because mining makes many such runs. A function in a header may need a full build."""
        measured_s = self.seconds + self._baseline.full_build_s
        return max(self.base.limits.wall_s or 0, _QUICK_SPARE_S + measured_s)

    @property
    def failing(self) -> list[str]:
        """The tests that fail on the unchanged code."""
        return self._baseline.named("failed")

    @property
    def seconds(self) -> float:
        """The time that all tests took on the unchanged code."""
        return self._baseline.seconds

    def findings(self, candidates: Mapping[str, str], unparsed: Sequence[str] = ()) -> Findings:
        """Summarises the tests of the unchanged project, together with the miner's `candidates`."""
        statuses = Counter(status for _, status, _ in self._baseline.tests)
        return Findings(
            candidates=candidates,
            test_command=self.base.test_command,
            tests_passed=statuses["passed"],
            tests_failed=statuses["failed"],
            tests_left_out={
                name: statuses[name] for name in ("failed", "skipped") if statuses[name]
            },
            unparsed=unparsed,
        )

    def naming_suites(self) -> Problem:
        """Returns the base problem with a command that reports which suite each test belongs to."""
        return self._with_arguments([*self._runner.naming_suites, *self._arguments])

    def noticing(self, row: Sequence[Any]) -> set[str] | None:
        """Returns the suites that notice a broken function, which means that one of their tests no
        longer passes. `row` is the result of `trials.attempt` on the broken code. Returns None if
        that run does not show which suites are affected."""
        broken = self._parse_run(row)
        if broken.outcome == Outcome.COMPILE_ERROR or not broken.tests:
            return None
        no_longer_passing = self._passed(self._baseline) - self._passed(broken)
        suites = {suite for _, suite in no_longer_passing}
        # An empty name means that the runner did not say which suite a test belongs to.
        return None if "" in suites else suites

    def _passed(self, run: trials.Suite) -> set[tuple[str, str]]:
        """Returns the name and the suite of each test that passed."""
        return {(name, suite) for name, status, suite in run.tests if status == "passed"}

    def _parse_run(self, row: Sequence[Any]) -> trials.Suite:
        """Rebuilds the result of a run from its stored JSON `row`, with relative names of
        suites."""
        run = trials.Suite(*row)
        return run._replace(
            tests=[(name, status, self._relative(suite)) for name, status, suite in run.tests]
        )

    def only(self, suites: Collection[str] | None) -> Problem:
        """Returns the base problem restricted to `suites`, or with all suites for None. If some of
        the project's tests fail on the unchanged code, the problem lists the passing tests in
        `pass_to_pass`."""
        problem = self.base
        if suites:
            problem = self._with_arguments(self._runner.only(self._arguments, suites))
        failing_suites = {suite for _, status, suite in self._baseline.tests if status == "failed"}
        if not failing_suites:
            return problem
        # A pass counts only if it comes with a secret token, which rules out forged passes. Some
        # runners (`marks_suites`) send the token once per suite, and only if all its tests pass.
        unusable_suites = failing_suites if self._runner.marks_suites else set()
        usable_tests = {
            name for name, _, suite in self._baseline.tests if not suites or suite in suites
        }
        usable_tests -= {
            name for name, _, suite in self._baseline.tests if suite in unusable_suites
        }
        listed = [name for name in self._baseline.named("passed") if name in usable_tests]
        return problem.model_copy(update={"pass_to_pass": listed})

    def _with_arguments(self, arguments: Sequence[str]) -> Problem:
        command = [*self._variables, *self._runner.name.split(), *arguments]
        return self.base.model_copy(update={"test_command": command})

    def _relative(self, suite: str) -> str:
        """Returns a suite's name relative to the project. JavaScript's runners name a test file by
        its absolute path in the sandbox."""
        parts = suite.split("/") if suite.startswith("/") else []
        path_endings = ("/".join(parts[start:]) for start in range(len(parts)))
        return next((path for path in path_endings if path in self._files), suite)


def _general_advice(mining: Mining, command_text: str) -> str:
    """Returns the advice for tests that fail for no known cause."""
    other_command = f"use --test-command to replace `{command_text}`"
    if mining.ecosystem is PYTHON:
        other_command = "choose other tests with --tests or --pytest-args"
    if mining.ecosystem.usually_needs_environment and not mining.base.environment:
        return f"if the project needs libraries, {PREPARE}; otherwise {other_command}"
    return f"check that the tests pass in a fresh clone, or {other_command}"


def _check_no_source_copies(mining: Mining) -> None:
    """Raises InputError if the environment contains a copy of one of the project's source files, in
    which a program could read the solution. This happens because `env prepare` treats a folder of
    C++ code without a CMakeLists.txt as a library, and copies all of it."""
    if name := mining.base.environment:
        folder = local_snapshot(str(environment_named(name))) / INCLUDE
        files = mining.frozen.files
        for path in mining.ecosystem.sources(files):
            if (folder / path).is_file() and (folder / path).read_bytes() == files[path]:
                raise InputError(
                    f"the environment {name} contains the project's own {path}, so generated code "
                    "could read the solutions there; prepare it again with only the project's "
                    "dependencies, or leave out --environment"
                )
