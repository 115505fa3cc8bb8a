"""Runs in the solution's sandbox. It compiles and imports solution.py, then serves the tests.

The tests run in a second sandbox, and call the solution's functions by sending messages through a
pipe. The solution can forge replies, but gains nothing by it, because the expected values are not
in this sandbox. Each message is one line:

- The first line is `["compiled", error or None, warnings, milliseconds]`. It is written before any
  code of the solution runs. The second line is the reply for importing the solution.
- The tests send requests of the form `[operation, target, *operands]`. The reply is `["value",
  result, printed]` or `["error", exception, printed]`.
- Before it replies, the solution may request an operation on an object of the tests with `["ask",
  operation, number, operands, named, printed]`. The tests respond with `["return", result]`,
  `["raise", exception]` or a nested request.

Values of known types, such as numbers and lists, are copied. Any other object stays on its side,
and the other side refers to it by a number. The tests hold *handles* for objects of the solution,
and the solution gets proxies for the objects that the tests have *lent* to it. Mutable containers
are *shared*: both sides keep a copy, and messages carry its changes.
"""

from __future__ import annotations

import builtins
import io
import os
import sys
import time
import warnings
from _thread import RLock
from collections import namedtuple
from functools import partial
from importlib import import_module
from types import CodeType, FunctionType, GeneratorType, ModuleType
from typing import Any

from haloforge.verify.function.borrowed import Borrowed, borrow, number_of
from haloforge.verify.function.encoding import Codec, CrossingError, Lines, arguments_of, text_of
from haloforge.verify.function.known import base_of, type_name, type_named
from haloforge.verify.function.operations import OPERATORS, perform

SOURCE = "solution.py"
REQUESTS = 3  # The file descriptor of the pipe from the tests.
REPLIES = 4  # The file descriptor of the pipe to the tests.
# At most this many bytes of a request's printed output are sent with its reply.
MAX_PRINTED_BYTES = 1 << 20
# On a copy of an exception or class of the tests, this attribute holds the original's number. Its
# name begins with a space, so that it cannot clash with a real attribute.
LENT = " lent"
# These `__str__` methods build their text from the exception's arguments, so the text need not be
# sent.
PLAIN_TEXTS: tuple[Any, ...] = (BaseException.__str__, KeyError.__str__, OSError.__str__)
IMMUTABLE = {"int", "float", "complex", "str", "bytes", "tuple", "frozenset"}
MISSING = object()  # The original value of a name that did not exist before it was patched.
# As on LeetCode, a solution need not import the MODULES, or any name that a STARRED module defines.
# If several modules define a name, the last module wins.
STARRED = "typing copy random string math functools itertools bisect heapq collections"
MODULES = "array datetime decimal fractions json operator os re statistics sys time"
# Maps each name that the STARRED modules provide to its value.
IMPLICIT: dict[str, Any] = {}
for _module in map(import_module, STARRED.split()):
    _exported = getattr(_module, "__all__", vars(_module))
    for _name, _value in vars(_module).items():
        if _name in _exported and _name not in vars(builtins):
            IMPLICIT[_name] = _value
IMPLICIT.update({name: import_module(name) for name in STARRED.split()})
OWN_IMPORTS = "# Only the names that are imported here are there."
"""A solution that contains this comment gets no implicit imports. The comment is added to match
harnesses that provide none."""


class Plain(tuple[Any, ...]):
    """Marks an object to be sent as plain data. It holds the object, the known type to send it as,
    and the name of that type."""


class Printed(io.BytesIO):
    """Collects what the solution prints during a request, to be sent with the reply. Output beyond
    the limit goes to the real standard output."""

    rest: io.BufferedWriter | None = None

    def write(self, data: Any) -> int:
        if self.tell() < MAX_PRINTED_BYTES:
            return super().write(data)
        self.rest = self.rest or io.BufferedWriter(io.FileIO(1, "w", closefd=False), 1 << 16)
        return self.rest.write(data)

    def text(self) -> str:
        """Returns the collected output, and empties the buffer."""
        text = self.getvalue().decode("utf-8", "replace")
        self.seek(0)
        self.truncate()
        return text


class Server:
    """Serves the requests of the tests. It keeps the objects for which the tests have handles, by
    number. Handle 0 is the solution's module."""

    def __init__(self, solution: ModuleType) -> None:
        self.lines = Lines(REQUESTS, REPLIES)
        self.codec = Codec(self.refer, self.resolve)
        self.objects: list[Any] = []
        self.numbers: dict[int, int] = {}  # Maps an object's `id` to its index in `objects`.
        self.lent: dict[int, Borrowed] = {}  # The proxies for the tests' objects, by number.
        self.records: dict[int, Any] = {}  # Copies of the tests' named tuple classes, by number.
        self.turn = RLock()  # A thread holds this lock while it exchanges messages with the tests.
        self.depth = 0  # The number of nested requests that are being served.
        self.implicit_imports = (
            True  # Implicit imports are on unless the source contains OWN_IMPORTS.
        )
        self.printed = Printed()
        # The original values of names that the tests have patched, by module and name.
        self.replaced: dict[tuple[str, str], Any] = {}
        self.handle(solution)

    def handle(self, value: Any) -> int:
        """Returns the handle number of an object. The object is kept alive, so that its `id` stays
        unique."""
        if id(value) not in self.numbers:
            self.numbers[id(value)] = len(self.objects)
            self.objects.append(value)
        return self.numbers[id(value)]

    def refer(self, value: Any, base: Any) -> Any:
        """Returns the reference that stands for `value` in a message, or None to send it as a copy.
        `base` is the known type that the value derives from, or None.

        The codec calls this while it encodes a message. A reference is a dict with one key:

        - "lent": an object of the tests, as its number.
        - "record": an instance of the tests' named tuple, as [class's number, elements].
        - "type": a known type, as its name.
        - "error": an exception class, as [handle, name, parent classes].
        - "exception": an exception, as [class, arguments, text, cause, handle].
        - "own": an instance of a subclass of an immutable type, as [handle, class's name, value].
        - "handle": any other object, which stays here, as [handle, class's name, trait].
        """
        kind = type(value)
        if kind is Plain:
            return self.codec.encode_as(*value)
        if isinstance(value, Borrowed):
            return {"lent": number_of(value)}
        if isinstance(value, type):
            if name := type_name(value):
                return {"type": name}
            if issubclass(value, BaseException):
                parents = [each for each in value.__bases__ if issubclass(each, BaseException)]
                parent_references = [self.refer(parent, base=None) for parent in parents]
                return {"error": [self.handle(value), value.__name__, parent_references]}
        if isinstance(value, BaseException):
            if LENT in vars(value):
                return {"lent": vars(value)[LENT]}
            text = "" if kind.__str__ in PLAIN_TEXTS else text_of(value)
            args = self.codec.encode(arguments_of(value))
            cause = self.codec.encode(value.__cause__)
            return {
                "exception": [self.refer(kind, base=None), args, text, cause, self.handle(value)]
            }
        if hasattr(kind, LENT):  # The value is a named tuple whose class the tests define.
            return {"record": [getattr(kind, LENT), self.codec.encode(tuple(value))]}
        has_handle = id(value) in self.numbers
        if base is not None and not has_handle:
            _, base_name = base_of(kind)
            if base_name not in IMMUTABLE:
                return None  # The value is sent as its base type.
            if _keeps_operators_of(kind, base):
                plain = self.codec.encode_as(value, base, base_name)
                return {"own": [self.handle(value), kind.__name__, plain]}
        trait = _trait_of(kind, base)
        return {"handle": [self.handle(value), kind.__name__, trait]}

    def resolve(self, tag: str, content: Any) -> Any:
        """Returns the object for a reference that the tests have sent. `tag` is the key of the
        reference's dict, and `content` is its value."""
        if tag == "handle":
            return self.objects[content]
        if tag == "lent":
            number, name, special_methods, origin = content
            if number not in self.lent:
                self.lent[number] = borrow(self.ask, number, name, tuple(special_methods), origin)
            return self.lent[number]
        if tag == "record":
            number, name, fields, elements = content
            if number not in self.records:
                self.records[number] = namedtuple(name, fields)
                setattr(self.records[number], LENT, number)
            return self.records[number](*elements)
        if tag == "exception":
            kind, args, number = content
            error = kind(*args)
            vars(error)[LENT] = number
            return error
        if tag == "type":
            return type_named(content)
        return getattr(builtins, content)

    def receive(self) -> Any:
        """Returns the next message from the tests, or exits if they have ended."""
        try:
            # An empty line means that the tests have stopped sharing all containers.
            while not (line := self.lines.read()):
                self.codec.forget()
        except EOFError:
            # The tests are over, so exit without running exit handlers or waiting for threads.
            os._exit(0)
        return self.codec.from_line(line)

    def compile(self) -> Any:
        """Compiles the solution and sends the "compiled" message. Returns the code object, or exits
        if the solution does not compile."""
        with io.FileIO(SOURCE) as file:
            source = file.read()
        self.implicit_imports = OWN_IMPORTS.encode() not in source
        start = time.monotonic()
        code = None
        failure = None
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            try:
                code = compile(source, SOURCE, "exec", dont_inherit=True)
            except Exception as error:
                line = f" (line {error.lineno})" if isinstance(error, SyntaxError) else ""
                failure = f"{type(error).__name__}: {getattr(error, 'msg', error)}{line}"
        notes = tuple(f"{w.category.__name__}: {w.message} (line {w.lineno})" for w in caught)
        result = ["compiled", failure, notes, 1000 * (time.monotonic() - start)]
        self.lines.write(self.codec.to_line(result))
        if failure is not None:
            os._exit(0)
        return code

    def reply(self, operation: str, target: Any, *operands: Any) -> bool:
        """Performs a request and sends the reply. Returns whether the operation raised no
        exception."""
        self.depth += 1
        try:
            # An operation is a `do_` method of this class, or a general one such as "getattr".
            action = getattr(self, f"do_{operation}", None) or partial(perform, operation)
            result = action(target, *operands)
            status = "value"
        except BaseException as error:
            result = error
            status = "error"
        with self.turn:
            self.depth -= 1
            is_outermost = self.depth == 0  # The outermost reply carries all changed containers.
            try:
                line = self.codec.to_line([status, result, self.printed.text()], whole=is_outermost)
            except BaseException as error:
                kind = MemoryError if isinstance(error, MemoryError) else CrossingError
                failure = kind(f"the solution's result cannot be returned: {text_of(error)}")
                line = self.codec.to_line(["error", failure, ""], whole=is_outermost)
            self.lines.write(line)
        return status == "value"

    def ask(self, operation: str, number: int, *operands: Any, **named: Any) -> Any:
        """Asks the tests to perform an operation on one of their objects, and returns the result.
        Any thread of the solution may call this method."""
        with self.turn:
            if not self.depth:
                raise RuntimeError(
                    "the tests gave the solution an object, such as a callback, and the solution "
                    "used it after returning, for example in a background thread; this is not "
                    "supported"
                )
            request = ["ask", operation, number, operands, named.items(), self.printed.text()]
            self.lines.write(self.codec.to_line(request))
            while True:
                message = self.receive()
                if message[0] == "return":
                    return message[1]
                if message[0] == "raise":
                    raise message[1]
                # The operation ran code of the tests, which made a nested request.
                self.reply(*message)

    def do_import(self, solution: ModuleType, code: CodeType, classes: str) -> None:
        """Runs the solution's module. `classes` is the source of simple data classes from the
        tests, such as `ListNode`, which the solution may use."""
        # The extra names are added as builtins, so that they do not hide the solution's definitions
        # and do not become part of its module.
        if self.implicit_imports:
            vars(builtins).update(implicit_names(code))
        if classes:
            exec(classes, {"__name__": "tests"}, vars(builtins))
        exec(code, vars(solution))

    def do_call(self, target: Any, args: Any, named: Any = ()) -> Any:
        result = target(*args, **dict(named))
        if isinstance(target, type) and type(result).__module__ == "solution":
            # An instance of the solution's class is sent as a handle, so that it keeps its methods
            # even if the class derives from a type such as `list`.
            self.handle(result)
        return result

    def do_replace(self, solution: ModuleType, module: str, name: str, value: Any) -> None:
        """Sets a name in another module to the value with which the tests have patched it."""
        namespace = namespace_of(module)
        self.replaced.setdefault((module, name), namespace.get(name, MISSING))
        namespace[name] = value

    def do_restore(self, solution: ModuleType, module: str, name: str) -> None:
        """Undoes `do_replace`."""
        before = self.replaced.pop((module, name))
        if before is MISSING:
            namespace_of(module).pop(name)
        else:
            namespace_of(module)[name] = before

    def do_seed(self, solution: ModuleType, module: str, *seed: Any) -> None:
        """Seeds a random generator, such as the module `random`, as the tests have seeded
        theirs."""
        import_module(module).seed(*seed)

    def do_warnings(self, solution: ModuleType, warn: Any) -> None:
        """Forwards all warnings to the tests, which show them or check for them."""
        warnings.simplefilter("always")
        warnings.showwarning = lambda message, category, *_: warn(str(message), category)

    def do_plain(self, target: Any) -> Any:
        """Returns an instance of a solution's class as the known type that the class derives from,
        or None if there is no such type."""
        base, name = base_of(type(target))
        return Plain((target, base, name)) if base else None

    def do_function(self, solution: ModuleType) -> Any:
        """Returns the last function that the solution defines. It is the function under test if
        the problem names no entry point."""
        defined = [v for v in vars(solution).values() if getattr(v, "__module__", "") == "solution"]
        functions = [value for value in defined if isinstance(value, FunctionType)]
        if not functions:
            raise NameError(
                "the solution defines no function, but the test check(candidate) needs one"
            )
        return functions[-1]


def _keeps_operators_of(kind: type, base: Any) -> bool:
    """Returns whether `kind` overrides none of the operators of its ancestor `base`."""
    subclasses = kind.__mro__[: kind.__mro__.index(base)]
    return all(OPERATORS.isdisjoint(vars(each)) for each in subclasses)


def _trait_of(kind: type, base: Any) -> str:
    """Returns the word that tells the tests which proxy to create for an instance of `kind`.
    `base` is the known type that `kind` derives from, or None."""
    if kind is GeneratorType:
        return "generator"
    if hasattr(kind, "__next__"):
        # The tests read ahead in an "iterator", but not in a "stepwise" one, whose state a test may
        # inspect.
        return "stepwise" if kind.__module__ == "solution" else "iterator"
    if hasattr(kind, "__await__"):
        return "awaitable"
    if hasattr(kind, "__get__"):
        return "function"
    if base:
        return "plain"
    if kind.__module__ not in ("builtins", "solution"):
        return f"library {str(kind.__module__).partition('.')[0]}"
    return ""


def namespace_of(module: str) -> Any:
    """Returns the namespace of a module, or the environment variables for "os.environ"."""
    return os.environ if module == "os.environ" else vars(import_module(module))


def implicit_names(code: CodeType) -> dict[str, Any]:
    """Returns the implicitly imported names that `code` uses, with their values."""
    names = names_in(code)
    modules = {name: import_module(name) for name in names & set(MODULES.split())}
    return {name: IMPLICIT[name] for name in names & IMPLICIT.keys()} | modules


def names_in(code: CodeType) -> set[str]:
    """Returns all names in `code` and its nested functions, except local variables."""
    inner = [names_in(const) for const in code.co_consts if isinstance(const, CodeType)]
    return set(code.co_names).union(*inner)


def main() -> None:
    solution = ModuleType("solution")
    solution.__file__ = SOURCE
    sys.modules["solution"] = solution
    classes = sys.argv[1]
    sys.argv = [SOURCE]
    server = Server(solution)
    code = server.compile()
    sys.stdout = io.TextIOWrapper(server.printed, "utf-8", "replace", write_through=True)
    if not server.reply("import", solution, code, classes):
        os._exit(0)
    while True:
        server.reply(*server.receive())
