"""Stores, type-checks and compares the arguments and results of function calls.

As in LiveCodeBench, a test stores its arguments as JSON, one on each line, and its result as JSON
too. In this form, a tuple becomes a list and an integer key becomes a string.
"""

import json
import math
import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from haloforge.languages.calls.signature import INT, Signature, Type

_INT_LIMIT = 2**63
_SMALL = 1e-3  # Below this magnitude, the allowed error shrinks with the expected float.
_NOISE = 1e-9  # A float this much smaller than the other results may be an inexact zero.
# Matches an integer of at most 19 digits, as JSON writes it in a dictionary's key.
_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,18}")
# Surrogates are not valid Unicode on their own, and cannot be encoded as UTF-8.
_SURROGATE = re.compile("[\ud800-\udfff]")


class Call(NamedTuple):
    """One test: its arguments and its expected result, as Python values of the signature's
    types."""

    arguments: list[Any]
    expected: Any

    @classmethod
    def of(cls, arguments: Sequence[Any], expected: Any, signature: Signature) -> "Call":
        """Returns a call whose values are converted to the types of `signature`. Raises ValueError
        if a value does not fit its type."""
        if len(arguments) != len(signature.parameters):
            count = len(signature.parameters)
            raise ValueError(
                f"the function takes {count} arguments, but the test gives {len(arguments)}"
            )
        pairs = zip(arguments, signature.parameters, strict=True)
        converted = [
            _typed_or_explain(value, type_, f"argument '{name}'") for value, (name, type_) in pairs
        ]
        return cls(converted, _typed_or_explain(expected, signature.result, "the result"))

    @classmethod
    def parse(cls, arguments: str, expected: str, signature: Signature) -> "Call":
        """Parses a test from its stored JSON form. Raises ValueError if the JSON is invalid or does
        not fit `signature`."""
        lines = [line for line in arguments.split("\n") if line.strip()]
        try:
            *values, result = map(json.loads, [*lines, expected])
        except (ValueError, RecursionError):
            raise ValueError(
                "expected JSON in the input and output strings, with \\n between arguments, such "
                'as the input "[1, 2]\\n3" and the output "6"'
            ) from None
        return cls.of(values, result, signature)

    def stored(self) -> tuple[str, str]:
        """Returns the arguments and the expected result in the stored form that `parse` reads."""
        *lines, result = (
            json.dumps(value, ensure_ascii=False) for value in (*self.arguments, self.expected)
        )
        return "\n".join(lines), result


def _typed_or_explain(value: Any, type_: Type, subject: str) -> Any:
    """Converts `value` to a type. An error begins with `subject`, such as "the result"."""
    try:
        return typed(value, type_)
    except ValueError as error:
        raise ValueError(f"{subject}: {error}") from None


def typed(value: Any, type_: Type) -> Any:
    """Converts `value` to the Python form of a type. For example, a list from JSON may become a
    tuple. Raises ValueError if the value has another type, or if some language could not represent
    it."""
    parts = type_.parts
    match type_.kind, value:
        case "optional", _:
            return None if value is None else typed(value, parts[0])
        case "bool", bool():
            return value
        # A bool is an int in Python, so it must be rejected before the cases for numbers.
        case _, bool():
            pass
        case "int", int() if -_INT_LIMIT <= value < _INT_LIMIT:
            return value
        case "float", int() | float():
            with suppress(OverflowError):
                if math.isfinite(value):
                    return float(value)
        case "str", str() if not _SURROGATE.search(value):
            return value
        case "list", list() | tuple():
            items = [typed(item, parts[0]) for item in value]
            # Python's `tuple[T, ...]` has any length, so its kind is "list".
            return tuple(items) if type_.is_python_tuple else items
        case "tuple", list() | tuple() if len(value) == len(parts):
            return tuple(map(typed, value, parts))
        case "dict", dict():
            return {_typed_key(key, parts[0]): typed(item, parts[1]) for key, item in value.items()}
    if isinstance(value, str) and type_.kind != "str":
        raise ValueError(f"expected {type_}, found the string {value!r:.40}")
    limits = {"int": " of 64 bits", "float": " that is finite", "str": " of valid Unicode"}
    raise ValueError(f"expected {type_}{limits.get(type_.kind, '')}, found {value!r:.40}")


def _typed_key(key: Any, type_: Type) -> Any:
    """Converts a dictionary's key. JSON stores an integer key as a string."""
    is_number = type_ == INT and isinstance(key, str) and _INTEGER.fullmatch(key)
    return typed(int(key) if is_number else key, type_)


def scalars_in(value: Any) -> list[Any]:
    """Returns all numbers, strings and booleans in a value, including the keys of dictionaries."""
    if isinstance(value, dict):
        value = [*value.items()]
    if isinstance(value, list | tuple):
        return [scalar for item in value for scalar in scalars_in(item)]
    return [] if value is None else [value]


class Record(dict[str, Any]):
    """A JavaScript object that a program returned. All of its keys are strings."""


class Table(dict[Any, Any]):
    """A Lua table that a program returned. Lua uses tables for both lists and dictionaries, and a
    table cannot hold `nil`."""

    def __repr__(self) -> str:
        is_sequence = self.keys() == set(range(1, len(self) + 1))
        return repr([self[key] for key in sorted(self)] if is_sequence else dict(self))


def scale_of(calls: Sequence[Call]) -> float:
    """Returns the magnitude of the largest float that the calls expect, but at most 1."""
    scalars = scalars_in([call.expected for call in calls])
    return min(1.0, max((abs(each) for each in scalars if type(each) is float), default=0) or 1.0)


def allowed_error(expected: float, tolerance: float, scale: float | None) -> float:
    """Returns by how much a result may differ from an expected float.

    The `tolerance` is relative above 1, and absolute below. If `scale` is given, which `scale_of`
    computes, it shrinks again for very small floats, so that 0 does not match all of them.
    """
    size = abs(expected)
    if scale is None:
        return tolerance * max(1, size)
    if size <= _NOISE * scale:
        size = scale
    return tolerance * max(size, min(1, size / _SMALL))


def matches(found: Any, expected: Any, tolerance: float, scale: float | None = None) -> bool:
    """Returns whether a program's result matches the `expected` result.

    Integers must be equal, and floats may differ by their `allowed_error`. A boolean never matches
    a number.
    """
    if expected is None or isinstance(expected, bool | str):
        return type(found) is type(expected) and found == expected
    if isinstance(expected, int | float):
        if type(found) not in (int, float):
            return False
        allowed = 0 if isinstance(expected, int) else allowed_error(expected, tolerance, scale)
        return bool(found == expected or 0 < abs(found - expected) <= allowed)
    # The expected value is converted to the form that Lua or JavaScript would give it. Lua numbers
    # a list's items from 1 and omits `nil`, and JavaScript's keys are strings.
    if isinstance(found, Table):
        entries = expected.items() if isinstance(expected, dict) else enumerate(expected, 1)
        expected = {key: item for key, item in entries if item is not None}
    elif isinstance(found, Record) and isinstance(expected, dict):
        expected = {str(key): item for key, item in expected.items()}
    if isinstance(expected, dict):
        has_keys = isinstance(found, dict) and found.keys() == expected.keys()
        return has_keys and all(
            matches(found[key], expected[key], tolerance, scale) for key in expected
        )
    has_length = isinstance(found, list | tuple) and len(found) == len(expected)
    return has_length and all(
        matches(item, wanted, tolerance, scale)
        for item, wanted in zip(found, expected, strict=True)
    )
