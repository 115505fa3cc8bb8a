"""The `halo-forge verify` command, which scores stored completions or reference solutions."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import (
    FILE,
    FORMATS,
    LOCAL,
    PATH_OR_URI,
    settings_of,
    shared_options,
    verifier_option,
)
from haloforge.cli.starting import judging_session
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, to_stderr
from haloforge.errors import InputError

if TYPE_CHECKING:
    from haloforge.config import Settings


@click.command("verify")
@click.option(
    "--input",
    "source",
    type=LOCAL,
    help=f"The completions to score: a file ({FORMATS}), or a folder of Parquet files such as a "
    "run's samples.",
)
@click.option(
    "--problems",
    type=PATH_OR_URI,
    help="The problems that the rows of --input name by problem_id: a file, a bundled set such "
    "as starter, or suite/NAME.",
)
@click.option(
    "--references",
    type=PATH_OR_URI,
    help="Instead of --input, test the reference solutions of these problems: a file, a bundled "
    "set such as starter, or suite/NAME.",
)
@verifier_option
@click.option(
    "--output",
    type=FILE,
    help="With --input, the .parquet file for the verdicts (required). With --references, a .txt "
    "or .jsonl file for the ids of failing problems.",
)
@json_option
@shared_options
def verify_command(
    source: Path | None,
    problems: str | None,
    references: str | None,
    output: Path | None,
    as_json: bool,
    fresh: bool,
    **options: Any,
) -> None:
    """Scores stored completions, or tests the reference solutions of problems.

    No model is loaded. Each row of --input has a `completion` or bare `code`, and either a
    `problem_id` from --problems or the problem's own fields. With --references, the exit code is 1
    if a solution fails.

    \b
    Example:
        halo-forge verify --input samples.jsonl --problems starter --output out.parquet
        halo-forge verify --references problems.jsonl --output failing.txt
    """
    settings = settings_of(**options)
    if references is not None and source is None and problems is None:
        _verify_references(settings, references, output, fresh, as_json)
    elif references is None and source is not None and output is not None:
        _verify_samples(settings, source, problems, output, fresh, as_json)
    else:
        raise click.UsageError("give --input and --output, or --references")


def _verify_samples(
    settings: "Settings",
    source: Path,
    problems: str | None,
    output: Path,
    fresh: bool,
    as_json: bool,
) -> None:
    """Judges the stored completions in `source`, writes the verdicts, and prints a summary."""
    if source.exists():
        to_stderr(f"Reading {source} ...")
    from haloforge.cli.render.tables import scores_table
    from haloforge.cli.render.trees import scores_tree
    from haloforge.console.progress import Report
    from haloforge.stages.rescore import plan, rescore, scores

    # `plan` validates the input without judging it. `found` summarizes the input's rows.
    rescoring = plan(settings, source, problems, output, fresh)
    report = Report()
    if rescoring.found.unused:
        report.say(f"{source}: fields not used: {', '.join(sorted(rescoring.found.unused))}")
    if 2 * rescoring.found.chat_answers > rescoring.found.rows and not rescoring.complete:
        raise InputError(
            f"{source}: {rescoring.found.chat_answers} of {rescoring.found.rows} completions have "
            "a code fence, as chat answers do, but their problems expect a continuation of the "
            "prompt's code; store only the code that follows the prompt"
        )
    if not rescoring.tested:
        report.say(f"{source}: no problem has tests, so only compilation is checked")
    if rescoring.complete:
        report.say(f"verify: all {rescoring.found.rows} verdicts exist already")
    else:
        with judging_session(settings, rescoring.found.rows) as session:
            rescore(session, rescoring)
    totals = scores(output)
    # For tasks that ask for edits, the coverage is the pass rate over the whole set, including the
    # tasks without a verdict. It is None if that does not apply.
    coverage = rescoring.coverage()
    text = f"{scores_table(totals, coverage)}\nVerdicts: {output}"
    show(as_json, lambda: scores_tree(totals, output, coverage), lambda: text)


def _verify_references(
    settings: "Settings", source: str, output: Path | None, fresh: bool, as_json: bool
) -> None:
    """Tests the reference solutions of the problems in `source`, and raises unless all pass."""
    to_stderr(f"Reading {source} ...")
    from haloforge.cli.render.tables import failed_references_table
    from haloforge.cli.render.trees import reference_results_tree
    from haloforge.errors import HaloforgeError, InfraError
    from haloforge.stages.references import check_references, plan, write_failed

    settings, problems = plan(settings, source, output, fresh)
    with judging_session(settings, len(problems)) as session:
        results = check_references(session, problems)
    # A result is `lost` after an infrastructure error, and `holds` if its solution passed.
    lost = [result for result in results if result.lost]
    failed = [result for result in results if not result.holds and not result.lost]
    if output is not None:
        write_failed(output, failed)

    def text() -> str:
        lines = [failed_references_table([*failed, *lost])] if failed or lost else []
        checked = f"{plural(len(problems), 'problem')}, {plural(len(results), 'solution')}"
        lines.append(f"{checked}: {len(failed)} fail")
        lines += [f"Ids of the problems that fail: {output}"] if output is not None else []
        return "\n".join(lines)

    show(as_json, lambda: reference_results_tree(len(problems), results, output), text)
    if failed:
        raise HaloforgeError(
            f"{len(failed)} of {len(results)} reference solutions fail; fix these solutions or "
            "their tests, or leave their problems out"
        )
    if lost:
        with_fresh = " with --fresh" if output is not None else ""
        raise InfraError(
            f"{len(lost)} of {len(results)} reference solutions could not be judged, because of "
            f"infrastructure errors; repeat the command{with_fresh} to retry"
        )
