"""Extracts the program from a completion and highlights it, for the sample browser (`halo-forge
view`). The code is never run here.

Most samples store only their completion, so the verifier's extraction is repeated here.
"""

import re
import time
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import pygments
from markupsafe import Markup, escape
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

from haloforge.console.sanitize import clipped, visible
from haloforge.verify.extraction.extract import Extracted, extract, last_block, whole_text_as_code
from haloforge.verify.extraction.official import HARNESSES, extracted_by
from haloforge.verify.kinds import judge_named, wanted_by
from haloforge.verify.toolchains import default_language
from haloforge.view.prompts import Problems, StoredProblem
from haloforge.view.sources import Source

MOST_SHOWN = 200_000  # At most this many characters of a text are shown.
_MAX_SEARCHED = 1_000_000  # At most this many characters of a completion are searched for code.
# A text is not highlighted if it has more characters, a longer line, or more lines than this.
_MAX_HIGHLIGHTED = 20_000
_LONGEST_LINE = 2_000
_MAX_LINES = 4_000
# Highlighting is abandoned after this many seconds.
_COLOUR_S = 0.25
_EXCERPT_LINES = 2
# Matches a line number in diagnostics, as in `main.cpp:12:` or `line 12`.
_LINE_NUMBER = re.compile(r":(\d{1,6}):|\bline (\d{1,6})\b")
# Matches a line that says little about a program: an import, the header of `main`, a closing brace
# or a comment.
_BOILERPLATE = re.compile(
    r"\s*(?:"
    r"#\s*include|using\b|import\b|from \w|package\b|use \w"  # An import in any language.
    r"|int main\(|def main\("
    r"|\}"
    r"|#|//"  # A comment.
    r")"
)
_HTML: Any = HtmlFormatter(nowrap=True, classprefix="k-")


class Shown(NamedTuple):
    """A text as lines of HTML, with the number of characters that were cut off."""

    lines: list[Markup]
    left_out: int
    language: str | None


def code_of(answer: str, asked: StoredProblem, verifier: str) -> Extracted | None:
    """Returns the program that the verifier judged, or None if the completion `answer` has no
    program. `asked` is the problem, and `verifier` is the toolchain's name in the run's
    settings."""
    text = answer[:_MAX_SEARCHED]
    language = default_language(verifier, asked.language)
    # A benchmark may prescribe the extraction rules of its official harness.
    if asked.extraction in HARNESSES:
        return whole_text_as_code(extracted_by(asked.extraction, text, asked.entry_point), language)
    # If the problem asks for edits to a project's files, the whole completion is shown.
    if judge_named(asked.judge).applies_edits:
        return Extracted(text, None) if text.strip() else None
    # The completion of a code prefix is plain code, without a Markdown fence.
    if asked.form == "prefix":
        return whole_text_as_code(text, language)
    # Among several code blocks, prefer one that defines what the problem asks for.
    wanted = wanted_by(asked.prompt or "", language, asked.judge or "")
    return extract(text, language, wanted) or last_block(text)


def problem_and_code(
    problems: Problems, source: Source, sample: Mapping[str, Any], patch: str | None = None
) -> tuple[StoredProblem, Extracted | None]:
    """Returns the problem of `sample`, and the sample's program as it was judged in `source`.

    If the sample edits files, the program is the `patch` from its verdict.
    """
    problem = problems.find(source, sample["problem_id"])
    if patch:
        return problem, Extracted(patch, "diff")
    # If a sample has the field `code`, that was judged in place of its completion.
    if sample.get("code") is not None:
        return problem, whole_text_as_code(sample["code"], problem.language)
    return problem, code_of(sample["completion"], problem, problems.verifier(source))


def as_html_lines(text: str, language: str | None = None, most: int = MOST_SHOWN) -> Shown:
    """Converts `text` to lines of HTML, highlighted if it is short code in a known language."""
    text, left_out = clipped(text, most)
    text = visible(text)
    html_lines = _highlighted(text, language) if language and not left_out else None
    if html_lines is None:
        lines = text.split("\n")
        if len(lines) > _MAX_LINES:  # A page with more HTML elements is slow to display.
            lines = [*lines[:_MAX_LINES], "\n".join(lines[_MAX_LINES:])]
        html_lines = [escape(line) for line in lines]
    if html_lines and not html_lines[-1]:
        html_lines.pop()  # Drop the empty line that follows the final newline.
    return Shown(html_lines, left_out, language)


def excerpt(code: str, said: str) -> list[str]:
    """Returns the line of `code` that the diagnostics `said` point to. If they point to no line,
    the first lines that are not boilerplate are returned."""
    lines = code.split("\n")
    if match := _LINE_NUMBER.search(said):
        index = int(match[1] or match[2]) - 1
        if 0 <= index < len(lines) and lines[index].strip():
            return [f"{index + 1}: {lines[index].strip()}"]
    informative = [line for line in lines if line.strip() and not _BOILERPLATE.match(line)]
    return informative[:_EXCERPT_LINES]


def _highlighted(text: str, language: str) -> list[Markup] | None:
    """Returns highlighted lines, or None if the language is unknown or highlighting is too slow.

    The limits exist because a completion could be crafted to slow down the lexer.
    """
    lines = text.split("\n")
    too_long = len(text) > _MAX_HIGHLIGHTED or len(lines) > _MAX_LINES
    if too_long or max(map(len, lines)) > _LONGEST_LINE:
        return None
    try:
        html = pygments.format(_tokens_until_timeout(text, language), _HTML)
    except (ClassNotFound, TimeoutError):
        return None
    return [Markup(line) for line in html.split("\n")]


def _tokens_until_timeout(text: str, language: str) -> Iterator[tuple[Any, str]]:
    """Yields the lexer's tokens with their types. Raises TimeoutError if lexing takes too long."""
    lexer = get_lexer_by_name(language, stripnl=False, ensurenl=False)
    deadline = time.monotonic() + _COLOUR_S
    for token in lexer.get_tokens(text):
        if time.monotonic() > deadline:
            raise TimeoutError
        yield token
