"""Keeps the problems of large files in the cache, so that an unchanged file is checked once."""

import io
import json
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import pyarrow as pa

from haloforge.errors import HaloforgeError
from haloforge.schema import Problem
from haloforge.schema.problem import ALREADY_CHECKED
from haloforge.store.cache import cache_folder
from haloforge.tasks.readings import Reading, reader_digest
from haloforge.verify.toolchains import has_only_mono

MIN_BYTES = 2**22
_KEPT_FILES = 8


class Checked(NamedTuple):
    problems: tuple[Problem, ...]
    notes: list[str]
    """The lines that tell the user about ignored columns and left-out rows."""


def names_files(problems: Iterable[Problem]) -> bool:
    return any(each.project or each.database or each.environment for each in problems)


def checked_once(path: Path, language: str | None, check: Callable[[], Checked]) -> Checked:
    """Returns the result of `check`, which reads the file `path`. Problems that name other files
    are not kept, because those may change."""
    if not path.is_file() or path.stat().st_size < MIN_BYTES:
        return check()
    folder = cache_folder() / "problems"
    reading = Reading(str(path), (str(path), language, has_only_mono(), reader_digest()), [folder])
    with suppress(OSError, ValueError, pa.ArrowException):  # A damaged entry counts as missing.
        if stored := reading.stored():
            return _load(stored)
    checked = check()
    if not names_files(checked.problems):
        rows = (problem.model_dump_json(exclude_unset=True) for problem in checked.problems)
        head = json.dumps([len(checked.problems), checked.notes])
        with suppress(OSError, HaloforgeError):  # A full or read-only cache only costs time.
            _make_room(folder, reading.stored())
            reading.store(folder, chain([head], rows))
    return checked


def _load(stored: Path) -> Checked:
    with io.BufferedReader(pa.input_stream(str(stored), compression="zstd")) as lines:
        count, notes = json.loads(lines.readline())
        parse = partial(Problem.model_validate_json, context=ALREADY_CHECKED)
        problems = tuple(map(parse, lines))
    if len(problems) != count:
        raise ValueError(f"{stored} is incomplete")
    return Checked(problems, notes)


def _make_room(folder: Path, damaged: Path | None) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    newest_first = sorted(folder.glob("*/*.zst"), key=lambda file: -file.stat().st_mtime)
    for file in filter(None, (damaged, *newest_first[_KEPT_FILES - 1 :])):
        file.unlink(missing_ok=True)
