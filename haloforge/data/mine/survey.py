"""Runs a project's tests once, and learns which of them reach which function."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

from haloforge.data.mine import checks, python
from haloforge.data.mine.found import Candidate, Trace
from haloforge.data.mine.workers import Workers
from haloforge.errors import InputError
from haloforge.schema import Problem

MAX_TESTS, TESTS_S = 40, 1.0
"""A problem's tests, and the seconds that they took together while they were traced."""
_BATCH = 100


class Reach(NamedTuple):
    """A test that calls a function, and a constant that the function `returned` in it."""

    test: str
    seconds: float
    returned: str | None
    is_slow: bool


@dataclass(frozen=True)
class Survey:
    """`reaches` are by the path and line of a function. `warning` is about tests that failed."""

    reaches: Mapping[tuple[str, int], list[Reach]]
    passed: int
    failed: int
    warning: str | None

    def reaching(self, candidate: Candidate) -> list[Reach]:
        return self.reaches.get((candidate.path, candidate.line), [])

    def chosen(self, candidate: Candidate) -> list[Reach]:
        """The tests for a problem, in their order. Those that have the function's name come first,
        since they were written for it, and then the fastest."""
        usable = [each for each in self.reaching(candidate) if not each.is_slow]
        words = [_letters(word) for word in candidate.name.partition("#")[0].split(".")]
        ranked = sorted(
            usable, key=lambda r: (-sum(w in _letters(r.test) for w in words), r.seconds)
        )
        taken, seconds = set[str](), 0.0
        for each in ranked:
            if not taken or (len(taken) < MAX_TESTS and seconds + each.seconds <= TESTS_S):
                taken.add(each.test)
                seconds += each.seconds
        return [each for each in usable if each.test in taken]


def find_tests(
    workers: Workers, base: Problem, files: Mapping[str, bytes], paths: Sequence[str]
) -> tuple[Problem, list[Trace]]:
    """`base` with the first test command that finds tests, and what that found."""
    tried = []
    for command in python.commands(files):
        problem = base.model_copy(update={"test_command": command})
        jobs = {f"collect {command}": (problem, paths)}
        [rows] = workers.results("finding tests", "runs", checks.collect, jobs).values()
        tried.append((problem, [Trace(*row) for row in rows]))
        if any(each.status == "found" for each in tried[-1][1]):
            return tried[-1]
    return tried[-1] if tried[-1][1] else tried[0]


def survey(
    workers: Workers, base: Problem, files: Mapping[str, bytes], found: Sequence[Trace]
) -> Survey:
    """Traces the tests that were `found`. Raises InputError if there are none, or if most fail."""
    tests = [each.test for each in found if each.status == "found"]
    jobs = {f"trace {batch[0]}": (base, batch) for batch in _batches(tests)}
    results = workers.results("tracing tests", "batches", checks.trace, jobs) if jobs else {}
    traces = [Trace(*row) for rows in results.values() for row in rows]
    failed = [each for each in (*found, *traces) if each.status == "failed"]
    passed = sum(each.status == "passed" for each in traces)
    advice = python.missing_dependency(files, failed) or _advice(failed)
    if not passed or len(failed) > passed:
        workers.forget()
        skipped = "all tests are skipped in the sandbox; add the libraries that they ask for"
        none = (
            "found no tests; write some for pytest or unittest, or name their folder with --tests"
        )
        raise InputError(f"{base.problem_id}: {advice or (skipped if tests else none)}")
    reaches = defaultdict(list)
    for each in traces:
        for path, line, returned in each.reached if each.status in ("passed", "slow") else ():
            reaches[path, line].append(
                Reach(each.test, each.seconds, returned, each.status == "slow")
            )
    return Survey(reaches, passed, len(failed), advice)


def _advice(failed: Sequence[Trace]) -> str | None:
    if not failed:
        return None
    lines = [line.strip() for line in failed[0].message.strip().splitlines()] or [""]
    errors = [line for line in lines if re.search(r"(?i)error|exception", line)]
    others = f" and {len(failed) - 1} more fail" if failed[1:] else " fails"
    return (
        f"{failed[0].test}{others} in the sandbox ({(errors or lines)[-1]:.200}); make the tests "
        "pass without a network or child processes, or choose others with --tests"
    )


def _batches(tests: Sequence[str]) -> Iterator[list[str]]:
    for _, of_file in groupby(tests, lambda test: test.partition("::")[0]):
        names = [*of_file]
        size = max(_BATCH, len(names) // 10)  # each batch loads its whole file
        yield from (names[at : at + size] for at in range(0, len(names), size))


def _letters(text: str) -> str:
    return text.replace("_", "").lower()
