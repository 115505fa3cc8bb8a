"""Distinguishes a misspelt field, which is an error, from an unrelated column, which is ignored.

Ignoring a misspelt `tests` column would silently leave the problems without their
tests.
"""

from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Any

from haloforge.errors import InputError
from haloforge.schema import Problem

VERL_REWARD_COLUMNS = ("reward_model", "reward_spec")
"""The columns that identify a row in verl's format. Such rows have their own converter."""
FALLBACK_ID_COLUMN = "task_id"
"""The column that is used as a row's `problem_id` if the row has no `problem_id`."""
_MIN_CHECKED_LENGTH = 5
"""Only fields with at least this many letters are checked for typos. A shorter name, such as
`date`, is one letter away from unrelated words."""
_ALIASES = {"lang": "language"}


def may_hold_tests(column: str) -> bool:
    """Returns whether the name of a column suggests that it holds tests, although it is not a field
    of `Problem`."""
    words = {"test", "tests", "unittest", "unittests"}
    mentions_tests = column not in Problem.model_fields and not words.isdisjoint(
        column.lower().split("_")
    )
    known_test_columns = ("verification_info", "input_output", "fn_name", "inputs", "outputs")
    return mentions_tests or column in (*VERL_REWARD_COLUMNS, *known_test_columns)


def field_for_tests(value: Any) -> str:
    """Returns the field that takes tests like `value`: code is `test_code`, and data is `tests`."""
    is_code = isinstance(value, str) and not value.lstrip().startswith(("[", "{"))
    return "test_code" if is_code else "tests"


def refuse_misspelt(unknown: Mapping[str, Any], fields: Collection[str], place: str) -> None:
    """Raises InputError if one of the `unknown` columns looks like a misspelling of one of the
    `fields`. `place` is the row's file and line, for the message."""
    for column, value in unknown.items():
        if field := intended_field(column, frozenset(fields)):
            field = field_for_tests(value) if field == "tests" else field
            raise InputError(
                f"field '{column}' is unknown; did you mean '{field}'? Rename it, or "
                f"convert the file with `halo-forge data prepare --map {field}={column}`",
                place=place,
            )


@lru_cache(maxsize=1024)
def intended_field(column: str, fields: frozenset[str]) -> str | None:
    """Returns the field that `column` is probably a misspelling of, or None if there is none."""
    name = column.strip().lower().replace("-", "_").replace(" ", "_")
    name = _ALIASES.get(name, name)
    for field in sorted(fields):
        if name.removesuffix("s") == field.removesuffix("s"):
            return field
        if len(field) >= _MIN_CHECKED_LENGTH and _differ_by_one_edit(name, field):
            return field
    return None


def _differ_by_one_edit(one: str, other: str) -> bool:
    """Returns whether two names differ by exactly one edit: a letter is added, dropped or changed,
    or two adjacent letters are swapped."""
    differences = (i for i in range(min(len(one), len(other))) if one[i] != other[i])
    first_difference = next(differences, None)
    if first_difference is None:
        # One name is the beginning of the other.
        return abs(len(one) - len(other)) == 1
    rest = one[first_difference:]
    other_rest = other[first_difference:]
    is_added = rest[1:] == other_rest
    is_dropped = rest == other_rest[1:]
    is_changed = rest[1:] == other_rest[1:]
    is_swapped = rest[1:2] + rest[0] + rest[2:] == other_rest
    return is_added or is_dropped or is_changed or is_swapped
