"""Merges the statements of a model's code into a Python file, and leaves all other lines unchanged.

Each new statement replaces its counterpart, the file's statement that defines the same
thing, or else is added. Throughout, `new` is a statement of the model's code, and `old`
is one of the file. Create a `Merge`, call `merge`, and read the result with `text`.
"""

import ast
import copy
import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import cache
from typing import TypeVar

from haloforge.verify.splicing.extent import (
    has_elisions,
    header_of,
    is_elided,
    is_whole_class,
    placeholder_in,
)
from haloforge.verify.splicing.functions import (
    Assignment,
    Definition,
    Import,
    bound_names,
    docstring_and_body,
    first_line,
    functions_in,
    in_scope,
    is_method,
    is_stub,
    module_of,
    role_of,
    used_names,
)
from haloforge.verify.splicing.source import NoFunctionError, PythonSource, last_line

Scope = ast.Module | ast.ClassDef
_T = TypeVar("_T")


class Merge:
    """Merges statements of `source` into the file `text`.

    `function` is the function that the problem asks for, and decides between definitions of the
    same name. Decorators and class members that the new code leaves out are kept, unless
    `is_literal` is true.
    """

    def __init__(
        self, text: str, source: PythonSource, function: str | None, is_literal: bool = False
    ) -> None:
        self.module = module_of(text)
        self._file = PythonSource(text.split("\n"), self.module.body)
        self._source = source
        self._is_literal = is_literal
        self._functions = functions_in(self.module)
        self._requested_function = self._functions.get(function or "")
        self._replacements: defaultdict[tuple[int, int], list[str]] = defaultdict(list)
        """Maps each (start, end) slice of the file's lines to the lines that replace it."""
        self._identity = cache(_identity)
        self._bound_names = cache(bound_names)
        self._used_names = cache(used_names)
        self.has_replaced = False
        """Whether any of the file's code was replaced, as opposed to only added to."""

    def text(self) -> str:
        """Returns the file's text with all changes. Raises NoFunctionError if two changes
        overlap."""
        lines: list[str] = []
        previous_end = 0
        for (start, end), new_lines in sorted(self._replacements.items()):
            if start < previous_end:
                raise NoFunctionError(
                    f"the completion has two versions of the definition at line {start + 1}; give "
                    "each definition only once"
                )
            lines += [*self._file.lines[previous_end:start], *new_lines]
            previous_end = end
        return "\n".join([*lines, *self._file.lines[previous_end:]])

    def merge(self, statements: Sequence[ast.stmt], scope: Scope) -> None:
        """Merges the statements into a module or class, where each one replaces its counterpart or
        is added. Raises NoFunctionError if a statement is ambiguous or cannot be placed."""
        has_docstring = ast.get_docstring(ast.Module([*statements], [])) is not None
        if has_docstring and scope.body:
            self._set_docstring(statements[0], scope)
        statements = [each for each in statements if not _is_no_op(each)]
        replaced = {}
        for new in statements:
            if old := self.counterpart(new, scope):
                self.replace(old, new)
                replaced[new] = old
        # New methods that were written without their class are added to the class that they fit.
        methods = [each for each in statements if is_method(each) and each not in replaced]
        has_loose_methods = bool(methods) and scope is self.module
        if has_loose_methods and (owner := self._class_for_methods(methods, replaced)):
            self.add(methods, owner, replaced={})
            statements = [each for each in statements if each not in methods]
        self.add(statements, scope, replaced)

    def counterpart(self, new: ast.stmt, scope: Scope) -> ast.stmt | None:
        """Returns the file's statement that `new` replaces, or None. A method is matched even if it
        was written without its class."""
        if isinstance(new, Import):
            return None
        if isinstance(new, Definition):
            return self._function_counterpart(new, scope)
        matches = [old for old in scope.body if self._identity(old) == self._identity(new)]
        matches = _prefer(matches, lambda old: ast.dump(old) == ast.dump(new))
        return matches[-1] if matches else self._counterpart_of_another_kind(new, scope)

    def _function_counterpart(self, new: Definition, scope: Scope) -> ast.stmt | None:
        """Narrows the file's functions with the name of `new` down to the one that it replaces."""
        # Each candidate has the function's `node`, and its enclosing `classes`, innermost last.
        candidates = [each for each in self._functions.values() if each.node.name == new.name]
        if scope is not self.module:
            candidates = [each for each in candidates if each.classes[-1:] == (scope,)]
        if new.decorator_list:
            candidates = [each for each in candidates if _role(each.node) == _role(new)]
        candidates = _prefer(candidates, lambda each: is_method(each.node) == is_method(new))
        if requested := self._requested_function:
            requested_node = requested.node
            candidates = _prefer(candidates, lambda each: each.node is requested_node)
        candidates = _prefer(candidates, lambda each: not is_stub(each.node))
        if len({each.classes for each in candidates}) == 1:
            # The candidates share a scope, like a getter and its setter, so compare parameters.
            arguments = ast.dump(new.args)
            candidates = _prefer(candidates, lambda each: ast.dump(each.node.args) == arguments)
        if len(candidates) > 1:
            raise NoFunctionError(
                f"the completion's `{new.name}` matches {len(candidates)} definitions in the file; "
                "the completion must put it inside its class"
            )
        return candidates[0].node if candidates else self._counterpart_of_another_kind(new, scope)

    def _counterpart_of_another_kind(self, new: ast.stmt, scope: Scope) -> ast.stmt | None:
        """Returns an old statement of a different kind that defines the same name as `new`, or
        None.

        A function, a class and a variable of the same name replace each other, unless the new
        statement wraps the old definition, as in `f = cache(f)`.
        """
        kinds = Definition | ast.ClassDef | Assignment
        names = self._bound_names(new) if isinstance(new, kinds) else set()
        if not names:
            return None
        wraps_old_definition = bool(names & _names_needed_immediately(new))
        if wraps_old_definition or (is_method(new) and scope is self.module):
            return None
        others = (
            old for old in scope.body if isinstance(old, kinds) and type(old) is not type(new)
        )
        return next((old for old in others if self._bound_names(old) == names), None)

    def replace(self, old: ast.stmt, new: ast.stmt) -> None:
        """Replaces the statement `old` with `new`. If `new` is only a part of a class, its members
        are merged into the old class. An old docstring or decorators that `new` lacks are kept."""
        self._require_separate_lines(old)
        # A function whose whole body is `...` stands for the unchanged old one. One that leaves out
        # only a part of its code cannot be merged.
        if isinstance(new, Definition) and is_elided(new, old):
            if not is_stub(new):
                raise NoFunctionError(
                    f"`{new.name}` has `...` in place of code; write the whole definition"
                )
            return
        self.has_replaced = True
        if (
            isinstance(old, ast.ClassDef)
            and isinstance(new, ast.ClassDef)
            and self._is_part(new, old)
        ):
            self._replace_header(old, new)
            self.merge(new.body, old)
        else:
            self.overwrite(old, new)

    def overwrite(self, old: ast.stmt, new: ast.stmt) -> None:
        """Replaces the statement `old` with `new`, without checking whether the body of `new`
        leaves parts out. An old docstring or decorators that `new` lacks are kept."""
        lines = self._source.moved(new, self._file.margin(old))
        if isinstance(old, Definition | ast.ClassDef) and isinstance(
            new, Definition | ast.ClassDef
        ):
            self._keep_docstring(old, new, lines)
            if not (new.decorator_list or self._is_literal):
                old_decorators = self._file.lines[first_line(old) - 1 : old.lineno - 1]
                lines = [*old_decorators, *lines]
        self._replacements[first_line(old) - 1, last_line(old)] = lines

    def add(
        self, statements: Sequence[ast.stmt], scope: Scope, replaced: dict[ast.stmt, ast.stmt]
    ) -> None:
        """Inserts the statements that did not replace an old statement.

        `replaced` maps new statements to the old statements that they replaced. An inserted
        statement goes next to its neighbours in `statements`, but before any code that uses it and
        after any definitions that it needs.
        """
        if scope is self.module:
            self._add_imports([each for each in statements if isinstance(each, Import)])
            statements = [each for each in statements if not isinstance(each, Import)]
        # For each replacement, find the statement of `scope` that is or contains the old one.
        enclosing = {
            new: next(each for each in scope.body if last_line(each) >= old.lineno)
            for new, old in replaced.items()
        }
        positions = self._positions_by_neighbours(statements, scope, enclosing)
        if not positions:
            return
        if isinstance(scope, ast.ClassDef):
            self._require_separate_lines(scope.body[0])
        self._move_above_users(positions, scope, enclosing)
        self._insert_below_definitions(positions, scope)

    def _move_above_users(
        self, positions: dict[ast.stmt, int], scope: Scope, enclosing: dict[ast.stmt, ast.stmt]
    ) -> None:
        """Changes the line index of each statement in `positions`, so that it comes before the
        first statement that uses it."""
        starts = {each: self._start_with_comments(each) for each in scope.body}
        starts |= {new: self._start_with_comments(old) for new, old in enclosing.items()}
        for new in reversed(positions):
            # Annotated fields of a class are not moved up, because their order matters.
            if isinstance(new, ast.AnnAssign) and scope is not self.module:
                continue
            names = self._bound_names(new) if not isinstance(new, ast.AugAssign) else set()
            user_starts = [at for each, at in starts.items() if names & self._used_names(each)]
            positions[new] = min([positions[new], *user_starts])
            # The statements that this one uses must in turn move above it.
            starts[new] = positions[new]

    def _insert_below_definitions(self, positions: dict[ast.stmt, int], scope: Scope) -> None:
        """Inserts each statement at its line index in `positions`, or further down if it needs a
        definition that ends there."""
        defined_at = {
            name: last_line(each) for each in scope.body for name in self._bound_names(each)
        }
        margin = self._file.margin(scope.body[0]) if scope.body else ""
        for new, position in positions.items():
            definition_ends = [defined_at.get(name, 0) for name in _names_needed_immediately(new)]
            at = max([position, *definition_ends])
            defined_at |= dict.fromkeys(self._bound_names(new), at)
            self._insert(at, new, margin)

    def _positions_by_neighbours(
        self, statements: Sequence[ast.stmt], scope: Scope, enclosing: dict[ast.stmt, ast.stmt]
    ) -> dict[ast.stmt, int]:
        """Returns a first choice of line index for each statement to insert.

        A statement follows the nearest earlier one that replaced something. Without such a
        neighbour, it goes before the first replacement in a module, or else at the end of the
        scope. A class's new field follows its last field. `enclosing` maps each replacing statement
        to the statement of `scope` that it changes.
        """
        body = [each for each in scope.body if not is_main_guard(each)]
        at = last_line(body[-1]) if body else 0
        if enclosing and scope is self.module:
            at = self._start_with_comments(next(iter(enclosing.values())))
        fields = [each for each in scope.body if isinstance(each, Assignment)]
        positions: dict[ast.stmt, int] = {}
        for new in statements:
            if new in enclosing:
                at = last_line(enclosing[new])
            elif scope is not self.module and isinstance(new, Assignment) and fields:
                positions[new] = last_line(fields[-1])
            else:
                positions[new] = at
        return positions

    def _insert(self, at: int, new: ast.stmt, margin: str) -> None:
        """Inserts a statement before the line with index `at`, with blank lines as in PEP 8."""
        lines = self._source.moved(new, margin)
        gap = [""] * (1 if margin else 2)
        follows_text = at and self._file.lines[at - 1].strip()
        if not follows_text:
            lines += gap
        elif isinstance(new, Definition | ast.ClassDef):
            lines = [*gap, *lines]
        self._replacements[at, at] += lines

    def _add_imports(self, imports: Sequence[Import]) -> None:
        """Adds the imports that the file lacks. A new import replaces an old import that binds the
        same name to something else."""
        body = self.module.body
        inside_try = [node for each in body if isinstance(each, ast.Try) for node in in_scope(each)]
        old_imports = [each for each in (*body, *inside_try) if isinstance(each, Import)]
        present = {_import_text(each, alias) for each in old_imports for alias in each.names}
        added_names: set[str] = set()
        for each in imports:
            missing = [alias for alias in each.names if _import_text(each, alias) not in present]
            if not missing:
                continue
            new = with_aliases(each, missing)
            names = {alias.asname or alias.name for alias in missing} - {"*"}
            # The import goes below any statement that binds one of its names, to override it.
            binding_ends = [last_line(old) for old in body if names & self._bound_names(old)]
            at = max(binding_ends, default=self._after_imports(is_future(new)))
            self._replacements[at, at].append(ast.unparse(new))
            added_names |= names
        self._remove_from_imports(old_imports, added_names)

    def _remove_from_imports(self, imports: Sequence[Import], names: set[str]) -> None:
        """Removes `names` from those of the file's `imports` that are at the top level and have
        their lines to themselves."""
        for old in imports:
            kept = [alias for alias in old.names if (alias.asname or alias.name) not in names]
            if kept != old.names and old in self.module.body and not self._file.shares_line(old):
                lines = [ast.unparse(with_aliases(old, kept))] if kept else []
                self._replacements[old.lineno - 1, last_line(old)] = lines
                self.has_replaced = True

    def _after_imports(self, only_future: bool) -> int:
        """Returns the index of the line after the file's docstring and leading imports."""
        body = self.module.body
        at = self._start_with_comments(body[0]) if body else 0
        for each in body:
            is_import = is_future(each) if only_future else isinstance(each, Import)
            if not (is_import or _is_no_op(each)):
                break
            at = last_line(each)
        return at

    def _start_with_comments(self, node: ast.stmt) -> int:
        """Returns the index of a statement's first line, including any comment directly above
        it."""
        lines = self._file.lines
        start = first_line(node) - 1
        at = start
        while at and lines[at - 1].startswith(f"{self._file.margin(node)}#"):
            at -= 1
        # Lines with triple quotes belong to a string.
        is_comment = not re.search("\"{3}|'{3}", "".join(lines[at:start]))
        # A comment that begins in the first two lines, such as a shebang, must stay at the top.
        is_file_header = at < 2
        return at if is_comment and not is_file_header else start

    def _class_for_methods(
        self, methods: Sequence[ast.stmt], replaced: dict[ast.stmt, ast.stmt]
    ) -> ast.ClassDef | None:
        """Returns the class for new methods that were written outside a class, or None if they
        should be added as plain functions."""
        names = {name for each in methods for name in bound_names(each)}
        functions = [each for each in self._functions.values() if each.classes]
        # Prefer the class of a replaced method, and then that of a method with the same name or of
        # the requested function.
        related = [each for each in functions if each.node in replaced.values()]
        related = related or [
            each
            for each in functions
            if each.node.name in names or each == self._requested_function
        ]
        # If the replacing code uses their bare names, they are helper functions and not methods.
        if not related and names & used_names(*replaced):
            return None
        owners = {each.classes[-1] for each in related}
        owners = owners or {each for each in self.module.body if isinstance(each, ast.ClassDef)}
        if len(owners) > 1:
            raise NoFunctionError(f"`{min(names)}` is a new method; write it inside its class")
        return owners.pop() if owners else None

    def _is_part(self, new: ast.ClassDef, old: ast.ClassDef) -> bool:
        """Returns whether the class `new` has only the changed members of `old`."""
        # A comment such as `# ... other methods` shows that members were left out.
        if placeholder_in(self._source.text(new), self._file.text(old)):
            return True
        if self._is_literal and not has_elisions(new.body, old.body):
            return False
        # A prompt that asks for one method shows only a part of its class, so the completion cannot
        # contain the whole class.
        is_shown_in_part = (
            self._requested_function is not None and old in self._requested_function.classes
        )
        return is_shown_in_part or not is_whole_class(new, old)

    def _replace_header(self, old: ast.ClassDef, new: ast.ClassDef) -> None:
        """Gives the old class the decorators and bases of the new class, where that has any."""
        header = copy.copy(new if new.bases or new.keywords else old)
        header.decorator_list = new.decorator_list or old.decorator_list
        header.body = [ast.Pass()]
        if header_of(header) != header_of(old):
            self._require_separate_lines(old.body[0])
            lines = [self._file.margin(old) + line for line in ast.unparse(header).split("\n")]
            body_start = self._start_with_comments(old.body[0])
            # The last line is the `pass` that stands in for the body.
            self._replacements[first_line(old) - 1, body_start] = lines[:-1]

    def _set_docstring(self, new: ast.stmt, scope: Scope) -> None:
        first = scope.body[0]
        self._require_separate_lines(first)
        if ast.get_docstring(scope) is None:
            self._insert(self._start_with_comments(first), new, self._file.margin(first))
        else:
            self.overwrite(first, new)

    def _keep_docstring(
        self, old: Definition | ast.ClassDef, new: Definition | ast.ClassDef, lines: list[str]
    ) -> None:
        """Inserts the old docstring into `lines`, the text of `new`, if that has none."""
        old_docstring, _ = docstring_and_body(old)
        new_docstring, _ = docstring_and_body(new)
        first_statement = new.body[0]
        if not old_docstring or new_docstring or self._source.shares_line(first_statement):
            return
        at = first_line(first_statement) - first_line(new)
        margin = lines[at].removesuffix(lines[at].lstrip())
        # The docstring goes above any comments and blank lines that begin the body.
        while lines[at - 1].lstrip()[:1] in ("", "#"):
            at -= 1
        lines[at:at] = self._file.moved(old_docstring[0], margin)

    def _require_separate_lines(self, old: ast.stmt) -> None:
        """Raises NoFunctionError if a statement shares a line, because only whole lines are
        replaced."""
        if self._file.shares_line(old):
            raise NoFunctionError(
                f"the completion's code block changes a statement that shares line {old.lineno} "
                "with other code, but a code block can replace only whole lines; the completion "
                "must use a diff or search-and-replace blocks"
            )


def with_aliases(statement: Import, aliases: list[ast.alias]) -> Import:
    """Returns a copy of an import statement that imports only these names."""
    reduced = copy.copy(statement)
    reduced.names = aliases
    return reduced


def is_future(statement: ast.stmt) -> bool:
    return getattr(statement, "module", "") == "__future__"


def is_main_guard(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If) and "__name__" in used_names(statement.test)


def _prefer(items: list[_T], is_preferred: Callable[[_T], bool]) -> list[_T]:
    """Returns the preferred items, or all items if none is preferred."""
    return [item for item in items if is_preferred(item)] or items


def _is_no_op(node: ast.stmt) -> bool:
    is_constant = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    return is_constant or isinstance(node, ast.Pass)


def _import_text(statement: Import, alias: ast.alias) -> str:
    return ast.unparse(with_aliases(statement, [alias]))


def _identity(node: ast.stmt) -> str:
    """Returns a key that identifies what a statement defines. For a statement that defines nothing,
    the key is its first line."""
    if isinstance(node, Definition | ast.ClassDef):
        return f"{type(node).__name__} {node.name}"
    if isinstance(node, Assignment):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        return " = ".join(map(ast.unparse, targets)) + " ="
    if isinstance(node, ast.Try):
        return f"try {sorted(bound_names(node)) or ast.unparse(node)}"
    return ast.unparse(node).partition("\n")[0]


def _role(node: Definition) -> list[str]:
    """Returns what distinguishes a function from other functions of the same name, such as `setter`
    or the type that it is registered for."""
    role = role_of(node)
    if role & {"overload", "register"}:
        types = filter(None, (each.annotation for each in node.args.args))
        return [*map(ast.unparse, (*node.decorator_list, *types))]
    return sorted(role)


def _names_needed_immediately(node: ast.stmt) -> set[str]:
    """Returns the names that must already be defined when a statement is executed. Names in a
    function's body are excluded, because the body runs later."""
    if isinstance(node, Definition):
        return used_names(node.args, *node.decorator_list, *filter(None, [node.returns]))
    if isinstance(node, ast.ClassDef):
        header = used_names(*node.decorator_list, *node.bases, *node.keywords)
        return header.union(*map(_names_needed_immediately, node.body))
    if isinstance(node, Assignment) and node.value:
        return used_names(node.value) | (used_names(node) - bound_names(node))
    return used_names(node)
