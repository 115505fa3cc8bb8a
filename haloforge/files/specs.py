"""Reads the YAML files in which users describe data sets, topics and the like. Errors name the line
or the field.
"""

from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import yaml
from pydantic import BaseModel, ValidationError

from haloforge.errors import InputError
from haloforge.files.encodings import text_lines
from haloforge.files.jsonl import first_fault
from haloforge.files.limits import MAX_DEPTH, MAX_YAML, TOO_DEEP

YAML_FILE_ENDINGS = (".yaml", ".yml")
"""The endings by which the path of a user's YAML file is recognized."""
_Spec = TypeVar("_Spec", bound=BaseModel)


def read_spec(text: str, place: str, kind: type[_Spec], what: str) -> _Spec:
    """Parses YAML `text` into the pydantic model `kind`. Raises an InputError that names the
    invalid field. `what` describes the expected content in error messages."""
    tree = read_yaml(text, place)
    if not isinstance(tree, dict):
        raise InputError(
            f"expected lines of the form 'key: value' that describe {what}, found {tree!r:.40}",
            place=place,
        )
    try:
        return kind.model_validate(tree)
    except ValidationError as error:
        raise InputError(f"{first_fault(error)}", place=place) from None


class _Loader(yaml.SafeLoader):
    """A YAML loader that refuses duplicate keys. PyYAML would silently keep the last value."""

    def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:
        first_lines: dict[str, int] = {}
        for key, _ in node.value:
            if not isinstance(key, yaml.ScalarNode):
                continue
            line = key.start_mark.line + 1
            if key.value in first_lines:
                first_line = first_lines[key.value]
                where = f"line {line}" if first_line == line else f"lines {first_line} and {line}"
                raise yaml.MarkedYAMLError(
                    problem=f"the key '{key.value}' appears twice, in {where}",
                    problem_mark=key.start_mark,
                )
            first_lines[key.value] = line
        return super().construct_mapping(node, deep)


class _OpenCollection(NamedTuple):
    """A list or mapping that has begun but not ended, with the counters of `check_yaml` at its
    start."""

    anchor: str | None
    size_before: int
    deepest_before: int


class _Extent(NamedTuple):
    """The size of a value in characters, and the number of levels that are nested in it."""

    size: int
    depth: int


def check_yaml(text: str, place: str) -> None:
    """Raises InputError if YAML `text` exceeds a limit of size or depth, and YAMLError if it is
    invalid. An alias counts with the size of the value that it stands for, because code that reads
    the result copies that value.

    The text is read as a stream of parser events, so no value is built. The size and the depth of
    each value with an anchor (`&name`) are remembered, and are counted again at each alias
    (`*name`).
    """
    if len(text) > MAX_YAML:
        raise _too_large(place)
    # `size` counts the characters so far, with aliases expanded. `deepest` is the greatest depth
    # that was reached since the innermost open list or mapping began.
    size = 0
    deepest = 0
    open_collections: list[_OpenCollection] = []
    anchors: dict[str | None, _Extent] = {}
    for event in yaml.parse(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)):
        event_place = f"{place}, line {getattr(event.start_mark, 'line', 0) + 1}"
        if isinstance(event, yaml.CollectionStartEvent):
            open_collections.append(_OpenCollection(event.anchor, size, deepest))
            size += 1
            deepest = len(open_collections)
        elif isinstance(event, yaml.CollectionEndEvent):
            ended = open_collections.pop()
            anchors[ended.anchor] = _Extent(
                size=size - ended.size_before, depth=deepest - len(open_collections)
            )
            deepest = max(deepest, ended.deepest_before)
        elif isinstance(event, yaml.ScalarEvent):
            anchors[event.anchor] = _Extent(size=len(event.value) + 1, depth=0)
            size += len(event.value) + 1
        elif isinstance(event, yaml.AliasEvent):
            if any(each.anchor == event.anchor for each in open_collections):
                raise InputError(
                    f"{event_place}: the alias *{event.anchor} contains itself, so it would expand "
                    f"forever; use it only outside the value marked &{event.anchor}"
                )
            aliased = anchors.get(event.anchor, _Extent(size=0, depth=0))
            size += aliased.size
            deepest = max(deepest, len(open_collections) + aliased.depth)
        if deepest > MAX_DEPTH:
            raise InputError(f"{event_place}: the YAML is {TOO_DEEP}")
        if size > MAX_YAML:
            raise InputError(
                f"{event_place}: the YAML's aliases (*name) expand too much; the limit is "
                f"{MAX_YAML:,} characters"
            )


def _too_large(place: str) -> InputError:
    return InputError(f"the YAML is too large; the limit is {MAX_YAML:,} characters", place=place)


def yaml_text(path: Path) -> str:
    """Returns the text of a user's YAML file. Raises InputError if it is too large or cannot be
    read."""
    # A character takes at most four bytes, so a larger file is refused without being read.
    if path.is_file() and path.stat().st_size > 4 * MAX_YAML:
        raise _too_large(str(path))
    return read_text(path)


def read_yaml(text: str, place: str) -> Any:
    """Parses YAML `text`. Raises an InputError that names `place`, the line and the cause."""
    try:
        # Syntax errors are left to `yaml.load` below, because its messages are clearer.
        with suppress(yaml.YAMLError):
            check_yaml(text, place)
        return yaml.load(text, _Loader)
    except (yaml.YAMLError, RecursionError) as error:
        mark = getattr(error, "problem_mark", None)
        line = f", line {mark.line + 1}" if mark else ""
        cause = str(getattr(error, "problem", None) or error).partition("\n")[0]
        raise InputError(f"{place}{line}: not valid YAML ({cause})") from None


def read_text(path: Path) -> str:
    """Returns the text of a user's file. Raises InputError if it cannot be read."""
    try:
        with path.open("rb") as handle:
            return "".join(text_lines(handle, str(path)))
    except OSError as error:
        raise InputError(f"{path}: cannot be read ({error.strerror})") from None
