"""Decides whether a code block is a whole Python file, a part of the file or only an example, and
computes the file's new text.

A whole file replaces the old text, a part is merged into it definition by definition,
and an example changes nothing. Models do not say which they mean, so the rules here are
heuristics.

Throughout, `text` is the file and `old` its top-level statements, while `code` is the
block and `new` its statements.
"""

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
    repeats_unchanged_statements,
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
    names_bound_by,
    used_names,
)
from haloforge.verify.splicing.merging import Merge, is_main_guard, with_aliases
from haloforge.verify.splicing.source import (
    MAX_CHARACTERS,
    MAX_DEFINITIONS,
    NoFunctionError,
    PythonSource,
)

_NO_PLACE = "the code block replaces none of the file's definitions"
_OPENING_LINES = 3  # A whole file repeats the old file's opening comment within this many lines.
_MAX_QUOTED_CHARACTERS = 60  # A note quotes this much of an example that was left out.


class Effect(StrEnum):
    """What a code block would do to a file. The values are ordered from the most to the least
    likely to be an intended edit."""

    REPLACES = "replaces"
    """The code block replaces the file or some of its definitions."""
    SHORTENS = "shortens"
    """The code block names the file but lacks much of its text. It replaces the file unless another
    edit changes that file."""
    SUPPLIES = "supplies"
    """The code block adds methods, or it adds imports and definitions that the file uses."""
    ADDS = "adds"
    """The code block adds definitions that nothing uses yet."""
    MAY_REPLACE = "may replace"
    """The code block could be an example, so it is applied only if no other edit changes
    anything."""
    QUOTES = "quotes"
    """The code block has nothing that the file lacks, although it may leave something out."""


class Merged(NamedTuple):
    """The result of merging a code block into a file."""

    text: str
    """The file's new text."""
    effect: Effect
    notes: Sequence[str] = ()
    """Descriptions of the parts of the code block that were left out of the file."""


def merged(text: str, code: str, function: str | None, is_labelled: bool) -> str | None:
    """Returns the file `text` with a code block merged into it, or None if the block replaces
    nothing in the file. `is_labelled` says that the completion names this file as the block's
    target. Raises NoFunctionError if the block is invalid."""
    text = text.removeprefix("\ufeff")
    try:
        result = effect_of(
            text,
            original=text,
            code=code,
            function=function,
            is_named=is_labelled,
            is_called_whole=False,
        )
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
    """Returns the new text of a file after applying the code block `code`, and the kind of effect.

    `text` is the file's current text, and `original` is its text before any edit. `is_named` says
    that the completion names this file as the block's target, and `is_called_whole` that it calls
    the block the whole file. Raises NoFunctionError if the block is invalid or has no place in the
    file.
    """
    targets_whole_file = is_named and not function
    if targets_whole_file and _is_plainly_whole(code, text):
        return Merged(code, Effect.REPLACES)
    try:
        source = PythonSource.of(code)
        if _is_whole(source, text, targets_whole_file, is_called_whole):
            # A block is a quotation, and no edit, if it repeats the file from before an earlier
            # edit, or if it is one statement that the file has.
            repeats_original = text != original and _is_same_program(code, original)
            repeats_statement = len(source.statements) == 1 and code in text
            is_quotation = repeats_original or repeats_statement
            return Merged(code, Effect.QUOTES if is_quotation else Effect.REPLACES)
        if len(code) > MAX_CHARACTERS or _count_definitions(source.statements) > MAX_DEFINITIONS:
            limit = f"{MAX_CHARACTERS:,} characters and {MAX_DEFINITIONS} definitions"
            raise NoFunctionError(
                f"the code block is over the limit for replacing single definitions ({limit}); "
                "write the whole file instead, which has no such limit"
            )
        return _merge_part(source, text, original, function)
    except UNPARSED as error:
        raise NoFunctionError(f"{type(error).__name__}: {error}") from None


def _is_plainly_whole(code: str, text: str) -> bool:
    """Returns whether `code` is obviously the whole file, without parsing it. That is the case if
    it keeps the file's first line, its last line and nearly all other lines."""
    old_lines = text.strip().split("\n")
    new_lines = code.strip().split("\n")
    keeps_ends = old_lines[0] == new_lines[0] and old_lines[-1] == new_lines[-1]
    drops_over_a_tenth = 10 * len({*old_lines} - {*new_lines}) > len({*old_lines})
    if not keeps_ends or drops_over_a_tenth or placeholder_in(code, text):
        return False
    return code.count("...") <= text.count("...")


def _is_whole(source: PythonSource, text: str, is_named: bool, is_called_whole: bool) -> bool:
    """Returns whether a code block is meant as the whole file `text`, so that whatever it leaves
    out is deleted. The heuristics first rule out obvious parts, and then look for signs of
    completeness."""
    code = "\n".join(source.lines)
    new = source.statements
    old = module_of(text).body
    # Indentation, a `...` or a comment such as `# rest unchanged` shows that the block is a part.
    if source.indented or has_elisions(new, old) or placeholder_in(code, text):
        return False
    if any(map(_is_fragment, new)):
        return False
    if not old:
        # The file is empty or has a syntax error.
        shares_lines = not {*source.lines}.isdisjoint(filter(None, text.split("\n")))
        return (is_named or shares_lines) and (_is_at_least_half(code, text) or not new)
    has_star_import = "*" in names_bound_by(new)
    # Code that needs a name which only the old file defines is a part.
    if free_names(*new) & names_bound_by(old) and not has_star_import:
        return False
    # These are the old definitions and assignments that the block neither redefines nor renames.
    missing = left_out(new, old)
    if is_called_whole and (is_named or _redefines_any(new, old)):
        return True
    if is_named:
        return _is_named_block_whole(source, text, missing)
    return _is_unnamed_block_whole(new, text, missing)


def _is_unnamed_block_whole(new: list[ast.stmt], text: str, missing: Sequence[ast.stmt]) -> bool:
    """Returns whether a block that comes without the file's name is the whole file. `missing` has
    the file's definitions and assignments that the block lacks."""
    old = module_of(text).body
    old_non_imports = _without_imports(old)
    functions = functions_in(ast.Module(new, [])).keys()
    has_all_definitions = not missing and functions_in(module_of(text)).keys() <= functions
    # An action is a statement that defines nothing, such as a call.
    num_old_actions = sum(not bound_names(each) for each in old_non_imports)
    num_new_actions = sum(not bound_names(each) for each in new)
    return (
        has_all_definitions
        and num_new_actions >= num_old_actions
        # A single function never counts as the whole file, because it may come with an example.
        and len(names_bound_by(old_non_imports)) > 1
        and not _usage_examples(new, old)
    )


def _is_named_block_whole(source: PythonSource, text: str, missing: Sequence[ast.stmt]) -> bool:
    """Returns whether a block that comes with the file's name is the whole file. `missing` has the
    file's definitions and assignments that the block lacks."""
    code = "\n".join(source.lines)
    new = source.statements
    old = module_of(text).body
    if not new:  # An empty block empties the file, but a block of comments does not.
        return not code.strip()
    first_line = text.lstrip().partition("\n")[0]
    opens_with_comment_or_docstring = first_line.startswith(("#", '"', "'"))
    if opens_with_comment_or_docstring and first_line in source.lines[:_OPENING_LINES]:
        return True
    repeated_imports = _imported_names(new) & _imported_names(old)
    unused_imports = repeated_imports - used_names(*new)
    if 2 * len(unused_imports) > len(names_bound_by(old)):
        # Over half of the file's names are imports that the block repeats without using them. They
        # must be a package's exports, which only a whole file would list.
        return True
    old_non_imports = _without_imports(old)
    if not names_bound_by(old_non_imports):
        # The file defines nothing itself, so all its names are imported.
        return _is_at_least_half(code, text) or bool(names_bound_by(new) & names_bound_by(old))
    old_classes = {each.name: each for each in old if isinstance(each, ast.ClassDef)}
    are_classes_whole = all(
        is_whole_class(each, old_classes[each.name])
        for each in new
        if isinstance(each, ast.ClassDef) and each.name in old_classes
    )
    if names_bound_by(new) - names_bound_by(old):
        # The code defines new names, which may have replaced a missing private helper.
        private_names = {name for name in used_names(*old) if name.startswith("_")}
        missing = [each for each in missing if not bound_names(each) <= private_names]
    lacks_definition = any(isinstance(each, Definition | ast.ClassDef) for each in missing)
    repeats_file_start = bool(repeated_imports) and _redefines_any(new, old)
    has_everything = not missing and len(new) >= len(old_non_imports)
    if are_classes_whole and (has_everything or (repeats_file_start and not lacks_definition)):
        return True
    # As a last resort, the block must repeat an old statement unchanged, and omit at most half.
    return repeats_unchanged_statements(new, old)


def _is_at_least_half(code: str, text: str) -> bool:
    return 2 * len(code) >= len(text)


def _without_imports(statements: Sequence[ast.stmt]) -> list[ast.stmt]:
    return [each for each in statements if not isinstance(each, Import)]


def _redefines_any(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> bool:
    """Returns whether the block binds a name that the file defines other than by an import."""
    return bool(names_bound_by(new) & names_bound_by(_without_imports(old)))


def _merge_part(source: PythonSource, text: str, original: str, function: str | None) -> Merged:
    """Merges a code block that is only a part of the file, and rates how likely the block is to be
    meant as an edit. Raises NoFunctionError if it has no place in the file."""
    old = module_of(text).body
    examples = _usage_examples(source.statements, old)
    statements = _without_examples(examples, source.statements, old)
    has_definitions = any(isinstance(each, Definition | ast.ClassDef) for each in statements)
    if examples and not has_definitions:
        return Merged(text, Effect.QUOTES)
    if not old or any(map(_is_fragment, statements)) or (source.indented and not has_definitions):
        raise NoFunctionError(_NO_PLACE)

    def merge_into(file: str, is_literal: bool = False) -> Merge:
        """Merges the block into `file`. Decorators and class members that the block leaves out
        are kept, unless `is_literal` is true."""
        merge = Merge(file, source, function, is_literal)
        merge.merge(statements, merge.module)
        return merge

    merge = merge_into(text)
    result = merge.text()
    if _is_same_program(result, text):
        # The block adds nothing new, so its only possible change is to leave something out.
        if function:
            return Merged(result, Effect.QUOTES)
        with_omissions = merge_into(text, is_literal=True).text()
        return Merged(with_omissions, Effect.QUOTES)
    # A block that changes nothing in the original file quotes it, and must not undo an edit.
    was_edited = original not in ("", text)
    if was_edited and _is_same_program(merge_into(original).text(), original):
        return Merged(text, Effect.QUOTES)
    notes = [f"the example {ast.unparse(each)[:_MAX_QUOTED_CHARACTERS]!r}" for each in examples[:1]]
    notes += [
        f"the import of {name}, which the file defines itself"
        for name in sorted(_self_imports(source.statements, old))
    ]
    if merge.has_replaced:
        return Merged(result, Effect.REPLACES, notes)
    return _rate_addition(statements, text, result, notes)


def _rate_addition(
    statements: Sequence[ast.stmt], text: str, result: str, notes: Sequence[str]
) -> Merged:
    """Rates a block whose `statements` only add code, and so turn the file `text` into `result`.
    `notes` describe the parts of the block that were left out, such as an example. Raises
    NoFunctionError if the code has no place in the file."""
    old = module_of(text).body
    new_names = names_bound_by(statements)
    imported = _imported_names(old)
    # The block is needed if the file imports or uses a name that the block defines.
    is_mentioned = any(name in text for name in new_names)
    if is_mentioned and new_names & imported.union(*map(free_names, old)):
        return Merged(result, Effect.SUPPLIES, notes)
    old_names = names_bound_by(old)
    # Code that needs names which the file lacks is probably meant for another file.
    uses_unknown_names = free_names(*statements) - old_names and "*" not in old_names
    if uses_unknown_names and not any(map(is_method, statements)):
        raise NoFunctionError(_NO_PLACE)
    # A block with an example, or with tests for a file that has none, only demonstrates the code.
    is_test = any(name.lower().startswith("test") for name in new_names)
    has_tests = any(name.lower().startswith("test") for name in old_names)
    if notes or (is_test and not has_tests):
        return Merged(text, Effect.QUOTES)
    if any(map(is_method, statements)):
        return Merged(result, Effect.SUPPLIES)
    has_definitions = any(isinstance(each, Definition | ast.ClassDef) for each in statements)
    are_all_constants = all(name.isupper() for name in new_names - _imported_names(statements))
    if not has_definitions and not are_all_constants:
        # The block is probably a line from the body of a function.
        raise NoFunctionError(_NO_PLACE)
    return Merged(result, Effect.ADDS if new_names else Effect.MAY_REPLACE)


def _usage_examples(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> list[ast.stmt]:
    """Returns the statements after the last definition if they are a usage example, which means
    that they print, assert or call the code."""
    definitions = [each for each in new if isinstance(each, Definition | ast.ClassDef)]
    trailing = new[new.index(definitions[-1]) + 1 :] if definitions else new
    trailing = [each for each in trailing if not isinstance(each, Import) and not is_ellipsis(each)]
    if not trailing:
        return []
    # Statements that the file already has are not an example.
    present = {ast.dump(each) for each in old if not isinstance(each, Definition | ast.ClassDef)}
    trailing = [each for each in trailing if ast.dump(each) not in present]
    if any(map(is_main_guard, old)):
        trailing = [each for each in trailing if not is_main_guard(each)]
    old_names = names_bound_by(old)
    # Statements that define a name which the code needs are not part of an example.
    trailing = _not_needed_by((*definitions, *old), trailing, old_names)
    defined_names = names_bound_by(
        each for each in (*old, *new) if isinstance(each, Definition | ast.ClassDef)
    )
    has_example = any(_is_example(each, definitions, defined_names, old_names) for each in trailing)
    return trailing if has_example else []


def _not_needed_by(
    users: Sequence[ast.stmt], statements: Sequence[ast.stmt], old_names: set[str]
) -> list[ast.stmt]:
    """Returns the `statements` that define no name which `users` need, directly or indirectly. The
    file already supplies `old_names`, so those are never needed."""
    needed_names = set[str]().union(*map(free_names, users)) - old_names
    # A needed statement may in turn need the statements before it.
    for each in reversed(statements):
        if bound_names(each) & needed_names:
            needed_names |= used_names(each) - old_names
    return [each for each in statements if not bound_names(each) & needed_names]


def _is_example(
    statement: ast.stmt,
    block_definitions: Sequence[ast.stmt],
    defined_names: set[str],
    old_names: set[str],
) -> bool:
    """Returns whether a statement prints, asserts, or tries out the defined code. `defined_names`
    names the functions and classes of both the file and the block."""
    nodes = [*in_scope(statement)]
    called = used_names(*(each.func for each in nodes if isinstance(each, ast.Call)))
    if "print" in called or any(isinstance(each, ast.Assert) for each in nodes):
        return True
    if isinstance(statement, Assignment):
        sets_new_variable = any(name.islower() for name in bound_names(statement) - old_names)
        return sets_new_variable and bool(called & defined_names)
    if is_main_guard(statement):
        return True
    # If the block defines nothing itself, it may try out the file's definitions.
    demonstrated_names = names_bound_by(block_definitions) or defined_names
    return bool(called & demonstrated_names)


def _without_examples(
    examples: Sequence[ast.stmt], new: Sequence[ast.stmt], old: Sequence[ast.stmt]
) -> list[ast.stmt]:
    """Returns the `new` statements without the usage examples, the imports that only the examples
    need, and imports of names that the file defines itself."""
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
    """Returns the names that the new code imports although the file itself defines them."""
    definitions = (each for each in old if isinstance(each, Definition | ast.ClassDef | Assignment))
    return _imported_names(new) & names_bound_by(definitions)


def _imported_names(statements: Sequence[ast.stmt]) -> set[str]:
    return names_bound_by(each for each in statements if isinstance(each, Import))


def _is_fragment(statement: ast.stmt) -> bool:
    """Returns whether a statement cannot be top-level code: it must be a line from a function's
    body, or a printed value."""
    if isinstance(statement, ast.Raise):
        return True
    if isinstance(statement, ast.Expr) and not isinstance(statement.value, ast.Call | ast.Constant):
        return True
    return any(isinstance(each, ast.Return | ast.Yield | ast.Await) for each in in_scope(statement))


def _is_same_program(first: str, second: str) -> bool:
    """Returns whether two Python texts differ only in their comments and formatting."""
    return first == second or _is_same_tree(module_of(first), module_of(second))


def _is_same_tree(first: object, second: object) -> bool:
    """Returns whether two syntax trees are equal. Unlike a comparison of `ast.dump` outputs, it
    stops at the first difference."""
    if type(first) is not type(second):
        return False
    if isinstance(first, ast.AST):
        return all(
            _is_same_tree(value, getattr(second, name)) for name, value in ast.iter_fields(first)
        )
    if isinstance(first, list) and isinstance(second, list):
        return len(first) == len(second) and all(map(_is_same_tree, first, second))
    return first == second


def _count_definitions(statements: Sequence[ast.stmt]) -> int:
    """Counts the statements, with each member of a class counted separately."""
    return sum(
        _count_definitions(each.body) if isinstance(each, ast.ClassDef) else 1
        for each in statements
    )
