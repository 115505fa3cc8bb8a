"""Decides whether a problem is at fault, without looking at any sample.

A problem that is at fault is not scored. If a sample could cause that, a wrong completion would
remove its problem from a score, and escape its negative advantage. So a judge's `problem_error` is
only a suspicion. It holds if the problem's control gets it too (`Judge.control`): the reference, or
a stub that the tests must get as far as calling.
"""

import threading
from collections.abc import Callable
from dataclasses import replace

from haloforge.schema import Outcome, Problem
from haloforge.verify.judges import Judgement

_Key = tuple[str, int]


class Faults:
    """Remembers for each problem whether it is at fault."""

    def __init__(self) -> None:
        self._faults: dict[_Key, Judgement | None] = {}
        self._faulty_ids: set[str] = set()
        self._locks: dict[_Key, threading.Lock] = {}

    def known(self, problem: Problem) -> Judgement | None:
        """Returns the problem's `problem_error` if its control has already shown one."""
        return self._faults.get(_key(problem)) if problem.problem_id in self._faulty_ids else None

    def find(self, problem: Problem, control: Callable[[], Judgement]) -> Judgement | None:
        """Returns the problem's `problem_error`, or None if it is not at fault. `control` is called
        only once, unless it gives an `infra_error`, which is then returned."""
        key = _key(problem)
        # The samples of a problem arrive together, and the others wait for the first.
        with self._locks.setdefault(key, threading.Lock()):
            if key not in self._faults:
                result = control()
                error = Judgement(
                    result.outcome, diagnostics=result.diagnostics, cause=result.cause
                )
                if result.outcome is Outcome.INFRA_ERROR:
                    return error
                self._faults[key] = error if result.outcome is Outcome.PROBLEM_ERROR else None
                if self._faults[key]:
                    self._faulty_ids.add(problem.problem_id)
            return self._faults[key]


def as_failure(suspicion: Judgement) -> Judgement:
    """Returns the judgement of a program that got `problem_error` for a problem that is sound."""
    outcome = Outcome.RUNTIME_ERROR if suspicion.compiled else Outcome.COMPILE_ERROR
    reason = suspicion.failure_if_sound or suspicion.diagnostics
    return replace(
        suspicion,
        outcome=Outcome.WRONG_ANSWER if suspicion.ran else outcome,
        diagnostics=reason,
        cause=None,
    )


def _key(problem: Problem) -> _Key:
    # Inputs and outputs can be very large, and only a checker can fail because of them.
    unread = None if problem.checker else {"tests"}
    return problem.problem_id, hash(problem.model_dump_json(exclude=unread))
