"""Reads the name and types of a function from an annotated Python signature.

A problem whose tests are function calls states its signature once, in Python. The signature and the
test driver for every other language are generated from the parsed result.
"""

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Literal

from haloforge.errors import UNPARSED
from haloforge.languages.python_parser import parse_module

Kind = Literal["int", "float", "bool", "str", "list", "tuple", "dict", "optional"]
MAX_DEPTH = 8
_EXAMPLE = "def add(a: int, b: list[float]) -> str | None"


@dataclass(frozen=True)
class Type:
    """The type of a parameter or result, independent of any language."""

    kind: Kind
    parts: tuple["Type", ...] = ()
    """The nested types: a list's item type, a tuple's member types, a dictionary's key and value
    types, or the type that is optional."""
    is_python_tuple: bool = False
    """Whether this list is written `tuple[T, ...]` in Python. Other languages have no such type,
    and use an ordinary list."""

    def __str__(self) -> str:
        """Returns the type as a Python annotation."""
        parts = ", ".join(map(str, self.parts))
        if self.kind == "optional":
            return f"{parts} | None"
        if self.is_python_tuple:
            return f"tuple[{parts}, ...]"
        return f"{self.kind}[{parts}]" if parts else self.kind

    def walk(self) -> Iterator["Type"]:
        """Yields this type and all types that are nested in it."""
        yield self
        for part in self.parts:
            yield from part.walk()


INT = Type("int")
FLOAT = Type("float")
BOOL = Type("bool")
STR = Type("str")
KEY_TYPES = (INT, STR)
"""The types that a dictionary's keys may have."""
_SCALARS = {each.kind: each for each in (INT, FLOAT, BOOL, STR)}


def optional(type_: Type) -> Type:
    return type_ if type_.kind == "optional" else Type("optional", (type_,))


@dataclass(frozen=True)
class Signature:
    """The signature of a function, independent of any language."""

    name: str
    parameters: tuple[tuple[str, Type], ...]
    """The name and type of each parameter."""
    result: Type

    def __str__(self) -> str:
        parameters = ", ".join(f"{name}: {type_}" for name, type_ in self.parameters)
        return f"def {self.name}({parameters}) -> {self.result}"

    @property
    def parameter_types(self) -> list[Type]:
        return [type_ for _, type_ in self.parameters]

    def all_types(self) -> Iterator[Type]:
        """Yields the types of the parameters and the result, and all types that are nested in
        them."""
        for type_ in (*self.parameter_types, self.result):
            yield from type_.walk()

    def uses(self, kind: Kind) -> bool:
        return any(each.kind == kind for each in self.all_types())


@lru_cache(maxsize=4096)
def parse_signature(text: str) -> Signature:
    """Parses the first line of a Python function, with or without `def` and the final colon. Raises
    ValueError with a message that says what was expected."""
    head = text.strip().removeprefix("def ").removesuffix(":")
    try:
        [function] = parse_module(f"def {head}: pass").body
    except UNPARSED:
        raise ValueError(
            f"expected a signature such as '{_EXAMPLE}', in Python's syntax for every language"
        ) from None
    assert isinstance(function, ast.FunctionDef)
    arguments = function.args
    if arguments.vararg or arguments.kwarg or arguments.kwonlyargs or arguments.defaults:
        raise ValueError("expected only positional parameters, without defaults")
    parameters = tuple(
        (each.arg, _type_of(each.annotation, f"parameter '{each.arg}'"))
        for each in (*arguments.posonlyargs, *arguments.args)
    )
    if not all(name.isascii() for name in (function.name, *dict(parameters))):
        raise ValueError("expected only ASCII characters in the function and parameter names")
    return Signature(function.name, parameters, _type_of(function.returns, "the result"))


def annotated_type(annotation: ast.expr | None) -> Type | None:
    """Returns the type of an annotation, or None if it is missing or has no such type."""
    try:
        return _type_of(annotation, "")
    except ValueError:
        return None


def _type_of(annotation: ast.expr | None, subject: str) -> Type:
    """Converts an annotation to a `Type`. `subject` names the parameter or result in errors."""
    if annotation is None:
        raise ValueError(f"{subject} has no type annotation")
    try:
        return _parse_type(annotation, MAX_DEPTH)
    except ValueError as error:
        raise ValueError(f"the type of {subject}: {error}") from None


def _parse_type(node: ast.expr, depth: int) -> Type:
    """Converts an annotation with at most `depth` levels of nesting, or raises ValueError."""
    if not depth:
        raise ValueError(f"expected at most {MAX_DEPTH} levels of nesting")
    name, arguments = _name_and_arguments(node)
    if name in _SCALARS and not arguments:
        return _SCALARS[name]
    written = [ast.unparse(each) for each in arguments]
    is_variadic = name == "tuple" and written[1:] == ["..."]
    if name == "union" and len(written) == 2 and "None" in written:
        name = "optional"
        del arguments[written.index("None")]
    if is_variadic:  # In `tuple[T, ...]`, only the first argument is a type.
        arguments = arguments[:1]
    parts = tuple(_parse_type(each, depth - 1) for each in arguments)
    if name == "optional" and len(parts) == 1:
        return optional(parts[0])
    if is_variadic or (name == "list" and len(parts) == 1):
        return Type("list", parts, is_python_tuple=is_variadic)
    if name == "tuple" and parts:
        return Type("tuple", parts)
    if name == "dict" and len(parts) == 2 and parts[0] in KEY_TYPES:
        return Type("dict", parts)
    raise ValueError(
        "expected int, float, bool, str, list[T], tuple[T, U], dict[int or str, T] or T | None, "
        f"found {ast.unparse(node):.40}"
    )


def _name_and_arguments(node: ast.expr) -> tuple[str, list[ast.expr]]:
    """Splits an annotation into its normalised name and its type arguments. For example,
    `List[int]`, `typing.List[int]` and `list[int]` all have the name `list`."""
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.BitOr):
        return "union", [node.left, node.right]
    arguments = []
    if isinstance(node, ast.Subscript):
        arguments = list(node.slice.elts) if isinstance(node.slice, ast.Tuple) else [node.slice]
        node = node.value
    return ast.unparse(node).removeprefix("typing.").lower(), arguments
