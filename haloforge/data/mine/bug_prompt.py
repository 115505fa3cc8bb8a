"""The prompt for a bug: the failure as pytest reports it, and the code that the test runs."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from haloforge.data.mine import python
from haloforge.data.mine.found import Candidate
from haloforge.data.mine.prompt import Count
from haloforge.schema import digest
from haloforge.tasks.patches import SHOWN_BUG
from haloforge.verify.extraction.answer_files import fenced

_MESSAGE_LINES, _LINE_CHARACTERS = 8, 160
_ADDRESS = re.compile(r"(?<=0x)[0-9a-f]{8,}")
_DOCTEST = re.compile(r"(?s).*\n\d+ +(>>> .*)")


class Shown(NamedTuple):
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
) -> str | None:
    """A prompt of at most `budget` tokens, or None if none fits. All functions are shown alike and
    in the order of their file, so that only its code tells the `broken` one from the `others`."""
    report = f"This test fails:\n\n{fenced(_report(failure), None)}"

    def text(functions: Sequence[Shown]) -> str:
        code = f"{SHOWN_BUG} `{broken.function.path}`:"
        return "\n\n".join([report, code, fenced(_code(functions), python.LANGUAGE), request])

    if count(text([broken])) > budget:
        broken, *others = (
            each._replace(source=python.without_docstring(each.source))
            for each in (broken, *others)
        )
    if (left := budget - count(text([broken]))) < 0:
        return None
    test = f"\n\n{fenced(test_code, python.LANGUAGE)}"
    if test_code and count(test) < min(left, budget // 3):
        report += test
    shown = [broken]
    for each in sorted(others, key=lambda each: digest(broken.source, each.function.line)):
        if count(each.source) < left and count(text([*shown, each])) <= budget:
            shown.append(each)
    return text(shown)


def _report(failure: str) -> str:
    """A line of pytest's summary. A doctest's message would quote its whole docstring."""
    test, message = re.split(
        r"(?:(?<=\])|(?![^\[]*\]: )): ", _ADDRESS.sub("...", failure), maxsplit=1
    )
    if example := _DOCTEST.fullmatch(message):
        message = f"\n{example[1]}".partition("\n\n")[0]
    lines = (line[:_LINE_CHARACTERS] for line in message.split("\n")[:_MESSAGE_LINES])
    return f"FAILED {test[:_LINE_CHARACTERS]} - " + "\n".join(lines)


def _code(functions: Sequence[Shown]) -> str:
    parts, previous = [], list[str]()
    for function, source in sorted(functions, key=lambda each: each.function.line):
        classes = function.name.split(".")[:-1]
        heads = [piece.text for piece in function.context() if piece.rank == 0]
        parts.append("\n".join([*(heads if classes != previous else ()), source]))
        previous = classes
    return "\n".join(parts)
