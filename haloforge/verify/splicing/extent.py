"""Decides whether a completion's code is a whole file or class, or only some of its definitions.

Throughout this module, `new` is the model's code and `old` is the existing code.

Code that also repeats unchanged definitions is meant to be complete, so anything that
it leaves out is removed.
"""

import ast
import re
from collections.abc import Sequence

from haloforge.verify.splicing.functions import (
    Definition,
    Import,
    bound_names,
    docstring_and_body,
    free_names,
    names_bound_by,
)

_COMMENT = re.compile(r"(?:#|//(?![/!])|/\*)\s*(.{0,100})\Z")
"""Matches a short line with a `#`, `//` or `/*` comment, and captures its text."""
_OMISSION = re.compile(
    # "..."
    r"(?i)\W*(?:\.\.\.|…)\W*\Z"
    # "rest of the file" or "keep existing methods here"
    r"|\W*(?:keep |the |all )*"
    r"(?:rest of (?:the )?|existing |other |remaining |previous |unchanged )+"
    r"(?:code|file|class|module|methods|functions|imports|fields|implementation)"
    r"(?:\W*\Z| (?:here|remains?|stays?|omitted|as before|(?:is |are )?unchanged))"
    # "unchanged" or "same as before"
    r"|\W*(?:unchanged|(?:same )?as before)\W*\Z"
    # "... any words ..." or "... (any words)"
    r"|\.\.\..*(?:\.\.\.|\)|unchanged)\W*\Z"
)
"""Matches the text of a comment that stands for omitted code."""


def placeholder_in(code: str, old: str) -> str:
    """Returns a new comment in `code` that stands for omitted code, such as `# ... other methods`,
    or "" if there is none."""
    lines = [*map(str.strip, code.split("\n"))]
    old_lines = {*map(str.strip, old.split("\n"))}
    placeholder = _first_omission_comment([line for line in lines if line not in old_lines])
    # If the new code has at least 90% of the old lines, no comment in it stands for omitted code.
    missing_lines = old_lines.difference(lines)
    drops_over_a_tenth = 10 * len(missing_lines) > len(old_lines)
    return placeholder if drops_over_a_tenth else ""


def _first_omission_comment(lines: Sequence[str]) -> str:
    """Returns the first line that is a comment which stands for omitted code, or ""."""
    for line in lines:
        comment = _COMMENT.match(line)
        if comment and _OMISSION.match(comment[1]):
            return comment[0]
    return ""


def is_ellipsis(node: ast.stmt) -> bool:
    """Returns whether the statement is a bare `...`."""
    return isinstance(node, ast.Expr) and getattr(node.value, "value", None) is ...


def is_elided(new: ast.stmt, old: ast.stmt) -> bool:
    """Returns whether the new definition has `...` in place of code that the old definition has."""
    if not isinstance(new, Definition | ast.ClassDef) or not any(map(is_ellipsis, new.body)):
        return False
    return not any(map(is_ellipsis, getattr(old, "body", ())))


def has_elisions(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> bool:
    """Returns whether the new code uses `...` in place of old statements, at the top level or
    inside a definition."""
    before = {each.name: each for each in old if isinstance(each, Definition | ast.ClassDef)}
    after = {each.name: each for each in new if isinstance(each, Definition | ast.ClassDef)}
    if any(map(is_ellipsis, new)) and not any(map(is_ellipsis, old)):
        return True
    return any(has_elisions(after[name].body, before[name].body) for name in after.keys() & before)


def left_out(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> list[ast.stmt]:
    """Returns the old definitions and assignments that the new statements neither redefine nor
    rename."""
    new_names = names_bound_by(new)
    old_names = names_bound_by(old)
    # An old definition counts as renamed if its body reappears under a new name.
    bodies_with_new_names = {_body_dump(each) for each in new if bound_names(each) - old_names}
    missing = []
    for each in old:
        if isinstance(each, Import) or bound_names(each) <= new_names:
            continue
        is_definition = isinstance(each, Definition | ast.ClassDef)
        is_renamed = is_definition and _body_dump(each) in bodies_with_new_names
        if not is_renamed:
            missing.append(each)
    return missing


def repeats_unchanged_statements(new: Sequence[ast.stmt], old: Sequence[ast.stmt]) -> bool:
    """Returns whether the new statements repeat at least one old statement unchanged, and leave out
    at most half of the old statements."""
    non_imports = [each for each in old if not isinstance(each, Import)]
    if 2 * len(left_out(new, old)) > len(non_imports):
        return False
    return not {*map(ast.dump, non_imports)}.isdisjoint(map(ast.dump, new))


def is_whole_class(new: ast.ClassDef, old: ast.ClassDef) -> bool:
    """Returns whether `new` is meant to replace the whole class `old`, as opposed to only the
    members that it has."""
    _, members = docstring_and_body(new)
    _, old_members = docstring_and_body(old)
    if has_elisions(members, old_members):
        return False
    missing = left_out(members, old_members)
    attributes = {each.attr for each in ast.walk(new) if isinstance(each, ast.Attribute)}
    # If the new class still uses an old member that it leaves out, it cannot be the whole class.
    if names_bound_by(missing) & (attributes | free_names(new)):
        return False
    if not missing:
        # Compare the numbers of members too, because a property's getter and setter share a name.
        return len(members) >= len(old_members) or repeats_unchanged_statements(
            members, old_members
        )
    # A class with other bases or decorators and none of the old members is a complete rewrite.
    has_other_header = header_of(new) not in ([], header_of(old))
    if has_other_header and names_bound_by(members).isdisjoint(names_bound_by(old_members)):
        return True
    # A class without members, such as one with only `pass`, is meant to empty the old class.
    return not names_bound_by(members) or repeats_unchanged_statements(members, old_members)


def header_of(node: ast.ClassDef) -> list[str]:
    """Returns the source text of a class's decorators, bases and keywords."""
    return [*map(ast.unparse, (*node.decorator_list, *node.bases, *node.keywords))]


def _body_dump(node: ast.stmt) -> str:
    """Returns a key that is equal for definitions with the same body, which detects a rename."""
    return "".join(map(ast.dump, getattr(node, "body", ())))
