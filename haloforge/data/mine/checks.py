"""The steps of mining that run tests in the sandbox. Their results are plain JSON values."""

from collections.abc import Mapping, Sequence
from functools import partial

from haloforge.data.mine import python
from haloforge.data.mine.found import Reason, Trace
from haloforge.schema import Limits, Outcome, Problem
from haloforge.verify.project.judge import Run
from haloforge.verify.verifier import Verifier

TEST_S = 10.0
"""The longest that one test may take while it is traced."""
_WHOLE_RUN = Limits(wall_s=1800, cpu_s=1800, output_kb=2**17)
_NOTHING = "haloforge_nothing.txt"
_SLOWER = 3
"""A kept problem has time for a completion, or a machine, that is this many times slower."""


def collect(verifier: Verifier, base: Problem, paths: Sequence[str]) -> list[Trace]:
    """The tests of the project of `base` that its `test_command` finds in `paths`."""
    return python.collect(partial(_run, verifier, base), base.test_command, paths)


def trace(verifier: Verifier, base: Problem, tests: Sequence[str]) -> list[Trace]:
    """What each of these tests reaches."""
    return python.trace(partial(_run, verifier, base), base.test_command, tests, TEST_S)


def check(verifier: Verifier, problem: Problem, wrong: Sequence[str]) -> Reason | None:
    """Why the problem must be left out; None if its reference passes twice, and in good time, and
    all `wrong` bodies fail."""
    project, settings = verifier.project(problem), verifier.settings
    [reference] = problem.reference.values()
    allowed_s = (settings.run_wall_s + settings.compile_wall_s) / _SLOWER
    first = project.judge(reference)
    if first.outcome is Outcome.TIMEOUT or first.run_ms > 1000 * allowed_s:
        return Reason.TOO_SLOW
    if first.outcome is not Outcome.PASSED:
        return Reason.FLAKY
    # A wrong body often makes a test wait forever.
    limits = Limits(wall_s=allowed_s + _SLOWER * first.run_ms / 1000)
    hasty = verifier.project(problem.model_copy(update={"limits": limits}))
    if any(hasty.judge(body).outcome is Outcome.PASSED for body in wrong):
        return Reason.WEAK_TESTS
    return None if project.judge(reference).outcome is Outcome.PASSED else Reason.FLAKY


def _run(
    verifier: Verifier, base: Problem, command: Sequence[str], files: Mapping[str, str], token: str
) -> Run:
    changed = {"test_command": [*command], "files": files, "limits": _WHOLE_RUN}
    problem = base.model_copy(update={**changed, "solution_files": [_NOTHING]})
    return verifier.project(problem).run({}, token)
