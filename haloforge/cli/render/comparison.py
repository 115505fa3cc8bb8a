"""Formats a comparison of benchmark results or runs as text or Markdown.

A model wins a problem if its pass rate on it is higher than the reference's, and loses
it if it is lower.
"""

from typing import TYPE_CHECKING

from haloforge.benchmark.compare import Comparison, with_short_names
from haloforge.benchmark.findings import warnings_of
from haloforge.cli.render.failures import Rows, examples_line
from haloforge.cli.render.tables import columns, comparison_rows, comparison_table
from haloforge.console.sanitize import one_line

if TYPE_CHECKING:  # This module imports matplotlib.
    from haloforge.report.runs import RunComparison

_CURVES_AS_TEXT = ("validation pass@1", "pass rate", "SFT loss")


def runs_text(runs: "RunComparison", whole: bool) -> str:
    """Returns the scores, the settings that differ and the curves as text. `whole` is for files."""
    blocks = [comparison_table(runs.scores, whole)] if runs.scores else []
    blocks += ["\n".join(columns(table, whole)) for table in _training_tables(runs)]
    return "\n\n".join([*blocks, *_closing_lines(runs)])


def runs_markdown(runs: "RunComparison") -> str:
    blocks = [comparison_markdown(runs.scores)] if runs.scores else []
    blocks += map(_markdown_table, _training_tables(runs))
    return "\n\n".join([*blocks, *_closing_lines(runs)])


def _training_tables(runs: "RunComparison") -> list[Rows]:
    tables = [runs.settings_rows()]
    for title, curve in runs.curves.items():
        if title in _CURVES_AS_TEXT or title.endswith(" score"):
            (unit, *names), *rows = curve.rows()
            tables.append([[f"{title} by {unit}", *names], *rows])
    return [*filter(None, tables)]


def _closing_lines(runs: "RunComparison") -> list[str]:
    examples = examples_line(runs.scores.results, runs.folders) if runs.scores else ""
    return [*filter(None, (runs.note, examples))]


def comparison_markdown(comparison: Comparison) -> str:
    """Returns the comparison as Markdown: the metrics, the problems won and lost, and warnings."""
    comparison = with_short_names(comparison)
    first = next(iter(comparison.results))
    tables = comparison_rows(comparison)
    for name, pair in comparison.pairs.items():
        # Each problem that was won or lost has the pass rates of the first model and of this one.
        changed = sorted({**pair.wins, **pair.losses}.items())
        rows = [[problem, *(f"{rate:.0%}" for rate in rates)] for problem, rates in changed]
        if rows:
            header = [f"problem: {name}", first, name]
            tables.append([header, *rows])
    warnings = "\n".join(f"- warning: {one_line(line)}" for line in warnings_of(comparison))
    note = "Means over problems with 95% intervals; differences are paired, in percentage points."
    return "\n\n".join(filter(None, [*map(_markdown_table, tables), warnings, note]))


def _markdown_table(rows: Rows) -> str:
    return "\n".join(
        "| " + " | ".join(one_line(cell).replace("|", "\\|") for cell in line) + " |"
        for line in [rows[0], ["---"] * len(rows[0]), *rows[1:]]
    )
