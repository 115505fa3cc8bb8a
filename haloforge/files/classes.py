"""Loads the class that a user names as `file.py:Class`: a verifier, environment or objective."""

import inspect
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType
from typing import Any, Self

from haloforge.errors import InputError, first_line
from haloforge.system.digests import digest


@dataclass(frozen=True)
class ClassSource:
    """The name of a class and the text of its file, so that a node without that file can load the
    class."""

    file_name: str
    class_name: str
    text: str

    @classmethod
    def find(cls, name: str, place: str) -> Self | None:
        """Reads the file that `name` (`file.py:Class`) refers to, or returns None if `name` does
        not refer to a Python file.

        Raises InputError if `name` lacks the class or the file cannot be read. The message begins
        with `place`.
        """
        if name.endswith(".py"):
            raise InputError(f"the class name is missing; add it, as in {name}:Class", place=place)
        path, _, class_name = name.rpartition(":")
        if not path.endswith(".py"):
            return None
        try:
            text = Path(path).read_bytes().decode(errors="replace")
        except OSError as error:
            raise InputError(f"{path}: {error.strerror}", place=place) from None
        return cls(Path(path).name, class_name, text)

    @property
    def label(self) -> str:
        return f"{self.file_name}:{self.class_name}"

    @property
    def name(self) -> str:
        """The class's `file.py:Class` label with a digest, so that editing the file changes it."""
        return f"{self.label} {digest(self.text)}"

    def run(self, place: str, pickle_by_value: bool = False) -> dict[str, Any]:
        """Runs the file and returns its names.

        With `pickle_by_value`, instances can be sent to processes that have not loaded the file.
        Raises InputError with a message that begins with `place`.
        """
        module = ModuleType(f"haloforge_custom_{digest(self.name)}")
        module.__file__ = self.file_name
        # The module is registered because dataclasses and annotations look it up by name.
        sys.modules[module.__name__] = module
        try:
            exec(compile(self.text.removeprefix("\ufeff"), self.file_name, "exec"), vars(module))
        except Exception as error:
            # The user's code may raise any exception.
            raise InputError(f"{type(error).__name__}: {first_line(error)}", place=place) from error
        # Ray pickles a class together with its code if the class's module is not registered.
        if pickle_by_value:
            del sys.modules[module.__name__]
        return vars(module)

    def load(self, place: str, pickle_by_value: bool = False) -> type:
        """Runs the file as `run` does, and returns the class."""
        names = self.run(place, pickle_by_value)
        if self.class_name not in names:
            raise InputError(
                f"no class '{self.class_name}' in that file; check its spelling", place=place
            )
        found = names[self.class_name]
        if not isinstance(found, type):
            raise InputError(
                f"{self.class_name} is not a class; put the name of a class after the colon",
                place=place,
            )
        return found


def has_interface(kind: type, methods: Mapping[str, Sequence[str]]) -> bool:
    """Returns whether the class `kind` can be constructed without arguments, and has each of the
    `methods` with the listed positional arguments."""
    try:
        inspect.signature(kind).bind()
        for method, arguments in methods.items():
            inspect.signature(getattr(kind, method)).bind("self", *arguments)
    except (AttributeError, TypeError):
        return False
    return True
