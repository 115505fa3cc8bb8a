"""Typed access to the fields of a row. A value of the wrong type raises an InputError that names
the field.

A `Row` is a dict with one record of a data set. Its `place`, such as `data.jsonl, line 7`, is used
in error messages.
"""

import math
from collections.abc import Callable
from typing import Any, TypeVar

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.tasks import conversations
from haloforge.tasks.attachments import typed_signature
from haloforge.tasks.forms.cases import (
    SignatureError,
    Tests,
    cases_in,
    judge_fields,
    stdio_tests,
    unpack,
)

_T = TypeVar("_T")


def wrong(row: Row, name: str, expected: str) -> InputError:
    """Returns the error for a field whose value is not what was `expected`."""
    return InputError(
        f"field '{name}': expected {expected}, found {row[name]!r:.40}", place=row.place
    )


def text(row: Row, name: str) -> str:
    """Returns the text in a field, or an empty string if the field is null or missing."""
    return conversations.text(row, name, row.place)


def texts(row: Row, name: str) -> list[str]:
    """Returns the list of strings in a field, which may be stored as JSON text. An empty field
    gives an empty list."""
    values = unpacked(row, name) or []
    if not isinstance(values, list) or not all(isinstance(value, str) for value in values):
        raise wrong(row, name, "a list of texts")
    return values


def number(row: Row, name: str) -> float | None:
    """Returns the number in a field, which may be written as text. Returns None if the field is
    null, NaN or empty."""
    value = row.get(name)
    if value is None or (isinstance(value, str) and not value.strip()):
        return None
    try:
        parsed = float(value)
    except (OverflowError, TypeError, ValueError):
        raise wrong(row, name, "a number") from None
    if math.isinf(parsed):
        raise wrong(row, name, "a finite number")
    return None if math.isnan(parsed) else parsed


def flag(row: Row, name: str) -> bool | None:
    """Returns the boolean in a field, which may be written as text. Returns None if the field is
    empty."""
    value = row.get(name)
    if isinstance(value, str):
        value = {"true": True, "false": False, "": None}.get(value.strip().lower(), value)
    if value is not None and not isinstance(value, bool):
        raise wrong(row, name, "true or false")
    return value


def unpacked(row: Row, name: str) -> Any:
    """Returns the value of a field, parsed if it is JSON text. Returns None if the field is
    empty."""
    return _read(row, name, unpack)


def cases(row: Row, name: str) -> Tests:
    """Returns the tests in a field as a list of dicts, each with a program's standard input and its
    expected output. The field may have any form that `cases.py` knows, or be empty."""
    return _read(row, name, lambda tests: stdio_tests(cases_in(tests)))


def judge_in(row: Row, name: str, statement: str, function: str = "") -> dict[str, Any]:
    """Converts the tests in the field `name` to the fields that say how a problem is tested, such
    as `tests` or `test_code`. Returns an empty dict if there are no tests.

    `function` is the function to call if the tests name none. It is called as a method if
    `statement`, the text of the problem, has a class `Solution`.
    """
    # The signature is None unless the tests are typed calls that work in any language.
    signature = typed_signature(row)
    return _read(row, name, lambda tests: judge_fields(tests, statement, function, signature))


def _read(row: Row, name: str, read: Callable[[Any], _T]) -> _T:
    """Applies `read` to the field's value, and turns a ValueError into an InputError that names the
    row and the field."""
    try:
        return read(row.get(name))
    except ValueError as error:
        field = "signature" if isinstance(error, SignatureError) else name
        raise InputError(f"field '{field}': {error}", place=row.place) from None
