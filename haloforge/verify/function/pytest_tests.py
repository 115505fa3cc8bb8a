"""Runs tests with pytest in the tests' sandbox, and reports how each test ended.

The solution runs in another sandbox, which the tests reach through `tester.client`. The
`Tester` sends the results to the judge: `record` reports a pass or a failure, and
`skip` a test that does not count. A `Collection` knows what the test file has defined.
"""

from __future__ import annotations

import inspect
import os
import traceback
from typing import TYPE_CHECKING, Any

import pytest

# `disable_runner_main` may have replaced `pytest.main` by a function that does nothing, so that the
# test file cannot start pytest. The original is still in this private module.
from _pytest.config import main

if TYPE_CHECKING:
    from haloforge.verify.function.collection import Collection
    from haloforge.verify.function.tester import Tester

# These options make pytest ignore outside configuration, and leave asserts and output as they are.
OPTIONS = "-c /dev/null --rootdir=. --confcutdir=. --assert=plain --capture=no"
# These plugins of pytest are not needed, and are turned off.
NEEDLESS = ("cacheprovider", "terminal", "faulthandler", "junitxml", "pastebin", "doctest")


class Recorder:
    """A pytest plugin that reports each test. A test passes if its set-up, call and tear-down all
    pass."""

    def __init__(self, tester: Tester, found: Collection) -> None:
        self.tester = tester
        self.found = found
        self.reason: BaseException | None = None  # The first error of the current test.
        # An error that shows that a test cannot run with any solution.
        self.unrunnable: BaseException | None = None
        self.reports: list[pytest.TestReport] = []  # One for each phase of the current test.
        # This is an error that the tester raised, usually to blame the tests. It ends the run.
        self.broken: BaseException | None = None
        self.recorded = 0  # The number of tests that have been reported.

    def record(self, session: pytest.Session, name: str) -> None:
        """Reports how the current test ended, and stops pytest if no other test can run."""
        self.recorded += 1
        try:
            if self.unrunnable:
                self.tester.refuse(name, self.unrunnable)
            elif any(report.failed for report in self.reports) or not self.reports:
                # A test fails without an exception if it is marked as a strict xfail, but passes.
                unexpected_pass = AssertionError("the test is marked as a strict xfail, but passed")
                self.tester.record(name, self.reason or unexpected_pass)
            elif any(report.passed and report.when == "call" for report in self.reports):
                self.tester.record(name, None)
            else:
                self.tester.skip(name)
        # `run` raises this error later, so that pytest does not catch and report it.
        except Exception as broken:
            self.broken = broken
        self.reason = None
        self.reports = []
        if self.broken or self.tester.client.lost:  # `lost` means that the solution's process died.
            session.shouldstop = "no other test can run"

    @pytest.hookimpl(tryfirst=True)
    def pytest_pycollect_makeitem(self, collector: Any, name: str, obj: Any) -> list[Any] | None:
        """Keeps pytest from collecting the solution's functions and the test file's helpers, even
        if they are named like tests."""
        if type(obj).__module__ == "solution":
            return []
        # pytest passes one argument, `self`, to a method, and none to a function.
        num_arguments = int(isinstance(collector, pytest.Class))
        if name.startswith("test") and self.found.is_helper(name, obj, num_arguments):
            return []
        return None

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Tells the judge how many tests are going to run."""
        self.tester.expect(len(session.items))

    def pytest_exception_interact(self, node: Any, call: Any, report: Any) -> None:
        """Reports an error during the collection of tests."""
        if isinstance(report, pytest.CollectReport):
            self.note(call.excinfo.value.__cause__ or call.excinfo.value, before_call=True)
            self.record(node.session, node.nodeid)

    def pytest_runtest_makereport(self, call: Any) -> None:
        """Notes the error, if any, of a test's set-up, call or tear-down."""
        error = call.excinfo and call.excinfo.value
        if isinstance(error, pytest.skip.Exception):
            # `pytest.importorskip` skipped the test because a library is missing.
            if str(error).startswith("could not import"):
                self.unrunnable = error
        elif error and not isinstance(error, pytest.xfail.Exception):
            self.note(error, before_call=call.when == "setup")

    def note(self, error: BaseException, before_call: bool) -> None:
        """Records the error of the current test. If pytest itself fails before the test starts, the
        test is marked as unrunnable, because the solution is not to blame."""
        self.reason = self.reason or error
        # The judge's own scripts have the file name "<stdin>". An error that passed through neither
        # them nor the test file came from pytest itself.
        files = {frame.f_code.co_filename for frame, _ in traceback.walk_tb(error.__traceback__)}
        if isinstance(error, pytest.FixtureLookupError):
            self.unrunnable = LookupError(f"there is no fixture '{error.argname}'")
        elif before_call and files.isdisjoint({"tests.py", "<stdin>"}):
            self.unrunnable = error

    @pytest.hookimpl(tryfirst=True)
    def pytest_pyfunc_call(self, pyfuncitem: Any) -> bool | None:
        """Runs an asynchronous test, as the plugin pytest-asyncio does."""
        if not inspect.iscoroutinefunction(pyfuncitem.obj):
            return None
        import asyncio  # asyncio is rarely needed and slow to import.

        names = pyfuncitem._fixtureinfo.argnames
        asyncio.run(pyfuncitem.obj(**{name: pyfuncitem.funcargs[name] for name in names}))
        return True

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Any:
        result = yield
        self.record(item.session, item.name)
        return result

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports.append(report)


def run(tester: Tester, found: Collection) -> None:
    """Runs pytest on the module `tests`, which is already imported. Raises BrokenTestsError if the
    tests are at fault."""
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    recorder = Recorder(tester, found)
    options = OPTIONS.split()
    for plugin in NEEDLESS:
        options += ["-p", f"no:{plugin}"]
    code = main([*options, "tests.py"], plugins=[recorder])
    if recorder.broken:
        raise recorder.broken
    if not recorder.recorded and code != pytest.ExitCode.NO_TESTS_COLLECTED:
        name = pytest.ExitCode(code).name.lower().replace("_", " ")
        reason = (
            f"it exited with '{name}' before any test finished; check that the tests run in plain "
            "pytest, without plugins or a conftest.py"
        )
        tester.refuse("pytest", RuntimeError(reason))
