"""`halo-forge model`."""

from pathlib import Path
from typing import Literal

import click

from haloforge.cli.options import FOLDER, fresh_option
from haloforge.console.output import json_option, show, to_stderr


@click.group("model")
def model_group() -> None:
    """Trained models as files."""


@model_group.command("merge")
@click.option("--model", required=True, help="Adapter folder.")
@click.option("--output", required=True, type=FOLDER, help="A new or an empty folder.")
@click.option(
    "--dtype",
    type=click.Choice(["auto", "bf16", "fp32"]),
    default="auto",
    show_default=True,
    help="Type of the weights. auto is bf16, or fp32 (twice the size) if rounding to bf16 would "
    "lose more than a tenth of the adapter's update.",
)
@click.option(
    "--check/--no-check",
    default=True,
    show_default=True,
    help="Load the merged model and compare its log-probabilities with the trainer's.",
)
@json_option
@fresh_option
def merge(
    model: str,
    output: Path,
    dtype: Literal["auto", "bf16", "fp32"],
    as_json: bool,
    fresh: bool,
    check: bool = True,
) -> None:
    """Writes an adapter and its base as one plain model folder."""
    from haloforge.model.names import check_model
    from haloforge.model.policy import resolve_policy
    from haloforge.store.outputs import Outputs, never

    outputs = Outputs([output], never, fresh)
    check_model(model)
    policy = resolve_policy(model)
    policy.require_mergeable()
    to_stderr(f"Merging {policy.name} into its base ...")
    from haloforge.model.export import export_merged

    with outputs.making() as [folder]:
        merged = export_merged(policy, folder, dtype, check)
    if merged.warning:
        click.echo(f"warning: {merged.warning}", err=True)
    if merged.check:
        click.echo(f"policy check: {merged.check}", err=True)
    tree = {
        "output": output,
        "dtype": merged.dtype,
        "kept_in_bf16": round(merged.kept_in_bf16, 4),
        "policy_check": merged.check and merged.check.model_dump(),
    }
    show(as_json, lambda: tree, lambda: str(output))
