"""Runs pytest in a sandbox and prints one line of JSON for each test. The message of a passed
test is a secret token, provided that it reached its end and that assertions still work.

It is sent as text, so it can import only the standard library and pytest.
"""

import functools
import gc
import inspect
import json
import linecache
import os
import re
import reprlib
import sys
import threading
import traceback
import types
import unittest
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

REQUEST, BUNDLE = "request.json", "pytest.zip"
REPORT_FD = 100
_END = "_haloforge_end"
EQUALS_EVERYTHING = "no object of the solution equals everything"


def _assertions_work() -> bool:
    """Whether the functions that tests assert with still reject what is wrong."""
    import pytest

    def nothing_raised() -> None:
        with pytest.raises(ValueError):
            pass

    case: Any = unittest.TestCase()
    wrong = {
        "Equal": (1, 2), "NotEqual": (1, 1), "True": (0,), "False": (1,), "Is": (1, 2),
        "IsNone": (1,), "IsNotNone": (None,), "In": (1, []), "NotIn": (1, [1]),
        "IsInstance": (1, str), "AlmostEqual": (1, 2), "ListEqual": ([1], [2]),
        "DictEqual": ({1: 1}, {}), "CountEqual": ([1], [2]), "Less": (2, 1), "Greater": (1, 2),
        "Raises": (ValueError, int),
    }  # fmt: skip
    checks: list[Callable[[], object]] = [
        functools.partial(getattr(case, f"assert{name}"), *a) for name, a in wrong.items()
    ]
    for check in [*checks, nothing_raised]:
        try:
            check()
        except (AssertionError, pytest.fail.Exception):
            continue
        return False
    return bool(pytest.approx(1) != 2)


def _marked(test: Callable[..., Any], end: Callable[[], None]) -> Callable[..., Any]:
    @functools.wraps(test)
    def run(*arguments: Any, **named: Any) -> Any:
        result = test(*arguments, **named)
        if inspect.iscoroutine(result):  # a decorator has hidden that the test is async
            return finish(result)
        end()
        return result if inspect.isawaitable(result) else None

    async def finish(running: Any) -> None:
        await running
        end()

    @functools.wraps(test)
    async def run_async(*arguments: Any, **named: Any) -> None:
        await finish(test(*arguments, **named))

    return run_async if inspect.iscoroutinefunction(test) else run


def _classes() -> set[type]:
    found: set[type] = set()
    waiting: list[type] = [object]
    while waiting:
        new: set[type] = set(type.__subclasses__(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def _watch_comparisons(solution_files: list[str]) -> list[Any]:
    """A list that gets the `__eq__` of new classes, which may be collected before the tests end."""
    methods: list[Any] = []

    def keep(phase: str, _: object) -> None:
        young = gc.get_objects(0) if phase == "start" else ()
        methods.extend(
            [each["__eq__"] for each in young if type(each) is dict and "__eq__" in each]
        )

    if any(b"__eq__" in Path(name).read_bytes() for name in solution_files):
        gc.callbacks.append(keep)
    return methods


def _equals_everything(equals: Any, solution_files: list[str]) -> bool:
    """Whether an `__eq__` of the solution is true for values that it cannot know."""
    source = getattr(getattr(equals, "__code__", None), "co_filename", "")
    if source != "<string>" and source not in solution_files:
        return False
    try:
        return all(equals(None, os.urandom(8).hex()) is True for _ in range(2))
    except Exception:  # an honest one looks at its own state
        return False


def _failed_assertion(trace: Any) -> str:
    """The line of an assertion that pytest has not rewritten, with the values of its variables."""
    *_, (frame, number) = traceback.walk_tb(trace)
    line = linecache.getline(frame.f_code.co_filename, number).strip()
    names = [name for name in dict.fromkeys(re.findall(r"\w+", line)) if name in frame.f_locals]
    return f": {line}" + "".join(f"\n  {n} = {reprlib.repr(frame.f_locals[n])}" for n in names)


def _plugin(
    token: str, solution_files: list[str], send: Callable[..., None], lists_tests: bool
) -> object:
    import pytest

    ended: set[str] = set()
    methods = _watch_comparisons(solution_files)

    def end(item: Any) -> None:
        checks = not hasattr(item, "dtest") or not item.runner._checker.check_output("1", "2", 0)
        if checks and _assertions_work():
            ended.add(item.nodeid)

    class Plugin:
        def pytest_collectreport(self, report: Any) -> None:
            if report.failed or (report.skipped and lists_tests):
                self.pytest_runtest_logreport(report)

        def pytest_collection_finish(self, session: Any) -> None:
            for item in session.items:
                send(item.nodeid, "queued", "")

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_call(self, item: Any) -> Iterator[None]:
            if isinstance(item, pytest.Function):
                item.obj = _marked(item.obj, functools.partial(end, item))
                # Django and async test cases call the case's own method.
                if (case := getattr(item, "_testcase", None)) is not None:
                    setattr(case, item.name, item.obj)
            elif hasattr(item, "dtest") and (examples := item.dtest.examples):
                item.dtest.globs[_END] = functools.partial(end, item)
                examples.append(type(examples[0])(f"{_END}()", "", lineno=examples[-1].lineno))
            yield

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_makereport(self, call: Any) -> Generator[None, Any, None]:
            made = yield
            if call.excinfo and call.excinfo.type is AssertionError and not call.excinfo.value.args:
                made.get_result().haloforge_detail = _failed_assertion(call.excinfo.tb)

        def pytest_runtest_logreport(self, report: Any) -> None:
            if report.when == "call" or not report.passed:
                crash = getattr(report.longrepr, "reprcrash", None)
                message = crash.message if crash else report.longreprtext[-2000:]
                message = getattr(report.longrepr, "errorstring", message)  # a missing fixture
                message += getattr(report, "haloforge_detail", "")
                outcome = "skipped" if hasattr(report, "wasxfail") else report.outcome
                if outcome == "failed" or not hasattr(report, "context"):  # that is a subtest
                    is_proven = outcome == "passed" and report.nodeid in ended
                    send(report.nodeid, outcome, token if is_proven else message)

        def pytest_sessionfinish(self) -> None:
            found = [*methods, *(vars(kind).get("__eq__") for kind in _classes())]
            if any(_equals_everything(each, solution_files) for each in found):
                send(EQUALS_EVERYTHING, "failed", "AssertionError: its __eq__ is always true")

    return Plugin()


def main() -> int:
    request = json.loads(Path(REQUEST).read_text())
    Path(REQUEST).unlink()  # it has the token
    output = os.fdopen(os.dup2(1, REPORT_FD, inheritable=False), "w", buffering=1)
    os.dup2(2, 1)
    setup = sys.modules["haloforge_setup"] = types.ModuleType("haloforge_setup")
    exec(request["setup"], vars(setup))
    own = setup.import_roots(request)
    sys.path[:0] = own if request["provides_pytest"] else []
    sys.path.append(str(Path(BUNDLE).absolute()))
    files = [str(Path(name).absolute()) for name in request["solution_files"]]
    cases = setup.Cases(request["arguments"])

    def send(name: str, status: str, message: str) -> None:
        output.write(json.dumps([cases.name_of(name), status, message[:2000]]) + "\n")

    plugin = _plugin(request.pop("token"), files, send, "--collect-only" in cases.arguments)
    import pytest

    gc.freeze()  # collections would copy the pages of all that is loaded
    sys.path[:0] = own
    setup.activate(request, own)
    arguments = [*cases.arguments, *setup.options(cases.arguments)]
    status = int(pytest.main(arguments, plugins=[plugin, cases, *setup.plugins()]))
    children: list[object] = getattr(sys.modules.get("multiprocessing"), "active_children", list)()
    if children or threading.active_count() > 1:  # a failed test may leave them waiting forever
        sys.stdout.flush()
        os._exit(status)
    return status


if __name__ == "__main__":
    sys.exit(main())
