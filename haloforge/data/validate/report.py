"""Builds the report of `data validate`, and writes it as JSON or prints it as tables.

That command checks the rows of SFT or problem files. A fault makes a row invalid, and a warning
does not. It also runs each problem's reference solution on its tests, and looks for
contamination, which means rows that contain a problem of a public benchmark.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import numpy as np
from rich.console import Console
from rich.table import Table

from haloforge import __version__
from haloforge.console.names import plural
from haloforge.console.sanitize import one_line, visible
from haloforge.data.validate.benchmarks import Benchmarks
from haloforge.data.validate.contamination import Index
from haloforge.data.validate.results import Results, Rules
from haloforge.data.validate.rows import FAULTS, WARNINGS, Fault, Kind
from haloforge.files.jsonl import write_lines
from haloforge.store.outputs import Outputs, written_as

Findings = dict[str, Any]
"""The validation report, which has counts and the first few rows with each kind of fault."""

# Matches indented JSON whose first two fields are `made_by` and `files`, as `write_report` writes.
_REPORT_TEXT = r'\{\n  "made_by": "haloforge [^\n]*\n  "files": .*\n\}\n'
is_report = written_as(_REPORT_TEXT)
"""Tests whether a file is an earlier validation report, which may be overwritten."""
# The number of example rows that are printed for each kind of fault or warning.
_EXAMPLES_SHOWN = 3
# The maximum number of languages or licences that are printed in one line.
_MAX_NAMES = 6


def findings(
    results: Results,
    files: Sequence[str],
    rules: Rules,
    model: str,
    benchmarks: Benchmarks,
    index: Index | None,
    judged: int | None,
) -> Findings:
    """Builds the report from the `results` of checking each row of `files`.

    `rules` are the command's settings, and `model` is the model whose tokenizer counted the
    tokens. `index` holds the benchmark problems that the rows were compared with, and `judged`
    is the number of reference solutions that were tested. Each is None if the user skipped that
    check.
    """
    faults = ((row, fault) for row, row_faults in results.faults() for fault in row_faults)
    wrong = int(results.bad.sum())
    benchmark_of_task = index.benchmarks if index else []
    return {
        "made_by": f"haloforge {__version__}",
        "files": list(files),
        "rows": len(results),
        "good": len(results) - wrong,
        "wrong": wrong,
        "faults": _by_kind(FAULTS, faults, results, rules.listed),
        "warnings": _by_kind(WARNINGS, results.warnings(), results, rules.listed),
        "tokens": _token_statistics(results, model, rules.max_length),
        "languages": dict(results.languages.most_common()),
        "licences": dict(results.licences.most_common()),
        "references": {
            "judged": judged or 0,
            "passed": (judged or 0) - results.references_failed,
            "skipped": "not asked for" if judged is None else None,
        },
        "contamination": {
            # `by_solution_only` counts the problems whose prompts are too short to compare.
            "compared": {
                name: {"problems": benchmark_of_task.count(name), "by_solution_only": short}
                for name, short in (index.num_short_prompts().items() if index else ())
            },
            "not_at_hand": benchmarks.missing,
            "skipped": "not asked for" if index is None else None,
        },
        "rules": asdict(rules),
    }


def _by_kind(
    kinds: Mapping[Kind, str],
    faults: Iterable[tuple[int, Fault]],
    results: Results,
    max_examples: int,
) -> dict[str, Any]:
    """Returns, for each kind of fault, its meaning, the number of rows that have it, and at most
    `max_examples` examples."""
    listed: dict[str, dict[str, Any]] = {
        str(kind): {"meaning": meaning, "rows": 0, "listed": []} for kind, meaning in kinds.items()
    }
    last_row: dict[str, int] = {}
    for row, (kind, why) in faults:
        entry = listed[kind]
        # A row counts once, even if it has two faults of the same kind.
        if last_row.get(kind) != row:
            entry["rows"] += 1
        last_row[kind] = row
        if len(entry["listed"]) < max_examples:
            file, line = results.place(row)
            entry["listed"].append({"file": file, "line": line, "why": why})
    return listed


def _token_statistics(results: Results, model: str, max_length: int) -> dict[str, Any]:
    counts = results.facts["tokens"]
    counts = counts[counts >= 0]  # A row whose tokens could not be counted has -1.
    tokens: dict[str, Any] = {"model": model, "rows": len(counts), "max_length": max_length}
    if len(counts):
        shortest, median, p95, longest = np.percentile(counts, [0, 50, 95, 100])
        over = int((counts > max_length).sum())
        tokens |= {
            "min": int(shortest),
            "median": float(median),
            "p95": float(p95),
            "max": int(longest),
        }
        tokens |= {"over_max_length": over, "share_over_max_length": over / len(counts)}
    return tokens


def write_report(path: Path | Outputs, report: Findings) -> None:
    """Writes the report as JSON. The file appears only when it is complete."""
    outputs = Outputs([path], is_report) if isinstance(path, Path) else path
    with outputs.temporary_paths() as [temporary]:
        write_lines(temporary, [json.dumps(report, ensure_ascii=False, indent=2)])


def print_findings(report: Findings) -> None:
    """Prints the report as tables."""
    console = Console(highlight=False)
    table = Table("", "kind", "rows", "meaning")
    examples = []
    for title in ("fault", "warning"):
        for kind, entry in report[f"{title}s"].items():
            if entry["rows"]:
                table.add_row(title, kind, str(entry["rows"]), entry["meaning"])
                examples += [
                    f"{kind}: {_where(each)}" for each in entry["listed"][:_EXAMPLES_SHOWN]
                ]
    if table.row_count:
        console.print(table)
    tokens = report["tokens"]
    references = report["references"]
    lines = [
        f"{report['rows']} rows: {report['good']} good, {report['wrong']} wrong",
        (
            f"tokens ({tokens['model']}): min {tokens['min']}, median {tokens['median']:g}, p95 "
            f"{tokens['p95']:g}, max {tokens['max']}; {tokens['share_over_max_length']:.1%} over "
            f"{tokens['max_length']}"
            if "min" in tokens
            else "tokens: no row could be read"
        ),
        f"languages: {_shares_line(report['languages'])}",
        f"licences: {_shares_line(report['licences'])}",
        (
            f"references: not judged ({references['skipped']})"
            if references["skipped"]
            else f"references: {references['passed']} of {references['judged']} pass"
        ),
        # The caller adds the entry `weak` to the report after `findings` has built it.
        *_weak_lines(report.get("weak", {})),
        *_benchmark_lines(report["contamination"]),
        *examples,
    ]
    for line in lines:
        console.print(visible(line), soft_wrap=True, markup=False)


def _where(listed: Mapping[str, Any]) -> str:
    return one_line(f"{listed['file']}, line {listed['line']}: {listed['why']}")


def _shares_line(counts: Mapping[str, int]) -> str:
    """Formats counts as shares, such as "python 75.0%, cpp 25.0%"."""
    total = sum(counts.values())
    shares = [f"{one_line(name)} {count / total:.1%}" for name, count in counts.items()]
    more = len(shares) - _MAX_NAMES
    return ", ".join(shares[:_MAX_NAMES]) + (f" and {more} more" if more > 0 else "")


def _weak_lines(weak: Mapping[str, Any]) -> list[str]:
    """Describes the search for tests that accept wrong programs. Probes are empty or constant
    programs, and mutants are reference solutions with a small change. Both should fail."""
    lines = []
    if weak.get("probes") or weak.get("problem_ids"):
        found = plural(len(weak["problem_ids"]), "problem")
        advice = "; --weak FILE lists them for raft.exclude" if weak["problem_ids"] else ""
        lines.append(f"weak tests: {found}{advice}")
    if weak.get("mutants"):
        lines.append(f"mutants: {weak['mutants_passed']} of {weak['mutants']} pass")
    if weak.get("not_judged"):
        lines.append(f"weak tests: {plural(weak['not_judged'], 'program')} could not be judged")
    return lines


def _benchmark_lines(contamination: Mapping[str, Any]) -> list[str]:
    if contamination["skipped"]:
        return [f"benchmarks: not compared ({contamination['skipped']})"]
    compared = [f"{name} ({each['problems']})" for name, each in contamination["compared"].items()]
    lines = [f"benchmarks compared: {', '.join(compared)}"]
    if contamination["not_at_hand"]:
        lines.append(f"benchmarks not available: {', '.join(contamination['not_at_hand'])}")
    return lines
