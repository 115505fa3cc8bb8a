"""Finds the tests that a file has defined, and decides which runner they need.

Starting pytest takes much longer than running a plain test. pytest is therefore not used if every
test is a function without parameters or belongs to a `unittest.TestCase`.

The solution runs in another sandbox, so its objects appear in the file's namespace as
`Remote` proxies.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable
from functools import partial
from types import FunctionType
from typing import Any

from haloforge.verify.function.handles import Remote

# Names in a test file that change what pytest does.
FOR_PYTEST = ("pytest", "setup_", "teardown_", "setUpModule", "tearDownModule", "__test__")
GENERATOR = 0x20 | 0x200  # These code flags mark a generator and an asynchronous generator.
Test = tuple[str, Callable[[], Any]]  # A test's name, and a function that runs it.


class Collection:
    """The tests that a file has defined. `names` is the file's namespace and `tree` is its AST."""

    def __init__(self, names: dict[str, Any], tree: ast.Module) -> None:
        self.tree = tree
        self.functions: list[Test] = []
        """The test functions that pytest would call."""
        self.others: list[Test] = []
        """The test methods of classes such as `MyTests`, which no runner collects and the file does
        not use. They are run anyway."""
        self.has_cases = "load_tests" in names
        """Whether the file has tests for unittest: a `TestCase`, or a `load_tests` function."""
        self.needs_pytest = False
        for name, value in list(names.items()):
            if isinstance(value, Remote):  # The value belongs to the solution.
                continue
            if isinstance(value, type):
                self.add_class(name, value)
            elif name.startswith("test") and callable(value) and not self.is_helper(name, value):
                self.functions.append((name, value))
                self.needs_pytest |= not is_plain(value)
        # Even plain tests need pytest if the file imports it, or defines hooks such as `setup_*`.
        configured = "pytest" in sys.modules or any(name.startswith(FOR_PYTEST) for name in names)
        self.needs_pytest |= configured and bool(self.functions)
        self.needs_pytest |= "pytest" in sys.modules and self.has_cases

    def add_class(self, name: str, kind: Any) -> None:
        """Notes which runner the tests of a class need, or adds them to `others` if no runner would
        collect them."""
        unittest = sys.modules.get("unittest")
        if unittest and issubclass(kind, unittest.TestCase):
            self.has_cases = True
            return
        methods = [
            method
            for method in dir(kind)
            if method.startswith("test") and callable(getattr(kind, method))
        ]
        # A runner passes one argument to a test method, which is `self`.
        methods = [
            method
            for method in methods
            if not self.is_helper(method, getattr(kind, method), given=1)
        ]
        # The file runs as the module `tests` or `__main__`. Classes that it imports are skipped.
        if not methods or kind.__module__ not in ("tests", "__main__"):
            return
        # pytest collects only classes that are named `Test*` and have no constructor.
        if name.startswith("Test") and kind.__init__ is object.__init__:
            self.needs_pytest = True
        elif not self.is_used(name):
            self.others += [
                (f"{name}.{method}", partial(call_method, kind, method)) for method in methods
            ]

    def is_helper(self, name: str, function: Any, given: int = 0) -> bool:
        """Returns whether a function with a test's name is really a helper, which the file itself
        calls with arguments. `given` is the number of arguments that a runner would pass."""
        # A decorator may supply the arguments of a real test, as `parametrize` and `patch` do.
        marked = hasattr(function, "pytestmark") or hasattr(function, "__wrapped__")
        return not marked and num_required_arguments(function) > given and self.is_used(name)

    def is_used(self, name: str) -> bool:
        """Returns whether the file reads a variable or an attribute with this name."""
        return any(
            name == (node.id if isinstance(node, ast.Name) else node.attr)
            for node in ast.walk(self.tree)
            if isinstance(node, (ast.Name, ast.Attribute)) and isinstance(node.ctx, ast.Load)
        )


def num_required_arguments(function: Any) -> int:
    """Returns the number of required arguments of a function, or 0 for any other callable."""
    if not isinstance(function, FunctionType):
        return 0
    code = function.__code__
    defaults = len(function.__defaults__ or ()) + len(function.__kwdefaults__ or ())
    return code.co_argcount + code.co_kwonlyargcount - defaults


def is_plain(function: Any) -> bool:
    """Returns whether pytest would simply call the function, without fixtures or marks."""
    # Marks and other decorators leave attributes on a function.
    if not isinstance(function, FunctionType) or vars(function):
        return False
    return not num_required_arguments(function) and not function.__code__.co_flags & GENERATOR


def count_named(body: list[ast.stmt]) -> int:
    """Counts the functions and methods that are named like tests, without running the file."""
    return sum(
        count_named(node.body) if isinstance(node, ast.ClassDef) else node.name.startswith("test")
        for node in body
        if isinstance(node, (ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef))
    )


def call_method(kind: Any, name: str) -> Any:
    """Calls a test method as pytest does: on a new instance, between set-up and tear-down."""
    test = kind()

    def fixture(name: str) -> None:
        if method := getattr(test, name, None):
            # The fixture may take the test function as an argument.
            num_arguments = method.__code__.co_argcount - 1  # `self` does not count.
            method(*[None] * num_arguments)

    fixture("setup_method")
    try:
        return getattr(test, name)()
    finally:
        fixture("teardown_method")
