"""Drawing of plots: SVG from matplotlib with text as text, in the colours of the page.

The palette is that of Okabe and Ito (2008), which colour-blind readers can tell apart; hatches,
markers and line styles repeat what colours say. Each colour is a CSS variable of the page, with
other values for dark mode and print.
"""

import io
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

ORANGE, SKY, GREEN, YELLOW = "#e69f00", "#56b4e9", "#009e73", "#f0e442"
BLUE, VERMILION, PURPLE = "#0072b2", "#d55e00", "#cc79a7"
INK, LINE, OURS, MUTED = "#010203", "#020304", "#030405", "#040506"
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
    OURS: "ours",
    HATCH: "hatch",
    MUTED: "muted",
}
"""The page's CSS variables, by the colours that stand for them in matplotlib."""
WIDE, HALF = 9.6, 5.0
"""Inches: a plot of the page's width, and one of two side by side."""
_FEW_NAMES, _CHARACTERS_PER_INCH = 6, 15
_STYLE: Any = {
    "svg.fonttype": "none",
    "svg.hashsalt": "haloforge",  # fixed: the same run gives the same page, byte for byte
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
    """The style of a series, which differs from others by more than its colour."""

    colour: str
    hatch: str
    marker: str
    line: str

    @property
    def of_line(self) -> dict[str, Any]:
        """Options of matplotlib for a line."""
        return {"color": self.colour, "marker": self.marker, "linestyle": self.line}


LOOKS = (
    Look(BLUE, "", "o", "-"),
    Look(ORANGE, "///", "s", "--"),
    Look(GREEN, "+++", "^", "-."),
    Look(PURPLE, "xxx", "D", ":"),
    Look(VERMILION, "\\\\\\", "v", (0, (5, 1, 1, 1, 1, 1))),  # type: ignore[arg-type]
    Look(SKY, "---", "P", (0, (1, 1))),  # type: ignore[arg-type]
)
"""Styles of the series in their order; further series repeat them."""


@dataclass(frozen=True)
class Table:
    """Figures as text. The first column names the row; the first `words` columns hold text."""

    caption: str
    head: Sequence[str]
    rows: Sequence[Sequence[str]]
    words: int = 1
    marked: bool = False
    """Cells that end in * stand out."""


def by_column(
    caption: str, columns: Mapping[str, Iterable[str]], words: int = 1, marked: bool = False
) -> Table:
    """A table from its columns by name."""
    rows = list(zip(*columns.values(), strict=True))
    return Table(caption, list(columns), rows, words, marked)


@dataclass(frozen=True)
class Plot:
    """A plot with its text alternatives: a sentence with the main figures, and the data."""

    key: str
    title: str
    finding: str
    svg: Markup
    table: Table
    wide: bool = False


def canvas(
    width: float,
    height: float,
    rows: int = 1,
    ratios: Sequence[float] | None = None,
    columns: int = 1,
) -> tuple[Figure, list[Axes]]:
    """An empty figure of this size in inches, and its axes row by row, which share x."""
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
    """A stacked bar for each name, in percent. `fills` are a colour and a hatch for each of the
    `shares`, or more; `columns` are those of the legend."""
    figure, (axes,) = canvas(width, height)
    base = [0.0] * len(names)
    for (name, each), fill in zip(shares.items(), fills, strict=False):
        values = [100 * share for share in each]
        bars(axes, range(len(names)), values, 0.72, fill, bottom=base, label=name)
        base = [low + value for low, value in zip(base, values, strict=True)]
    room_for_bars(axes, len(names))
    named_ticks(axes, names, 14)
    styled(axes, **labels)
    legend(figure, axes, columns)
    return figure, axes


def bars(
    axes: Axes, x: Sequence[float], heights: Any, width: float, fill: Sequence[str], **more: Any
) -> None:
    """Bars filled with a colour and a hatch."""
    colour, hatch = fill
    axes.bar(x, heights, width, color=colour, hatch=hatch, edgecolor=HATCH, linewidth=0.5, **more)


def room_for_bars(axes: Axes, count: int) -> None:
    """Keeps one or two bars from filling the whole width."""
    if count < 3:
        axes.set_xlim((count - 1) / 2 - 1.5, (count - 1) / 2 + 1.5)


def named_ticks(axes: Axes, names: Iterable[str], most: int, **look: Any) -> None:
    """Ticks of the x axis with names: at most `most`, and no more than fit side by side."""
    names = short_names(names)
    if len(names) > _FEW_NAMES and not look.get("rotation"):
        room = axes.bbox.width / axes.figure.dpi * _CHARACTERS_PER_INCH
        most = max(1, min(most, int(room / (max(map(len, names)) + 1))))
    places = range(0, len(names), max(1, -(-len(names) // most)))
    axes.set_xticks(list(places), [names[place] for place in places], **look)


def short_names(counted: Iterable[str]) -> list[str]:
    """The names as they fit below bars."""
    return [name.replace("benchmark ", "bench. ") for name in counted]


def errors(axes: Axes, x: Sequence[float], estimates: Sequence[Estimate], **look: Any) -> None:
    """Estimates with their intervals, in percent."""
    below = [max(0, 100 * (each.mean - each.low)) for each in estimates]
    above = [max(0, 100 * (each.high - each.mean)) for each in estimates]
    means = [100 * each.mean for each in estimates]
    axes.errorbar(x, means, yerr=[below, above], capsize=3, **look)


def whole_numbers(axes: Axes, values: Sequence[int], at_most: int = 10) -> None:
    """Ticks of the x axis at whole numbers: at each of `values` if they are few."""
    if len(values) <= 12:
        axes.set_xticks(list(values))
    else:
        axes.xaxis.set_major_locator(MaxNLocator(at_most, integer=True))


def legend(figure: Figure, axes: Axes, columns: int) -> None:
    """A legend below the plot, in the order of drawing."""
    with matplotlib.rc_context(_STYLE):
        figure.legend(
            *axes.get_legend_handles_labels(),
            loc="outside lower center",
            ncols=columns,
            frameon=False,
            handlelength=2.4,
            handleheight=1.1,
        )


def drawn(
    figure: Figure, key: str, title: str, finding: str, table: Table, wide: bool = False
) -> Plot:
    """The plot as SVG; `key` makes its ids unique on the page."""
    text = io.StringIO()
    with matplotlib.rc_context(_STYLE):
        figure.savefig(text, format="svg", metadata={"Date": None}, transparent=True)
    svg = text.getvalue()
    return Plot(key, title, finding, Markup(_page_svg(svg, key, title, finding)), table, wide)


def _page_svg(svg: str, key: str, title: str, finding: str) -> str:
    svg = svg[svg.index("<svg") :]
    # A style element would apply to the whole page, whose own style covers plots.
    svg = re.sub(r"<(metadata|style)\b.*?</\1>\s*", "", svg, flags=re.S)
    # Matplotlib's ids differ each time: number those that are referred to, and drop the rest.
    used = dict.fromkeys(re.findall(r"(?:url\(|href=\")#([^)\"]+)", svg))
    names = {name: f"{key}-{number}" for number, name in enumerate(used)}
    svg = re.sub(r' id="([^"]*)"', lambda m: f' id="{names[m[1]]}"' if m[1] in names else "", svg)
    svg = re.sub(r"(url\(|href=\")#([^)\"]+)", lambda m: f"{m[1]}#{names[m[2]]}", svg)
    svg = svg.replace(INK, "currentColor")
    for colour, name in _VARIABLES.items():
        svg = svg.replace(colour, f"var(--{name}, {colour})")
    # The reader's own fonts; "DejaVu Sans", which the layout was made with, is wider.
    svg = re.sub(r"font-family: [^;\"]*;? ?", "", svg)
    svg = re.sub(r"\s*\n\s*", " ", svg)
    size = re.search(r'viewBox="0 0 ([\d.]+) ([\d.]+)"', svg)
    assert size is not None
    head = (
        f'<svg viewBox="0 0 {size[1]} {size[2]}" role="img" '
        f'aria-labelledby="{key}-title {key}-finding" xmlns:xlink="http://www.w3.org/1999/xlink">'
        f'<title id="{key}-title">{escape(title)}</title>'
        f'<desc id="{key}-finding">{escape(finding)}</desc>'
    )
    return head + svg[svg.index(">") + 1 :]


def styled(axes: Axes, **labels: Any) -> None:
    """Sets the labels `x` and `y`, and the limits `top` and `bottom` of the y axis."""
    axes.set_xlabel(labels.get("x", ""))
    axes.set_ylabel(labels.get("y", ""))
    axes.set_ylim(labels.get("bottom", 0), labels.get("top"))
