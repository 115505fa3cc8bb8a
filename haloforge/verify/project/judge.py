"""Runs a project's tests on a completion, and judges it by the runner's report on each test.

The completion's code runs in the same process as the tests, so it could forge that report. To
detect this, the tests are instrumented ("marked") to report a random token when they reach their
end, and a pass counts only if the token appears. With some runners, the tests report the token in
their only run. With the others, a passing completion is run a second time, with tests that fail
with the token as their message. `docs/projects.md` lists the forgeries that remain possible.
"""

import math
import re
import secrets
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from haloforge.errors import FailingReferenceError, ResourceError, UnrunnableTestsError
from haloforge.sandbox.base import INSTALL
from haloforge.sandbox.box_files import READ_ONLY_TREE
from haloforge.sandbox.limits import MIB, BoxLimits
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem
from haloforge.schema.sample import VerdictCause
from haloforge.verify.extraction.answer_files import files_of
from haloforge.verify.formats import format_of
from haloforge.verify.judges.judgement import Judgement, failure, is_repeatable_run
from haloforge.verify.judges.needs import missing_library
from haloforge.verify.limits import run_limits
from haloforge.verify.project.builds import BuildCache, build_cache
from haloforge.verify.project.commands import runner_of
from haloforge.verify.project.folders import VERSION_FILE
from haloforge.verify.project.parser import Parser
from haloforge.verify.project.python import as_project
from haloforge.verify.project.runner import UNFINISHED, TestResult, split_variables
from haloforge.verify.splicing.source import NoFunctionError
from haloforge.verify.storage.outputs import NO_OUTPUTS, CachedOutputs
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.storage.trees import Tree, edited, file_text, packed
from haloforge.verify.workplaces import Workplace

OPEN_FILES = 256
THREADS = 256
"""The thread limit for tests that may not start processes. It is high because tests of locks often
use a hundred threads."""
FORGED = "the tests were reported as passed, but they did not reach their end"
_CANNOT_BE_MARKED = (
    "haloforge cannot confirm that they run to their end, because it does not recognize how they "
    "are defined; write them as ordinary test functions"
)
_SKIPPED_TESTS_NOTE = "the project turns off some of its tests"
_TEST_SOURCE = re.compile(r"(?i)(?:test|spec).*\.(?:py|[cm]?[jt]sx?|rs|go|java|c|cc|cpp)$")
"""Matches the path of a source file if it contains "test" or "spec"."""
_TEST_OR_ASSERTION = re.compile(rb"assert|\btest|Test|raise")
_PAGE_BYTES = 4096
"""The minimum number of bytes that a file occupies in a sandbox."""
_MAX_REASON_CHARACTERS = 500  # An error quotes this much of the reference's diagnostics.
_STDERR_TAIL = 1000  # Diagnostics quote this many characters from the end of standard error.
_TOKEN_BYTES = 16
ExpectedTests = dict[str, bool]
"""Maps each test that must pass to whether it must also report the anti-forgery token."""


@dataclass(frozen=True)
class Run:
    """One run of a project's tests."""

    result: RunResult
    tests: dict[str, TestResult]
    is_repeatable: bool
    """Whether another run would end in the same way, which is not certain near a time limit."""

    @property
    def output(self) -> str:
        return (self.result.stderr + self.result.stdout).decode(errors="replace")

    def named(self, status: str) -> list[str]:
        """Returns the names of the tests with this status: `passed`, `failed` or `skipped`."""
        return [name for name, test in self.tests.items() if test.status == status]


@dataclass(frozen=True)
class SuiteResult:
    """The outcome of all tests of a run together, with the reason for a failure."""

    outcome: Outcome
    reason: str = ""
    failed_test: str | None = None
    message: str = ""
    """The message of `failed_test`."""

    def judgement(self, runs: list[Run], wanted: list[str], passed: ExpectedTests) -> Judgement:
        """Builds the judgement from this outcome, the `runs` that led to it, the names of the
        tests that had to pass (`wanted`), and those that `passed`."""
        runs_are_repeatable = all(run.is_repeatable for run in runs)
        return Judgement(
            self.outcome,
            compiled=self.outcome not in (Outcome.COMPILE_ERROR, Outcome.PROBLEM_ERROR),
            ran=self.outcome in (Outcome.PASSED, Outcome.WRONG_ANSWER) and self.reason != FORGED,
            tests_passed=len(passed.keys() & wanted),
            tests_total=len(wanted),
            diagnostics=self.reason,
            run_ms=sum(run.result.wall_ms for run in runs),
            is_repeatable=runs_are_repeatable and self.outcome is not Outcome.PROBLEM_ERROR,
            failed_test=self.failed_test,
        )


Running = Callable[[str], Run]
"""A function that runs the tests on a completion or on the reference. It takes the anti-forgery
token, or "" for a run without one."""


class Project:
    """A project whose tests judge the files that a completion writes.

    The problem's `project` must be a snapshot, a stored copy that cannot change. `place` has the
    sandbox, the settings and the installed libraries. Raises InputError if the problem's fields
    are inconsistent, and ResourceError if its test runner is not installed or the sandbox cannot
    grant its permissions. The judge for patches is a subclass, which overrides some of the
    methods.
    """

    def __init__(self, problem: Problem, place: Workplace) -> None:
        # A problem that has only `test_code` is converted to a small pytest project.
        self._problem = as_project(problem)
        self._place = place
        problem = self._problem
        problem_files = {name: text.encode() for name, text in problem.files.items()}
        self._tree: Tree = {
            **(project_tree(problem.project) if problem.project else {}),
            **problem_files,
        }
        self._runner, self._arguments = runner_of(problem.test_command, self._tree)
        self.version = self._runner.require(place)
        self.grantable = place.sandbox.permissions
        self.parser = Parser(place)
        if refused := [name for name in problem.permissions if name not in self.grantable]:
            notes = {"loopback": " (localhost networking)"}
            needed = " or ".join(f"'{name}'{notes.get(name, '')}" for name in refused)
            raise ResourceError(
                f"the {place.sandbox.tier} sandbox cannot safely give the permission {needed}, "
                "which the tests need; only bubblewrap can, so run "
                f"`{INSTALL}`, and allow user namespaces (see docs/sandbox.md)"
            )
        # Add the files that building the project generated, such as compiled extensions.
        generated = place.environment.generated if place.environment else {}
        for name, content in generated.items():
            # A generated `_version.py` replaces the project's own, unless the model writes it.
            is_version = VERSION_FILE.fullmatch(name.rpartition("/")[2])
            if name not in problem.solution_files and (is_version or name not in self._tree):
                self._tree[name] = content
        # The format says if the code is a whole file, one function, or fills a placeholder.
        self._format = format_of(problem)
        self._prepare()

    def _prepare(self) -> None:
        """Readies the project's files for completions, and enables skipped tests if the problem
        asks for that."""
        self._format.prepare(self._tree, self.parser)
        if self._problem.run_skipped:
            self._tree = edited(self._tree, self._runner.unskipped)

    @property
    def skips_tests(self) -> bool:
        """Whether the project marks some tests to be always skipped."""
        return edited(self._tree, self._runner.unskipped) != self._tree

    def with_skipped_tests(self) -> "Project":
        """Returns the same project with those tests turned on."""
        return Project(self._problem.model_copy(update={"run_skipped": True}), self._place)

    def judge(self, code: str, expected: ExpectedTests | None = None) -> Judgement:
        """Runs the tests on `code`, and returns the judgement.

        `expected` has the tests that must pass, as returned by `baseline` for the reference. If it
        is None, all tests must pass. Raises ProblemFaultError if the tests cannot be run.
        """
        files = files_of(code, self._problem.solution_files)
        judgement, _ = self._run_and_judge(lambda token: self.run(files, token), expected)
        return judgement

    def baseline(self, reference: str) -> ExpectedTests:
        """Returns the tests that the reference passes. Raises ProblemFaultError if it fails any
        test."""
        files = files_of(reference, self._problem.solution_files)
        _, passed = self._judge_reference(lambda token: self.run(files, token))
        return passed

    def _judge_reference(self, run_tests: Running) -> tuple[Judgement, ExpectedTests]:
        """Judges code that must pass, and returns the judgement and the tests that passed. Raises
        ProblemFaultError if the code does not pass."""
        judgement, expected = self._run_and_judge(run_tests, None, is_reference=True)
        if judgement.diagnostics == FORGED:
            # A reference does not forge, so its tests have a form that cannot be marked.
            raise UnrunnableTestsError(_CANNOT_BE_MARKED)
        if judgement.outcome is not Outcome.PASSED:
            reason = " ".join(judgement.diagnostics.split())[:_MAX_REASON_CHARACTERS]
            raise FailingReferenceError(reason)
        return judgement, expected

    def _run_and_judge(
        self, run_tests: Running, expected: ExpectedTests | None, is_reference: bool = False
    ) -> tuple[Judgement, ExpectedTests]:
        """Runs the tests and checks a pass for forgery. Returns the judgement and the tests that
        passed. The reference may skip tests, because its run decides which tests count."""
        token = secrets.token_hex(_TOKEN_BYTES)
        runs_once = self._runner.runs_once
        try:
            run = run_tests(token if runs_once else "")
        except NoFunctionError as error:
            return Judgement(Outcome.COMPILE_ERROR, diagnostics=str(error)), {}
        wanted = _wanted_tests(run, expected, may_skip=is_reference)
        result = self._outcome(run, wanted)
        # No test is yet known to report the token, so every value is False.
        passed = dict.fromkeys(run.named("passed"), False)
        if result.outcome is not Outcome.PASSED:
            library = self._missing_library(run) if expected is None else ""
            if library:
                # Return the problem error instead of raising it. A completion can forge a message
                # about a missing library, and that must not stop other completions.
                fault = UnrunnableTestsError(f"they import {library}, which the environment lacks")
                judgement = SuiteResult(Outcome.PROBLEM_ERROR).judgement([run], wanted, passed)
                return judgement.blaming(fault), passed
            return result.judgement([run], wanted, passed), passed
        # The tests passed. The run with marked tests must now show that they reached their end.
        runs = [run] if runs_once else [run, run_tests(token)]
        marked_run = runs[-1]
        if expected is None:
            # No baseline says which tests can report the token. Each of them must report it only
            # if the runner marks every kind of test, and this is not the trusted reference.
            must_report_token = runs_once and self._runner.marks_every_test and not is_reference
            expected = dict.fromkeys(passed, must_report_token)
        confirmed = self._tests_with_token(marked_run, token, expected)
        if not confirmed:
            return _result_without_token(marked_run).judgement(runs, wanted, passed={}), {}
        reported_token = {name: name in confirmed for name in passed}
        note = self._note_on_skips(run)
        success = SuiteResult(Outcome.PASSED, note).judgement(runs, wanted, reported_token)
        return replace(success, cause=VerdictCause.SKIPPED_TESTS if note else None), reported_token

    def _note_on_skips(self, run: Run) -> str:
        """Returns a note for the diagnostics if the project turns off some tests, or else ""."""
        skipped = run.named("skipped")
        if skipped:
            details = f"{len(skipped)} of {len(run.tests)}, such as {skipped[0]}"
            return f"{_SKIPPED_TESTS_NOTE} ({details})"
        return _SKIPPED_TESTS_NOTE if self._runner.hides_tests(self._arguments, self._tree) else ""

    def _tests_with_token(self, run: Run, token: str, expected: ExpectedTests) -> set[str]:
        """Returns the tests that reported the anti-forgery token, or an empty set if a test that
        must report it did not."""
        # A marked test passes with the token in a single run, but fails with it in a second run.
        candidates = run.named("passed" if self._runner.runs_once else "failed")
        confirmed = {name for name in candidates if token in run.tests[name].message}
        needed = {name for name, is_marked in expected.items() if is_marked}
        if not self._runner.runs_once:
            # These tests passed in the first run, so any failure in the second must show the token.
            needed.update(candidates)
        return confirmed if confirmed >= needed else set()

    def _outcome(self, run: Run, wanted: list[str]) -> SuiteResult:
        """Classifies a run in which the `wanted` tests must pass. It does not check for forgery."""
        run_failure = failure(run.result)
        if run_failure:
            exit_outcome, exit_reason = run_failure
            exceeded_limit = exit_outcome is not Outcome.RUNTIME_ERROR
            if exceeded_limit:
                return SuiteResult(exit_outcome, exit_reason)
        stderr = self._runner.errors(run.result)
        failed = run.named("failed")
        # If some tests passed and others failed, a build failure is not the outcome. Go still tests
        # the packages that compile.
        partly_passed = failed and run.named("passed")
        if run_failure and not partly_passed and self._runner.build_failure.search(run.output):
            return SuiteResult(Outcome.COMPILE_ERROR, stderr or run.output)
        if failed:
            return self._result_of_failed_tests(run, failed, stderr)
        passed = set(run.named("passed"))
        if missing := [name for name in wanted if name not in passed]:
            what = "was skipped" if missing[0] in run.tests else "did not run"
            reason = f"{missing[0]} {what} {stderr[-_STDERR_TAIL:]}".strip()
            return SuiteResult(Outcome.RUNTIME_ERROR, reason)
        if run_failure or not wanted:
            what = "the runner failed" if wanted else "no test ran"
            reason = f"{what}: {stderr[-_STDERR_TAIL:]}".strip(": ")
            return SuiteResult(Outcome.RUNTIME_ERROR, reason)
        return SuiteResult(Outcome.PASSED)

    def _result_of_failed_tests(self, run: Run, failed: list[str], stderr: str) -> SuiteResult:
        """Chooses the most informative of the `failed` tests, and reports it as the result."""
        if {"-x", "--exitfirst"}.intersection(self._arguments):
            # The runner stopped at the first failure, so the remaining tests never started.
            failed = failed[:1]
        # Prefer failures with a message. If a subtest fails, its parent test may have none.
        failed.sort(key=lambda name: not run.tests[name].message)
        # A test whose message shows no failed assertion has crashed, which takes precedence.
        crashed = [
            name for name in failed if not self._runner.assertion.search(run.tests[name].message)
        ]
        chosen = (crashed or failed)[0]
        outcome = Outcome.RUNTIME_ERROR if crashed else Outcome.WRONG_ANSWER
        test = run.tests[chosen]
        message = test.message.strip() or stderr[-_STDERR_TAIL:]
        # `failed_test` is set only if the name is a test, not a file, and its message is useful.
        is_explained = self._runner.is_test(test.name) and message not in ("", UNFINISHED)
        return SuiteResult(
            outcome, f"{chosen}: {message}", test.name if is_explained else None, message
        )

    def _missing_library(self, run: Run) -> str:
        """Returns the library whose absence made `run` fail, or "". A subclass overrides this."""
        return self._missing_library_in(run, self._tree)

    def _missing_library_in(self, run: Run, tree: Tree) -> str:
        """Returns the name of a library that the project imports and the run reports as missing, or
        "" if there is none."""
        messages = "\n".join([run.output, *(test.message for test in run.tests.values())])
        if not re.search(r"(?i)module|package|crate|import", messages):
            return ""
        name = missing_library(messages, "\n".join(file_text(tree, name) for name in tree))
        # A name that the project itself should provide is not a missing library.
        project_names = " ".join(
            [*tree, *self._problem.solution_files, file_text(tree, "Cargo.toml")]
        )
        # The stem of `./lib/my_util.h` is `my_util`, which also matches `my-util`.
        stem = name.strip("./").rpartition("/")[2].partition(".")[0]
        stem_pattern = re.escape(stem).replace("_", "[_-]")
        return "" if re.search(rf"\b{stem_pattern}\b", project_names) else name

    def run(self, solution: Mapping[str, str], token: str = "") -> Run:
        """Runs the tests once. `solution` maps each solution file to its code."""
        tree = self._marked_tree(self._tree, token)
        for name, code in solution.items():
            text = self._format.changed_file(
                tree, name, self._runner.without_tests(code), self.parser
            )
            tree[name] = text.encode(errors="replace")
        return self._launch(tree, [*solution], token)

    def _marked_tree(self, tree: Tree, token: str) -> Tree:
        """Returns a copy of `tree`. If the runner needs a second run to detect forgery and
        `token` is given, the tests are edited to fail with `token` when they reach their end."""
        if not token or self._runner.runs_once:
            return dict(tree)
        return edited(tree, lambda name, text: self._runner.marked(name, text, token))

    def _launch(
        self, tree: Tree, solution_files: list[str], token: str, max_wall_s: float = math.inf
    ) -> Run:
        """Runs the test command on `tree` in a sandbox, and reads the report. Tests with the same
        name get a suffix such as ` (2)`."""
        launch = self._runner.launch(self._arguments, tree, solution_files, self._place, token)
        outputs = self._cached_outputs(launch.tree)
        # The sandbox unpacks the entry READ_ONLY_TREE as read-only files.
        files = {**launch.files, READ_ONLY_TREE: packed(launch.tree, outputs.times)}
        size = sum(map(len, files.values())) + _PAGE_BYTES * len(launch.tree)
        limits = outputs.with_room(self._limits(size, launch.tree))
        limits = replace(limits, wall_s=min(limits.wall_s, max_wall_s))
        with outputs.beside(files) as all_files:
            result = self._place.sandbox.run(
                launch.argv,
                files=all_files,
                stdin=b"",
                limits=limits,
                executable=launch.executable,
                variables=split_variables(self._problem.test_command)[0],
            )
        tests = {}
        seen = Counter[str]()
        for test in self._runner.read(result):
            seen[test.name] += 1
            occurrence = seen[test.name]
            unique_name = test.name if occurrence == 1 else f"{test.name} ({occurrence})"
            tests[unique_name] = test
        return Run(result, tests, is_repeatable_run(result, limits.wall_s))

    def _trusted_tree(self) -> Tree:
        """Returns the tree from which the build cache is filled. It contains no code from any
        completion."""
        return {**dict.fromkeys(self._problem.solution_files, b""), **self._tree}

    @cached_property
    def _build_cache(self) -> BuildCache | None:
        """The compiled outputs that all completions reuse, or None if the runner needs no cache."""
        problem = self._problem
        place = self._place
        tree = self._trusted_tree()
        warming = self._runner.warming(self._arguments, tree, problem.solution_files, place)
        variables, _ = split_variables(problem.test_command)
        return build_cache(warming, place, self.version, variables) if warming else None

    @property
    def full_build_s(self) -> float:
        """An estimate of the seconds that a test run needs to compile the whole project, or 0 if
        the project has no build cache."""
        return self._build_cache.build_s if self._build_cache else 0.0

    def _shared_outputs(self, tree: Tree) -> CachedOutputs:
        """Returns the outputs in the project's build cache that are still valid for `tree`."""
        return self._build_cache.outputs_for(tree) if self._build_cache else NO_OUTPUTS

    def _cached_outputs(self, tree: Tree) -> CachedOutputs:
        """Returns the cached build outputs that a test run in `tree` can reuse. A subclass may
        take them from a cache for one problem instead of the project's."""
        return self._shared_outputs(tree)

    def _limits(self, size: int, tree: Tree) -> BoxLimits:
        """Returns the limits for a test run. They cover both compiling and running, unless the
        problem sets custom limits. The project's `size` in bytes is added to the disk limit."""
        settings = self._place.settings
        custom = self._problem.limits
        limits = run_limits(settings, custom)
        granted = self._problem.permissions
        starts_processes = self._runner.starts_processes or "processes" in granted
        threads = self._runner.least_threads if starts_processes else THREADS
        # The runner gives the time for its build as a multiple of that for one compilation.
        build_s = settings.compile_wall_s * self._runner.compilations
        test_files = (name for name in tree if _holds_tests(name, tree[name]))
        memory_mb = max(limits.memory_mb, settings.compile_memory_mb if starts_processes else 0)
        project_mb = size // MIB + 1  # The size is rounded up.
        # Each `custom` limit is None unless the problem sets it.
        return replace(
            limits,
            wall_s=custom.wall_s or limits.wall_s + build_s,
            cpu_s=custom.cpu_s or limits.cpu_s + build_s,
            memory_mb=custom.memory_mb or memory_mb,
            file_mb=limits.file_mb + project_mb + self._runner.build_mb,
            output_kb=custom.output_kb or max(limits.output_kb, self._runner.least_output_kb),
            # Besides the project's own files, there is room for as many folders or built files.
            files=limits.files + 2 * len(tree),
            single_process=not (starts_processes or custom.processes),
            open_files=OPEN_FILES,
            writes=True,
            spare_addresses_mb=self._runner.spare_addresses_mb,
            processes=custom.processes or max(limits.processes, threads),
            loopback="loopback" in granted,
            shared_memory="shared_memory" in granted,
            # With a writable tree, only the test files stay read-only.
            read_only_files=tuple(test_files) if "writable_tree" in granted else None,
        )


def _holds_tests(path: str, content: bytes | str) -> bool:
    """Returns whether a file is the source code of tests. A Python module in a test folder that has
    no tests or assertions counts as a fixture instead, which the tests may rewrite."""
    if not (isinstance(content, bytes) and _TEST_SOURCE.search(path)):
        return False
    is_module = path.endswith(".py") and "test" not in path.rpartition("/")[2].lower()
    return not is_module or _TEST_OR_ASSERTION.search(content) is not None


def _wanted_tests(run: Run, expected: ExpectedTests | None, may_skip: bool) -> list[str]:
    """Returns the tests that must pass, which always include any test that failed."""
    if expected is not None:
        names = [*expected]
    else:
        names = run.named("passed") if may_skip else [*run.tests]
    return [*dict.fromkeys([*names, *run.named("failed")])]


def _result_without_token(run: Run) -> SuiteResult:
    """Returns the result for a run that did not report the anti-forgery token. Either the run
    exceeded a limit, or the pass was forged."""
    limit = failure(run.result) if run.result.killed else None
    return SuiteResult(*limit) if limit else SuiteResult(Outcome.WRONG_ANSWER, FORGED)
