"""Holds Python code with its parsed statements, and re-indents a statement's lines."""

import ast
import re
from contextlib import suppress
from dataclasses import dataclass, field

from haloforge.verify.splicing.functions import docstrings, first_line, parsed

# Code is merged into a file outside the sandbox, so its size is limited.
MAX_CHARACTERS = 200_000
MAX_DEFINITIONS = 500
_LEADING_IMPORTS = re.compile(r"(?:(?:(?:import|from) .*|#.*|[ \t]*)\n)*")
"""Matches the unindented imports, the comments and the blank lines at the start of the code."""


class NoFunctionError(Exception):
    """The completion's code is not a valid function or function body, or has no place in the
    file."""


@dataclass(frozen=True)
class PythonSource:
    """The lines of some Python code, together with its parsed statements."""

    lines: list[str]
    statements: list[ast.stmt]
    indented: list[ast.stmt] = field(default_factory=list)
    """The `statements` that the completion wrote with indentation, such as a method without its
    class."""

    @classmethod
    def of(cls, code: str) -> "PythonSource":
        """Parses a completion's code, which may be indented. Raises a parser's error, such as
        SyntaxError, if the code is invalid."""
        code = code.replace("\r\n", "\n").replace("\r", "\n") + "\n"
        try:
            return cls(code.split("\n"), parsed(code).body)
        except IndentationError as error:
            original_error = error
        rest = _LEADING_IMPORTS.sub("", code, count=1)
        imports = code.removesuffix(rest)
        # A tool that strips a completion removes the indentation of only its first line, so try to
        # restore each common indentation.
        for margin in ("", "    ", "        ", "  ", "\t", "\t\t"):
            with suppress(SyntaxError):
                # Indented code parses as the body of an `if`, which is then replaced by its body.
                text = f"{imports}if 1:\n{margin}{rest}"
                statements = parsed(text).body
                # The `if` is the first statement after the imports.
                wrapper_index = len(parsed(imports).body)
                indented = vars(statements[wrapper_index])["body"]
                statements[wrapper_index : wrapper_index + 1] = indented
                return cls(text.split("\n"), statements, indented)
        raise original_error

    def margin(self, node: ast.stmt) -> str:
        """Returns the indentation of a statement's first line."""
        line = self.lines[node.lineno - 1]
        return line[: len(line) - len(line.lstrip())]

    def shares_line(self, node: ast.stmt) -> bool:
        """Returns whether a statement shares its first or last line with other code."""
        # The line is encoded because `ast` counts columns in UTF-8 bytes.
        after = self.lines[last_line(node) - 1].encode()[node.end_col_offset :].strip(b" \t;")
        has_code_before = node.col_offset > len(self.margin(node))
        has_code_after = after[:1] not in (b"", b"#")
        return has_code_before or has_code_after

    def text(self, node: ast.stmt) -> str:
        """Returns the text of a statement, including the indented comments that follow it."""
        end = last_line(node)
        inner_comment_or_blank = re.compile(rf"{self.margin(node)}\s+#|\s*\Z")
        while end < len(self.lines) and inner_comment_or_blank.match(self.lines[end]):
            end += 1
        return "\n".join(self.lines[first_line(node) - 1 : end])

    def moved(self, node: ast.stmt, margin: str) -> list[str]:
        """Returns a statement's lines, re-indented to `margin`. Lines inside multi-line strings
        other than docstrings are left unchanged."""
        if self.shares_line(node):
            return [margin + ast.unparse(node)]
        old_margin = self.margin(node)
        strings = {
            each for each in ast.walk(node) if isinstance(each, ast.Constant | ast.JoinedStr)
        }
        strings -= {each for _, each in docstrings(node)}
        # A string's `lineno` counts from 1, so it equals the index of the string's second line.
        inside_strings = {
            index for string in strings for index in range(string.lineno, string.end_lineno or 0)
        }
        start = first_line(node) - 1
        moved_lines = []
        for index, line in enumerate(self.lines[start : last_line(node)], start):
            is_movable = index not in inside_strings and line and line.startswith(old_margin)
            moved_lines.append(margin + line[len(old_margin) :] if is_movable else line)
        return moved_lines


def last_line(node: ast.stmt) -> int:
    return node.end_lineno or node.lineno
