"""Python code together with its statements, whose lines can be moved to another indentation."""

import ast
import re
from contextlib import suppress
from dataclasses import dataclass, field

from haloforge.verify.splicing.functions import docstrings, first_line, parsed

MAX_CHARACTERS = 200_000
MAX_DEFINITIONS = 500
"""The limits of code that is merged into a file, which happens outside the sandbox."""
_IMPORTS = re.compile(r"(?:(?:(?:import|from) .*|#.*|[ \t]*)\n)*")


class NoFunctionError(Exception):
    """The completion's code is no valid function or body, or has no place in the file."""


@dataclass(frozen=True)
class PythonSource:
    """`indented` are those of the `statements` that a completion wrote with an indentation."""

    lines: list[str]
    statements: list[ast.stmt]
    indented: list[ast.stmt] = field(default_factory=list)

    @classmethod
    def of(cls, code: str) -> "PythonSource":
        """Parses a completion's code. Raises one of UNPARSED."""
        code = code.replace("\r\n", "\n").replace("\r", "\n") + "\n"
        try:
            return cls(code.split("\n"), parsed(code).body)
        except IndentationError as error:
            first = error
        rest = _IMPORTS.sub("", code, count=1)
        before = code.removesuffix(rest)
        # Tools that strip a completion take the indentation of its first line only.
        for margin in ("", "    ", "        ", "  ", "\t", "\t\t"):
            with suppress(SyntaxError):
                text = f"{before}if 1:\n{margin}{rest}"
                statements = parsed(text).body
                at = len(parsed(before).body)
                indented = vars(statements[at])["body"]
                statements[at : at + 1] = indented
                return cls(text.split("\n"), statements, indented)
        raise first

    def margin(self, node: ast.stmt) -> str:
        line = self.lines[node.lineno - 1]
        return line[: len(line) - len(line.lstrip())]

    def shares_line(self, node: ast.stmt) -> bool:
        """Whether other code precedes a statement in its first line, or follows it in its last."""
        after = self.lines[last_line(node) - 1].encode()[node.end_col_offset :].strip(b" \t;")
        return node.col_offset > len(self.margin(node)) or after[:1] not in (b"", b"#")

    def text(self, node: ast.stmt) -> str:
        """The lines of a statement, with the indented comments that follow it."""
        end = last_line(node)
        deeper = re.compile(rf"{self.margin(node)}\s+#|\s*\Z")
        while end < len(self.lines) and deeper.match(self.lines[end]):
            end += 1
        return "\n".join(self.lines[first_line(node) - 1 : end])

    def moved(self, node: ast.stmt, margin: str) -> list[str]:
        """The lines of a statement at another indentation. The lines of strings stay."""
        if self.shares_line(node):
            return [margin + ast.unparse(node)]
        own = self.margin(node)
        strings = {
            each for each in ast.walk(node) if isinstance(each, ast.Constant | ast.JoinedStr)
        }
        strings -= {each for _, each in docstrings(node)}
        inside = {at for each in strings for at in range(each.lineno, each.end_lineno or 0)}
        start = first_line(node) - 1
        return [
            margin + line[len(own) :]
            if at not in inside and line and line.startswith(own)
            else line
            for at, line in enumerate(self.lines[start : last_line(node)], start)
        ]


def last_line(node: ast.stmt) -> int:
    return node.end_lineno or node.lineno
