"""Runs a Python project's tests in the sandbox, in order to mine coding problems from it.

`check` validates a problem that asks for a function's body, and `caught_bugs` finds
bugs for problems that ask for a fix. Each of these steps returns a plain JSON value, so
that its result can be stored and reused.

A project's `grantable` permissions are those that this machine's sandbox can safely
give.

A test may need sandbox permissions, such as network access on loopback. The steps look for the
fewest permissions that suffice, so that mined problems do not weaken the sandbox without need.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations
from typing import Any, NamedTuple

from haloforge.data.mine import python
from haloforge.data.mine.findings import Reason, Trace
from haloforge.schema import Limits, Outcome, Problem
from haloforge.verify.edits.draft import EditError
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.project.judge import Project, Run
from haloforge.verify.storage.snapshots import project_tree
from haloforge.verify.verifier import Verifier

TEST_S = 10.0
"""The time limit in seconds for one test while it is traced."""
_WHOLE_SUITE_LIMITS = Limits(wall_s=1800, cpu_s=1800, output_kb=2**17)
# A project must name a solution file, even for runs that change nothing.
_PLACEHOLDER_SOLUTION = "haloforge_nothing.txt"
_SLOWDOWN = 3
"""A problem is kept only if its time limit leaves room for a solution, or a machine, that is this
many times slower."""
_SPARE_S = 1  # A run with a bug gets this much extra time, so that very fast tests have a margin.


def collect(verifier: Verifier, base: Problem, paths: Sequence[str]) -> list[Trace]:
    """Returns the tests that `base.test_command` finds in `paths`. Each result lists the sandbox
    permissions that are needed to load all the tests."""
    unprivileged = _collect_with(verifier, base, paths, permissions=())
    if _num_found(unprivileged) == len(unprivileged):
        return unprivileged
    grantable = _unchanged_project(verifier, base).grantable
    best = _collect_with(verifier, base, paths, grantable)
    # More permissions did not help. The failures from the run with all permissions are reported,
    # because they show the real causes.
    if _num_found(best) <= _num_found(unprivileged):
        return [
            *(each for each in unprivileged if each.status == "found"),
            *(each for each in best if each.status != "found"),
        ]
    # Each permission is dropped in turn, and stays dropped if no test is lost.
    for name in grantable:
        fewer_permissions = [each for each in best[0].permissions if each != name]
        traces = _collect_with(verifier, base, paths, fewer_permissions)
        if _num_found(traces) >= _num_found(best):
            best = traces
    return best


def _collect_with(
    verifier: Verifier, base: Problem, paths: Sequence[str], permissions: Sequence[str]
) -> list[Trace]:
    """Collects the tests once, in a sandbox with these permissions."""
    run_in_sandbox = partial(_run, verifier, base, permissions)
    traces = python.collect(run_in_sandbox, base.test_command, paths)
    return [each._replace(permissions=permissions) for each in traces]


def _num_found(traces: Sequence[Trace]) -> int:
    return sum(each.status == "found" for each in traces)


def trace(verifier: Verifier, base: Problem, tests: Sequence[str]) -> list[Trace]:
    """Runs the tests, and returns which functions each test reaches and the fewest sandbox
    permissions with which it passes."""
    grantable = _unchanged_project(verifier, base).grantable
    extra_permissions = [name for name in grantable if name not in base.permissions]
    first_traces = _run_tests(verifier, base, tests, added_permissions=())
    # Tests that do not pass with the base permissions run again with all permissions.
    not_passed = [name for name in tests if first_traces[name].status != "passed"]
    retries = _run_tests(verifier, base, not_passed, extra_permissions)
    # Tracing itself makes some tests fail, such as tests of deep recursion.
    failed_again = _with_status("failed", retries)
    untraced = _run_tests(verifier, base, failed_again, extra_permissions, traced=False)
    broken_by_tracing = _with_status("passed", untraced)
    for name in broken_by_tracing:
        retries[name] = retries[name]._replace(status="passed", message="")
    retried_passes = _with_status("passed", retries)
    for name, needed in _smaller_permissions(verifier, base, retried_passes, extra_permissions):
        # A test that passes although nothing has changed depends on chance or on other tests.
        is_flaky = not needed and name not in broken_by_tracing
        if is_flaky:
            del retries[name]  # Its first failure is reported.
        else:
            retries[name] = retries[name]._replace(permissions=[*base.permissions, *needed])
    for name in {*_with_status("slow", first_traces)} & {*_with_status("failed", retries)}:
        # A test that was slow at first and then failed is reported as slow. The retry has the
        # permission `processes`, which lowers the thread limit, and may fail only because of that.
        del retries[name]
    return [*(first_traces | retries).values()]


def _smaller_permissions(
    verifier: Verifier, base: Problem, tests: Sequence[str], extra_permissions: Sequence[str]
) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yields each test with the smallest subset of `extra_permissions` with which it passes. A test
    that needs all of them is left out."""
    unresolved = [*tests]
    for subset in _proper_subsets(extra_permissions):
        traces = _run_tests(verifier, base, unresolved, subset, traced=False)
        for name in _with_status("passed", traces):
            unresolved.remove(name)
            yield name, subset


def _run_tests(
    verifier: Verifier,
    base: Problem,
    tests: Sequence[str],
    added_permissions: Sequence[str],
    traced: bool = True,
) -> dict[str, Trace]:
    """Runs the tests once, and returns their traces by name."""
    permissions = [*base.permissions, *added_permissions]
    run_in_sandbox = partial(_run, verifier, base, permissions)
    traces = python.trace(run_in_sandbox, base.test_command, [*tests], TEST_S, traced)
    return {each.test: each._replace(permissions=permissions) for each in traces}


def _with_status(status: str, traces: Mapping[str, Trace]) -> list[str]:
    """Returns the names of the tests that have this status."""
    return [name for name, each in traces.items() if each.status == status]


def _proper_subsets(permissions: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """Yields every subset of `permissions` except the whole set, the smallest first."""
    for size in range(len(permissions)):
        yield from combinations(permissions, size)


def functions(verifier: Verifier, base: Problem, tests: Sequence[str]) -> list[Any]:
    """Parses the project's files, and returns the functions that could become problems, along with
    any warnings, as JSON values. The project's Python parses them if it is newer than haloforge's.
    """
    # Latin-1 turns any bytes into text without loss, so the files can be sent as JSON.
    texts = {
        path: content.decode("latin-1")
        for path, content in project_tree(str(base.project)).items()
        if path.endswith(python.SUFFIX) and isinstance(content, bytes)
    }
    return _unchanged_project(verifier, base).parser(python.candidate_rows, texts, tests)


def check(verifier: Verifier, problem: Problem, wrong: Sequence[str]) -> Reason | None:
    """Returns the reason to leave a problem out, or None if it is good. A problem is good if its
    real body passes twice and quickly enough, and all the `wrong` function bodies fail."""
    project = verifier.project(problem)
    allowed_s = _allowed_s(verifier, problem)
    [reference] = problem.reference.values()

    def project_within(seconds: float) -> Project:
        return verifier.project(_failing_fast(problem, seconds))

    # Speed is checked with the sandbox's deadline instead of a measured time, because the deadline
    # does not depend on how busy the machine is.
    first = project_within(allowed_s).judge(reference)
    if first.outcome is Outcome.TIMEOUT:
        return Reason.TOO_SLOW
    if first.outcome is not Outcome.PASSED:
        return Reason.FLAKY
    # Wrong bodies get a short time limit, because they often make a test wait forever.
    quick_project = project_within(allowed_s + _SLOWDOWN * first.run_ms / 1000)
    if any(quick_project.judge(body).outcome is Outcome.PASSED for body in wrong):
        return Reason.WEAK_TESTS
    return None if project.judge(reference).outcome is Outcome.PASSED else Reason.FLAKY


class CaughtBug(NamedTuple):
    """A bug that a test catches: its index among the tried bugs, the test's name, and its
    message."""

    position: int
    test: str
    diagnostics: str


def caught_bugs(
    verifier: Verifier, problem: Problem, bugs: Sequence[tuple[str, str]], wanted: int
) -> list[CaughtBug] | Reason:
    """Returns the first `wanted` usable bugs, or the reason why there are none. Each of `bugs` is a
    pair of a patch and its fix.

    A bug is usable if the same test catches it in two runs, and its fix undoes it. The unchanged
    project must pass its tests quickly enough, both before and after the bugs are tried.
    """
    allowed_s = _allowed_s(verifier, problem)

    def project_with(patch: str | None, seconds: float) -> PatchedProject:
        """Returns the project with a bug's `patch` applied, and with a limit of `seconds`."""
        return verifier.patched_project(_failing_fast(problem, seconds, setup_patch=patch))

    original = project_with(None, allowed_s)
    # Judging an empty set of changes runs the tests on the project as it is.
    first = original.judge_changes({})
    if first.outcome is not Outcome.PASSED:
        return Reason.TOO_SLOW if first.outcome is Outcome.TIMEOUT else Reason.FLAKY
    usable: list[CaughtBug] = []
    for index, (patch, fix) in enumerate(bugs):
        # The time limit is short, because a bug often makes a test loop forever.
        limit_s = min(allowed_s, _SPARE_S + _SLOWDOWN * first.run_ms / 1000)
        project = project_with(patch, limit_s)
        judgement = project.judge_changes({})
        # A bug is skipped if no test is named as failed. A timeout, a crash or a module that does
        # not load gives too little information for a prompt.
        test = judgement.failed_test
        if test is None or project.judge_changes({}).failed_test != test:
            continue
        if _fix_undoes_bug(project, fix, problem):
            usable.append(CaughtBug(index, test, judgement.diagnostics))
        if len(usable) == wanted:
            break
    if not usable:
        return Reason.WEAK_TESTS
    return usable if original.judge_changes({}).outcome is Outcome.PASSED else Reason.FLAKY


def _fix_undoes_bug(project: PatchedProject, fix: str, problem: Problem) -> bool:
    """Returns whether `fix` restores the original file, or at least makes the tests pass."""
    try:
        changes = project.changes(fix)
    except EditError:
        return False
    [path] = problem.solution_files
    is_original = changes == {path: project_tree(str(problem.project))[path]}
    return is_original or project.judge_changes(changes).outcome is Outcome.PASSED


def _allowed_s(verifier: Verifier, problem: Problem) -> float:
    """Returns the seconds that the tests may take on the project's real code, which is a fraction
    of the limit that a model's completion will get."""
    settings = verifier.settings
    return (problem.limits.wall_s or settings.run_wall_s + settings.compile_wall_s) / _SLOWDOWN


def _failing_fast(problem: Problem, seconds: float, **changed: Any) -> Problem:
    """Returns `problem` with the time limit `seconds`, and with tests that stop at the first
    failure."""
    limits = problem.limits.model_copy(update={"wall_s": seconds})
    command = [*problem.test_command, python.STOP_AT_FAILURE]
    return problem.model_copy(update={"limits": limits, "test_command": command, **changed})


def _unchanged_project(verifier: Verifier, base: Problem, **changed: Any) -> Project:
    """Returns the unchanged project, with limits that are large enough for its whole test suite."""
    changed |= {"solution_files": [_PLACEHOLDER_SOLUTION], "limits": _WHOLE_SUITE_LIMITS}
    return verifier.project(base.model_copy(update=changed))


def _run(
    verifier: Verifier,
    base: Problem,
    permissions: Sequence[str],
    command: Sequence[str],
    files: Mapping[str, str],
    token: str,
) -> Run:
    """Runs a test `command` on the unchanged project, with the extra `files`. Passing tests report
    the secret `token`, which tells a real pass from a forged one."""
    project = _unchanged_project(
        verifier, base, test_command=command, files=files, permissions=permissions
    )
    return project.run({}, token)
