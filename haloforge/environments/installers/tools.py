"""Helpers for installing a project's libraries: they read manifests and run package managers."""

import configparser
import os
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import IO, Any

from haloforge.errors import InputError, ResourceError
from haloforge.files.specs import read_text
from haloforge.verify.project.folders import Listing
from haloforge.verify.storage.snapshots import copy_files


def find_uv() -> str | None:
    """Returns the path of uv, which is searched for beside this Python and then on PATH."""
    return shutil.which("uv", path=f"{Path(sys.executable).parent}:{os.environ['PATH']}")


def text_of(path: Path) -> str:
    """Returns the text of a file, or an empty string if the file does not exist."""
    return read_text(path) if path.is_file() else ""


def table(tables: Any, *keys: str) -> Any:
    """Returns the value at a path of `keys` in nested tables, or an empty table if it is
    missing."""
    for key in keys:
        tables = tables.get(key, {}) if isinstance(tables, Mapping) else {}
    return tables


def read_ini(manifest: Path, text: str = "") -> dict[str, dict[str, str]]:
    """Returns the sections of an INI file. If `text` is given, it is parsed instead of the file."""
    parser = configparser.ConfigParser(
        interpolation=None, strict=False, inline_comment_prefixes="#"
    )
    try:
        parser.read_string(text or text_of(manifest))
    except configparser.Error as error:
        raise InputError(f"{manifest}: not valid INI ({' '.join(str(error).split())})") from None
    return {name: dict(parser[name]) for name in parser.sections()}


def read_toml(manifest: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(text_of(manifest))
    except tomllib.TOMLDecodeError as error:
        raise InputError(f"{manifest}: not valid TOML ({error})") from None


def copy_project(folder: Path, target: Path, keep: Sequence[str]) -> Path:
    """Copies the project in `folder` to `target`, and returns `target`. Files that sandboxes would
    not get, such as ignored and secret files, are left out unless they match a pattern in
    `keep`."""
    listing = Listing(folder, keep=keep)
    copy_files(folder, listing.files, target)
    for name, destination in listing.links.items():
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (target / name).symlink_to(destination)
    return target


def run_tool(
    argv: Sequence[str],
    manifest: Path,
    folder: Path,
    variables: Mapping[str, str] | None = None,
    advice: str = "",
    log: IO[str] | None = None,
) -> str:
    """Runs an installation tool, and returns its standard output. Its progress and errors go to
    `log`, or to the terminal if there is no log.

    `manifest` is only named in error messages, and `advice` is appended if the tool fails.
    """
    tool = Path(argv[0]).name
    environment = {**os.environ, **(variables or {})}
    try:
        done = subprocess.run(
            argv, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=log, text=True
        )
    except FileNotFoundError:
        raise ResourceError(
            f"{manifest} needs {tool}, which was not found; install it, for example with "
            f"`apt-get install {tool}`"
        ) from None
    if done.returncode:
        # pnpm, which is run through npm, reports its errors on standard output.
        (log or sys.stderr).write(done.stdout if tool == "npm" else "")
        where = "in the log" if log else "above"
        raise InputError(
            f"{manifest}: {tool} could not install its dependencies (see its output "
            f"{where}){advice}"
        )
    return done.stdout
