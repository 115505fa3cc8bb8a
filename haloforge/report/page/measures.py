"""Plots of benchmark and validation metrics, measured on problems that are not trained on.

Each plot comes with a sentence that states its finding and a table of its numbers, and
is None if the run has no such results. The module `svg` wraps matplotlib, and a "look"
is the colour and line style of one data series.
"""

from collections.abc import Mapping

from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result
from haloforge.console.names import plural
from haloforge.report.page import svg
from haloforge.report.page.run import Run
from haloforge.report.page.svg import Plot, Table
from haloforge.report.page.words import interval, percent

_SPARSE_HATCHES = ("", "/", "\\", ".", "x", "o")
"""Hatch patterns that are sparse enough not to hide an error bar, and that do not look like one."""
_METRIC_SPACING = 0.012
"""The distance between the error bars of one cycle, as a fraction of the x axis."""
_MAX_HALF_WIDTH_METRICS = 4  # A plot of more metrics than this takes the page's full width.
_GROUP_WIDTH = 0.8  # The width of one metric's bars together. The metrics are 1 apart.
_BAR_FILL = 0.92  # A bar fills this fraction of its place, which leaves a gap to the next bar.
_AXIS_TOP = 102  # The axis ends just above 100%, so that an error bar there stays visible.
_MAX_NAMED_TICKS = 12  # With at most this many scores, every evaluated cycle gets a label.


def measured(run: Run) -> Plot | None:
    """Plots each model's benchmark metrics with their confidence intervals, in percent."""
    results = run.results
    measures = measures_of(results)
    if not measures:
        return None
    wide = len(measures) > _MAX_HALF_WIDTH_METRICS
    chart, (axes,) = svg.canvas(svg.WIDE if wide else svg.HALF, height=3.2)
    width = _GROUP_WIDTH / len(results)
    for number, (name, result) in enumerate(results.items()):
        look = svg.LOOKS[number % len(svg.LOOKS)]
        # Each metric has a group of bars, with one bar per model, centred on the metric's tick.
        shift = (number - (len(results) - 1) / 2) * width
        points = {
            tick + shift: result.measures[measure]
            for tick, measure in enumerate(measures)
            if measure in result.measures
        }
        x = list(points)
        estimates = list(points.values())
        heights = [100 * each.mean for each in estimates]
        fill = look.colour, _SPARSE_HATCHES[number % len(_SPARSE_HATCHES)]
        svg.bars(axes, x, heights, width * _BAR_FILL, fill, label=name or "model")
        svg.errors(axes, x, estimates, fmt="none", ecolor=svg.INK, lw=1.4)
    axes.set_xticks(range(len(measures)), measures)
    svg.styled(axes, y="mean over problems (%)", top=_AXIS_TOP)
    svg.legend(chart, axes, columns=4)
    finding = "; ".join(f"{measure}: {_means_text(measure, results)}" for measure in measures)
    table = by_measure("Means over problems with 95% confidence intervals", results)
    return svg.render_plot(chart, "measured", "Metrics by model", f"{finding}.", table, wide)


def _means_text(measure: str, results: Mapping[str, Result]) -> str:
    """Lists the name and the mean of each model that has this metric."""
    return ", ".join(
        f"{name} {percent(result.measures[measure].mean)}".strip()
        for name, result in results.items()
        if measure in result.measures
    )


def by_measure(caption: str, results: Mapping[str, Result]) -> Table:
    """Returns a table of each result's metrics with their confidence intervals."""
    measures = measures_of(results)
    columns = {
        name: [interval(result.measures.get(measure)) for measure in measures]
        for name, result in results.items()
    }
    return svg.by_column(caption, {"metric": measures, **columns})


def measures_of(results: Mapping[str, Result]) -> list[str]:
    """Returns the names of the metrics that the report shows. It leaves out compile@k, and the
    `raw_` metrics, which judge a completion's whole text without extracting its code."""
    names = dict.fromkeys(name for result in results.values() for name in result.measures)
    return [name for name in names if not name.startswith(("compile@", "raw_"))]


def held_out(run: Run) -> Plot | None:
    """Plots the metrics on held-out problems by cycle. Cycle 0 is the starting policy."""
    results = run.scores
    measures = measures_of({str(cycle): result for cycle, result in results.items()})
    if not measures:
        return None
    chart, (axes,) = svg.canvas(svg.WIDE, height=3.3)
    for number, measure in enumerate(measures):
        look = svg.LOOKS[number % len(svg.LOOKS)]
        # Shift each metric sideways, so that its error bars do not hide the other error bars.
        places_from_middle = number - (len(measures) - 1) / 2
        axis_length = max(1, len(results) - 1)
        shift = places_from_middle * _METRIC_SPACING * axis_length
        points = {
            cycle + shift: result.measures[measure]
            for cycle, result in results.items()
            if measure in result.measures
        }
        svg.errors(axes, list(points), list(points.values()), label=measure, **look.of_line)
    svg.mark_changes(axes, (change.cycle for change in run.changes))
    svg.whole_numbers(axes, list(results))
    names = ["start" if cycle == 0 else str(cycle) for cycle in results]
    if 0 in results and len(results) <= _MAX_NAMED_TICKS:
        axes.set_xticks(list(results), names)
    svg.styled(axes, x="RAFT cycle", y="%", top=_AXIS_TOP)
    svg.legend(chart, axes, columns=5)
    # The summary gives the main metric's first and last value.
    main = "pass@1" if "pass@1" in measures else measures[0]
    measured_cycles = [cycle for cycle, result in results.items() if main in result.measures]
    first_and_last = dict.fromkeys((measured_cycles[0], measured_cycles[-1]))  # They may be equal.
    scores = [_score_text(cycle, results[cycle].measures[main]) for cycle in first_and_last]
    problems = next(iter(results.values())).problems
    finding = f"{main} on {plural(problems, 'held-out problem')} is {' and '.join(scores)}."
    intervals = {
        measure: [interval(result.measures.get(measure)) for result in results.values()]
        for measure in measures
    }
    caption = "Means over held-out problems with 95% confidence intervals"
    table = svg.by_column(caption, {"cycle": names, **intervals})
    return svg.render_plot(
        chart, "held-out", "Validation score by cycle", finding, table, wide=True
    )


def _score_text(cycle: int, estimate: Estimate) -> str:
    when = "at the start" if cycle == 0 else f"after cycle {cycle}"
    return f"{when} {interval(estimate)}"
