"""`halo-forge plan`."""

from pathlib import Path
from typing import Any

import click

from haloforge.cli.options import LOCAL, given_options, model_option, settings_of
from haloforge.console.output import json_option, show


@click.command("plan")
@model_option
@click.option(
    "--rates-from",
    "measured",
    type=LOCAL,
    help="A finished RAFT run, whose speed the hours are estimated by.",
)
@json_option
@given_options
def plan_command(measured: Path | None, as_json: bool, **options: Any) -> None:
    """Shows, without a cluster, where all goes, what memory it takes, and whether that fits.

    The machines are the settings plan.nodes, plan.gpus_per_node, plan.gpu_memory_gb, ... Exit code
    3 where it does not fit.
    """
    settings = settings_of(**options)
    if not as_json:
        click.echo("Planning ...")  # not on standard error, where a refusal is the only line
    from haloforge.plan.fit import plan
    from haloforge.plan.table import plan_json, plan_text

    planned = plan(settings, measured)
    show(as_json, lambda: plan_json(planned), lambda: plan_text(planned, settings))
    planned.require_fit()
