"""Loads the problems of a suite, which is a published benchmark such as HumanEval."""

import gzip
import hashlib
import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import date
from difflib import get_close_matches
from functools import cached_property
from http.client import HTTPException
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple
from urllib.request import urlopen

from pydantic import ValidationError

from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault, json_object
from haloforge.files.rows import Row
from haloforge.files.streams import read_file
from haloforge.schema import Problem
from haloforge.store.cache import cache_folder
from haloforge.store.machine import in_package
from haloforge.tasks.reading_report import say_once
from haloforge.tasks.suites.catalogue import SUITES, Suite
from haloforge.tasks.suites.protocol import OFFICIAL, Style

if TYPE_CHECKING:
    from haloforge.config.benchmark import BenchmarkSettings

PREFIX = "suite/"
"""The prefix that marks a source of problems as a suite, as in `suite/humaneval`."""
_DOWNLOAD_TIMEOUT_S = 20
"""A download fails if the server sends nothing for this many seconds."""
_GZIP_MAGIC = b"\x1f\x8b"


class SuiteProblems(NamedTuple):
    """A suite's problems, and the facts about the suite that benchmark results record."""

    problems: list[Problem]
    facts: dict[str, str | None]


def suite_of(source: str) -> Suite | None:
    """Returns the suite that a source such as `suite/humaneval` names, or None if the source is not
    a suite.

    Raises InputError if the suite's name is unknown.
    """
    return suite_named(source.removeprefix(PREFIX)) if source.startswith(PREFIX) else None


def suite_named(name: str) -> Suite:
    """Returns the suite called `name`. If the name is unknown, raises an InputError that suggests
    the closest name."""
    if name not in SUITES:
        nearest = get_close_matches(name, SUITES, 1, cutoff=0)[0]
        raise InputError(
            f"unknown suite '{name}'; did you mean '{nearest}'? Known: {', '.join(SUITES)}"
        )
    return SUITES[name]


def load_suite(suite: Suite, style: Style, chosen: "BenchmarkSettings") -> SuiteProblems:
    """Returns the problems of `suite` in the prompt style `style`, within the dates that the
    settings `chosen` select.

    Raises InputError if the data is missing (the message says where to get it), has another version
    or cannot be read. Also raises it if the suite lacks that style, or has no problem within the
    dates.
    """
    # `suite.download` is the name of the data file, or None if the data is not a single file.
    if suite.download and not chosen.data_dir:
        _download(suite, cache_folder() / "suites" / suite.name / suite.download)
    reader = _reader(suite, style, chosen)
    described = {"source": suite.title, "license": suite.licence}
    problems = {
        problem.problem_id: problem.model_copy(update=described)
        for problem in _problems(reader, suite, style, chosen)
    }
    days = {"from_date": chosen.from_date, "to_date": chosen.to_date} if suite.date_field else {}
    return SuiteProblems(
        list(problems.values()),
        {
            "name": suite.name,
            "title": suite.title,
            "version": suite.version,
            "licence": suite.licence,
            "origin": suite.origin,
            "sha256": reader.sha256,
            "prompt_style": style,
            **{name: day.isoformat() if day else None for name, day in days.items()},
        },
    )


def each_problem(suite: Suite, style: Style, chosen: "BenchmarkSettings") -> Iterator[Problem]:
    """Yields a suite's problems one at a time, for suites that do not fit into memory.

    Raises the same errors as `load_suite`. A wrong version of the data is detected only after the
    last problem.
    """
    yield from _problems(_reader(suite, style, chosen), suite, style, chosen)


class Reader:
    """Iterates over the rows of JSON Lines `files`, and computes the digest of their decompressed
    bytes. Each row carries its `place`, which is its file and line for error messages."""

    def __init__(self, files: list[Path]) -> None:
        self.files = files

    def __iter__(self) -> Iterator[Row]:
        for path in self.files:
            for place, text in read_file(str(path)):
                yield Row(json_object(text, place), place)

    @cached_property
    def sha256(self) -> str:
        sha = hashlib.sha256()
        for path in self.files:
            with gzip.open(path) if path.suffix == ".gz" else path.open("rb") as handle:
                while data := handle.read(2**20):
                    sha.update(data)
        return sha.hexdigest()


def _download(suite: Suite, path: Path) -> None:
    """Downloads the suite's file if its folder has no data. A failed download raises no error, and
    leaves the data missing."""
    if find([path.parent], suite.files):
        return
    say_once(f"suite '{suite.name}': downloading {suite.origin}")
    with (
        suppress(OSError, HTTPException),
        urlopen(suite.origin, timeout=_DOWNLOAD_TIMEOUT_S) as reply,
    ):
        content = reply.read()
        # The content must look like JSON or gzip, so that a proxy's error page is not saved.
        if content.startswith((b"{", _GZIP_MAGIC)):
            path.parent.mkdir(parents=True, exist_ok=True)
            partial = path.with_name(f".{os.getpid()}.tmp")
            partial.write_bytes(content)
            partial.replace(path)


def _reader(suite: Suite, style: Style, settings: "BenchmarkSettings") -> Reader:
    """Finds the suite's data files, and returns a reader for them. Raises InputError if they are
    missing, or if the suite has no such style or no dates to select by."""
    if style not in suite.styles:
        raise InputError(
            f"suite '{suite.name}' has no prompts in the style {style}; set "
            f"benchmark.prompt_style to {' or '.join(suite.styles)}"
        )
    if suite.date_field is None and (settings.from_date or settings.to_date):
        raise InputError(
            f"suite '{suite.name}' has no dates; remove benchmark.from_date and benchmark.to_date"
        )
    root = Path(settings.data_dir).expanduser() if settings.data_dir else cache_folder() / "suites"
    folders = [root / suite.name, *([root] if settings.data_dir else [])]
    files = find(folders, suite.files)
    if not files and suite.package:  # An installed Python package may ship the data.
        files = in_package(suite.package, f"data/{suite.files[0]}.gz")
    if not files:
        raise InputError(
            f"suite '{suite.name}' is not available: fetch {' or '.join(suite.files)} (licence: "
            f"{suite.licence}) from {suite.origin} into {folders[0]}, or give its folder with "
            "--data (benchmark.data_dir)"
        )
    return Reader(files)


def _problems(
    reader: Reader, suite: Suite, style: Style, settings: "BenchmarkSettings"
) -> Iterator[Problem]:
    """Yields the suite's problems. Afterwards, raises InputError if the data has the wrong digest
    or gave no problem."""
    problem = None
    try:
        # The official protocol prompts and judges like the harness behind the published results.
        official = settings.protocol == OFFICIAL and suite.protocol is not None
        for problem in suite.adapt(_within_dates(reader, suite, settings), style, official):
            yield problem
    except ValidationError as error:
        raise InputError(
            f"suite '{suite.name}': a row of its data converts to an invalid problem "
            f"({first_fault(error)}); get the original data from {suite.origin}"
        ) from None
    if suite.sha256 is not None and reader.sha256 != suite.sha256:
        raise InputError(
            f"suite '{suite.name}': the data in {reader.files[0]} does not match version "
            f"{suite.version} (sha256 {reader.sha256}, expected {suite.sha256}); get it from "
            f"{suite.origin}"
        )
    if problem is None:
        raise InputError(
            f"suite '{suite.name}': its data has no problems, or none within benchmark.from_date "
            "and benchmark.to_date; widen these dates if they are set, or else check the data files"
        )


def find(folders: list[Path], patterns: tuple[str, ...]) -> list[Path]:
    """Returns the files that match a pattern, from the first of `folders` that has a match. Only
    the first matching pattern is used. The files may also be compressed, with `.gz` appended to
    their names."""
    for folder in folders:
        for pattern in patterns:
            if files := {*folder.glob(pattern), *folder.glob(f"{pattern}.gz")}:
                return sorted(files)
    return []


def _within_dates(
    rows: Iterable[Row], suite: Suite, settings: "BenchmarkSettings"
) -> Iterator[Row]:
    """Yields the rows whose dates are within the chosen range."""
    if suite.date_field is None:
        yield from rows
        return
    first = settings.from_date or date.min
    last = settings.to_date or date.max
    for row in rows:
        try:
            day = date.fromisoformat(row[suite.date_field][:10])
        except (TypeError, ValueError):
            raise InputError(
                f"field '{suite.date_field}': expected a date such as 2024-09-01", place=row.place
            ) from None
        if first <= day <= last:
            yield row
