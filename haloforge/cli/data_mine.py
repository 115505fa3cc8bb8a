"""`halo-forge data mine`."""

from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import FILE, PLACE, setting, settings_of, shared_options
from haloforge.cli.starting import names_cluster
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, to_stderr

if TYPE_CHECKING:
    from haloforge.data.mine.mine import Mined


@click.command("mine")
@click.argument("source", metavar="PROJECT", type=PLACE)
@click.option("--output", required=True, type=FILE, help="The JSONL file of training problems.")
@setting("verify.environment", "The project's libraries, from `halo-forge env prepare`.")
@click.option(
    "--tests",
    multiple=True,
    metavar="PATH",
    help="A folder or file of tests in the project; may be repeated.  [default: all tests]",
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
    to_stderr(f"Reading {source} ...")
    from haloforge.data.mine.mine import Choices, mine
    from haloforge.model.bases import BUNDLED
    from haloforge.model.policy import resolve_policy

    tokenizer = resolve_policy(settings.model or BUNDLED).base.tokenizer()

    def count(text: str) -> int:
        return len(tokenizer.encode(text, add_special_tokens=False, verbose=False))

    choices = Choices(tests, prompt_tokens, answer_tokens, test_fraction)
    mined = mine(source, output, choices, settings, count, names_cluster(settings), fresh)
    show(as_json, lambda: asdict(mined), lambda: _summary(mined, test_fraction))


def _summary(mined: "Mined", test_fraction: float) -> str:
    held_out = f"{mined.test_output}: {plural(mined.test_problems, 'problem')} held out"
    if test_fraction and not mined.test_problems:
        held_out += ", since all come from one file"
    return "\n".join(
        [
            f"{plural(mined.functions, 'function')}, {plural(mined.tests_passed, 'passing test')}",
            *(f"  {number} left out: {reason}" for reason, number in mined.left_out.items()),
            f"{mined.output}: {plural(mined.problems, 'problem')}",
            held_out,
            f"{mined.project}: the copy of the project that they use; keep it beside them",
        ]
    )
