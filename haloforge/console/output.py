"""A command's output: text or one JSON document on standard output, messages on standard error.

Names and texts may come from anybody, so control sequences in them are made visible.
"""

import json
import math
import sys
from collections.abc import Callable, Mapping
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, TypeVar

import click

from haloforge.console.sanitize import visible
from haloforge.console.secrets import redacted

if TYPE_CHECKING:
    from rich.console import Console

PLAIN_WIDTH = 100
"""Columns where the output is no terminal, whatever the environment says."""
_Command = TypeVar("_Command", bound=Callable[..., Any])


def json_option(command: _Command) -> _Command:
    """`--json`, as the parameter `as_json`."""
    help = "Print the result as one JSON document, as docs/json.md describes."
    return click.option("--json", "as_json", is_flag=True, help=help)(command)


def show(as_json: bool, tree: Callable[[], Any], text: Callable[[], str | None]) -> None:
    """Prints `tree` as ASCII JSON, or `text`; that function may print by itself and return None."""
    if as_json:
        click.echo(json.dumps(plain(tree()), indent=2, allow_nan=False))
    elif (shown := text()) is not None:
        click.echo(visible(shown))


def standard_output(plain_width: int = PLAIN_WIDTH) -> "Console":
    """A console with colours on a terminal, else for plain text of `plain_width` columns."""
    from rich.console import Console

    console = Console(highlight=False, markup=False, emoji=False)
    if not console.is_terminal:
        console.width = plain_width
    return console


def to_stderr(message: str) -> None:
    """Prints a message to standard error, without secrets that a library may have put in it."""
    print(visible(redacted(message)), file=sys.stderr, flush=True)


def plain(tree: Any) -> Any:
    """The tree with paths as strings, and None for NaN and infinity."""
    if isinstance(tree, Mapping):
        return {str(name): plain(value) for name, value in tree.items()}
    if isinstance(tree, list | tuple):
        return [plain(value) for value in tree]
    if isinstance(tree, float) and not math.isfinite(tree):
        return None
    return str(tree) if isinstance(tree, PurePath) else tree
