"""Finds out what a problem's tests demand of a result, so that its port demands the same.

A port compares each result with the reference's, except for the order of a dictionary. The original
tests may be stricter or looser than that. They are run again with a changed result to tell.
"""

import ast
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any

from haloforge.data.port.recording import NotPortableError, Recorded, Reference
from haloforge.languages.calls.harness import Harness
from haloforge.languages.calls.values import allowed_error, scalars_in
from haloforge.languages.python_parser import parse_module
from haloforge.schema import UNPARSED

_MAX_CALLS = 12  # Each change takes a run of the tests, so only this many calls are tried.
_MAX_CHANGES = 8
_MARGIN = 3  # A float is changed by this many times the error that a port allows.


def require_any_order_of_keys(reference: Reference, calls: Sequence[Recorded]) -> None:
    """Raises NotPortableError if the tests look at the order of a returned dictionary."""
    if any(_has_order(call.result) for call in calls) and not reference.passes_with_keys_reversed():
        raise NotPortableError(
            "its tests check the order of a dictionary, which other languages do not keep"
        )


def require_one_result(reference: Reference, calls: Sequence[Recorded], tests: str) -> None:
    """Raises NotPortableError if the `tests` accept another result than the reference's for one of
    the calls. A model that does not see the reference could then be right, and fail the port."""
    tree = parse_module(tests)
    if _only_compares_equal(tree, calls[0].function):
        return
    alternatives = [*_alternatives(tree)]
    # Large results have the most ways to differ, and the others are spread over the tests.
    largest = sorted(calls, key=lambda call: -len(repr(call.result)))[: _MAX_CALLS // 2]
    spread = calls[:: 1 if len(calls) <= _MAX_CALLS else 2 * len(calls) // _MAX_CALLS]
    for call in {repr(call.arguments): call for call in (*largest, *spread)}.values():
        listed = [each for group in alternatives if call.result in group for each in group]
        nearby = islice(_changed(call.result, scalars_in([*call.arguments.values()])), _MAX_CHANGES)
        for result in {repr(each): each for each in (*listed, *nearby)}.values():
            if result != call.result and reference.passes_with(call, result):
                raise NotPortableError(
                    "its tests accept several results, as in any order or within a tolerance, but "
                    "a port accepts only the reference's"
                )


def _has_order(value: Any) -> bool:
    """Returns whether `value` has a dictionary with several keys."""
    if isinstance(value, dict):
        return len(value) > 1 or any(map(_has_order, value.values()))
    return isinstance(value, list | tuple) and any(map(_has_order, value))


def _only_compares_equal(tree: ast.Module, function: str) -> bool:
    """Returns whether the tests use the function only as in `assert f(1) == 2`."""
    names = {function.rpartition(".")[2], "candidate"}

    def is_function(node: ast.AST) -> bool:
        return getattr(node, "id", getattr(node, "attr", None)) in names

    num_compared = 0
    for node in ast.walk(tree):
        match node:
            case ast.Assert(ast.Compare(ast.Call(called), [ast.Eq() | ast.Is()], [expected])):
                has_call = any(isinstance(each, ast.Call) for each in ast.walk(expected))
                num_compared += is_function(called) and not has_call
    return 0 < num_compared == sum(map(is_function, ast.walk(tree)))


def _alternatives(tree: ast.Module) -> Iterator[list[Any]]:
    """Yields the values that the tests list side by side, as in `in (1, 2)` or `== 1 or == 2`."""
    for node in ast.walk(tree):
        match node:
            case ast.Compare(ops=[ast.In()], comparators=[listed]):
                members = getattr(listed, "elts", [])
            case ast.Call(ast.Attribute(attr="assertIn"), [_, listed, *_]):
                members = getattr(listed, "elts", [])
            case ast.BoolOp(ast.Or(), operands):
                members = [each for one in operands for each in getattr(one, "comparators", [])]
            case _:
                continue
        with suppress(*UNPARSED, TypeError):
            yield [ast.literal_eval(each) for each in members]


def _changed(value: Any, arguments: list[Any]) -> Iterator[Any]:
    """Yields values of the same type that a port would not accept for `value`, the likeliest first.
    `arguments` has the scalars that the function was given."""
    match value:
        case bool():
            yield not value
        case int():
            yield from (value + 1, value - 1, -value)
            yield from islice((each for each in arguments if type(each) is int), 3)
        case float():
            step = _MARGIN * allowed_error(value, Harness.tolerance, None)
            yield from (value + step, value - step)
        case str():
            words = " ".join(reversed(value.split(" ")))
            yield from (value[::-1], words, value.swapcase(), f"{value} ", value[:-1])
        case list() | tuple() if value:
            kind = type(value)
            yield from (value[::-1], kind([*value[1:], value[0]]), kind([*value, value[-1]]))
            # The first, the last and the longest item each get their likeliest two changes.
            longest = max(range(len(value)), key=lambda index: len(repr(value[index])))
            for index in dict.fromkeys((longest, 0, len(value) - 1)):
                for item in islice(_changed(value[index], arguments), 2):
                    yield kind([*value[:index], item, *value[index + 1 :]])
        case dict() if value:
            key = max(value, key=lambda each: len(repr(value[each])))
            yield from (value | {key: item} for item in _changed(value[key], arguments))
