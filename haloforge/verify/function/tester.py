"""Reports the results of the tests for one solution. It runs in the tests' sandbox.

The solution runs in a second sandbox, so that it cannot tamper with the tests. The
tests import a proxy module, whose calls a `Client` forwards through pipes.

The report goes to standard output, and whatever the tests print goes to standard error. Each line
of the report is one of these JSON objects:

- `{"total": n}` gives the number of tests.
- `{"compiled": ..., "diagnostics": [...], "compile_ms": ...}` says whether the solution compiled.
- `{"used": true}` is written once the solution may have influenced the tests.
- `{"test": name, "outcome": ..., "reason": ...}` or `{"skipped": name}` is written for each test.
- `{"needs_pytest": true}` asks the judge to run the file again with pytest.
- `{"script": true}` asks the judge to run the file again as a script.
- `{"end": true, "answered": ..., "alive": ...}` is the last line. It says whether the solution
  ever answered the tests, and whether its process is still running.
- `{"broken": reason}` is the last line instead if the tests are at fault.
"""

from __future__ import annotations

import json
import os
import re
import sys
from itertools import islice
from typing import Any, NoReturn

from haloforge.verify.function.client import MISSING, Client, Solution
from haloforge.verify.function.patches import module_named
from haloforge.verify.function.reading import free_names, lines_of
from haloforge.verify.function.references import UnsupportedError, is_remote

REQUESTS, REPLIES = 3, 4  # The file descriptors of the pipes to and from the solution.
MAX_REASON = 500
"""The maximum number of characters in the reason for a failure."""
MAX_SHOWN = 200
"""The maximum number of characters that diagnostics show of a returned value."""
# Diagnostics show at most this many items and nesting levels of a returned container.
MAX_ITEMS = 12
MAX_LEVELS = 3
BRACKETS: dict[type, str] = {list: "[]", tuple: "()", set: "{}", dict: "{}"}


class BrokenTestsError(Exception):
    """The tests are at fault, not the solution."""


class Tester:
    """Connects to one solution, classifies how each test ended, and writes the report. Other
    modules run the tests, and call `record` or `skip` for each.

    `source` is the code of the tests, `entry_point` is the name of the function under test, and
    `reply_bytes` limits the size of the solution's replies.
    """

    def __init__(self, source: str, entry_point: str, reply_bytes: int, given: str = "") -> None:
        self.entry_point = entry_point
        self.given = given
        """The source of helper functions that the tests take from the problem instead of the
        solution."""
        self.implicit_imports = True
        """Whether the tests may use the solution's names without importing them."""
        self.recorded = 0
        """The number of tests that have been reported so far."""
        # The report keeps the real standard output, and the tests' prints go to standard error.
        self.output = os.dup(1)
        os.dup2(2, 1)
        self.client = Client(REPLIES, REQUESTS, source, lambda: self.report(used=True), reply_bytes)
        self.names = free_names(f"{source}\n{given}", entry_point)
        """The names that the tests use but do not define."""
        self.modules = {"solution", "main"}
        """The module names under which the tests can import the solution."""
        self.missing: set[str] = set()
        """The names that the tests need from the solution, but that it does not define."""

    def report(self, **fields: Any) -> None:
        os.write(self.output, json.dumps(fields).encode() + b"\n")

    def start(self) -> bool:
        """Waits until the solution is compiled and imported. Returns whether that worked."""
        try:
            _kind, failure, warnings, ms = self.client.receive("compiled")
            diagnostics = warnings if failure is None else [failure, *warnings]
            self.report(compiled=failure is None, diagnostics=diagnostics, compile_ms=ms)
            if failure is not None:
                return False
            # This raises the error, if any, from importing the solution.
            self.client.wait_for_reply()
        except BaseException as error:  # No test has run yet, so this is reported as "import".
            if isinstance(error, ModuleNotFoundError) and self.is_missing_for_tests_too(str(error)):
                self.refuse("import", error)
            self.record_crash("import", error)
            return False
        for name in self.modules:
            sys.modules[name] = Solution(name, self.client, self.names)
        return True

    def is_missing_for_tests_too(self, message: str) -> bool:
        """Returns whether the package that the solution failed to import is also imported by the
        tests, and is missing for them too. `message` is the text of the solution's error."""
        # "No module named 'numpy.linalg'" gives `numpy`.
        name = message.partition("'")[2].partition("'")[0].partition(".")[0]
        # Only unindented imports count, because an import inside `try` is optional.
        imports = rf"(?m)^(?:import|from)\s+{re.escape(name)}\b"
        is_library = name.isidentifier() and name not in self.modules
        return (
            is_library
            and bool(re.search(imports, self.client.reading.source))
            and not module_named(name)
        )

    def expect(self, more: int) -> None:
        """Reports the total number of tests: the tests recorded so far, plus `more` that have yet
        to run."""
        self.report(total=self.recorded + more)

    def record(self, name: str, error: BaseException | None) -> None:
        """Reports how a test ended. Raises BrokenTestsError if the tests are at fault."""
        self.recorded += 1
        # Take what the client noted during this test, and reset it for the next test.
        unsupported = self.client.unsupported
        self.client.unsupported = ""
        returned = self.client.returned
        self.client.returned = MISSING
        if self.client.lost:  # The solution's process is gone.
            self.record_crash(name, self.client.lost)
        elif error is None:
            self.report(test=name, outcome="passed", reason="")
        elif unsupported:  # The test tried something that is impossible across two sandboxes.
            self.report(test=name, outcome="problem_error", reason=unsupported)
        elif outcome := self.outcome(error):
            reason = reason_of(error)
            if outcome == "wrong_answer" and returned is not MISSING:
                reason += f"; the last call returned {shown(returned)[:MAX_SHOWN]}"
            self.report(test=name, outcome=outcome, reason=reason)
        else:
            self.refuse(name, error)

    def skip(self, name: str) -> None:
        """Reports a test that does not count, because the tests skip it or expect it to fail."""
        if self.client.lost:  # If the solution's process is gone, the test is reported as a crash.
            self.record(name, None)
        else:
            self.recorded += 1
            self.report(skipped=name)

    def refuse(self, name: str, error: BaseException) -> NoReturn:
        """Raises BrokenTestsError for a test that cannot be run, whatever the solution does."""
        # For a top-level statement, the reason already gives the line number.
        where = "" if name.startswith("line ") else f"{name}: "
        raise BrokenTestsError(f"{where}{reason_of(error)}")

    def record_crash(self, name: str, error: BaseException) -> None:
        """Reports an exception that the solution raised, or the loss of its process."""
        outcome = self.client.lost.outcome if self.client.lost else crash_outcome(error)
        self.report(test=name, outcome=outcome, reason=reason_of(error))

    def outcome(self, error: BaseException) -> str:
        """Returns the outcome of a test that raised `error`, or an empty string if the tests are at
        fault. Once the tests have used the solution, a wrong result could cause almost any error,
        so such errors count against the solution."""
        if is_remote(error):  # The solution raised it.
            return crash_outcome(error)
        # An import from the solution that fails is the solution's fault. Other imports are not.
        if isinstance(error, ImportError) and error.name in self.modules:
            return "runtime_error"
        if isinstance(error, (ImportError, UnsupportedError)):
            return ""
        # The traceback has no line of the tests, so the call of the test itself failed. A test
        # function that requires arguments cannot be called, whatever the solution does.
        if isinstance(error, TypeError) and not lines_of(error):
            return "" if "required positional argument" in str(error) else "wrong_answer"
        if isinstance(error, NameError) and any(f"'{n}'" in str(error) for n in self.missing):
            return "runtime_error"
        return "wrong_answer" if self.client.used or isinstance(error, AssertionError) else ""

    def end(self) -> None:
        """Checks with a harmless request that the solution's process is still alive, and writes the
        last line of the report."""
        if not self.client.lost:
            try:
                self.client.ask("__bool__", self.client.solution)
            except BaseException as error:
                self.record_crash("end", error)
        self.report(end=True, answered=self.client.answered, alive=self.client.lost is None)


def shown(value: Any, levels: int = MAX_LEVELS) -> str:
    """Formats the beginning of a returned value. `repr` is avoided for other than simple values,
    because it might run the solution's code or take a long time."""
    kind = type(value)
    if kind in (str, bytes):
        return repr(value[:MAX_SHOWN])
    # A decimal digit holds over three bits, so such an integer fits in MAX_SHOWN characters.
    if kind in (type(None), bool, float) or (kind is int and value.bit_length() < 3 * MAX_SHOWN):
        return repr(value)
    if kind not in BRACKETS or not levels:
        return "..."
    if kind is dict:
        pairs = islice(value.items(), MAX_ITEMS)
        parts = [f"{shown(key, levels - 1)}: {shown(each, levels - 1)}" for key, each in pairs]
    else:
        parts = [shown(each, levels - 1) for each in islice(value, MAX_ITEMS)]
    if len(value) > MAX_ITEMS:
        parts.append("...")
    brackets = BRACKETS[kind]
    return brackets[0] + ", ".join(parts) + brackets[1]


def crash_outcome(error: BaseException) -> str:
    return "memory_limit" if isinstance(error, MemoryError) else "runtime_error"


def reason_of(error: BaseException) -> str:
    """Describes an exception, together with the last line of the tests in its traceback."""
    lines = lines_of(error)
    try:
        text = str(error)
    except Exception:
        text = "..."
    description = f"{type(error).__name__}: {text}".rstrip(": ")
    last_line = lines[-1] if lines else ""
    return description[:MAX_REASON] + last_line[:MAX_REASON]
