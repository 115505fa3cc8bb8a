"""Finds the functions of a Python project that can become problems for a model to solve."""

import ast
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial
from typing import Any

from haloforge.data.mine.findings import Candidate, Hint, Piece
from haloforge.data.mine.python.context import Outlines
from haloforge.data.mine.python.hints import hints_of, is_doctest
from haloforge.errors import UNPARSED
from haloforge.verify.splicing.functions import (
    Definition,
    decoded,
    docstring_and_body,
    first_line,
    functions_in,
    is_stub,
    parsed,
)

# At most this many pieces of surrounding code are kept per function. A prompt holds fewer.
_MAX_PIECES = 300
# Matches the paths of tests, build scripts, documentation, examples and benchmarks.
_NO_SOURCE = re.compile(
    # A folder of tests, at any depth.
    r"(?:^|/)(?:tests?/"
    # A test file or a build script, at any depth.
    r"|(?:test_[^/]*|[^/]*_tests?|tests?|conftest|setup|noxfile)\.py$)"
    # A top-level folder of documentation, examples, benchmarks or test helpers.
    r"|^(?:docs?|examples?|bench(?:marks?)?|testing)/"
)


def candidates(
    files: Mapping[str, bytes], tests: Collection[str], warn: Callable[[str], None]
) -> Iterator[Candidate]:
    """Yields the project's functions and methods that are not stubs. `tests` are pytest ids,
    such as `test_a.py::test_b`. Test files and their helper files are skipped."""
    test_files = {test.partition("::")[0] for test in tests if not is_doctest(test)}
    texts = {}
    modules = {}
    for path in sorted(files):
        if path.endswith(".py") and not _NO_SOURCE.search(path) and path not in test_files:
            texts[path] = decoded(files[path])
            try:
                modules[path] = parsed(texts[path])
            except UNPARSED as error:
                warn(f"{path}: left out, since it does not parse as Python ({error})")
    outlines = Outlines(modules)
    for path, module in modules.items():
        lines = texts[path].split("\n")
        for name, function in functions_in(module).items():
            node = function.node
            if not is_stub(node):
                head, body = _head_and_body(node, lines)
                # A special method such as `__len__` needs no docstring, because its name says what
                # it does.
                is_special = node.name.startswith("__") and node.name.endswith("__")
                yield Candidate(
                    path=path,
                    name=name,
                    line=first_line(node),
                    head=head,
                    body=body,
                    context=partial(outlines.context, path, function),
                    last_line=node.end_lineno or 0,
                    hints=hints_of(node),
                    is_documented=is_special or bool(ast.get_docstring(node)),
                )


def candidate_rows(texts: Mapping[str, str], tests: Collection[str]) -> list[Any]:
    """Returns the result of `candidates` and its warnings as JSON values, so that a different
    Python interpreter can do the parsing. `texts` holds each file's bytes, decoded as Latin-1."""
    files = {path: text.encode("latin-1") for path, text in texts.items()}
    rows = []
    warnings = list[str]()
    for each in candidates(files, tests, warnings.append):
        pieces = each.context()
        # Pieces with lower ranks matter more, so those beyond the best _MAX_PIECES are dropped.
        worst_rank = max(sorted(piece.rank for piece in pieces)[:_MAX_PIECES], default=0)
        rows.append(
            {**vars(each), "context": [piece for piece in pieces if piece.rank <= worst_rank]}
        )
    return [rows, warnings]


def candidate_of(row: Mapping[str, Any]) -> Candidate:
    """Rebuilds a candidate from one of the rows that `candidate_rows` returns."""
    pieces = [Piece(*each) for each in row["context"]]
    hints = [Hint(*h) for h in row["hints"]]
    return Candidate(**{**row, "context": lambda: pieces, "hints": hints})


def wrong_bodies(returned: str | None) -> list[str]:
    """Returns wrong function bodies that good tests must reject: an empty body, and the constants
    that are most likely to pass weak tests. The constant is `returned`, a value that the function
    really returned. Without such a value, `[]` (iterable) and `True` (truthy) are used."""
    constants = [returned] if returned else ["[]", "True"]
    return ["pass", *(f"return {value}" for value in constants)]


def _head_and_body(node: Definition, lines: list[str]) -> tuple[str, str]:
    """Splits a function into its head (signature and docstring) and its body. Comments above the
    first statement describe the body, so they go with the body."""
    docstring, [first_statement, *_] = docstring_and_body(node)
    start = first_line(node) - 1
    body_start = first_line(first_statement) - 1
    # `col_offset` counts bytes, not characters.
    line = lines[body_start].encode()
    # The body may begin on the same line as the signature or the docstring, as in `def f(): pass`.
    # An `@` belongs to the body, whose first statement is then a decorated definition.
    head_part = line[: first_statement.col_offset].decode().rstrip("; \t@")
    if head_part:
        body = [
            line[first_statement.col_offset :].decode(),
            *lines[body_start + 1 : node.end_lineno],
        ]
        return "\n".join([*lines[start:body_start], head_part]), "\n".join(body) + "\n"
    head_end = (docstring[0].end_lineno or 0) if docstring else node.lineno
    while body_start > head_end and _is_blank_or_comment(lines[body_start - 1]):
        body_start -= 1
    body = lines[body_start : node.end_lineno]
    return "\n".join(lines[start:body_start]), "\n".join(body).lstrip("\n") + "\n"


def _is_blank_or_comment(line: str) -> bool:
    text = line.lstrip()
    return not text or text.startswith("#")
