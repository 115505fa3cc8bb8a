"""Lets a benchmark judge the problems of Spider and BIRD as their official evaluators do."""

from collections.abc import Iterable
from typing import NamedTuple

from haloforge.schema import Problem


class Evaluator(NamedTuple):
    """A SQL benchmark's official evaluator, with the title under which reports name it."""

    title: str
    seconds: int
    """The evaluator's time limit for one query."""


EVALUATORS = {
    "spider": Evaluator("Spider's execution accuracy (test-suite-sql-eval, on one database)", 60),
    "bird": Evaluator("BIRD's execution accuracy (equal sets of rows)", 30),
}


def with_official_rule(problem: Problem) -> Problem:
    """Returns `problem` set up to be judged like its benchmark's official evaluator, if it comes
    from Spider or BIRD. A wall-clock limit (`wall_s`) that the problem already has is kept."""
    if not problem.sql_benchmark or problem.comparison in EVALUATORS:
        return problem
    wall_s = problem.limits.wall_s or float(EVALUATORS[problem.sql_benchmark].seconds)
    limits = problem.limits.model_copy(update={"wall_s": wall_s})
    return problem.model_copy(update={"comparison": problem.sql_benchmark, "limits": limits})


def evaluators_of(problems: Iterable[Problem]) -> str:
    """Returns the titles of the official evaluators whose comparisons these problems use, as one
    phrase."""
    used = {problem.comparison for problem in problems}
    return " and ".join(each.title for name, each in EVALUATORS.items() if name in used)
