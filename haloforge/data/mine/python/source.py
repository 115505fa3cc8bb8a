"""The functions of a Python project that a problem can ask for."""

import ast
import re
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial

from haloforge.data.mine.found import Candidate
from haloforge.data.mine.python.context import Outlines
from haloforge.schema import UNPARSED
from haloforge.verify.splicing.functions import (
    Definition,
    decoded,
    docstring_and_body,
    first_line,
    functions_in,
    parsed,
    used_names,
)

_NO_SOURCE = re.compile(
    r"(?:^|/)(?:tests?/|(?:test_[^/]*|[^/]*_tests?|tests?|conftest|setup|noxfile)\.py$)"
    r"|^(?:docs?|examples?|bench(?:marks?)?|testing)/"
)


def candidates(
    files: Mapping[str, bytes], tests: Collection[str], warn: Callable[[str], None]
) -> Iterator[Candidate]:
    """The functions and methods with a body, outside of the files of `tests` and their helpers."""
    test_files = {test.partition("::")[0] for test in tests}
    texts, modules = {}, {}
    for path in sorted(files):
        if path.endswith(".py") and not _NO_SOURCE.search(path) and path not in test_files:
            texts[path] = decoded(files[path])
            try:
                modules[path] = parsed(texts[path])
            except UNPARSED as error:
                warn(f"{path}: left out, since haloforge's Python cannot parse it ({error})")
    outlines = Outlines(modules)
    for path, module in modules.items():
        lines = texts[path].split("\n")
        for name, function in functions_in(module).items():
            if not all(map(_is_placeholder, docstring_and_body(function.node)[1])):
                head, body = _head_and_body(function.node, lines)
                context = partial(outlines.context, path, function)
                yield Candidate(path, name, first_line(function.node), head, body, context)


def wrong_bodies(returned: str | None) -> list[str]:
    """An empty body, and the constants that are most likely to pass weak tests: the one that the
    function `returned`, or else one to loop over and one that is true."""
    return ["pass", *(f"return {value}" for value in ([returned] if returned else ["[]", "True"]))]


def _is_placeholder(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.Raise):
        return "NotImplementedError" in used_names(statement)
    is_constant = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return is_constant or isinstance(statement, ast.Pass)


def _head_and_body(node: Definition, lines: list[str]) -> tuple[str, str]:
    """Comments above the first statement describe the body, so they belong to it."""
    docstring, [first, *_] = docstring_and_body(node)
    start, split = first_line(node) - 1, first_line(first) - 1
    line = lines[split].encode()
    if before := line[: first.col_offset].decode().rstrip("; \t@"):  # the body is in the same line
        body = [line[first.col_offset :].decode(), *lines[split + 1 : node.end_lineno]]
        return "\n".join([*lines[start:split], before]), "\n".join(body) + "\n"
    least = (docstring[0].end_lineno or 0) if docstring else node.lineno
    while split > least and lines[split - 1].lstrip()[:1] in ("", "#"):
        split -= 1
    body = lines[split : node.end_lineno]
    return "\n".join(lines[start:split]), "\n".join(body).lstrip("\n") + "\n"
