"""Adds to a prompt the names that its tests call, if it lacks them. Without these names, no
completion could pass the tests.

For example, a prompt may say "reverse a list" while its hidden tests call `rev_list`. The entry
function `with_names_shown` then appends a few of the tests' asserts, or a sentence that says what
to define. It does not ask for a name that the problem's `prelude` provides, or for a type such as
`List`, which the tests get by an import instead.
"""

import ast
import re
import typing
from functools import lru_cache
from importlib import import_module
from typing import Any

from haloforge.languages.python_parser import describe_parse_error, parse_module
from haloforge.schema import UNPARSED
from haloforge.tasks.attachments import has_foreign_tests
from haloforge.tasks.name_usage import Usage, passes_only_none
from haloforge.verify.extraction.extract import names_called
from haloforge.verify.extraction.statements import names_of
from haloforge.verify.kinds import judge_named

_KIND_WORDS = "class|function|method"
_USED_AS_IDENTIFIER = (
    r"\b{name}[(\[]"  # add( or add[
    rf"|\b(?:def|fn|{_KIND_WORDS}|named|called)\s+[`'\"]?{{name}}\b"  # def add, or named `add`
    rf"|\b{{name}}[`'\"]?\s+(?:{_KIND_WORDS})\b"  # the `add` function
)
"""A pattern for a name that is used as an identifier. `{name}` is replaced by the name."""
TESTED_NAMES_START = re.compile(r"\n\nYour code (?:should pass these tests:\n\n|must define )")
"""Matches the beginning of the text that `with_names_shown` adds to a prompt."""
_STAR_MODULES = {
    *("bisect", "collections", "copy", "datetime", "functools", "heapq", "itertools", "math"),
    *("operator", "random", "re", "statistics", "string", "typing"),
}
"""The modules from which the preludes of data sets import all names. Importing them is harmless."""
_CODE_SPAN = re.compile(r"`([^`\n]+)`")
"""Matches inline code in backticks."""
_PLAIN_WORD = re.compile("[A-Z]?[a-z]+")
"""Matches a name that could be an English word, such as `add`."""


def hidden_names(prompt: str, names: list[str]) -> list[str]:
    """Returns the `names` that `prompt` does not show. A name that could be an English word counts
    as shown only if it appears as an identifier, as in `add(`, "function add" or a line of
    Python."""
    return [name for name in names if not _shows(prompt, name)]


def _shows(prompt: str, name: str) -> bool:
    """Returns whether `prompt` mentions `name` in a way that a reader would take as an
    identifier."""
    if not re.search(rf"\b{re.escape(name)}\b", prompt):
        return False
    could_be_english = _PLAIN_WORD.fullmatch(name)
    if not could_be_english:
        return True
    if re.search(_USED_AS_IDENTIFIER.replace("{name}", name), prompt):
        return True
    if any(re.search(rf"\b{name}\b", span) for span in _CODE_SPAN.findall(prompt)):
        return True
    paragraphs_and_lines = (*prompt.split("\n\n"), *prompt.splitlines())
    return any(name in _names_in(text) for text in paragraphs_and_lines)


def _names_in(code: str) -> set[str]:
    """Returns the identifiers in Python code. The set is empty for English that happens to parse as
    Python, such as `Topic: reverse`."""
    try:
        nodes = [*ast.walk(parse_module(code.strip().removeprefix(">>> ")))]
    except UNPARSED:
        return set()
    if not any(isinstance(node, _CODE_NODES) for node in nodes):
        return set()
    imported = {each.name for node in nodes if isinstance(node, _IMPORTS) for each in node.names}
    return imported | {node.id for node in nodes if isinstance(node, ast.Name)}


_IMPORTS = (ast.Import, ast.ImportFrom)
_CODE_NODES = (ast.Call, ast.Assert, ast.Assign, *_IMPORTS)
"""The kinds of AST node that show that a text is real code, and not English that parses."""


def asserts_of(test_code: str) -> list[str]:
    """Returns the assert statements at the top level of a test file and of its functions. Raises
    ValueError if the file does not parse."""
    try:
        tree = parse_module(test_code)
    except UNPARSED as error:
        reason = describe_parse_error(error)
        raise ValueError(f"its tests do not parse as Python: {reason}") from None
    functions = [node.body for node in tree.body if isinstance(node, ast.FunctionDef)]
    bodies = [tree.body, *functions]
    asserts = [node for body in bodies for node in body if isinstance(node, ast.Assert)]
    return [ast.get_source_segment(test_code, node) or ast.unparse(node) for node in asserts]


def shown_asserts(asserts: list[str], names: list[str]) -> list[str]:
    """Returns the asserts to show in a prompt: the first one, and as many more as it takes to
    mention all `names`. At least one assert always stays hidden, because otherwise a program that
    hard-codes the shown results would pass."""
    count = 1
    while count < len(asserts) and hidden_names("\n".join(asserts[:count]), names):
        count += 1
    while count and set(asserts[:count]) == set(asserts):
        count -= 1
    return asserts[:count]


def with_names_shown(fields: dict[str, Any]) -> dict[str, Any]:
    """Returns a problem's fields, with the names that its Python tests call added to the prompt (or
    to the last turn) if they are missing there. Raises ValueError if the tests do not parse."""
    test_code = fields.get("test_code")
    entry_point = fields.get("entry_point")
    prompt = fields.get("prompt")
    judge = fields.get("judge") or ("program" if has_foreign_tests(fields) else "function")
    if not isinstance(test_code, str) or not isinstance(entry_point, str | None):
        return fields
    # A problem's judge is its way of testing. Only Python test code is searched for names.
    if not judge_named(judge).has_python_tests:
        return fields
    # An entry point is a function's name, or has the form `Solution().twoSum`.
    class_name, _, method = (entry_point or "").partition("().")
    names = names_to_define(test_code, entry_point, judge, fields.get("prelude"))
    if method:
        names.append(method)
    turns: Any = [{"content": prompt}] if isinstance(prompt, str) else fields.get("messages")
    try:
        text = "\n".join(turn["content"] for turn in turns)
        last = turns[-1]
    except (LookupError, TypeError):
        # The problem's messages are malformed, which the caller reports.
        return fields
    hidden = hidden_names(text, names)
    types = _unimported_types(test_code, [name for name in hidden if name != class_name])
    if types:
        fields = {**fields, "test_code": _with_types_imported(test_code, types)}
        hidden = [name for name in hidden if name not in types]
    if not hidden:
        return fields
    question = last["content"].rstrip()
    question += f"\n\n{_text_showing(test_code, hidden, class_name, method)}"
    if isinstance(prompt, str):
        return {**fields, "prompt": question}
    return {**fields, "messages": [*turns[:-1], {**last, "content": question}]}


def names_to_define(
    test_code: str, entry_point: str | None, judge: str, prelude: str | None
) -> list[str]:
    """Returns the names that the tests take from a solution, except those that the `prelude`, the
    code before every solution, provides. Raises ValueError if the tests do not parse."""
    names = names_called(test_code, entry_point, judge)
    if not isinstance(prelude, str):
        return [*names]
    entry_name = (entry_point or "").partition("().")[0]
    defined = names_of(prelude, "python") - {entry_name}
    names = [name for name in names if name not in defined]
    # The function under test may be named like something that the prelude imports, such as `gcd`.
    # It is recognized by an assert that checks its result, or by being the only candidate.
    imported = _imported_by(prelude) - {entry_name}
    usage = Usage(test_code)
    wanted = [name for name in names if name not in imported or usage.is_checked(name)]
    return wanted or [name for name in names if not usage.is_only_a_type(name)]


@lru_cache(maxsize=16)
def _imported_by(prelude: str) -> frozenset[str]:
    """Returns the names that a prelude imports. For `from module import *`, the names are known
    only for a few modules of the standard library."""
    try:
        statements = parse_module(prelude).body
    except UNPARSED:
        return frozenset()
    names: set[str] = set()
    for statement in (each for each in statements if isinstance(each, _IMPORTS)):
        names |= {alias.asname or alias.name for alias in statement.names}
        module_name = getattr(statement, "module", None)
        if statement.names[0].name == "*" and module_name in _STAR_MODULES:
            module = import_module(module_name)
            names |= {*getattr(module, "__all__", dir(module))}
    return frozenset(names)


def _unimported_types(test_code: str, names: list[str]) -> list[str]:
    """Returns those of `names` that are types of the module `typing`, such as `List`, which the
    tests use without importing them."""
    candidates = [name for name in names if name in typing.__all__ and name[0].isupper()]
    if not candidates:
        return []
    usage = Usage(test_code)
    undefined = names_called(test_code, None)
    return [name for name in candidates if name in undefined and usage.is_only_a_type(name)]


def _with_types_imported(test_code: str, types: list[str]) -> str:
    """Adds an import of `types` to tests, after any `from __future__` import, which must be
    first."""
    statements = parse_module(test_code).body
    futures = [each for each in statements if getattr(each, "module", None) == "__future__"]
    lines = test_code.split("\n")
    position = (futures[-1].end_lineno or 0) if futures else 0
    lines.insert(position, f"from typing import {', '.join(types)}")
    return "\n".join(lines)


def _text_showing(test_code: str, names: list[str], class_name: str, method: str) -> str:
    """Returns a text that mentions all `names`: either tests that call them, or a list of what to
    define. If `method` is not empty, it is a method of `class_name`."""
    asserts = asserts_of(test_code)
    # An assert such as `depth(None) == 0` does not show what the arguments are, so it is last.
    asserts.sort(key=passes_only_none)
    tests = "\n".join(shown_asserts(asserts, names))
    if tests and not hidden_names(tests, names):
        return f"Your code should pass these tests:\n\n{tests}"
    usage = Usage(test_code)
    descriptions = {name: usage.describe(name) for name in names}
    if method:
        descriptions[class_name] = f"class `{class_name}` with the method `{method}`"
    # The method is listed as part of its class, and each name is listed once.
    to_define = dict.fromkeys(class_name if name == method else name for name in names)
    return f"Your code must define {', '.join(descriptions[name] for name in to_define)}."
