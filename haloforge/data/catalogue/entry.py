"""An entry of the catalogue: what a data set is, where it is, and how its rows are read.

The adapter turns a row into an `Adapted`: a problem to sample and judge, and a
conversation for SFT. Either may instead be a `LeftOut`, which says why the row gives
none.
"""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal

from pydantic import BaseModel, Field, ValidationError, model_validator

from haloforge.data.adapters import ADAPTERS, Adapted, LeftOut
from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.files.rows import Row
from haloforge.files.specs import read_spec, yaml_text
from haloforge.tasks.forms.adapter import names_in, no_problem
from haloforge.tasks.literals import unpacked
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.task import Task
from haloforge.tasks.tested_names import hidden_names, names_to_define

_WRONG_TYPE = (AttributeError, TypeError, ValueError, KeyError, OverflowError, RecursionError)
"""The exceptions that an adapter may raise if a field has an unexpected type."""
# A data set can supply conversations for SFT, problems for training with rewards, or a benchmark.
Use = Literal["sft", "problems", "benchmark"]
# The purposes that a split can have. A `shots` split holds examples for few-shot prompts.
Part = Literal["train", "validation", "test", "shots"]


class Origin(BaseModel, extra="forbid", frozen=True):
    """The location of a data set. Exactly one of `hub`, `path` and `bundled` must be set."""

    hub: str | None = None
    """The id of a data set on the Hugging Face Hub."""
    config: str | None = None
    """The data set's config on the Hub."""
    revision: str | None = Field(None, pattern="^[0-9a-f]{40}$")
    """The full commit hash on the Hub. None means the newest commit."""
    path: str | None = None
    """A file or folder, relative to the entry's YAML file."""
    bundled: str | None = None
    """The name of a data set that ships with haloforge."""

    @model_validator(mode="after")
    def _check_one_location(self) -> "Origin":
        if [self.hub, self.path, self.bundled].count(None) != 2:
            raise ValueError(
                "give exactly one of 'hub', 'path' and 'bundled', to say where the data comes from"
            )
        if self.hub is None and (self.config or self.revision):
            raise ValueError(
                "only a data set from 'hub' can have 'config' or 'revision'; remove these keys"
            )
        return self

    def __str__(self) -> str:
        if self.hub is None:
            return self.path or "bundled with haloforge"
        config = f", config {self.config}" if self.config else ""
        revision = f"revision {self.revision[:7]}" if self.revision else "revision not pinned"
        return f"{self.hub}{config}, {revision}"


class Split(BaseModel, extra="forbid", frozen=True):
    """One split of a data set, and what it is used for."""

    used_for: Part
    files: str | None = None
    """The glob pattern of the split's files. None matches all files that no other split claims."""
    rows: int | None = Field(None, ge=0)
    """The number of rows, if they have been counted."""


class Entry(BaseModel, extra="forbid", frozen=True):
    """The catalogue's description of one data set."""

    name: str = Field(pattern="^[a-z0-9_+-]+$")
    origin: Origin
    splits: dict[str, Split] = Field(min_length=1)
    rows_source: str | None = None
    """Who counted the rows of the splits."""
    licence: str
    languages: list[str]
    uses: list[Use] = Field(min_length=1)
    tests: Literal["stdio", "function", "program", "pytest", "project", "sql"] | None = None
    """The judge of the data set's problems, or None if they have no tests."""
    test_set: bool = False
    """Whether the whole data set is a benchmark. To prevent mistakes, benchmarks and splits used
    for `test` are not trained on by default."""
    about: str | None = None
    """What users should know before they use the data set."""
    adapter: str
    options: dict[str, Any] = {}
    """The options with which the adapter converts this data set's rows."""
    fields: dict[str, str] = {}
    """Maps the adapter's fields to columns, or to paths such as `meta.tests` inside columns. If it
    is set, unmapped columns are ignored."""
    by_name: dict[str, str] = {}
    """Maps further fields of the adapter to optional columns, which a row may lack."""

    @model_validator(mode="after")
    def _check_adapter(self) -> "Entry":
        """Checks that the adapter exists, that it accepts `options`, and that `fields` gives it all
        the fields that it needs."""
        adapter = ADAPTERS.get(self.adapter)
        if adapter is None:
            known = ", ".join(ADAPTERS)
            raise ValueError(f"field 'adapter': unknown adapter '{self.adapter}'; known: {known}")
        try:
            adapter.options.model_validate(self.options)
        except ValidationError as error:
            extra = sorted(self.options.keys() - adapter.options.model_fields.keys())
            if extra:
                raise ValueError(
                    f"field 'options': adapter '{self.adapter}' has no option '{extra[0]}'; "
                    f"known: {', '.join(adapter.options.model_fields) or 'none'}"
                ) from None
            raise ValueError(f"field 'options', {first_fault(error)}") from None
        known_fields = {
            name for shape in adapter.shapes for name in shape.required | shape.optional
        }
        unknown = [name for name in self.fields if name not in known_fields]
        if unknown:
            raise ValueError(
                f"field 'fields': adapter '{self.adapter}' has no field '{unknown[0]}'; "
                f"known: {', '.join(sorted(known_fields))}"
            )
        # A shape is one form of rows that the adapter reads. `fields` must complete at least one.
        lacking = min(
            (sorted(shape.required - {*self.fields}) for shape in adapter.shapes), key=len
        )
        if self.fields and lacking:
            raise ValueError(
                f"field 'fields': adapter '{self.adapter}' needs to know which column holds "
                f"'{lacking[0]}'; add `{lacking[0]}: COLUMN`"
            )
        return self

    def adapt(
        self, row: dict[str, Any], place: str, language: str | None = None, strict: bool = False
    ) -> Adapted:
        """Converts `row` to a problem and a conversation, in `language` if the adapter offers a
        choice.

        A returned problem is valid, and its prompt shows the names that its tests call. If the row
        does not have the data set's columns, InputError is raised with `place` and the field. A row
        with an invalid value is left out, or raises InputError if `strict` is set. Columns that the
        data set does not have are ignored.
        """
        adapter = ADAPTERS[self.adapter]
        options = self._options(language)
        mapped = self._mapped(row, place)
        ignored = frozenset(adapter.extra_columns(mapped))
        mapped = Row({name: mapped[name] for name in mapped if name not in ignored}, place)
        adapter.check(mapped)  # This raises InputError if the row has none of the adapter's forms.
        try:
            adapted = adapter.adapt(mapped, options)
        except (InputError, *_WRONG_TYPE) as error:
            reason = "a field has a different type than in the original data set"
            fault = error if isinstance(error, InputError) else InputError(reason, place=place)
            if strict:
                raise fault from None
            return no_problem(fault.about(place))
        if isinstance(adapted.problem, LeftOut):
            return replace(adapted, ignored=ignored)
        provenance = {"source": self.origin.hub or self.name, "license": self.licence or None}
        # A group names related problems, which stay in one split. It defaults to the problem's id.
        id_and_group = names_in({"group": adapted.problem.get("problem_id"), **adapted.problem})
        problem = _checked({**provenance, **id_and_group, **adapted.problem}, place, strict)
        return Adapted(problem, adapted.conversation, adapted.split, id_and_group, ignored)

    def _options(self, language: str | None) -> Any:
        """Returns the adapter's options for `language`. Raises InputError if the data set cannot
        serve that language."""
        adapter = ADAPTERS[self.adapter]
        has_language_option = "language" in adapter.options.model_fields
        choice = {"language": language} if has_language_option and language else {}
        is_listed = language is None or not self.languages or language in self.languages
        # An adapter with a `language` option can pose its problems in any language. If `fences` is
        # set, however, the option only labels the code blocks of existing answers, so the data set
        # must list that language.
        if is_listed or (has_language_option and not adapter.fences):
            # Validation fails if the adapter has no answers in this language.
            with suppress(ValidationError):
                return adapter.options.model_validate({**self.options, **choice})
        available = ", ".join(self.languages) or "those of the rows"
        raise InputError(
            f"{self.name}: this data set has no solutions in '{language}'; give --language one of: "
            f"{available}"
        )

    def _mapped(self, row: dict[str, Any], place: str) -> Row:
        """Returns `row` with its columns renamed to the adapter's fields."""
        if not self.fields:
            return Row(row, place)
        mapped = {name: value_at(row, column, place) for name, column in self.fields.items()}
        optional = {
            name: row[column]
            for name, column in self.by_name.items()
            if row.get(column) is not None
        }
        return Row(optional | mapped, place)


def value_at(row: dict[str, Any], path: str, place: str) -> Any:
    """Returns the value of a column, or of a nested field such as `meta.tests` or `solutions.0`.
    Raises InputError if the row has neither."""
    value: Any = row
    for key in [path] if path in row else path.split("."):
        value = unpacked(value)  # A table may store an object as text.
        if value is None:
            return None
        if isinstance(value, list):
            value = {str(index): each for index, each in enumerate(value)}
        if not isinstance(value, dict) or key not in value:
            names = ", ".join(sorted(map(str, value))) if isinstance(value, dict) else "none"
            raise InputError(
                f"field '{path}' is missing; the fields there are: {names}", place=place
            )
        value = value[key]
    return value


def _checked(fields: dict[str, Any], place: str, strict: bool) -> dict[str, Any] | LeftOut:
    """Validates a problem's fields, and returns them or the reason why the problem is left out. If
    `strict` is set, invalid fields raise InputError instead."""
    try:
        problem = parse_problem(fields, place)
        task = Task(problem)
        # A problem is unsolvable if its tests call a name that its prompt never shows.
        if task.judge.has_python_tests and problem.test_code:
            names = names_to_define(
                problem.test_code, problem.entry_point, problem.judge, problem.prelude
            )
            if hidden := hidden_names(task.prompt.text, names):
                return LeftOut(f"its prompt does not mention '{hidden[0]}', which its tests call")
    except InputError as error:
        if strict:
            raise
        return LeftOut(error.about(place))
    except (RecursionError, ValueError) as error:
        return LeftOut(str(error))
    return problem.model_dump(exclude_defaults=True)


def read_entry(text: str, place: str) -> Entry:
    """Parses an entry from YAML `text`. Raises InputError that names `place` and the invalid
    field."""
    return read_spec(text, place, Entry, "an entry")


def read_own_entry(path: Path) -> Entry:
    """Reads an entry from a user's YAML file. A relative `origin.path` is resolved against that
    file's folder."""
    entry = read_entry(yaml_text(path), str(path))
    location = entry.origin.path
    if location is None or "://" in location:
        return entry
    origin = entry.origin.model_copy(update={"path": str(path.parent / location)})
    return entry.model_copy(update={"origin": origin})
