"""`halo-forge data mine`."""

import re
import shlex
import textwrap
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import FILE, PLACE, setting, settings_of, shared_options
from haloforge.cli.starting import names_cluster
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, to_stderr
from haloforge.errors import InputError

if TYPE_CHECKING:
    from haloforge.data.mine.mine import Mined

_SHOWN_FUNCTIONS = 20


@click.command("mine")
@click.argument("source", metavar="PROJECT", type=PLACE)
@click.option("--output", required=True, type=FILE, help="The JSONL file of training problems.")
@click.option(
    "--kind",
    default="functions",
    show_default=True,
    type=click.Choice(["functions", "bugs"]),
    help="Whether a problem asks to write a function, or to fix a bug that was put into it.",
)
@click.option(
    "--bugs-per-function",
    type=click.IntRange(1),
    default=4,
    show_default=True,
    help="Maximum number of bugs from one function.",
)
@click.option(
    "--edit-format",
    type=click.Choice(["function", "search-replace"]),
    default="function",
    show_default=True,
    help="The form of a fix in the prompts and references of bugs.",
)
@setting("verify.environment", "The project's libraries, from `halo-forge env prepare`.")
@click.option(
    "--tests",
    multiple=True,
    metavar="PATH",
    help="A folder or file of tests in the project; may be repeated.  [default: all tests]",
)
@click.option(
    "--keep",
    multiple=True,
    metavar="PATTERN",
    help="Files to copy although they are ignored or look secret; may be repeated.",
)
@click.option("--pytest-args", default="", metavar="TEXT", help="More options for pytest.")
@click.option(
    "--variable",
    "variables",
    multiple=True,
    metavar="NAME=VALUE",
    help="An environment variable for the tests, stored in each problem; may be repeated.",
)
@click.option(
    "--test-fraction",
    default=0.2,
    show_default=True,
    type=click.FloatRange(0, 1, max_open=True),
    help="The fraction of problems to hold out, in whole files.",
)
@click.option(
    "--prompt-tokens",
    default=768,
    show_default=True,
    type=click.IntRange(1),
    help="Maximum tokens in a prompt, including its context.",
)
@click.option(
    "--answer-tokens",
    default=512,
    show_default=True,
    type=click.IntRange(1),
    help="Maximum tokens in a function's body.",
)
@setting("model", "The model whose tokenizer counts the tokens.  [default: smollm2-135m]")
@click.option(
    "--seed", type=int, help="The random seed that chooses the held-out files.  [default: 0]"
)
@json_option
@shared_options
def mine_command(
    source: str,
    output: Path,
    tests: tuple[str, ...],
    test_fraction: float,
    prompt_tokens: int,
    answer_tokens: int,
    as_json: bool,
    fresh: bool,
    keep: tuple[str, ...] = (),
    pytest_args: str = "",
    variables: tuple[str, ...] = (),
    kind: str = "functions",
    bugs_per_function: int = 4,
    edit_format: str = "function",
    **options: Any,
) -> None:
    """Turns the tested functions of a Python project into problems.

    PROJECT is a folder or a .tar.gz archive with tests for pytest or unittest. It is not changed.
    Held-out problems and a copy of the project are written beside the output. A stopped command
    resumes when it is repeated.

    \b
    Example:
        halo-forge data mine ../toolz --output problems.jsonl
    """
    settings = settings_of(**options)
    if kind != "bugs" and (bugs_per_function, edit_format) != (4, "function"):
        raise InputError("--bugs-per-function and --edit-format need --kind bugs")
    if wrong := [each for each in variables if not re.match(r"[A-Za-z_]\w*=", each)]:
        raise InputError(f"--variable: expected NAME=VALUE, not '{wrong[0]}'")
    try:
        arguments = shlex.split(pytest_args)
    except ValueError as error:
        raise InputError(f"--pytest-args: {error}") from None
    to_stderr(f"Reading {source} ...")
    from haloforge.data.mine.mine import Choices, mine
    from haloforge.model.bases import BUNDLED
    from haloforge.model.policy import resolve_policy

    tokenizer = resolve_policy(settings.model or BUNDLED).base.tokenizer()

    def count(text: str) -> int:
        return len(tokenizer.encode(text, add_special_tokens=False, verbose=False))

    choices = Choices(
        tests,
        prompt_tokens,
        answer_tokens,
        test_fraction,
        keep=keep,
        pytest_args=arguments,
        variables=variables,
        kind=kind,
        bugs_per_function=bugs_per_function,
        edit_format=edit_format,
    )
    mined = mine(source, output, choices, settings, count, names_cluster(settings), fresh)
    show(as_json, lambda: asdict(mined), lambda: _summary(mined, test_fraction))


def _names(ids: list[str]) -> str:
    """The functions' names without their files, as an indented paragraph."""
    names = [each.rpartition("::")[2] for each in ids[:_SHOWN_FUNCTIONS]]
    if len(ids) > len(names):
        names.append(f"and {len(ids) - len(names)} more, which --json lists")
    indent = " " * 6
    return textwrap.fill(", ".join(names), 100, initial_indent=indent, subsequent_indent=indent)


def _summary(mined: "Mined", test_fraction: float) -> str:
    from haloforge.data.mine.found import REMEDIES

    held_out = f"{mined.test_output}: {plural(mined.test_problems, 'problem')} held out"
    if test_fraction and not mined.test_problems:
        held_out += ", since all come from one file"
    lines = [f"{plural(mined.functions, 'function')}, {plural(mined.tests_passed, 'passing test')}"]
    for reason, number in mined.left_out.items():
        remedy = f" ({REMEDIES[reason]})" if reason in REMEDIES else ""
        lines.append(f"  {number} left out: {reason}{remedy}")
        lines.append(_names(mined.functions_left_out[reason]))
    for reason, number in mined.tests_left_out.items():
        lines.append(f"  {plural(number, 'test')} not used: {reason}")
    for reason, paths in mined.files_left_out.items():
        shown = ", ".join(paths[:3]) + ", ..." * (len(paths) > 3)
        lines.append(f"  {plural(len(paths), 'path')} not used: {reason} ({shown})")
    for name, number in mined.permissions.items():
        lines.append(f"  {plural(number, 'problem')} with the permission {name}")
    return "\n".join(
        [
            *lines,
            f"{mined.output}: {plural(mined.problems, 'problem')}",
            held_out,
            f"{mined.project}: the copy of the project that they use; keep it beside them",
        ]
    )
