"""Runs a Python project's tests once with tracing, to learn which tests reach each function."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby

from haloforge.data.mine import checks, python
from haloforge.data.mine.choice import Reach, choose
from haloforge.data.mine.findings import Candidate, Trace
from haloforge.data.mine.workers import Workers
from haloforge.errors import InputError
from haloforge.schema import Problem
from haloforge.verify.project.runner import split_variables

_TESTS_PER_BATCH = 100
_BATCHES_PER_LARGE_FILE = 10
_NO_TESTS = "found no tests; write some for pytest or unittest, or name their folder with --tests"


@dataclass(frozen=True)
class Survey:
    """The result of tracing a project's tests."""

    reaches: Mapping[tuple[str, int], list[Reach]]
    """The tests that reach each function, keyed by the function's path and first line."""
    passed: int
    failed: int
    warning: str | None
    """Advice about the tests that failed, if there is any."""
    causes: Sequence[python.Cause] = ()
    """The tests that cannot be used, counted by cause."""
    order: Mapping[str, int] = field(default_factory=dict)
    """The position of each test in the test suite."""

    def reaching(self, candidate: Candidate) -> list[Reach]:
        """Returns the tests that run the function, or a function that is defined inside it."""
        merged: dict[str, Reach] = {}
        for line in range(candidate.line, max(candidate.line, candidate.last_line) + 1):
            is_inner_function = line != candidate.line
            for reach in self.reaches.get((candidate.path, line), ()):
                # An inner function adds its branches, but its results are not the candidate's.
                if is_inner_function:
                    reach = reach._replace(returned=None, calls=())
                so_far = merged.get(reach.test, reach)
                merged[reach.test] = so_far._replace(branches=so_far.branches | reach.branches)
        return sorted(merged.values(), key=lambda each: self.order.get(each.test, 0))

    def chosen(self, candidate: Candidate, share: float = 1) -> list[Reach]:
        """Returns the tests for a function's problem in their original order, chosen to cover its
        branches. `share` scales the budget for how much work these tests may do."""
        return choose(candidate.name, [r for r in self.reaching(candidate) if not r.is_slow], share)


def find_tests(
    workers: Workers, base: Problem, files: Mapping[str, bytes], paths: Sequence[str]
) -> tuple[Problem, list[Trace]]:
    """Tries possible test commands until one finds tests. Returns `base` with that command and with
    the sandbox permissions that loading the tests needs, and the tests that were found.

    The user's variables and options in `base.test_command` are kept.
    """
    user_variables, user_command = split_variables(base.test_command)
    user_options = user_command[1:]  # The first word is `pytest`.
    for project_variables, words in map(split_variables, python.commands(files)):
        variables = project_variables | user_variables
        assignments = [f"{name}={value}" for name, value in variables.items()]
        command = [*assignments, *words, *user_options]
        problem = base.model_copy(update={"test_command": command})
        # Each job has a name, and the arguments of `checks.collect`. Its result is a list of rows.
        jobs = {f"collect {command}": (problem, paths or python.default_paths(files))}
        [rows] = workers.results(
            "finding tests", unit="runs", step=checks.collect, jobs=jobs
        ).values()
        if traces := [Trace(*row) for row in rows]:
            break
    # `problem` and `traces` are those of the command that found tests, or else of the last one.
    permissions = next((trace.permissions for trace in traces if trace.status == "found"), ())
    return problem.model_copy(update={"permissions": [*permissions]}), traces


def survey(
    workers: Workers,
    base: Problem,
    files: Mapping[str, bytes],
    found: Sequence[Trace],
    diagnosis: python.Diagnosis | None = None,
) -> Survey:
    """Traces the tests in `found`, the result of `find_tests`. Raises InputError if there are none,
    or if most of them fail. `diagnosis` groups unusable tests by cause, with advice for each."""
    tests = [each.test for each in found if each.status == "found"]
    jobs = {f"trace {batch[0]}": (base, batch) for batch in _batches(tests)}
    results = workers.results("tracing tests", "batches", checks.trace, jobs) if jobs else {}
    traces = [Trace(*row) for rows in results.values() for row in rows]
    unusable = [each for each in (*found, *traces) if each.status not in ("found", "passed")]
    causes = (diagnosis or python.Diagnosis(files)).causes(unusable)
    passed = sum(each.status == "passed" for each in traces)
    failed = sum(each.status == "failed" for each in unusable)
    advice = [cause.advice for cause in causes if cause.advice]
    can_mine = passed and failed <= passed
    # If mining has to stop, the first advice goes into the error instead of a warning.
    warnings = advice if can_mine else advice[1:]
    for line in warnings:
        workers.report.warn(f"warning: some tests are not used: {line}")
    if not can_mine:
        workers.forget()  # The stored results are deleted, so that the next run tests again.
        if not unusable:
            raise InputError(f"{base.problem_id}: {_NO_TESTS}")
        counts = ", ".join(f"{cause.kind}: {cause.tests}" for cause in causes)
        first = unusable[0]
        message = " ".join(first.message.split())
        first_failure = f"the first unusable test is {first.test}"
        if message:
            first_failure += f": {message:.200}"
        total = passed + len(unusable)
        raise InputError(
            f"{base.problem_id}: {passed} of {total} tests can be used ({counts}); "
            f"{advice[0] if advice else first_failure}"
        )
    order = {test: position for position, test in enumerate(tests)}
    return Survey(_reaches(traces), passed, failed, "; ".join(advice) or None, causes, order)


def _reaches(traces: Sequence[Trace]) -> dict[tuple[str, int], list[Reach]]:
    """Inverts the traces: for each function's path and first line, returns the tests that ran
    it."""
    reaches = defaultdict(list)
    for trace in traces:
        if trace.status not in ("passed", "slow"):
            continue
        plain_reach = Reach(
            test=trace.test,
            seconds=trace.seconds,
            returned=None,
            is_slow=trace.status == "slow",
            steps=trace.steps,
            permissions=trace.permissions,
        )
        # These three lists have one entry for each function that the test called.
        functions = zip(trace.reached, trace.branches, trace.calls, strict=True)
        for (path, line, returned), branches, calls in functions:
            reaches[path, line].append(
                plain_reach._replace(returned=returned, branches=frozenset(branches), calls=calls)
            )
        # A function that ran while the test's file was imported is reached without any branches.
        for path, line in trace.imported:
            reaches[path, line].append(plain_reach)
    return reaches


def _batches(tests: Sequence[str]) -> Iterator[list[str]]:
    """Yields the tests in batches, each from a single file."""
    for _, tests_of_file in groupby(tests, python.file_of):
        names = [*tests_of_file]
        # A large file gets larger batches, because each batch has to load the whole file.
        size = max(_TESTS_PER_BATCH, len(names) // _BATCHES_PER_LARGE_FILE)
        yield from (names[start : start + size] for start in range(0, len(names), size))
