"""The topics of generated problems: YAML files in `topics/`, or a user's own."""

from collections.abc import Collection
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Annotated, Any, Literal

import pyarrow as pa
import pyarrow.compute as pc
from pydantic import BaseModel, Field, ValidationError, field_validator, model_validator

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.files.specs import OWN, read_spec, yaml_text
from haloforge.languages import LANGUAGES
from haloforge.schema import digest
from haloforge.tasks.forms.adapter import LanguageName
from haloforge.tasks.keys import encodable
from haloforge.verify.extraction.normalise import without_comments
from haloforge.verify.kinds import JUDGES

Line = Annotated[str, Field(min_length=1)]


class Rule(BaseModel, extra="forbid", frozen=True):
    """A pattern that a solution's code must match, or must not, as an RE2 regular expression;
    `says` is the same in words, for the prompt."""

    pattern: Line
    says: Line

    @field_validator("pattern")
    @classmethod
    def _compiles(cls, pattern: str) -> str:
        try:
            _matches(pattern, "")
        except pa.ArrowInvalid as error:
            reason = str(error).removeprefix("Invalid regular expression: ")
            raise ValueError(f"expected a regular expression of RE2 ({reason})") from None
        return pattern

    def fits(self, code: str) -> bool:
        return _matches(self.pattern, code)


class Category(BaseModel, extra="forbid", frozen=True):
    """One part of a topic, with rules of its own."""

    about: Line
    required: list[Rule] = []
    forbidden: list[Rule] = []


class Topic(BaseModel, extra="forbid", frozen=True):
    """What problems to write.

    Requests cycle through `categories` and `levels`, each with one of the `themes` for its story.
    `rules`, `required` and `forbidden` are part of the prompt; the last two are also checked in the
    solution's code, without comments. `tests` is the least number of tests, or of asserts.
    `answer_tokens` is the typical length of an answer, for the cost estimate. `with_crates` has,
    by the name of a Rust crate, the fields that replace these if the environment has that crate.
    """

    name: str = Field(pattern="^[a-z0-9_]+$")
    about: Line
    language: LanguageName
    judge: Literal["stdio", "function", "pytest", "program"]
    categories: dict[str, Category] = Field(min_length=1)
    levels: dict[str, Line] = Field(min_length=1)
    themes: list[Line] = []
    rules: list[Line] = []
    required: list[Rule] = []
    forbidden: list[Rule] = []
    tests: int = Field(4, ge=1)
    answer_tokens: int = Field(1500, ge=1)
    with_crates: dict[str, dict[str, Any]] = {}

    @model_validator(mode="after")
    def _judged_in(self) -> "Topic":
        if JUDGES[self.judge].has_python_tests and self.language != "python":
            raise ValueError(f"field 'judge': '{self.judge}' is for language python")
        # Java's tests would stand in a class that the solution leaves open.
        if JUDGES[self.judge].appends_tests and not LANGUAGES[self.language].test_form:
            known = ", ".join(name for name, each in LANGUAGES.items() if each.test_form)
            raise ValueError(f"field 'judge': 'program' is for languages {known}")
        return self

    @property
    def digest(self) -> str:
        """Of all fields that decide the requests and which answers are kept."""
        return digest(self.model_dump_json(exclude={"answer_tokens", "with_crates"}))

    def using(self, crates: Collection[str]) -> "Topic":
        """The topic for an environment with these crates. Raises InputError."""
        fields = self.model_dump(exclude={"with_crates"})
        for crate in filter(crates.__contains__, self.with_crates):
            fields |= self.with_crates[crate]
        try:
            return Topic.model_validate(fields)
        except ValidationError as error:
            raise InputError(f"topic {self.name}, 'with_crates': {first_fault(error)}") from None

    def required_in(self, category: str) -> list[Rule]:
        return [*self.required, *self.categories[category].required]

    def forbidden_in(self, category: str) -> list[Rule]:
        return [*self.forbidden, *self.categories[category].forbidden]

    def broken(self, code: str, category: str) -> str | None:
        """The first rule of `category` that `code` breaks, as a message."""
        bare = without_comments(code, self.language)
        for rule in self.required_in(category):
            if not rule.fits(bare):
                return f"required and not there: {rule.says}"
        for rule in self.forbidden_in(category):
            if rule.fits(bare):
                return f"forbidden and there: {rule.says}"
        return None


def _matches(pattern: str, text: str) -> bool:
    """In linear time, by Arrow's RE2: a model's code may take Python's `re` exponential time."""
    return bool(pc.match_substring_regex(pa.scalar(encodable(text)), pattern=pattern).as_py())


@cache
def topics() -> dict[str, Topic]:
    """The bundled topics by name."""
    bundled = (
        read_spec(file.read_text("utf-8"), f"topics/{file.name}", Topic, "a topic")
        for file in sorted((files(__package__) / "topics").iterdir(), key=lambda file: file.name)
        if file.name.endswith(OWN)
    )
    return {topic.name: topic for topic in bundled}


def find_topic(name: str) -> Topic:
    """The topic of that name, or in that YAML file. Raises InputError."""
    if Path(name).suffix in OWN:
        return read_spec(yaml_text(Path(name)), name, Topic, "a topic")
    if (topic := topics().get(name)) is None:
        known = ", ".join(topics())
        raise InputError(f"no topic '{name}'; known: {known}, or a YAML file of your own")
    return topic
