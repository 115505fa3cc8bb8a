"""The rewards that `verify.rewards` adds to the tests' result: Python functions and commands."""

import inspect
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

from pydantic import Field, PrivateAttr, model_validator

from haloforge.errors import InputError
from haloforge.files.classes import ClassSource
from haloforge.schema import Problem, Section, digest
from haloforge.verify.custom_sources import COMMAND, VerifierSource, parse_command
from haloforge.verify.toolchains import language_of

PARAMETERS = ("code", "problem", "sandbox")
"""A function takes any of these, by name."""


class AddedReward(Section):
    """One entry of `verify.rewards`. A text alone stands for its `score`."""

    score: str
    """`file.py:function`, or a command such as `cmd:gofmt -l {file}`."""
    name: str = Field("", pattern=r"^[\w.+-]*$")
    """If empty, it is the name of the function or of the command's program."""
    weight: float = Field(1.0, ge=0, le=1000)
    language: str | None = None
    """If set, only programs in this language are scored."""
    only_if_passed: bool = True
    """If false, a completion that fails its tests gets this reward in training too."""

    # The source is pickled with the settings, so nodes that lack its file can load it.
    _source: VerifierSource = PrivateAttr()

    @model_validator(mode="before")
    @classmethod
    def _from_text(cls, given: Any) -> Any:
        return {"score": given} if isinstance(given, str) else given

    @model_validator(mode="after")
    def _read(self) -> Self:
        if self.language and not language_of(self.language):
            raise InputError(f"unknown language '{self.language}'", place=self.place)
        if self.score.startswith(COMMAND):
            self._source = parse_command(self.score, self.place)
            return self
        found = None if self.score.endswith(".py") else ClassSource.find(self.score, self.place)
        if found is None:
            expected = "expected file.py:function, or a command such as 'cmd:gofmt -l {file}'"
            raise InputError(expected, place=self.place)
        self._source = VerifierSource(
            found.label, digest(found.text), file=found.text, cls=found.class_name
        )
        self.function()  # An invalid function is reported now, before any actor starts.
        return self

    @property
    def place(self) -> str:
        return f"verify.rewards, {self.score}"

    @property
    def source(self) -> VerifierSource:
        return self._source

    @property
    def column(self) -> str:
        """The name under which the score is stored and shown."""
        return self.name or self.source.cls or Path(self.source.argv[0]).stem

    @property
    def identity(self) -> dict[str, Any]:
        """The fields without a path of this machine, and with a digest of the code."""
        return self.model_dump() | {"score": self.source.name, "name": self.column}

    def function(self) -> Callable[..., Any]:
        """Runs the file, and returns the function. Raises InputError if it is unsuitable."""
        source = self.source
        file_name = source.label.rpartition(":")[0]
        found = (
            ClassSource(file_name, source.cls, source.file or "").run(self.place).get(source.cls)
        )
        if not inspect.isfunction(found):
            raise InputError(f"no function '{source.cls}' in that file", place=self.place)
        if unknown := inspect.signature(found).parameters.keys() - {*PARAMETERS}:
            raise InputError(
                f"unknown parameter '{min(unknown)}'; the function may take code, problem and "
                "sandbox",
                place=self.place,
            )
        return found

    def applies_to(self, problem: Problem, language: str | None) -> bool:
        """`language` is that of the code block, which counts if the problem names none."""
        actual = language_of(problem.language or language or "")
        return self.language is None or language_of(self.language) == actual
