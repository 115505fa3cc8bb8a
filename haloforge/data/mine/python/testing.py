"""Finds and traces a project's tests with pytest, which also runs unittest's tests.

Mining turns a project's functions into problems, so it must know which tests call which
functions. The calls are recorded in the sandbox by the pytest plugin in `plugin.py`.

Tested code runs in pytest's process, so it could forge pytest's report. A pass therefore counts
only if the test reports a secret random token when it reaches its end.

The option `BY_POSITION` makes the report number a test's parametrized cases, as in `a.py::test@0`.
"""

import inspect
import json
import re
import secrets
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

import pytest

from haloforge.data.mine.findings import Trace
from haloforge.data.mine.python import children, plugin
from haloforge.schema import Outcome
from haloforge.verify.judges.judgement import failure
from haloforge.verify.project.judge import Run
from haloforge.verify.project.pytest_setup import BY_POSITION, CASES
from haloforge.verify.project.python_checks import REPORT_FD
from haloforge.verify.project.runner import UNFINISHED

Running = Callable[[Sequence[str], Mapping[str, str], str], Run]
"""A function that runs a test command in the project. Its arguments are the command, extra files,
and the secret token that proves that a test passed."""
_PLUGIN = "haloforge_trace"
_REWRITTEN_BYTES = 12_000
"""If a problem's test files have at most this many bytes, pytest rewrites their assertions, so that
failed assertions show their values."""
_STDERR_TAIL_CHARACTERS = 4000


def collect(run: Running, command: Sequence[str], where: Sequence[str]) -> list[Trace]:
    """Collects the tests in the paths `where`, and returns them with the status `found`. Files that
    fail to load or are skipped are returned too, with their status."""
    ran = run([*command, BY_POSITION, "--collect-only", *where], {}, "")
    traces = []
    for name, test in ran.tests.items():
        if test.message == UNFINISHED:  # No test runs here, so a collected test is never finished.
            traces.append(Trace(name, "found"))
        else:
            traces.append(Trace(name or "pytest", test.status, test.message))
    if traces or ran.result.exit_code == pytest.ExitCode.NO_TESTS_COLLECTED:
        return traces
    return [Trace("pytest", "failed", _exit_reason(ran))]


def trace(
    run: Running,
    command: Sequence[str],
    tests: Sequence[str],
    seconds: float,
    with_calls: bool = True,
) -> list[Trace]:
    """Runs each test once, with a time limit of `seconds`, and returns its trace. If a test ends
    the process, the remaining tests run in a new process. If `with_calls` is false, the tests run
    without tracing.

    A status is `passed`, `failed`, `skipped`, `slow` for a test that exceeded the limit, or
    `unproven` for a pass without the token.
    """
    traces: list[Trace] = []
    while tests:
        token = secrets.token_hex(16)
        paths = dict.fromkeys(file_of(test) for test in tests)
        # The tracing plugin reads this request from a file. `cases` is the name of another pytest
        # plugin, which numbers parametrized cases. `fd` is the report's file descriptor, and
        # `children` is the source of the module that traces child processes.
        request = json.dumps(
            {
                "tests": tests,
                "seconds": seconds,
                "cases": CASES,
                "fd": REPORT_FD,
                "calls": with_calls,
                "children": inspect.getsource(children),
            }
        )
        files = {f"{_PLUGIN}.py": inspect.getsource(plugin), plugin.REQUEST: request}
        options = (BY_POSITION, "-p", _PLUGIN, "--continue-on-collection-errors")
        ran = run([*command, *options, *paths], files, token)
        traced = dict(_plugin_reports(ran.result.stdout.decode(errors="replace")))
        unfinished = [name for name in tests if name in ran.tests and name not in traced]
        # After an internal error of pytest, a new process would fail in the same way.
        if "INTERNALERROR" in ran.output and not traced:
            unfinished = []
        # The first unfinished test ended the process, so it is reported. The others run again.
        remaining = unfinished[1:]
        for name in tests:
            if name not in remaining:
                status, message = _status_and_message(ran, name, token)
                traces.append(Trace(name, status, message, **traced.get(name, {})))
        tests = remaining
    return traces


def _status_and_message(ran: Run, test: str, token: str) -> tuple[str, str]:
    """Returns the status and the message for the trace of one test of a run."""
    # If a test has a second result, it comes from the test's teardown or from a subtest.
    results = [ran.tests[name] for name in (test, f"{test} (2)") if name in ran.tests]
    status = "failed"
    message = UNFINISHED
    if results:
        failures = [result for result in results if result.status == "failed"]
        decisive = failures[0] if failures else results[0]
        status = decisive.status
        message = decisive.message
    if status == "passed" and message != token:
        # Without the token, the judge could not tell this pass from a forged one.
        status = "unproven"
    if plugin.TIMED_OUT in message:
        status = "slow"
    if message == token:
        return status, ""
    if message == UNFINISHED:
        return status, _exit_reason(ran)
    return status, message


def file_of(test: str) -> str:
    return test.partition("::")[0]


def function_of(test: str) -> str:
    """Returns a test's name without the suffix `@N` that selects one of its parametrized cases."""
    return re.sub(r"@\d+$", "", test)


def without_parameters(test: str) -> str:
    """Returns a test's name from pytest's report without its bracketed parameters."""
    return test.partition("[")[0]


def command_for(
    command: Sequence[str], tests: Sequence[str], files: Mapping[str, bytes]
) -> list[str]:
    """Returns the command that runs only these tests. The parametrized cases of one function are
    selected together by their positions, as in `test_io.py::test_read@0,3`."""
    cases = defaultdict(list)
    for test in tests:
        function = function_of(test)
        position = test.removeprefix(function).removeprefix("@")
        cases[function].append(position)
    test_bytes = sum(len(files.get(path, b"")) for path in {*map(file_of, tests)})
    # Rewriting assertions is slow for large test files, so these keep `--assert=plain`.
    words = [word for word in command if word != "--assert=plain" or test_bytes > _REWRITTEN_BYTES]
    return [
        *words,
        *(f"{name}@{','.join(positions)}".removesuffix("@") for name, positions in cases.items()),
    ]


def _exit_reason(ran: Run) -> str:
    """Returns the reason why a run ended before its tests had finished."""
    if ended := failure(ran.result):
        outcome, _ = ended
        if outcome is not Outcome.RUNTIME_ERROR:
            return f"the sandbox ended it ({outcome})"
    stderr = ran.result.stderr.decode(errors="replace").strip()
    return stderr[-_STDERR_TAIL_CHARACTERS:] or UNFINISHED


def _plugin_reports(output: str) -> Iterator[Any]:
    """Yields each pair of a test's name and its trace that the plugin printed."""
    for line in output.split("\n"):
        if line.startswith(plugin.MARK):
            with suppress(ValueError):  # The process was killed while it wrote the line.
                yield json.loads(line.removeprefix(plugin.MARK))
