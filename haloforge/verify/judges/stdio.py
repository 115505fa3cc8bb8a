"""Judge `stdio`: runs a program on each test's input, in a new sandbox, and compares its output.

The expected output never enters that sandbox: outputs are compared outside, or by a checker in a
sandbox of its own. A right output counts only with exit status 0.
"""

import os
from dataclasses import replace

from haloforge.sandbox.limits import BoxLimits
from haloforge.sandbox.process import RunResult, sealed_file
from haloforge.schema import Outcome, Problem, Test
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges.comparison import excerpt, run_checker, same
from haloforge.verify.judges.compilation import compile_answer, run_command
from haloforge.verify.judges.judgement import Judgement, failure, is_lasting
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
    """Compile the answer once and run it on every test, up to a time-out or too much output. It has
    `ran` if it exited with status 0 on each, and printed something where it should."""
    built = compile_answer(answer, toolchain, sandbox, settings)
    if built.program is None:
        return built.failed(len(problem.tests))
    run, limits = run_command(toolchain, run_limits(settings, problem.limits))
    results: list[RunResult] = []
    with os.fdopen(sealed_file(toolchain.program, built.program)) as program:  # for all sandboxes
        files = {toolchain.program: program.fileno()}
        for test in problem.tests:
            stdin = test.stdin.replace("\r\n", "\n").encode()  # files saved on Windows
            wide = _with_output_of(test, limits)
            result = sandbox.run(run, files, stdin, wide, toolchain.executable, into_file=True)
            results.append(result)
            if result.timed_out or result.output_truncated:
                break
    runs = list(zip(problem.tests, results, strict=False))
    passed = _passed(problem, runs, sandbox, settings)
    failures: dict[Outcome, str] = {}
    for number, (result, right) in enumerate(zip(results, passed, strict=True), 1):
        outcome, reason = judge_run(result, right)
        if outcome is not Outcome.PASSED:
            failures.setdefault(outcome, f"test {number}: {reason}")
    # A crash or time-out says more than a wrong answer on another test.
    failures = dict(sorted(failures.items(), key=lambda item: item[0] is Outcome.WRONG_ANSWER))
    silent = any(test.stdout.strip() and not run.stdout.strip() for test, run in runs)
    return replace(
        built.judgement(),
        outcome=next(iter(failures), Outcome.PASSED),
        ran=not silent and all(result.clean for result in results),
        tests_passed=sum(passed),
        tests_total=len(problem.tests),
        diagnostics="\n".join([*failures.values(), *built.diagnostics.splitlines()]),
        run_ms=sum(result.wall_ms for result in results),
        lasting=built.lasting and all(is_lasting(result, limits.wall_s) for result in results),
    )


def _with_output_of(test: Test, limits: BoxLimits) -> BoxLimits:
    """`limits` that allow for twice the expected output."""
    output_kb = 2 * len(test.stdout) // 1024
    if output_kb <= limits.output_kb:
        return limits
    return replace(limits, output_kb=output_kb, file_mb=max(limits.file_mb, 2 * output_kb // 1024))


def _passed(
    problem: Problem,
    runs: list[tuple[Test, RunResult]],
    sandbox: Sandbox,
    settings: VerifySettings,
) -> list[bool]:
    """Whether each run exited with status 0 and printed what it should."""
    clean = [(test, run.stdout) for test, run in runs if run.clean]
    if clean and problem.checker is not None:
        right = run_checker(problem.checker, clean, sandbox, settings)
    else:
        how = problem.comparison, problem.float_tolerance, problem.ignore_case
        right = [same(stdout, test.stdout.encode(), *how) for test, stdout in clean]
    results = iter(right)
    return [run.clean and next(results) for _, run in runs]


def judge_run(result: RunResult, right: bool) -> tuple[Outcome, str]:
    """The outcome of one test, and why it failed. `right` is whether its output was."""
    if right:
        return failure(result) or (Outcome.PASSED, "")
    return failure(result) or (Outcome.WRONG_ANSWER, f"printed {excerpt(result.stdout)}")
