"""`halo-forge env`."""

from pathlib import Path

import click

from haloforge.cli.options import config_option, set_option, settings_of
from haloforge.console.output import json_option, show, to_stderr


@click.group("env")
def env_group() -> None:
    """Prepares the libraries that generated programs may use."""


@env_group.command("prepare")
@click.argument("name")
@click.argument("manifests", nargs=-1, required=True, type=click.Path(path_type=Path))
@click.option(
    "--crates",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="A folder of unpacked crates to use instead of crates.io, such as that of `cargo vendor` "
    "or Debian's /usr/share/cargo/registry.",
)
@click.option(
    "--extra",
    "extras",
    multiple=True,
    metavar="NAME",
    help="Another extra or dependency group of a Python project; may be repeated.",
)
@click.option(
    "--with",
    "requirements",
    multiple=True,
    metavar="REQUIREMENT",
    help="Another library, or another version of one, such as 'pytest<9'; may be repeated.",
)
@click.option(
    "--without", multiple=True, metavar="NAME", help="A library to leave out; may be repeated."
)
@click.option("--no-build", is_flag=True, help="Do not build the Python project itself.")
@click.option("--no-lock", is_flag=True, help="Ignore the Python project's lock file.")
@config_option
@set_option
@json_option
def prepare(
    name: str,
    manifests: tuple[Path, ...],
    crates: Path | None,
    config: Path | None,
    assignments: tuple[str, ...],
    as_json: bool,
    extras: tuple[str, ...] = (),
    requirements: tuple[str, ...] = (),
    no_build: bool = False,
    no_lock: bool = False,
    without: tuple[str, ...] = (),
) -> None:
    """Installs libraries once, as a read-only environment.

    Each of MANIFESTS is a project's folder, a requirements.txt, a Cargo.toml, a package.json, a jar
    file, a folder of jar files, or a folder that C and C++ compilers search for headers. A Python
    project is built in a copy, and gets its Python version, locked versions and test dependencies.
    Programs get the libraries with `--set verify.environment=NAME`, or from the `environment` field
    of their problem.

    \b
    Example:
        halo-forge env prepare data-science requirements.txt
    """
    from haloforge.stages.environments import prepare_environment
    from haloforge.stages.preparing.project import ProjectOptions

    places = settings_of(config, assignments, None).verify.places()
    options = ProjectOptions(
        extras, requirements, build=not no_build, lock=not no_lock, without=without
    )
    folder = prepare_environment(name, manifests, places, to_stderr, crates, options)
    tree = {"name": name, "digest": folder.name, "folder": folder}
    show(as_json, lambda: tree, lambda: f"{name} {folder.name}")


@env_group.command("list")
@json_option
def list_environments(as_json: bool) -> None:
    """Lists the environments on this machine.

    Each line has an environment's name, digest and manifests.

    \b
    Example:
        halo-forge env list
    """
    from haloforge.verify.storage.snapshots import environments
    from haloforge.verify.toolchains.environment import record_of

    rows, lines = [], []
    for name, folder in environments().items():
        record = record_of(str(folder))
        rows.append({"name": name, "digest": folder.name, "folder": folder, **record.model_dump()})
        lines.append(f"{name} {folder.name} {', '.join(record.manifests)}")
    show(as_json, lambda: {"environments": rows}, lambda: "\n".join(lines) or "No environments.")
