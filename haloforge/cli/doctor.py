"""`halo-forge doctor`."""

from dataclasses import replace
from typing import Any

import click

from haloforge.cli.options import setting, settings_of, settings_options
from haloforge.console.output import json_option, show


@click.command("doctor")
@setting(
    "verify.verifier", "Toolchain that runs need.  [default: auto, which needs gcc and python]"
)
@click.option("--run", is_flag=True, help="Train, sample and swap for real, for some minutes.")
@click.option(
    "--part",
    "parts",
    multiple=True,
    type=click.Choice(["train", "cycle"]),
    help="Of --run only this; 'train' starts neither Ray nor vLLM.  [default: all]",
)
@json_option
@settings_options
def doctor_command(run: bool, parts: tuple[str, ...], as_json: bool, **options: Any) -> None:
    """Checks whether this machine has what runs need, and says how to get the rest.

    Versions, machine, GPUs, sandbox, toolchains, Ray (with --address or RAY_ADDRESS whether it can
    be reached and accepts the token), models. Exit code 3 where something is missing; without
    --run nothing is started or changed. --json: {"ok", "checks": [{"name", "status", "found",
    "advice"}]}, where a status is ok, warning or fault.
    """
    settings = settings_of(**options)
    if not as_json:
        click.echo("Checking this machine ...")
    from rich.console import Console

    from haloforge.cli.render.findings import print_findings
    from haloforge.console.secrets import redacted
    from haloforge.doctor.checks import PARTS, examine, findings_json, prove
    from haloforge.doctor.finding import Status
    from haloforge.errors import ResourceError

    checks = prove(settings, parts or PARTS) if run or parts else examine(settings)
    findings = [replace(each, found=redacted(each.found)) for each in checks]
    show(
        as_json,
        lambda: findings_json(findings),
        lambda: print_findings(Console(highlight=False, emoji=False), findings),
    )
    faults = [each.name for each in findings if each.status is Status.FAULT]
    if faults:
        raise ResourceError(f"what runs need is missing or wrong: {', '.join(faults)}")
