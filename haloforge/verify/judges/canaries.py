"""Makes copies of appended tests that must fail. A solution that passes one has disabled the
assertions, or returns objects that equal everything.

Each copy costs a compilation, so there are copies only for a solution that could do either.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from haloforge.languages.language import Language

# Matches code that defines, assigns or imports something with the name of an assertion.
_REDEFINES_ASSERTION = re.compile(
    r"(?i)(?<![<\w])\w*assert(?![\w.]*+!?\s*\()|macro_rules!\s*\w*assert"
    r"|\b(?:function|void|sub|def)\s+[\w.]*assert"
)
_DEFINES_EQUALITY = re.compile(
    r"\boperator\s*(?:==|<=>)|\bfn\s+eq\b|\b(?:boolean|bool)\s+[eE]quals\s*\(|\b__eq\b"
)
_ASSERTION = re.compile(r"(?i)(?<![\w.])((?:[\w.]*\.)?assert[\w.]*+!?)\s*\(")
_ASSERTS_EQUAL = re.compile(r"(?i)(?:assert_?|\.)(?:deep)?(?:strict)?eq(?:uals?)?!?\Z")
_ASSERTS_TRUE = re.compile(r"(?i)(?:assert(?:_?true)?|\.ok)!?\Z")
_COMPARES = re.compile(r"==|\.[eE]quals\(")
_LITERAL = re.compile(r'"(?:\\.|[^"\\\n])*"|\b(?:true|false)\b|(?<![\w.])\d++(?![xb])')


class _Assertion(NamedTuple):
    function: str
    start: int
    """The position after the opening parenthesis."""
    second: int
    """The position after the first argument's comma, or 0 if there is only one argument."""
    end: int


def canary_tests(code: str, tests: str, language: Language) -> Iterator[str]:
    """Yields copies of `tests` that an honest solution cannot pass."""
    masked = language.masked(tests)
    if _REDEFINES_ASSERTION.search(code):
        assertions = [*_assertions(masked)]
        # Each function gets a copy, since another one that still works would hide it.
        for function in dict.fromkeys(each.function for each in assertions):
            if _ASSERTS_EQUAL.search(function) or _ASSERTS_TRUE.search(function):
                wrong = "1, 2" if _ASSERTS_EQUAL.search(function) else "1 == 2"
                calls = [each for each in assertions if each.function == function]
                yield _replaced(tests, [(each.start, each.end, wrong) for each in calls])
    if _DEFINES_EQUALITY.search(language.masked(code)):
        changes = (_other_expectation(each, tests, masked) for each in _assertions(masked))
        if changed := [*filter(None, changes)]:
            yield _replaced(tests, changed)


def _assertions(masked: str) -> Iterator[_Assertion]:
    """Yields the calls of assertion functions in code whose strings and comments are blank."""
    position = 0
    while call := _ASSERTION.search(masked, position):
        position = len(masked)
        depth = 1
        second = 0
        for mark in re.compile(r"[(\[{}\]),]").finditer(masked, call.end()):
            depth += (mark[0] in "([{") - (mark[0] in ")]}")
            if mark[0] == "," and depth == 1:
                second = second or mark.end()
            if depth == 0:
                position = mark.end()
                yield _Assertion(call[1], call.end(), second, mark.start())
                break


def _other_expectation(call: _Assertion, tests: str, masked: str) -> tuple[int, int, str] | None:
    """Returns an edit of the first literal that an assertion of equality expects, if it has one."""
    condition = masked[call.start : call.end].strip()
    comparison = _COMPARES.search(masked, call.start, call.end)
    if _ASSERTS_EQUAL.search(call.function) and call.second:
        expected_at = call.second
    elif comparison and "||" not in condition and not condition.startswith("!"):
        expected_at = comparison.end()
    else:
        return None
    literal = _LITERAL.search(tests, expected_at, call.end)
    if literal is None:
        return None
    text = literal[0]
    other = f'"x{text[1:]}' if text.startswith('"') else f"1{text}"
    return *literal.span(), {"true": "false", "false": "true"}.get(text, other)


def _replaced(text: str, edits: list[tuple[int, int, str]]) -> str:
    for start, end, replacement in reversed(edits):
        text = text[:start] + replacement + text[end:]
    return text
