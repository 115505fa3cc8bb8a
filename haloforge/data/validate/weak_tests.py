"""Finds problems whose tests would reward a wrong program.

Two kinds of wrong program are tried: mutants, and probes, which are empty or give a constant
result.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from haloforge.data.validate.local import AnySession
from haloforge.data.validate.probes import Program, mutants, probes
from haloforge.data.validate.references import judge_each, problems_in
from haloforge.data.validate.results import Results
from haloforge.data.validate.rows import Kind
from haloforge.schema import UNSCORED, Outcome, Problem
from haloforge.schema.sample import VerdictCause
from haloforge.tasks.visible_tests import all_tests_visible

_PROBE = "probe"
_MUTANT = "mutant"


@dataclass
class Weakness:
    """The result of the search for weak tests. All fields except `problem_ids` count programs."""

    problem_ids: list[str] = field(default_factory=list)
    """The problems to leave out of training. A problem is listed if a probe passes its tests, if
    its prompt shows all its tests, or if at least two and at least half of its mutants pass."""
    probes: int = 0
    mutants: int = 0
    mutants_passed: int = 0
    not_judged: int = 0


class _MutantResult(NamedTuple):
    """The result of testing one mutant. In sorting, a mutant that passed comes last."""

    has_passed: bool
    description: str
    problem_id: str


def find_weak(
    session: AnySession, files: Sequence[str], found: Results, judge: bool, strength: bool
) -> Weakness:
    """Looks for weak tests in the problems without a fault, and stores warnings in `found`.

    Probes run only if `judge` is set, and mutants only if `strength` is set too. Neither kind runs
    with a custom verifier, because it may expect another language.
    """
    runs_programs = judge and session.settings.verify.custom_source() is None
    weakness = Weakness()
    weak_ids = dict[int, str]()
    programs_per_row = np.zeros(len(found), np.int64)
    # The digest of a row's problem id is 0 if the row is not a problem.
    is_valid_problem = (found.facts["id_digest"] != 0) & ~found.bad
    for row, problem in problems_in(files, is_valid_problem):
        if all_tests_visible(problem):
            weak_ids[row] = problem.problem_id
            found.warn(Kind.VISIBLE_TESTS, row, f"problem {problem.problem_id}")
        programs_per_row[row] = (
            len(_programs(problem, with_mutants=strength)) if runs_programs else 0
        )
    mutants_by_row: dict[int, list[_MutantResult]] = {}
    samples = _samples(files, strength, programs_per_row > 0)
    total = int(programs_per_row.sum())
    for sample, verdict in judge_each(session, "wrong programs", "programs", total, samples):
        row = sample["index"]
        problem_id = verdict["problem_id"]
        outcome = verdict["outcome"]
        _row, _number, kind, description = sample["sample_id"].split("/", 3)
        if verdict["cause"] == VerdictCause.CONSTANT_RESULT and kind == _PROBE:
            weak_ids[row] = problem_id
            found.warn(Kind.WEAK_TESTS, row, f"problem {problem_id}: {verdict['diagnostics']}")
        elif outcome in UNSCORED:  # The infrastructure failed, or the tests are broken.
            weakness.not_judged += 1
        elif kind == _PROBE:
            weakness.probes += 1
            if outcome == Outcome.PASSED:
                weak_ids[row] = problem_id
                found.warn(
                    Kind.WEAK_TESTS,
                    row,
                    f"problem {problem_id}: its tests are weak, because they accept {description}",
                )
        elif verdict["compiled"]:  # A mutant that does not compile says nothing about the tests.
            result = _MutantResult(outcome == Outcome.PASSED, description, problem_id)
            mutants_by_row.setdefault(row, []).append(result)
    for row, results in mutants_by_row.items():
        num_passed = sum(each.has_passed for each in results)
        example = max(results)  # This is a mutant that passed, if any did.
        weakness.mutants += len(results)
        weakness.mutants_passed += num_passed
        if num_passed:
            summary = (
                f"its tests accept {num_passed} of {len(results)} small changes to the reference "
                f"solution, such as {example.description} of that solution; if this change is a "
                "bug, add a test that catches it"
            )
            found.warn(Kind.MUTANTS, row, f"problem {example.problem_id}: {summary}")
        at_least_half_pass = 2 * num_passed >= len(results)
        if num_passed > 1 and at_least_half_pass:
            weak_ids[row] = example.problem_id
    weakness.problem_ids = [weak_ids[row] for row in sorted(weak_ids)]
    return weakness


def _programs(problem: Problem, with_mutants: bool) -> list[tuple[str, Program]]:
    """Returns a problem's probes, and optionally its mutants, each paired with its kind."""
    tagged_mutants = [(_MUTANT, mutant) for mutant in mutants(problem)] if with_mutants else []
    return [*((_PROBE, probe) for probe in probes(problem)), *tagged_mutants]


def _samples(
    files: Sequence[str], with_mutants: bool, wanted: npt.NDArray[np.bool_]
) -> Iterator[dict[str, Any]]:
    """Yields the wrong programs for the `wanted` rows, in the form in which verifiers take a
    model's samples. Each id encodes the program's kind and description, which `find_weak` reads
    back."""
    for row, problem in problems_in(files, wanted):
        for number, (kind, program) in enumerate(_programs(problem, with_mutants)):
            description, language, code = program
            # The prelude is code that is put before every solution. It is dropped for a probe in
            # another language, in which it would not run.
            prelude = problem.prelude if problem.language in (language, None) else None
            variant = problem.model_copy(update={"language": language, "prelude": prelude})
            yield {
                "sample_id": f"{row}/{number}/{kind}/{description}",
                "problem_id": problem.problem_id,
                "index": row,
                "completion": None,
                "code": code,
                "problem": variant.model_dump_json(exclude={"reference"}, exclude_defaults=True),
            }
