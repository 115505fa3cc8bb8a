"""Formats a comparison of benchmark results as Markdown or JSON.

A model wins a problem if its pass rate on it is higher than the reference's, and loses
it if it is lower.
"""

import json
from dataclasses import asdict
from typing import Any

from haloforge.benchmark.compare import Comparison, with_short_names
from haloforge.cli.render.tables import Rows, comparison_rows
from haloforge.console.sanitize import one_line

# The JSON comparison includes these fields of each model's result.
_FIELDS = {
    *("policy", "problems", "samples", "infra_errors", "complete"),
    *("at_fault", "trained_on", "measures"),
}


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
    warnings = "\n".join(f"- warning: {one_line(line)}" for line in comparison.warnings)
    note = "Means over problems with 95% intervals; differences are paired, in percentage points."
    return "\n\n".join(filter(None, [*map(_markdown_table, tables), warnings, note]))


def comparison_json(comparison: Comparison) -> str:
    """Returns each model's result and its differences from the first model as a JSON string."""
    return json.dumps(comparison_tree(comparison), indent=2)


def comparison_tree(comparison: Comparison) -> dict[str, Any]:
    """Returns the comparison as plain values for JSON.

    Each problem under `wins` and `losses` has two numbers: the fraction of correct samples of the
    first model, and that of the compared model.
    """
    results = comparison.results
    return {
        "reference": next(iter(results)),
        "models": {name: result.model_dump(include=_FIELDS) for name, result in results.items()},
        "differences": {name: asdict(pair) for name, pair in comparison.pairs.items()},
        "warnings": comparison.warnings,
    }


def _markdown_table(rows: Rows) -> str:
    return "\n".join(
        "| " + " | ".join(one_line(cell).replace("|", "\\|") for cell in line) + " |"
        for line in [rows[0], ["---"] * len(rows[0]), *rows[1:]]
    )
