"""The steps of mining that run a whole test command in the sandbox, in any language.

Mining makes problems from a repository, for example by adding bugs or by taking commits that fix
one. Each step returns a plain JSON value, so that its result can be stored.

`verifier.patched_project(problem)` gives a project whose tests can be run with changed
files. Its `run_trusted` runs them once. Its `prove` also checks the pass for forgery,
as judging does, and raises ProblemFaultError for a failure.
"""

import functools
import math
import textwrap
from collections.abc import Sequence
from typing import Any, NamedTuple

from haloforge.data.mine.bug_prompt import excerpt, failure_report
from haloforge.data.mine.causes import Cause, cause_in, too_slow
from haloforge.data.mine.findings import Reason
from haloforge.errors import (
    InputError,
    ProblemFaultError,
)
from haloforge.schema import Outcome, Problem
from haloforge.verify.edits.draft import Changes
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.project.judge import Run, SuiteResult
from haloforge.verify.verifier import Verifier

# The limits for a run of all the project's tests.
WHOLE_RUN_S = 1800
_OUTPUT_KB = 2**17
_SLOWDOWN = 3
"""A problem's time limit allows the model's code or a machine to be slower by this factor."""
# The time limit that is assumed for a problem that sets none.
_DEFAULT_LIMIT_S = 15
_MAX_TIMEOUTS = 2
"""A function is given up after this many of its bugs have hung, since each takes a long time."""
_MAX_CAUSE_CHARS = 160
_REASON_BY_OUTCOME: dict[str, Reason] = {
    Outcome.PASSED: Reason.WEAK_TESTS,
    Outcome.COMPILE_ERROR: Reason.BUGS_DO_NOT_COMPILE,
}
# If a function's bugs are lost for several reasons, the first of these is reported. Its tests are
# called weak only if they notice none of the bugs that compile.
_BY_PRECEDENCE = (
    Reason.BUGS_FAIL_TYPE_CHECK,
    Reason.FLAKY,
    Reason.BUGS_ONLY_CRASH,
    Reason.WEAK_TESTS,
    Reason.BUGS_DO_NOT_COMPILE,
)


class Suite(NamedTuple):
    """The result of one run of a test command."""

    outcome: str
    failure: str
    """A description of the first failed test, or of why no test ran."""
    failed_test: str | None
    tests: list[tuple[str, str, str]]
    """Each test's name, its status, and the file or test program that it belongs to."""
    seconds: float
    permissions: Sequence[str] = ()
    """The extra permissions that the sandbox gave the tests, such as `loopback`."""
    cause: Sequence[str] = ()
    """The fields of the `Cause` of the failure, if it is a known one."""
    full_build_s: float = 0.0
    """About how many more seconds the run would take if it had to compile the whole project."""

    @property
    def is_too_slow(self) -> bool:
        return self.outcome == Outcome.TIMEOUT

    def named(self, status: str) -> list[str]:
        """Returns the names of the tests with this status. If several tests share a name and one of
        them failed, the name counts only as failed."""
        names = dict.fromkeys(name for name, each, _ in self.tests if each == status)
        if status == "failed":
            return [*names]
        failed = {name for name, each, _ in self.tests if each == "failed"}
        return [name for name in names if name not in failed]


def with_time_for(problem: Problem, seconds: float) -> Problem:
    """Returns `problem` with a longer time limit if its tests, which took `seconds`, need one. The
    limit is rounded up to whole minutes, so that most runs of mining give the same limit."""
    if _SLOWDOWN * seconds <= (problem.limits.wall_s or _DEFAULT_LIMIT_S):
        return problem
    minutes = math.ceil(_SLOWDOWN * seconds / 60) + 1  # One minute is spare.
    return _with_time_limit(problem, 60 * minutes)


def whole_suite(verifier: Verifier, problem: Problem) -> Suite:
    """Runs all tests of the unchanged project. The result has the fewest sandbox permissions that
    let the largest number of tests pass."""

    def run_with(permissions: Sequence[str]) -> Suite:
        granted = problem.model_copy(update={"permissions": permissions})
        suite = attempt(verifier, granted, patch=None, seconds=WHOLE_RUN_S)
        return suite._replace(permissions=permissions)

    def num_passed(suite: Suite) -> int:
        return len(suite.named("passed"))

    unprivileged = run_with([])
    if unprivileged.outcome in (Outcome.PASSED, Outcome.TIMEOUT):
        return unprivileged
    grantable = verifier.patched_project(problem).grantable
    best = run_with(grantable)
    if num_passed(best) <= num_passed(unprivileged):
        # The failure to report is the one that no permission can remove.
        failure = best.failure or unprivileged.failure
        return unprivileged._replace(failure=failure, cause=best.cause)
    # Each permission is dropped in turn, and stays dropped if no passing test is lost.
    for name in grantable:
        fewer = run_with([each for each in best.permissions if each != name])
        if num_passed(fewer) >= num_passed(best):
            best = fewer
    return best


def attempt(verifier: Verifier, problem: Problem, patch: str | None, seconds: float) -> Suite:
    """Runs the tests once after applying `patch`, which is trusted because mining itself made
    it."""
    limits = _with_time_limit(problem, seconds).limits.model_copy(update={"output_kb": _OUTPUT_KB})
    project = verifier.patched_project(problem.model_copy(update={"limits": limits}))
    return _run_and_explain(project, project.changes(patch) if patch else {}, problem)


def time_unchanged_project(verifier: Verifier, problem: Problem, seconds: float) -> float | str:
    """Checks that the unchanged project passes its tests as a correct solution must. Returns the
    time in seconds if it does, and otherwise how they fail."""
    try:
        return verifier.patched_project(_with_time_limit(problem, seconds)).prove({}).run_ms / 1000
    except ProblemFaultError as error:
        return error.without_place


def try_bugs(
    verifier: Verifier, problem: Problem, patches: Sequence[str], wanted: int, seconds: float
) -> list[tuple[int, str, str, float]] | Reason:
    """Returns the first `wanted` bugs that compile and that the same test catches in two runs, or
    the reason why there is none.

    Each of the `patches` adds one bug. Each result has the bug's index in `patches`, the test's
    name, its failure report, and the time of the run. `seconds` is about the time of one run.
    """
    limit_s = 1 + _SLOWDOWN * seconds  # One second is spare.
    # All bugs are applied as changes to the same project, so that they share one build cache.
    project = verifier.patched_project(_with_time_limit(problem, limit_s))
    caught = []
    reasons = set()
    num_timeouts = 0
    # The project may have type errors even without a bug. They are computed only if needed.
    existing_errors = functools.cache(lambda: project.type_errors({}))
    for position, bug in enumerate(map(project.changes, patches)):
        first = _summarise(*project.run_trusted(bug))
        # A bug is skipped if no test is named as failed. A timeout, or a crash without a message,
        # gives too little information for a prompt.
        if not first.failed_test:
            reasons.add(_REASON_BY_OUTCOME.get(first.outcome, Reason.BUGS_ONLY_CRASH))
            num_timeouts += first.is_too_slow
            if num_timeouts == _MAX_TIMEOUTS:
                break
            continue
        _, second = project.run_trusted(bug)
        if second.failed_test != first.failed_test:
            reasons.add(Reason.FLAKY)
            continue
        # Types are checked separately, because most test runners strip TypeScript's types without
        # checking them.
        type_errors = problem.language == "typescript" and project.type_errors(bug)
        if type_errors and type_errors > existing_errors():
            reasons.add(Reason.BUGS_FAIL_TYPE_CHECK)
            continue
        caught.append((position, first.failed_test, first.failure, first.seconds))
        if len(caught) == wanted:
            break
    return caught or next((each for each in _BY_PRECEDENCE if each in reasons), Reason.NO_MUTATION)


def try_commit(
    verifier: Verifier, problem: Problem, seconds: float, always_failing: Sequence[str] = ()
) -> dict[str, Any] | tuple[Reason, Sequence[str]]:
    """Runs the tests before and after a commit's fix. Returns the lists `fail_to_pass` and
    `pass_to_pass`, the failure before the fix, and the run time. A second pair of runs, with the
    lists in place, must confirm the result.

    If the commit gives no problem, it returns the reason, and the fields of its `Cause` if there is
    one. The tests in `always_failing` fail even in today's project, so they explain nothing.
    """
    problem = _with_time_limit(problem, seconds)
    try:
        project = verifier.patched_project(problem)
        after = _run_and_explain(project, project.fix, problem)
    except InputError as error:  # For example, the commit's package.json is not valid.
        return Reason.FAILS_AFTER, Cause(str(error))
    except ProblemFaultError as error:  # For example, the commit needs a crate that was dropped.
        return Reason.FAILS_AFTER, Cause(f"its {error.lead}{error.reason}")
    failure_line = textwrap.shorten(after.failure, _MAX_CAUSE_CHARS, placeholder=" ...")
    fails_after = Reason.FAILS_AFTER, after.cause or Cause(failure_line)
    if not (passing := after.named("passed")):
        return (Reason.TOO_SLOW, too_slow(seconds)) if after.is_too_slow else fails_after
    before = _summarise(*project.run_trusted({}))
    if before.is_too_slow:
        return Reason.TOO_SLOW, too_slow(seconds)
    passed_before = {*before.named("passed")}
    skipped_before = {*before.named("skipped")}
    fail_to_pass = [name for name in passing if name not in passed_before | skipped_before]
    pass_to_pass = [name for name in passing if name in passed_before]
    test_lists = {"fail_to_pass": fail_to_pass, "pass_to_pass": pass_to_pass}
    # The fix repairs no test, because the tests either still fail or passed even without it.
    if before.outcome == Outcome.PASSED or not fail_to_pass:
        has_other_failures = {*after.named("failed")} - {*always_failing}
        return fails_after if has_other_failures else (Reason.PASSES_BEFORE, ())
    # The second pair of runs begins here. The fix must pass, and the old code must fail again.
    project_with_lists = verifier.patched_project(problem.model_copy(update=test_lists))
    try:
        project_with_lists.prove(project_with_lists.fix)
    except ProblemFaultError:
        return Reason.FLAKY, ()
    failing = problem.model_copy(update={"fail_to_pass": fail_to_pass})
    second_before = _summarise(*verifier.patched_project(failing).run_trusted({}))
    passed_without_fix = {*second_before.named("passed")} & {*fail_to_pass}
    if second_before.outcome == Outcome.PASSED or passed_without_fix:
        return Reason.FLAKY, ()
    failure_fields = {"test": second_before.failed_test or "", "failure": second_before.failure}
    return {**test_lists, **failure_fields, "seconds": max(after.seconds, before.seconds)}


def _run_and_explain(project: PatchedProject, changes: Changes, problem: Problem) -> Suite:
    """Runs the tests with trusted changes, and looks for a known cause if they do not pass."""
    run, result = project.run_trusted(changes)
    suite = _summarise(run, result)._replace(full_build_s=project.full_build_s)
    if result.outcome is Outcome.PASSED:
        return suite
    library = project.missing_library_after(changes, run)
    return suite._replace(cause=cause_in(run.output, library, problem.language or "") or ())


def _summarise(run: Run, result: SuiteResult) -> Suite:
    """Reduces a run of the tests and its overall result to the plain values in a `Suite`."""
    test = result.failed_test
    return Suite(
        outcome=result.outcome,
        failure=failure_report(test, result.message) if test else excerpt(result.reason),
        failed_test=test,
        tests=[(each.name, each.status, each.suite) for each in run.tests.values() if each.name],
        seconds=run.result.wall_ms / 1000,
    )


def _with_time_limit(problem: Problem, seconds: float) -> Problem:
    limits = problem.limits.model_copy(update={"wall_s": seconds})
    return problem.model_copy(update={"limits": limits})
