"""The `program` judge appends the tests to the solution, as MultiPL-E does (Cassano et al. 2023).

A failed test raises an exception or aborts, so MultiPL-E trusts the exit status. Here the program
must also print a random number after its last test, so that it cannot pass by exiting early with
status 0.

The solution runs in the same process as its tests. `canaries.py` exposes redefined assertions, but
a solution can still cheat by reading the number from its own file. Training therefore needs the
judge `calls`, which compares a function's results outside the program's sandbox.
"""

import re
import secrets
from dataclasses import replace

from haloforge.errors import UnrunnableTestsError
from haloforge.languages import LANGUAGES
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import MULTIPL_E_TAG, Extracted
from haloforge.verify.judges.assertions import failed_assertion
from haloforge.verify.judges.build import Build
from haloforge.verify.judges.canaries import canary_tests
from haloforge.verify.judges.compilation import run_command
from haloforge.verify.judges.judgement import Judgement, failure, is_repeatable_run
from haloforge.verify.judges.needs import missing_library
from haloforge.verify.limits import run_limits
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import Toolchain

FAILED_TEST = re.compile(rb"(?i)\bassertion|assertionerror|^\s*--- FAIL", re.M)
"""Matches the output of a failed assertion, which counts as a wrong answer and not as a crash."""
DISARMED = "the tests also pass if they expect wrong results, so the program has disabled them"
_CONTEXT_BEFORE = 5
_CONTEXT_AFTER = 1
"""If the secret number is printed with this many characters of the source before and after it, the
program has printed its own source."""


def judge_program(
    answer: Extracted,
    toolchain: Toolchain,
    problem: Problem,
    sandbox: Sandbox,
    settings: VerifySettings,
) -> Judgement:
    """Compiles and runs the solution and the problem's `test_code` as one program, which counts as
    one test. `answer` is the code that was extracted from a completion, and `toolchain` holds the
    commands that build and run it. Raises ProblemFaultError if the tests' form cannot be run."""
    judgement = _run_with_tests(answer, toolchain, problem, sandbox, settings)
    if judgement.outcome is not Outcome.PASSED:
        return judgement
    for tests in canary_tests(answer.code, problem.test_code or "", LANGUAGES[toolchain.language]):
        canary = problem.model_copy(update={"test_code": tests})
        if _run_with_tests(answer, toolchain, canary, sandbox, settings).outcome is Outcome.PASSED:
            return replace(
                judgement, outcome=Outcome.WRONG_ANSWER, tests_passed=0, diagnostics=DISARMED
            )
    return judgement


def _run_with_tests(
    answer: Extracted,
    toolchain: Toolchain,
    problem: Problem,
    sandbox: Sandbox,
    settings: VerifySettings,
) -> Judgement:
    secret = secrets.token_hex(16)
    language = LANGUAGES[toolchain.language]
    # `with_tests` joins the solution and the tests into one program. The tag MULTIPL_E_TAG asks for
    # the variant that behaves exactly like MultiPL-E's harness.
    official = language.with_tests_official if answer.tag == MULTIPL_E_TAG else None
    with_tests = official or language.with_tests
    # Problems with this judge are accepted only in languages that support appended tests.
    assert with_tests
    tests = problem.test_code or ""
    source = with_tests(answer.code, tests, secret)
    # Some tests need the compiler's built-in test harness, as Rust's `#[test]` does. The pattern
    # `for_harness` finds them, after `masked` has blanked out strings and comments.
    needs_harness = bool(
        language.for_harness and language.for_harness.search(language.masked(tests))
    )
    if needs_harness:
        toolchain = _with_test_harness(toolchain)
    command, limits = run_command(toolchain, run_limits(settings, problem.limits))
    command[1:1] = toolchain.assertions  # Insert options such as Java's `-ea` after the first word.
    with Build(replace(answer, code=source), toolchain, sandbox, settings) as build:
        if build.compilation.program is None:
            # The prelude is code that the problem puts before the solution.
            problem_code = f"{problem.prelude or ''}\n{tests}"
            library = missing_library(build.compilation.diagnostics, problem_code)
            if library and not _may_be_in_solution(library, problem):
                return _missing_library_error(library)
            return build.compilation.failed(tests_total=1)
        result = build.run(command, limits, into_file=True)
    built = build.compilation
    exit_outcome, exit_reason = failure(result) or (Outcome.PASSED, "")
    output = result.stdout + result.stderr
    reached_end = _printed_secret(secret, source, result.stdout, output)
    exited_with_error = exit_outcome is Outcome.RUNTIME_ERROR
    library = missing_library(output.decode(errors="replace"), tests) if exited_with_error else ""
    if library:
        return replace(_missing_library_error(library), compiled=True)
    if exited_with_error and _is_test_failure(result, toolchain, reached_end, needs_harness):
        outcome = Outcome.WRONG_ANSWER
        printed = (result.stderr + b"\n" + result.stdout).decode(errors="replace")
        assertion = failed_assertion(printed.replace(secret, ""), source, toolchain.source)
        reason = assertion or exit_reason
    elif exit_outcome is Outcome.PASSED and not reached_end:
        outcome = Outcome.RUNTIME_ERROR
        reason = "ended before its tests did"
    else:
        outcome = exit_outcome
        reason = exit_reason
    return replace(
        built.judgement(),
        outcome=outcome,
        ran=outcome in (Outcome.PASSED, Outcome.WRONG_ANSWER),
        tests_passed=int(outcome is Outcome.PASSED),
        tests_total=1,
        diagnostics="\n".join([*filter(None, [reason]), *built.diagnostics.splitlines()]),
        run_ms=result.wall_ms,
        is_repeatable=built.is_repeatable and is_repeatable_run(result, limits.wall_s),
    )


def _is_test_failure(
    result: RunResult, toolchain: Toolchain, reached_end: bool, uses_harness: bool
) -> bool:
    """Returns whether a program that exited with an error has failed a test instead of crashing."""
    output = result.stdout + result.stderr
    # Go also prints `--- FAIL` after a panic, which is a crash.
    assertion_failed = FAILED_TEST.search(output) and b"\npanic: " not in output
    # Tests that run to their end may report a failure by their exit status alone.
    failed_at_end = reached_end and result.exit_code is not None and not uses_harness
    # A shell script with `set -e` exits silently with status 1 at its first failed test.
    script_failed = toolchain.is_from_yaml and result.exit_code == 1 and not result.stderr
    return bool(assertion_failed or failed_at_end or script_failed)


def _with_test_harness(toolchain: Toolchain) -> Toolchain:
    """Returns the toolchain with the options that build and run the compiler's test harness."""
    build_option, run_option = toolchain.harness
    shell = toolchain.compile[:-1]
    build_script = toolchain.compile[-1].replace(" -o ", f" {build_option} -o ")
    return replace(toolchain, compile=(*shell, build_script), run=(*toolchain.run, run_option))


def _printed_secret(secret: str, source: str, stdout: bytes, all_output: bytes) -> bool:
    """Returns whether the program printed the secret number, other than as part of its own source.
    An unclosed here-document or PHP's `?>` prints the rest of the source, including the number."""
    start = source.find(secret)
    end = start + len(secret)
    with_context = source[max(0, start - _CONTEXT_BEFORE) : end + _CONTEXT_AFTER]
    return secret.encode() in stdout and with_context.encode(errors="replace") not in all_output


def _may_be_in_solution(name: str, problem: Problem) -> bool:
    """Returns whether a name that the tests import may be one that the solution has to define, such
    as `Shape` in Rust's `use Shape::*`. A reference would settle that."""
    if problem.reference or not name.isidentifier():
        return False
    shown = [problem.prefix or "", *problem.starter_code.values()]
    shown += [] if problem.prefix else [turn["content"] for turn in problem.turns()]
    return bool(re.search(rf"\b{name}\b", "\n".join(shown)))


def _missing_library_error(library: str) -> Judgement:
    """Returns the judgement for tests that import a library that is not installed. A program can
    forge that message, so the verifier checks it without the program."""
    error = UnrunnableTestsError(f"they import {library}, which is not installed")
    return Judgement(Outcome.PROBLEM_ERROR, is_repeatable=False).blaming(error)
