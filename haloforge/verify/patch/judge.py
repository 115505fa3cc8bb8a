"""Applies a completion's edits to a fresh copy of a project, restores its tests, and runs them.

As in SWE-bench, a problem may list the tests that the fix must repair (`fail_to_pass`) and those
that it must not break (`pass_to_pass`). The problem's `setup_patch` gives the project the state
that the model sees, for example by adding a bug. Its `test_patch` and `hidden_files` add the hidden
tests. Tests and their configuration are "protected": a completion's changes to them are undone.

The base class `Project` runs the tests and detects forged passes, by making each test
report a secret `token` when it reaches its end. It provides `_tree` (the project's
files by path), `_runner` (pytest, for example), `_arguments` (the runner's arguments)
and `_place` (the sandbox, settings and libraries).
"""

import json
import math
import re
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import cached_property, partial
from typing import NamedTuple

from haloforge.errors import (
    InputError,
    ProblemFaultError,
)
from haloforge.sandbox.limits import BoxLimits
from haloforge.schema import Outcome, Problem
from haloforge.schema.sample import VerdictCause
from haloforge.verify.edits.completions import changes_of, edited_draft
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.edits.draft import (
    Changes,
    Draft,
    EditError,
    check_folders,
    with_changes_applied,
)
from haloforge.verify.judges.judgement import Judgement
from haloforge.verify.patch.listed import NOT_FOUND, Lists
from haloforge.verify.patch.protected import Protected
from haloforge.verify.project.builds import BuildCache, build_cache
from haloforge.verify.project.judge import ExpectedTests, Project, Run, SuiteResult
from haloforge.verify.project.pytest_setup import LISTED
from haloforge.verify.project.python_checks import HIDDEN
from haloforge.verify.project.runner import HOW_TO_INSTALL, TestResult, split_variables
from haloforge.verify.project.typescript import type_errors
from haloforge.verify.storage.outputs import NO_OUTPUTS, CachedOutputs
from haloforge.verify.storage.trees import Tree, edited, file_text
from haloforge.verify.workplaces import Workplace
from haloforge.verify.workspace.workspace import Workspace

_SPARE_S = 60
_MAX_SLOWDOWN = 10
"""A completion's tests may take `_SPARE_S` seconds plus this multiple of the reference's time."""
SLOW_MS = 4000
"""If all tests together take longer than this, the `fail_to_pass` tests may be run first."""
_EARLY_SHARE = 0.3
"""The `fail_to_pass` tests are run first only if they take less than this share of the time."""
_PYTHON_TESTS = re.compile(r"(?:.*/)?(?:test[^/]*|[^/]*_tests?)\.py")
_NO_FILE = ""  # This stands for the path of a test whose name does not begin with a file.


class Baseline(NamedTuple):
    """What is measured once for a problem, before any of its completions is judged."""

    expected: ExpectedTests | None = None
    """The tests that the reference passes, or None if there is no reference."""
    run_ms: float | None = None
    """How long the tests took with the reference."""
    present: Sequence[str] = ()
    """The tests of the unchanged project, which a completion must not make disappear. They are
    recorded only if the problem has neither a reference nor test lists."""
    fails_early: bool = False
    """Whether the `fail_to_pass` tests are run alone first, which rejects most wrong completions
    quickly."""
    secret_files: Sequence[str] = ()
    """The files with hidden tests that the project's code must not open."""


NO_BASELINE = Baseline()


class PatchedProject(Project):
    """A problem for the `patch` judge. Raises InputError if the problem's setup patch, test patch
    or reference does not apply."""

    def __init__(self, problem: Problem, place: Workplace) -> None:
        self._reference = problem.reference.get(problem.language or "")
        if self._reference:
            # Drop the permissions that the sandbox cannot grant. Running the reference will show
            # whether the tests work without them.
            granted = [name for name in problem.permissions if name in place.sandbox.permissions]
            problem = problem.model_copy(update={"permissions": granted})
        super().__init__(problem, place)

    def _prepare(self) -> None:
        """Applies the setup patch, and reads the hidden tests and the reference. The base class's
        constructor calls this method."""
        problem = self._problem
        self._original = self._tree
        self._tree = with_changes_applied(
            self._tree, self._changes_in_field("setup_patch", problem.setup_patch)
        )
        self._hidden = self._changes_in_field("test_patch", problem.test_patch)
        self._hidden |= {path: text.encode() for path, text in problem.hidden_files.items()}
        named = self._runner.named_by_scripts(self._tree)
        environment = self._place.environment
        self._protected = Protected(problem, self._tree, self._hidden, environment, named)
        self._lists = Lists(problem.fail_to_pass, problem.pass_to_pass)
        self.fix = self._changes_in_field("reference", self._reference)
        """The changes that the reference makes. They are empty if there is no reference."""

    def _trusted_tree(self) -> Tree:
        """Returns the tree that fills the shared build cache. It lacks the `setup_patch`, so that
        all bugs of a project share one cache."""
        return with_changes_applied(self._original, self._hidden)

    @cached_property
    def _problem_cache(self) -> BuildCache | None:
        """The cache for incremental builds of this problem, or None if the runner has none."""
        tree = with_changes_applied(self._tree, self._hidden)
        place = self._place
        build = self._runner.incremental(self._arguments, tree, place)
        if not build:
            return None
        variables, _ = split_variables(self._problem.test_command)
        return build_cache(build, place, self.version, variables, base=self._shared_outputs)

    def _cached_outputs(self, tree: Tree) -> CachedOutputs:
        """Returns the build outputs that a test run can reuse. They come from this problem's cache
        if it has one, and otherwise from the cache that the project's problems share."""
        if self._problem_cache:
            return self._problem_cache.outputs_for(tree)
        return self._shared_outputs(tree)

    def _changes_in_field(self, field: str, edits: str | None) -> Changes:
        """Returns the changes that the `edits` in one of the problem's fields make. Raises
        InputError if they do not apply or change nothing."""
        try:
            changes = self.changes(edits) if edits else {}
        except EditError as error:
            raise InputError(
                f"field '{field}' does not apply to the project as a patch: {error}"
            ) from None
        if edits and not changes:
            raise InputError(f"field '{field}' changes no file; give a diff with an edit")
        return changes

    def changes(self, edits: str) -> Changes:
        """Returns the changes that a completion's edits make to the project, which does not have
        its hidden tests yet. Raises EditError if an edit fails."""
        problem = self._problem
        return changes_of(edits, self._tree, problem.solution_files, problem.function, self.parser)

    def draft(self, edits: str) -> Draft:
        """Applies a completion's edits to an in-memory copy of the project, and returns that draft.
        Its notes list the parts of the completion that the tests will not see. Raises EditError if
        an edit fails."""
        draft = Draft(
            self._tree, self._problem.solution_files, is_restored=self._protected.__contains__
        )
        changes = edited_draft(edits, draft, self._problem.function, self.parser).changes
        unprotected = {path: new for path, new in changes.items() if path not in self._protected}
        # Check again without the protected files: a restored file may conflict with a new folder.
        check_folders(self._tree, unprotected)
        if unprotected:
            draft.notes += [
                f"{path}, which is restored" for path in changes if path not in unprotected
            ]
        return draft

    def diff(self, changes: Changes) -> str:
        return diff_of(self._tree, changes)

    def workspace(self, limits: BoxLimits) -> Workspace:
        """Returns a workspace, which is a sandbox in which the model can run commands. It contains
        the project without its hidden tests. Commands get at least the memory, processes and
        permissions that the tests get."""
        shell = self._runner.shell(self._tree, self._place)
        test_limits = self._limits(size=0, tree={})
        limits = replace(
            limits,
            memory_mb=max(limits.memory_mb, test_limits.memory_mb),
            processes=max(limits.processes, test_limits.processes),
            file_mb=limits.file_mb + self._runner.build_mb,
            spare_addresses_mb=test_limits.spare_addresses_mb,
            loopback=test_limits.loopback,
            shared_memory=test_limits.shared_memory,
        )
        tree = shell.tree | self._precompiled
        # Leave out any .git folder, because the repository's history could contain the fix.
        tree = {path: tree[path] for path in tree if ".git" not in path.lower().split("/")}
        workspace = Workspace(
            self._place.sandbox,
            tree,
            limits,
            beside=shell.files,
            executable=shell.executable,
            tracked=[path for path in self._tree if path in tree],
            outputs=self._shared_outputs(tree) if self._runner.shares_cache else NO_OUTPUTS,
        )
        command_variables, _ = split_variables(self._problem.test_command)
        workspace.variables |= command_variables
        with ExitStack() as on_error:
            on_error.callback(workspace.close)
            workspace.set_up(shell.argv)
            on_error.pop_all()
        return workspace

    def check_tests(self) -> None:
        """Raises InputError if a test in the problem's lists does not exist.

        Tests can be inherited or generated, so a test whose name does not appear in its file is run
        to find out whether it exists.
        """
        tree = with_changes_applied(self._tree, self._hidden)
        words_in_file = dict[str, set[str]]()
        doubtful = []
        for name in self._lists.names:
            file = name.partition("::")[0]
            path = file if file in tree else _NO_FILE
            if path not in words_in_file:
                words_in_file[path] = self._words_in(path, tree)
            function = _without_parameters(name.removeprefix(path))
            if not words_in_file[path].issuperset(re.findall(r"\w+", function)):
                doubtful.append(name)
        if not doubtful:
            return
        for test in self._run(self.fix, Lists(doubtful)).tests.values():
            if test.message == NOT_FOUND:
                raise InputError(f"{test.name}: {NOT_FOUND}")

    def _words_in(self, path: str, tree: Tree) -> set[str]:
        """Returns the words in a file's path and text. For `_NO_FILE`, it reads all test files, or
        else the whole project."""
        if path == _NO_FILE:
            paths = self._runner.test_files(self._arguments, tree) or [*tree]
        else:
            paths = [path]
        texts = (f"{each} {file_text(tree, each)}" for each in paths)
        return {word for text in texts for word in re.findall(r"\w+", text)}

    def measure(self) -> Baseline:
        """Runs the tests with the reference and on the unchanged project, and returns the baseline.
        Raises ProblemFaultError unless the reference passes and the unchanged project fails."""
        # A test may give its own file to the project as an example.
        secret_files = [
            path
            for path, content in self._hidden.items()
            if isinstance(content, bytes)
            and _PYTHON_TESTS.fullmatch(path)
            and (self.fix or b"__file__" not in content)
        ]
        baseline = Baseline(secret_files=secret_files)
        if self.fix:  # First, the reference must pass.
            baseline = self._measure_reference(secret_files)
        # Second, the project must fail without any change.
        fail_to_pass = Lists(self._lists.fail_to_pass, required=baseline.expected)
        unchanged_run = self._run({}, fail_to_pass, max_wall_s=_time_limit_s(baseline))
        self._check_unchanged_run(unchanged_run, fail_to_pass, baseline)
        # Third, that run shows if it saves time to run the `fail_to_pass` tests before the others.
        ran_only_fail_to_pass = fail_to_pass.names and self._runner.skips_unlisted
        if ran_only_fail_to_pass and _is_worth_running_first(unchanged_run, baseline):
            # A test may depend on earlier tests, so check that `fail_to_pass` can run alone.
            alone = self._run(self.fix, fail_to_pass)
            return baseline._replace(fails_early=not alone.named("failed"))
        # Finally, if nothing says which tests must pass, record which tests exist. This is done
        # only for runners that detect forgery in a single run, such as pytest.
        knows_required_tests = self.fix or fail_to_pass.names
        if knows_required_tests or not self._runner.runs_once:
            return baseline
        tests = unchanged_run.tests.values()
        present = [_without_parameters(test.name) for test in tests if test.name]
        return baseline._replace(present=present)

    def _measure_reference(self, secret_files: Sequence[str]) -> Baseline:
        """Runs the reference. If it fails without the `secret_files`, none is kept secret."""
        # A listed name may match several tests, and `required` says which of them must pass. That
        # is not known before this run, so with `required=()` one passing match is enough.
        both_lists = replace(self._lists, required=())
        run_tests = partial(self._run, self.fix, both_lists, secret_files=secret_files)
        try:
            judgement, expected = self._judge_reference(run_tests)
        except ProblemFaultError:
            if not secret_files:
                raise
            return self._measure_reference(secret_files=())
        return Baseline(expected, judgement.run_ms, secret_files=secret_files)

    def _check_unchanged_run(self, run: Run, lists: Lists, baseline: Baseline) -> None:
        """Raises ProblemFaultError if the unchanged project passes, or lacks a library."""
        if baseline.expected and not lists.names:
            deciding_tests = [*baseline.expected]
        else:
            deciding_tests = [*run.tests]
        if self._outcome(run, deciding_tests).outcome is Outcome.PASSED:
            raise ProblemFaultError(
                "tests pass without any change", verdict_cause=VerdictCause.PASSES_UNCHANGED
            )
        if self.fix:
            return  # The reference has passed, so the tests have the libraries that they need.
        tree = with_changes_applied(self._tree, self._hidden)
        library = self._missing_library_in(run, tree)
        if library:
            raise ProblemFaultError(
                f"tests import {library}, which the environment lacks", advice=HOW_TO_INSTALL
            )

    def run_trusted(self, changes: Changes) -> tuple[Run, SuiteResult]:
        """Runs the tests once with trusted changes, which do not come from a completion, and
        returns the run and its result. The run is not checked for forgery, and skipped tests are
        ignored."""
        run = self._run(changes, replace(self._lists, required=()))
        return run, self._outcome(run, [*run.named("passed"), *run.named("failed")])

    def missing_library_after(self, changes: Changes, run: Run) -> str:
        """Returns the library that a run with these trusted changes did not find, or ""."""
        tree = with_changes_applied(self._tree, changes | self._hidden)
        return self._missing_library_in(run, tree)

    def type_errors(self, changes: Changes) -> int:
        """Returns the number of errors that the TypeScript compiler finds after these changes."""
        source = min(self._problem.solution_files, default="")
        return type_errors(with_changes_applied(self._tree, changes), self._place, source)

    def prove(self, changes: Changes) -> Judgement:
        """Checks that these changes pass the tests, including the check for forgery, and returns
        the judgement. Raises ProblemFaultError if they fail."""
        lists = replace(self._lists, required=())
        judgement, _ = self._judge_reference(partial(self._run, changes, lists))
        return judgement

    def judge_changes(self, changes: Changes, baseline: Baseline = NO_BASELINE) -> Judgement:
        """Runs the tests with these changes, which may be empty, and returns the judgement."""
        if baseline.expected and changes == self.fix:
            # The changes equal the reference, which `measure` has already run.
            tests = len(baseline.expected)
            run_ms = baseline.run_ms or 0.0
            passed = Judgement(Outcome.PASSED, compiled=True, ran=True, run_ms=run_ms)
            return replace(passed, tests_passed=tests, tests_total=tests)
        if changes and all(path in self._protected for path in changes):
            why = f"it changes only tests or their configuration, such as {min(changes)}"
            return Judgement(Outcome.NO_CODE, diagnostics=why)
        lists = replace(self._lists, required=baseline.expected)

        def run_tests(token: str) -> Run:
            if baseline.fails_early:
                only_fail_to_pass = replace(lists, pass_to_pass=())
                run = self._run(changes, only_fail_to_pass, max_wall_s=_time_limit_s(baseline))
                if run.named("failed"):
                    return run
            run = self._run(changes, lists, token, _time_limit_s(baseline), baseline.secret_files)
            return _with_vanished_tests_skipped(run, baseline.present)

        judgement, _ = self._run_and_judge(run_tests, baseline.expected)
        return judgement

    def _missing_library(self, run: Run) -> str:
        """Reports no missing library. `measure` has already checked for one, so a completion cannot
        blame its failure on the environment."""
        return ""

    @cached_property
    def _precompiled(self) -> Tree:
        """Extra files, such as byte code, that make the project's tests start faster."""
        return self._runner.precompiled(self._tree, self._place)

    def _run(
        self,
        changes: Changes,
        lists: Lists,
        token: str = "",
        max_wall_s: float = math.inf,
        secret_files: Sequence[str] = (),
    ) -> Run:
        """Runs the tests once with these changes and the hidden tests. Changes to protected files
        and to inline tests are undone. The result has only the tests in `lists`, unless these are
        empty."""
        unprotected = {path: new for path, new in changes.items() if path not in self._protected}
        changed_files = with_changes_applied({}, unprotected)
        sources = edited(changed_files, self._with_original_inline_tests)
        tree = with_changes_applied(self._tree, unprotected | self._hidden) | sources
        if self._problem.run_skipped:  # Turn on the tests that the project has marked as skipped.
            tree = edited(tree, self._runner.unskipped)
        tree = self._marked_tree(tree, token) | self._precompiled
        if secret_files:
            tree[HIDDEN] = json.dumps(secret_files).encode()
        if not lists.names:
            return self._launch(tree, [*sources], token, max_wall_s)
        # This file tells pytest to run only the listed tests.
        tree[LISTED] = json.dumps(lists.names).encode()
        return lists.narrowed(self._launch(tree, [*sources], token, max_wall_s))

    def _with_original_inline_tests(self, path: str, text: str) -> str:
        """Returns an edited source file with any tests inside it restored, as Rust's may be."""
        return self._runner.with_tests_of(path, text, self._tree, self._arguments, self._place)


def _without_parameters(test: str) -> str:
    """Turns a name such as `test_add[1-2]` into `test_add`."""
    return test.partition("[")[0]


def _with_vanished_tests_skipped(run: Run, original_tests: Sequence[str]) -> Run:
    """Adds the `original_tests` that are missing from `run` as skipped tests, which fail the
    completion. An original test may be named by its function, or by its whole file."""
    functions = {_without_parameters(name) for name in run.tests}
    files = {name.partition("::")[0] for name in run.tests}
    seen = functions | files
    vanished = {name: TestResult(name, "skipped") for name in original_tests if name not in seen}
    return replace(run, tests=run.tests | vanished)


def _is_worth_running_first(fail_to_pass_run: Run, baseline: Baseline) -> bool:
    """Returns whether all tests together are slow, and the `fail_to_pass` tests much faster."""
    all_tests_ms = baseline.run_ms or 0.0
    return all_tests_ms > max(SLOW_MS, fail_to_pass_run.result.wall_ms / _EARLY_SHARE)


def _time_limit_s(baseline: Baseline) -> float:
    if baseline.run_ms is None:
        return math.inf
    return _SPARE_S + _MAX_SLOWDOWN * baseline.run_ms / 1000
