"""Defines the topics of generated problems. A topic is a YAML file, either bundled in `topics/` or
written by a user.

The topic's `judge` names the kind of tests: input and output (`stdio`), Python asserts
(`function`), a pytest file (`pytest`), or code that is appended to the solution
(`program`).
"""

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
from haloforge.files.specs import YAML_FILE_ENDINGS, read_spec, yaml_text
from haloforge.languages import LANGUAGES
from haloforge.schema import digest
from haloforge.tasks.forms.adapter import LanguageName
from haloforge.tasks.keys import encodable
from haloforge.verify.extraction.normalise import without_comments
from haloforge.verify.kinds import JUDGES

Line = Annotated[str, Field(min_length=1)]


class Rule(BaseModel, extra="forbid", frozen=True):
    """A pattern that is required or forbidden in a solution's code."""

    pattern: Line
    """An RE2 regular expression."""
    says: Line
    """The same rule in words, for the prompt."""

    @field_validator("pattern")
    @classmethod
    def _compiles(cls, pattern: str) -> str:
        try:
            _matches(pattern, "")
        except pa.ArrowInvalid as error:
            reason = str(error).removeprefix("Invalid regular expression: ")
            raise ValueError(f"expected a regular expression in RE2 syntax ({reason})") from None
        return pattern

    def fits(self, code: str) -> bool:
        return _matches(self.pattern, code)


class Category(BaseModel, extra="forbid", frozen=True):
    """One part of a topic, with additional required and forbidden patterns."""

    about: Line
    required: list[Rule] = []
    forbidden: list[Rule] = []


class Topic(BaseModel, extra="forbid", frozen=True):
    """Describes the problems that an LLM should write. Requests cycle through the topic's
    categories and difficulty levels."""

    name: str = Field(pattern="^[a-z0-9_]+$")
    about: Line
    language: LanguageName
    judge: Literal["stdio", "function", "pytest", "program"]
    categories: dict[str, Category] = Field(min_length=1)
    levels: dict[str, Line] = Field(min_length=1)
    """Maps the name of each difficulty level to its description."""
    themes: list[Line] = []
    """Subjects for a problem's story. Each request to the LLM gets one of them."""
    rules: list[Line] = []
    """Instructions that are added to the prompt, but not checked."""
    required: list[Rule] = []
    """Patterns that the solution must match once its comments are removed. The prompt states them
    too."""
    forbidden: list[Rule] = []
    """Patterns that the solution must not match once its comments are removed. The prompt states
    them too."""
    tests: int = Field(4, ge=1)
    """The minimum number of tests or asserts."""
    answer_tokens: int = Field(1500, ge=1)
    """The typical length of a response in tokens, for the cost estimate."""
    with_crates: dict[str, dict[str, Any]] = {}
    """Maps the name of a Rust crate to fields that override the topic's fields if the environment
    has that crate."""

    @model_validator(mode="after")
    def _check_judge_fits_language(self) -> "Topic":
        if JUDGES[self.judge].has_python_tests and self.language != "python":
            raise ValueError(f"field 'judge': '{self.judge}' works only with the language python")
        # The judge `program` appends the tests to the solution, and a language's `test_form`
        # describes such tests. Java has none, because its tests would have to go inside a class
        # that the solution leaves open.
        if JUDGES[self.judge].appends_tests and not LANGUAGES[self.language].test_form:
            known = ", ".join(name for name, each in LANGUAGES.items() if each.test_form)
            raise ValueError(
                f"field 'judge': 'program' works only with the languages {known}; for "
                f"{self.language}, use 'stdio', which tests a program by its input and output"
            )
        return self

    @property
    def digest(self) -> str:
        """A digest of all fields that determine the requests and which responses are kept."""
        return digest(self.model_dump_json(exclude={"answer_tokens", "with_crates"}))

    def using(self, crates: Collection[str]) -> "Topic":
        """Returns the topic with the overrides in `with_crates` applied for the available `crates`.
        Raises InputError if the result is invalid."""
        fields = self.model_dump(exclude={"with_crates"})
        for crate, overrides in self.with_crates.items():
            if crate in crates:
                fields |= overrides
        try:
            return Topic.model_validate(fields)
        except ValidationError as error:
            why = first_fault(error)
            extra = sorted(fields.keys() - Topic.model_fields.keys())
            if extra:
                why = f"unknown field '{extra[0]}'; known: {', '.join(Topic.model_fields)}"
            raise InputError(
                f"the YAML file of topic '{self.name}' has an invalid override under "
                f"'with_crates': {why}"
            ) from None

    def required_in(self, category: str) -> list[Rule]:
        return [*self.required, *self.categories[category].required]

    def forbidden_in(self, category: str) -> list[Rule]:
        return [*self.forbidden, *self.categories[category].forbidden]

    def broken_rule(self, code: str, category: str) -> str | None:
        """Returns a message about the first rule for `category` that `code` breaks, or None."""
        bare = without_comments(code, self.language)
        for rule in self.required_in(category):
            if not rule.fits(bare):
                return f"its solution lacks a required pattern; the rule is: {rule.says}"
        for rule in self.forbidden_in(category):
            if rule.fits(bare):
                return f"its solution has a forbidden pattern; the rule is: {rule.says}"
        return None


def _matches(pattern: str, text: str) -> bool:
    """Returns whether `text` contains a match of `pattern`. Arrow's RE2 searches in linear time,
    whereas Python's `re` could take exponential time on a model's code."""
    return bool(pc.match_substring_regex(pa.scalar(encodable(text)), pattern=pattern).as_py())


@cache
def topics() -> dict[str, Topic]:
    """Returns the bundled topics by name."""
    bundled = (
        read_spec(file.read_text("utf-8"), f"topics/{file.name}", Topic, "a topic")
        for file in sorted((files(__package__) / "topics").iterdir(), key=lambda file: file.name)
        if file.name.endswith(YAML_FILE_ENDINGS)
    )
    return {topic.name: topic for topic in bundled}


def find_topic(name: str) -> Topic:
    """Returns the bundled topic with this name, or the topic in the YAML file with this path.
    Raises InputError if it is missing or invalid."""
    if Path(name).suffix in YAML_FILE_ENDINGS:
        return read_spec(yaml_text(Path(name)), name, Topic, "a topic")
    if (topic := topics().get(name)) is None:
        known = ", ".join(topics())
        raise InputError(f"no topic '{name}'; known: {known}, or a YAML file of your own")
    return topic
