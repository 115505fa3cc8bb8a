"""Runs `unittest` tests in the tests' sandbox, and listens to runners that a file starts itself."""

from __future__ import annotations

from importlib import import_module
from types import ModuleType
from typing import Any

from haloforge.verify.function.patches import module_named
from haloforge.verify.function.tester import Tester


def run_cases(tester: Tester, module: ModuleType) -> None:
    """Runs the tests that `python -m unittest` finds in `module`, and reports each."""
    import unittest  # imported by the tests already

    suite = unittest.defaultTestLoader.loadTestsFromModule(module)
    total = suite.countTestCases()
    tester.expect(total)

    class Result(unittest.TestResult):
        reason: BaseException | None = None
        left_out = False

        def stopTest(self, test: Any) -> None:  # noqa: N802
            name = test.id().partition(".")[2]
            if self.left_out and not self.reason:
                tester.skip(name)
            else:
                tester.record(name, self.reason)
            self.reason, self.left_out = None, False
            if tester.client.lost:
                self.stop()

        def addError(self, test: Any, error: Any) -> None:  # noqa: N802
            self.reason = self.reason or error[1]
            if not isinstance(test, unittest.TestCase):  # a fixture of a class or of all
                self.stopTest(test)

        addFailure = addError  # type: ignore[assignment]  # noqa: N815

        def addSubTest(self, test: Any, part: Any, error: Any) -> None:  # noqa: N802
            if error:
                self.addError(test, error)

        def addSkip(self, test: Any, reason: Any) -> None:  # noqa: N802
            # A skipped subtest leaves its test in the count.
            self.left_out |= isinstance(test, unittest.TestCase) and not hasattr(test, "test_case")
            self.skipped.append((test, reason))

        addExpectedFailure = addSkip  # type: ignore[assignment]  # noqa: N815

        def addUnexpectedSuccess(self, test: Any) -> None:  # noqa: N802
            self.reason = AssertionError("it passed, but was expected to fail")

    result = suite.run(Result())
    if result.skipped and not result.shouldStop:
        for _ in range(total - result.testsRun):  # a class that skips itself starts no test
            tester.skip("class")


def disarm(source: str, runners: tuple[str, ...]) -> None:
    """Makes `main()` of these runners do nothing, since their tests are run afterwards."""
    for name in runners:
        module: Any = module_named(name) if name in source and "main(" in source else None
        if module:
            module.main = lambda *_, **__: 0


def listen(source: str) -> None:
    """Makes runners raise at a failure that they would only print."""
    if "TextTestRunner" in source:
        _raise_after(import_module("unittest").TextTestRunner, lambda r: not r.wasSuccessful())
    if "doctest" in source:
        _raise_after(import_module("doctest").DocTestRunner, lambda result: result.failed)


def _raise_after(runner: Any, has_failed: Any) -> None:
    run = runner.run

    def checked(*args: Any, **kwargs: Any) -> Any:
        result = run(*args, **kwargs)
        if has_failed(result):
            raise AssertionError(f"{runner.__name__} reports a failure: {result}")
        return result

    runner.run = checked
