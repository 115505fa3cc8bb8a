"""The `halo-forge config` command, which lists, searches and resolves the settings."""

import json
from collections.abc import Iterator
from itertools import groupby
from typing import TYPE_CHECKING, Any

import click

from haloforge.cli.options import config_and_set_options, settings_of
from haloforge.console.output import json_option, show

if TYPE_CHECKING:
    from haloforge.config.described import Setting


@click.command("config")
@click.argument("words", nargs=-1)
@click.option(
    "--resolved",
    is_flag=True,
    help="Print all settings as YAML, after applying --config and --set.",
)
@click.option(
    "--markdown",
    is_flag=True,
    help="Print the settings as Markdown tables, as in docs/configuration.md.",
)
@json_option
@config_and_set_options
def config_command(
    words: tuple[str, ...], resolved: bool, markdown: bool, as_json: bool, **given: Any
) -> None:
    """Lists the settings with their types, defaults and descriptions.

    With WORDS, it lists only the settings whose key or description contains all of them. Give a
    setting in a YAML file with --config, or on the command line with --set KEY=VALUE.

    \b
    Example:
        halo-forge config learning rate
        halo-forge config --resolved --config recipe/demo
    """
    if resolved:
        from haloforge.config.resolved import resolved_yaml

        settings = settings_of(**given)
        tree = settings.model_dump(mode="json")
        show(as_json, lambda: tree, lambda: resolved_yaml(settings).rstrip())
        return
    from haloforge.config.described import described

    matches = [
        setting
        for setting in described()
        if all(word.lower() in f"{setting.key} {setting.about}".lower() for word in words)
    ]
    if not matches:
        raise click.UsageError(
            f"no setting has {' and '.join(map(repr, words))} in its key or description; "
            "try fewer or other words, or none to list all settings"
        )
    lines = _markdown_lines(matches) if markdown else _plain_lines(matches)
    show(as_json, lambda: [each._asdict() for each in matches], lambda: "\n".join(lines))


def _plain_lines(settings: "list[Setting]") -> Iterator[str]:
    for each in settings:
        yield f"{each.key}: {each.kind}  [default: {_yaml_value(each.default)}]"
        if each.about:
            yield f"    {each.about}"


def _markdown_lines(settings: "list[Setting]") -> Iterator[str]:
    for section, rows in groupby(settings, lambda each: each.section):
        yield f"\n## {section or 'At the top'}\n"
        yield "| key | type | default | meaning |"
        yield "|---|---|---|---|"
        for each in rows:
            kind = each.kind.replace("|", "\\|")
            yield f"| `{each.key}` | {kind} | `{_yaml_value(each.default)}` | {each.about} |"


def _yaml_value(default: Any) -> str:
    """Formats a default value as it would be written in YAML."""
    if isinstance(default, list | tuple):
        return f"[{', '.join(map(str, default))}]"
    if isinstance(default, float):
        return f"{default:g}"
    return json.dumps(default) if isinstance(default, bool | None) else str(default)
