"""Decides what a code block does to a Python file: it is the file, a part of it, or an example."""

import ast
from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from haloforge.errors import UNPARSED
from haloforge.verify.splicing.extent import (
    has_elisions,
    is_ellipsis,
    is_whole_class,
    left_out,
    placeholder_in,
    repeats,
)
from haloforge.verify.splicing.functions import (
    Assignment,
    Definition,
    Import,
    bound_names,
    free_names,
    functions_in,
    in_scope,
    is_method,
    module_of,
    names_of,
    used_names,
)
from haloforge.verify.splicing.merging import Merge, is_main_guard, with_aliases
from haloforge.verify.splicing.source import (
    MAX_CHARACTERS,
    MAX_DEFINITIONS,
    NoFunctionError,
    PythonSource,
)

_NO_PLACE = "the code block replaces none of its definitions"


class Effect(StrEnum):
    """What a code block would do to a file, from the most to the least certain edit."""

    REPLACES = "replaces"
    """It replaces the file or some of its definitions."""
    SHORTENS = "shortens"
    """It is the named file without much of its text, unless another edit changes that file."""
    SUPPLIES = "supplies"
    """It adds methods, or imports and definitions that the file uses."""
    ADDS = "adds"
    """It adds definitions that nothing uses yet."""
    MAY_REPLACE = "may replace"
    """It could be an example, so it applies only if nothing else changes."""
    QUOTES = "quotes"
    """It has nothing that the file lacks, but it may leave something out."""


class Merged(NamedTuple):
    """A file's new text. `notes` name the parts of the code block that are not in it."""

    text: str
    effect: Effect
    notes: Sequence[str] = ()


def merged(text: str, code: str, function: str | None, is_labelled: bool) -> str | None:
    """The file `text` with the code of a block, or None if that replaces nothing in it. Raises
    NoFunctionError."""
    text = text.removeprefix("\ufeff")
    try:
        result = effect_of(text, text, code, function, is_labelled, is_called_whole=False)
    except NoFunctionError as error:
        if str(error) == _NO_PLACE:
            return None
        raise
    return None if result.effect in (Effect.ADDS, Effect.MAY_REPLACE) else result.text


def effect_of(
    text: str,
    original: str,
    code: str,
    function: str | None,
    is_named: bool,
    is_called_whole: bool,
) -> Merged:
    """What `code` makes of the file `text`, which was `original` before other edits. `is_named`
    says that the completion names this file for it. Raises NoFunctionError."""
    is_named_file = is_named and not function
    if is_named_file and _is_plainly_whole(code, text):
        return Merged(code, Effect.REPLACES)
    try:
        source = PythonSource.of(code)
        if _is_whole(source, text, is_named_file, is_called_whole):
            is_same = text != original and _is_same_program(code, original)
            is_same |= len(source.statements) == 1 and code in text
            return Merged(code, Effect.QUOTES if is_same else Effect.REPLACES)
        if len(code) > MAX_CHARACTERS or _size(source.statements) > MAX_DEFINITIONS:
            limit = f"{MAX_CHARACTERS:,} characters and {MAX_DEFINITIONS} definitions"
            raise NoFunctionError(f"a part of a file may have at most {limit}")
        return _with_part(source, text, original, function)
    except UNPARSED as error:
        raise NoFunctionError(f"{type(error).__name__}: {error}") from None


def _is_plainly_whole(code: str, text: str) -> bool:
    """A file needs no parsing if nearly all of its lines stay, and so do its first and its last."""
    old = text.strip().split("\n")
    new = code.strip().split("\n")
    has_ends = old[0] == new[0] and old[-1] == new[-1]
    if not has_ends or 10 * len({*old} - {*new}) > len({*old}) or placeholder_in(code, text):
        return False
    return code.count("...") <= text.count("...")


def _is_whole(source: PythonSource, text: str, is_named: bool, is_called_whole: bool) -> bool:
    code = "\n".join(source.lines)
    new = source.statements
    old = module_of(text).body
    if source.indented or has_elisions(new, old) or placeholder_in(code, text):
        return False
    if any(map(_is_fragment, new)):
        return False
    if not old:  # it is empty, or has a syntax error
        shares_lines = not {*source.lines}.isdisjoint(filter(None, text.split("\n")))
        return (is_named or shares_lines) and (2 * len(code) >= len(text) or not new)
    has_star = "*" in names_of(new)
    if free_names(*new) & names_of(old) and not has_star:
        return False
    own = [each for each in old if not isinstance(each, Import)]
    missing = left_out(new, old)
    if is_called_whole and (is_named or names_of(new) & names_of(own)):
        return True
    if not is_named:  # one function is never a file, since it may come with an example of its use
        functions = functions_in(ast.Module(new, [])).keys()
        is_complete = not missing and functions_in(module_of(text)).keys() <= functions
        others = [each for each in own if not bound_names(each)]
        is_complete &= len(others) <= sum(not bound_names(each) for each in new)
        return is_complete and len(names_of(own)) > 1 and not _examples(new, old)
    first = text.lstrip().partition("\n")[0]
    if not new or (first.startswith(("#", '"', "'")) and first in source.lines[:3]):
        return bool(new) or not code.strip()
    unused = (_imported(new) & _imported(old)) - used_names(*new)
    if 2 * len(unused) > len(names_of(old)):  # it repeats what a package exports
        return True
    if not names_of(own):
        return 2 * len(code) >= len(text) or not names_of(new).isdisjoint(names_of(old))
    classes = {each.name: each for each in old if isinstance(each, ast.ClassDef)}
    are_classes_whole = all(
        is_whole_class(each, classes[each.name])
        for each in new
        if isinstance(each, ast.ClassDef) and each.name in classes
    )
    if names_of(new) - names_of(old):  # a private helper may have been replaced by a new one
        used = used_names(*old)
        private = {name for name in used if name.startswith("_")}
        missing = [each for each in missing if not bound_names(each) <= private]
    lacks_definition = any(isinstance(each, Definition | ast.ClassDef) for each in missing)
    has_head = bool(_imported(new) & _imported(old) and names_of(new) & names_of(own))
    has_all = not missing and len(new) >= len(own)
    if are_classes_whole and (has_all or (has_head and not lacks_definition)):
        return True
    return repeats(new, old)


def _with_part(source: PythonSource, text: str, original: str, function: str | None) -> Merged:
    old = module_of(text).body
    examples = _examples(source.statements, old)
    statements = _without(examples, source.statements, old)
    has_definitions = any(isinstance(each, Definition | ast.ClassDef) for each in statements)
    if examples and not has_definitions:
        return Merged(text, Effect.QUOTES)
    if not old or any(map(_is_fragment, statements)) or (source.indented and not has_definitions):
        raise NoFunctionError(_NO_PLACE)

    def merge_into(file: str, is_literal: bool = False) -> Merge:
        merge = Merge(file, source, function, is_literal)
        merge.merge(statements, merge.module)
        return merge

    merge = merge_into(text)
    result = merge.text()
    if _is_same_program(result, text):  # then leaving something out is the change, if any is
        return Merged(result if function else merge_into(text, True).text(), Effect.QUOTES)
    if original not in ("", text) and _is_same_program(merge_into(original).text(), original):
        return Merged(text, Effect.QUOTES)
    notes = [f"the example {ast.unparse(each)[:60]!r}" for each in examples[:1]]
    notes += [
        f"the import of {name}, which the file defines itself"
        for name in sorted(_self_imports(source.statements, old))
    ]
    if merge.has_replaced:
        return Merged(result, Effect.REPLACES, notes)
    names = names_of(statements)
    imported = names_of(each for each in old if isinstance(each, Import))
    is_mentioned = any(name in text for name in names)
    if is_mentioned and names & imported.union(*map(free_names, old)):
        return Merged(result, Effect.SUPPLIES, notes)
    known = names_of(old)
    is_unknown = free_names(*statements) - known and "*" not in known
    if is_unknown and not any(map(is_method, statements)):
        raise NoFunctionError(_NO_PLACE)
    is_test = any(name.lower().startswith("test") for name in names)
    has_tests = any(name.lower().startswith("test") for name in known)
    if notes or (is_test and not has_tests):
        return Merged(text, Effect.QUOTES)
    if any(map(is_method, statements)):
        return Merged(result, Effect.SUPPLIES)
    if not has_definitions and not all(name.isupper() for name in names - _imported(statements)):
        raise NoFunctionError(_NO_PLACE)  # a line from the body of a function
    return Merged(result, Effect.ADDS if names else Effect.MAY_REPLACE)


def _examples(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> list[ast.stmt]:
    """The statements after the last definition, if they print, assert or try out the code."""
    definitions = [each for each in new if isinstance(each, Definition | ast.ClassDef)]
    after = new[new.index(definitions[-1]) + 1 :] if definitions else new
    after = [each for each in after if not isinstance(each, Import) and not is_ellipsis(each)]
    if not after:
        return []
    present = {ast.dump(each) for each in old if not isinstance(each, Definition | ast.ClassDef)}
    after = [each for each in after if ast.dump(each) not in present]
    if any(map(is_main_guard, old)):
        after = [each for each in after if not is_main_guard(each)]
    known = names_of(old)
    needed = set[str]().union(*map(free_names, (*definitions, *old))) - known
    for each in reversed(after):
        if bound_names(each) & needed:
            needed |= used_names(each) - known
    after = [each for each in after if not bound_names(each) & needed]
    own = names_of(each for each in (*old, *new) if isinstance(each, Definition | ast.ClassDef))

    def is_example(statement: ast.stmt) -> bool:
        nodes = [*in_scope(statement)]
        called = used_names(*(each.func for each in nodes if isinstance(each, ast.Call)))
        if "print" in called or any(isinstance(each, ast.Assert) for each in nodes):
            return True
        if isinstance(statement, Assignment):
            is_variable = any(name.islower() for name in bound_names(statement) - known)
            return is_variable and bool(called & own)
        return is_main_guard(statement) or bool(called & (names_of(definitions) or own))

    return after if any(map(is_example, after)) else []


def _without(
    examples: Sequence[ast.stmt], new: Sequence[ast.stmt], old: Sequence[ast.stmt]
) -> list[ast.stmt]:
    """The statements without the examples and their imports, and without imports of the file."""
    kept = [each for each in new if each not in examples]
    unwanted = _self_imports(new, old) | (used_names(*examples) - used_names(*kept))
    statements: list[ast.stmt] = []
    for each in kept:
        if not isinstance(each, Import):
            statements.append(each)
        elif aliases := [a for a in each.names if (a.asname or a.name) not in unwanted]:
            statements.append(with_aliases(each, aliases))
    return statements


def _self_imports(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> set[str]:
    own = (each for each in old if isinstance(each, Definition | ast.ClassDef | Assignment))
    return _imported(new) & names_of(own)


def _imported(statements: Sequence[ast.stmt]) -> set[str]:
    return names_of(each for each in statements if isinstance(each, Import))


def _is_fragment(statement: ast.stmt) -> bool:
    """Whether it can only be a line of a function, or a value that was printed."""
    if isinstance(statement, ast.Raise):
        return True
    if isinstance(statement, ast.Expr) and not isinstance(statement.value, ast.Call | ast.Constant):
        return True
    return any(isinstance(each, ast.Return | ast.Yield | ast.Await) for each in in_scope(statement))


def _is_same_program(first: str, second: str) -> bool:
    """Whether two texts differ only in their comments and their layout."""
    return first == second or _is_same_tree(module_of(first), module_of(second))


def _is_same_tree(first: object, second: object) -> bool:
    """Unlike a comparison of `ast.dump`, it stops at the first difference."""
    if type(first) is not type(second):
        return False
    if isinstance(first, ast.AST):
        return all(
            _is_same_tree(value, getattr(second, name)) for name, value in ast.iter_fields(first)
        )
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(_is_same_tree, first, second))
    return first == second


def _size(statements: Sequence[ast.stmt]) -> int:
    return sum(_size(each.body) if isinstance(each, ast.ClassDef) else 1 for each in statements)
