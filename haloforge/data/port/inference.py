"""Infers a function's signature from the arguments and results of its recorded calls.

Porting a Python problem to typed languages needs these types. The calls were recorded
while the problem's tests ran against its reference solution.
"""

import ast
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from haloforge.data.port.recording import NotPortableError, Recorded
from haloforge.languages.calls.signature import (
    BOOL,
    FLOAT,
    INT,
    KEY_TYPES,
    MAX_DEPTH,
    STR,
    Signature,
    Type,
    annotated_type,
    optional,
)
from haloforge.languages.calls.values import typed

# Each entry has some Python classes and the type that covers them. The first entry that fits wins,
# so a mix of integers and floats becomes FLOAT.
_SCALARS: list[tuple[set[type], Type]] = [
    ({bool}, BOOL),
    ({int}, INT),
    ({int, float}, FLOAT),
    ({str}, STR),
]
_LONGEST_PLAIN_TUPLE = 3
"""A tuple that is longer than this, and whose members have one type, is treated as a list, even if
all recorded tuples have the same length."""


class MixedTypesError(NotPortableError):
    """No single type fits all values of a parameter, of a result, or of their items."""

    def __init__(self) -> None:
        super().__init__("one of its values has several types")


def infer_signature(
    calls: Sequence[Recorded], definition: ast.FunctionDef | None = None
) -> Signature:
    """Returns the signature that fits all recorded calls. The annotations in the function's
    `definition` are used where the values fit them. Raises NotPortableError if nothing fits."""
    if all(call.result is None for call in calls):
        raise NotPortableError(
            "its function returns nothing, but ported tests can check only return values"
        )
    # A method is recorded as `Class().method`, and is ported as a plain function.
    name = calls[0].function.rpartition(".")[2]
    if not all(each.isascii() for each in (name, *calls[0].arguments)):
        raise NotPortableError("a name in its signature is not ASCII")
    declared = ast.walk(definition.args) if definition else ()
    annotations = {each.arg: each.annotation for each in declared if isinstance(each, ast.arg)}
    parameters = tuple(
        (each, _type_for([call.arguments[each] for call in calls], annotations.get(each)))
        for each in calls[0].arguments
    )
    result = _type_for([call.result for call in calls], definition.returns if definition else None)
    return Signature(name, parameters, result)


def _type_for(values: Sequence[Any], annotation: ast.expr | None) -> Type:
    """Returns the annotated type if all `values` fit it, and otherwise the inferred one."""
    type_ = annotated_type(annotation)
    with suppress(ValueError):
        # The comparison fails if a value had to be converted, as a tuple to a list.
        if type_ and all(typed(value, type_) == value for value in values):
            return type_
    return infer_type(values)


def infer_type(values: Sequence[Any], levels_left: int = MAX_DEPTH) -> Type:
    """Returns the narrowest type that fits all `values`. If there are no values, as for the items
    of a list that is always empty, the type is `int`. Raises NotPortableError if no type fits."""
    if not levels_left:
        raise NotPortableError("an argument or a result in its tests is nested too deeply")
    present = [value for value in values if value is not None]
    if len(present) < len(values):
        return optional(infer_type(present, levels_left - 1))
    if not values:
        return INT
    classes = {type(value) for value in values}
    for allowed, scalar in _SCALARS:
        if classes <= allowed:
            return scalar
    if classes == {dict}:
        keys = infer_type([key for value in values for key in value], levels_left - 1)
        if keys not in KEY_TYPES:
            raise NotPortableError("a dictionary has keys that are neither integers nor strings")
        items = [item for value in values for item in value.values()]
        return Type("dict", (keys, infer_type(items, levels_left - 1)))
    if classes <= {list, tuple}:
        return _sequence_type(values, are_tuples=classes == {tuple}, levels_left=levels_left - 1)
    raise MixedTypesError


def _sequence_type(values: Sequence[Any], are_tuples: bool, levels_left: int) -> Type:
    """Returns a list type or a tuple type for lists and tuples. Short tuples of one length become a
    tuple type. Anything else becomes a list, unless the items have mixed types and all values have
    the same length."""
    lengths = {len(value) for value in values}
    has_one_length = len(lengths) == 1 and 0 not in lengths
    if not (are_tuples and has_one_length and max(lengths) <= _LONGEST_PLAIN_TUPLE):
        try:
            item = infer_type([item for value in values for item in value], levels_left)
            return Type("list", (item,), is_python_tuple=are_tuples)
        except MixedTypesError:
            if not has_one_length:
                raise
    return Type(
        "tuple", tuple(infer_type(members, levels_left) for members in zip(*values, strict=True))
    )
