"""Puts together everything that a comparison of benchmark results has found."""

from dataclasses import asdict
from typing import Any

from haloforge.benchmark.compare import Comparison
from haloforge.benchmark.error_changes import error_counts
from haloforge.benchmark.parts import parts
from haloforge.benchmark.summary import falls

# The JSON comparison includes these fields of each model's result.
_FIELDS = {
    *("policy", "problems", "samples", "infra_errors", "complete"),
    *("at_fault", "trained_on", "measures"),
}


def warnings_of(comparison: Comparison) -> list[str]:
    """Returns the significant falls in a language or source, and the comparison's own warnings."""
    first = next(iter(comparison.results))
    compared = [(name, first) for name in comparison.pairs]
    return [*falls(comparison.results, compared), *comparison.warnings]


def comparison_tree(comparison: Comparison) -> dict[str, Any]:
    """Returns the comparison as plain values for JSON.

    Each problem under `wins` and `losses` has two numbers: the fraction of correct samples of the
    first model, and that of the compared model.
    """
    results = comparison.results
    reference, first = next(iter(results.items()))
    return {
        "reference": reference,
        "models": {name: result.model_dump(include=_FIELDS) for name, result in results.items()},
        "differences": {name: asdict(pair) for name, pair in comparison.pairs.items()},
        "parts": {
            name: {
                part.name: {"measure": part.measure, **asdict(part.difference)}
                for part in parts(results[name], first)
            }
            for name in comparison.pairs
        },
        "errors": [row._asdict() for row in error_counts(results)],
        "warnings": warnings_of(comparison),
    }
