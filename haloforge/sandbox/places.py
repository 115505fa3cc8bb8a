"""Finds compilers and interpreters, and the folders that sandboxes need in order to run them.

The search covers the folders in `verify.path` first, then the system's folders, and then PATH,
which has tools from rustup, conda, nvm, SDKMAN or a cluster's modules. If a tool is outside the
system's folders, sandboxes see its installation folder read-only. If they cannot enter that folder,
they see a mirror of it instead (see `mirrors.py`).

`reachable` returns a folder itself if sandboxes can enter it, and otherwise its mirror.
"""

import contextlib
import functools
import importlib.util
import os
import shutil
import stat
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from haloforge.errors import InputError, ResourceError
from haloforge.languages.python import PYTHON_COMMAND_LINE
from haloforge.sandbox.mirrors import (
    PERSONAL_FOLDER,
    inaccessible_ancestor,
    is_personal,
    mirror,
    reachable,
)
from haloforge.sandbox.spawner import PACKAGES

SYSTEM_PATH = "/usr/local/bin:/usr/bin:/bin"
# Sandboxes can always read these system folders.
SYSTEM = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32")
_PYTHON_FACTS = """
import sys
print(sys.prefix, sys.base_prefix, "%d.%d" % sys.version_info[:2], sys.executable, sep="\\n")
"""


def box_python() -> str:
    """Returns the default Python for sandboxes: the system's Python if there is one, and otherwise
    the base interpreter of this process."""
    system = ("/usr/bin/python3", "/usr/local/bin/python3")
    base_python = f"{sys.base_prefix}/bin/python3"
    return next((path for path in system if os.access(path, os.X_OK)), base_python)


PYTHON = (box_python(), *PYTHON_COMMAND_LINE[1:])
"""The command that starts the spawner. If a sandbox's command begins with the same words, the
spawner runs it in a fork of its running interpreter."""


SPAWNER_NEEDS = (3, 9)
"""The oldest Python version that can run the spawner. An older Python can run only a project's
tests, and the spawner then uses the system's Python."""


class Interpreter(NamedTuple):
    """The command that starts Python in sandboxes, and the folders that it needs there."""

    command: tuple[str, ...]
    folders: tuple[str, ...] = ()


class _PythonFacts(NamedTuple):
    prefix: str
    """The folder of the virtual environment, or `base_prefix` if there is none."""
    base_prefix: str
    """The folder of the Python installation."""
    version: str
    """The major and minor version, such as "3.12"."""
    executable: str


@dataclass(frozen=True)
class Places:
    """The tools and folders that sandboxes may use, in addition to the system's folders and
    PATH."""

    first: tuple[str, ...] = ()
    """Folders that are searched for tools before all others."""
    python: str = ""
    """The interpreter that runs Python solutions. It is empty for the system's Python."""
    tools: tuple[str, ...] = ()
    """Programs that sandboxes may run besides the compilers."""
    shown: tuple[str, ...] = ()
    """Extra folders that sandboxes may read, such as an environment's libraries."""
    variables: tuple[tuple[str, str], ...] = ()
    """Environment variables to set in sandboxes, so that tools find the extra folders."""
    hidden: tuple[str, ...] = ()
    """The real paths of files and folders that sandboxes may not read, although they are inside a
    visible folder."""
    runs_project_tests: bool = False
    """Whether sandboxes run a project's tests. If so, they get a named user, a /tmp and a fixed
    hash seed."""
    system_packages: bool = True
    """Whether Python can import the packages that are installed with the interpreter."""

    def find(self, program: str) -> Path | None:
        """Returns the real path at which sandboxes can run a program, or None if it is not
        installed. Raises ResourceError if it is installed where sandboxes may not read it."""
        return _find(program, (*self.first, *SYSTEM_PATH.split(":")), os.environ.get("PATH", ""))

    def path(self, programs: tuple[str, ...]) -> str:
        """Returns the value of PATH for sandboxes that may run `programs`."""
        others = [str(path.parent) for path in self._outside_system(programs)]
        return ":".join(dict.fromkeys([*self._visible_first_folders(), SYSTEM_PATH, *others]))

    def folders(self, programs: tuple[str, ...]) -> list[str]:
        """Returns the folders that sandboxes need for `programs` and Python, apart from the
        system's folders."""
        tools = (str(_folder_of(path)) for path in self._outside_system(programs))
        pythons = (*self.interpreter().folders, *self.spawner().folders)
        names = [*self._visible_first_folders(), *tools, *pythons, *self.shown]
        return list(dict.fromkeys(name for name in names if not _is_system(Path(name))))

    def interpreter(self) -> Interpreter:
        """Returns the Python interpreter for programs in sandboxes. Raises ResourceError if it does
        not run."""
        python = self.python or box_python()
        if not self.python and _is_system(Path(python)):
            return Interpreter((python,))
        facts = _python_facts(python)
        folders = (Path(facts.prefix), Path(facts.base_prefix).resolve())
        if any(map(inaccessible_ancestor, folders)):  # The sandboxes' user may not enter one.
            return _mirrored_interpreter(facts)
        return Interpreter((python,), (facts.prefix, facts.base_prefix))

    def has_old_python(self) -> bool:
        """Returns whether the user's chosen Python is too old to run the spawner."""
        return bool(self.python) and self.python_version() < SPAWNER_NEEDS

    def spawner(self) -> Interpreter:
        """Returns the Python interpreter that runs the spawner, and thus the commands that begin
        with PYTHON."""
        # The default `Places` has no chosen interpreter, so it gives the system's Python.
        return (Places() if self.has_old_python() else self).interpreter()

    def python_version(self) -> tuple[int, ...]:
        """Returns the major and minor version of the Python for programs in sandboxes."""
        version = _python_facts(self.python or box_python()).version
        return tuple(map(int, version.split(".")))

    def packages(self) -> dict[str, str]:
        """Returns the packages that programming contests provide, as a map from their paths in a
        sandbox to their paths in this process's installation.

        The map is empty if the user has chosen the interpreter, or if `system_packages` is off.
        numpy is left out if the sandboxes' Python has a different version than this process.
        """
        if self.python or not self.system_packages:
            return {}
        this_version = ".".join(map(str, sys.version_info[:2]))
        sandbox_version = _python_facts(box_python()).version
        is_same_version = this_version == sandbox_version
        names = ("sortedcontainers", "numpy") if is_same_version else ("sortedcontainers",)
        return {
            f"{PACKAGES}/{folder.name}": str(reachable(folder))
            for name in names
            for folder in _package_folders(name)
        }

    def _visible_first_folders(self) -> list[str]:
        """Returns the folders in `first` as sandboxes see them. A folder of rustup's proxies is
        replaced by the real compiler's folder, because the proxies do not work in a sandbox."""
        visible = []
        for name in self.first:
            folder = Path(name)
            if (folder / "rustup").exists():
                folder = _resolved(folder / "rustc").parent
            if inaccessible_ancestor(folder):
                folder = reachable(folder, packages=False)
            visible.append(str(folder))
        return visible

    def _outside_system(self, programs: tuple[str, ...]) -> list[Path]:
        """Returns the paths of those `programs` and extra tools that are outside the system's
        folders."""
        paths = []
        for program in (*programs, *self.tools):
            # A program that sandboxes may not read is reported later, if it is actually needed.
            with contextlib.suppress(ResourceError):
                paths.append(self.find(program))
        return [path for path in paths if path and not _is_system(path)]


def places_from_settings(path: str | None, python: str | None) -> Places:
    """Returns the `Places` for the settings `verify.path` and `verify.python`. `python` is an
    interpreter or the folder of a virtual environment. Raises InputError if a path does not
    exist."""
    # Sandboxes see a tool's installation only at its real path. In a linked folder, the tool's
    # relative links would lead nowhere, and the system's tool of the same name would run instead.
    names = filter(None, (path or "").split(":"))
    first = tuple(str(Path(name).expanduser().resolve()) for name in names)
    for name in first:
        if not Path(name).is_dir():
            raise InputError(
                f"verify.path: {name} is not a folder; expected folders of programs, separated by "
                "colons"
            )
    if not python:
        return Places(first)
    interpreter = Path(shutil.which(python) or python).expanduser().absolute()
    if interpreter.is_dir():
        interpreter /= "bin/python"
    if not os.access(interpreter, os.X_OK):
        raise InputError(
            f"verify.python: {python} is not an interpreter or a virtual environment; expected an "
            "executable Python, or a folder that has bin/python"
        )
    return Places(first, str(interpreter))


def output_of(argv: Sequence[str | Path], environment: Mapping[str, str] | None = None) -> str:
    """Runs a tool on the host, outside any sandbox, and returns its output. Raises ResourceError if
    it fails."""
    try:
        return subprocess.run(
            argv, input="", env=environment, capture_output=True, text=True, timeout=60, check=True
        ).stdout
    except (OSError, subprocess.SubprocessError) as error:
        raise ResourceError(
            f"{argv[0]} does not run ({error})", advice="check that it is installed correctly"
        ) from error


def _mirrored_interpreter(facts: _PythonFacts) -> Interpreter:
    """Returns the command and folders for a Python whose virtual environment or installation must
    be mirrored."""
    venv = Path(facts.prefix).resolve()
    visible_base = reachable(Path(facts.base_prefix))
    # If sandboxes can enter the virtual environment, only its links to the base interpreter must be
    # replaced. Its mirror then links to these large folders instead of copying them.
    linked = () if inaccessible_ancestor(venv) else ("lib", "lib64", "include", "share")
    has_venv = facts.prefix != facts.base_prefix
    visible_prefix = mirror(venv, packages=True, linked=linked) if has_venv else visible_base
    command = str(visible_prefix / "bin" / Path(facts.executable).name)
    folders: tuple[str, ...] = (str(visible_prefix), str(visible_base))
    if linked:
        folders += (str(venv),)
    if _is_system(visible_base):
        return Interpreter((command,), folders)
    # pyenv's builds look for libpython in their original folder, so they need the mirror's path.
    return Interpreter(("env", f"LD_LIBRARY_PATH={visible_base}/lib", command), folders)


def _package_folders(name: str) -> list[Path]:
    """Returns the folders of a package in this process's Python, or none if it is not installed."""
    spec = importlib.util.find_spec(name)
    if not (spec and spec.origin):
        return []
    folder = Path(spec.origin).parent
    # A wheel keeps its shared libraries in a sibling folder, such as `numpy.libs`.
    libraries = folder.with_name(f"{folder.name}.libs")
    return [path for path in (folder, libraries) if path.is_dir()]


def _is_system(path: Path) -> bool:
    return any(path.is_relative_to(folder) for folder in SYSTEM)


@functools.cache
def _find(program: str, first: tuple[str, ...], user_path: str) -> Path | None:
    """Returns the path at which sandboxes can run `program`, or None if it is not installed. It
    searches the folders `first`, and then those in `user_path`. Raises ResourceError
    if sandboxes may not use any of the copies that it finds."""
    error = None
    for folder in (*first, *user_path.split(":")):
        found = shutil.which(program, path=folder)
        if found is None:
            continue
        path = _resolved(Path(found))
        if _is_system(path):
            return path
        installation = _folder_of(path)
        if is_personal(installation):
            reason = f"{installation} {PERSONAL_FOLDER}"
        elif os.geteuid() == 0 and not path.stat().st_mode & stat.S_IXOTH:
            reason = f"only root may run it; run `chmod -R o+rX {installation}`"
        else:
            # A mirror of the tool omits Python's site-packages, which may take gigabytes.
            return reachable(installation, packages=False) / path.relative_to(installation)
        error = error or ResourceError(f"{program} is in {path.parent}, but {reason}")
    if error:
        raise error
    return None


def _resolved(path: Path) -> Path:
    """Returns the real program behind `path`, which may be a symbolic link or a rustup proxy."""
    # Older versions of rustup create their proxies as hard links.
    rustup = path.with_name("rustup")
    if path.resolve().name == "rustup" or (rustup.exists() and path.samefile(rustup)):
        with contextlib.suppress(ResourceError):
            sysroot = Path(output_of([path, "--print", "sysroot"]).strip())
            return sysroot.resolve() / "bin" / path.name
    return path.resolve()


def _folder_of(program: Path) -> Path:
    """Returns the folder in which a program and its files are installed."""
    # npm installs a package's dependencies beside it, so take the outermost `node_modules`.
    for folder in reversed(program.parents):
        if folder.name == "node_modules":
            return folder
    return program.parents[1] if program.parent.name == "bin" else program.parent


@functools.cache
def _python_facts(python: str) -> _PythonFacts:
    return _PythonFacts(*output_of([python, "-I", "-c", _PYTHON_FACTS]).splitlines())
