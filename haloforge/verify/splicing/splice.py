"""Puts a completion in the place of one function of a Python file.

A completion is the function's body or the whole function, alone or in its class. Imports and
helpers are taken along if the function needs them. Everything else, such as examples of its use or
a repetition of what the file has already, is dropped.
"""

import ast
import re
from contextlib import suppress
from typing import NamedTuple

from haloforge.schema import UNPARSED
from haloforge.verify.blocks import answer_text, blocks
from haloforge.verify.splicing.functions import (
    Definition,
    bound_names,
    docstring_and_body,
    first_line,
    functions_in,
    in_scope,
    module_of,
    parsed,
    short_name,
    used_names,
)

MAX_CHARACTERS = 200_000
"""Of a completion's code, which is parsed outside the sandbox."""
_TAGS = re.compile(r"(?i)(?:py|python\d?|text|)")
_IMPORTS = re.compile(r"(?:(?:(?:import|from) .*|#.*|[ \t]*)\n)*")
_ENCODING = re.compile(r"(?m)^([ \t\f]*#.*?coding[:=][ \t]*)[-\w.]+")
_MOST_BLOCKS = 10
Import = ast.Import | ast.ImportFrom


class NoFunctionError(Exception):
    """The completion's code is no valid function or body."""


class _Answer(NamedTuple):
    """`function` is None if only a `body` was given. `methods` are the others in its class."""

    function: Definition | None
    body: list[ast.stmt]
    helpers: list[ast.stmt]
    methods: list[ast.stmt]


def function_in(completion: str, function: str) -> str:
    """The code that answers for `function`: the last block that defines it, after the other blocks,
    which may have helpers. If no block does, the first is taken as the body."""
    text, name = answer_text(completion), short_name(function)
    found = [block for block in blocks(text) if block.code.strip()]
    codes = [block.code for block in found if _TAGS.fullmatch(block.tag)][-_MOST_BLOCKS:]
    if not found:
        return text
    defining = [code for code in codes if re.search(rf"\bdef {re.escape(name)}\b", code)]
    if not defining:
        return codes[0] if codes else ""
    others = [code for code in codes if code not in defining and _parses(code)]
    return "\n".join([*others, defining[-1]]) if _parses(defining[-1]) else defining[-1]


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
        answer = _read(code, node.name, classes[-1].name if classes else None)
        added = _replace(node, classes[-1] if classes else None, answer, module)
        new = ast.unparse(ast.Module([*added, top], []))
    except UNPARSED as error:
        raise NoFunctionError(f"{type(error).__name__}: {error}") from None
    # It is stored as UTF-8, whatever the file was in.
    head = [_ENCODING.sub(r"\1utf-8", line) for line in lines[:start][:2]]
    return "\n".join([*head, *lines[len(head) : start], new, *lines[end:]])


def _parses(code: str) -> bool:
    with suppress(*UNPARSED):
        return len(code) <= MAX_CHARACTERS and bool(parsed(code).body)
    return False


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


def _read(code: str, name: str, owner: str | None) -> _Answer:
    inside, outside = _statements(code)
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
                return _Answer(found[-1], docstring_and_body(found[-1])[1], helpers, methods)
    # Helpers may follow the last line of a body that is not indented.
    end = next((at + 1 for at, each in enumerate(inside) if isinstance(each, ast.Return)), None)
    return _Answer(None, inside[:end], [*outside, *(inside[end:] if end else ())], [])


def _is_method(statement: ast.stmt, in_class: bool) -> bool:
    if in_class or not isinstance(statement, Definition):
        return in_class and isinstance(statement, Definition | ast.Assign)
    return [argument.arg for argument in statement.args.args[:1]] in (["self"], ["cls"])


def _replace(
    node: Definition, owner: ast.ClassDef | None, answer: _Answer, module: ast.Module
) -> list[ast.stmt]:
    """Changes `node` and its class. Returns the statements that must come before them."""
    if answer.function:
        own = [ast.dump(each) for each in node.decorator_list]
        node.decorator_list += [d for d in answer.function.decorator_list if ast.dump(d) not in own]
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
    return isinstance(statement, kinds) and getattr(statement, "module", "") != "__future__"


def _only(statements: list[ast.stmt], names: set[str]) -> list[ast.stmt]:
    """The imports among `statements`, reduced to these names."""
    reduced: list[ast.stmt] = []
    for each in statements:
        if isinstance(each, Import):
            kept = [a for a in each.names if (a.asname or a.name).partition(".")[0] in names]
            reduced += [type(each)(**{**vars(each), "names": kept})] if kept else []
    return reduced
