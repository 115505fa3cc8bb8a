"""`halo-forge report`."""

from pathlib import Path

import click

from haloforge.cli.options import LOCAL, fresh_option
from haloforge.console.output import json_option, show, to_stderr
from haloforge.errors import InputError


@click.command("report")
@click.argument("run", type=LOCAL)
@json_option
@fresh_option
def report_command(run: Path, as_json: bool, fresh: bool) -> None:
    """Writes RUN/report.html again, from what the folder RUN holds, and prints its path.

    RUN is the folder of a pipeline, of RAFT, of SFT or of a benchmark, finished or not.
    """
    if not run.is_dir():
        raise InputError(f"{run}: no folder")
    if any(run.glob("*.json")):  # or it is no run, which the next line says
        to_stderr(f"Reading {run} ...")
    from haloforge.report.page import is_run, write_page

    if not is_run(run):
        raise InputError(
            f"{run}: no run folder, neither of a pipeline, of RAFT, of SFT nor of a benchmark"
        )
    written = write_page(run, fresh)
    tree = {"report": written.path, "warnings": [warning.text for warning in written.warnings]}
    show(as_json, lambda: tree, lambda: str(written.path))
