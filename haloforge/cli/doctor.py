"""The `halo-forge doctor` command, which checks that this machine is ready for a run."""

from dataclasses import replace
from typing import Any

import click

from haloforge.cli.options import TOOLCHAINS, setting, settings_of, settings_options
from haloforge.console.output import json_option, show


@click.command("doctor")
@setting(
    "verify.verifier",
    f"The toolchain that must be installed: {TOOLCHAINS}. auto requires gcc and python.  "
    "[default: auto]",
)
@click.option(
    "--run",
    is_flag=True,
    help="Test with a real model: train it, sample from it and load new weights into the engine. "
    "Takes a few minutes.",
)
@click.option(
    "--part",
    "parts",
    multiple=True,
    type=click.Choice(["train", "cycle", "steps"]),
    help="Run only this part of --run: train tests training without Ray or vLLM, cycle runs "
    "two RAFT cycles without a verifier, and steps runs two short cycles at full size. May be "
    "repeated.  [default: all]",
)
@json_option
@settings_options
def doctor_command(run: bool, parts: tuple[str, ...], as_json: bool, **options: Any) -> None:
    """Checks that this machine is ready, and says how to fix what is not.

    It checks package versions, hardware, GPUs, the sandbox, toolchains, Ray and models. With
    --address or RAY_ADDRESS it also checks that the cluster is reachable and accepts the token.
    Without --run or --part, nothing is started or changed. The exit code is 3 if something required
    is missing.

    With --json it prints {"ok", "checks": [{"name", "status", "found", "advice"}]}. A status is ok,
    warning or fault.

    \b
    Example:
        halo-forge doctor --verifier rust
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
    # Secrets are masked in the text that says what each check found.
    findings = [replace(each, found=redacted(each.found)) for each in checks]
    show(
        as_json,
        lambda: findings_json(findings),
        lambda: print_findings(Console(highlight=False, emoji=False), findings),
    )
    faults = [each.name for each in findings if each.status is Status.FAULT]
    if faults:
        raise ResourceError(f"these checks failed: {', '.join(faults)}; see their results above")
