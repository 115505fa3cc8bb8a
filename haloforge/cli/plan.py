"""The `halo-forge plan` command, which estimates a run's memory, disk space and time."""

from pathlib import Path
from typing import Any

import click

from haloforge.cli.options import LOCAL, config_and_set_options, setting, settings_of
from haloforge.console.names import plural
from haloforge.console.output import json_option, show


@click.command("plan")
@setting(
    "model",
    "The model to plan for: a Hugging Face id, a model or adapter folder, smollm2-135m or "
    "granite-350m.  "
    "[default: Qwen/Qwen2.5-Coder-7B-Instruct if the plan has GPUs, smollm2-135m otherwise]",
)
@click.option(
    "--rates-from",
    "measured",
    type=LOCAL,
    help="The folder of a finished RAFT run, or the file that make test-gpu wrote. Its measured "
    "speed is used to estimate the time.",
)
@json_option
@config_and_set_options
def plan_command(measured: Path | None, as_json: bool, **options: Any) -> None:
    """Estimates a run's memory, disk space and time, without a cluster.

    It shows where engines, trainers and verifiers would run, and whether they fit. Describe the
    machines with settings such as plan.nodes, plan.gpus_per_node and plan.gpu_memory_gb. Without
    them, the plan is for this machine and its GPUs. The exit code is 3 if the run does not fit.

    \b
    Example:
        halo-forge plan --config my.yaml --set plan.gpus_per_node=8
    """
    settings = settings_of(**options)
    if not as_json:
        # The notice goes to standard output, so that an error is the only line on standard error.
        click.echo("Planning ...")
    from haloforge.plan.fit import plan
    from haloforge.plan.table import plan_json, plan_text
    from haloforge.runtime.memory import with_local_gpus

    # `with_local_gpus` returns the same object unless it has filled in this machine's GPUs.
    original_settings = settings
    settings = with_local_gpus(settings)
    if settings is not original_settings and not as_json:
        gpus = plural(settings.plan.gpus_per_node, "GPU")
        click.echo(f"Using this machine's {gpus}, as plan.gpus_per_node is not set.")
    planned = plan(settings, measured)
    show(as_json, lambda: plan_json(planned), lambda: plan_text(planned, settings))
    planned.require_fit()
