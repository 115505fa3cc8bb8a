"""The `stdio` judge runs a program on each test's input in a new sandbox, and checks its output.

The expected output never enters the program's sandbox. Outputs are compared outside it, or by the
problem's checker in a separate sandbox. A correct output counts only if the exit status is 0.
"""

from dataclasses import replace

from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem, Test
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges.build import Build
from haloforge.verify.judges.comparison import beginning, excerpt, outputs_match, run_checker
from haloforge.verify.judges.compilation import run_command
from haloforge.verify.judges.judgement import (
    FailedTest,
    Judgement,
    failure,
    is_repeatable_run,
    with_failures,
)
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain


def judge_stdio(
    answer: Extracted,
    toolchain: Toolchain,
    problem: Problem,
    sandbox: Sandbox,
    settings: VerifySettings,
) -> Judgement:
    """Compiles the program once and runs it on every test.

    `answer` is the code that was extracted from a completion, and `toolchain` is its compiler.
    Testing stops early after a timeout or too much output. The judgement's `ran` is true if the
    program exited with status 0 on every test, and printed something whenever output was expected.
    """
    command, limits = run_command(toolchain, run_limits(settings, problem.limits))
    results: list[RunResult] = []
    with Build(answer, toolchain, sandbox, settings) as build:
        if build.compilation.program is None:
            return build.compilation.failed(len(problem.tests))
        for test in problem.tests:
            # Test files that were saved on Windows have CRLF line ends.
            stdin = test.stdin.replace("\r\n", "\n").encode()
            # Standard output goes into a file instead of a pipe, as in programming contests.
            result = build.run(command, _with_room_for_output(test, limits), stdin, into_file=True)
            results.append(result)
            if result.timed_out or result.output_truncated:
                break
    built = build.compilation
    runs = list(zip(problem.tests, results, strict=False))  # Tests that did not run are left out.
    passed = _passed(problem, runs, sandbox, settings)
    failures: dict[Outcome, FailedTest] = {}
    for number, (result, right) in enumerate(zip(results, passed, strict=True), 1):
        outcome, reason = judge_run(result, right)
        if outcome is not Outcome.PASSED:
            shown = beginning(result.stdout) if outcome is Outcome.WRONG_ANSWER else f"({reason})"
            failures.setdefault(outcome, FailedTest(f"test {number}: {reason}", number, shown))
    lacks_output = any(test.stdout.strip() and not run.stdout.strip() for test, run in runs)
    return replace(
        with_failures(built.judgement(), failures),
        ran=not lacks_output and all(result.clean for result in results),
        tests_passed=sum(passed),
        tests_total=len(problem.tests),
        run_ms=sum(result.wall_ms for result in results),
        is_repeatable=built.is_repeatable
        and all(is_repeatable_run(result, limits.wall_s) for result in results),
    )


def _with_room_for_output(test: Test, limits: BoxLimits) -> BoxLimits:
    """Returns `limits`, raised if necessary to allow twice the test's expected output. The output
    goes into a file, so the limit on files is raised too, to twice the new limit on output."""
    output_kb = 2 * len(test.stdout) // 1024
    if output_kb <= limits.output_kb:
        return limits
    file_mb = max(limits.file_mb, 2 * output_kb // 1024)
    return replace(limits, output_kb=output_kb, file_mb=file_mb)


def _passed(
    problem: Problem,
    runs: list[tuple[Test, RunResult]],
    sandbox: Sandbox,
    settings: VerifySettings,
) -> list[bool]:
    """Returns for each run whether it exited with status 0 and printed a correct output."""
    # A run is `clean` if it exited with status 0 within its limits.
    clean_runs = [(test, run.stdout) for test, run in runs if run.clean]
    if clean_runs and problem.checker is not None:
        is_correct = run_checker(problem.checker, clean_runs, sandbox, settings)
    else:
        options = problem.comparison, problem.float_tolerance, problem.ignore_case
        is_correct = [
            outputs_match(stdout, test.stdout.encode(), *options) for test, stdout in clean_runs
        ]
    results = iter(is_correct)  # Only the runs that ended without a failure have a value here.
    return [run.clean and next(results) for _, run in runs]


def judge_run(result: RunResult, right: bool) -> tuple[Outcome, str]:
    """Returns the outcome of one test and the reason for a failure. `right` says whether the output
    was correct."""
    if right:
        return failure(result) or (Outcome.PASSED, "")
    return failure(result) or (Outcome.WRONG_ANSWER, f"printed {excerpt(result.stdout)}")
