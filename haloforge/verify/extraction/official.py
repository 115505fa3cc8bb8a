"""Extracts code as EvalPlus and LiveCodeBench do, so that scores are comparable with theirs.

EvalPlus takes the longest run of lines that parses, and keeps only its imports, the entry point and
the definitions that the entry point uses. LiveCodeBench takes the text between the last two lines
that contain a fence.
"""

import ast
import re
from collections.abc import Iterator, Sequence

from haloforge.languages.python_parser import parse_module
from haloforge.schema import UNPARSED

FENCE = "```"
# Matches a terminal's escape sequence, such as a colour code.
ANSI = re.compile(
    r"\x1B"  # The escape character.
    r"(?:[@-Z\\-_]"  # Either a command of one character,
    r"|\[[0-?]*[ -/]*[@-~])"  # or `[`, parameters and a final character, as in `[31m`.
)
# At most this many characters are parsed for one completion, which takes two seconds at worst.
MOST_PARSED = 1 << 20


HARNESSES = ("evalplus", "livecodebench")


def extracted_by(harness: str, text: str, entry_point: str | None) -> str:
    """Returns the code in `text` as `harness` extracts it. `harness` is one of HARNESSES."""
    return last_fenced(text) if harness == "livecodebench" else sanitized(text, entry_point or "")


def last_fenced(text: str) -> str:
    """Returns the text between the last two lines that contain a fence, or an empty string."""
    lines = text.split("\n")
    fences = [number for number, line in enumerate(lines) if FENCE in line]
    return "\n".join(lines[fences[-2] + 1 : fences[-1]]) if len(fences) > 1 else ""


def sanitized(text: str, entry_point: str) -> str:
    """Extracts code as EvalPlus does. From the longest part of `text` that parses, it keeps the
    imports, `entry_point` and the definitions that `entry_point` uses."""
    text = text.replace("\t", "    ")
    part = longest_parsed(text)
    return "\n".join(_needed_statements(part.strip(), entry_point)).strip() or part


def longest_parsed(text: str) -> str:
    """Returns the run of two or more lines that parses and has the most non-blank lines. If no such
    run parses, it returns the first line."""
    lines = ANSI.sub("", text).split("\n")
    non_blank = [number for number, line in enumerate(lines) if line.strip()]
    best_length = 0
    best_part = lines[0]
    characters_left = MOST_PARSED
    # A run is `non_blank[start:end]`, so `start`, `end` and lengths count only non-blank lines.
    # For each start, try the longest run first and shorten it until it parses.
    for start in range(len(non_blank)):
        # A run includes the blank lines before it.
        first_line = non_blank[start - 1] + 1 if start else 0
        end = len(non_blank)
        while end - start > best_length and characters_left > 0:
            part = _run_text(lines, first_line, last_line=non_blank[end - 1])
            if part is None:
                break
            characters_left -= len(part)
            error_line = _syntax_error_line(part)
            if error_line is None:
                best_length = end - start
                best_part = part
                break
            # Any part that includes the line with the syntax error fails too, so skip those parts.
            num_before_error = sum(number < first_line + error_line for number in non_blank)
            end = min(end - 1, num_before_error)
    return best_part


def _run_text(lines: list[str], first_line: int, last_line: int) -> str | None:
    """Returns the text from `first_line` to `last_line`, inclusive. A run needs two lines, so a
    single line is returned with the blank line after it. Without such a line, it returns None."""
    if last_line == first_line:
        last_line += 1
        if last_line == len(lines) or lines[last_line].strip():
            return None
    return "\n".join(lines[first_line : last_line + 1])


def _syntax_error_line(code: str) -> int | None:
    """Returns the index of the line with a syntax error, or None if the code parses."""
    try:
        parse_module(code)
    except SyntaxError as error:
        return (error.lineno or 1) - 1
    except UNPARSED:
        return 0
    return None


def _needed_statements(code: str, entry_point: str) -> Iterator[str]:
    """Yields the source of the imports, then of `entry_point` and the definitions that it uses.

    Definitions keep their order, and only the first definition of a name counts. As in EvalPlus,
    decorated definitions and functions without a `return` are ignored.
    """
    try:
        body = parse_module(code).body
    except UNPARSED:
        return
    source = code.encode().split(b"\n")
    for node in body:
        future = isinstance(node, ast.ImportFrom) and node.module == "__future__"
        if isinstance(node, ast.Import | ast.ImportFrom) and not future:
            yield _source_of(source, node)
    defined: dict[str, ast.stmt] = {}
    for node in body:
        if name := _defined_name(node):
            defined.setdefault(name, node)
    pending = [entry_point]
    used = {entry_point}
    while pending:
        if definition := defined.get(pending.pop()):
            new_names = set(_names(definition)) - used
            used |= new_names
            pending += new_names
    for name, node in defined.items():
        if name in used:
            yield _source_of(source, node)


def _defined_name(node: ast.stmt) -> str | None:
    """Returns the name that a statement defines by the rules of EvalPlus, or None."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
        returns = any(isinstance(inner, ast.Return) for inner in ast.walk(node))
        return node.name if returns and not node.decorator_list else None
    if isinstance(node, ast.ClassDef):
        return None if node.decorator_list else node.name
    if isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        return targets[0].id if isinstance(targets[0], ast.Name) else None
    return None


def _names(node: ast.AST) -> Iterator[str]:
    """Yields all names in `node`, including variables, attributes, parameters and modules."""
    for inner in ast.walk(node):
        if isinstance(inner, ast.Constant):
            continue
        # In any other node, a field that holds a string or a list of strings holds names.
        for value in vars(inner).values():
            items = value if isinstance(value, list) else [value]
            for item in items:
                if isinstance(item, str):
                    yield from item.split(".")


def _source_of(source: Sequence[bytes], node: ast.stmt) -> str:
    """Returns the source of a statement, without other statements on the same lines."""
    assert node.end_lineno and node.end_col_offset is not None
    lines = list(source[node.lineno - 1 : node.end_lineno])
    lines[-1] = lines[-1][: node.end_col_offset]
    lines[0] = lines[0][node.col_offset :]
    return b"\n".join(lines).decode()
