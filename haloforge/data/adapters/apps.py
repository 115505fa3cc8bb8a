"""The adapter for APPS (Hendrycks et al. 2021) and TACO (Li et al. 2023), which adds columns to
those of APPS.

An adapter converts the rows of a published data set to problems and to conversations for SFT. APPS
and TACO both hold Python problems from programming contests.

The columns of `codeparrot/apps` on the Hub are taken from the dataset cards of two copies,
gohsyi/apps and jvelja/apps_skeletonized. `id` is accepted in place of `problem_id`. The columns of
`BAAI/TACO` are taken from its dataset card, and its rows have no id. `solutions` and `input_output`
hold JSON text, which may be empty.

If `input_output` has `fn_name`, the problem is judged by calling a function or a method of the
class `Solution`. TACO's time limits are not used, because they are the contests' limits for any
language. Its authors give each program 10 s instead (`compute_metric.py` in FlagOpen/TACO).
"""

import re

from haloforge.data.adapters.contest import problem_with_tests, with_solution
from haloforge.files.rows import Row
from haloforge.schema import digest
from haloforge.tasks.forms.adapter import Adapted, Adapter, Options, shape, with_unix_line_ends
from haloforge.tasks.forms.fields import number, text, texts, wrong
from haloforge.tasks.forms.verl import APPS_PRELUDE as PRELUDE

# Each shape is one form that rows can have: its required columns, and then its optional ones.
# LOADED and LINES are two forms of APPS, which differ only in the name of the id's column.
FIELDS = "question solutions input_output difficulty url starter_code"
LOADED = shape(f"problem_id {FIELDS}")
LINES = shape(f"id {FIELDS}")
_TACO = shape(
    "question solutions input_output",
    "difficulty url starter_code raw_tags name source tags skill_types time_limit date picture_num "
    "memory_limit",
)
# These columns are added separately, because `shape` would split their names at the spaces.
TACO = _TACO._replace(
    optional=_TACO.optional | {"Expected Auxiliary Space", "Expected Time Complexity"}
)


def adapt(row: Row, options: Options) -> Adapted:
    """Converts a row to a Python problem with its tests and its first solution."""
    solutions = texts(row, "solutions")
    code = with_unix_line_ends(solutions[0]) if solutions else ""
    problem = problem_with_tests(row, "question", "input_output", text(row, "starter_code"), code)
    problem_id = _problem_id(row)
    difficulty = text(row, "difficulty") or None
    # Problems with the same URL form a group, which is never divided between splits.
    group = text(row, "url") or problem_id
    fields = {"problem_id": problem_id, "group": group, "difficulty": difficulty}
    # The prelude runs before each program. It imports the modules that solutions take for granted.
    return with_solution(problem, code, **fields, prelude=PRELUDE)


def _problem_id(row: Row) -> str:
    """Returns a row's problem id. It includes the split from the file's name, because both splits
    of APPS number their rows from 0. If the split is unknown or the row has no number, the digest
    of the question is used."""
    field = next((name for name in ("id", "problem_id") if name in row), None)
    if field is None:
        return f"taco/{digest(text(row, 'question'))}"
    if (position := number(row, field)) is None:
        raise wrong(row, field, "a number")
    # A place is the location of a row, such as "apps/train.jsonl, line 3".
    file_name = row.place.rpartition(", ")[0].rpartition("/")[2]
    # This finds "train" or "test" as a word of its own, so it does not match "contest".
    split = re.search(r"(?<![a-z])(train|test)(?![a-z])", file_name.lower())
    return f"apps/{split[1] if split else digest(text(row, 'question'))}/{position:.0f}"


# The adapter consists of its options, the shapes of row that it accepts, and its conversion.
APPS = Adapter(Options, (LOADED, LINES, TACO), adapt)
