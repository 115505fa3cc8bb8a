"""Prints data set rows on the terminal: their turns, code and tests, and bar charts.

Rows are untrusted, so nothing in them may reach the terminal as a control sequence or
as markup.
"""

import json
import re
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np
from rich.console import Console
from rich.syntax import Syntax
from rich.text import Text

from haloforge.cli.render.tables import columns
from haloforge.console.names import plural
from haloforge.console.sanitize import one_line, visible
from haloforge.data.prepare import Preview
from haloforge.data.show import Shown, num_tests
from haloforge.data.split import NO_DIFFICULTY, Part
from haloforge.tasks.conversations import turns_of
from haloforge.tasks.forms.cases import INPUTS, OUTPUTS
from haloforge.tasks.problems import untested_warning

_BAR_WIDTH = 40
_SHOWN_NAMES = 10  # A chart or table shows this many categories, and sums up the others.
_MAX_TURN_LINES = 60
_MAX_TURN_CHARACTERS = 6000
_SHOWN_TESTS = 2
_RESULT_KEYS = (*OUTPUTS, "expected")
_MAX_VALUE_CHARACTERS = 60
_MAX_TEST_CODE_LINES = 6
# This matches a fenced code block, which may be unclosed.
_CODE_BLOCK = re.compile(
    r"^```(?P<tag>[^\n`]*)\n"  # The opening fence, with a tag such as `python`.
    r"(?P<code>.*?)"
    r"(?:^```[ \t]*$|\Z)",  # The closing fence, or the end of the text.
    re.M | re.S,
)
_METADATA_FIELDS = (
    "problem_id",
    "group",
    "language",
    "difficulty",
    "license",
    "source",
    "judge",
    "tags",
)
_ROLE_STYLES = {"system": "yellow", "user": "cyan", "assistant": "green"}


def print_shown(console: Console, shown: Shown) -> None:
    """Prints the result of `data show`: some rows, and then a bar chart for each numeric property
    (`numbers`) and each categorical property (`names`) of all rows or of a random sample."""
    for place, row in shown.rows:
        print_row(console, place, row)
    sample = f"a random sample of {shown.sampled:,} of {shown.total:,} rows"
    _print_line(console, f"Distributions: {sample if shown.sampled < shown.total else 'all rows'}")
    for name, numbers in shown.numbers.items():
        _print_bars(console, name, _buckets(numbers), shown.without[name], _quantiles(numbers))
    for name, counts in shown.names.items():
        _print_bars(console, name, _most_common(counts), shown.without[name])


def print_preview(console: Console, seen: Preview) -> None:
    """Prints a preview of `data prepare`: the first converted rows, and how many rows would be kept
    or dropped for each reason."""
    for row in seen.rows:
        print_row(console, str(row["source"]), row)
    what = "conversations" if seen.purpose == "sft" else "problems"
    read = f"{seen.read:,} rows" if seen.complete else f"the first {seen.read:,} rows"
    _print_line(console, f"{seen.kept:,} of {read} become {what}; nothing was written")
    for reason, count in seen.left_out.items():
        _print_line(console, f"  {count:,} left out: {visible(reason)}")
    if untested := untested_warning(seen.untested, seen.kept):
        _print_line(console, untested)


def print_parts(console: Console, parts: Sequence[Part]) -> None:
    """Prints a table of the parts of a split data set, such as train and test. It has each part's
    numbers of rows, problems and rows by difficulty."""
    totals = sum((part.difficulties for part in parts), Counter())
    if set(totals) == {NO_DIFFICULTY}:
        totals.clear()  # No row has a difficulty, so the table needs no columns for it.
    levels = [name for name, _ in totals.most_common(_SHOWN_NAMES)]
    num_others = len(totals) - len(levels)
    header = ["part", "rows", "problems", *levels]
    if num_others:  # The rarer difficulties share one column.
        header.append(f"{num_others} others")
    table = [header]
    for part in parts:
        level_counts = [part.difficulties[name] for name in levels]
        other_counts = [part.rows - sum(level_counts)] if num_others else []
        counts = (part.rows, part.problems, *level_counts, *other_counts)
        table.append([part.name, *(f"{count:,}" for count in counts)])
    for line in columns(table):
        _print_line(console, line)


def print_row(console: Console, place: str, row: dict[str, Any]) -> None:
    """Prints a row's metadata, turns and first tests, under the title `place`."""
    _print_line(console, f"== {one_line(place)}", "bold")
    present_fields = [name for name in _METADATA_FIELDS if row.get(name)]
    metadata = [f"{name} {visible(_shortened(row[name]))}" for name in present_fields]
    if metadata:
        _print_line(console, "   ".join(metadata), "dim")
    turns = turns_of(row, place)
    if isinstance(row.get("system"), str):
        turns = [{"role": "system", "content": row["system"]}, *turns]
    for turn in turns:
        # A row with a `prefix` has code for the model to continue, instead of a user's question.
        role = "prefix" if "prefix" in row and turn["role"] == "user" else turn["role"]
        _print_line(console, f"-- {role}", _ROLE_STYLES.get(role, "cyan"))
        _print_content(console, turn["content"], is_code=role == "prefix")
    if num_tests(row):
        _print_tests(console, row)
    if isinstance(row.get("reference"), dict):
        _print_line(console, f"-- reference in {', '.join(map(one_line, row['reference']))}")
    console.print()


def _print_content(console: Console, content: str, is_code: bool = False) -> None:
    """Prints the start of a turn with syntax highlighting. `is_code` marks it all as Python."""
    full_text = visible(content)
    text = "\n".join(full_text[:_MAX_TURN_CHARACTERS].split("\n")[:_MAX_TURN_LINES])
    code_blocks = [] if is_code else list(_CODE_BLOCK.finditer(text))
    position = 0  # The text before this position has been printed.
    for block in code_blocks:
        _print_line(console, text[position : block.start("code")].strip("\n"))
        _print_line(console, _highlighted(block["code"].rstrip("\n"), block["tag"].strip()))
        position = block.end("code")
    if rest := text[position:].strip("\n"):
        _print_line(console, _highlighted(rest, "python") if is_code else rest)
    if num_cut := len(full_text) - len(text):
        _print_line(console, f"... {num_cut:,} more characters", "dim")


def _highlighted(code: str, tag: str) -> Text:
    """Returns the code with syntax highlighting for the language in a fence's `tag`."""
    text = Syntax("", tag.split()[0] if tag else "text", theme="ansi_dark").highlight(code)
    text.rstrip()
    # Remove the theme's background colour, which would end raggedly at each line's end.
    text.style = ""
    return text


def _print_tests(console: Console, row: dict[str, Any]) -> None:
    """Prints a row's first input and output pairs, or else the first lines of its test code."""
    number = num_tests(row)
    tests = row.get("tests")
    title = f"-- {plural(number, 'test')}"
    if "entry_point" in row:
        title += f", entry point {visible(_shortened(row['entry_point']))}"
    _print_line(console, title, "magenta")
    shown_tests = tests[:_SHOWN_TESTS] if isinstance(tests, list) else []
    for test in shown_tests:
        fields = test if isinstance(test, dict) else {"stdin": "?", "stdout": "?"}
        sides = (visible(_shortened(_side(fields, keys))) for keys in (INPUTS, _RESULT_KEYS))
        _print_line(console, " -> ".join(sides))
    num_hidden = number - _SHOWN_TESTS
    hidden_label = "more"
    if not tests:
        # A SQL problem has the rows that its query must return, in place of test code.
        lines = str(row.get("test_code") or row["expected_rows"]).strip().split("\n")
        _print_line(
            console, _highlighted(visible("\n".join(lines[:_MAX_TEST_CODE_LINES])), "python")
        )
        num_hidden = len(lines) - _MAX_TEST_CODE_LINES
        hidden_label = "more lines"
    if num_hidden > 0:
        _print_line(console, f"... {num_hidden:,} {hidden_label}", "dim")


def _side(test: dict[str, Any], keys: Iterable[str]) -> Any:
    """Returns a test's input or output, which is under one of these `keys`."""
    return next((test[key] for key in keys if key in test), "")


def _shortened(value: Any) -> str:
    text = value if isinstance(value, str) else json.dumps(value, default=str)
    line = text.rstrip("\n").replace("\n", "\\n")
    return line if len(line) <= _MAX_VALUE_CHARACTERS else f"{line[: _MAX_VALUE_CHARACTERS - 3]}..."


def _buckets(numbers: Sequence[int]) -> list[tuple[str, int]]:
    """Returns a (label, count) pair for each power-of-two range, including empty inner ranges."""
    # The numbers of one range have the same number of bits. For example, 4 to 7 have 3 bits.
    counts = Counter(number.bit_length() for number in numbers)
    if not counts:
        return []
    return [(_range_label(bits), counts[bits]) for bits in range(min(counts), max(counts) + 1)]


def _range_label(bits: int) -> str:
    """Returns the range of the numbers that have this many bits, such as `4-7` for 3 bits."""
    return f"{2 ** (bits - 1):,}-{2**bits - 1:,}" if bits > 1 else str(bits)


def _quantiles(numbers: Sequence[int]) -> str:
    if not numbers:
        return ""
    minimum, median, p95, maximum = np.percentile(numbers, [0, 50, 95, 100])
    return (
        f"min {minimum:,.0f}, median {median:,.0f}, 95th percentile {p95:,.0f}, max {maximum:,.0f}"
    )


def _most_common(counts: Counter[str]) -> list[tuple[str, int]]:
    """Returns (label, count) pairs for the most common names, and one pair for all the others."""
    named = [(visible(_shortened(name)), count) for name, count in counts.most_common(_SHOWN_NAMES)]
    others = counts.total() - sum(count for _, count in named)
    return [*named, (f"{len(counts) - len(named):,} others", others)] if others else named


def _print_bars(
    console: Console,
    name: str,
    bars: Iterable[tuple[str, int]],
    num_missing: int,
    subtitle: str = "",
) -> None:
    """Prints (label, count) pairs as a bar chart, with a last bar for rows without a value."""
    lines = [*bars, *([("not given", num_missing)] if num_missing else [])]
    _print_line(
        console, Text(f"\n{name}", style="bold") + Text(f"  {subtitle}" if subtitle else "", "dim")
    )
    total = sum(count for _, count in lines)
    largest_count = max((count for _, count in lines), default=1)
    width = max((len(label) for label, _ in lines), default=0)
    mark = "█" if console.encoding.startswith("utf") else "#"
    for label, count in lines:
        bar_length = round(_BAR_WIDTH * count / largest_count)
        if count:  # Even a tiny count gets one mark.
            bar_length = max(1, bar_length)
        bar = Text(mark * bar_length, "blue")
        share = Text(f" {count:,} ({count / total:.0%})")
        _print_line(console, Text(f"  {label:>{width}} ") + bar + share)


def _print_line(console: Console, text: Text | str, style: str = "") -> None:
    # Lines are wrapped only on a terminal. In a pipe, wrapping is left to the receiving program.
    line = Text(text, style) if isinstance(text, str) else text
    console.print(line, soft_wrap=not console.is_terminal)
