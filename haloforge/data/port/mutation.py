"""Generates new test inputs by making small changes to recorded inputs, as EvalPlus does (Liu et
al. 2023).

A problem rarely says which inputs are valid. New inputs therefore keep the properties that all
recorded inputs share: numbers keep their sign, sorted lists stay sorted, matrices stay rectangular,
lengths keep their difference, and a parameter that gives the length of another, or is within it,
stays so.

An input (`Arguments`) maps a function's parameter names to values. The recorded inputs are those
with which a problem's tests call its reference solution. A `Type` has a `kind`, such as `list`, and
`parts`, which are its nested types.
"""

from collections.abc import Sequence
from itertools import combinations, product
from random import Random
from typing import Any

from haloforge.data.port.recording import Arguments
from haloforge.languages.calls.signature import Signature, Type

_SEQUENCES = (str, list, tuple)
_ATTEMPTS_PER_INPUT = 4
# Floats are changed by multiples of this step, which is exact even in floats of 32 bits.
_FLOAT_STEP = 0.25
# These are the probabilities of replacing a value by a recorded one, of changing a list's length
# instead of an item, and of removing a dictionary's key instead of changing its value.
_REUSE_PROBABILITY = 0.1
_RESIZE_PROBABILITY = 0.5
_REMOVE_KEY_PROBABILITY = 0.3
# A number moves by at most a quarter of its size, but even a small one may move by two steps.
_STEP_DIVISOR = 4
_SMALLEST_MAX_STEP = 2
_DECIMALS = 6  # Rounding to this many decimals removes the noise of floating-point addition.
# Fewer recorded values than this may all be 0 or 1 by chance, without that being a rule.
_MIN_BINARY_VALUES = 4
# Resizing a list or a string inserts and removes at most this many items.
_MAX_INSERTED = 3
_MAX_REMOVED = 2


def mutated_inputs(
    recorded: Sequence[Arguments], signature: Signature, count: int, random: Random
) -> list[Arguments]:
    """Returns at most `count` distinct inputs that are not among the `recorded` inputs."""
    recorded_values = {name: [each[name] for each in recorded] for name, _ in signature.parameters}
    lengths = _length_parameters(recorded_values)
    mutable = [(name, type_) for name, type_ in signature.parameters if name not in lengths]
    rules = set.intersection(*map(_size_relations, recorded))
    inputs = {repr(each): each for each in recorded}
    attempts = count * _ATTEMPTS_PER_INPUT if mutable else 0
    for _ in range(attempts):
        if len(inputs) == len(recorded) + count:
            break
        arguments = dict(random.choice([*inputs.values()]))
        for name, type_ in random.sample(mutable, random.randint(1, len(mutable))):
            arguments[name] = _mutated(arguments[name], type_, recorded_values[name], random)
        arguments |= {name: len(arguments[measured]) for name, measured in lengths.items()}
        if rules <= _size_relations(arguments):
            inputs.setdefault(repr(arguments), arguments)
    return [*inputs.values()][len(recorded) :]


def _size_relations(arguments: Arguments) -> set[str]:
    """Returns what holds between the lengths of the arguments, and between them and integers."""
    lengths = {name: len(each) for name, each in arguments.items() if isinstance(each, _SEQUENCES)}
    integers = {name: each for name, each in arguments.items() if type(each) is int}
    relations = {
        f"len({one}) - len({other}) == {lengths[one] - lengths[other]}"
        for one, other in combinations(lengths, 2)
        if abs(lengths[one] - lengths[other]) <= 1
    }
    for name, sequence in product(integers, lengths):
        if integers[name] <= lengths[sequence]:
            relations.add(f"{name} <= len({sequence})")
    return relations


def _length_parameters(columns: dict[str, list[Any]]) -> dict[str, str]:
    """Maps each parameter that always equals the length of another parameter to that other
    parameter's name."""
    lengths = {
        name: [len(value) for value in values]
        for name, values in columns.items()
        if all(isinstance(value, _SEQUENCES) for value in values)
    }
    return {
        name: measured
        for name, values in columns.items()
        for measured in lengths
        if values == lengths[measured] and type(values[0]) is int
    }


def _mutated(value: Any, type_: Type, seen: list[Any], random: Random) -> Any:
    """Returns a slightly changed copy of `value`. `seen` holds all recorded values at the same
    position in the arguments."""
    seen = [each for each in seen if each is not None]
    if not seen:
        return value
    if value is None or random.random() < _REUSE_PROBABILITY:
        return random.choice(seen)
    match type_.kind:
        case "optional":
            return _mutated(value, type_.parts[0], seen, random)
        case "bool":
            return not value
        case "int" | "float":
            return _mutated_number(value, seen, random)
        case "str":
            characters = _resized([*value], seen, random)
            return "".join(characters) if characters else value
        case "tuple":
            members = [*value]
            index = random.randrange(len(members))
            members[index] = _mutated(
                value[index], type_.parts[index], [each[index] for each in seen], random
            )
            return tuple(members)
        case "dict":
            return _mutated_dictionary(value, type_.parts[1], seen, random)
    # The remaining kind is a list.
    return type(value)(_mutated_sequence([*value], type_.parts[0], seen, random))


def _mutated_number(value: float, seen: list[Any], random: Random) -> float:
    """Moves a number by a small step. A recorded value is used instead if the step would break a
    rule that all recorded values follow: being positive, not negative, or only 0 and 1."""
    max_step = max(_SMALLEST_MAX_STEP, int(abs(value)) // _STEP_DIVISOR)
    step = random.randint(-max_step, max_step) * (_FLOAT_STEP if isinstance(value, float) else 1)
    changed = round(value + step, _DECIMALS)
    lowest = min(seen)
    changes_sign = (lowest > 0 and changed <= 0) or (lowest >= 0 and changed < 0)
    is_binary = len(seen) >= _MIN_BINARY_VALUES and {*seen} <= {0, 1}
    return random.choice(seen) if changes_sign or is_binary else changed


def _mutated_sequence(
    items: list[Any], item_type: Type, seen: list[Any], random: Random
) -> list[Any]:
    """Changes the length of a list, or one of its items. A matrix stays rectangular, and a list of
    numbers stays sorted if all recorded lists are."""
    seen_items = [item for each in seen for item in each]
    is_matrix = item_type.kind == "list" and all(map(_is_rectangular, seen))
    if not items or (not is_matrix and random.random() < _RESIZE_PROBABILITY):
        items = _resized(items, seen, random) or items
    else:
        index = random.randrange(len(items))
        changed = _mutated(items[index], item_type, seen_items, random)
        if not is_matrix or len(changed) == len(items[index]):
            items[index] = changed
    is_numeric = item_type.kind in ("int", "float")
    must_be_sorted = is_numeric and all(list(each) == sorted(each) for each in seen)
    return sorted(items) if must_be_sorted else items


def _is_rectangular(rows: Sequence[Sequence[Any]]) -> bool:
    return len({len(row) for row in rows}) <= 1


def _resized(items: list[Any], seen: list[Any], random: Random) -> list[Any]:
    """Returns `items` with a short slice replaced by a slice of a recorded value. Either slice may
    be empty."""
    source = random.choice(seen)
    start = random.randint(0, len(source))
    position = random.randint(0, len(items))
    inserted = source[start : start + random.randint(0, _MAX_INSERTED)]
    num_removed = random.randint(0, _MAX_REMOVED)
    return [*items[:position], *inserted, *items[position + num_removed :]]


def _mutated_dictionary(entries: Any, item_type: Type, seen: list[Any], random: Random) -> Any:
    """Picks a recorded key, and either removes it or gives it a changed value."""
    seen_entries = [entry for each in seen for entry in each.items()]
    if not seen_entries:
        return entries
    key, item = random.choice(seen_entries)
    if key in entries and len(entries) > 1 and random.random() < _REMOVE_KEY_PROBABILITY:
        return {other: entries[other] for other in entries if other != key}
    return entries | {key: _mutated(item, item_type, [each for _, each in seen_entries], random)}
