"""Handles: proxies in the tests' sandbox, of objects of the solution that are no plain data.

Calls, attributes, items, iteration, `len`, `hash`, `float` and the like are forwarded to the
solution: they say what an answer is, not whether it is right. Operators (`==`, `<`, `+`, `in`)
would show the solution what a test expects, and let it decide. They are forwarded only if both
operands are the solution's objects, or if the tests made the object themselves, by calling what
they use as a class (see `classes_in`), and no other call ever returned it. Otherwise the object's
plain value is compared here; an object without one equals only itself.

Where a class of the tests inherits from one of the solution's, an `Heir` takes that one's place
among its bases. It has the same names, and looks each up in the solution for the tests' object.
"""

from __future__ import annotations

import sys
from collections.abc import Generator
from types import CoroutineType, GeneratorType, MethodType
from typing import Any, Protocol

from haloforge.verify.function.operations import (
    BATCH,
    IN_PLACE,
    OPERATORS,
    SPECIAL,
    Prefetch,
    is_inherited,
    perform,
)

# Special names that tests read; all others are looked up by Python itself.
SPECIAL_DATA = {"__name__", "__qualname__", "__annotations__", "__wrapped__", "__all__"}
# Attributes of the proxies themselves; with a space, they are no names of the solution.
CLIENT, NUMBER, MAKER, PREFETCH = " client", " number", " maker", " prefetch"
ORIGIN, ABSTRACT, LIBRARY = " origin", " abstract", " library"


class Client(Protocol):
    """What proxies, references and patches use of the client that owns them."""

    codec: Any
    reading: Any
    solution: Handle

    def ask(self, operation: str, target: Remote, *operands: Any) -> Any: ...


def _forward(operation: str) -> Any:
    return lambda self, *operands: ask(self, operation, *operands)


class Remote:
    """An object of the solution."""

    __str__, __repr__ = _forward("__str__"), _forward("__repr__")

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") and name not in SPECIAL_DATA:
            raise AttributeError(f"'{name}' cannot be read from the solution")
        return ask(self, "getattr", name)


def part(remote: Remote, name: str) -> Any:
    """An attribute of the proxy itself."""
    return object.__getattribute__(remote, name)


def ask(remote: Remote, operation: str, *operands: Any) -> Any:
    return part(remote, CLIENT).ask(operation, remote, *operands)


class Own(Remote):
    """Mixed into a plain type, for values whose class the solution derives from that type."""

    __copy__ = __deepcopy__ = lambda self, *_: self


class Handle(Remote):  # without a docstring: __doc__ is the object's
    __doc__ = property(lambda self: ask(self, "getattr", "__doc__"))
    __dict__ = property(lambda self: ask(self, "getattr", "__dict__"))
    __setattr__, __delattr__ = _forward("setattr"), _forward("delattr")

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        return part(self, CLIENT).call(self, args, kwargs)

    def __instancecheck__(self, value: Any) -> bool:
        if isinstance(value, Remote):
            return ask(self, "__instancecheck__", value) is True
        return self.__subclasscheck__(type(value))

    def __subclasscheck__(self, kind: Any) -> bool:
        origin = kind if isinstance(kind, Remote) else origin_of(kind)
        return origin is not None and ask(self, "__subclasscheck__", origin) is True

    def __mro_entries__(self, bases: Any) -> tuple[Any, ...]:
        names, abstract = ask(self, "members")
        members = {name: Inherited(self, name) for name in filter(is_inherited, names)}
        return (type("Heir", (Heir,), {**members, ORIGIN: self, ABSTRACT: abstract}),)

    def __contains__(self, item: Any) -> bool:
        if is_asked(self, item):
            return ask(self, "__contains__", item)
        return any(each is item or each == item for each in ask(self, "__iter__"))

    def __deepcopy__(self, memo: Any) -> Any:
        return ask(self, "__deepcopy__")

    def __exit__(self, kind: Any, error: BaseException | None, trace: Any) -> bool:
        return leave(self, "__exit__", error)

    async def __aenter__(self) -> Any:
        return ask(self, "aenter")

    async def __aexit__(self, kind: Any, error: BaseException | None, trace: Any) -> bool:
        return leave(self, "aexit", error)

    def __aiter__(self) -> Handle:
        return self

    async def __anext__(self) -> Any:
        for element in ask(self, "anext"):
            return element
        raise StopAsyncIteration


def leave(manager: Handle, operation: str, error: BaseException | None) -> bool:
    """Exits a context manager of the solution. Returns whether it swallows the error."""
    try:
        swallowed = ask(manager, operation, error)
    except Exception:
        if isinstance(error, AssertionError):
            return False
        raise
    if not swallowed or isinstance(error, AssertionError):  # no failed test may be lost
        return False
    return part(manager, CLIENT).reading.may_swallow(error)


def is_asked(handle: Handle, operand: Any) -> bool:
    """Whether an operator with this operand is forwarded to the solution."""
    return isinstance(operand, Remote) or part(handle, CLIENT).reading.is_class(part(handle, MAKER))


def _operator(special: str) -> Any:
    def operate(self: Handle, *operands: Any) -> Any:
        if special in ("__eq__", "__ne__") and (operands[0] is None or operands[0] is self):
            return (operands[0] is self) is (special == "__eq__")
        if is_asked(self, operands[0]):
            return part(self, CLIENT).operate(special, self, operands)
        if isinstance(self, PlainHandle) and special not in IN_PLACE:
            return perform(special, ask(self, "plain"), *operands)
        if isinstance(self, LibraryHandle):
            note_unsupported(self)
        return NotImplemented

    return operate


for _special in SPECIAL - vars(Handle).keys() - {"__next__"}:
    setattr(Handle, _special, (_operator if _special in OPERATORS else _forward)(_special))


class PlainHandle(Handle):
    """Of an object whose class derives from a known type."""


class LibraryHandle(Handle):
    """Of an object of a library, such as a DataFrame. Tests can call its methods, but a check of
    its type or an operator fails for a right answer too."""

    @property  # type: ignore[misc]
    def __class__(self) -> type:  # `isinstance` reads this if the type itself does not match
        if not sys._getframe(1).f_globals.get("__name__", "").startswith("haloforge."):
            note_unsupported(self)
        return type(self)


def note_unsupported(handle: LibraryHandle) -> None:
    """Excuses a failure of this test. The solution names the library, so the tests must agree."""
    client, library = part(handle, CLIENT), part(handle, LIBRARY)
    if client.reading.expects(library):
        client.unsupported = f"a {type(handle).__name__} of {library} cannot be passed to the tests"


class FunctionHandle(Handle):
    def __get__(self, instance: Any, owner: Any = None) -> Any:
        return self if instance is None else MethodType(self, instance)


class CoroutineHandle(Handle):
    """What asyncio needs of a coroutine; the solution's process runs it to its end."""

    __class__ = property(lambda self: CoroutineType)  # for isinstance

    def __await__(self) -> Generator[None, None, Any]:
        return ask(self, "await")
        yield

    def send(self, value: Any) -> Any:
        raise StopIteration(ask(self, "await"))

    def throw(self, error: Any, *_: Any) -> Any:
        raise error

    def close(self) -> None:
        pass


class StepHandle(Handle):
    """Of an iterator of a class that the solution defines: tests may look at its state."""

    def __next__(self) -> Any:
        return part(self, PREFETCH).next()


class IteratorHandle(StepHandle):
    """Of any other iterator, which is read ahead."""


class GeneratorHandle(IteratorHandle):
    __class__ = property(lambda self: GeneratorType)  # for isinstance


KINDS = {
    "generator": GeneratorHandle,
    "": Handle,
    "plain": PlainHandle,
    "library": LibraryHandle,
    "function": FunctionHandle,
    "awaitable": CoroutineHandle,
    "stepwise": StepHandle,
    "iterator": IteratorHandle,
}
_types: dict[tuple[type, str], Any] = {}


def stand_in(client: Client, number: int, name: str, trait: str) -> Handle:
    """A new handle, whose type has the name of the object's own."""
    trait, _, library = trait.partition(" ")
    handle = _bound(client, number, object.__new__(_type(KINDS[trait], name)))
    if trait == "library":
        object.__setattr__(handle, LIBRARY, library[:50])
    return handle


def own_value(client: Client, number: int, name: str, value: Any) -> Own:
    """A plain value whose other attributes are read from the solution."""
    kind = _type(type(value), name)
    return _bound(client, number, type(value).__new__(kind, value))


def _type(base: type, name: str) -> Any:
    if (base, name) not in _types:
        bases = (base,) if issubclass(base, Handle) else (Own, base)
        members = {"__module__": "solution", "__doc__": vars(Handle)["__doc__"]}
        _types[base, name] = type(name, bases, members)
    return _types[base, name]


def _bound(client: Client, number: int, remote: Any) -> Any:
    for name, value in ((CLIENT, client), (NUMBER, number), (MAKER, "")):
        object.__setattr__(remote, name, value)
    if isinstance(remote, StepHandle):
        batch = 1 if type(remote).__base__ is StepHandle else BATCH
        prefetch = Prefetch(lambda count: ask(remote, "next", count), batch)
        object.__setattr__(remote, PREFETCH, prefetch)
    return remote


for _trait, _name in (("", "module"), ("function", "function")):  # made once, for nearly all tests
    _type(KINDS[_trait], _name)


class Heir:
    """The base of all classes that stand for one of the solution's."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        names = getattr(cls, ABSTRACT)
        if missing := [name for name in names if isinstance(_defined(cls, name), Inherited)]:
            raise TypeError(f"Can't instantiate abstract class {cls.__name__}: {missing}")
        return object.__new__(cls)


class Inherited:
    """An attribute that a class of the tests inherits from the solution's class `origin`."""

    def __init__(self, origin: Handle, name: str) -> None:
        self.origin, self.name = origin, name

    def __get__(self, instance: Any, owner: Any = None) -> Any:
        return ask(self.origin, "inherit", self.name, instance)


def _defined(cls: type, name: str) -> Any:
    return next(vars(base)[name] for base in cls.__mro__ if name in vars(base))


def origin_of(kind: type) -> Any:
    """The solution's class that a class of the tests derives from, or None."""
    return getattr(kind, ORIGIN, None) if issubclass(kind, Heir) else None
