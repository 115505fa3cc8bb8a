"""The `halo-forge data mine` command, which turns a project's code or commits into problems."""

import re
import shlex
import textwrap
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import FILE, PATH_OR_URI, setting, settings_of, shared_options
from haloforge.console.names import plural
from haloforge.console.output import json_option, show, to_stderr
from haloforge.errors import InputError
from haloforge.runtime.small_jobs import names_cluster

if TYPE_CHECKING:
    from haloforge.data.mine.mine import Mined

_SHOWN_FUNCTIONS = 20
_DEFAULT_COMMITS = 300
_DEFAULT_BUGS_PER_FUNCTION = 4
_DEFAULT_ANSWER_TOKENS = 512


@click.command("mine")
@click.argument("source", metavar="PROJECT", type=PATH_OR_URI)
@click.option("--output", required=True, type=FILE, help="The JSONL file of training problems.")
@click.option(
    "--kind",
    default="functions",
    show_default=True,
    type=click.Choice(["functions", "bugs", "commits"]),
    help="Whether a problem asks to write a function (only in Python), to fix a bug that was put "
    "into it, or to make the change of one of the project's commits.",
)
@click.option(
    "--limit",
    type=click.IntRange(1),
    metavar="N",
    help="Stop after this many problems. They are spread over the files, or come from the newest "
    "commits.",
)
@click.option(
    "--commits",
    type=click.IntRange(1),
    default=_DEFAULT_COMMITS,
    show_default=True,
    help="Number of recent commits to read, with --kind commits.",
)
@click.option(
    "--language",
    type=click.Choice(["python", "c", "cpp", "rust", "go", "typescript", "javascript"]),
    help="The language to mine in a project that has several.  [default: detected]",
)
@click.option(
    "--test-command",
    default="",
    metavar="TEXT",
    help="The command that runs the tests, in any language but Python.  [default: detected]",
)
@click.option(
    "--bugs-per-function",
    type=click.IntRange(1),
    default=_DEFAULT_BUGS_PER_FUNCTION,
    show_default=True,
    help="Maximum number of bugs from one function.",
)
@click.option(
    "--edit-format",
    type=click.Choice(["function", "search-replace"]),
    help="The form of a fix in the prompts and references of bugs.  [default: function in Python, "
    "search-replace in other languages]",
)
@setting("verify.environment", "The project's libraries, from `halo-forge env prepare`.")
@click.option(
    "--tests",
    multiple=True,
    metavar="PATH",
    help="A folder or file of Python tests; may be repeated.  [default: all tests]",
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
    help="The fraction of problems to hold out: whole files, or the newest commits.",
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
    default=_DEFAULT_ANSWER_TOKENS,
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
    bugs_per_function: int = _DEFAULT_BUGS_PER_FUNCTION,
    edit_format: str | None = None,
    limit: int | None = None,
    commits: int = _DEFAULT_COMMITS,
    language: str | None = None,
    test_command: str = "",
    **options: Any,
) -> None:
    """Turns a project's functions or commits into problems.

    PROJECT is a folder or a .tar.gz archive in Python, C or C++ (with CMake), Rust, Go, TypeScript
    or JavaScript. It is not changed. Held-out problems and a copy of the project are written beside
    the output. A stopped command resumes when it is repeated.

    \b
    Example:
        halo-forge data mine ../toolz --output problems.jsonl
        halo-forge data mine ../strsim-rs --kind bugs --limit 30 --output bugs.jsonl
        halo-forge data mine ../sqlparse --kind commits --output commits.jsonl
    """
    settings = settings_of(**options)
    # Refuse options that do not apply to the chosen `--kind`.
    if kind != "bugs" and bugs_per_function != _DEFAULT_BUGS_PER_FUNCTION:
        raise InputError("--bugs-per-function needs --kind bugs")
    if kind != "bugs" and edit_format == "search-replace":
        raise InputError("--edit-format search-replace needs --kind bugs")
    if kind != "commits" and commits != _DEFAULT_COMMITS:
        raise InputError("--commits needs --kind commits")
    if kind == "commits" and (keep or answer_tokens != _DEFAULT_ANSWER_TOKENS):
        option = "--keep" if keep else "--answer-tokens"
        raise InputError(
            f"{option} cannot be used with --kind commits, where it has no effect; remove it"
        )
    if wrong := [each for each in variables if not re.match(r"[A-Za-z_]\w*=", each)]:
        raise InputError(f"--variable: expected NAME=VALUE, not '{wrong[0]}'")
    arguments = _split_arguments("--pytest-args", pytest_args)
    command = _split_arguments("--test-command", test_command)
    to_stderr(f"Reading {source} ...")
    from haloforge.data.mine.mine import mine
    from haloforge.data.mine.miner import Choices
    from haloforge.model.bases import CPU_DEFAULT_MODEL
    from haloforge.model.policy import resolve_policy

    # Only its tokenizer is used.
    tokenizer = resolve_policy(settings.model or CPU_DEFAULT_MODEL).base.tokenizer()

    def count_tokens(text: str) -> int:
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
        language=language,
        test_command=command,
        limit=limit,
        commits=commits,
    )
    mined = mine(
        source,
        output,
        choices,
        settings,
        count_tokens,
        with_ray=names_cluster(settings),
        fresh=fresh,
    )
    show(as_json, lambda: asdict(mined), lambda: _summary(mined, test_fraction))


def _split_arguments(option: str, text: str) -> list[str]:
    try:
        return shlex.split(text)
    except ValueError as error:
        raise InputError(
            f"{option}: {error}; the value is parsed like a shell command line, so check its "
            "quotes and backslashes"
        ) from None


def _function_names(ids: list[str]) -> str:
    """Returns the function names in `ids`, without their files, as an indented paragraph."""
    names = [each.rpartition("::")[2] for each in ids[:_SHOWN_FUNCTIONS]]
    if len(ids) > len(names):
        names.append(f"and {len(ids) - len(names)} more, which --json lists")
    indent = " " * 6
    return textwrap.fill(", ".join(names), 100, initial_indent=indent, subsequent_indent=indent)


def _summary(mined: "Mined", test_fraction: float) -> str:
    """Returns the command's report: what was left out and why, and which files were written.
    `mined.functions` counts functions or commits, as `mined.unit` says."""
    from haloforge.data.mine.findings import Reason

    held_out = f"{mined.test_output}: {plural(mined.test_problems, 'problem')} held out"
    if test_fraction and not mined.test_problems:
        # Commits are held out one by one, but functions only as whole files.
        by_commit = mined.unit == "commit"
        why = "there is only one problem" if by_commit else "all problems come from one file"
        held_out += f", since {why}"
    lines = [f"{plural(mined.functions, mined.unit)}, {plural(mined.tests_passed, 'passing test')}"]
    for reason, number in mined.left_out.items():
        remedy = f" ({mined.explanations[reason]})" if reason in mined.explanations else ""
        lines.append(f"  {number} left out: {reason}{remedy}")
        # No names are listed for items beyond --limit, or for commits that do not change both
        # source and tests.
        if reason not in (Reason.NOT_TRIED, Reason.NOT_BOTH):
            lines.append(_function_names(mined.functions_left_out[reason]))
    for reason, number in mined.tests_left_out.items():
        lines.append(f"  {plural(number, 'test')} not used: {reason}")
    for reason, paths in mined.files_left_out.items():
        shown = ", ".join(paths[:3]) + (", ..." if len(paths) > 3 else "")
        lines.append(f"  {plural(len(paths), 'path')} not used: {reason} ({shown})")
    # A permission lifts one of the sandbox's restrictions for tests that need it.
    for name, number in mined.permissions.items():
        lines.append(f"  {plural(number, 'problem')} with the permission {name}")
    return "\n".join(
        [
            *lines,
            f"{mined.output}: {plural(mined.problems, 'problem')}",
            held_out,
            f"{mined.project}: the project's copy for these problems; keep it beside their files",
        ]
    )
