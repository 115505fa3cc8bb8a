"""Options that several commands share, and how flags become settings."""

import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

if TYPE_CHECKING:
    from haloforge.config import Settings

_Command = TypeVar("_Command", bound=Callable[..., Any])


class Place(click.ParamType[str]):
    """A path or URI as text. Expands `~/`, which a shell leaves alone in `--option=~/file`."""

    name = "text"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return str(Path(value).expanduser()) if str(value).startswith("~/") else value


class LocalPath(click.Path):
    """A path on this machine; URIs are refused."""

    def __init__(self, **kinds: bool) -> None:
        super().__init__(path_type=Path, **kinds)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        from haloforge.store.storage import local_path

        return super().convert(local_path(str(PLACE.convert(value, param, ctx))), param, ctx)


PLACE = Place()
LOCAL = LocalPath()
FILE = LocalPath(dir_okay=False)
FOLDER = LocalPath(file_okay=False)


def setting(key: str, help: str, type: Any = None, **more: Any) -> Callable[[_Command], _Command]:
    """The option for the setting `key`: `raft.eval_prompts` is `--eval-prompts`."""
    flag = f"--{key.rpartition('.')[2].replace('_', '-')}"
    return click.option(flag, key.replace(".", "__"), help=help, type=type, **more)


model_option = setting("model", "Base: smollm2-135m, a folder, or a Hugging Face id.")
no_lora_option = click.option(
    "--no-lora", "train__use_lora", flag_value=False, default=None, help="Train all weights."
)
config_option = click.option(
    "--config", type=LOCAL, help="A YAML file of settings, or recipe/NAME for one that is included."
)
fresh_option = click.option(
    "--fresh", is_flag=True, help="Rename what is at the output (NAME.old-1) and start again."
)
address_option = click.option(
    "--address", help="A Ray cluster.  [default: RAY_ADDRESS, or a private local Ray]"
)
set_option = click.option(
    "--set",
    "assignments",
    multiple=True,
    metavar="SECTION.KEY=VALUE",
    help="Any setting; may be repeated.",
)


def purpose_option(help: str, **more: Any) -> Callable[[_Command], _Command]:
    """`--for sft` or `--for problems`, as the parameter `purpose`."""
    kinds = click.Choice(["sft", "problems"])
    return click.option("--for", "purpose", type=kinds, help=help, **more)


def run_options(command: _Command) -> _Command:
    """--set, --address and --fresh."""
    return set_option(address_option(fresh_option(command)))


def shared_options(command: _Command) -> _Command:
    """--config, --set, --address and --fresh."""
    return config_option(run_options(command))


def train_options(command: _Command) -> _Command:
    """--model, --no-lora and the shared options."""
    return model_option(no_lora_option(shared_options(command)))


def settings_options(command: _Command) -> _Command:
    """--config, --set and --address, for commands that write nothing."""
    return given_options(address_option(command))


def given_options(command: _Command) -> _Command:
    """--config and --set, for commands that need no Ray."""
    return config_option(set_option(command))


def settings_of(
    config: Path | None, assignments: tuple[str, ...], address: str | None = None, **flags: Any
) -> "Settings":
    """The settings from file, flags (`section__key` is `section.key`) and --set; later ones win."""
    from haloforge.config import load_settings

    dotted = {name.replace("__", "."): value for name, value in flags.items()}
    return load_settings(config, {**dotted, "ray.address": address}, assignments)


def confirm_start(options: Mapping[str, Any], data_option: str, plan: Mapping[str, Any]) -> bool:
    """Whether to start a training. If `options` hold neither `data_option`, --config nor --set, it
    would train on bundled data: on a terminal the user sees the plan and is asked first."""
    from haloforge.console.output import to_stderr

    chosen = any(options.get(name) for name in (data_option, "config", "assignments"))
    if chosen or not (sys.stdin.isatty() and sys.stderr.isatty()):
        return True
    to_stderr(plan_text(plan))
    return click.confirm("Start?", default=True, err=True)


def plan_text(plan: Mapping[str, Any]) -> str:
    """One `name: value` a line."""
    return "\n".join(f"{name}: {value}" for name, value in plan.items())


def integers(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    """`1,5,10` as a list of integers."""
    if value is None:
        return None
    try:
        return [int(part) for part in value.split(",")]
    except ValueError:
        raise click.BadParameter(f"expected whole numbers such as 1,5, found {value!r}") from None


def share_or_file(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    """`0.1` as a number, anything else as a path."""
    try:
        return None if value is None else float(value)
    except ValueError:
        return value
