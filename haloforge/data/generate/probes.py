"""Rejects generated problems whose tests are so weak that a probe passes them."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import numpy.typing as npt

from haloforge.data.generate.parsing import Rejected
from haloforge.data.validate.probes import Program
from haloforge.data.validate.probes import probes as constant_programs
from haloforge.data.validate.rows import Kind, Reporter
from haloforge.files.jsonl import write_jsonl
from haloforge.schema import Problem
from haloforge.tasks.task import Task

# The kind of rejection for a problem whose tests a probe passes.
TRIVIAL = "trivial"
Judge = Callable[[Sequence[str], npt.NDArray[np.int64], Reporter], int]
"""A function that runs the reference solutions in files of problems against their tests. It takes
the files, the number of references in each row, and a callback for each reference that fails or
cannot be judged."""
_ECHO = "import sys\nsys.stdout.write(sys.stdin.read())\n"


def passed_by_probes(problems: Iterable[Problem], path: Path, judge: Judge) -> dict[str, Rejected]:
    """Returns a rejection, by problem id, for each problem whose tests a probe passes or whose
    probes could not be judged. The probes are written to `path`."""
    # The problem's id and the probe's description, for each row of the file.
    written: list[tuple[str, str]] = []

    def rows() -> Iterator[dict[str, Any]]:
        for problem in problems:
            for number, (description, language, code) in enumerate(probes(problem)):
                written.append((problem.problem_id, description))
                # The probe takes the place of the reference, because references are what `judge`
                # runs.
                yield problem.model_dump(exclude_defaults=True) | {
                    "problem_id": f"{problem.problem_id}/probe{number}",
                    "language": language,
                    "reference": {language: code},
                }

    write_jsonl(path, rows())
    failed = failures(path, len(written), judge)
    unjudged: dict[str, Rejected] = {}
    trivial: dict[str, Rejected] = {}
    for row, (problem_id, description) in enumerate(written):
        if row not in failed:
            trivial.setdefault(problem_id, Rejected(TRIVIAL, f"its tests accept {description}"))
        elif failed[row].kind == Kind.UNJUDGED:
            unjudged[problem_id] = failed[row]
    # If a problem has both kinds of rejection, the passed probe is the one that is reported.
    return unjudged | trivial


def failures(path: Path, rows: int, judge: Judge) -> dict[int, Rejected]:
    """Judges a file of problems that have one reference each. Returns a rejection, by row number,
    for each reference that fails its tests or could not be judged."""
    failed: dict[int, Rejected] = {}

    def report(kind: Kind, row: int, why: str) -> None:
        failed[row] = Rejected(kind, why)

    if rows:
        judge([str(path)], np.ones(rows, np.int64), report)
    return failed


def probes(problem: Problem) -> Iterator[Program]:
    """Yields the description, the language and the code of each probe for `problem`."""
    yield from constant_programs(problem)
    if Task(problem).judge.has_stdio_tests:
        yield "a program that prints what it reads", "python", _ECHO
