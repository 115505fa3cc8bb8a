"""Converts between objects and the references in messages, on the tests' side.

A problem's Python tests and the untrusted solution run in separate sandboxes, and exchange messages
through a `Client`. Values of known types, such as numbers and lists, are copied. Any other object
stays in its process, and the message carries a reference to it, usually a number.

Objects of the solution become handles, which are proxies (of the base class `Remote`)
that forward operations to the solution.

Objects of the tests are lent, which means that the solution gets a restricted proxy. It can call
lent functions and advance lent iterators. If an object's class is defined by the tests, the
solution can also use its operators and its attributes without a leading underscore. None of these
operations exposes the tests' globals, code or frames.
"""

from __future__ import annotations

import builtins
import sys
from types import ModuleType
from typing import Any

from haloforge.verify.function.encoding import arguments_of
from haloforge.verify.function.handles import (
    MAKER,
    NUMBER,
    Client,
    Handle,
    Heir,
    Remote,
    origin_of,
    own_value,
    proxy_state,
    stand_in,
)
from haloforge.verify.function.known import type_name, type_named
from haloforge.verify.function.operations import SPECIAL, perform

# The solution may not raise these exceptions in the tests, because they would end a loop without a
# failure.
LOOP_ENDING_ERRORS = (StopIteration, StopAsyncIteration)
# The attributes of a copied exception that hold a handle for the solution's original, and its
# message. The names begin with a space, so that they cannot clash with real attributes.
ORIGINAL = " original"
TEXT = " text"

MOCK = "unittest.mock"
# The solution may read attributes of objects from these modules: the tests' classes, mocks, files,
# simple namespaces and the like.
READABLE_MODULES = {"tests", "__main__", MOCK, "_io", "types", "random", "argparse"}
# The solution may read these attributes of any lent object.
FUNCTION_DATA = {"__name__", "__qualname__", "__doc__", "__module__"}
# The only operations that the solution may use on functions, classes, iterators and coroutines from
# modules that are not in READABLE_MODULES.
BASIC_OPERATIONS = {"__call__", "__instancecheck__", "__subclasscheck__", "__next__", "__await__"}


class UnsupportedError(Exception):
    """The tests do something that is impossible across two sandboxes. The tests are at fault."""

    library = ""
    """The library whose object the tests could not pass to the solution."""


class ClosedObjectError(AttributeError):
    """The solution tried to read an attribute of a library's object that the tests lent to it, such
    as a database connection."""


class RemoteError(Exception):
    """Stands in for an exception of the solution whose real type cannot or must not be raised in
    the tests."""


class References:
    """Makes and resolves the references in the tests' messages.

    A reference is a dictionary with one key. `handle` is an object of the solution, `lent` an
    object of the tests, `record` a named tuple, `own` a plain value whose class the solution
    defines, `type` a known type, `builtin` a built-in function, `error` an exception class of the
    solution, and `exception` an exception.
    """

    def __init__(self, client: Client) -> None:
        self.client = client
        self.handles: dict[int, Handle] = {}
        self.new: set[int] = set()
        """The numbers of the handles that first appeared in the latest message."""
        self.errors: dict[int, type[Exception]] = {}
        """The local copies of the solution's exception classes, by handle number."""
        self.lending = Lending()

    def refer(self, value: Any, base: Any) -> Any:
        """Returns a reference to `value`, or None if it should be copied instead. `base` is the
        copyable type, such as `list`, that the value is an instance of, or None if there is
        none."""
        kind = type(value)
        if isinstance(value, Remote):
            return {"handle": proxy_state(value, NUMBER)}
        if isinstance(value, BaseException):
            return self.refer_exception(value)
        if base is tuple and hasattr(kind, "_fields"):
            elements = self.client.codec.encode(tuple(value))
            return {"record": [self.lending.number(kind), kind.__name__, kind._fields, elements]}
        if base is not None:
            return None
        for number, error in self.errors.items():
            if value is error:
                return {"handle": number}
        if known_type := type_name(value):
            return {"type": known_type}
        name = getattr(value, "__name__", "")
        if vars(builtins).get(name) is value:
            return {"builtin": name}
        return self.lending.refer(value)

    def refer_exception(self, error: BaseException) -> Any:
        """Returns a reference to an exception. The arguments of a failed assertion are left out,
        because they may contain the expected value."""
        original = vars(error).get(ORIGINAL)
        if original is not None:
            return {"handle": proxy_state(original, NUMBER)}
        # The exception is sent as the nearest built-in class that it derives from.
        base_name = next(filter(None, map(type_name, type(error).__mro__)))
        args = () if is_assertion(error) else arguments_of(error)
        number = self.lending.number(error)
        return {"exception": [{"type": base_name}, self.client.codec.encode(args), number]}

    def resolve(self, tag: str, content: Any) -> Any:
        """Returns the value for a reference that the solution sent. Raises an exception if the
        reference is invalid."""
        if tag == "handle":
            return self.handle(*content)
        if tag == "lent":
            return self.lending.objects[content]
        if tag == "own":
            return own_value(self.client, *content)
        if tag == "record":
            number, elements = content
            only_tuple(elements)
            return tuple.__new__(self.lending.objects[number], elements)
        if tag == "exception":
            return self.exception(*content)
        if tag == "type" and type_named(content):
            return type_named(content)
        if tag == "error":
            return self.exception_class(*content)
        raise ValueError(f"unknown tag '{tag:.50}'")

    def handle(self, number: int, name: str, trait: str) -> Handle:
        """Returns the proxy for the solution's object with this number. `name` is the name of the
        object's type, and `trait`, such as `iterator` or `function`, selects the proxy's class."""
        if number in self.handles:
            # MAKER marks an object that the tests created by calling a class. Operators such as
            # `==` may send the tests' expected values to a marked object. An object that the
            # solution returns again is no longer known to be such a one, so its mark is cleared.
            object.__setattr__(self.handles[number], MAKER, "")
        else:
            self.handles[number] = stand_in(self.client, int(number), name, trait)
            self.new.add(number)
        return self.handles[number]

    def exception_class(self, number: int, name: str, bases: list[Any]) -> type[Exception]:
        """Returns a local copy of an exception class of the solution, which the tests can use in
        `except`."""
        if number not in self.errors:
            ordinary = [base for base in bases if issubclass(base, Exception)]
            safe_bases = [base for base in ordinary if not issubclass(base, LOOP_ENDING_ERRORS)]
            safe_bases = safe_bases or [Exception]
            members = {"__module__": "solution", "__getattr__": attribute_of, "__str__": text_of}
            self.errors[int(number)] = type(name, tuple(safe_bases), members)
        return self.errors[number]

    def exception(
        self, kind: Any, args: tuple[Any, ...], text: str, cause: Any, number: int
    ) -> BaseException:
        """Rebuilds an exception that the solution raised, with its original type if possible."""
        only_tuple(args)
        try:
            is_ordinary = issubclass(kind, (Exception, SystemExit))
            allowed = is_ordinary and not issubclass(kind, LOOP_ENDING_ERRORS)
            error = kind(*args) if allowed else RemoteError(kind.__name__, *args)
        except Exception:  # The exception's type does not accept these arguments.
            error = RemoteError(kind.__name__ if isinstance(kind, type) else "exception", *args)
        error.__cause__ = cause
        original = stand_in(self.client, int(number), name="exception", trait="")
        vars(error).update({ORIGINAL: original, TEXT: text})
        return error


def only_tuple(value: Any) -> None:
    """Raises ValueError unless `value` is a tuple. Unpacking other values is unsafe, because a
    short message could describe a range of any length."""
    if type(value) is not tuple:
        raise ValueError(f"expected a tuple, found {type(value).__name__}")


def is_assertion(error: BaseException) -> bool:
    """Returns whether `error` is a failed assertion. pytest's failures derive from BaseException
    and not from Exception, so all such errors count."""
    return isinstance(error, AssertionError) or not isinstance(error, Exception)


def is_remote(error: BaseException) -> bool:
    """Returns whether the solution raised `error`, or let it propagate from a callback."""
    return ORIGINAL in vars(error)


def attribute_of(error: BaseException, name: str) -> Any:
    """The `__getattr__` of a copied exception. It reads public attributes from the original."""
    if name.startswith("_") or not is_remote(error):
        raise AttributeError(name)
    return getattr(vars(error)[ORIGINAL], name)


def text_of(error: BaseException) -> str:
    """The `__str__` of a copied exception. It returns the original's text if that was sent."""
    builtin_base: Any = next(filter(type_name, type(error).__mro__))
    return vars(error).get(TEXT) or builtin_base.__str__(error)


class Lending:
    """Keeps the objects that the tests have lent to the solution, by number, and performs the
    operations that the solution requests on them."""

    def __init__(self) -> None:
        self.objects: list[Any] = []
        self.numbers: dict[Any, int] = {}
        # The special methods that the solution may use, by type and by the result of `is_open`.
        self.specials: dict[tuple[type, bool], list[str]] = {}

    def refer(self, value: Any) -> Any:
        """Lends `value` and returns a reference to it. Raises UnsupportedError if it cannot be
        lent.

        The reference holds the object's number, the name and special methods of its type, and the
        solution's class from which that type derives, if there is one.
        """
        kind = type(value)
        readable = is_open(value)
        if (kind, readable) not in self.specials:
            defined = {name for base in kind.__mro__ if base is not object for name in vars(base)}
            # SPECIAL has the special methods, such as operators, that a proxy can forward.
            allowed = defined & ((SPECIAL | BASIC_OPERATIONS) if readable else BASIC_OPERATIONS)
            self.specials[kind, readable] = [name for name in allowed if getattr(kind, name)]
        specials = self.specials[kind, readable]
        if isinstance(value, ModuleType) or not (readable or specials):
            error = UnsupportedError(
                f"a {kind.__name__} cannot be passed to the solution; pass plain values, or use "
                "judge 'project'"
            )
            error.library = str(kind.__module__).partition(".")[0]
            raise error
        solution_base = origin_of(kind)
        base_reference = solution_base and {"handle": proxy_state(solution_base, NUMBER)}
        number = self.number(value, by_value=not readable)
        return {"lent": [number, kind.__name__, specials, base_reference]}

    def number(self, value: Any, by_value: bool = False) -> int:
        """Returns the number under which `value` is lent. With `by_value`, equal objects share a
        number. Bound methods need this, because each lookup creates a new but equal object."""
        key = value if by_value and getattr(type(value), "__hash__", None) else id(value)
        number = self.numbers.setdefault(key, len(self.objects))
        is_new = number == len(self.objects)
        if is_new:
            self.objects.append(value)
        return number

    def perform(self, operation: str, number: int, operands: Any, named: Any) -> Any:
        """Performs an operation that the solution requested on a lent object, and returns the
        result. Exceptions of the operation propagate."""
        target = self.objects[number]
        if operation == "parameters":
            return parameters_of(target)
        if operation == "getattr":
            return getattr(target, check_readable(target, *operands))
        if operation == "setattr":
            name = check_writable(target, *operands)  # The operands are the name and the value.
            setattr(target, name, operands[1])
            return None
        # These two operations are requested by plain names, and all others by their special method.
        special = f"__{operation}__" if operation in ("next", "await") else operation
        if special not in self.specials[type(target), is_open(target)]:
            raise TypeError(
                f"the solution used {operation} on the tests' {type(target).__name__}, but that "
                "type lacks this operation or does not allow it from the solution's process"
            )
        return perform(operation, target, *operands, **dict(named))


def parameters_of(function: Any) -> str:
    """Returns a function's parameter list as source code, with every default replaced by None."""
    import inspect  # inspect is rarely needed and slow to import.

    signature = inspect.signature(function)
    empty = inspect.Parameter.empty
    parameters = [
        each.replace(annotation=empty, default=empty if each.default is empty else None)
        for each in signature.parameters.values()
    ]
    in_parentheses = str(signature.replace(parameters=parameters, return_annotation=empty))
    return in_parentheses[1:-1]


def is_open(value: Any) -> bool:
    """Returns whether the solution may read attributes of `value`."""
    kind = value if isinstance(value, type) else type(value)
    return kind.__module__ in READABLE_MODULES


def check_readable(target: Any, name: str) -> str:
    """Returns `name`, or raises AttributeError if the solution may not read that attribute."""
    # A `Heir` is an instance of a class of the tests that derives from a class of the solution.
    # Both classes use attributes such as `_x`, so only names that begin with `__` are hidden.
    hidden_prefix = "__" if isinstance(target, Heir) else "_"
    allowed = (
        is_open(target) and not name.startswith(hidden_prefix) and not records_calls(target, name)
    )
    if not allowed and name not in FUNCTION_DATA:
        # A correct solution may need a public attribute of a library's object. ClosedObjectError
        # marks that case, so that the failure is not blamed on the solution.
        of_library = type(target).__module__ not in ("builtins", "functools", *READABLE_MODULES)
        is_library_attribute = of_library and not name.startswith("_") and hasattr(target, name)
        refusal = f"the solution cannot read '{name}' of a {type(target).__name__}"
        if is_library_attribute:
            raise ClosedObjectError(refusal)
        raise AttributeError(refusal)
    return name


def check_writable(target: Any, name: str, value: Any) -> str:
    """Returns `name`, or raises AttributeError if the solution may not set that attribute to
    `value`. By replacing methods or parts of a mock, the solution could fake calls."""
    is_method = callable(getattr(type(target), name, None)) or isinstance(target, type)
    if is_method or (isinstance(value, Remote) and type(target).__module__ == MOCK):
        raise AttributeError(
            f"the solution may not replace '{name}' on the tests' {type(target).__name__}, because "
            "it could fake results that way"
        )
    return check_readable(target, name)


def records_calls(target: Any, name: str) -> bool:
    """Returns whether `target` is a mock and `name` is an attribute with which it reports its
    calls."""
    return type(target).__module__ == MOCK and hasattr(sys.modules[MOCK].Mock, name)
