"""docs/cli.md has every command, flag and environment variable."""

import re

import click
import pytest

from tests.support.paths import ROOT
from tests.tools.cli_reference import COMMAND, PAGE, commands, current_page, markdown

# haloforge sets these for its own child processes, and users do not.
INTERNAL = {
    *("HALOFORGE_BIND_ENGINE", "HALOFORGE_CPU_ENGINE", "HALOFORGE_NODE", "HALOFORGE_TEMP"),
    *("HALOFORGE_CASES", "HALOFORGE_END", "HALOFORGE_LIBRARIES", "HALOFORGE_MODULES"),
    "HALOFORGE_GPT_OSS",
    "HALOFORGE_PROTOCOL",  # a Python constant, and not a variable
}


def test_the_page_is_what_the_help_says():
    if PAGE.read_text() != current_page():
        pytest.fail(f"docs/cli.md is out of date; run `{COMMAND}`", pytrace=False)


def test_each_flag_is_in_the_section_of_its_command():
    text = PAGE.read_text()
    for name, context in commands():
        section = text.partition(f"\n### {name}\n")[2].partition("\n### ")[0]
        listed = re.findall(r"^\| `[^`]+`|^\[Shared flags\].*", section, re.M)
        options = [each for each in context.command.params if isinstance(each, click.Option)]
        wanted = {flag for option in options for flag in (*option.opts, *option.secondary_opts)}
        assert set(re.findall(r"(?<![\w-])--?[\w-]+", " ".join(listed))) == wanted, name
    assert "|  |" not in text  # a row without a meaning


def test_help_is_not_mistaken_for_markdown():
    text = "Reads *.jsonl  with --top-p,\n`a --b *` or <id>."
    assert markdown(text) == r"Reads \*.jsonl with `--top-p`, `a --b *` or \<id>."


def test_the_table_has_each_of_haloforges_own_variables():
    patterns = ("haloforge/**/*.py", "cluster/**/*.py", "cluster/**/*.sh", "cluster/**/*.sbatch")
    source = "".join(path.read_text() for pattern in patterns for path in ROOT.glob(pattern))
    first_column = "".join(re.findall(r"^\|[^|]+", PAGE.read_text(), re.M))
    name = re.compile(r"\bHALOFORGE_[A-Z_]+")
    assert set(name.findall(first_column)) == set(name.findall(source)) - INTERNAL
