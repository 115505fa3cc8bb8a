"""The `halo-forge data port` command, which ports Python problems to other languages."""

from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import click

from haloforge.cli.options import (
    FILE,
    PATH_OR_URI,
    allow_test_data_option,
    config_and_set_options,
    copy_option,
    fresh_option,
    map_option,
    settings_of,
)
from haloforge.console.names import plural
from haloforge.console.output import json_option, show

if TYPE_CHECKING:
    from haloforge.data.port.port import Ported

_SHOWN_IDS = 2  # Each reason for leaving problems out is shown with this many ids.


@click.command("port")
@click.argument("source", metavar="FILE", type=PATH_OR_URI)
@click.option(
    "--to",
    "languages",
    required=True,
    multiple=True,
    metavar="LANGUAGE",
    help="The language to port to: cpp, rust, go, java, csharp, javascript, typescript, lua or "
    "python. Repeat it, or separate several with commas.",
)
@click.option(
    "--output",
    type=FILE,
    help="The JSONL file to write.  [default: NAME-LANGUAGE.jsonl in this folder]",
)
@click.option(
    "--prompt",
    default="source",
    show_default=True,
    type=click.Choice(["source", "statement"]),
    help="Whether a prompt asks to translate the Python code, or keeps the original task. With "
    "source, more tests are made by mutating the recorded inputs.",
)
@copy_option
@map_option
@allow_test_data_option
@click.option("--seed", type=int, help="The random seed for mutated inputs.  [default: 0]")
@json_option
@fresh_option
@config_and_set_options
def port_command(
    source: str,
    languages: tuple[str, ...],
    output: Path | None,
    prompt: Literal["source", "statement"],
    copy: str | None,
    fields: dict[str, str],
    allow_test_data: bool,
    as_json: bool,
    fresh: bool,
    **options: Any,
) -> None:
    """Ports Python function problems to other languages.

    FILE holds problems with Python tests and a reference solution, or is a suite such as
    suite/humaneval, or any dataset that `data prepare` reads. The tests run in the sandbox, and
    their calls become tests that a solution cannot cheat. A stopped command resumes when it is
    repeated.

    \b
    Example:
        halo-forge data port train.jsonl --to rust --output rust.jsonl
        halo-forge data port mbpp --from mbpp.jsonl --to go
        halo-forge data port suite/humaneval --to cpp,go --prompt statement
    """
    settings = settings_of(**options)  # These come from --config, --set and --seed.
    from haloforge.data.port.port import port

    names = [name.strip() for each in languages for name in each.split(",")]
    stem = Path(source).name.partition(".")[0]
    output = output or Path("-".join([stem, *names]) + ".jsonl")
    ported = port(source, output, names, prompt, settings, fresh, copy, fields, allow_test_data)
    show(as_json, lambda: vars(ported) | {"output": str(output)}, lambda: _summary(ported))


def _summary(ported: "Ported") -> str:
    """Formats the result of porting: what was left out and why, and the problems per language."""
    lines = [plural(ported.problems, "problem")]
    for reason, ids in sorted(ported.left_out.items(), key=lambda item: -len(item[1])):
        examples = ", ".join(ids[:_SHOWN_IDS]) + (", ..." if len(ids) > _SHOWN_IDS else "")
        each = "each " if len(ids) > 1 else ""
        lines.append(f"  {len(ids)} left out, {each}because {reason} ({examples})")
    if ported.dropped_calls:
        calls = plural(ported.dropped_calls, "call")
        lines.append(f"  {calls} in the tests of the remaining problems could not be ported")
    counts = ", ".join(f"{count} in {language}" for language, count in ported.ports.items())
    lines.append(f"{ported.output}: {counts}")
    if ported.is_test_data:
        lines.append("These are marked as test data, so `data prepare` refuses to train on them.")
    return "\n".join(lines)
