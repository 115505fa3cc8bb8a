"""The `calls` judge tests a function in any language with arguments and expected results.

The program gets only the arguments. Its results are compared outside its sandbox, so it cannot earn
a reward by tampering with assertions, equality or files.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from haloforge.languages.calls import HARNESSES
from haloforge.languages.calls.signature import parse_signature
from haloforge.languages.calls.values import Call, matches, scale_of
from haloforge.languages.calls.wire import ARGUMENTS_FILE, decode_results, encode_arguments
from haloforge.sandbox.process import RunResult
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.extract import Extracted
from haloforge.verify.judges.build import Build
from haloforge.verify.judges.compilation import run_command
from haloforge.verify.judges.given_code import given_by, with_implicit_imports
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

_SHOWN_CHARACTERS = 300
# The output limit grows by this many bytes for each character of the expected results. In the
# binary result format, even a one-digit list element takes a type tag and a 64-bit word.
_WIRE_BYTES_PER_CHARACTER = 8


def judge_calls(
    answer: Extracted,
    toolchain: Toolchain,
    problem: Problem,
    sandbox: Sandbox,
    settings: VerifySettings,
) -> Judgement:
    """Judges the code in `answer`. It is compiled once, and all calls are made in one process,
    within one time limit."""
    # The harness generates code that reads the arguments, calls the function and prints results.
    harness = HARNESSES[toolchain.language]
    signature = parse_signature(problem.signature or "")
    calls = problem.calls()
    code = answer.code
    # A base model continues the code in `prefix` until a stop string, which may cut off the closing
    # braces. They are added back here.
    if problem.prefix is not None and harness.language.braces:
        code += "\n}" * harness.language.open_braces(code)
    if toolchain.language == "python":
        code = with_implicit_imports(code)
    solution = harness.solution(code, signature, given_by(problem, toolchain.language))
    source = replace(answer, code=harness.program(solution))
    command, limits = run_command(toolchain, run_limits(settings, problem.limits))
    # For this judge, a test's `stdout` holds the expected result of its call.
    results_kb = _WIRE_BYTES_PER_CHARACTER * sum(len(test.stdout) for test in problem.tests) // 1024
    limits = replace(limits, output_kb=limits.output_kb + results_kb)
    with Build(source, toolchain, sandbox, settings, solution=answer.code) as build:
        if build.compilation.program is None:
            return build.compilation.failed(len(calls))
        run = build.run(command, limits, files={ARGUMENTS_FILE: encode_arguments(calls, signature)})
    built = build.compilation

    results = decode_results(run.stdout, len(calls))
    tolerance = problem.float_tolerance or harness.tolerance_for(solution)
    scale = None if problem.float_tolerance else scale_of(calls)
    passed = [
        matches(result, call.expected, tolerance, scale)
        for result, call in zip(results, calls, strict=False)
    ]
    failures = _failures(solution.name, calls, results, passed, run)
    return replace(
        with_failures(built.judgement(), failures),
        # `ran` means that the program did not crash, even if its results were wrong.
        ran=all(outcome is Outcome.WRONG_ANSWER for outcome in failures),
        tests_passed=sum(passed),
        tests_total=len(calls),
        run_ms=run.wall_ms,
        is_repeatable=built.is_repeatable and is_repeatable_run(run, limits.wall_s),
    )


def _failures(
    name: str, calls: Sequence[Call], results: list[Any], passed: list[bool], run: RunResult
) -> dict[Outcome, FailedTest]:
    """Describes the first failed test for each outcome."""

    def failed(index: int, what: str) -> FailedTest:
        # The brackets of the list of arguments are dropped.
        arguments = _shown(calls[index].arguments)[1:].removesuffix("]")
        expected = _shown(calls[index].expected)
        reason = f"{name}({arguments}) {what}; expected {expected}"
        return FailedTest(f"test {index + 1}: {reason}", index + 1, f"({reason})")

    failures = {}
    if len(results) < len(calls):
        outcome, reason = failure(run) or (Outcome.RUNTIME_ERROR, "ended without a result")
        failures[outcome] = failed(len(results), reason)
    elif ending := failure(run):
        outcome, reason = ending
        failures[outcome] = FailedTest(f"after its last test, the program {reason}")
    if not all(passed):
        index = passed.index(False)
        failures[Outcome.WRONG_ANSWER] = failed(index, f"returned {_shown(results[index])}")
    return failures


def _shown(value: Any) -> str:
    text = repr(value)
    return text if len(text) <= _SHOWN_CHARACTERS else f"{text[:_SHOWN_CHARACTERS]}..."
