"""Runs pytest in a sandbox, and prints one line of JSON for each test.

The solution runs in the same process as the tests, so it could disable assertions or fake a pass.
To prove that a pass is not forged, the message of a passed test is a secret token. The token is
sent only if the test reached its end and the assertion functions still work.

This module is sent to the sandbox as text and must run on Python 3.6 (see `python_scripts.py`). It
may import pytest.
"""

import functools
import gc
import linecache
import re
import reprlib
import sys
import traceback
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

from haloforge.verify.project.pytest_setup import Cases, activate, import_roots, options, plugins
from haloforge.verify.project.python_checks import (
    Comparisons,
    exit_status,
    hide_tests,
    marked,
    open_report,
    take_request,
    unittest_assertions_work,
)

BUNDLE = "pytest.zip"
"""The zip archive with haloforge's copy of pytest, for environments that have none."""
_END_FUNCTION = "_haloforge_end"
"""The name of a function that is called as the last example of each doctest."""


def _assertions_work() -> bool:
    """Returns whether the assertion helpers of pytest and unittest still reject wrong values."""
    import pytest

    try:
        with pytest.raises(ValueError):
            pass
    except (AssertionError, pytest.fail.Exception):
        return unittest_assertions_work() and bool(pytest.approx(1) != 2)
    return False


def _failed_assertion(trace: Any) -> str:
    """Describes a failed assertion that pytest did not rewrite, by its source line and the values
    of its variables."""
    frame, line_number = list(traceback.walk_tb(trace))[-1]
    line = linecache.getline(frame.f_code.co_filename, line_number).strip()
    names = [name for name in dict.fromkeys(re.findall(r"\w+", line)) if name in frame.f_locals]
    variables = [f"\n  {name} = {reprlib.repr(frame.f_locals[name])}" for name in names]
    return f": {line}" + "".join(variables)


def _is_doctest(item: Any) -> bool:
    return hasattr(item, "dtest")


def _accepts_wrong_output(doctest_item: Any) -> bool:
    """Returns whether a doctest's checker accepts the output "2" where "1" is expected."""
    return bool(doctest_item.runner._checker.check_output("1", "2", 0))


def _mark_function(item: Any, on_end: "Callable[[], None]") -> None:
    """Wraps the function of a pytest item, so that it calls `on_end` after its last line."""
    item.obj = marked(item.obj, on_end)
    # Django and async test cases call the method on the test case, so wrap that too.
    case = getattr(item, "_testcase", None)
    if case is not None:
        setattr(case, item.name, item.obj)


def _mark_doctest(doctest: Any, on_end: "Callable[[], None]") -> None:
    """Appends an example to a doctest that calls `on_end` and expects no output."""
    examples = doctest.examples
    doctest.globs[_END_FUNCTION] = on_end
    example_class = type(examples[0])
    examples.append(example_class(f"{_END_FUNCTION}()", "", lineno=examples[-1].lineno))


def _message_of(report: Any) -> Any:
    """Returns the text in pytest's report on a test that says why it failed or was skipped."""
    crash = getattr(report.longrepr, "reprcrash", None)
    message = crash.message if crash else report.longreprtext[-2000:]
    # The error for a missing fixture has its message in `errorstring`.
    message = getattr(report.longrepr, "errorstring", message)
    message += getattr(report, "haloforge_detail", "")
    return message


def _plugin(
    token: str, comparisons: Comparisons, send: "Callable[..., None]", collects_only: bool
) -> object:
    """Returns the pytest plugin that calls `send(name, status, message)` for each test."""
    import pytest

    finished: set[str] = set()

    def record_end(item: Any) -> None:
        """Records that a test has reached its end, unless the assertions were tampered with."""
        if _is_doctest(item) and _accepts_wrong_output(item):
            return
        if _assertions_work():
            finished.add(item.nodeid)

    class Plugin:
        def pytest_collectreport(self, report: Any) -> None:
            # A file that cannot be collected is reported like a test.
            if report.failed or (report.skipped and collects_only):
                self.pytest_runtest_logreport(report)

        def pytest_collection_finish(self, session: Any) -> None:
            for item in session.items:
                # Announce each test, so that it counts as failed if the process dies first.
                send(item.nodeid, "queued", "")

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_call(self, item: Any) -> "Iterator[None]":
            on_end = functools.partial(record_end, item)
            if isinstance(item, pytest.Function):
                _mark_function(item, on_end)
            elif not _is_doctest(item):
                # This is a custom kind of test that the project defines, such as mypy's data files.
                item.runtest = marked(item.runtest, on_end)
            elif item.dtest.examples:
                _mark_doctest(item.dtest, on_end)
            yield

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_makereport(self, call: Any) -> "Generator[None, Any, None]":
            """Adds a description to a failed assertion that has no message."""
            hook_outcome = yield
            if call.excinfo and call.excinfo.type is AssertionError and not call.excinfo.value.args:
                hook_outcome.get_result().haloforge_detail = _failed_assertion(call.excinfo.tb)

        def pytest_runtest_logreport(self, report: Any) -> None:
            if report.when != "call" and report.passed:
                return  # A successful setup or teardown is not reported.
            message = _message_of(report)
            outcome = "skipped" if hasattr(report, "wasxfail") else report.outcome
            is_subtest = hasattr(report, "context")
            if outcome == "failed" or not is_subtest:
                is_proven = outcome == "passed" and report.nodeid in finished
                send(report.nodeid, outcome, token if is_proven else message)

        def pytest_sessionfinish(self) -> None:
            # Report a failure if the solution has an `__eq__` that is always true.
            comparisons.report(send)

    return Plugin()


def main() -> int:
    """Runs pytest as the judge has requested, and returns the exit status.

    The request is a JSON file, which is deleted before the solution can read it. It holds pytest's
    `arguments`, the secret `token`, and the paths of the `solution_files`.
    """
    request = take_request()
    report = open_report()
    # These are the folders from which the project's packages are imported.
    roots = import_roots(request)
    # If the project is pytest or one of its dependencies, import the project's copy.
    if request["provides_pytest"]:
        sys.path[:0] = roots
    else:
        hide_tests()
    sys.path.append(str(Path(BUNDLE).absolute()))
    # This plugin selects and names the cases of parametrized tests by their position, because their
    # ids may differ between runs.
    cases = Cases(request["arguments"])

    def send(name: str, status: str, message: str) -> None:
        report(cases.name_of(name), status, message)

    plugin = _plugin(
        token=request.pop("token"),
        comparisons=Comparisons(request["solution_files"]),
        send=send,
        collects_only="--collect-only" in cases.arguments,
    )
    import pytest

    if hasattr(gc, "freeze"):
        # Garbage collection would otherwise copy the shared memory pages of all loaded objects.
        gc.freeze()
    sys.path[:0] = roots
    # Create a virtual environment, so that child processes can import the same modules.
    activate(request, roots)
    arguments = [*cases.arguments, *options(cases.arguments)]
    if re.match(r"2\.|3\.[0-4]\.", pytest.__version__):
        # Versions of pytest before 3.5 lack the --rootdir option.
        arguments = [word for word in arguments if word != "--rootdir=."]
    return exit_status(int(pytest.main(arguments, plugins=[plugin, cases, *plugins()])))
