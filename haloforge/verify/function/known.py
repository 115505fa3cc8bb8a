"""Takes Python values apart and rebuilds them, so that they can be copied between two sandboxes.

The tests run in one sandbox and the model's solution in another, and they exchange arguments and
results as messages. Values of the "known" types in the tables below are copied, whereas other
objects are represented by proxies. A mutable container is created empty and then filled. It is
called `shared`, because a change to it on one side is copied to the other side.

A message from the solution may be malicious, so rebuilding a value must not cost much more than
reading the message.
"""

from __future__ import annotations

import builtins
from collections import OrderedDict
from collections.abc import Callable
from importlib import import_module
from itertools import chain
from operator import is_
from typing import Any

SCALARS = {"int", "float", "str"}
# For each immutable type, the attributes whose values its constructor takes to rebuild a value. A
# name that ends in `()` is a method, whose result gives those arguments.
PARTS = {
    "complex": "real imag",
    "range": "start stop step",
    "slice": "start stop step",
    "datetime.date": "year month day",
    "datetime.datetime": "year month day hour minute second microsecond tzinfo fold",
    "datetime.time": "hour minute second microsecond tzinfo fold",
    "datetime.timedelta": "days seconds microseconds",
    "datetime.timezone": "__getinitargs__()",
    "decimal.Decimal": "__str__()",
    "fractions.Fraction": "numerator denominator",
    "numpy.generic": "dtype tobytes()",
    "pathlib.PosixPath": "__str__()",
    "pathlib.PurePosixPath": "__str__()",
    "re.Pattern": "pattern flags",
    "uuid.UUID": "hex",
    "zoneinfo.ZoneInfo": "key",
}
# These constructors may be given only arguments of one type, because other arguments are
# dangerous. For example, Fraction("1e999999999") would use up all memory.
PART_TYPES = {"fractions.Fraction": int, "decimal.Decimal": str}
# The immutable collection types, each with a function that rebuilds it from its elements.
ELEMENTS: dict[str, Callable[[list[Any]], Any]] = {
    "tuple": tuple,
    "frozenset": frozenset,
    "dict_keys": lambda keys: dict.fromkeys(keys).keys(),
    "dict_values": lambda values: dict(enumerate(values)).values(),
    "dict_items": lambda items: dict(items).items(),
}
# The mutable container types, each with the attributes that are needed to create an empty one.
CONTAINERS = {
    "list": "",
    "dict": "",
    "set": "",
    "bytearray": "",
    "array.array": "typecode",
    "collections.Counter": "",
    "collections.OrderedDict": "",
    "collections.defaultdict": "default_factory",
    "collections.deque": "maxlen",
    "numpy.ndarray": "shape dtype",
}
KNOWN = {*SCALARS, "bytes", *PARTS, *ELEMENTS, *CONTAINERS}
_bases: dict[type, tuple[Any, str]] = {}  # The cached results of `base_of`.


def base_of(kind: type) -> tuple[Any, str]:
    """Returns the first known type in the MRO of `kind` and its name, or `(None, "")` if there is
    none."""
    if kind not in _bases:
        named = ((base, name_of(base)) for base in kind.__mro__)
        known_bases = ((base, name) for base, name in named if name in KNOWN)
        _bases[kind] = next(known_bases, (None, ""))
    return _bases[kind]


def name_of(kind: type) -> str:
    """Returns a type's name as the tables above spell it, such as `list` or `datetime.date`."""
    module = str(kind.__module__).partition(".")[0]
    return kind.__qualname__ if module == "builtins" else f"{module}.{kind.__qualname__}"


def type_named(name: str) -> Any:
    """Returns the builtin or known type with this name, or None."""
    module, _, kind = name.rpartition(".")
    if module and name not in KNOWN:
        return None
    value = vars(import_module(module) if module else builtins).get(kind)
    return value if isinstance(value, type) else None


def type_name(value: Any) -> str:
    """Returns the name under which `type_named` finds the type `value`, or an empty string."""
    name = name_of(value) if isinstance(value, type) else ""
    return name if name and type_named(name) is value else ""


def parts_of(value: Any, base: Any, names: str) -> list[Any]:
    """Returns the parts from which a value is rebuilt. They are read through the type `base`, so
    that no override in a subclass is called. `names` is an entry of PARTS or CONTAINERS."""
    parts: list[Any] = []
    for name in names.split():
        if name.endswith("()"):
            method = getattr(base, name[: -len("()")])
            result = method(value)
            parts += result if type(result) is tuple else [result]
        else:
            descriptor = getattr(base, name)
            part = descriptor.__get__(value)
            # A NumPy dtype is sent as its string form, such as "<f8".
            parts.append(part.str if name == "dtype" else part)
    return parts


def rebuild(name: str, parts: list[Any]) -> Any:
    """Builds a value of a known type from its parts. A container is created empty. Raises an
    exception if the parts are invalid."""
    if name in PART_TYPES and any(type(part) is not PART_TYPES[name] for part in parts):
        raise ValueError(f"the reply contains a malformed {name}")
    module, _, kind = name.rpartition(".")
    if name == "numpy.generic":  # This is a NumPy scalar, which is read as an array of one element.
        numpy = import_module(module)
        dtype = parts[0]
        data = parts[1]
        return numpy.frombuffer(data, dtype)[0]
    if name == "collections.deque":
        parts = [(), *parts]  # This gives `deque((), maxlen)`.
    make = import_module(module).compile if kind == "Pattern" else type_named(name)
    if PARTS.get(name, "").endswith("fold"):  # Times take `fold` only as a keyword.
        return make(*parts[:-1], fold=parts[-1])
    return make(*parts)


def content_of(shared: Any) -> list[Any]:
    """Returns the content of a container as a list. A dictionary gives alternating keys and values,
    and an array or a bytearray gives one bytes object."""
    base, name = base_of(type(shared))
    if name == "bytearray":
        return [bytes(memoryview(shared))]
    if name in ("array.array", "numpy.ndarray"):
        return [shared.tobytes()]
    if issubclass(base, dict):
        return list(chain.from_iterable(base.items(shared)))
    return list(base.__iter__(shared))


def is_same(content: list[Any], before: list[Any]) -> bool:
    """Returns whether a container's content is unchanged. Elements are compared by identity, and
    bytes by value."""
    if len(content) == 1 and type(content[0]) is bytes:
        return content == before
    return len(content) == len(before) and all(map(is_, content, before))


def fill(shared: Any, content: list[Any]) -> None:
    """Replaces the content of a container. `content` has the form that `content_of` returns."""
    base, name = base_of(type(shared))
    if name == "list":
        base.__setitem__(shared, slice(None), content)
    elif name == "bytearray":
        base.__setitem__(shared, slice(None), *content)
    elif name == "array.array":
        del shared[:]
        shared.frombytes(*content)
    elif name == "numpy.ndarray":
        flat = import_module("numpy").frombuffer(*content, shared.dtype)
        shared[...] = flat.reshape(shared.shape)
    else:
        base.clear(shared)
        if issubclass(base, dict):
            # `base.update` would be wrong for a Counter, whose `update` adds to the counts.
            update: Any = OrderedDict.update if base is OrderedDict else dict.update
            update(shared, {content[i]: content[i + 1] for i in range(0, len(content), 2)})
        else:
            add_all = base.update if base is set else base.extend
            add_all(shared, content)
