"""Runs a program that uses unittest's text runner, such as Django's `runtests.py`, in a sandbox.

It prints one line of JSON for each test. To prove that a pass is not forged, the message of a
passed test is a secret token, which is sent only if the test reached its end and the assertion
methods still work.

This module is sent to the sandbox as text and must run on Python 3.6 (see `python_scripts.py`).

The model's solution runs in the same process as the tests, and could tamper with them.
The judge, outside the sandbox, therefore passes the token in a request file that is
deleted before the solution loads.
"""

import functools
import json
import os
import re
import runpy
import sys
import traceback
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from haloforge.verify.project.pytest_setup import LISTED, activate, aliases, import_roots
from haloforge.verify.project.python_checks import (
    Comparisons,
    exit_status,
    hide_tests,
    marked,
    open_report,
    take_request,
    unittest_assertions_work,
)

_SET_UP_NAME = re.compile(r"setUp(?:Class|Module) \((.*)\)")
"""Matches the name under which unittest reports a failed setup, such as `setUpClass
(module.Class)`."""


def _name_of(test: Any) -> str:
    """Returns a test's name in the form `method (module.Class) - docstring`. Returns "" for
    unittest's placeholder for a module that failed to load."""
    if type(test).__module__ == "unittest.loader":
        return ""
    case, _, method = test.id().rpartition(".")
    description = (test.shortDescription() or "").strip()
    return f"{method} ({case})" + (f" - {description}" if description else "")


def _tests_in(suite: Any) -> "Iterator[Any]":
    """Yields the test cases in a nested suite."""
    if isinstance(suite, unittest.TestCase):
        yield suite
    else:
        for each in suite:
            yield from _tests_in(each)


def _error_message(error: Any) -> str:
    return "".join(traceback.format_exception_only(error[0], error[1]))


class _Recorder:
    """Reports the outcome of each test by intercepting the calls to unittest's result object."""

    def __init__(self, tests: "list[Any]", token: str, send: "Callable[..., None]") -> None:
        self._token = token
        self._send = send
        # Key the tests by identity, because equal tests may run twice. Keep references to them,
        # because a suite drops each test after running it.
        self._tests = {id(test): test for test in tests}
        self._names = {id(test): _name_of(test) for test in tests}
        self._ended: set[int] = set()
        self._statuses: dict[int, str] = {}
        # Announce each test, and wrap its method so that `_record_end` runs if it completes.
        for test in self._tests.values():
            send(self._names[id(test)], "queued", "")
            method = getattr(test, test._testMethodName)
            setattr(
                test,
                test._testMethodName,
                marked(method, functools.partial(self._record_end, test)),
            )

    def _record_end(self, test: Any) -> None:
        """Notes that a test ran to its end, unless the solution has disabled the assertions."""
        # Only a doctest has a checker. If it accepts "2" for "1", it has been tampered with.
        checker = getattr(test, "_dt_checker", None)
        if unittest_assertions_work() and not (checker and checker.check_output("1", "2", 0)):
            self._ended.add(id(test))

    def watch(self, result: Any) -> Any:
        """Patches a unittest result object so that its outcomes are also reported, and returns
        it."""
        handlers: dict[str, Callable[..., None]] = {
            "addSuccess": lambda test: self._report(test, "passed"),
            "addFailure": lambda test, error: self._report(test, "failed", _error_message(error)),
            "addError": lambda test, error: self._report(test, "failed", _error_message(error)),
            "addSkip": lambda test, reason: self._report(test, "skipped", reason),
            "addExpectedFailure": lambda test, error: self._report(test, "skipped"),
            "addUnexpectedSuccess": lambda test: self._report(test, "failed", "unexpected success"),
            "addSubTest": self._on_subtest,
        }
        for name, handler in handlers.items():
            setattr(result, name, functools.partial(_call_both, handler, getattr(result, name)))
        return result

    def _on_subtest(self, test: Any, subtest: Any, error: Any) -> None:
        if error is not None:
            self._report(test, "failed", _error_message(error) + subtest._subDescription())

    def _report(self, test: Any, status: str, message: str = "") -> None:
        # A subtest is reported as its parent test, which is its `test_case`.
        if id(test) not in self._tests:
            test = getattr(test, "test_case", test)
        if id(test) in self._tests:
            self._record(id(test), status, message)
            return
        fixture = _SET_UP_NAME.fullmatch(str(test))
        if not fixture:
            # The teardown of a class or a module failed.
            self._send(str(test), status, message)
            return
        # A setup failed or was skipped, so its outcome applies to all of its tests.
        for key, each in self._tests.items():
            if key not in self._statuses and each.id().startswith(f"{fixture[1]}."):
                self._record(key, status, message)

    def _record(self, key: int, status: str, message: str) -> None:
        """Reports a test's status if it has changed. A passed test can still fail later, but a
        failure is final."""
        if self._statuses.get(key) not in (status, "failed"):
            self._statuses[key] = status
            is_proven = status == "passed" and key in self._ended
            self._send(self._names[key], status, self._token if is_proven else message)


def _call_both(
    first: "Callable[..., None]", second: "Callable[..., None]", *arguments: Any
) -> None:
    first(*arguments)
    second(*arguments)


def _record_runs(token: str, send: "Callable[..., None]") -> None:
    """Patches unittest's text runner so that it runs only the listed tests, keeps them in this
    process, and reports their results."""
    # The optional file LISTED names the tests to run. `aliases` gives all spellings of a test's
    # name.
    listed = set(json.loads(Path(LISTED).read_text())) if Path(LISTED).exists() else None
    original_run = unittest.TextTestRunner.run
    active_runners: list[object] = []

    def is_wanted(test: Any) -> bool:
        name = _name_of(test)
        return listed is None or not name or bool(aliases(name) & listed)

    def run(runner: Any, suite: Any) -> Any:
        if active_runners:
            # This nested run was started by a test of a test runner, so it is not recorded.
            return original_run(runner, suite)
        tests = [*filter(is_wanted, _tests_in(suite))]
        recorder = _Recorder(tests, token, send)
        make_result = runner._makeResult
        runner._makeResult = lambda: recorder.watch(make_result())
        active_runners.append(runner)
        try:
            return original_run(runner, unittest.TestSuite(tests))
        finally:
            active_runners.clear()

    unittest.TextTestRunner.run = run  # type: ignore[method-assign, assignment]


def main() -> int:
    """Runs the requested tests, and returns the exit status. The request's arguments are the
    command line after `python`: either `-m unittest ...` or `SCRIPT ...`."""
    request = take_request()
    send = open_report()
    comparisons = Comparisons(request["solution_files"])
    # These are the folders from which the project's packages are imported.
    roots = import_roots(request)
    _record_runs(request.pop("token"), send)
    sys.path[:0] = roots
    hide_tests()
    # Create a virtual environment, so that child processes import the same modules.
    activate(request, roots)
    # Django must not start parallel workers, whose results would not be recorded.
    os.environ["DJANGO_TEST_PROCESSES"] = "1"
    status: object = 0
    try:
        if request["arguments"][0] == "-m":
            sys.argv = request["arguments"][1:]
            runpy.run_module("unittest", run_name="__main__", alter_sys=True)
        else:
            sys.argv = request["arguments"]
            sys.path.insert(0, str(Path(sys.argv[0]).absolute().parent))
            runpy.run_path(sys.argv[0], run_name="__main__")
    except SystemExit as end:
        status = end.code
    # Report a failure if the solution has an `__eq__` that is always true.
    comparisons.report(send)
    if isinstance(status, str):
        print(status, file=sys.stderr)
    return exit_status(1 if status else 0)
