"""Runs in the sandbox after a reference solution, and prints each call that the solution receives.

This file is sent as text, so it imports only the standard library, and must work on Python 3.9.
Each printed line has `MARKER`, followed by the `repr` of a tuple: the function's name, its
arguments by name, and its result.

Porting translates a Python problem to other languages, with the recorded calls as its
tests.
"""

from __future__ import annotations

import ast
import builtins
import copy
import inspect
import math
import os
import signal
import struct
import sys
from collections.abc import Callable, Iterator
from typing import Any

MARKER = "<<haloforge call>>"
UNSUPPORTED = "unsupported"
"""The name under which a call is reported if other languages cannot represent it. The reported
result then gives the reason."""
MAX_CHARACTERS = 20_000
MAX_LINES = 20_000
"""A generated input is kept only if the reference runs at most this many lines. Unlike a time
limit, this gives the same result on every machine."""
# This time limit catches slow work within a single line, such as computing a huge power.
_MAX_SECONDS = 1.0
_SINGLE_TOLERANCE = 5e-5  # This is half of what the judge allows a function with 32-bit floats.

Function = Callable[..., Any]


class UnsupportedError(Exception):
    """Raised for a value that other languages cannot represent."""


class TooSlow(BaseException):
    """Stops a slow call. It does not derive from `Exception`, so that a reference does not catch
    it."""


def plain(value: Any) -> Any:
    """Returns a copy of `value` that has only built-in types, so that `ast.literal_eval` can read
    its `repr`."""
    if isinstance(value, float) and not math.isfinite(value):
        raise UnsupportedError("a float that is not finite")
    if value is None:
        return None
    for scalar in (bool, int, float, str):
        if isinstance(value, scalar):
            return scalar(value)
    if isinstance(value, dict):
        return {plain(key): plain(item) for key, item in value.items()}
    for kind in (list, tuple):
        if isinstance(value, kind):
            return kind(map(plain, value))
    raise UnsupportedError(f"the type {type(value).__name__}")


def report(name: str, arguments: Any, result: Any) -> None:
    """Prints one call, unless its text is longer than MAX_CHARACTERS."""
    try:
        line = repr((name, plain(arguments), plain(result)))
    except UnsupportedError as error:
        reason = f"an argument or return value in its tests uses {error}, which is not supported"
        line = repr((UNSUPPORTED, {}, reason))
    except ValueError:  # An integer has too many digits to print.
        return
    if len(line) <= MAX_CHARACTERS:
        os.write(1, f"\n{MARKER}{line}\n".encode(errors="backslashreplace"))


def record_calls(
    solution: dict[str, Any],
    names: list[str],
    replaced: dict[str, Any] | None = None,
    reverses_keys: bool = False,
) -> None:
    """Wraps the named functions of the solution so that their calls are reported. A name of the
    form `Class().method` refers to a method.

    The tests can be given other results. `replaced` maps the `repr` of a call's arguments to one.
    With `reverses_keys`, returned dictionaries are in reverse order.
    """
    depth = 0

    def wrapped(name: str, function: Function, is_method: bool) -> Function:
        def call(*args: Any, **kwargs: Any) -> Any:
            nonlocal depth
            if depth:  # Recursive calls and calls of helpers are not reported.
                return function(*args, **kwargs)
            signature = inspect.signature(function)
            bound = [*signature.bind(*args, **kwargs).arguments.items()]
            kinds = {signature.parameters[parameter].kind for parameter, _ in bound}
            if kinds & {inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD}:
                report(UNSUPPORTED, {}, "its function takes any number of arguments")
            if is_method:
                bound = bound[1:]  # The first argument is `self`.
            try:
                # The arguments are copied before the call can change them.
                arguments = plain(dict(bound))
            except UnsupportedError:
                arguments = dict(bound)  # `report` reports the unsupported type.
            depth += 1
            try:
                result = function(*args, **kwargs)
            finally:
                depth -= 1
            report(name, arguments, result)
            if reverses_keys:
                return _backward(result)
            return replaced.get(repr(arguments), result) if replaced else result

        return call

    # The wrappers double the depth of recursive calls.
    sys.setrecursionlimit(2 * sys.getrecursionlimit())
    for name in names:
        class_name, _, method = name.partition("().")
        if method:
            owner = solution[class_name]
            function = getattr(owner, method)
            takes_self = inspect.isfunction(inspect.getattr_static(owner, method))
            wrapper = wrapped(name, function, is_method=takes_self)
            setattr(owner, method, wrapper if takes_self else staticmethod(wrapper))
        elif callable(solution.get(name)) and not inspect.isclass(solution[name]):
            solution[name] = wrapped(name, solution[name], is_method=False)


def run_inputs(
    solution: dict[str, Any], source: str, name: str, inputs: list[Any], num_recorded: int
) -> bool:
    """Calls the function on each of `inputs` and reports the results. `source` is the code of the
    `solution`.

    A result is skipped if it depends on the order within sets or dictionaries, because other
    languages order them differently. The first `num_recorded` inputs come from the problem's tests.
    The others were generated, and are also skipped if they run for too long, or if the result hangs
    on how floats are rounded.
    """
    reordered = _with_backward_sets(solution, source)
    for number, arguments in enumerate(inputs):
        is_generated = number >= num_recorded
        max_lines = MAX_LINES if is_generated else 0
        try:
            result = plain(_call(solution, name, arguments, max_lines))
            # The limit has room for the lines that the changed sets and floats run.
            max_lines *= 20
            if result != plain(_call(reordered, name, _backward(arguments), max_lines)):
                continue
            roundings = (_rounded(arguments, kind) for kind in (float, _Single))
            if is_generated and _has_float(arguments):
                others = (plain(_call(solution, name, each, max_lines)) for each in roundings)
                if not all(_is_close(other, result) for other in others):
                    continue
            report(name, arguments, result)
        except (Exception, TooSlow, SystemExit):  # The input is not valid for this function.
            continue
    return True  # The test that calls this function asserts its result.


def _call(solution: dict[str, Any], name: str, arguments: dict[str, Any], max_lines: int) -> Any:
    """Calls the function `name` on a copy of `arguments`. Unless `max_lines` is 0, a slow call
    raises TooSlow."""
    class_name, _, method = name.partition("().")
    function = getattr(solution[class_name](), method) if method else solution[name]
    signature = inspect.signature(function)
    values = copy.deepcopy(arguments)
    if values.keys() - signature.parameters.keys():  # A problem's signature may use other names.
        values = dict(zip(signature.parameters, values.values()))  # noqa: B905
    bound = inspect.BoundArguments(signature, values)
    args, kwargs = bound.args, bound.kwargs
    if not max_lines:
        return function(*args, **kwargs)
    lines = 0

    def count_line(*_: Any) -> Any:
        nonlocal lines
        lines += 1
        if lines > max_lines:
            raise TooSlow
        return count_line

    def interrupt(*_: Any) -> None:
        raise TooSlow

    signal.signal(signal.SIGVTALRM, interrupt)
    signal.setitimer(signal.ITIMER_VIRTUAL, _MAX_SECONDS)
    sys.settrace(count_line)
    try:
        return function(*args, **kwargs)
    finally:
        sys.settrace(None)
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def _backward(value: Any) -> Any:
    """Returns a copy of `value` whose dictionaries have their keys in reverse order."""
    if isinstance(value, dict):
        reordered = copy.copy(value)  # This keeps a class such as OrderedDict.
        reordered.clear()
        for key in reversed(value):
            reordered[key] = _backward(value[key])
        return reordered
    return type(value)(map(_backward, value)) if type(value) in (list, tuple) else value


class _BackwardSet(builtins.set):  # type: ignore[type-arg]
    """A set that iterates in reverse order."""

    def __iter__(self) -> Iterator[Any]:
        return reversed([*super().__iter__()])

    def pop(self) -> Any:
        item = next(iter(self), None)
        self.remove(item)
        return item


class _BackwardFrozenSet(builtins.frozenset):  # type: ignore[type-arg]
    def __iter__(self) -> Iterator[Any]:
        return reversed([*super().__iter__()])


def _backward_set(value: Any) -> Any:
    """Turns a plain set into one that iterates in reverse order, and returns other values."""
    if type(value) is set:
        return _BackwardSet(value)
    return _BackwardFrozenSet(value) if type(value) is frozenset else value


class _SetsReversed(ast.NodeTransformer):
    """Wraps each expression that may make a new set in a call of `_backward_set`."""

    _OPERATORS = (ast.BitAnd, ast.BitOr, ast.BitXor, ast.Sub)
    _METHODS = ("copy", "difference", "intersection", "symmetric_difference", "union")

    def visit(self, node: ast.AST) -> Any:
        self.generic_visit(node)
        is_new = isinstance(node, (ast.Set, ast.SetComp))
        is_operation = isinstance(node, ast.BinOp) and isinstance(node.op, self._OPERATORS)
        is_method = isinstance(node, ast.Call) and getattr(node.func, "attr", "") in self._METHODS
        if not (isinstance(node, ast.expr) and (is_new or is_operation or is_method)):
            return node
        return ast.Call(ast.Name("_haloforge_set", ast.Load()), [node], [])


def _with_backward_sets(solution: dict[str, Any], source: str) -> dict[str, Any]:
    """Returns the globals of a copy of the solution, all of whose sets iterate in reverse order."""
    names = {"set": _BackwardSet, "frozenset": _BackwardFrozenSet, **solution}
    names["_haloforge_set"] = _backward_set
    tree = ast.parse(source)  # noqa: TID251 (the sandbox has no haloforge)
    tree = ast.fix_missing_locations(_SetsReversed().visit(tree))
    exec(compile(tree, "solution.py", "exec", dont_inherit=True), names)
    return names


def _single(number: float) -> float:
    return float(struct.unpack("f", struct.pack("f", number))[0])


class _Single(float):
    """A float whose arithmetic is rounded to 32 bits."""


def _rounding(operation: Function) -> Function:
    def rounded(*operands: Any) -> Any:
        result = operation(*operands)
        return _Single(_single(result)) if isinstance(result, float) else result

    return rounded


for _name in ("add", "sub", "mul", "truediv", "mod", "pow"):
    for _method in (f"__{_name}__", f"__r{_name}__"):
        setattr(_Single, _method, _rounding(getattr(float, _method)))


def _rounded(value: Any, kind: type[float]) -> Any:
    """Returns `value` with its floats rounded to 32 bits, as objects of the class `kind`."""
    if isinstance(value, dict):
        return {key: _rounded(item, kind) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return type(value)(_rounded(item, kind) for item in value)
    return kind(_single(value)) if isinstance(value, float) else value


def _has_float(value: Any) -> bool:
    if isinstance(value, (dict, list, tuple)):
        return any(map(_has_float, value.values() if isinstance(value, dict) else value))
    return isinstance(value, float)


def _is_close(one: Any, other: Any) -> bool:
    """Returns whether two results are equal, except for small errors in their floats."""
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(_is_close(one[key], other[key]) for key in one)
    if isinstance(one, (list, tuple)) and isinstance(other, (list, tuple)):
        return len(one) == len(other) and all(map(_is_close, one, other))
    if isinstance(one, float) and isinstance(other, float):
        return abs(one - other) <= _SINGLE_TOLERANCE * max(abs(other), min(1, 1000 * abs(other)))
    return bool(one == other)
