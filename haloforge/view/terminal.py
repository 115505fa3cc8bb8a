"""Prints samples in a terminal for `halo-forge samples`.

Control characters in a model's output are made visible, so that the terminal does not act on them.
"""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import click
from rich.console import Console
from rich.rule import Rule
from rich.text import Text

from haloforge.console.output import plain, standard_output
from haloforge.console.sanitize import clipped, most_informative_line, visible
from haloforge.schema import Outcome
from haloforge.verify.error_groups import error_group
from haloforge.view.code import excerpt, problem_and_code
from haloforge.view.episodes import episode_turns
from haloforge.view.explain import failed_test, why_not_trained
from haloforge.view.filters import Filter, find
from haloforge.view.index import Index, Table
from haloforge.view.prompts import Problems
from haloforge.view.rows import FullSample, read_full_samples, with_current_table

_ROWS_PER_READ = 256
_MAX_NAME_WIDTH = 44
_MAX_LINE_CHARS = 240
_OUTCOME_WIDTH = 22
# The widths of the columns reward, tests, tokens and kept.
_NUMBER_WIDTHS = (7, 8, 8, 8)
_MAX_TEXT_CHARS = 20_000
# The line width that is used if the output is not a terminal.
_PLAIN_WIDTH = 140
_STYLES = {
    Outcome.PASSED: "green",
    Outcome.WRONG_ANSWER: "yellow",
    Outcome.COMPILE_ERROR: "red",
    Outcome.INFRA_ERROR: "bold",
    Outcome.PROBLEM_ERROR: "bold",
    Outcome.NO_CODE: "dim",
}


def print_samples(run: Path, wanted: Filter, limit: int, full: bool, as_json: bool) -> None:
    """Prints the first `limit` samples of the run that match the filter. Raises InputError if `run`
    is not a run's folder or if the filter is invalid."""
    index = Index(run)
    problems = Problems(run)
    table = index.table()
    matches = find(table, wanted).rows
    rows = matches[:limit].tolist()
    for fault in table.faults:
        click.echo(f"warning: {visible(fault)}", err=True)
    samples = _read_samples(index, table, rows)
    if as_json:
        for full_sample in samples:
            click.echo(json.dumps(plain(_record(full_sample, problems)), allow_nan=False))
        return
    console = standard_output(_PLAIN_WIDTH)
    if full:
        for full_sample in samples:
            _print_in_full(console, full_sample, problems)
    else:
        keys = (table.key(row) for row in rows)
        name_widths = (_sample_name(key.problem, key.number).cell_len for key in keys)
        _print_lines(console, samples, problems, min(_MAX_NAME_WIDTH, max(name_widths, default=0)))
    console.print(Text(f"{len(rows):,} of {len(matches):,} samples", "dim"))


def _read_samples(index: Index, table: Table, rows: list[int]) -> Iterator[FullSample]:
    """Reads the samples in these `rows` of the table, in chunks."""
    for begin in range(0, len(rows), _ROWS_PER_READ):
        yield from _read_chunk(index, table, rows[begin : begin + _ROWS_PER_READ])


def _read_chunk(index: Index, table: Table, rows: list[int]) -> list[FullSample]:
    """Reads the samples in these `rows` of the table. If a running job has merged the files of
    samples in the meantime, the samples are looked up by their keys in the new table."""

    def read(current: Table) -> list[FullSample]:
        if current is table:
            return read_full_samples(current, rows)
        current_rows = (current.find(*table.key(row)) for row in rows)
        return read_full_samples(current, [row for row in current_rows if row is not None])

    return with_current_table(index, read)


def _record(full_sample: FullSample, problems: Problems) -> dict[str, Any]:
    """Returns all fields of a sample for `--json`. JSON encoding escapes control characters."""
    _, code = problem_and_code(
        problems, full_sample.source, full_sample.sample, full_sample.verdict.get("patch")
    )
    return {
        "source": full_sample.source.key,
        "kind": full_sample.source.kind,
        **full_sample.sample,
        **full_sample.verdict,
        "cycle": full_sample.source.cycle,
        "kept": full_sample.rank is not None,
        "rank": full_sample.rank,
        "trained_in": full_sample.trained_in,
        "prompt": problems.prompt(full_sample.source, full_sample.sample),
        "code": code.code if code else None,
        "code_language": code.language if code else None,
        "invalid_utf8": full_sample.damaged,
        "faults": [*full_sample.faults.values()],
        "failed_test": test._asdict() if (test := failed_test(problems, full_sample)) else None,
        "error": error_group(full_sample.verdict["outcome"], full_sample.verdict["diagnostics"]),
        "why_not_trained": why_not_trained(full_sample),
    }


def _print_lines(
    console: Console, samples: Iterable[FullSample], problems: Problems, width: int
) -> None:
    """Prints a summary line for each sample, followed by a code excerpt and its main diagnostic."""
    heads = ("outcome", "reward", "tests", "tokens", "kept", "from")
    console.print(_table_row(Text("sample"), width, *heads), style="bold", no_wrap=True)
    for full_sample in samples:
        summary = _summary_row(full_sample, width)
        for text in (summary, *_detail_lines(full_sample, problems)):
            console.print(text, no_wrap=True, overflow="ellipsis")


def _summary_row(full_sample: FullSample, width: int) -> Text:
    """Returns a sample's row of the table. `width` is the width of the column of names."""
    sample = full_sample.sample
    verdict = full_sample.verdict
    total = verdict["tests_total"]
    return _table_row(
        _sample_name(sample["problem_id"], sample["index"]),
        width,
        visible(verdict["outcome"]),
        f"{verdict['reward']:.3g}",
        f"{verdict['tests_passed']}/{total}" if total else "",
        f"{sample['num_tokens']:,}",
        "" if full_sample.rank is None else f"{full_sample.rank + 1:,}",
        full_sample.source.title,
        style=_STYLES.get(verdict["outcome"], ""),
    )


def _detail_lines(full_sample: FullSample, problems: Problems) -> list[Text]:
    """Returns an excerpt of a sample's code, and then its main diagnostic."""
    verdict = full_sample.verdict
    diagnostics = "\n".join(full_sample.faults.values()) or verdict["diagnostics"]
    message = most_informative_line(diagnostics, _MAX_LINE_CHARS)
    # A compile error's location may be on another line of the diagnostics, so search them all.
    # For other outcomes, lines with a location are warnings that do not explain the outcome.
    is_compile_error = verdict["outcome"] == Outcome.COMPILE_ERROR
    text_with_location = f"{message}\n{diagnostics}" if is_compile_error else message
    _, code = problem_and_code(
        problems, full_sample.source, full_sample.sample, verdict.get("patch")
    )
    code_lines = excerpt(visible(code.code) if code else "", text_with_location)
    lines = [Text(f"    {line}", "dim") for line in code_lines]
    if message:
        lines.append(Text(f"    {message}"))
    if scores := _scores(verdict):
        lines.append(Text(visible(f"    {', '.join(scores)}")))
    return lines


def _scores(verdict: dict[str, Any]) -> list[str]:
    return [f"{name} {score:.3g}" for name, score in (verdict["scores"] or {}).items()]


def _sample_name(problem: str, index: int) -> Text:
    shown = clipped(visible(problem).replace("\n", " "), _MAX_LINE_CHARS)[0]
    return Text.assemble(shown, (f" #{index}", "dim"))


def _table_row(name: Text, width: int, outcome: str, *cells: str, style: str = "") -> Text:
    """Lays out one row of the table. `cells` are the four numeric columns and the source."""
    name = name.copy()
    name.truncate(width, overflow="ellipsis", pad=True)
    outcome = f"{outcome:<{_OUTCOME_WIDTH}}"
    *numbers, source = cells
    aligned = "".join(f"{text:>{size}}" for text, size in zip(numbers, _NUMBER_WIDTHS, strict=True))
    return Text.assemble(name, "  ", (outcome, style), aligned, "  ", (source, "dim"))


def _print_in_full(console: Console, full_sample: FullSample, problems: Problems) -> None:
    """Prints one sample in full: its prompt, code, diagnostics and failed test."""
    problem, code = problem_and_code(
        problems, full_sample.source, full_sample.sample, full_sample.verdict.get("patch")
    )
    sample = full_sample.sample
    verdict = full_sample.verdict
    name = f"{visible(sample['problem_id'])} #{sample['index']}"
    console.print(Rule(Text(name, "bold"), align="left"))
    kept = "not kept" if full_sample.rank is None else f"kept at rank {full_sample.rank + 1:,}"
    details = (
        full_sample.source.title,
        verdict["outcome"],
        f"reward {verdict['reward']:.3g}",
        *_scores(verdict),
        f"{verdict['tests_passed']}/{verdict['tests_total']} tests",
        f"{sample['num_tokens']:,} tokens ({sample['end_reason'] or sample['finish_reason']})",
        kept,
        verdict["toolchain"] or "no toolchain",
        verdict["sandbox_tier"],
        sample["sample_id"],
        *([f"repairs {sample['parent']}"] if sample["parent"] else []),
    )
    console.print(Text(visible(" · ".join(details)), "dim"))
    if full_sample.damaged:
        console.print(Text(f"not valid UTF-8: {', '.join(full_sample.damaged)}", "yellow"))
    for fault in full_sample.faults.values():
        console.print(Text(visible(fault), "yellow"))
    missing = f"(not available: {problem.why_not})"
    prompt = problems.prompt(full_sample.source, full_sample.sample)
    texts = episode_turns(sample) or {"Prompt": missing if prompt is None else prompt}
    for title, text in texts.items():
        _print_text(console, title, text)
    shown = code.code if code else sample["completion"]
    _print_text(console, "Code" if code else "Completion (no code was found)", shown)
    _print_text(console, "Diagnostics", verdict["diagnostics"])
    if test := failed_test(problems, full_sample):
        for title, text in (
            (f"Input of test {test.number}", test.input),
            ("Expected output", test.expected),
            ("Actual output", test.actual),
        ):
            _print_text(console, title, text if text.strip() else "(empty)")
    if why := why_not_trained(full_sample):
        console.print(Text.assemble(("Not trained on: ", "bold"), visible(why)))


def _print_text(console: Console, title: str, text: str) -> None:
    if not text.strip():
        return
    shown, num_cut = clipped(text.strip("\n"), _MAX_TEXT_CHARS)
    console.print(Text(title, "bold"))
    console.print(Text(visible(shown)))
    if num_cut:
        console.print(Text(f"{num_cut:,} more characters; --json has all of it", "dim"))
