"""APPS (Hendrycks et al. 2021) and TACO (Li et al. 2023), which has its columns and more.

Shapes: `codeparrot/apps` on the hub, by the columns of copies of it (dataset cards of gohsyi/apps
and jvelja/apps_skeletonized), also with `id` for `problem_id`; and `BAAI/TACO`, by its dataset
card, whose rows have no number. `solutions` and `input_output` are JSON text, and some are empty.
Problems whose `input_output` has `fn_name` are judged by calls of a function, or of a method of
class `Solution`. The time limits of TACO are those of the contests, for any language; its authors
give each answer 10 s instead (`compute_metric.py` in FlagOpen/TACO).
"""

import re

from haloforge.data.adapters.contest import tested, with_solution
from haloforge.files.rows import Row
from haloforge.schema import digest
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, shape, unix
from haloforge.tasks.forms.fields import number, text, texts, wrong
from haloforge.tasks.forms.verl import APPS_PRELUDE as PRELUDE

FIELDS = "question solutions input_output difficulty url starter_code"
LOADED = shape(f"problem_id {FIELDS}")
LINES = shape(f"id {FIELDS}")
_TACO = shape(
    "question solutions input_output",
    "difficulty url starter_code raw_tags name source tags skill_types time_limit date picture_num "
    "memory_limit",
)
TACO = _TACO._replace(
    optional=_TACO.optional | {"Expected Auxiliary Space", "Expected Time Complexity"}
)


def adapt(row: Row, options: Options) -> Adapted:
    """The problem in Python with its tests and its first solution."""
    solutions = texts(row, "solutions")
    code = unix(solutions[0]) if solutions else ""
    problem = tested(row, "question", "input_output", text(row, "starter_code"), code)
    key, difficulty = _key(row), text(row, "difficulty") or None
    group = text(row, "url") or key
    names = {"problem_id": key, "group": group, "difficulty": difficulty}
    return with_solution(problem, code, **names, prelude=PRELUDE)


def _key(row: Row) -> str:
    """The number of a row with its split, which the file's name tells, since both splits count from
    0; without it, with the digest of its question."""
    field = next((name for name in ("id", "problem_id") if name in row), None)
    if field is None:
        return f"taco/{digest(text(row, 'question'))}"
    if (position := number(row, field)) is None:
        raise wrong(row, field, "a number")
    file = row.place.rpartition(", ")[0].rpartition("/")[2]
    split = re.search(r"(?<![a-z])(train|test)(?![a-z])", file.lower())
    return f"apps/{split[1] if split else digest(text(row, 'question'))}/{position:.0f}"


APPS = Adapter(Options, (LOADED, LINES, TACO), adapt)
