"""An adapter maps the rows of a data set to problems and conversations."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Annotated, Any, Generic, NamedTuple, TypeVar

from pydantic import AfterValidator, BaseModel

from haloforge.errors import InputError
from haloforge.files.rows import Row
from haloforge.languages import LANGUAGES
from haloforge.schema import Message
from haloforge.tasks.conversations import trimmed


class LeftOut(NamedTuple):
    """Why a row gives no problem, or no conversation; `data prepare` counts the reasons."""

    reason: str


@dataclass(frozen=True)
class Adapted:
    """What a row gives: the fields of a `Problem`, and a conversation that ends with an answer.

    `split` is the split that the row itself belongs to, if it says so. `names` are the fields that
    identify its problem, for conversations whose problem has no tests. `ignored` are unknown
    columns.
    """

    problem: dict[str, Any] | LeftOut
    conversation: list[Message] | LeftOut
    split: str | None = None
    names: dict[str, Any] = field(default_factory=dict)
    ignored: frozenset[str] = frozenset()


def no_problem(reason: str, split: str | None = None) -> Adapted:
    """For a row that gives neither a problem nor a conversation."""
    return Adapted(LeftOut(reason), LeftOut(reason), split)


def names_in(fields: dict[str, Any]) -> dict[str, Any]:
    """The id and the group of a problem, where it has them."""
    return {name: fields[name] for name in ("problem_id", "group") if fields.get(name)}


class Shape(NamedTuple):
    """The fields of one form that a set's rows have: all of `required`, any of `optional`."""

    required: frozenset[str]
    optional: frozenset[str] = frozenset()

    def fits(self, row: Row) -> bool:
        return self.required <= row.keys() <= self.required | self.optional

    def faults(self, row: Row) -> list[str]:
        """The missing fields of `row`, then its unknown ones, each as a sentence."""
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
    """The shape with these fields, separated by spaces."""
    return Shape(frozenset(required.split()), frozenset(optional.split()))


def _known(language: str) -> str:
    if language not in LANGUAGES:
        raise ValueError(f"unknown language '{language}'; known: {', '.join(LANGUAGES)}")
    return language


LanguageName = Annotated[str, AfterValidator(_known)]


class Options(BaseModel, extra="forbid", frozen=True):
    """What an entry of the catalogue may set of its adapter."""


class LanguageOptions(Options):
    """The `language` of rows that name none; of those that name one it selects its own."""

    language: LanguageName | None = None


OptionsT = TypeVar("OptionsT", bound=Options)


@dataclass(frozen=True)
class Adapter(Generic[OptionsT]):
    """One family of row shapes; `adapt` is a pure function. With `fences`, `language` only labels
    the code of given answers, so it must be the one that they are written in."""

    options: type[OptionsT]
    shapes: tuple[Shape, ...]
    adapt: Callable[[Row, OptionsT], Adapted]
    fences: bool = False

    def check(self, row: Row) -> None:
        """Raises InputError for the first field in which `row` differs from the nearest shape."""
        if not any(shape.fits(row) for shape in self.shapes):
            nearest = min((shape.faults(row) for shape in self.shapes), key=len)
            raise InputError(f"{row.place}: {nearest[0]}")


def turns(question: str, answer: str) -> list[Message]:
    return [{"role": "user", "content": question}, {"role": "assistant", "content": answer}]


def fenced(code: str, language: str | None) -> str:
    """`code` as a fenced block of Markdown."""
    return f"```{language if language in LANGUAGES else ''}\n{trimmed(unix(code))}\n```"


def solved(prompt: str, code: str, language: str = "python") -> list[Message] | LeftOut:
    """The conversation in which `code`, if there is any, answers `prompt`."""
    return turns(prompt, fenced(code, language)) if code else LeftOut("it has no solution")


def unfenced(code: str) -> str:
    """`code` without the fences that some data sets put around it."""
    block = re.fullmatch(r"\s*```[^\n]*\n(.*?)\n?```\s*", unix(code), re.DOTALL)
    return block[1] if block else unix(code)


def unix(text: str) -> str:
    """`text` with Unix line ends."""
    return text.replace("\r\n", "\n")
