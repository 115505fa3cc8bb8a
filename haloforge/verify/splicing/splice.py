"""Puts a completion in the place of one function of a Python file.

A completion is the function's body or the whole function, alone or in its class. Imports and
helpers are taken along if the function needs them. Everything else, such as examples of its use or
a repetition of what the file has already, is dropped.
"""

import ast
import re
from contextlib import suppress
from typing import NamedTuple

from haloforge.errors import UNPARSED
from haloforge.verify.splicing.functions import (
    Definition,
    bound_names,
    docstring_and_body,
    first_line,
    functions_in,
    in_scope,
    module_of,
    parsed,
    used_names,
)

MAX_CHARACTERS = 200_000
"""Of a completion's code, which is parsed outside the sandbox."""
_IMPORTS = re.compile(r"(?:(?:(?:import|from) .*|#.*|[ \t]*)\n)*")
_ENCODING = re.compile(r"(?m)^([ \t\f]*#.*?coding[:=][ \t]*)[-\w.]+")
_ROLES = {"setter", "deleter", "overload", "register"}
"""Decorators that tell definitions of the same name apart."""
Import = ast.Import | ast.ImportFrom


class NoFunctionError(Exception):
    """The completion's code is no valid function or body."""


class _Answer(NamedTuple):
    """`function` is None if only a `body` was given. `methods` are the others in its class."""

    function: Definition | None
    body: list[ast.stmt]
    helpers: list[ast.stmt]
    methods: list[ast.stmt]


def with_function(text: str, function: str, code: str) -> str:
    """The file `text` with `code` in place of `function`, whose decorators and docstring stay.
    Raises NoFunctionError."""
    if len(code) > MAX_CHARACTERS:
        raise NoFunctionError(f"a function may have at most {MAX_CHARACTERS:,} characters")
    module = module_of(text)
    old, lines = functions_in(module)[function], text.split("\n")
    start, end = first_line(old.top) - 1, old.top.end_lineno or 0
    # A tree of its own, which may be changed, with the line numbers of the file.
    [top] = parsed("\n" * start + "\n".join(lines[start:end])).body
    [(node, _, classes)] = (
        each for each in functions_in(ast.Module([top], [])).values()
        if each.node.lineno == old.node.lineno
    )  # fmt: skip
    try:
        answer = _read(code, node, classes[-1].name if classes else None)
        added = _replace(node, classes[-1] if classes else None, answer, module)
        new = ast.unparse(ast.Module([*added, top], []))
    except UNPARSED as error:
        raise NoFunctionError(f"{type(error).__name__}: {error}") from None
    # It is stored as UTF-8, whatever the file was in.
    head = [_ENCODING.sub(r"\1utf-8", line) for line in lines[:start][:2]]
    return "\n".join([*head, *lines[len(head) : start], new, *lines[end:]])


def _statements(code: str) -> tuple[list[ast.stmt], list[ast.stmt]]:
    """The statements of `code`, and those that are outside of its indented part. Raises one of
    UNPARSED."""
    code = code.replace("\r\n", "\n") + "\n"
    try:
        return parsed(code).body, []
    except IndentationError as error:
        first = error
    rest = _IMPORTS.sub("", code, count=1)
    before = code.removesuffix(rest)
    # Tools that strip a completion take the indentation of its first line only.
    for margin in ("", "    ", "        ", "  ", "\t", "\t\t"):
        with suppress(SyntaxError):
            block, *after = parsed(f"if 1:\n{margin}{rest}").body
            assert isinstance(block, ast.If)
            return block.body, [*parsed(before).body, *after]
    raise first


def _read(code: str, original: Definition, owner: str | None) -> _Answer:
    name, (inside, outside) = original.name, _statements(code)
    if any(map(_is_future, (*inside, *outside))):
        inside = [each for each in inside if not _is_future(each)]
        _quote_annotations(ast.Module([*inside, *outside], []))
    ends = ast.Return | ast.Yield | ast.YieldFrom
    if not any(isinstance(node, ends) for each in inside for node in in_scope(each)):
        everything = [*outside, *inside]
        classes = [each for each in everything if isinstance(each, ast.ClassDef)]
        own = [each for each in classes if each.name == owner]
        for place in [*(each.body for each in own), everything]:
            if found := [e for e in place if isinstance(e, Definition) and e.name == name]:
                others = [each for each in place if each not in found]
                methods = [each for each in others if owner and _is_method(each, bool(own))]
                helpers = [e for e in everything if e not in (*found, *own, *methods)]
                role = _decorators(original) & _ROLES
                *_, last = [each for each in found if _decorators(each) & _ROLES == role] or found
                return _Answer(last, docstring_and_body(last)[1], helpers, methods)
    # Helpers may follow the last line of a body that is not indented.
    end = next((at + 1 for at, each in enumerate(inside) if isinstance(each, ast.Return)), None)
    return _Answer(None, inside[:end], [*outside, *(inside[end:] if end else ())], [])


def _is_future(statement: ast.stmt) -> bool:
    return getattr(statement, "module", "") == "__future__"


def _quote_annotations(tree: ast.AST) -> None:
    """Does what `from __future__ import annotations` does, but not to the rest of the file."""
    for node in ast.walk(tree):
        for field in ("annotation", "returns"):
            if annotation := getattr(node, field, None):
                setattr(node, field, ast.Constant(ast.unparse(annotation)))


def _decorators(node: Definition) -> set[str]:
    return {*map(_last_name, node.decorator_list)}


def _last_name(decorator: ast.expr) -> str:
    """A decorator's name without its module and arguments."""
    return ast.unparse(decorator).partition("(")[0].rpartition(".")[2]


def _is_method(statement: ast.stmt, in_class: bool) -> bool:
    if in_class or not isinstance(statement, Definition):
        return in_class and isinstance(statement, Definition | ast.Assign)
    first = [argument.arg for argument in statement.args.args[:1]]
    return first in (["self"], ["cls"]) or "staticmethod" in _decorators(statement)


def _replace(
    node: Definition, owner: ast.ClassDef | None, answer: _Answer, module: ast.Module
) -> list[ast.stmt]:
    """Changes `node` and its class. Returns the statements that must come before them."""
    if answer.function:
        own = _decorators(node)
        for each in (*module.body, *answer.helpers):
            for alias in each.names if isinstance(each, ast.ImportFrom) else ():
                if alias.asname and own & {alias.name, alias.asname}:
                    own |= {alias.name, alias.asname}
        node.decorator_list += [
            d for d in answer.function.decorator_list if _last_name(d) not in own
        ]
        if hasattr(node, "type_params"):
            node.type_params = vars(answer.function)["type_params"] or node.type_params
        node.args = answer.function.args
    node.body = [*docstring_and_body(node)[0], *(answer.body or [ast.Pass()])]
    methods = []
    if owner:
        members = set[str]().union(*map(bound_names, owner.body))
        methods = [each for each in answer.methods if not bound_names(each) & members]
        owner.body += methods
    taken = set[str]().union(*map(bound_names, module.body))
    new = [each for each in answer.helpers if _defines(each) and bound_names(each) - taken]
    wanted = used_names(node, *methods) | {"*"}
    added: list[ast.stmt] = []
    while more := [each for each in new if each not in added and bound_names(each) & wanted]:
        added += more
        wanted |= used_names(*more)
    # The file may give an imported name another meaning, so the function gets its own import.
    parameters = {each.arg for each in ast.walk(node.args) if isinstance(each, ast.arg)}
    local = used_names(*answer.body) & taken - parameters - {node.name}
    at = len(docstring_and_body(node)[0])
    node.body[at:at] = _only(answer.helpers, local)
    return [
        kept
        for each in new
        if each in added
        for kept in (_only([each], wanted - taken) if isinstance(each, Import) else [each])
    ]


def _defines(statement: ast.stmt) -> bool:
    kinds = Import | Definition | ast.ClassDef | ast.Assign | ast.AnnAssign | ast.Try
    return isinstance(statement, kinds) and not _is_future(statement)


def _only(statements: list[ast.stmt], names: set[str]) -> list[ast.stmt]:
    """The imports among `statements`, reduced to these names."""
    reduced: list[ast.stmt] = []
    for each in statements:
        if isinstance(each, Import):
            kept = [a for a in each.names if (a.asname or a.name).partition(".")[0] in names]
            reduced += [type(each)(**{**vars(each), "names": kept})] if kept else []
    return reduced
