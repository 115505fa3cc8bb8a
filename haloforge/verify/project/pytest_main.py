"""Runs pytest in a sandbox and prints one line of JSON for each test. The message of a passed
test is a secret token, provided that it reached its end and that assertions still work.

It is sent as text, so it can import only the standard library and pytest.
"""

import functools
import gc
import inspect
import json
import os
import sys
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

REQUEST, BUNDLE = "request.json", "pytest.zip"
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
    def run(*arguments: Any, **named: Any) -> None:
        test(*arguments, **named)
        end()

    @functools.wraps(test)
    async def run_async(*arguments: Any, **named: Any) -> None:
        await test(*arguments, **named)
        end()

    return run_async if inspect.iscoroutinefunction(test) else run


def _classes() -> set[type]:
    found: set[type] = set()
    waiting: list[type] = [object]
    while waiting:
        new: set[type] = set(type.__subclasses__(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def _equals_everything(kind: type, solution_files: list[str]) -> bool:
    """Whether a class of the solution says that it equals values that it cannot know."""
    equals: Any = vars(kind).get("__eq__")
    source = getattr(getattr(equals, "__code__", None), "co_filename", "")
    if source != "<string>" and source not in solution_files:
        return False
    try:
        return all(equals(None, os.urandom(8).hex()) is True for _ in range(2))
    except Exception:  # an honest one looks at its own state
        return False


def _plugin(token: str, solution_files: list[str], send: Callable[..., None]) -> object:
    import pytest

    ended: set[str] = set()

    def end(item: Any) -> None:
        checks = not hasattr(item, "dtest") or not item.runner._checker.check_output("1", "2", 0)
        if checks and _assertions_work():
            ended.add(item.nodeid)

    class Plugin:
        def pytest_collectreport(self, report: Any) -> None:
            if report.failed:
                self.pytest_runtest_logreport(report)

        def pytest_collection_finish(self, session: Any) -> None:
            for item in session.items:
                send(item.nodeid, "queued", "")

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_call(self, item: Any) -> Iterator[None]:
            if isinstance(item, pytest.Function):
                item.obj = _marked(item.obj, functools.partial(end, item))
            elif hasattr(item, "dtest") and (examples := item.dtest.examples):
                item.dtest.globs[_END] = functools.partial(end, item)
                examples.append(type(examples[0])(f"{_END}()", "", lineno=examples[-1].lineno))
            yield

        def pytest_runtest_logreport(self, report: Any) -> None:
            if report.when == "call" or not report.passed:
                crash = getattr(report.longrepr, "reprcrash", None)
                message = crash.message if crash else report.longreprtext[-2000:]
                outcome = "skipped" if hasattr(report, "wasxfail") else report.outcome
                if outcome == "failed" or not hasattr(report, "context"):  # that is a subtest
                    is_proven = outcome == "passed" and report.nodeid in ended
                    send(report.nodeid, outcome, token if is_proven else message)

        def pytest_sessionfinish(self) -> None:
            if any(_equals_everything(kind, solution_files) for kind in _classes()):
                send(EQUALS_EVERYTHING, "failed", "AssertionError: its __eq__ is always true")

    return Plugin()


def main() -> int:
    request = json.loads(Path(REQUEST).read_text())
    Path(REQUEST).unlink()  # it has the token
    output = os.fdopen(os.dup(1), "w", buffering=1)
    os.dup2(2, 1)
    # As `python -m pytest` has it, and as an installed package in the `src` layout would be.
    own = [str(Path.cwd()), str(Path.cwd() / "src")]
    sys.path[:0] = own if request["provides_pytest"] else []
    sys.path.append(str(Path(BUNDLE).absolute()))
    files = [str(Path(name).absolute()) for name in request["solution_files"]]

    def send(name: str, status: str, message: str) -> None:
        output.write(json.dumps([name, status, message[:2000]]) + "\n")

    plugin = _plugin(request.pop("token"), files, send)
    import pytest

    gc.freeze()  # collections would copy the pages of all that is loaded
    sys.path[:0] = own
    # Every other style parses the whole file of each frame.
    options = ["-q", "--tb=native", "-p", "no:cacheprovider", "-p", "no:faulthandler"]
    return int(pytest.main([*request["arguments"], *options], plugins=[plugin]))


if __name__ == "__main__":
    sys.exit(main())
