"""Formats the results of benchmarks and of `halo-forge verify` as text tables.

A paired difference compares two models on the same problems.
"""

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Literal

from rich.box import Box
from rich.table import Table
from rich.text import Text

from haloforge.benchmark.compare import Comparison, protocol_of, with_short_names
from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.findings import warnings_of
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result, faults_of, trained_on_in
from haloforge.benchmark.summary import (
    Estimates,
    control_sentence,
    falls,
    paired_differences,
    paired_name,
    pairs,
    signed,
    worse_sentence,
)
from haloforge.cli.render.failures import Rows, error_table, parts_table
from haloforge.console.names import abbreviated_list, at_fault, plural, seen_in_training
from haloforge.console.output import standard_output
from haloforge.console.sanitize import one_line, visible
from haloforge.schema import UNSCORED, Outcome, num_scored

if TYPE_CHECKING:  # These modules import Ray, which takes seconds.
    from haloforge.stages.references import ReferenceResult
    from haloforge.stages.rescore import Scores

_MAX_BREAKDOWN_ROWS = 12
_UNLIMITED_WIDTH = 100_000  # A console width, in characters, at which no table wraps.
_NUMERIC_CELL = re.compile(r"[+-]?[\d.,]+%?|-")  # Examples are `1,024`, `12.5%` and `-`.
_HEADER_RULE_ONLY = Box("    \n    \n -- \n" + "    \n" * 5, ascii=True)
"""A table style whose only border is a line below the header. Rich draws a `Box` from eight lines
of four characters, of which the third line is that border."""


def results_table(results: Mapping[str, Result]) -> str:
    """Returns each model's metrics and the outcomes of its samples as text.

    It adds paired differences for several models, and breakdown tables for a single model.
    """
    lines = estimates_table(
        {name: result.measures for name, result in results.items()}, paired_differences(results)
    )
    first = next(iter(results.values()))
    lines += _repairs_table(results)
    if len(results) == 1:
        lines += breakdowns_table(first)
    names = [*results]
    tables = [parts_table(names[-1], names[0], results) if names[1:] else [], error_table(results)]
    for table in filter(None, tables):
        lines += ["", *columns(table)]
    lines += falls(results, pairs(results))
    return "\n".join([*lines, "", *_summary_lines(results)])


def comparison_table(comparison: Comparison, whole: bool = False) -> str:
    """Returns a comparison of several models with the first one as text.

    It shows the metrics, the paired differences, the numbers of problems won and lost, and warnings
    if the models were evaluated differently. With `whole`, which is meant for files, rows are not
    wrapped and some of the won and lost problems are named.
    """
    comparison = with_short_names(comparison)
    lines = _table_lines(comparison_rows(comparison), whole) + _repairs_table(comparison.results)
    if whole:
        for name, pair in comparison.pairs.items():
            for label, problems in (("wins", pair.wins), ("losses", pair.losses)):
                if problems:
                    lines.append(f"{name} {label}: {abbreviated_list(problems)}")
    lines += [f"warning: {line}" for line in warnings_of(comparison)]
    return visible("\n".join([*lines, "", *_summary_lines(comparison.results)]))


def comparison_rows(comparison: Comparison) -> list[Rows]:
    """Returns the tables of metrics, differences in percentage points, languages and sources,
    errors, and wins and losses."""
    results = comparison.results
    first = next(iter(results))
    tables = _metric_tables(
        {name: result.measures for name, result in results.items()},
        {paired_name(name, first): pair.differences for name, pair in comparison.pairs.items()},
    )
    wins_table = [["by problem", "problems", "wins", "losses", "ties"]]
    for name, pair in comparison.pairs.items():
        counts = (pair.problems, len(pair.wins), len(pair.losses), pair.ties)
        wins_table.append([f"{name} - {first}", *map(str, counts)])
    tables += [parts_table(name, first, results) for name in comparison.pairs]
    return [*filter(None, [*tables, error_table(results), wins_table])]


def _repairs_table(results: Mapping[str, Result]) -> list[str]:
    """Returns a table that compares repair attempts with spending the same tokens on new samples.

    In a repair attempt, the model is told why its program failed and tries again.
    The list of lines is empty if no model made repair attempts.
    """
    head = ["repaired", "attempts", "pass@1", "resampled, same tokens", "difference"]
    rows = []
    for name, result in results.items():
        if repairs := result.repairs:
            resampling_cells = [
                f"{repairs.resampled} ({repairs.samples:.2f} samples)"
                if repairs.resampled
                else "too few",
                signed(repairs.difference) if repairs.difference else "-",
            ]
            rows.append([name, str(repairs.attempts), str(repairs.repaired), *resampling_cells])
    return ["", *columns([head, *rows])] if rows else []


def breakdowns_table(result: Result) -> list[str]:
    """Returns the lines of tables with the metrics by difficulty, tag, language or source.

    Each table lists its largest groups first. A breakdown with only one group is left out.
    """
    measures = [m for m in result.measures if not m.startswith(("compile@", "raw_"))]
    lines: list[str] = []
    # For example, `name` is "difficulty", and `groups` maps "easy" and "hard" to their estimates.
    for name, groups in result.breakdowns.items():
        num_problems = {
            value: max(each.problems for each in estimates.values())
            for value, estimates in groups.items()
            if estimates
        }
        largest = sorted(num_problems, key=lambda value: -num_problems[value])[:_MAX_BREAKDOWN_ROWS]
        if len(num_problems) > 1:
            body = [
                [group, str(num_problems[group]), *_cells(groups[group], measures)]
                for group in largest
            ]
            lines += ["", *columns([[name, "problems", *measures], *body])]
        if len(num_problems) > len(largest):
            lines.append(f"{len(num_problems) - len(largest)} more are in results.json")
    return lines


def _summary_lines(results: Mapping[str, Result]) -> list[str]:
    """Returns lines that describe the evaluation's settings and each model's outcomes."""
    first = next(iter(results.values()))
    lines = [
        f"{plural(first.problems, 'problem')}, {plural(first.samples, 'sample')} each, "
        f"temperature {first.settings.temperature_text}; "
        "mean over problems [95% interval by bootstrap]"
    ]
    if protocol := _protocol_line(first):
        lines.append(protocol)
    for name, result in results.items():
        outcomes = ", ".join(
            f"{count} {outcome}" for outcome, count in sorted(result.outcomes.items())
        )
        # The shares are the fractions of samples that have no code, were cut off, and so on.
        shares = ", ".join(f"{share:.0%} {what}" for what, share in result.shares.items())
        tiers = ", ".join(sorted(result.sandbox_tiers))
        lines.append(f"{name}: {outcomes}; of them {shares}; sandbox {tiers}")
        if not result.complete:
            lines.append(
                f"{name}: INCOMPLETE, {result.infra_errors} samples lost to infrastructure errors"
            )
        if result.coverage:  # This is the pass rate if tasks without a verdict count as failed.
            lines.append(f"{name}: {result.coverage}")
    if faults := faults_of(results.values()):
        lines.append(f"Left out of all metrics: {at_fault(faults)}")
    if trained := trained_on_in(results.values()):
        lines.append(f"Left out of all metrics: {seen_in_training(trained)}")
    if not any(m.startswith("pass@") for result in results.values() for m in result.measures):
        lines.append("No problem has tests: only compilation was checked, not correctness.")
    return lines


def _protocol_line(result: Result) -> str:
    """Returns a line that says whether a public benchmark suite was run as its official harness
    runs it, or in haloforge's own way. Returns "" for problems that are not from a suite."""
    name = protocol_of(result)
    protocol = result.settings.protocol
    if name is None:
        return ""
    if protocol is None or protocol.harness is None:
        return "protocol own: not comparable with published scores of this suite"
    changed = f"; overridden: {', '.join(protocol.departures)}" if protocol.departures else ""
    return f"protocol {name}: {protocol.harness}{changed}"


def estimates_table(models: Estimates, differences: Estimates) -> list[str]:
    """Returns the lines of a table with a row for each metric and a column for each model.

    A table of the paired differences, in percentage points, follows if there are any.
    """
    lines = _table_lines(_metric_tables(models, differences))
    # These sentences say whether RAFT beat the control, a model that got more SFT instead of RAFT,
    # and whether a model got worse.
    sentences = [*filter(None, (control_sentence(differences), worse_sentence(differences)))]
    return [*lines, "", *sentences] if sentences else lines


def _table_lines(tables: Sequence[Rows], whole: bool = False) -> list[str]:
    """Returns the lines of all `tables`, with an empty line between two tables."""
    lines: list[str] = []
    for index, table in enumerate(tables):
        if index > 0:
            lines.append("")
        lines += columns(table, whole)
    return lines


def _metric_tables(models: Estimates, differences: Estimates) -> list[Rows]:
    """Returns the table of metrics by model, and that of paired differences if there are any."""
    all_measures = dict.fromkeys(measure for estimates in models.values() for measure in estimates)
    measures = [measure for measure in all_measures if _is_worth_showing(measure, models)]
    tables = [_metric_table("metric", measures, models, str)]
    if differences:
        tables.append(_metric_table("paired difference", measures, differences, signed))
    return tables


def _is_worth_showing(measure: str, models: Estimates) -> bool:
    if measure == "compile@1":
        return False  # It would repeat the compile rate.
    if measure.startswith("raw_pass@"):
        # It is usually 0, because most models put prose or a code fence around their programs.
        return any(each[measure].mean for each in models.values() if measure in each)
    return True


def _metric_table(
    title: str, measures: Sequence[str], by_model: Estimates, text: Callable[[Estimate], str]
) -> Rows:
    """Returns a table with a row for each measure and a column for each model. `text` formats a
    cell."""
    model_columns = [_cells(estimates, measures, text) for estimates in by_model.values()]
    head = [title, *(name.replace("_minus_", " - ") for name in by_model)]
    rows = [list(row) for row in zip(measures, *model_columns, strict=True)]
    return [head, *rows]


def _cells(
    estimates: Mapping[str, Estimate],
    measures: Sequence[str],
    text: Callable[[Estimate], str] = str,
) -> list[str]:
    return [text(estimates[m]) if m in estimates else "not measured" for m in measures]


def columns(rows: Sequence[Sequence[str]], whole: bool = False) -> list[str]:
    """Formats `rows` as a table whose header is the first row, and returns its lines.

    Numeric columns are right-aligned. Cells wrap on a narrow terminal. If the output is not a
    terminal, or if `whole` is true, each row is one line.
    """
    table = Table(box=_HEADER_RULE_ONLY, show_edge=False, padding=(0, 1, 0, 0), pad_edge=False)
    for head, *cells in zip(*rows, strict=True):
        is_numeric = cells and all(map(_NUMERIC_CELL.fullmatch, cells))
        justify: Literal["left", "right"] = "right" if is_numeric else "left"
        table.add_column(Text(one_line(head)), justify=justify, overflow="fold")
    for row in rows[1:]:
        table.add_row(*(Text(one_line(cell)) for cell in row))
    console = standard_output(_UNLIMITED_WIDTH)
    console.width = _UNLIMITED_WIDTH if whole else console.width
    lines = console.render_lines(table, pad=False)
    return ["".join(segment.text for segment in line).rstrip() for line in lines]


def scores_table(found: "Scores", coverage: Coverage | None = None) -> str:
    """Returns a table of outcomes with their counts and mean rewards.

    `found.rewards` holds the sum of the rewards for each outcome. Lines about unscored samples, the
    sandbox and the toolchains follow the table.
    """
    scored = num_scored(found.outcomes)
    rows = [
        [outcome, str(count), f"{count / scored:.1%}", f"{found.rewards[outcome] / count:.2f}"]
        for outcome, count in found.outcomes.most_common()
        if outcome not in UNSCORED
    ]
    lines = columns([["outcome", "samples", "fraction", "reward"], *rows])
    mean = f", mean reward {found.rewards.total() / scored:.3f}" if scored else ""
    lines += ["", f"{plural(scored, 'sample')} scored{mean}"]
    if found.lost:
        lines.append(
            f"INCOMPLETE: {found.lost} samples lost to infrastructure errors (infra_error); "
            "repeat the command to score them"
        )
    if found.at_fault:
        samples = found.outcomes[Outcome.PROBLEM_ERROR]
        lines.append(f"not scored: {at_fault(sorted(found.at_fault), samples)}")
    if coverage:
        lines.append(str(coverage))
    lines.append(
        f"sandbox: {_counts_text(found.tiers)}; toolchains: {_counts_text(found.toolchains)}"
    )
    return "\n".join(lines)


def _counts_text(counts: Counter[str]) -> str:
    """Formats counts as in `gcc (12), python (3)`, or as `none`."""
    return ", ".join(f"{name} ({count})" for name, count in counts.most_common() if count) or "none"


def failed_references_table(proofs: Sequence["ReferenceResult"]) -> str:
    """Returns a table of the reference solutions that failed or could not be judged."""
    rows = [
        [
            result.problem.problem_id,
            result.language,
            result.verdict.outcome,
            "".join(result.verdict.diagnostics.splitlines()[:1]),
        ]
        for result in proofs
    ]
    return "\n".join(columns([["problem", "language", "outcome", "diagnostics"], *rows]))
