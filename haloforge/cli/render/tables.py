"""Results as text."""

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Literal

from rich.box import Box
from rich.table import Table
from rich.text import Text

from haloforge.benchmark.compare import Comparison, protocol_of, with_short_names
from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result, faults_of
from haloforge.benchmark.summary import (
    Estimates,
    control_sentence,
    paired_differences,
    paired_name,
    signed,
)
from haloforge.console.names import at_fault, few, plural
from haloforge.console.output import standard_output
from haloforge.console.sanitize import one_line, visible
from haloforge.schema import UNSCORED, Outcome, num_scored

if TYPE_CHECKING:  # they import Ray, which takes seconds
    from haloforge.stages.references import ReferenceResult
    from haloforge.stages.rescore import Scores

Rows = list[list[str]]
"""A table, its head first."""
_MOST_ROWS = 12  # of a breakdown
_WHOLE = 100_000  # columns, more than any table has
_NUMBER = re.compile(r"[\d.,]+%?|-")
_RULED = Box("    \n    \n -- \n" + "    \n" * 5, ascii=True)
"""Only a line below the head."""


def results_table(results: Mapping[str, Result]) -> str:
    """Measures by model, their paired differences or a single model's breakdowns, and outcomes."""
    lines = estimates_table(
        {name: result.measures for name, result in results.items()}, paired_differences(results)
    )
    first = next(iter(results.values()))
    lines += _repairs_table(results)
    if len(results) == 1:
        lines += breakdowns_table(first)
    return "\n".join([*lines, "", *_facts(results)])


def comparison_table(comparison: Comparison, whole: bool = False) -> str:
    """`results_table` with differences to the first model only, the problems won and lost, and
    warnings where the models were measured differently. `whole`, for files, wraps no row and names
    some of those problems."""
    comparison = with_short_names(comparison)
    lines = _text(comparison_rows(comparison), whole) + _repairs_table(comparison.results)
    for name, pair in comparison.pairs.items() if whole else ():
        for what, problems in (("wins", pair.wins), ("losses", pair.losses)):
            if problems:
                lines.append(f"{name} {what}: {few(problems)}")
    lines += [f"warning: {line}" for line in comparison.warnings]
    return visible("\n".join([*lines, "", *_facts(comparison.results)]))


def comparison_rows(comparison: Comparison) -> list[Rows]:
    """The tables of measures, differences in percentage points, and problems won and lost."""
    results, pairs = comparison.results, comparison.pairs
    first = next(iter(results))
    tables = _estimates(
        {name: result.measures for name, result in results.items()},
        {paired_name(name, first): pair.differences for name, pair in pairs.items()},
    )
    won = [
        [f"{name} - {first}", *map(str, (p.problems, len(p.wins), len(p.losses), p.ties))]
        for name, p in pairs.items()
    ]
    return [*tables, [["by problem", "problems", "wins", "losses", "ties"], *won]]


def _repairs_table(results: Mapping[str, Result]) -> list[str]:
    """What later attempts bring, beside independent samples; empty where there are none."""
    head = ["repaired", "attempts", "pass@1", "resampled, same tokens", "difference"]
    rows = []
    for name, result in results.items():
        if found := result.repairs:
            others = [
                f"{found.resampled} ({found.samples:.2f} samples)"
                if found.resampled
                else "too few",
                signed(found.difference) if found.difference else "-",
            ]
            rows.append([name, str(found.attempts), str(found.repaired), *others])
    return ["", *columns([head, *rows])] if rows else []


def breakdowns_table(result: Result) -> list[str]:
    """One row for each difficulty, tag or language, if there are several, the largest first."""
    measures = [m for m in result.measures if not m.startswith(("compile@", "raw_"))]
    lines: list[str] = []
    for name, rows in result.breakdowns.items():
        problems = {
            value: max(each.problems for each in estimates.values())
            for value, estimates in rows.items()
            if estimates
        }
        largest = sorted(problems, key=lambda value: -problems[value])[:_MOST_ROWS]
        if len(problems) > 1:
            body = [[v, str(problems[v]), *_cells(rows[v], measures)] for v in largest]
            lines += ["", *columns([[name, "problems", *measures], *body])]
        if len(problems) > len(largest):
            lines.append(f"{len(problems) - len(largest)} more are in results.json")
    return lines


def _facts(results: Mapping[str, Result]) -> list[str]:
    """How it was measured, and the outcomes of each model's samples."""
    first = next(iter(results.values()))
    lines = [
        f"{plural(first.problems, 'problem')}, {plural(first.samples, 'sample')} each, "
        f"temperature {first.settings.temperature_text}; "
        "mean over problems [95% interval by bootstrap]"
    ]
    if protocol := _protocol(first):
        lines.append(protocol)
    for name, result in results.items():
        outcomes = ", ".join(
            f"{count} {outcome}" for outcome, count in sorted(result.outcomes.items())
        )
        shares = ", ".join(f"{share:.0%} {what}" for what, share in result.shares.items())
        tiers = ", ".join(sorted(result.sandbox_tiers))
        lines.append(f"{name}: {outcomes}; of them {shares}; sandbox {tiers}")
        if not result.complete:
            lines.append(
                f"{name}: INCOMPLETE, {result.infra_errors} samples lost to infrastructure errors"
            )
        if result.coverage:
            lines.append(f"{name}: {result.coverage}")
    if faults := faults_of(results.values()):
        lines.append(f"Left out of all metrics: {at_fault(faults)}")
    if not any(m.startswith("pass@") for result in results.values() for m in result.measures):
        lines.append("No problem has tests: only compilation was checked, not correctness.")
    return lines


def _protocol(result: Result) -> str:
    """The protocol by which a suite was measured; empty for other problems."""
    name, protocol = protocol_of(result), result.settings.protocol
    if name is None:
        return ""
    if protocol is None or protocol.harness is None:
        return "protocol own: not comparable with published scores of this suite"
    changed = f"; overridden: {', '.join(protocol.departures)}" if protocol.departures else ""
    return f"protocol {name}: {protocol.harness}{changed}"


def estimates_table(models: Estimates, differences: Estimates) -> list[str]:
    """One row for each measure, one column for each model; then differences in points."""
    sentence = control_sentence(differences)
    return [*_text(_estimates(models, differences)), *(["", sentence] if sentence else [])]


def _text(tables: Sequence[Rows], whole: bool = False) -> list[str]:
    """The tables' lines, with an empty one between two tables."""
    return [line for table in tables for line in ("", *columns(table, whole))][1:]


def _estimates(models: Estimates, differences: Estimates) -> list[Rows]:
    measures = [*dict.fromkeys(m for estimates in models.values() for m in estimates)]
    measures = [m for m in measures if m != "compile@1"]  # that is the compile rate
    # What no model ever does tells nothing: most write prose or a fence around their programs.
    measures = [
        m
        for m in measures
        if not m.startswith("raw_pass@") or any(e[m].mean for e in models.values() if m in e)
    ]

    def table(title: str, by_model: Estimates, text: Callable[[Estimate], str]) -> Rows:
        cells = [_cells(estimates, measures, text) for estimates in by_model.values()]
        head = [title, *(name.replace("_minus_", " - ") for name in by_model)]
        return [head, *map(list, zip(measures, *cells, strict=True))]

    tables = [table("metric", models, str)]
    return [*tables, table("paired difference", differences, signed)] if differences else tables


def _cells(
    estimates: Mapping[str, Estimate],
    measures: Sequence[str],
    text: Callable[[Estimate], str] = str,
) -> list[str]:
    return [text(estimates[m]) if m in estimates else "not measured" for m in measures]


def columns(rows: Sequence[Sequence[str]], whole: bool = False) -> list[str]:
    """The lines of a table with the first row as its head and numbers aligned right. Cells wrap on
    a narrow terminal; elsewhere, or if `whole`, each row is one line."""
    table = Table(box=_RULED, show_edge=False, padding=(0, 1, 0, 0), pad_edge=False)
    for head, *cells in zip(*rows, strict=True):
        numbers = cells and all(map(_NUMBER.fullmatch, cells))
        justify: Literal["left", "right"] = "right" if numbers else "left"
        table.add_column(Text(one_line(head)), justify=justify, overflow="fold")
    for row in rows[1:]:
        table.add_row(*(Text(one_line(cell)) for cell in row))
    console = standard_output(_WHOLE)
    console.width = _WHOLE if whole else console.width
    lines = console.render_lines(table, pad=False)
    return ["".join(segment.text for segment in line).rstrip() for line in lines]


def scores_table(found: "Scores", coverage: Coverage | None = None) -> str:
    """Outcomes with counts and rewards, then unscored samples, sandbox and toolchains."""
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
    lines.append(f"sandbox: {_counted(found.tiers)}; toolchains: {_counted(found.toolchains)}")
    return "\n".join(lines)


def _counted(counts: Counter[str]) -> str:
    return ", ".join(f"{name} ({count})" for name, count in counts.most_common() if count) or "none"


def proofs_table(proofs: Sequence["ReferenceResult"]) -> str:
    """One row for each reference solution that failed or could not be judged."""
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
