"""The commands `halo-forge view` and `halo-forge samples`, which show the samples of a run."""

from pathlib import Path
from typing import Any

import click

from haloforge.cli.options import LOCAL


@click.command("view")
@click.argument("run", type=LOCAL)
@click.option("--host", default="127.0.0.1", show_default=True, help="The address to listen on.")
@click.option(
    "--port",
    default=8400,
    show_default=True,
    type=click.IntRange(0, 65535),
    help="The port to listen on. 0 picks a free one.",
)
@click.option("--require-token", is_flag=True, help="Require a token from this machine too.")
def view_command(run: Path, host: str, port: int, require_token: bool) -> None:
    """Shows a run's samples in a web browser, until you press Ctrl-C.

    RUN is the output folder of a run. New samples appear while it is running. Access from other
    machines needs a token. Set it in HALOFORGE_VIEW_TOKEN, or use the generated one in the printed
    address.

    \b
    Example:
        halo-forge view runs/first
    """
    from haloforge.view.server import serve

    serve(run, host, port, require_token)


@click.command("samples")
@click.argument("run", type=LOCAL)
@click.option(
    "--cycle",
    type=int,
    help="Show only this RAFT cycle. 0 is the evaluation before the first cycle.",
)
@click.option(
    "--source",
    help="Show only this source: samples (for training), evaluation, or the name of a benchmark.",
)
@click.option(
    "--outcome",
    multiple=True,
    help="Show only this outcome: no_code, compile_error, compiled_with_warnings, compiled, "
    "runtime_error, timeout, memory_limit, output_limit, wrong_answer, passed, infra_error "
    "or problem_error. May be repeated.",
)
@click.option(
    "--problem",
    default="",
    help="Show only the problem with this id or, if there is none, those whose id contains it.",
)
@click.option(
    "--text",
    default="",
    help="Show only samples with this text in the completion or diagnostics. Case is ignored.",
)
@click.option(
    "--error",
    default="",
    metavar="GROUP",
    help="Show only the failures of this error group, as a benchmark names it, such as E0308.",
)
@click.option("--min-reward", type=float, help="Show only samples with at least this reward.")
@click.option("--max-reward", type=float, help="Show only samples with at most this reward.")
@click.option(
    "--kept/--not-kept",
    default=None,
    help="Show only samples that were trained on, or only those that were not.",
)
@click.option(
    "--sort",
    default="commits",
    show_default=True,
    help="The order: commits (as they were stored), reward or tokens (lowest first), -reward or "
    "-tokens (highest first).",
)
@click.option(
    "--limit",
    default=20,
    show_default=True,
    type=click.IntRange(min=1),
    metavar="N",
    help="Print at most N samples.",
)
@click.option(
    "--full",
    is_flag=True,
    help="Also show the prompt, the code, the failed test and why a sample was not trained on.",
)
@click.option(
    "--json",
    "as_json",
    is_flag=True,
    help="Print one JSON object per sample, with every stored field.",
)
def samples_command(
    run: Path, outcome: tuple[str, ...], limit: int, full: bool, as_json: bool, **filters: Any
) -> None:
    """Prints a run's samples, filtered by outcome, problem, reward or text.

    RUN is the output folder of a pipeline, RAFT or a benchmark.

    \b
    Example:
        halo-forge samples runs/first --outcome wrong_answer --full
    """
    from haloforge.view.filters import Filter
    from haloforge.view.terminal import print_samples

    print_samples(run, Filter(outcomes=outcome, **filters), limit, full, as_json)
