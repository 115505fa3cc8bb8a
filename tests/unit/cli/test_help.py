"""Every --help can be read by itself: options are described, and the examples are accepted."""

import json
import re
import shlex

import click
import pytest
from click.testing import CliRunner

from haloforge.cli.main import cli
from haloforge.cli.options import DEFAULT_MODEL, FORMATS
from haloforge.cli.stages import command_line, parse_command_line
from haloforge.config import load_settings
from haloforge.data.validate.results import Rules
from haloforge.files.formats import format_of
from haloforge.languages import LANGUAGES
from haloforge.model.bases import default_base
from haloforge.schema import Outcome
from haloforge.tasks.suites import SUITES
from haloforge.train.objectives import OBJECTIVES
from haloforge.verify.toolchains import toolchain_names


def walk(command, words=()):
    yield " ".join(words), command
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from walk(command.get_command(context, name), (*words, name))


COMMANDS = dict(walk(cli))
GROUPS = [name for name, command in COMMANDS.items() if isinstance(command, click.Group)]
LEAVES = [name for name in COMMANDS if name not in GROUPS]


def options_of(name):
    options = (each for each in COMMANDS[name].params if isinstance(each, click.Option))
    return {option.opts[0]: option for option in options if not option.hidden}


def help_of(name):
    done = CliRunner().invoke(cli, [*name.split(), "--help"], terminal_width=78)
    assert done.exit_code == 0, done.output
    return done.stdout


def examples_of(name):
    block = re.search(r"^  Example:\n((?:      .*\n)+)", help_of(name), re.M)
    return [shlex.split(line) for line in block[1].splitlines()] if block else []


@pytest.mark.parametrize("name", COMMANDS)
def test_every_option_has_a_description_beyond_its_default(name):
    for flag, option in options_of(name).items():
        description = (option.help or "").partition("[default:")[0].strip()
        assert len(description.split()) >= 2 and description.endswith("."), flag
        assert not description.startswith(("Of ", "Or ")), flag


@pytest.mark.parametrize("name", LEAVES)
def test_every_command_has_an_example(name):
    assert examples_of(name)


@pytest.mark.parametrize("name", ["", *LEAVES])
def test_examples_are_accepted(name):
    for program, *words in examples_of(name):
        assert [program, *words[: len(name.split())]] == ["halo-forge", *name.split()]
        given = parse_command_line(words).params
        if name == "submit":
            given = parse_command_line(command_line(given["stage"], given["arguments"])).params
        flags = {key.replace("__", "."): value for key, value in given.items() if "__" in key}
        load_settings(None, flags, given.get("assignments", ()))


@pytest.mark.parametrize("name", GROUPS)
def test_no_summary_is_cut_off_in_a_list_of_commands(name):
    assert "..." not in help_of(name).partition("Commands:")[2]


@pytest.mark.parametrize(
    ("name", "flag", "choices"),
    [
        ("raft train", "--objective", OBJECTIVES),
        ("raft train", "--verifier", toolchain_names()),
        ("doctor", "--verifier", toolchain_names()),
        ("benchmark eval", "--suite", SUITES),
        ("data prepare", "--language", LANGUAGES),
        ("samples", "--outcome", Outcome),
    ],
)
def test_the_help_names_every_choice(name, flag, choices):
    assert set(choices) <= set(re.findall(r"[\w+-]+", options_of(name)[flag].help))


def test_the_formats_that_the_help_names_are_read():
    assert all(format_of(f"rows.{name}") for name in re.split(", | or ", FORMATS))


@pytest.mark.parametrize("name", LEAVES)
def test_numeric_defaults_in_the_help_are_those_of_the_settings(name):
    settings = load_settings(None)
    for flag, option in options_of(name).items():
        stated = re.search(r"\[default: ([\d.e-]+)(\]|, or)", option.help)
        if stated is None or flag == "--host":
            continue
        if name == "data validate":
            default = getattr(Rules(), option.name)
        else:
            section, _, key = option.name.rpartition("__")
            default = getattr(getattr(settings, section) if section else settings, key)
        assert default is None or default == float(stated[1]), flag  # None defers to another


def test_the_help_and_a_dry_run_name_the_default_model(tmp_path):
    assert (
        f"{default_base(1)[0]} if Ray sees a GPU, {default_base(0)[0]} otherwise" == DEFAULT_MODEL
    )
    done = CliRunner().invoke(cli, ["raft", "train", "--dry-run", "--output", str(tmp_path)])
    assert f"model: {DEFAULT_MODEL}\n" in done.stdout


def test_raft_takes_a_limit_and_a_completion_length(tmp_path):
    words = ["raft", "train", "--limit", "3", "--max-tokens", "64", "--output", str(tmp_path)]
    assert parse_command_line(words).params["rollout__max_tokens"] == 64
    done = CliRunner().invoke(cli, [*words, "--dry-run", "--json"])
    assert json.loads(done.stdout)["problems"] == 3


@pytest.mark.parametrize(
    ("typed", "message"),
    [
        ("train", "No such command 'train'. Did you mean 'raft train' or 'sft train'?"),
        ("eval", "No such command 'eval'. Did you mean 'benchmark eval'?"),
        ("docter", "No such command 'docter'. Did you mean 'doctor'?"),
        ("xyzzy", "No such command 'xyzzy'."),
    ],
)
def test_an_unknown_command_names_the_likely_one(typed, message):
    done = CliRunner().invoke(cli, [typed, "--help"])
    assert done.exit_code == 2 and done.stderr.endswith(f"{message}\n")
