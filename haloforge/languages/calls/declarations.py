"""Finds where a solution, a starter or a prompt declares a function.

This is no parser. It reads the text around the function's name, which is enough to tell the test
driver how to call the function. All functions here take code whose strings and comments are blanked
out, and do a bounded amount of work for each declaration.
"""

import re
from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

_MAX_DECLARATIONS = 50
_MAX_CHARACTERS = 2000
_PUNCTUATION = re.compile(r"->|=>|[(\[{<>}\]),]")
_REST_OF_HEAD = re.compile(r"(?:(?:interface|struct)\s*\{\}|[^{;\n]){0,300}")
# Matches the end of a result type, as opposed to an operator or a keyword before a call.
_END_OF_TYPE = re.compile(
    r"(?:\w|[\w>\[\]] ?[>\]&*?)]{1,4})(?<!\breturn)(?<!\bnew)(?<!\belse)(?<!&&)\Z"
)
# Matches a parameter with a type and a name, such as `long n` or `const vector<int>& items`.
_TYPED_PARAMETER = re.compile(
    r"(?=[A-Za-z@(\[])[^=]*?[\w>\])?.][\s&*]+[A-Za-z_@]\w*[\s\[\]]*(?:=.*)?"
)


class Declaration(NamedTuple):
    """The head of a function, as its source writes it."""

    name: str
    before: str
    """The text on the line before the name, such as `public static long` or `pub fn`."""
    generics: str
    """The text between the name and the parameters, such as `<T: Ord>`."""
    parameters: tuple[str, ...]
    after: str
    """The text after the parameters, such as `-> isize`."""
    scopes: tuple[str, ...]
    """The head of each block around the function, such as `impl Solution`, from the outermost."""


def declarations_in(masked: str, pattern: str, name: str) -> Iterator[Declaration]:
    """Yields the matches of `pattern`, in which NAME stands for `name`. The pattern must end with
    the parenthesis that opens the parameters."""
    pattern = pattern.replace("NAME", rf"(?P<name>\b{name}\b)")
    for match in islice(re.finditer(pattern, masked), _MAX_DECLARATIONS):
        split = _split_parameters(masked[match.end() : match.end() + _MAX_CHARACTERS])
        if split is None:
            continue
        parameters, length = split
        start, end = match.span("name")
        leading = masked[max(0, start - _MAX_CHARACTERS) : start].rstrip()
        rest = _REST_OF_HEAD.match(masked, match.end() + length)
        yield Declaration(
            name,
            before=re.split(r"[;{}\n]", leading)[-1].strip(),
            generics=masked[end : match.end() - 1].strip(),
            parameters=parameters,
            after=rest[0].strip() if rest else "",
            scopes=_scopes(masked, start),
        )


def has_types_first(declaration: Declaration) -> bool:
    """Returns whether this reads like `long add(long a, long b)`, and not like a call. C++, Java
    and C# have no keyword that marks a function."""
    parameters = [each for each in declaration.parameters if each != "void"]
    has_result = _END_OF_TYPE.search(declaration.before[-20:])
    return bool(has_result) and all(map(_TYPED_PARAMETER.fullmatch, parameters))


def class_of(declaration: Declaration) -> str:
    """Returns the name of the class directly around a function, or an empty string."""
    head = declaration.scopes[-1] if declaration.scopes else ""
    names = re.findall(r"\b(?:class|struct)\s+(\w+)", head)
    return str(names[-1]) if names else ""


def _split_parameters(text: str) -> tuple[tuple[str, ...], int] | None:
    """Returns the parameters at the start of `text`, and the position after their closing
    parenthesis. Returns None if it is missing."""
    depth = 0
    start = 0
    parameters = []
    for token in _PUNCTUATION.finditer(text):
        if not depth and token[0] in (",", ")"):
            parameters.append(" ".join(text[start : token.start()].split()))
            start = token.end()
            if token[0] == ")":
                return tuple(filter(None, parameters)), start
        elif token[0] in ("(", "[", "{", "<"):
            depth += 1
        elif token[0] in (")", "]", "}", ">"):
            depth -= 1
    return None


def _scopes(masked: str, position: int) -> tuple[str, ...]:
    """Returns the text before each brace that is open at `position`."""
    opened: list[int] = []
    for brace in re.finditer(r"[{}]", masked[:position]):
        if brace[0] == "{":
            opened.append(brace.start())
        elif opened:
            opened.pop()
    heads = (masked[max(0, end - 200) : end] for end in opened[:_MAX_DECLARATIONS])
    return tuple(re.split(r"[;{}]", head)[-1].strip() for head in heads)
