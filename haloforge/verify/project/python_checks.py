"""Reports test results and checks for forgery, for both pytest and unittest runs in a sandbox.

The solution runs in the same process as the tests, so it could disable assertions or fake a pass. A
pass therefore counts only if it comes with a secret token, which is sent after these checks.
The pytest and unittest runners send it for a test that reached its end (see `marked`) while
assertions still worked.

This module is sent to the sandbox as text and must run on Python 3.6 (see `python_scripts.py`).
"""

import functools
import gc
import inspect
import json
import os
import sys
import threading
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

REQUEST = "request.json"
REPORT_FD = 100
"""The file descriptor for the report of test results. The original standard output is moved here,
so that the tests' prints cannot mix with the report."""
ALWAYS_EQUAL_TEST = "no object of the solution equals everything"
"""The name of a pseudo-test that fails if the solution has an `__eq__` that is always true."""
HIDDEN = ".haloforge-hidden.json"
"""The name of an optional JSON file with the paths of tests that the project must not read."""
_MAX_MESSAGE_CHARACTERS = 2000
_NEWEST_CLASSES = 20  # Before Python 3.8, this many new classes are searched for an `__eq__`.


def take_request() -> "dict[str, Any]":
    """Reads the judge's request file, and deletes it so that a solution cannot read the secret
    token there."""
    request: dict[str, Any] = json.loads(Path(REQUEST).read_text())
    Path(REQUEST).unlink()
    return request


def open_report() -> "Callable[[str, str, str], None]":
    """Returns the function that reports a test's name, status and message as a line of JSON. All
    other output goes to standard error from now on."""
    os.dup2(1, REPORT_FD, inheritable=False)
    output = os.fdopen(REPORT_FD, "w", buffering=1)
    os.dup2(2, 1)

    def send(name: str, status: str, message: str) -> None:
        output.write(json.dumps([name, status, message[:_MAX_MESSAGE_CHARACTERS]]) + "\n")

    return send


def hide_tests() -> None:
    """Makes it an error for the project's code to open a file that HIDDEN lists. Imports, the test
    runner and those files themselves still may. This needs Python 3.8."""
    if not (Path(HIDDEN).exists() and hasattr(sys, "addaudithook")):
        return
    root = Path.cwd()
    hidden = [root / name for name in json.loads(Path(HIDDEN).read_text())]

    def is_hidden(path: Path) -> bool:
        try:
            return any(map(path.samefile, hidden))
        except (OSError, ValueError):  # The path may start at another folder's descriptor.
            return any(path.name == each.name for each in hidden)

    def is_project_asking() -> bool:
        frame: Any = sys._getframe()
        while frame and frame.f_code.co_name != "_load_unlocked":  # That function runs an import.
            source = root / frame.f_code.co_filename
            if root in source.parents and source.is_file():
                return source not in hidden
            frame = frame.f_back
        return False

    def check(event: str, arguments: "tuple[Any, ...]") -> None:
        if event != "open" or isinstance(arguments[0], int):
            return
        if is_hidden(Path(os.fsdecode(arguments[0]))) and is_project_asking():
            raise PermissionError("the project's code must not read the hidden tests")

    sys.addaudithook(check)


def unittest_assertions_work() -> bool:
    """Returns whether unittest's assertion methods still reject wrong values."""
    case: Any = unittest.TestCase()

    def fail_in_subtest() -> None:
        with case.subTest():
            raise AssertionError

    # Each `assert<Name>` method must fail for the arguments that are listed under its name.
    failing_arguments = {
        "Equal": (1, 2), "NotEqual": (1, 1), "True": (0,), "False": (1,), "Is": (1, 2),
        "IsNone": (1,), "IsNotNone": (None,), "In": (1, []), "NotIn": (1, [1]),
        "IsInstance": (1, str), "AlmostEqual": (1, 2), "ListEqual": ([1], [2]),
        "DictEqual": ({1: 1}, {}), "CountEqual": ([1], [2]), "Less": (2, 1), "Greater": (1, 2),
        "Raises": (ValueError, int),
    }  # fmt: skip
    checks: list[Callable[[], object]] = [
        functools.partial(getattr(case, f"assert{name}"), *arguments)
        for name, arguments in failing_arguments.items()
    ]
    for check in [*checks, fail_in_subtest]:
        try:
            check()
        except AssertionError:
            continue
        return False
    return True


def marked(test: "Callable[..., Any]", end: "Callable[[], None]") -> "Callable[..., Any]":
    """Wraps a test function so that it calls `end` if it runs to completion."""

    @functools.wraps(test)
    def run(*arguments: Any, **named: Any) -> Any:
        result = test(*arguments, **named)
        if inspect.iscoroutine(result):
            # The test is async, but a decorator has hidden that.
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


class Comparisons:
    """Detects a solution that cheats with a class whose `__eq__` is always true."""

    def __init__(self, solution_files: "list[str]") -> None:
        self._files = [str(Path(name).absolute()) for name in solution_files]
        self._eq_methods: list[Any] = []
        # A class may be garbage-collected before the tests end, so save its `__eq__` method before
        # each collection.
        if any(b"__eq__" in Path(name).read_bytes() for name in self._files):
            gc.callbacks.append(self._save_eq_methods)

    def _save_eq_methods(self, phase: str, _: object) -> None:
        """Saves the `__eq__` methods of new classes. The garbage collector calls this on each
        run."""
        if phase != "start":
            return
        if sys.version_info >= (3, 8):
            # The attributes of a new class are a dict in the youngest generation.
            young = gc.get_objects(0)
            self._eq_methods += [
                obj["__eq__"] for obj in young if type(obj) is dict and "__eq__" in obj
            ]
        else:
            # Older Pythons cannot list only the new objects. Check the newest direct subclasses of
            # `object` instead, because most cheating classes have no other base.
            newest = type.__subclasses__(object)[-_NEWEST_CLASSES:]
            self._eq_methods += [cls.__eq__ for cls in newest if "__eq__" in vars(cls)]

    def report(self, send: "Callable[[str, str, str], None]") -> None:
        """Reports a failed pseudo-test through `send` if a class of the solution equals
        everything."""
        eq_methods = [*self._eq_methods, *(vars(kind).get("__eq__") for kind in _all_classes())]
        if any(map(self._equals_everything, eq_methods)):
            send(ALWAYS_EQUAL_TEST, "failed", "AssertionError: its __eq__ is always true")

    def _equals_everything(self, equals: Any) -> bool:
        """Returns whether `equals` is an `__eq__` method of the solution that returns True for
        random values."""
        source = getattr(getattr(equals, "__code__", None), "co_filename", "")
        # Code that `exec` created has the file name `<string>`, and may be the solution's.
        if source != "<string>" and source not in self._files:
            return False
        try:
            return all(equals(None, os.urandom(8).hex()) is True for _ in range(2))
        except Exception:
            # An honest `__eq__` reads attributes of `self`, which is None here, and so raises.
            return False


def _all_classes() -> "set[type]":
    """Returns all classes that exist in this process, by walking the subclasses of `object`."""
    found: set[type] = set()
    waiting: list[type] = [object]
    while waiting:
        new: set[type] = set(type.__subclasses__(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def exit_status(status: int) -> int:
    """Returns `status`. If other threads or child processes are still alive, it exits with that
    status immediately instead, because a failed test may have left them waiting forever."""
    # `multiprocessing` can have children only if a test has imported it.
    list_children = getattr(sys.modules.get("multiprocessing"), "active_children", None)
    children = list_children() if list_children else []
    if children or threading.active_count() > 1:
        sys.stdout.flush()
        os._exit(status)
    return status
