"""Tells a misspelt field, which is an error, from another column, which is ignored."""

from collections.abc import Collection, Iterable
from functools import lru_cache

from haloforge.errors import InputError
from haloforge.schema import Problem

REWARDS = ("reward_model", "reward_spec")
"""Columns of verl's rows, which have an adapter of their own."""
OWN_ID = "task_id"
"""The column that gives a row its `problem_id`, if it has none."""
_SHORT = 5  # a shorter name, such as `date`, is one letter away from other words
_ALIASES = {"lang": "language"}


def may_hold_tests(column: str) -> bool:
    """Whether a column that is no field of a problem is named as if it had tests."""
    words = {"test", "tests", "unittest", "unittests"}
    named = column not in Problem.model_fields and not words.isdisjoint(column.lower().split("_"))
    others = ("verification_info", "input_output", "fn_name", "inputs", "outputs")
    return named or column in (*REWARDS, *others)


def refuse_misspelt(unknown: Iterable[str], fields: Collection[str], place: str) -> None:
    """Raises InputError if one of the `unknown` columns is a near miss of one of the `fields`."""
    for column in unknown:
        if field := _meant(column, frozenset(fields)):
            raise InputError(
                f"{place}: field '{column}' is unknown; did you mean '{field}'? Rename it, or give "
                f"`halo-forge data prepare` --map {field}={column}"
            )


@lru_cache(maxsize=1024)
def _meant(column: str, fields: frozenset[str]) -> str | None:
    name = column.strip().lower().replace("-", "_").replace(" ", "_")
    name = _ALIASES.get(name, name)
    for field in sorted(fields):
        if name.removesuffix("s") == field.removesuffix("s"):
            return field
        if len(field) >= _SHORT and _one_edit(name, field):
            return field
    return None


def _one_edit(one: str, other: str) -> bool:
    """Whether a letter that is added, dropped, changed or swapped makes the two equal."""
    at = next(
        (i for i, pair in enumerate(zip(one, other, strict=False)) if len(set(pair)) == 2), None
    )
    if at is None:
        return abs(len(one) - len(other)) == 1
    one, other = one[at:], other[at:]
    swapped = one[1::-1] + one[2:]
    return one[1:] in (other, other[1:]) or other[1:] == one or swapped == other
