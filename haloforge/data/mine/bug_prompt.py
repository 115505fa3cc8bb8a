"""Builds the prompt for a bug. It shows the failure that a test reports, and the code that the test
runs.

`data mine` makes problems from a real project by putting a bug into one function, so that a test
fails. The model must find and fix the bug.
"""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from haloforge.data.mine import python
from haloforge.data.mine.findings import Candidate
from haloforge.data.mine.prompt import Count
from haloforge.schema import digest
from haloforge.tasks.patches import SHOWN_BUG
from haloforge.verify.extraction.answer_files import fenced

# A failure message is cut to this many lines, and each line to this many characters.
_MESSAGE_LINES = 8
_LINE_CHARACTERS = 160
# Matches the digits of a memory address, which are hidden because they differ between runs.
_ADDRESS = re.compile(r"(?<=0x)[0-9a-f]{8,}")
# Matches a word such as "failed", "panicked" or "TypeError".
_FAILURE_WORD = r"(?:fail(?:ed|ure|s)?|panic\w*|\w*error|assert\w*)"
# Matches a line with such a word. Lines with a word that begins with "pass" do not match, because
# they are usually summaries.
_HAS_NO_PASS = r"(?!.*\bpass)"
_EARLIER_WORDS = r"(?:.*\W)?"
_FAILURE = re.compile(rf"(?i)^{_HAS_NO_PASS}{_EARLIER_WORDS}{_FAILURE_WORD}\b")
# These patterns match the noise that is removed from a failure message.
_NOISE_PATTERNS = (
    r"\AFailed: ?",
    r"\Ait did not run: (?s:.*?)\nE  +",  # Everything before pytest's first error line.
    r"(?:/box|/tmp/haloforge-boxes-[^/]+/[^/]+)/(?:\.tmp/[^/]+/)?",  # The sandbox's folders.
    r"(?<=') \(\d+\)(?= panicked)",  # The number in Rust's "thread 'main' (12) panicked".
    r"\x1b\[[\d;]*m",  # A colour code.
    r"note: run with `RUST_BACKTRACE.*",  # Advice that a model cannot follow.
    r"\ngoroutine \d+ (?s:.*)",  # Go's stack traces.
)
_NOISE = re.compile("|".join(_NOISE_PATTERNS))
# Matches the ": " after a test's name, as in "test_parse[a: b]: AssertionError". It either directly
# follows the bracketed parameters, or is not inside them.
_AFTER_BRACKETS = r"(?<=\])"
_NOT_IN_BRACKETS = r"(?![^\[]*\]: )"
_END_OF_TEST_NAME = re.compile(rf"(?:{_AFTER_BRACKETS}|{_NOT_IN_BRACKETS}): ")
# Captures a doctest's report from its last numbered example on, such as "012 >>> add(1, 2)".
_DOCTEST = re.compile(r"(?s).*\n\d+ +(>>> .*)")


class Shown(NamedTuple):
    """A function, and the source code that a prompt shows for it."""

    function: Candidate
    source: str


def bug_prompt(
    *,
    broken: Shown,
    others: Sequence[Shown],
    failure: str,
    test_code: str,
    request: str,
    budget: int,
    count: Count,
    language: str = python.LANGUAGE,
    shortened: Callable[[Shown], str] = lambda each: python.without_docstring(each.source),
) -> str | None:
    """Returns a bug's prompt of at most `budget` tokens, or None if it does not fit.

    The `broken` function and the `others` are shown in the same way and in their file's order, so
    that only the code reveals which one has the bug. If space is short, `shortened` removes each
    function's documentation.

    `failure` is the failing test's name and message, and `test_code` is its source. `request` is
    the instruction that ends the prompt. `count` returns the number of tokens in a text.
    """
    failure = _pytest_report(failure) if language == python.LANGUAGE else failure
    report = f"This test fails:\n\n{fenced(failure, None)}"
    heading = f"{SHOWN_BUG} `{broken.function.path}`:"

    def prompt_with(report: str, functions: Sequence[Shown]) -> str:
        return "\n\n".join([report, heading, fenced(_joined_source(functions), language), request])

    if count(prompt_with(report, [broken])) > budget:
        broken = broken._replace(source=shortened(broken))
        others = [other._replace(source=shortened(other)) for other in others]
    tokens_left = budget - count(prompt_with(report, [broken]))
    if tokens_left < 0:
        return None
    # The test's code is shown only if it takes less than a third of the budget.
    test_block = f"\n\n{fenced(test_code, language)}"
    if test_code and count(test_block) < min(tokens_left, budget // 3):
        report += test_block
    # The other functions are added if they fit, in a random but reproducible order.
    shown = [broken]
    for other in sorted(others, key=lambda each: digest(broken.source, each.function.line)):
        may_fit = count(other.source) < tokens_left
        if may_fit and count(prompt_with(report, [*shown, other])) <= budget:
            shown.append(other)
    return prompt_with(report, shown)


def _pytest_report(failure: str) -> str:
    """Formats a failure like a line of pytest's summary. For a doctest only the failing example is
    kept, because the full message would quote the whole docstring."""
    test, message = _END_OF_TEST_NAME.split(_ADDRESS.sub("...", failure), maxsplit=1)
    if example := _DOCTEST.fullmatch(message):
        first_paragraph = example[1].partition("\n\n")[0]
        message = f"\n{first_paragraph}"
    lines = (line[:_LINE_CHARACTERS] for line in message.split("\n")[:_MESSAGE_LINES])
    return f"FAILED {test[:_LINE_CHARACTERS]} - " + "\n".join(lines)


def failure_report(test: str, message: str) -> str:
    """Formats a failure from any test runner like a line of pytest's summary."""
    return f"FAILED {test[:_LINE_CHARACTERS]} - {excerpt(message)}".removesuffix(" - ")


def excerpt(message: str) -> str:
    """Returns a few lines of a tool's output, starting at the first line that reports a failure."""
    lines = [line.rstrip() for line in _NOISE.sub("", message).split("\n") if line.strip()]
    start = 0
    if len(lines) > _MESSAGE_LINES:
        failure_lines = (index for index, line in enumerate(lines) if _FAILURE.search(line))
        start = next(failure_lines, len(lines) - _MESSAGE_LINES)
    shown = (line[:_LINE_CHARACTERS] for line in lines[start : start + _MESSAGE_LINES])
    return _ADDRESS.sub("...", "\n".join(shown).strip())


def _joined_source(functions: Sequence[Shown]) -> str:
    """Joins the functions' source code in their file's order. A class's header is shown once, above
    the first of its methods."""
    parts = []
    previous_classes = list[str]()
    for function, source in sorted(functions, key=lambda each: each.function.line):
        classes = function.name.split(".")[:-1]
        # `context` gives pieces of the surrounding code. Those of rank 0 are the class headers.
        heads = [piece.text for piece in function.context() if piece.rank == 0]
        new_heads = heads if classes != previous_classes else []
        parts.append("\n".join([*new_heads, source]))
        previous_classes = classes
    return "\n".join(parts)
