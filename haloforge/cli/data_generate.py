"""`halo-forge data generate`."""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import click

from haloforge.cli.options import FILE, PLACE, purpose_option, setting, settings_of, shared_options
from haloforge.console.output import json_option, show
from haloforge.errors import HaloforgeError, InfraError

if TYPE_CHECKING:
    from haloforge.client.asking import RequestCounts
    from haloforge.config import Settings
    from haloforge.data.generate.generate import Plan
    from haloforge.data.generate.keeping import Kept
    from haloforge.data.generate.probes import Judge


@click.command("generate")
@click.option("--list", "listing", is_flag=True, help="Show the known topics and backends.")
@click.option("--topic", type=PLACE, help="A name from --list, or a YAML file of your own.")
@click.option("--backend", help="A name from --list, or the URL of an OpenAI-compatible API.")
@click.option("--output", type=FILE, help="JSONL to write.")
@click.option("--model", "writer", help="Who writes.  [default: the backend's]")
@click.option("--count", type=click.IntRange(1), help="Requests.  [default: the backend's]")
@purpose_option("Rows that train (with their tests), or problems.  [default: sft]", default="sft")
@click.option("--dry-run", is_flag=True, help="Say what it will cost, and stop.")
@setting("generate.in_flight", "Requests at once.  [default: 16, with Ollama 1]", int)
@setting("generate.requests_per_minute", "[default: as many as are answered]", float)
@setting("generate.max_tokens", "Tokens to pay for at most, in all.", int)
@json_option
@shared_options
def generate_command(
    listing: bool,
    topic: str | None,
    backend: str | None,
    output: Path | None,
    writer: str | None,
    count: int | None,
    purpose: Literal["sft", "problems"],
    dry_run: bool,
    as_json: bool,
    fresh: bool,
    **options: Any,
) -> None:
    """Has an LLM write problems with tests and solutions, and keeps those that hold.

    Each solution must pass its tests in the sandbox. Answers are stored in OUTPUT.answers as they
    come, and none is requested twice; NAME.rejected.jsonl holds the rejected ones with the reason.
    Only files that this command wrote for the same topic and model are replaced.
    """
    from haloforge.cli.render.data_trees import cost_tree, generated_tree, listing_tree
    from haloforge.data.generate import generate as command
    from haloforge.data.generate.generate import cost_line

    if listing:
        rows = ("\n".join(f"{k}: {v}" for k, v in row.items()) for row in command.listing())
        more = "Or a topic of your own in YAML, and any URL of an OpenAI-compatible API."
        show(as_json, listing_tree, lambda: "\n\n".join([*rows, more]))
        return
    if topic is None or backend is None or output is None:
        raise click.UsageError("give --topic, --backend and --output (or --list)")
    settings = settings_of(**options)
    planned = command.plan(topic, backend, output, settings, writer, count, purpose, fresh)
    if dry_run:
        cost = command.dry_run(planned, fresh)
        show(as_json, lambda: cost_tree(cost, planned), lambda: cost_line(cost, planned.backend))
        return
    command.check_able(planned)
    from haloforge.console.progress import Report
    from haloforge.console.sanitize import visible

    # SIGTERM stops it like Ctrl-C. A session does the same, but requests are sent outside of one.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with command.open_answers(planned, fresh) as answers:
        cost = command.cost_of(planned, answers)
        click.echo(visible(cost_line(cost, planned.backend)), err=as_json)
        asked, kept = command.generate(planned, answers, Report(), partial(_judging, settings))
    show(as_json, lambda: generated_tree(planned, asked, kept), lambda: _text(planned, asked, kept))
    if asked.given_up:
        raise InfraError(
            f"{asked.given_up} requests were not answered ({asked.why}); the same command asks "
            "for them again"
        )
    if not kept.rows:
        raise HaloforgeError(f"{planned.output}: no answer holds")


@contextmanager
def _judging(settings: "Settings") -> "Iterator[Judge]":
    from haloforge.data.validate.references import judge_rows
    from haloforge.runtime.session import Session

    with Session(settings) as session:
        yield partial(judge_rows, session)


def _text(planned: "Plan", asked: "RequestCounts", kept: "Kept") -> str:
    from haloforge.data.validate.fix import rejected_path

    what = "conversations" if planned.purpose == "sft" else "problems"
    lines = [f"{planned.output}: {kept.rows} {what} of {kept.read} answers"]
    lines += [f"  {number} not there: {reason}" for reason, number in kept.left_out.most_common()]
    if kept.left_out:
        lines.append(f"{rejected_path(planned.output)}: those, and why")
    if kept.left_out["cut_off"]:
        lines.append("--set generate.answer_tokens=N requests longer answers for those cut off")
    if asked.capped:
        lines.append("--max-tokens is reached: the rest was not asked for")
    return "\n".join(lines)
