"""Runs `unittest` tests in the tests' sandbox, and detects failures in test runners that the test
file starts itself.

The model's solution runs in a second sandbox, and the tests call it through
`tester.client`. The `Tester` reports each test's result to the judge, which is the
process outside both sandboxes.
"""

from __future__ import annotations

from importlib import import_module
from types import ModuleType
from typing import Any

from haloforge.verify.function.patches import module_named
from haloforge.verify.function.tester import Tester


def run_cases(tester: Tester, module: ModuleType) -> None:
    """Runs the tests that `python -m unittest` finds in `module`, and reports each."""
    import unittest  # The tests have already imported unittest.

    suite = unittest.defaultTestLoader.loadTestsFromModule(module)
    total = suite.countTestCases()
    tester.expect(total)  # This tells the judge how many results will follow.

    class Result(unittest.TestResult):
        reason: BaseException | None = None  # The first error of the current test.
        left_out = False  # Whether the current test was skipped, or failed as expected.

        def stopTest(self, test: Any) -> None:  # noqa: N802
            name = test.id().partition(".")[2]  # The name of the module is dropped.
            if self.left_out and not self.reason:
                tester.skip(name)
            else:
                tester.record(name, self.reason)  # A reason of None means a pass.
            self.reason = None
            self.left_out = False
            if tester.client.lost:  # The solution's process is gone.
                self.stop()

        def addError(self, test: Any, error: Any) -> None:  # noqa: N802
            self.reason = self.reason or error[1]  # `error` is a `sys.exc_info()` tuple.
            # unittest does not call `stopTest` after an error in the set-up or tear-down of a class
            # or a module, so such an error is reported here.
            if not isinstance(test, unittest.TestCase):
                self.stopTest(test)

        addFailure = addError  # type: ignore[assignment]  # noqa: N815

        def addSubTest(self, test: Any, part: Any, error: Any) -> None:  # noqa: N802
            if error:
                self.addError(test, error)

        def addSkip(self, test: Any, reason: Any) -> None:  # noqa: N802
            # A test still counts if only one of its subtests is skipped. Only a subtest has the
            # attribute `test_case`.
            self.left_out |= isinstance(test, unittest.TestCase) and not hasattr(test, "test_case")
            self.skipped.append((test, reason))

        addExpectedFailure = addSkip  # type: ignore[assignment]  # noqa: N815

        def addUnexpectedSuccess(self, test: Any) -> None:  # noqa: N802
            self.reason = AssertionError("the test is marked @expectedFailure, but passed")

    result = suite.run(Result())
    if result.skipped and not result.shouldStop:
        # If a whole class is skipped in its set-up, none of its tests is started. They are
        # reported under a placeholder name, so that the results add up to the total.
        for _ in range(total - result.testsRun):
            tester.skip("class")


def disable_runner_main(source: str, runners: tuple[str, ...]) -> None:
    """Makes `main()` do nothing in the modules `runners`, such as unittest and pytest. A test file
    may call it, but haloforge collects and runs the tests itself after loading the file."""
    for name in runners:
        module: Any = module_named(name) if name in source and "main(" in source else None
        if module:
            module.main = lambda *_, **__: 0


def make_runners_raise(source: str) -> None:
    """Makes the runners of unittest and doctest raise AssertionError after a failure, which they
    would otherwise only print."""
    if "TextTestRunner" in source:
        _raise_after(import_module("unittest").TextTestRunner, lambda r: not r.wasSuccessful())
    if "doctest" in source:
        _raise_after(import_module("doctest").DocTestRunner, lambda result: result.failed)


def _raise_after(runner: Any, has_failed: Any) -> None:
    """Wraps a runner class's `run`, so that it raises AssertionError if `has_failed(result)`."""
    run = runner.run

    def checked(*args: Any, **kwargs: Any) -> Any:
        result = run(*args, **kwargs)
        if has_failed(result):
            raise AssertionError(f"{runner.__name__} reports a failure: {result}")
        return result

    runner.run = checked
