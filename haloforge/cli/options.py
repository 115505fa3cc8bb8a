"""Options that several commands share, and the conversion of flags to settings.

A command passes such parameters to `settings_of`, which merges them with --config and
--set.
"""

import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

if TYPE_CHECKING:
    from haloforge.config import Settings

_Command = TypeVar("_Command", bound=Callable[..., Any])

# These texts are hard-coded, so that --help need not import the slow modules that define the
# formats, models and toolchains.
FORMATS = "JSONL, JSON, CSV, TSV, XLSX, Parquet or Arrow"
DEFAULT_MODEL = "Qwen/Qwen2.5-Coder-7B-Instruct if Ray sees a GPU, smollm2-135m otherwise"
TOOLCHAINS = (
    "gcc, clang, mingw, python, rust, go, java, node, typescript, csharp, lua, bash or sqlite"
)


class Place(click.ParamType[str]):
    """A click type for a path or a URI, which is kept as a string.

    It expands `~/`, because a shell does not do so in `--option=~/file`.
    """

    name = "text"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return str(Path(value).expanduser()) if str(value).startswith("~/") else value


class LocalPath(click.Path):
    """A click type for a path on this machine. It refuses URIs. `kinds` are `click.Path`'s options,
    such as `dir_okay`."""

    def __init__(self, **kinds: bool) -> None:
        super().__init__(path_type=Path, **kinds)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        from haloforge.store.storage import local_path

        return super().convert(local_path(str(PATH_OR_URI.convert(value, param, ctx))), param, ctx)


PATH_OR_URI = Place()
LOCAL = LocalPath()
FILE = LocalPath(dir_okay=False)
FOLDER = LocalPath(file_okay=False)


def setting(key: str, help: str, type: Any = None, **more: Any) -> Callable[[_Command], _Command]:
    """Returns a click option for the setting `key`, named after the key's last part.

    For example, `raft.eval_prompts` becomes `--eval-prompts`.
    """
    flag = f"--{key.rpartition('.')[2].replace('_', '-')}"
    return click.option(flag, key.replace(".", "__"), help=help, type=type, **more)


model_option = setting(
    "model",
    "The model to start from: a Hugging Face id, a model or adapter folder, "
    f"smollm2-135m or granite-350m.  [default: {DEFAULT_MODEL}]",
)
control_option = setting(
    "control",
    "Also continue SFT for the time that RAFT took, and say whether the reward beat that.",
    is_flag=True,
    default=None,
)
with_changes_option = setting(
    "raft.with_changes",
    "Go on from RAFT's last finished cycle although its settings or problems have changed.",
    is_flag=True,
    default=None,
)
max_turns_option = setting(
    "rollout.max_turns",
    "Above 1, the model works in episodes of at most this many turns, with a shell for bug fixes "
    "or a database for SQL.  [default: 1]",
    int,
)
verifier_option = setting(
    "verify.verifier",
    f"The toolchain that compiles and tests the programs: {TOOLCHAINS}. auto chooses by each "
    "problem's language. A custom verifier is FILE.py:Class or 'cmd:./check.sh {file}'.  "
    "[default: auto]",
)
no_lora_option = click.option(
    "--no-lora",
    "train__use_lora",
    flag_value=False,
    default=None,
    help="Train all weights instead of a LoRA adapter.",
)
config_option = click.option(
    "--config",
    type=LOCAL,
    help="A YAML file of settings, or recipe/NAME for an included recipe. Flags override it.",
)
fresh_option = click.option(
    "--fresh", is_flag=True, help="Rename an existing output to NAME.old-1 and start over."
)
address_option = click.option(
    "--address",
    help="The address of a Ray cluster, such as HEAD:6379.  [default: RAY_ADDRESS, or a private "
    "Ray on this machine]",
)
set_option = click.option(
    "--set",
    "assignments",
    multiple=True,
    metavar="SECTION.KEY=VALUE",
    help="Set any setting that `halo-forge config` lists. Overrides --config and flags. May be "
    "repeated.",
)


def purpose_option(help: str, **more: Any) -> Callable[[_Command], _Command]:
    """Returns the option `--for sft|problems`, which a command receives as `purpose`."""
    kinds = click.Choice(["sft", "problems"])
    return click.option("--for", "purpose", type=kinds, help=help, **more)


def run_options(command: _Command) -> _Command:
    """Adds the options --set, --address and --fresh."""
    return set_option(address_option(fresh_option(command)))


def shared_options(command: _Command) -> _Command:
    """Adds the options --config, --set, --address and --fresh."""
    return config_option(run_options(command))


def train_options(command: _Command) -> _Command:
    """Adds the options --model, --no-lora, --config, --set, --address and --fresh."""
    return model_option(no_lora_option(shared_options(command)))


def settings_options(command: _Command) -> _Command:
    """Adds the options --config, --set and --address, for commands that write no output."""
    return config_and_set_options(address_option(command))


def config_and_set_options(command: _Command) -> _Command:
    """Adds the options --config and --set, for commands that do not need Ray."""
    return config_option(set_option(command))


def settings_of(
    config: Path | None,
    assignments: tuple[str, ...],
    address: str | None = None,
    defaults: Mapping[str, Any] | None = None,
    **flags: Any,
) -> "Settings":
    """Builds the settings of a command.

    In increasing priority, they come from the command's `defaults`, the `config` file, the `flags`
    and the --set `assignments`. A flag named `section__key` sets `section.key`.
    """
    from haloforge.config import load_settings

    dotted = {name.replace("__", "."): value for name, value in flags.items()}
    settings = load_settings(config, {**dotted, "ray.address": address}, assignments, defaults)
    context = click.get_current_context(silent=True)
    given = [p for p in context.command.params if flags.get(str(p.name))] if context else []
    return settings.typed_as({str(p.name).replace("__", "."): p.opts[0] for p in given})


def confirm_start(options: Mapping[str, Any], data_option: str, plan: Mapping[str, Any]) -> bool:
    """Returns whether to start training, and asks the user first if no data was chosen.

    If `options` contain none of `data_option`, --config and --set, the run would train on the
    bundled data. In that case a user on a terminal sees the `plan` and must confirm it.
    """
    from haloforge.console.output import to_stderr

    chosen = any(options.get(name) for name in (data_option, "config", "assignments"))
    if chosen or not (sys.stdin.isatty() and sys.stderr.isatty()):
        return True
    to_stderr(plan_text(plan))
    return click.confirm("Start?", default=True, err=True)


def plan_text(plan: Mapping[str, Any]) -> str:
    """Formats a plan as one `name: value` line for each entry."""
    return "\n".join(f"{name}: {value}" for name, value in plan.items())


def integers(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    """Parses an option such as `1,5,10` into a list of integers."""
    if value is None:
        return None
    try:
        return [int(part) for part in value.split(",")]
    except ValueError:
        raise click.BadParameter(
            f"expected whole numbers separated by commas, such as '1,5', found {value!r}"
        ) from None


def share_or_file(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    """Parses an option as a fraction such as `0.1` if it is a number, and otherwise as a path."""
    try:
        return None if value is None else float(value)
    except ValueError:
        return value


def field_map(
    context: click.Context, parameter: click.Parameter, values: tuple[str, ...]
) -> dict[str, str]:
    """Parses repeated `field=column` options into a mapping from fields to columns."""
    columns = {}
    for value in values:
        name, _, column = value.partition("=")
        if not name or not column:
            raise click.BadParameter(
                "expected FIELD=COLUMN, such as prompt=question if your column 'question' holds "
                f"the prompts; found {value!r}"
            )
        columns[name] = column
    return columns


copy_option = click.option(
    "--from",
    "copy",
    type=PATH_OR_URI,
    help="Read the named dataset from this copy instead of downloading it: a file, a folder, "
    "s3:// or gs://.",
)
map_option = click.option(
    "--map",
    "fields",
    multiple=True,
    metavar="FIELD=COLUMN",
    callback=field_map,
    help="Read a field from a column of your file, such as prompt=question. May be repeated.",
)
allow_test_data_option = click.option(
    "--allow-test-data",
    is_flag=True,
    help="Accept a benchmark's test data, which is refused so that nobody trains on it by mistake.",
)
