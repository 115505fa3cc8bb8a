"""Builds the tables that say where and why models fail."""

from collections.abc import Mapping
from pathlib import Path
from shlex import quote
from urllib.parse import urlencode

from haloforge.benchmark.error_changes import error_counts
from haloforge.benchmark.parts import parts
from haloforge.benchmark.results import Result
from haloforge.benchmark.summary import signed
from haloforge.console.sanitize import clipped, visible
from haloforge.store.remote import displayed_location

Rows = list[list[str]]
"""A table as a list of rows, with the header row first."""
_MAX_GROUPS = 8
_EXAMPLE_CHARS = 70


def error_table(results: Mapping[str, Result]) -> Rows:
    """Returns the error groups that changed most, or the largest ones of a single model."""
    several = len(results) > 1
    rows = []
    for group, example, samples, change in error_counts(results)[:_MAX_GROUPS]:
        shown, more = clipped(example, _EXAMPLE_CHARS)
        changed = [f"{change:+.1%}"] if several else []
        rows.append([group, *map(str, samples.values()), *changed, shown + "…" * bool(more)])
    counts = [*results, "change"] if several else ["samples"]
    return [["error group", *counts, "example"], *rows] if rows else []


def parts_table(later: str, earlier: str, results: Mapping[str, Result]) -> Rows:
    """Returns a row for each language and source, if the problems have several."""
    rows = [
        [
            part.name,
            str(part.difference.problems),
            part.measure,
            f"{part.earlier:.1%}",
            f"{part.later:.1%}",
            signed(part.difference),
        ]
        for part in parts(results[later], results[earlier])
    ]
    head = ["language or source", "problems", "metric", earlier, later, "paired difference"]
    return [head, *rows] if rows else []


def examples_line(results: Mapping[str, Result], folders: Mapping[str, Path]) -> str:
    """Says how to see the samples of the first error group, in the model that has most of them."""
    for first in error_counts(results)[:1]:
        folder = folders[max(first.samples, key=first.samples.__getitem__)]
        link = f"http://127.0.0.1:8400/?{urlencode({'error': first.group})}"
        command = f"halo-forge view {quote(displayed_location(folder))}"
        return visible(f"Examples of a group: `{command}`, then {link}")
    return ""
