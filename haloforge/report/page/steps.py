"""Plots the training curves of a run with short cycles, in which a cycle is one on-policy step."""

import math
from collections.abc import Sequence
from statistics import fmean
from typing import Any, NamedTuple, TypeVar

import numpy as np
from matplotlib.axes import Axes

from haloforge.console.sanitize import visible
from haloforge.report.page import svg
from haloforge.report.page.files import mapping, number
from haloforge.report.page.run import Cycle, Run
from haloforge.report.page.svg import Plot
from haloforge.report.page.words import NONE

_T = TypeVar("_T")
_MAX_SHOWN = 25
_MAX_TABLE_ROWS = 20
_GRID_COLUMNS = 3
_GRID_ROW_INCHES = 2.5


class Curve(NamedTuple):
    keys: tuple[str, ...]
    """The nested keys under which a cycle's record has the value."""
    number_format: str


# The graded reward is the verifier's, and the training reward is the one that the objective uses.
# A token's age is the number of cycles between its sampling and the training on it.
_CURVES = {
    "training reward": Curve(("selection", "training_reward"), ".3f"),
    "graded reward": Curve(("selection", "mean_reward"), ".3f"),
    "pass rate": Curve(("selection", "pass_rate"), ".1%"),
    "entropy, nats per token": Curve(("selection", "health", "nats_per_token"), ".3f"),
    "tokens per completion": Curve(("selection", "health", "mean_tokens"), ".0f"),
    "truncated fraction": Curve(("selection", "health", "truncated"), ".1%"),
    "KL divergence": Curve(("training", "kl"), ".2g"),
    "clipped fraction": Curve(("training", "clipped_fraction"), ".1%"),
    "gradient norm": Curve(("training", "grad_norm"), ".3g"),
    "age of tokens, cycles": Curve(("rollouts", "mean_age"), ".2f"),
    "requests per engine": Curve(("rollouts", "requests_per_engine"), ".0f"),
    "engines waiting for verdicts": Curve(("rollouts", "waited_for_verdicts"), ".0%"),
    "prefix cache hit rate": Curve(("rollouts", "cache_hit_rate"), ".0%"),
}


def thinned(items: Sequence[_T]) -> Sequence[_T]:
    """Returns at most 25 evenly spaced items, including the first and the last. A plot with more
    bars would be unreadable."""
    places = np.linspace(0, len(items) - 1, min(len(items), _MAX_SHOWN)).round().astype(int)
    return [items[place] for place in places]


def has_short_cycles(run: Run) -> bool:
    return bool(mapping(run.settings.get("raft")).get("problems_per_cycle"))


def steps(run: Run) -> Plot | None:
    """Plots each training metric by cycle, together with its moving average. The plot comes with a
    summary sentence and a table of means. Returns None if the run has no short cycles."""
    cycles = [cycle for cycle in run.cycles if cycle.selection.get("samples")]
    if not (cycles and has_short_cycles(run)):
        return None
    # Each row of the table averages a block of `window` cycles.
    window = math.ceil(len(cycles) / _MAX_TABLE_ROWS)
    blocks = [cycles[first : first + window] for first in range(0, len(cycles), window)]
    columns = {"cycles": [_span(block) for block in blocks]}
    curves = curves_of(cycles)
    grid_rows = max(1, math.ceil(len(curves) / _GRID_COLUMNS))
    chart, grid = svg.canvas(
        svg.WIDE, _GRID_ROW_INCHES * grid_rows, rows=grid_rows, columns=_GRID_COLUMNS
    )
    for unused in grid[len(curves) :]:
        unused.set_visible(False)
    for index, (title, curve) in enumerate(curves.items()):
        is_at_bottom = index + _GRID_COLUMNS >= len(curves)
        x_label = "cycle" if is_at_bottom else ""
        _draw_curve(grid[index], cycles, curve, window, x_label, y_label=title)
        svg.mark_changes(grid[index], (change.cycle for change in run.changes))
        columns[title] = [_formatted_mean(block, curve) for block in blocks]
    if window > 1 or run.changes:
        svg.legend(chart, grid[0], columns=3)
    first = {name: column[0] for name, column in columns.items()}
    last = {name: column[-1] for name, column in columns.items()}
    changes = "; ".join(f"{title} {first[title]} to {last[title]}" for title in curves)
    finding = f"From cycle {first['cycles']} to cycle {last['cycles']}: {changes}."
    table = svg.by_column("Means over cycles", columns)
    return svg.render_plot(chart, "steps", "On-policy steps", finding, table, wide=True)


def curves_of(cycles: Sequence[Cycle]) -> dict[str, Curve]:
    """Returns the curves for which the cycles have values, by title."""
    names = sorted({name for cycle in cycles for name in mapping(cycle.selection.get("scores"))})
    scores = {f"{visible(n)} score": Curve(("selection", "scores", n), ".3f") for n in names}
    return {
        title: curve for title, curve in (_CURVES | scores).items() if points_of(cycles, curve.keys)
    }


def _draw_curve(
    axes: Axes, cycles: Sequence[Cycle], curve: Curve, window: int, x_label: str, y_label: str
) -> None:
    """Draws a curve's value in each cycle, and its moving average over `window` cycles."""
    points = points_of(cycles, curve.keys)
    cycle_numbers = [*points]
    values = [*points.values()]
    means = [fmean(values[max(0, end - window) : end]) for end in range(1, len(values) + 1)]
    axes.plot(cycle_numbers, values, color=svg.SKY, lw=0.7, label="each cycle")
    style: Any = {"color": svg.BLUE, "lw": 1.6, "marker": "." if window == 1 else ""}
    axes.plot(cycle_numbers, means, label=f"mean of the last {window}", clip_on=False, **style)
    svg.whole_numbers(axes, [cycle.number for cycle in cycles], at_most=5)
    top = None if any(values) else 1  # A curve of zeros gives the axis no scale.
    svg.styled(axes, x=x_label, y=y_label, top=top)


def _formatted_mean(block: Sequence[Cycle], curve: Curve) -> str:
    """Returns the table's cell for a curve's mean over a block of cycles."""
    values = [*points_of(block, curve.keys).values()]
    return format(fmean(values), curve.number_format) if values else NONE


def _span(cycles: Sequence[Cycle]) -> str:
    """Returns the label of a block of cycles, such as `5-8`."""
    first = cycles[0].number
    last = cycles[-1].number
    return str(first) if first == last else f"{first}-{last}"


def points_of(cycles: Sequence[Cycle], keys: Sequence[str]) -> dict[int, float]:
    """Returns the value under the nested `keys` in each cycle's record, by cycle number.
    Cycles without that value are skipped."""
    points = {}
    for cycle in cycles:
        section = cycle.record
        for name in keys[:-1]:
            section = mapping(section.get(name))
        if (value := number(section.get(keys[-1]))) is not None:
            points[cycle.number] = value
    return points
