"""Finds custom verifiers: a class in a file, an installed entry point, or a command.

Files are sent by content, not by path, so that actors on any machine can load them.
"""

import functools
import importlib
import importlib.metadata
import inspect
import shlex
import shutil
import sys
import types
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from haloforge.errors import InputError, first_line
from haloforge.sandbox.places import SYSTEM, SYSTEM_PATH
from haloforge.schema import digest

GROUP = "haloforge.verifiers"
COMMAND = "cmd:"
FILE = "{file}"


@dataclass(frozen=True)
class OwnSource:
    """A custom verifier; `digest` covers all its content."""

    label: str
    digest: str
    file: str | None = None
    """Source text of a Python file that defines `cls`; None for an entry point or a command."""
    cls: str = ""
    """The class in `file`, or the name of an entry point."""
    argv: tuple[str, ...] = ()
    """A command, with FILE for the name of the answer's source; empty for a class."""
    files: dict[str, bytes] = field(default_factory=dict, repr=False)
    """Files that the command needs in its sandbox."""

    @property
    def name(self) -> str:
        """Its name in verdicts and runs, which changes with its content."""
        return f"{self.label} {self.digest}"

    def load(self) -> Callable[[], Any]:
        """The class. Raises InputError if it cannot be loaded, or lacks a fitting `judge`."""
        try:
            cls = self._import()
        except InputError:
            raise
        except Exception as error:  # the user's code may raise anything
            reason = f"{type(error).__name__}: {first_line(error)}"
            raise InputError(f"verifier {self.label}: {reason}") from error
        if not inspect.isclass(cls):
            raise InputError(f"verifier {self.label}: {self.cls} is no class")
        try:
            inspect.signature(cls).bind()
            judge: Any = getattr(cls, "judge", None)
            inspect.signature(judge).bind(None, "code", "problem", "sandbox")
        except TypeError:
            raise InputError(
                f"verifier {self.label}: expected a class made without arguments, with a method "
                "judge(self, code, problem, sandbox)"
            ) from None
        return cls

    def _import(self) -> Any:
        if self.file is None:
            if self.cls not in installed():
                raise InputError(f"verifier {self.cls}: its package is not installed here")
            return installed()[self.cls].load()
        # Dataclasses and annotations look up their module.
        module = types.ModuleType(f"haloforge_own_{self.digest}")
        sys.modules[module.__name__] = module
        exec(compile(self.file, self.label.partition(":")[0], "exec"), vars(module))
        if self.cls not in vars(module):
            raise InputError(f"verifier {self.label}: no class '{self.cls}' in that file")
        return vars(module)[self.cls]


@functools.cache  # a run keeps the verifier that it started with
def find_own(name: str) -> OwnSource | None:
    """The verifier that `name` stands for: `path.py:Class`, `cmd:COMMAND` or an entry point; None
    if it is none of these. Raises InputError for a faulty one."""
    if name.startswith(COMMAND):
        return _command(name)
    path, _, cls = name.rpartition(":")
    if name.endswith(".py"):
        raise InputError(f"verifier {name}: name the class too, as in {name}:Class")
    if path.endswith(".py"):
        text = _read(Path(path), name).decode(errors="replace")
        source = OwnSource(f"{Path(path).name}:{cls}", digest(text, cls), file=text, cls=cls)
    elif name in installed():
        source = OwnSource(name, _package_digest(installed()[name].module), cls=name)
    else:
        return None
    source.load()
    return source


def installed() -> dict[str, importlib.metadata.EntryPoint]:
    """The entry points of installed packages that are verifiers, by name."""
    return {entry.name: entry for entry in importlib.metadata.entry_points(group=GROUP)}


def _package_digest(module: str) -> str:
    """The digest of all Python files of a top-level package or module."""
    top = importlib.import_module(module.partition(".")[0])
    folders = [Path(folder) for folder in getattr(top, "__path__", [])]
    files = [path for folder in folders for path in sorted(folder.rglob("*.py"))]
    files = files or [Path(str(top.__file__))]
    return digest(*(path.read_text(errors="replace") for path in files))


def _command(name: str) -> OwnSource:
    """A command, with the content of the host's files that it names."""
    try:
        words = shlex.split(name.removeprefix(COMMAND))
    except ValueError as error:
        raise InputError(f"verifier {name}: {error}") from None
    if not any(FILE in word for word in words):
        raise InputError(f"verifier {name}: {FILE} must stand where the answer's source goes")
    argv: list[str] = []
    files: dict[str, bytes] = {}
    for word in words:
        path = Path(word)
        if any(map(path.is_relative_to, SYSTEM)) or not path.is_file():
            argv.append(word)
            continue
        if path.name in files:
            raise InputError(f"verifier {name}: two files are called {path.name}")
        files[path.name] = _read(path, name)
        argv.append(f"./{path.name}")
    if argv[0].removeprefix("./") not in files and not shutil.which(argv[0], path=SYSTEM_PATH):
        raise InputError(f"verifier {name}: no such file or command: {words[0]}")
    content = [part for item in sorted(files.items()) for part in (item[0], item[1].hex())]
    label = COMMAND + " ".join(argv)  # without the paths of this machine
    return OwnSource(label, digest(*argv, *content), argv=tuple(argv), files=files)


def _read(path: Path, name: str) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise InputError(f"verifier {name}: {path}: {error.strerror}") from None
