"""Reduces a test run to the tests in a problem's `fail_to_pass` and `pass_to_pass` lists.

As in SWE-bench, these are the tests that a fix must repair, and the tests that it must
not break.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from haloforge.verify.project.judge import Run
from haloforge.verify.project.pytest_setup import aliases
from haloforge.verify.project.python_checks import ALWAYS_EQUAL_TEST
from haloforge.verify.project.runner import TestResult

NOT_FOUND = "the test command does not find this test"
_NO_TESTS_STATUS = 5
"""pytest's exit status if it collected no tests."""
_ERROR_CHARS = 400  # A message quotes this many characters from the end of an error.


@dataclass(frozen=True)
class Lists:
    """A problem's lists of tests. One listed name may match several tests, such as the cases of a
    parametrized test."""

    fail_to_pass: Sequence[str]
    pass_to_pass: Sequence[str] = ()
    required: Collection[str] | None = None
    """The tests that the reference is known to pass, all of which must pass. It is empty while the
    reference itself (or another trusted change) runs, and None if the problem has no reference."""

    @property
    def _has_reference(self) -> bool:
        """Whether the problem has a reference, which decides how strictly a listed name is read.

        Without a reference, every test that matches the name must pass. With one, a single passing
        test is enough, besides those in `required`. So if `test_add` is listed and the reference
        passes `test_add[1]` but not `test_add[2]`, then `test_add[2]` may fail.
        """
        return self.required is not None

    @property
    def names(self) -> list[str]:
        return [*self.fail_to_pass, *self.pass_to_pass]

    def narrowed(self, run: Run) -> Run:
        """Returns `run` with only the listed tests. As in SWE-bench, a listed test that is missing
        counts as failed."""
        # A list may name a test in several ways, for example without its file or its parameters.
        by_alias: defaultdict[str, dict[str, TestResult]] = defaultdict(dict)
        for key, test in run.tests.items():
            for alias in aliases(test.name):
                by_alias[alias][key] = test
        tests: dict[str, TestResult] = {}
        for name in self.names:
            matching = by_alias[name] or {name: _missing_test(name, run)}
            tests |= self._deciding_tests(matching)
        to_fix = {key: test for name in self.fail_to_pass for key, test in by_alias[name].items()}
        skipped = [key for key, test in to_fix.items() if test.status == "skipped"]
        # A skipped `fail_to_pass` test does not show that the bug is fixed. It is tolerated only if
        # there is a reference and another of these tests ran.
        may_skip = self._has_reference and len(skipped) < len(to_fix)
        if not may_skip:
            tests |= {key: TestResult(key, "failed", "it was skipped") for key in skipped}
        # Keep the pseudo-test that fails if the solution has an `__eq__` that is always true.
        tests |= by_alias[ALWAYS_EQUAL_TEST]
        result = run.result
        if result.exit_code and run.named("failed") and run.named("passed"):
            # Ignore the exit code, because all of the failures may be in unlisted tests.
            result = replace(result, exit_code=0)
        return Run(result, tests, run.is_repeatable)

    def _deciding_tests(self, tests: dict[str, TestResult]) -> dict[str, TestResult]:
        """Returns the tests that count for the verdict, among those that match one listed name.

        Required tests and passed tests always count. Other failed tests count too, unless there is
        a reference and one of the tests passed. Other skipped tests never count.
        """
        failed = {test.name for test in tests.values() if test.status == "failed"}
        passed = {test.name for test in tests.values() if test.status == "passed"} - failed
        counted = passed | failed
        if passed and self._has_reference:
            counted = passed
        required = self.required or ()
        return {
            key: test
            for key, test in tests.items()
            if test.name in counted or test.name in required
        }


def _missing_test(name: str, run: Run) -> TestResult:
    """Returns a failure for a listed test that has no result. If the test's file failed to load,
    the message includes that error."""
    # An error in loading tests is reported under the name of their file, or under an empty name.
    load_errors = [key for key in run.tests if key.endswith(".py") or not key]
    names_its_file = "::" in name  # As in `test_a.py::test_b`.
    for path in load_errors:
        if name.startswith(path) or not names_its_file:
            error = run.tests[path].message[-_ERROR_CHARS:]
            return TestResult(name, "failed", f"it did not run: {error}")
    if run.tests or run.result.exit_code == _NO_TESTS_STATUS:
        return TestResult(name, "failed", NOT_FOUND)
    return TestResult(name, "failed", f"it did not run: {run.output.strip()[-_ERROR_CHARS:]}")
