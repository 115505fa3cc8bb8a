"""The `halo-forge report` command, which rebuilds the HTML report of a run."""

from pathlib import Path

import click

from haloforge.cli.options import FILE, LOCAL, fresh_option
from haloforge.console.output import json_option, show, to_stderr
from haloforge.errors import InputError


@click.command("report")
@click.argument("run", nargs=-1, required=True, type=LOCAL)
@click.option(
    "--output", type=FILE, help="The page to write for several runs.  [default: comparison.html]"
)
@json_option
@fresh_option
def report_command(run: tuple[Path, ...], output: Path | None, as_json: bool, fresh: bool) -> None:
    """Rebuilds RUN/report.html from the files of a run, and prints its path.

    RUN is the output folder of a pipeline, RAFT, SFT or a benchmark. The run need not be finished.
    Several runs get one page, with the settings that differ and their curves side by side.

    \b
    Example:
        halo-forge report runs/first
        halo-forge report models/raft models/raft-faster
    """
    if len(run) > 1:
        _compare(run, output or Path("comparison.html"), as_json, fresh)
    elif output:
        raise click.UsageError("--output needs several runs; one run's page is RUN/report.html")
    else:
        _rebuild(run[0], as_json, fresh)


def _rebuild(run: Path, as_json: bool, fresh: bool) -> None:
    if not run.is_dir():
        raise InputError(f"{run}: not a folder; expected the output folder of a run")
    # Announce the work before the slow import, unless the folder has no JSON file and so is no run.
    if any(run.glob("*.json")):
        to_stderr(f"Reading {run} ...")
    from haloforge.report.page import is_run, write_page

    if not is_run(run):
        raise InputError(
            f"{run}: not the output folder of a pipeline, RAFT, SFT or a benchmark; give the "
            "--output of one of these"
        )
    written = write_page(run, fresh)
    tree = {"report": written.path, "warnings": [warning.text for warning in written.warnings]}
    # With --json, `tree` is printed. Otherwise only the report's path is.
    show(as_json, lambda: tree, lambda: str(written.path))


def _compare(runs: tuple[Path, ...], output: Path, as_json: bool, fresh: bool) -> None:
    from haloforge.report.runs import compare_runs
    from haloforge.report.runs_page import write_comparison

    compared = compare_runs(runs)
    write_comparison(compared, output, fresh)
    warnings = compared.scores.warnings if compared.scores else []
    show(as_json, lambda: {"report": output, "warnings": warnings}, lambda: str(output))
