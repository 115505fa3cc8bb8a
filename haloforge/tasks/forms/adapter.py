"""Defines data set adapters, which convert a third-party data set's rows to haloforge's formats."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Annotated, Any, Generic, NamedTuple, TypeVar

from pydantic import AfterValidator, BaseModel

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.languages import LANGUAGES
from haloforge.schema import Message
from haloforge.tasks.columns import intended_field
from haloforge.tasks.conversations import trimmed


class LeftOut(NamedTuple):
    """The reason why a row gives no problem or no conversation. `data prepare` counts the rows with
    each reason."""

    reason: str


@dataclass(frozen=True)
class Adapted:
    """The problem and the SFT conversation that one row of a data set was converted to."""

    problem: dict[str, Any] | LeftOut
    """The fields of a `Problem`, or the reason why the row gives no problem."""
    conversation: list[Message] | LeftOut
    """A conversation that ends with an answer, or the reason why the row gives no conversation."""
    split: str | None = None
    """The split that the row belongs to, if the row itself names one."""
    names: dict[str, Any] = field(default_factory=dict)
    """The fields that identify the row's problem. They are set for a conversation whose problem has
    no tests."""
    ignored: frozenset[str] = frozenset()
    """The row's unknown columns, which were not read."""


def no_problem(reason: str, split: str | None = None) -> Adapted:
    """Returns the result for a row that gives neither a problem nor a conversation."""
    return Adapted(LeftOut(reason), LeftOut(reason), split)


def names_in(fields: dict[str, Any]) -> dict[str, Any]:
    """Returns the `problem_id` and the `group` among a problem's fields, if they are set."""
    return {name: fields[name] for name in ("problem_id", "group") if fields.get(name)}


class Shape(NamedTuple):
    """One form that the rows of a data set can have. A row fits if it has all `required` fields,
    and its other fields are all in `optional`."""

    required: frozenset[str]
    optional: frozenset[str] = frozenset()

    def fits(self, row: Row) -> bool:
        return self.required <= row.keys() <= self.required | self.optional

    def faults(self, row: Row) -> list[str]:
        """Returns a message for each missing field of `row`, and then for each unknown field."""
        known = self.required | self.optional
        return [
            *(f"field '{name}' is missing" for name in sorted(self.required - row.keys())),
            *(
                f"field '{name}' is unknown; known: {', '.join(sorted(known))}"
                for name in row
                if name not in known
            ),
        ]


def shape(required: str, optional: str = "") -> Shape:
    """Builds a shape from field names that are separated by spaces."""
    return Shape(frozenset(required.split()), frozenset(optional.split()))


def _require_known_language(language: str) -> str:
    if language not in LANGUAGES:
        raise ValueError(f"unknown language '{language}'; known: {', '.join(LANGUAGES)}")
    return language


LanguageName = Annotated[str, AfterValidator(_require_known_language)]


class Options(BaseModel, extra="forbid", frozen=True):
    """The base class of the options that an entry of the data set catalogue may set for its
    adapter."""


class LanguageOptions(Options):
    """The options of an adapter whose rows have a programming language."""

    language: LanguageName | None = None
    """The language for rows that name none. If a data set's rows do name their languages, it
    selects the rows in this language."""


OptionsT = TypeVar("OptionsT", bound=Options)


@dataclass(frozen=True)
class Adapter(Generic[OptionsT]):
    """Converts the rows of one family of data sets."""

    options: type[OptionsT]
    """The class of the options that are passed to `adapt`."""
    shapes: tuple[Shape, ...]
    """The sets of columns that the adapter accepts. Each row must fit one of them."""
    adapt: Callable[[Row, OptionsT], Adapted]
    """The pure function that converts one row."""
    fences: bool = False
    """Whether the option `language` only labels the code blocks of existing answers. It must then
    be the language that those answers are written in."""

    def check(self, row: Row) -> None:
        """Raises InputError if `row` fits none of the shapes. The error names the first field in
        which the row differs from the closest shape."""
        if not any(shape.fits(row) for shape in self.shapes):
            nearest = min((shape.faults(row) for shape in self.shapes), key=len)
            raise InputError(f"{nearest[0]}", place=row.place)

    def extra_columns(self, row: Row) -> set[str]:
        """Returns the columns of `row` that the closest shape lacks, such as an `id` that a copy of
        a data set has added. Raises InputError if one seems to be a misspelt field of the shape."""
        complete = [shape for shape in self.shapes if shape.required <= row.keys()]
        if not complete:
            return set()
        closest = min(complete, key=lambda shape: len(row.keys() - shape.required - shape.optional))
        extra = row.keys() - closest.required - closest.optional
        for column in sorted(extra):
            if field := intended_field(column, closest.optional - frozenset(row)):
                raise InputError(
                    f"field '{column}' is unknown; did you mean '{field}'? Rename it",
                    place=row.place,
                )
        return extra


def turns(question: str, answer: str) -> list[Message]:
    return [{"role": "user", "content": question}, {"role": "assistant", "content": answer}]


def fenced(code: str, language: str | None) -> str:
    """Returns `code` as a fenced Markdown block."""
    tag = language if language in LANGUAGES else ""
    return f"```{tag}\n{trimmed(with_unix_line_ends(code))}\n```"


def solved(prompt: str, code: str, language: str = "python") -> list[Message] | LeftOut:
    """Returns the conversation in which `code` answers `prompt`, or LeftOut if the code is
    empty."""
    return turns(prompt, fenced(code, language)) if code else LeftOut("it has no solution")


def unfenced(code: str) -> str:
    """Returns `code` without the Markdown fences that some data sets put around it."""
    block = re.fullmatch(r"\s*```[^\n]*\n(.*?)\n?```\s*", with_unix_line_ends(code), re.DOTALL)
    return block[1] if block else with_unix_line_ends(code)


def with_unix_line_ends(text: str) -> str:
    """Returns `text` with Unix line ends."""
    return text.replace("\r\n", "\n")
