"""Extracts hints from a Python function, which are details that a model could not guess, and finds
examples of the function's use.

The tests may depend on details of that body, such as the text of an error message, so
the prompt may have to state them.
"""

import ast
import inspect
import re
import tokenize
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import PurePosixPath
from textwrap import dedent

from haloforge.data.mine.findings import Hint
from haloforge.verify.splicing.functions import Definition, decoded, docstring_and_body

# These constants and keyword arguments are so common that a model needs no hint about them.
_GUESSABLE_CONSTANTS = (None, ..., 0, 1, 2, "", " ", b"")
_GUESSABLE_KEYWORDS = {
    "key",
    "reverse",
    "default",
    "start",
    "strict",
    "maxlen",
    "stacklevel",
    "exist_ok",
}
_LOGGING_METHOD = re.compile(r"warn|warning|debug|info|error|exception|critical")
# Matches one doctest that has output.
_DOCTEST_EXAMPLE = re.compile(
    r"(?m)^ *>>> .*\n"  # The `>>>` line.
    r"(?: *\.\.\. .*\n)*"  # Any `...` lines that continue it.
    r"""(?: *(?!>>>|\"\"\"|''')\S.*\n)+"""  # Its output, up to the next example or closing quotes.
)


def hints_of(function: Definition) -> list[Hint]:
    """Returns the distinct hints in a function's body: its unusual literals and keyword arguments,
    its messages, exceptions and warnings, and the attributes that it sets."""
    hints: list[Hint] = []
    known_keywords = _GUESSABLE_KEYWORDS | {
        each.arg for each in ast.walk(function.args) if isinstance(each, ast.arg)
    }
    _, body = docstring_and_body(function)
    # Each node is paired with the kind of hint that its strings give. The kind is "message" inside
    # a `raise` or a logging call, and otherwise "literal".
    pending: list[tuple[ast.AST, str]] = [(statement, "literal") for statement in body]
    while pending:
        node, string_kind = pending.pop(0)
        children = [*ast.iter_child_nodes(node)]
        # A constant that is a statement by itself, such as a nested docstring, has no effect.
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
            continue
        if isinstance(node, ast.Constant) and node.value not in _GUESSABLE_CONSTANTS:
            hints.append(
                Hint(string_kind if isinstance(node.value, str) else "literal", repr(node.value))
            )
        elif isinstance(node, ast.JoinedStr):
            template = "".join(_template(node))
            if template.replace("{}", ""):  # An f-string with only placeholders gives no hint.
                hints.append(Hint(string_kind, repr(template)))
            children = [each.value for each in children if isinstance(each, ast.FormattedValue)]
        elif isinstance(node, ast.Raise) and node.exc:
            raised = node.exc.func if isinstance(node.exc, ast.Call) else node.exc
            name = ast.unparse(raised)
            string_kind = "message"
            if not name.islower():  # A name in lower case is a variable, not an exception class.
                hints.append(Hint("exception", name))
        elif _is_logging_call(node):
            string_kind = "message"
        elif isinstance(node, ast.Name) and node.id.endswith("Warning"):
            hints.append(Hint("warning", node.id))
        elif isinstance(node, ast.keyword) and node.arg and node.arg not in known_keywords:
            hints.append(Hint("keyword", node.arg))
        elif isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store):
            hints.append(Hint("attribute", ast.unparse(node)))
        # The children go to the front, so that the hints are found in the order of the code.
        pending = [(child, string_kind) for child in children] + pending
    return [*dict.fromkeys(hints)]


def _is_logging_call(node: ast.AST) -> bool:
    method_name = getattr(node.func, "attr", "") if isinstance(node, ast.Call) else ""
    return bool(_LOGGING_METHOD.fullmatch(method_name))


def _template(text: ast.JoinedStr) -> Iterator[str]:
    """Yields the parts of an f-string without its expressions, which would reveal part of the
    solution."""
    for part in text.values:
        if isinstance(part, ast.FormattedValue):
            form = part.format_spec
            conversion = f"!{chr(part.conversion)}" if part.conversion > 0 else ""
            style = f":{''.join(_template(form))}" if isinstance(form, ast.JoinedStr) else ""
            yield f"{{{conversion}{style}}}"
        elif isinstance(part, ast.Constant):
            yield str(part.value)


def is_doctest(test: str) -> bool:
    """Returns whether a test is a doctest. pytest names those after their module, as in
    `pkg/text.py::pkg.text.wrap`."""
    path, _, name = test.partition("::")
    module = PurePosixPath(path.removesuffix("/__init__.py")).stem
    return module in name.split(".") and not name.startswith("test")


def source_of(test: str, files: Mapping[str, bytes]) -> str:
    """Returns the source code of a test function, or an empty string if it cannot be extracted from
    its file."""
    path, *names = test.split("::")
    text = decoded(files.get(path, b""))
    # The text is narrowed to the block of each name in turn, such as a class and then its method.
    for name in names:
        header = re.search(rf"(?m)^[ \t]*(?:class|(?:async )?def) {re.escape(name)}\b", text)
        lines = text[header.start() :].splitlines(keepends=True) if header else []
        text = ""
        with suppress(tokenize.TokenError, SyntaxError):
            text = "".join(inspect.getblock(lines))
    return dedent(text)


def without_last_example(head: str) -> str:
    """Returns a function's signature and docstring without the last doctest that shows a result.

    If doctests are the only tests, this keeps a model from passing them by copying their results.
    """
    # Closing quotes that share a line with an example are moved down, so that they are not removed.
    if ">>>" in head:
        head = re.sub(r"""(?<=\S)(\"\"\"|''')\Z""", r"\n    \1", head)
    examples = [*_DOCTEST_EXAMPLE.finditer(head)]
    if not examples:
        return head
    start, end = examples[-1].span()
    return head[:start] + head[end:]
