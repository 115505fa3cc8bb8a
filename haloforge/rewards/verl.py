"""For verl, and trainers with its interface: a custom reward function.

reward.custom_reward_function.path=pkg://haloforge.rewards.verl
reward.custom_reward_function.name=compute_score
"""

import operator
from collections.abc import Callable
from typing import Any

from haloforge.api import problem_of, score
from haloforge.rewards import reward_of
from haloforge.schema import Outcome


class Score(dict[str, float]):
    """A reward as verl reads it: it trains on `score` and reports `acc` as the accuracy.

    It also converts, compares and computes as the number `score`, for callers that expect one.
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
        if key == 0:  # verl's `prime` manager takes the first item of anything but a number
            return self["score"]
        raise KeyError(key)


def _as_number(apply: Callable[[Any, Any], Any], reflected: bool = False) -> Callable[..., Any]:
    def method(self: Score, other: Any) -> Any:
        if type(other) is dict:
            return apply(dict(self), other)
        return apply(other, float(self)) if reflected else apply(float(self), other)

    return method


for _name in ("eq", "ne", "lt", "le", "gt", "ge"):
    setattr(Score, f"__{_name}__", _as_number(getattr(operator, _name)))
for _name in ("add", "sub", "mul", "truediv", "pow"):
    setattr(Score, f"__{_name}__", _as_number(getattr(operator, _name)))
    setattr(Score, f"__r{_name}__", _as_number(getattr(operator, _name), reflected=True))


def compute_score(
    data_source: str,
    solution_str: str,
    ground_truth: Any,
    extra_info: dict[str, Any] | None = None,
    **_: Any,
) -> Score:
    """The reward of a completion, and whether it passed. `ground_truth` has the tests, as in verl's
    `prime_code` or in any form of `tests`; `extra_info` may have a `language` other than Python.
    Raises InfraError."""
    language = (extra_info or {}).get("language") or "python"
    problem = problem_of({"tests": ground_truth, "language": language})
    if problem.tests:  # compared as by verl's own judge
        problem = problem.model_copy(update={"comparison": "float"})
    elif problem.entry_point and "class Solution" in solution_str:  # there is no prompt to say so
        name = f"Solution().{problem.entry_point.removeprefix('Solution().')}"
        problem = problem.model_copy(update={"entry_point": name})
    [verdict] = score([solution_str], [problem])
    return Score(score=reward_of(verdict), acc=float(verdict.outcome == Outcome.PASSED))
