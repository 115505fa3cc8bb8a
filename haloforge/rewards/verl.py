"""Custom reward functions for verl, and for other trainers that use its interface.

verl calls `compute_score` unless `reward.custom_reward_function.name` names another function:

    reward.custom_reward_function.path=pkg://haloforge.rewards.verl
    +reward.custom_reward_function.reward_kwargs.settings.run_wall_s=10
"""

import operator
from collections.abc import Callable
from typing import Any

from haloforge.api import JudgeSettings
from haloforge.rewards import reward_of
from haloforge.rewards.rows import Judged, judge, problem_in, warn_once
from haloforge.schema import Outcome
from haloforge.tasks.forms.row_tests import joined_preludes
from haloforge.tasks.forms.swe_bench import is_swe_task
from haloforge.tasks.forms.verl import PRELUDE


class Score(dict[str, float]):
    """A reward as the dict that verl expects: verl trains on `score` and logs `acc` as accuracy.

    For callers that expect a number, it also behaves like its `score` in conversions, comparisons
    and arithmetic.
    """

    def __float__(self) -> float:
        return self["score"]

    def __bool__(self) -> bool:
        return bool(self["score"])

    def __format__(self, spec: str) -> str:
        return format(self["score"], spec) if spec else str(self)

    def __round__(self, digits: int | None = None) -> float:
        return round(self["score"], digits)

    def __missing__(self, key: object) -> float:
        # verl's `prime` reward manager reads `result[0]` from any result that is not a number.
        if key == 0:
            return self["score"]
        raise KeyError(key)


def _numeric_method(
    apply: Callable[[Any, Any], Any], reflected: bool = False
) -> Callable[..., Any]:
    """Returns a method for `Score` that applies the binary operator `apply` to its score.

    `reflected` swaps the operands, as in `__radd__`. Against a plain dict, a `Score` acts as a
    dict.
    """

    def method(self: Score, other: Any) -> Any:
        if type(other) is dict:
            return apply(dict(self), other)
        return apply(other, float(self)) if reflected else apply(float(self), other)

    return method


# Give `Score` the comparison and arithmetic operators of a number.
for _name in ("eq", "ne", "lt", "le", "gt", "ge"):
    setattr(Score, f"__{_name}__", _numeric_method(getattr(operator, _name)))
for _name in ("add", "sub", "mul", "truediv", "pow"):
    setattr(Score, f"__{_name}__", _numeric_method(getattr(operator, _name)))
    setattr(Score, f"__r{_name}__", _numeric_method(getattr(operator, _name), reflected=True))


def pass_score(
    data_source: str,
    solution_str: str,
    ground_truth: Any,
    extra_info: dict[str, Any] | None = None,
    settings: JudgeSettings | None = None,
    **_: Any,
) -> Score:
    """Returns a score of 1 if the completion passes its tests, and 0 otherwise.

    `ground_truth` holds the tests, in the format of verl's `prime_code` or in any format of the
    `tests` field. For a problem with a project, it holds the whole row instead. `extra_info` may
    name a `language` other than Python, and may have code in `prefix` that runs before the
    completion's program and its tests.

    If the tests themselves are faulty (the outcome `problem_error`), the score is 0 and a warning
    is given. Raises InfraError if the verifier fails.
    """
    judged = _judge_completion(solution_str, ground_truth, extra_info, settings)
    # Unlike `acc`, `solved` also accepts a program that compiles if its problem has no tests.
    return Score(score=float(judged.solved), acc=float(judged.verdict.outcome is Outcome.PASSED))


compute_score = pass_score
"""The function that verl calls by default."""


def graded_score(
    data_source: str,
    solution_str: str,
    ground_truth: Any,
    extra_info: dict[str, Any] | None = None,
    settings: JudgeSettings | None = None,
    **_: Any,
) -> Score:
    """Returns a score from 0 to 1 that gives partial credit for how far the program got.

    For example, a program that runs but gives a wrong result gets 0.7. The arguments and errors are
    those of `pass_score`.
    """
    judged = _judge_completion(solution_str, ground_truth, extra_info, settings)
    return Score(score=judged.reward, acc=float(judged.verdict.outcome is Outcome.PASSED))


def _judge_completion(
    completion: str, tests: Any, info: dict[str, Any] | None, settings: JudgeSettings | None
) -> Judged:
    """Judges one completion. `tests` is verl's `ground_truth`: the tests, or a whole row."""
    language = (info or {}).get("language") or "python"
    row = {"tests": tests, "language": language, "extra_info": info}
    is_whole_row = isinstance(tests, dict) and bool(tests.get("test_command") or is_swe_task(tests))
    problem = problem_in(tests if is_whole_row else row)
    # Like verl's own judge, compare numbers with a tolerance and give programs common imports.
    # `problem.tests` holds only inputs and outputs, but `has_tests` also covers test code.
    verl_conventions: dict[str, Any] = {"comparison": "float"} if problem.tests else {}
    if problem.language == "python" and problem.has_tests and not is_whole_row:
        verl_conventions["prelude"] = joined_preludes(PRELUDE, problem.prelude)
    [judged] = judge([completion], [problem.model_copy(update=verl_conventions)], settings)
    if judged.verdict.outcome is Outcome.PROBLEM_ERROR:
        # One broken problem must not end the run, and verl cannot skip a sample.
        warn_once(f"a completion gets 0, because {judged.verdict.diagnostics:.200}")
    else:
        reward_of(judged.verdict)  # This raises InfraError for an infrastructure error.
    return judged
