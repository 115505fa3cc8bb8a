"""The `halo-forge data generate` command, which has an LLM write problems and solutions.

This file only parses the options and prints the results.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import click

from haloforge.cli.options import (
    FILE,
    PATH_OR_URI,
    purpose_option,
    setting,
    settings_of,
    shared_options,
)
from haloforge.console.output import json_option, show
from haloforge.errors import HaloforgeError, InfraError

if TYPE_CHECKING:
    from haloforge.client.requests import RequestCounts
    from haloforge.config import Settings
    from haloforge.data.generate.filtering import Kept
    from haloforge.data.generate.generate import Plan
    from haloforge.data.generate.probes import Judge


@click.command("generate")
@click.option("--list", "listing", is_flag=True, help="List the included topics and backends.")
@click.option(
    "--topic",
    type=PATH_OR_URI,
    help="What the problems are about: a topic from --list, or a YAML file with a custom topic.",
)
@click.option(
    "--backend",
    help="The API to call: openai, deepseek, anthropic, ollama, haloforge, or the URL of an "
    "OpenAI-compatible API.  [default: the one that offers --model]",
)
@click.option("--output", type=FILE, help="The JSONL file to write.")
@click.option(
    "--model",
    "writer",
    help="The model that writes the problems, or the URL of its server.  [default: the backend's, "
    "see --list]",
)
@click.option(
    "--count",
    type=click.IntRange(1),
    help="The number of problems to request.  [default: the backend's, see --list]",
)
@purpose_option(
    "What to write: sft for conversations with their tests, problems for RAFT and "
    "benchmarks.  [default: sft]",
    default="sft",
)
@click.option("--dry-run", is_flag=True, help="Estimate the cost, and generate nothing.")
@setting(
    "generate.in_flight",
    "Maximum number of concurrent requests.  [default: 16, or 1 with ollama]",
    int,
)
@setting(
    "generate.requests_per_minute",
    "Maximum requests per minute, including retries.  [default: no limit]",
    float,
)
@setting(
    "generate.max_tokens",
    "The token budget for the whole output, counting both prompts and completions.  "
    "[default: no limit]",
    int,
)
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
    """Generates problems, tests and solutions with an LLM.

    It keeps the problems whose solution passes its tests in the sandbox. The others go to
    NAME.rejected.jsonl, with the reason. Completions are saved in OUTPUT.answers as they arrive, so
    a repeated command requests none of them again. The command overwrites only files that it wrote
    for the same topic and model.

    \b
    Example:
        halo-forge data generate --topic rust_async --backend ollama --output rust.jsonl
    """
    from haloforge.cli.render.data_trees import cost_tree, generated_tree, listing_tree
    from haloforge.data.generate import generate as command
    from haloforge.data.generate.generate import cost_line

    if listing:
        rows = ("\n".join(f"{k}: {v}" for k, v in row.items()) for row in command.listing())
        hint = "--topic also takes a YAML file, and --backend the URL of an OpenAI-compatible API."
        show(as_json, listing_tree, lambda: "\n\n".join([*rows, hint]))
        return
    if topic is None or output is None or not (backend or writer):
        raise click.UsageError(
            "give --topic, --output, and either --model or --backend; or use --list to see the "
            "topics and backends"
        )
    if backend is None:
        backend, writer = _backend_and_model(str(writer))
    settings = settings_of(**options)
    planned = command.plan(topic, backend, output, settings, writer, count, purpose, fresh)
    if dry_run:
        cost = command.dry_run(planned, fresh)
        show(as_json, lambda: cost_tree(cost, planned), lambda: cost_line(cost, planned.backend))
        return
    # Look for the API key and the compilers before any request is paid for.
    command.check_key_and_compiler(planned)
    from haloforge.console.progress import Report
    from haloforge.console.sanitize import visible

    # `answers` holds the completions saved so far, which are not requested or paid for again.
    with command.open_answers(planned, fresh) as answers:
        cost = command.cost_of(planned, answers)
        click.echo(visible(cost_line(cost, planned.backend)), err=as_json)
        # `requests` counts the API requests, and `kept` counts the rows written and rejected.
        requests, kept = command.generate(planned, answers, Report(), partial(_judging, settings))
    show(
        as_json,
        lambda: generated_tree(planned, requests, kept),
        lambda: _summary(planned, requests, kept),
    )
    if requests.given_up:
        raise InfraError(
            f"{requests.given_up} requests were not answered ({requests.why}); repeat the command "
            "to retry them"
        )
    if not kept.rows:
        raise HaloforgeError(
            f"{planned.output}: no generated problem passed the checks; the summary above gives "
            "the reasons"
        )


def _backend_and_model(writer: str) -> tuple[str, str | None]:
    """Infers the backend and the model from `--model` when `--backend` is not given.

    For a URL the model is None, which selects the first model that the server lists.
    """
    from haloforge.client.backends import backend_of
    from haloforge.store.storage import is_served

    if is_served(writer):
        return writer, None
    backend = backend_of(writer)
    if backend is None:
        raise click.UsageError(
            f"cannot tell which server has the model '{writer}'; add --backend with its URL or a "
            f"name from --list, or start `halo-forge serve --model {writer}` and add --backend "
            "haloforge"
        )
    return backend, writer


@contextmanager
def _judging(settings: "Settings") -> "Iterator[Judge]":
    """Starts the verifiers, and yields a function that tests generated solutions in the sandbox."""
    from haloforge.cli.starting import judging_session
    from haloforge.data.validate.references import judge_rows

    with judging_session(settings) as session:
        yield partial(judge_rows, session)


def _summary(planned: "Plan", requests: "RequestCounts", kept: "Kept") -> str:
    """Returns the closing message, which says how many rows were written and why others were
    not."""
    from haloforge.data.validate.fix import rejected_path

    row_kind = "conversations" if planned.purpose == "sft" else "problems"
    lines = [f"{planned.output}: {kept.rows} {row_kind} from {kept.read} completions"]
    lines += [f"  {number} left out: {reason}" for reason, number in kept.left_out.most_common()]
    if kept.left_out:
        lines.append(f"{rejected_path(planned.output)}: the rejected completions, with reasons")
    if kept.left_out["cut_off"]:
        lines.append(
            "Some completions were cut off. Allow more with --set generate.answer_tokens=N"
        )
    if requests.capped:
        lines.append("The --max-tokens budget is used up, so the remaining requests were not sent")
    return "\n".join(lines)
