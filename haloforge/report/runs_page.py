"""Writes a page that shows several runs side by side."""

from pathlib import Path

from matplotlib.ticker import PercentFormatter

from haloforge.benchmark.compare import with_short_names
from haloforge.console.sanitize import visible
from haloforge.report.page import facts, svg, template
from haloforge.report.page.words import first_to_last
from haloforge.report.runs import Curve, RunComparison
from haloforge.store.outputs import Outputs, written_as

_is_comparison = written_as("<!doctype html>\n.*: comparison of runs</title>\n.*</html>\n*")
_FEW_POINTS = 30  # A curve with more points has no markers.


def write_comparison(runs: RunComparison, path: Path, fresh: bool = False) -> None:
    """Raises InputError if `path` holds something else, unless `fresh` archives that."""
    scores = runs.scores and with_short_names(runs.scores)
    head, *rows = runs.settings_rows() or [[]]
    text = template("comparison.html.j2").render(
        title=visible(", ".join(runs.names)),
        note=runs.note,
        compared=facts.comparison_tables(scores.results) if scores else [],
        warnings=[visible(line) for line in scores.warnings] if scores else [],
        settings=svg.Table("Settings that differ", head, rows, words=len(head)),
        plots=[_plot(f"curve-{n}", *each) for n, each in enumerate(runs.curves.items())],
    )
    with Outputs([path], _is_comparison, fresh).temporary_paths() as [temporary]:
        temporary.write_text(text, "utf-8")


def _plot(key: str, title: str, curve: Curve) -> svg.Plot:
    chart, (axes,) = svg.canvas(svg.HALF, 3.3)
    trends = []
    for number, (name, points) in enumerate(curve.points.items()):
        look = svg.LOOKS[number % len(svg.LOOKS)].of_line
        if len(points) > _FEW_POINTS:
            look |= {"marker": "", "lw": 1.2}
        # Matplotlib reads text between dollar signs as a formula.
        label = visible(name).replace("$", r"\$")
        axes.plot([*points], [*points.values()], label=label, clip_on=False, **look)
        if points:
            trends.append(f"{visible(name)} {first_to_last([*points.values()], curve.formatted)}")
    svg.whole_numbers(axes, curve.positions)
    if curve.number_format.endswith("%"):
        axes.yaxis.set_major_formatter(PercentFormatter(1))
    svg.styled(axes, x=curve.unit)
    svg.legend(chart, axes, columns=2)
    head, *rows = curve.rows()
    table = svg.Table(f"{title} by {curve.unit}", head, rows)
    return svg.render_plot(chart, key, title[0].upper() + title[1:], f"{'; '.join(trends)}.", table)
