"""Draws plots with matplotlib, and converts them to inline SVG in which labels remain text.

The palette is from Okabe and Ito (2008), and colour-blind readers can tell its colours apart.
Series also differ in their hatches, markers and line styles. In the SVG, each colour is replaced by
a CSS variable of the page, which has different values for dark mode and for print.
"""

import io
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from typing import Any, NamedTuple

import matplotlib
from markupsafe import Markup
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import MaxNLocator

from haloforge.benchmark.passk import Estimate

ORANGE = "#e69f00"
SKY = "#56b4e9"
GREEN = "#009e73"
YELLOW = "#f0e442"
BLUE = "#0072b2"
VERMILION = "#d55e00"
PURPLE = "#cc79a7"
# The next five colours are only placeholders. In the SVG, they are replaced by the page's theme
# colours for text, grid lines, special failures, axes and hatches.
INK = "#010203"
LINE = "#020304"
NOT_MODEL_FAULT = "#030405"  # This colour marks failures that are not the model's fault.
MUTED = "#040506"
HATCH = "#050607"
_VARIABLES = {
    ORANGE: "orange",
    SKY: "sky",
    GREEN: "green",
    YELLOW: "yellow",
    BLUE: "blue",
    VERMILION: "vermilion",
    PURPLE: "purple",
    LINE: "line",
    NOT_MODEL_FAULT: "ours",
    HATCH: "hatch",
    MUTED: "muted",
}
"""Maps each colour that is passed to matplotlib to the CSS variable that replaces it."""
WIDE = 9.6
"""The width in inches of a plot that spans the page."""
HALF = 5.0
"""The width in inches of a plot that shares its row with another plot."""
_STACKED_BAR_WIDTH = 0.72  # This is a fraction of the distance between two bars.
_MAX_BAR_LABELS = 14
_FEW_VALUES = 12  # Up to this many values on an x axis each get a tick.
_FEW_NAMES = 6  # Up to this many labels on an x axis are assumed not to overlap.
_CHARACTERS_PER_INCH = 15  # About this many characters of a tick label fit in an inch.
# The next patterns match parts of matplotlib's SVG.
_METADATA_OR_STYLE = re.compile(r"<(metadata|style)\b.*?</\1>\s*", re.S)  # A whole element.
_ID_ATTRIBUTE = re.compile(r' id="(?P<id>[^"]*)"')
# An id is referenced as `url(#id)` or as `href="#id"`.
_ID_REFERENCE = re.compile(r"(?P<prefix>url\(|href=\")#(?P<id>[^)\"]+)")
_STYLE: Any = {
    "svg.fonttype": "none",
    # A fixed salt makes the same run give the same page, byte for byte.
    "svg.hashsalt": "haloforge",
    "font.size": 9,
    "axes.labelsize": 9,
    "xtick.labelsize": 8.5,
    "ytick.labelsize": 8.5,
    "legend.fontsize": 8.5,
    "hatch.linewidth": 0.6,
    "text.color": INK,
    "axes.labelcolor": INK,
    "axes.edgecolor": MUTED,
    "xtick.color": INK,
    "ytick.color": INK,
    "hatch.color": HATCH,
}


class Look(NamedTuple):
    """The style of a data series. Styles differ in more than their colour."""

    colour: str
    hatch: str
    marker: str
    line: str

    @property
    def of_line(self) -> dict[str, Any]:
        """The keyword arguments that make matplotlib draw a line in this style."""
        return {"color": self.colour, "marker": self.marker, "linestyle": self.line}


LOOKS = (
    Look(BLUE, "", "o", "-"),
    Look(ORANGE, "///", "s", "--"),
    Look(GREEN, "+++", "^", "-."),
    Look(PURPLE, "xxx", "D", ":"),
    Look(VERMILION, "\\\\\\", "v", (0, (5, 1, 1, 1, 1, 1))),  # type: ignore[arg-type]
    Look(SKY, "---", "P", (0, (1, 1))),  # type: ignore[arg-type]
)
"""The styles of a plot's series, in order. They are reused if a plot has more series."""


@dataclass(frozen=True)
class Table:
    """A table of formatted values. The first column names each row."""

    caption: str
    head: Sequence[str]
    rows: Sequence[Sequence[str]]
    words: int = 1
    """The number of leading columns that hold text instead of numbers."""
    marked: bool = False
    """Whether to highlight the cells that end in an asterisk."""


def by_column(
    caption: str, columns: Mapping[str, Iterable[str]], words: int = 1, marked: bool = False
) -> Table:
    """Builds a table from a mapping of column headings to cells."""
    rows = list(zip(*columns.values(), strict=True))
    return Table(caption, list(columns), rows, words, marked)


@dataclass(frozen=True)
class Plot:
    """A rendered plot, with a summary and a table as text alternatives."""

    key: str
    title: str
    finding: str
    """A sentence that states the plot's main numbers."""
    svg: Markup
    table: Table
    """The plotted numbers as a table, for readers who cannot see the plot."""
    wide: bool = False


def canvas(
    width: float,
    height: float,
    rows: int = 1,
    ratios: Sequence[float] | None = None,
    columns: int = 1,
) -> tuple[Figure, list[Axes]]:
    """Returns an empty figure of the given size in inches, and its axes in row-major order. All
    subplots share the x axis, and `ratios` gives the relative heights of their rows."""
    with matplotlib.rc_context(_STYLE):
        figure = Figure(figsize=(width, height), layout="constrained")
        figure.patch.set_alpha(0)
        grid = figure.subplots(rows, columns, sharex=True, squeeze=False, height_ratios=ratios)
        axes = [*grid.flat]
        for each in axes:
            each.patch.set_alpha(0)
            each.spines[["top", "right"]].set_visible(False)
            each.grid(axis="y", color=LINE, linewidth=0.8)
            each.set_axisbelow(True)
            each.tick_params(length=3)
    return figure, axes


def stacked(
    width: float,
    height: float,
    names: Sequence[str],
    shares: Mapping[str, Sequence[float]],
    fills: Iterable[Sequence[str]],
    columns: int,
    **labels: Any,
) -> tuple[Figure, Axes]:
    """Draws one stacked bar for each name, in percent.

    `shares` maps each series to its fraction of each bar. `fills` gives a colour and a hatch for
    each series, and extra fills are ignored. `columns` is the number of columns in the legend.
    """
    figure, (axes,) = canvas(width, height)
    base = [0.0] * len(names)
    for (name, each), fill in zip(shares.items(), fills, strict=False):
        values = [100 * share for share in each]
        bars(axes, range(len(names)), values, _STACKED_BAR_WIDTH, fill, bottom=base, label=name)
        base = [low + value for low, value in zip(base, values, strict=True)]
    room_for_bars(axes, len(names))
    named_ticks(axes, names, _MAX_BAR_LABELS)
    styled(axes, **labels)
    legend(figure, axes, columns)
    return figure, axes


def bars(
    axes: Axes, x: Sequence[float], heights: Any, width: float, fill: Sequence[str], **more: Any
) -> None:
    """Draws bars. `fill` gives their colour and their hatch."""
    colour, hatch = fill
    axes.bar(x, heights, width, color=colour, hatch=hatch, edgecolor=HATCH, linewidth=0.5, **more)


def room_for_bars(axes: Axes, count: int) -> None:
    """Widens the x axis so that one or two bars do not fill the whole plot."""
    if count < 3:
        # The bars stand at 0, 1 and so on. Centre them on an axis that has room for three.
        middle = (count - 1) / 2
        axes.set_xlim(middle - 1.5, middle + 1.5)


def named_ticks(axes: Axes, names: Iterable[str], most: int, **look: Any) -> None:
    """Labels the x axis with at most `most` evenly spaced names, or fewer if they would overlap."""
    names = short_names(names)
    if len(names) > _FEW_NAMES and not look.get("rotation"):
        axis_characters = axes.bbox.width / axes.figure.dpi * _CHARACTERS_PER_INCH
        label_characters = max(map(len, names)) + 1  # One more separates two labels.
        most = max(1, min(most, int(axis_characters / label_characters)))
    stride = max(1, math.ceil(len(names) / most))
    places = range(0, len(names), stride)
    axes.set_xticks(list(places), [names[place] for place in places], **look)


def short_names(counted: Iterable[str]) -> list[str]:
    """Abbreviates names so that they fit below the bars of a plot."""
    return [name.replace("benchmark ", "bench. ") for name in counted]


def errors(axes: Axes, x: Sequence[float], estimates: Sequence[Estimate], **look: Any) -> None:
    """Draws estimates with their confidence intervals as error bars, in percent."""
    below = [max(0, 100 * (each.mean - each.low)) for each in estimates]
    above = [max(0, 100 * (each.high - each.mean)) for each in estimates]
    means = [100 * each.mean for each in estimates]
    axes.errorbar(x, means, yerr=[below, above], capsize=3, **look)


def whole_numbers(axes: Axes, values: Sequence[int], at_most: int = 10) -> None:
    """Puts the ticks of the x axis at integers. If there are few `values`, each gets a tick."""
    if len(values) <= _FEW_VALUES:
        axes.set_xticks(list(values))
    else:
        axes.xaxis.set_major_locator(MaxNLocator(at_most, integer=True))


def legend(figure: Figure, axes: Axes, columns: int) -> None:
    """Adds a legend below the plot, which lists the series in the order of drawing."""
    with matplotlib.rc_context(_STYLE):
        figure.legend(
            *axes.get_legend_handles_labels(),
            loc="outside lower center",
            ncols=columns,
            frameon=False,
            handlelength=2.4,
            handleheight=1.1,
        )


def render_plot(
    figure: Figure, key: str, title: str, finding: str, table: Table, wide: bool = False
) -> Plot:
    """Renders the figure as SVG and returns it as a `Plot`. `key` is used as a prefix that makes
    the SVG's ids unique on the page."""
    text = io.StringIO()
    with matplotlib.rc_context(_STYLE):
        figure.savefig(text, format="svg", metadata={"Date": None}, transparent=True)
    svg = text.getvalue()
    return Plot(key, title, finding, Markup(_page_svg(svg, key, title, finding)), table, wide)


def _page_svg(svg: str, key: str, title: str, finding: str) -> str:
    """Adapts matplotlib's SVG file for use inside the page, and adds a title and a description for
    screen readers."""
    svg = svg[svg.index("<svg") :]
    # An SVG's style element would apply to the whole page, and the page already styles its plots.
    svg = _METADATA_OR_STYLE.sub("", svg)
    svg = _with_stable_ids(svg, key)
    svg = svg.replace(INK, "currentColor")
    for colour, name in _VARIABLES.items():
        svg = svg.replace(colour, f"var(--{name}, {colour})")
    # Use the browser's fonts. Labels still fit, because the layout assumed the wider DejaVu Sans.
    svg = re.sub(r"font-family: [^;\"]*;? ?", "", svg)
    # Join all lines into one.
    svg = re.sub(r"\s*\n\s*", " ", svg)
    size = re.search(r'viewBox="0 0 (?P<width>[\d.]+) (?P<height>[\d.]+)"', svg)
    assert size is not None
    head = (
        f'<svg viewBox="0 0 {size["width"]} {size["height"]}" role="img" '
        f'aria-labelledby="{key}-title {key}-finding" xmlns:xlink="http://www.w3.org/1999/xlink">'
        f'<title id="{key}-title">{escape(title)}</title>'
        f'<desc id="{key}-finding">{escape(finding)}</desc>'
    )
    # Replace the opening tag. Without a fixed width and height, the plot scales with the page.
    return head + svg[svg.index(">") + 1 :]


def _with_stable_ids(svg: str, key: str) -> str:
    """Renames the referenced ids to `KEY-0`, `KEY-1` and so on, and drops the other ids. The ids
    that matplotlib chooses differ between calls."""
    referenced = dict.fromkeys(match["id"] for match in _ID_REFERENCE.finditer(svg))
    new_ids = {old: f"{key}-{number}" for number, old in enumerate(referenced)}

    def renamed_attribute(match: re.Match[str]) -> str:
        new_id = new_ids.get(match["id"])
        return f' id="{new_id}"' if new_id else ""

    def renamed_reference(match: re.Match[str]) -> str:
        return f"{match['prefix']}#{new_ids[match['id']]}"

    svg = _ID_ATTRIBUTE.sub(renamed_attribute, svg)
    return _ID_REFERENCE.sub(renamed_reference, svg)


def styled(axes: Axes, **labels: Any) -> None:
    """Sets the axis labels (`x`, `y`) and the limits of the y axis (`top`, `bottom`)."""
    axes.set_xlabel(labels.get("x", ""))
    axes.set_ylabel(labels.get("y", ""))
    axes.set_ylim(labels.get("bottom", 0), labels.get("top"))


def mark_changes(axes: Axes, cycles: Iterable[int]) -> None:
    """Draws a line before each of the cycles from which a run's settings changed."""
    for number, cycle in enumerate(cycles):
        label = None if number else "settings changed"
        axes.axvline(cycle - 0.5, color=MUTED, lw=1, ls="--", label=label)
