"""Finds custom verifiers, which may be a class in a file, an installed entry point or a command.

The content of a custom verifier's files is sent to the Ray actors that do the judging, so that it
loads on any machine.
"""

import functools
import importlib
import importlib.metadata
import shlex
import shutil
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from haloforge.errors import InputError, first_line
from haloforge.files.classes import ClassSource, has_interface
from haloforge.sandbox.places import SYSTEM, SYSTEM_PATH
from haloforge.schema import digest

GROUP = "haloforge.verifiers"  # The group of entry points in which packages register verifiers.
COMMAND = "cmd:"  # The prefix of a verifier that is a command, as in `cmd:shellcheck {file}`.
FILE = "{file}"  # In a verifier's command, this stands for the judged program's source file.


@dataclass(frozen=True)
class VerifierSource:
    """Everything that is needed to load a custom verifier on another machine."""

    label: str
    """A readable name: `file.py:Class`, `cmd:COMMAND` or the name of an entry point."""
    digest: str
    """A digest of all the verifier's code and files."""
    file: str | None = None
    """The text of the Python file that defines `cls`. It is None for an entry point or a
    command."""
    cls: str = ""
    """The name of the verifier's class in `file`, or the name of its entry point."""
    argv: tuple[str, ...] = ()
    """The command line, in which `{file}` stands for the program's source file. It is empty if the
    verifier is a class."""
    files: dict[str, bytes] = field(default_factory=dict, repr=False)
    """Files that the command needs in its sandbox."""

    @property
    def name(self) -> str:
        """The name under which results record the verifier. It includes the digest, so it changes
        when the verifier's code does."""
        return f"{self.label} {self.digest}"

    def load(self) -> Callable[[], Any]:
        """Returns the verifier's class. Raises InputError if the class cannot be loaded, or has no
        `judge` method with the right parameters."""
        error_prefix = f"verifier {self.label}"
        if self.file is None:
            verifier_class = _load_entry_point(self.cls, error_prefix)
        else:
            file_name = self.label.partition(":")[0]
            verifier_class = ClassSource(file_name, self.cls, self.file).load(error_prefix)
        if not has_interface(verifier_class, {"judge": ("code", "problem", "sandbox")}):
            raise InputError(
                f"{error_prefix}: expected a class with a method judge(self, code, problem, "
                "sandbox), and a constructor that needs no arguments"
            )
        return verifier_class


def _load_entry_point(name: str, error_prefix: str) -> type:
    if name not in installed():
        raise InputError(
            f"{error_prefix}: its package is not installed on this machine; install it on every "
            "node"
        )
    try:
        verifier_class = installed()[name].load()
    except Exception as error:  # The user's code may raise any exception.
        raise InputError(
            f"{error_prefix}: its package's entry point cannot be loaded "
            f"({type(error).__name__}: {first_line(error)}); fix or reinstall the package"
        ) from error
    if not isinstance(verifier_class, type):
        raise InputError(
            f"{error_prefix}: the entry point in its package's metadata must name a class, such "
            "as my_package:MyVerifier"
        )
    return verifier_class


@functools.cache  # The result is cached so that a run keeps the verifier that it started with.
def find_custom_verifier(name: str) -> VerifierSource | None:
    """Returns the custom verifier that `name` refers to: `path.py:Class`, `cmd:COMMAND` or an entry
    point. Returns None for any other name, and raises InputError for an invalid verifier."""
    if name.startswith(COMMAND):
        return parse_command(name, f"verifier {name}")
    # This reads the file if `name` has the form `path.py:Class`, and otherwise gives None.
    class_source = ClassSource.find(name, f"verifier {name}")
    if class_source:
        content_digest = digest(class_source.text, class_source.class_name)
        source = VerifierSource(
            class_source.label, content_digest, file=class_source.text, cls=class_source.class_name
        )
    elif name in installed():
        source = VerifierSource(name, _package_digest(installed()[name].module), cls=name)
    else:
        return None
    source.load()  # An invalid verifier is reported now, before any actor starts.
    return source


def installed() -> dict[str, importlib.metadata.EntryPoint]:
    """Returns the verifiers that installed packages register as entry points, by name."""
    return {entry.name: entry for entry in importlib.metadata.entry_points(group=GROUP)}


def _package_digest(module: str) -> str:
    """Returns a digest of all Python files in the top-level package that contains `module`."""
    package = importlib.import_module(module.partition(".")[0])
    folders = [Path(folder) for folder in getattr(package, "__path__", [])]
    files = [path for folder in folders for path in sorted(folder.rglob("*.py"))]
    files = files or [Path(str(package.__file__))]
    return digest(*(path.read_text(errors="replace") for path in files))


def parse_command(name: str, place: str) -> VerifierSource:
    """Parses a `cmd:` verifier or reward, and reads the local files that its command line names."""
    try:
        words = shlex.split(name.removeprefix(COMMAND))
    except ValueError as error:
        raise InputError(f"{place}: {error}") from None
    if not any(FILE in word for word in words):
        raise InputError(
            f"{place}: the command has no {FILE}; add {FILE} where the command expects the "
            "path of the program to judge"
        )
    argv: list[str] = []
    files: dict[str, bytes] = {}
    for word in words:
        path = Path(word)
        # A local file that a word names is sent along with the verifier. Files in system folders
        # such as /usr are not, because sandboxes can already see them.
        if any(map(path.is_relative_to, SYSTEM)) or not path.is_file():
            argv.append(word)
            continue
        if path.name in files:
            raise InputError(
                f"{place}: two files are called {path.name}, but all are copied into one "
                "folder of the sandbox; rename one of them"
            )
        files[path.name] = _read(path, place)
        argv.append(f"./{path.name}")
    if argv[0].removeprefix("./") not in files and not shutil.which(argv[0], path=SYSTEM_PATH):
        raise InputError(
            f"{place}: no such file or command: {words[0]}; give the path of a file, or a "
            f"command in {SYSTEM_PATH}"
        )
    file_parts: list[str] = []
    for file_name, content in sorted(files.items()):
        file_parts += [file_name, content.hex()]
    label = COMMAND + " ".join(argv)  # The label contains no paths of this machine.
    return VerifierSource(label, digest(*argv, *file_parts), argv=tuple(argv), files=files)


def _read(path: Path, place: str) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise InputError(f"{place}: cannot read {path} on this machine: {error.strerror}") from None
