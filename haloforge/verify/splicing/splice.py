"""Replaces one function of a Python file with a completion's code.

The code is either the function's body or the whole function, alone or inside its class. Imports and
helpers are added to the file if the function needs them. Everything else is dropped, such as usage
examples and copies of code that the file already has.
"""

import ast
import copy
import re
from typing import NamedTuple

from haloforge.errors import UNPARSED
from haloforge.verify.splicing.functions import (
    Assignment,
    Definition,
    Import,
    bound_names,
    decorator_name,
    docstring_and_body,
    functions_in,
    in_scope,
    is_method,
    module_of,
    names_bound_by,
    role_of,
    used_names,
)
from haloforge.verify.splicing.merging import Merge, is_future, with_aliases
from haloforge.verify.splicing.source import (
    MAX_CHARACTERS,
    MAX_DEFINITIONS,
    NoFunctionError,
    PythonSource,
)

_ENCODING_COMMENT = re.compile(r"(?m)^([ \t\f]*#.*?coding[:=][ \t]*)[-\w.]+")
"""Matches a comment such as `# coding: latin-1`, and captures the text before the encoding."""


class _Answer(NamedTuple):
    """The parts of a completion's code for one function."""

    function: Definition | None
    """The function's definition, or None if the completion gave only the body."""
    body: list[ast.stmt]
    helpers: list[ast.stmt]
    methods: list[ast.stmt]
    """The other members of the function's class that the completion defines."""


def with_function(text: str, function: str, code: str) -> str:
    """Returns the file `text` with `code` in place of `function`. The function keeps its decorators
    and docstring. Raises NoFunctionError if the code is invalid or too large."""
    if len(code) > MAX_CHARACTERS:
        raise NoFunctionError(
            f"the completion's code has {len(code):,} characters, but a function may have at most "
            f"{MAX_CHARACTERS:,} characters"
        )
    module = module_of(text)
    old = functions_in(module)[function]
    owner = old.classes[-1] if old.classes else None
    try:
        answer = _split_answer(code, old.node, owner.name if owner else None)
        if sum(map(_is_definition, (*answer.helpers, *answer.methods))) > MAX_DEFINITIONS:
            raise NoFunctionError(
                "the completion has too many helpers besides the function; the limit is "
                f"{MAX_DEFINITIONS} definitions"
            )
        existing_members = names_bound_by(owner.body if owner else ())
        methods = [each for each in answer.methods if not bound_names(each) & existing_members]
        node = _new_definition(old.node, answer, module)
        helpers = _needed_helpers(answer.helpers, [node, *methods], module)
        # `Merge` copies lines from `source` into the file's `text`. The new nodes have no lines
        # yet, so they are turned into text and parsed again.
        source = PythonSource.of(ast.unparse(ast.Module([*helpers, node, *methods], [])))
        new_helpers = source.statements[: len(helpers)]
        new_function = source.statements[len(helpers)]
        new_methods = source.statements[len(helpers) + 1 :]
        merge = Merge(text, source, function)
        merge.overwrite(old.node, new_function)
        # `add` does not insert the function again, but puts the other statements next to it.
        replaced: dict[ast.stmt, ast.stmt] = {new_function: old.node}
        if owner:
            merge.add([new_function, *new_methods], owner, replaced)
        merge.add([*new_helpers, new_function], merge.module, replaced)
    except UNPARSED as error:
        raise NoFunctionError(f"{type(error).__name__}: {error}") from None
    # The new file is stored as UTF-8, so any encoding declaration must say that.
    return _declaring_utf8(merge.text())


def _declaring_utf8(text: str) -> str:
    """Changes a file's encoding comment, which counts only in its first two lines, to UTF-8."""
    lines = text.split("\n")
    first_lines = [_ENCODING_COMMENT.sub(r"\1utf-8", line) for line in lines[:2]]
    return "\n".join([*first_lines, *lines[2:]])


def _split_answer(code: str, original: Definition, owner: str | None) -> _Answer:
    """Splits a completion's code into the function, its helpers and its sibling methods. `original`
    is the file's function, and `owner` is the name of its class."""
    source = PythonSource.of(code)
    # Indented statements are a body or a method. Unindented ones before them are helpers.
    main_code = source.indented or source.statements
    in_main_code = set(main_code)
    unindented = [each for each in source.statements if each not in in_main_code]
    has_future_import = any(map(is_future, source.statements))
    if has_future_import:
        main_code = [each for each in main_code if not is_future(each)]
        _quote_annotations(ast.Module([*main_code, *unindented], []))
    # Code with a `return` or `yield` outside any function is a bare body.
    exits = ast.Return | ast.Yield | ast.YieldFrom
    is_bare_body = any(isinstance(node, exits) for each in main_code for node in in_scope(each))
    if not is_bare_body:
        answer = _split_at_definition([*unindented, *main_code], original, owner)
        if answer is not None:
            return answer
    # If the body is not indented, the statements after its first top-level `return` are helpers.
    body_end = next(
        (at + 1 for at, each in enumerate(main_code) if isinstance(each, ast.Return)),
        len(main_code),
    )
    helpers = [*unindented, *main_code[body_end:]]
    return _Answer(function=None, body=main_code[:body_end], helpers=helpers, methods=[])


def _split_at_definition(
    statements: list[ast.stmt], original: Definition, owner: str | None
) -> _Answer | None:
    """Splits code that defines the function, or returns None if it does not. The definition is
    looked for first in the class `owner`, and then at the top level."""
    owner_classes = [
        each for each in statements if isinstance(each, ast.ClassDef) and each.name == owner
    ]
    class_bodies = [each.body for each in owner_classes]
    for scope in [*class_bodies, statements]:
        definitions = [
            each for each in scope if isinstance(each, Definition) and each.name == original.name
        ]
        if not definitions:
            continue
        siblings = [each for each in scope if each not in definitions]
        wrote_class = bool(owner_classes)
        methods = [each for each in siblings if owner and _is_member(each, in_class=wrote_class)]
        not_helpers = (*definitions, *owner_classes, *methods)
        helpers = [each for each in statements if each not in not_helpers]
        # Of several definitions, take the last one with the original's role, such as a property's
        # getter and not its setter.
        same_role = [each for each in definitions if role_of(each) == role_of(original)]
        function = (same_role or definitions)[-1]
        _, body = docstring_and_body(function)
        return _Answer(function, body, helpers, methods)
    return None


def _quote_annotations(tree: ast.AST) -> None:
    """Turns annotations into strings. This has the effect of `from __future__ import annotations`,
    without affecting the rest of the file."""
    for node in ast.walk(tree):
        for field in ("annotation", "returns"):
            if annotation := getattr(node, field, None):
                setattr(node, field, ast.Constant(ast.unparse(annotation)))


def _is_member(statement: ast.stmt, in_class: bool) -> bool:
    """Returns whether a statement beside the function belongs to the function's class. If the
    completion did not write the class, only functions that look like methods do."""
    return isinstance(statement, Definition | ast.Assign) if in_class else is_method(statement)


def _new_definition(old: Definition, answer: _Answer, module: ast.Module) -> Definition:
    """Returns a copy of the old function with the completion's parameters and body, and without a
    docstring."""
    node = copy.copy(old)
    if answer.function:
        # A decorator may be imported under an alias, and must not be applied twice.
        old_decorators = _decorator_names(old, [*module.body, *answer.helpers])
        added = [
            each
            for each in answer.function.decorator_list
            if decorator_name(each) not in old_decorators
        ]
        node.decorator_list = [*old.decorator_list, *added]
        if hasattr(node, "type_params"):
            node.type_params = vars(answer.function)["type_params"] or node.type_params
        node.args = answer.function.args
    # If the completion imports a name that the file also defines, the import goes inside the
    # function, because the name may mean something else in the file.
    parameters = {each.arg for each in ast.walk(node.args) if isinstance(each, ast.arg)}
    file_names = names_bound_by(module.body) - parameters - {node.name}
    clashing_names = used_names(*answer.body) & file_names
    node.body = [*_imports_of(answer.helpers, clashing_names), *answer.body]
    # Drop the completion's docstring, which must not replace the original one and its doctests.
    while ast.get_docstring(node) is not None:
        del node.body[0]
    node.body = node.body or [ast.Pass()]
    return node


def _decorator_names(function: Definition, statements: list[ast.stmt]) -> set[str]:
    """Returns the names of a function's decorators, and the other names that they have in the
    `from ... import ... as ...` statements among `statements`."""
    names = {*map(decorator_name, function.decorator_list)}
    for statement in statements:
        if not isinstance(statement, ast.ImportFrom):
            continue
        for alias in statement.names:
            if alias.asname and names & {alias.name, alias.asname}:
                names |= {alias.name, alias.asname}
    return names


def _needed_helpers(
    helpers: list[ast.stmt], users: list[ast.stmt], module: ast.Module
) -> list[ast.stmt]:
    """Returns the helpers that the `users` statements need, directly or indirectly, and that the
    file does not define."""
    file_names = names_bound_by(module.body)
    candidates = [
        each for each in helpers if _is_definition(each) and bound_names(each) - file_names
    ]
    # The name "*" stands for `from module import *`, which may provide any name.
    wanted = used_names(*users) | {"*"}
    reached: list[ast.stmt] = []
    while True:
        unreached = [each for each in candidates if each not in reached]
        newly_reached = [each for each in unreached if bound_names(each) & wanted]
        if not newly_reached:
            break
        reached += newly_reached
        wanted |= used_names(*newly_reached)
    needed: list[ast.stmt] = []
    for each in candidates:
        if each not in reached:
            continue
        if isinstance(each, Import):
            needed += _imports_of([each], wanted - file_names)
        else:
            needed.append(each)
    return needed


def _is_definition(statement: ast.stmt) -> bool:
    """Returns whether a statement can define a name. A `try` may hold an optional import."""
    kinds = Import | Definition | ast.ClassDef | Assignment | ast.Try
    return isinstance(statement, kinds) and not is_future(statement)


def _imports_of(statements: list[ast.stmt], names: set[str]) -> list[ast.stmt]:
    """Returns the imports among `statements`, reduced to the given names."""
    reduced: list[ast.stmt] = []
    for each in statements:
        if isinstance(each, Import):
            kept = [a for a in each.names if (a.asname or a.name).partition(".")[0] in names]
            if kept:
                reduced.append(with_aliases(each, kept))
    return reduced
