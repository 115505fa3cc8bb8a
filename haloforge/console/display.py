"""The live progress display on a terminal: one line per stage, with details for running stages.

The stages of a run form a `Tree` of `Node`s. Stages of other threads are outside the
tree, in `tree.aside`.
"""

import math
import os
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from io import UnsupportedOperation
from typing import NamedTuple

from rich.console import Console, ConsoleDimensions, ConsoleRenderable, Group
from rich.live import Live
from rich.text import Text

from haloforge.console.sanitize import one_line
from haloforge.console.stages import Node, Stage, Tree, clock, rate_text

REFRESHES = 2.0
"""Redraws of the display per second. Each takes about three milliseconds of CPU time."""
_MAX_BAR_WIDTH = 40
_MIN_BAR_WIDTH = 6
_MIN_NAME_WIDTH = 16
_MAX_NAME_WIDTH = 32
_NARROW_TERMINAL_WIDTH = 60
# At each level of the tree, at most this many finished stages are shown, and as many planned ones.
# The display uses the first of these limits with which it fits the terminal's height.
_STAGE_LIMITS = (12, 4, 2, 1, 0)


class Failure(NamedTuple):
    """The most recent infrastructure error, which the display shows below the stages."""

    number: int
    """The number of infrastructure errors so far."""
    at: str
    """The time of day at which the error occurred."""
    text: str


class Signs(NamedTuple):
    """The symbols that the display draws. They can be told apart without colour."""

    done: str
    failed: str
    under_way: str
    to_come: str
    bar: str
    """The filled part of a progress bar."""
    rest: str
    """The unfilled part of a progress bar."""


class _Row(NamedTuple):
    """One row of the display. It shows either a stage, or a summary of hidden stages."""

    depth: int
    node: Node
    """The stage that is shown, or the parent of the hidden stages."""
    summary: str = ""
    """A text such as "3 more to come" if the row stands for hidden stages."""


UNICODE = Signs("✓", "✗", "▸", "·", "━", "─")
ASCII = Signs("+", "x", ">", ".", "=", "-")


def frame(
    tree: Tree,
    failure: Failure | None,
    now: float,
    width: int,
    height: int,
    signs: Signs = UNICODE,
) -> list[Text]:
    """Returns the lines of the display at the time `now`, a value of `time.monotonic()`.

    The first line is empty, and the stages follow. The result is at most `height` lines of `width`
    characters. If even the most compact form is too tall, its first lines are dropped.
    """
    footer = _footer(tree, failure, now)
    other_thread_lines = [
        line
        for node in tree.aside
        for line in _stage_lines(node, 0, now, width, max(_MIN_NAME_WIDTH, width // 3), signs)
    ]
    lines: list[Text] = []
    for max_stages in _STAGE_LIMITS:
        lines = [
            Text(),
            *_tree_lines(tree.root, now, width, signs, max_stages),
            *other_thread_lines,
            *footer,
        ]
        if len(lines) <= height:
            break
    lines = lines[-height:]
    for line in lines:
        line.truncate(width, overflow="ellipsis" if signs is UNICODE else "crop")
    return lines


def _footer(tree: Tree, failure: Failure | None, now: float) -> list[Text]:
    """Returns the lines with the elapsed and remaining time and the last infrastructure error."""
    lines = []
    # Overall times are shown only if the command has announced its stages in advance.
    if tree.root.planned:
        seconds_left = tree.left(now)
        estimate = "" if seconds_left is None else f", about {clock(seconds_left)} left"
        lines.append(Text(f"{clock(tree.root.seconds(now))} so far{estimate}", "dim"))
    if failure:
        count = "1 infrastructure error, at"
        if failure.number > 1:
            count = f"{failure.number:,} infrastructure errors, the last at"
        lines.append(Text(f"! {count} {failure.at}:", "yellow"))
        lines.append(Text(f"  {failure.text}"))
    return lines


def _tree_lines(root: Node, now: float, width: int, signs: Signs, max_stages: int) -> list[Text]:
    """Returns the lines of the stages below `root`, with their names in an aligned column."""
    rows = list(_rows(root, 0, max_stages, signs))
    # Each level of the tree is indented by two spaces.
    longest = max((2 * row.depth + len(one_line(row.node.name)) for row in rows), default=0)
    name_width = min(longest, _MAX_NAME_WIDTH, max(_MIN_NAME_WIDTH, width // 3))
    lines = []
    for depth, node, summary in rows:
        if summary:
            lines.append(Text(f"{'  ' * depth}{summary}", "dim"))
        else:
            lines += _stage_lines(node, depth, now, width, name_width, signs)
    return lines


def _rows(parent: Node, depth: int, max_stages: int, signs: Signs) -> Iterator[_Row]:
    """Yields the rows below `parent`: its finished, running and planned stages, in that order.

    Only the last `max_stages` finished stages and the next `max_stages` planned ones get a row
    each. Only running and failed stages have their children shown.
    """
    children = list(parent.children)
    done = [child for child in children if child.ended is not None]
    planned = [child for child in children if child.began is None]
    hidden_done = _num_hidden(len(done), max_stages)
    if hidden_done:
        yield _Row(depth, parent, f"{signs.done} {hidden_done} before")
    running = [child for child in children if child.under_way]
    for child in [*done[hidden_done:], *running]:
        yield _Row(depth, child)
        if child.under_way or child.failed:
            yield from _rows(child, depth + 1, max_stages, signs)
    hidden_planned = _num_hidden(len(planned), max_stages)
    for child in planned[: len(planned) - hidden_planned]:
        yield _Row(depth, child)
    if hidden_planned:
        yield _Row(depth, parent, f"{signs.to_come} {hidden_planned} more to come")


def _num_hidden(number: int, shown: int) -> int:
    """Returns how many of `number` stages to hide if `shown` of them should be visible.

    A single stage is not hidden unless `shown` is 0, because its summary would take as much space.
    """
    return number - shown if number > shown + 1 or not shown else 0


def _stage_lines(
    node: Node, depth: int, now: float, width: int, name_width: int, signs: Signs
) -> list[Text]:
    """Returns a stage's line, and a second line with its rate if it has a progress bar."""
    indent = "  " * depth
    name = one_line(node.name)
    length = max(1, name_width - len(indent))
    needs_ellipsis = len(name) > length and signs is UNICODE
    name = f"{name[: length - 1]}…" if needs_ellipsis else name[:length]
    if node.began is None:
        return [Text(f"{indent}{signs.to_come} {name}", "dim")]
    ended = node.ended is not None
    seconds = clock(node.seconds(now))
    sign, style = (signs.done, "green") if ended else (signs.under_way, "bold cyan")
    if node.failed:
        sign = signs.failed
        style = "red"
    clock_width = 5 if width < _NARROW_TERMINAL_WIDTH else 7
    line = Text.assemble(
        indent,
        (f"{sign} ", style),
        (name.ljust(length), "" if ended else "bold"),
        (f" {seconds:>{clock_width}}", "dim" if ended else ""),
    )
    if ended:
        return [line.append(f"  {one_line(node.summary())}")]
    progress = node.progress
    if progress is None or progress.ended:
        return [line]
    line.append("  ")
    line.append_text(_bar(progress, width - line.cell_len, signs))
    return [line, Text(f"{indent}  {_rate_and_notes(progress, now)}")]


def _bar(progress: Stage, width: int, signs: Signs) -> Text:
    """Returns the progress bar with its count, at most `width` columns wide."""
    if progress.total is None:
        return Text(f"{progress.done:,} {progress.unit}")
    share = min(1.0, progress.done / max(1, progress.total))
    count = f"{progress.done:,}/{progress.total:,}"
    percent = f"{share:>4.0%}"
    # Use the longest label that leaves room for a bar.
    for label in (f" {count} {progress.unit} {percent}", f" {count} {percent}", f" {count}"):
        length = min(_MAX_BAR_WIDTH, width - len(label))
        if length >= _MIN_BAR_WIDTH:
            full = int(length * share)
            bar = Text().append(signs.bar * full, "green")
            return bar.append(signs.rest * (length - full), "dim").append(label)
    return Text(count)


def _rate_and_notes(progress: Stage, now: float) -> str:
    """Returns the text below a progress bar: the rate, the time left, and the stage's own remarks,
    such as "12 passed"."""
    if not progress.done:
        return f"no {progress.unit} yet"
    rate = progress.rate(now)
    seconds_left = progress.left(now)
    parts = [f"{rate_text(rate)} {progress.unit}/s" if rate else ""]
    parts += ["" if seconds_left is None else f"{clock(seconds_left)} left"]
    parts += [one_line(progress.fact), one_line(progress.note)]
    return ", ".join(filter(None, parts))


class Display(Live):
    """Draws the stage tree and the last infrastructure error on a terminal, and keeps them updated.

    The display is visible between `start` and `stop`, and other output scrolls above it. If the
    terminal becomes narrower, it wraps the lines that are already drawn, so the display must erase
    more lines before the next frame.
    """

    def __init__(self, console: Console, tree: Tree) -> None:
        self._tree = tree
        self.failure: Failure | None = None
        self._line_widths: list[int] = []
        self._signs = UNICODE if console.encoding.lower().startswith("utf") else ASCII
        super().__init__(
            self,
            console=console,
            refresh_per_second=REFRESHES,
            # If standard output is redirected to a file, it must not appear on the terminal.
            redirect_stdout=sys.stdout.isatty(),
        )

    def stop(self, keep: bool = True) -> None:
        """Stops the display. Its last frame stays on the terminal if `keep` is true."""
        self.transient = not keep
        super().stop()

    def __rich__(self) -> Group:
        width, height = self.console.size
        # Leave the last column empty, because terminals differ in when they wrap a full line.
        size = max(1, width - 1), max(1, height - 1)
        lines = frame(self._tree, self.failure, time.monotonic(), *size, self._signs)
        self._line_widths = [line.cell_len for line in lines]
        return Group(*lines)

    def height_at(self, width: int) -> int:
        """Returns how many lines the last frame takes on a terminal that is `width` columns
        wide."""
        return sum(max(1, math.ceil(each / width)) for each in self._line_widths)

    def process_renderables(self, renderables: list[ConsoleRenderable]) -> list[ConsoleRenderable]:
        # Rich reads the terminal's size from the standard streams, which may be redirected. Read it
        # from the console's file instead, which fails if that file is not a terminal.
        with suppress(AttributeError, UnsupportedOperation, OSError, ValueError):
            columns, lines = os.get_terminal_size(self.console.file.fileno())
            if columns > 0 and lines > 0:
                self.console.size = ConsoleDimensions(columns, lines)
        # Rich erases as many lines as the (width, height) in `_shape` says. Include wrapped lines.
        drawn = self._live_render._shape
        if drawn is not None:
            self._live_render._shape = drawn[0], max(drawn[1], self.height_at(self.console.width))
        return super().process_renderables(renderables)
