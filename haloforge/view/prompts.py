"""Looks up the problem of a sample in the `problems.parquet` that is stored with the samples.

The run viewer uses this to show prompts and tests. The "problem source" is the file or
bundled set that the run's settings name as `prompts`.
"""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.errors import HaloforgeError, InfraError
from haloforge.files.streams import read_objects
from haloforge.schema import Problem, Test
from haloforge.store.layout import CONFIG
from haloforge.store.problems_table import (
    PROBLEMS,
    TESTS,
    problem_row,
    readable_prompt_text,
    shortened,
    stored_problems,
    stored_test,
)
from haloforge.store.repairs import REPAIRS, repair_turns_text
from haloforge.store.run import stored_settings
from haloforge.view.sources import Source

_CACHED_FILES = 32


class StoredProblem(NamedTuple):
    """A problem as it was given to the model. Unknown fields are None."""

    prompt: str | None
    language: str | None = None
    difficulty: str | None = None
    judge: str | None = None
    """The way in which programs are tested, such as `stdio`."""
    source: str | None = None
    """Where the problem originally came from, such as a data set's name."""
    form: str | None = None
    """`turns` if the prompt is a chat, or `prefix` if it is plain text to continue."""
    extraction: str | None = None
    """The benchmark harness whose method extracts the program from a completion, if any."""
    entry_point: str | None = None
    why_not: str | None = None
    """The reason why the prompt is not available, if `prompt` is None."""


class Problems:
    """The problems of a run. Each file is read when one of its problems is first needed."""

    def __init__(self, run: Path) -> None:
        self._run = run

    def find(self, source: Source, problem: str) -> StoredProblem:
        """Returns the problem with this id, as it was given to the samples of `source`."""
        faults = []
        for folder in self._folders(source):
            path = folder / PROBLEMS
            try:
                if found := _read_stored_problems(path, path.stat().st_mtime_ns).get(problem):
                    return found
            except FileNotFoundError:
                continue
            except InfraError as error:
                faults.append(str(error))
        return self._from_settings(source, problem, faults)

    def prompt(self, source: Source, sample: Mapping[str, Any]) -> str | None:
        """Returns the full prompt of `sample`, or None if its problem is not available.

        The prompt of a repair also includes the failed completion and the feedback on it.
        """
        question = self.find(source, sample["problem_id"]).prompt
        path = source.folder / REPAIRS
        if question is None or not sample["parent"]:
            return question
        with suppress(InfraError, OSError):
            question += _read_repair_turns(path, path.stat().st_mtime_ns).get(sample["parent"], "")
        return question

    def test(self, source: Source, problem: str, number: int) -> Test | None:
        """Returns the problem's test with this number, counted from 1, or None if it is not found.

        If the run did not store the test, it is read from the problem file that the run's settings
        name, provided that the problem still has the same prompt there.
        """
        for folder in self._folders(source):
            if (folder / PROBLEMS).is_file():
                if found := stored_test(folder / TESTS, problem, number):
                    return found
                break
        if problem_source := self._problem_source(source):
            prompts, language = problem_source
            for candidate in _read_with_tests(prompts, language):
                is_same_problem = (
                    candidate.problem_id == problem
                    and readable_prompt_text(candidate) == self.find(source, problem).prompt
                )
                if is_same_problem and number <= len(candidate.tests):
                    return shortened(candidate.tests[number - 1])
        return None

    def verifier(self, source: Source) -> str:
        """Returns the name of the verifier that judged `source`, according to its settings."""
        settings = next(self._settings(source), {})
        return str(settings.get("verify.verifier", "auto"))

    def _folders(self, source: Source) -> list[Path]:
        """Returns the folder of `source` and its parents, up to the run's folder."""
        folders = [source.folder, *source.folder.parents]
        return folders[: folders.index(self._run) + 1]

    def _from_settings(self, source: Source, problem: str, faults: list[str]) -> StoredProblem:
        """Reads the problem from the file that the run's settings name, without any download.

        This fallback exists because runs from earlier versions have no `problems.parquet`. `faults`
        holds the errors from reading such files, which may explain a missing prompt.
        """
        if problem_source := self._problem_source(source):
            prompts, language = problem_source
            missing = f"the problem is neither in the run's {PROBLEMS} nor in {prompts}"
            return _read_prompts(prompts, language).get(
                problem, StoredProblem(None, why_not=missing)
            )
        missing = f"the problem is not in the run's {PROBLEMS}, and no setting names a problem file"
        return StoredProblem(None, why_not="; ".join(faults) or missing)

    def _problem_source(self, source: Source) -> tuple[str, str | None] | None:
        """Returns the name of the problems' file or set, and their language. They come from the
        nearest settings that name any problems. Returns None if there are no such settings."""
        section = "raft" if source.is_cycle else "benchmark"
        for settings in self._settings(source):
            prompts = settings.get(f"{section}.prompts")
            language = settings.get("language")
            if isinstance(prompts, str):
                return prompts, language if isinstance(language, str) else None
        return None

    def _settings(self, source: Source) -> Iterator[dict[str, Any]]:
        """Yields the settings in the folder of `source` and in its parents, nearest first."""
        for folder in self._folders(source):
            path = folder / CONFIG
            with suppress(OSError):
                if settings := _read_settings(path, path.stat().st_mtime_ns):
                    yield settings


# The file's modification time, `changed`, is in the cache key so that a changed file is read again.
@lru_cache(_CACHED_FILES)
def _read_settings(path: Path, changed: int) -> dict[str, Any]:
    return stored_settings(path.parent)


@lru_cache(_CACHED_FILES)
def _read_stored_problems(path: Path, changed: int) -> dict[str, StoredProblem]:
    return _by_id(stored_problems(path))


@lru_cache(_CACHED_FILES)
def _read_repair_turns(path: Path, changed: int) -> dict[str, str]:
    """Returns the text that each repair added to its prompt, by the id of the failed sample."""
    return repair_turns_text(path.parent)


@lru_cache(_CACHED_FILES)
def _read_prompts(prompts: str, language: str | None) -> dict[str, StoredProblem]:
    """Returns the problems in the source `prompts` by id, or an empty dict if it is unreadable.

    This is for runs from earlier versions, which did not store their problems.
    """
    return _by_id(map(problem_row, _read_with_tests(prompts, language)))


@lru_cache(2)
def _read_with_tests(prompts: str, language: str | None) -> list[Problem]:
    """Returns the complete problems in the source `prompts`, or nothing if it is unreadable."""
    from haloforge.tasks.attachments import AMBIGUOUS_COLUMNS
    from haloforge.tasks.language_request import with_default_language
    from haloforge.tasks.parsing import parse_native_problem
    from haloforge.tasks.problems import read_problems

    with suppress(HaloforgeError, OSError):
        if not Path(prompts).is_file():
            return read_problems(prompts, language)
        # The releases that did not store their prompts added nothing to them.
        problems = []
        for place, row in read_objects(Path(prompts)):
            known = {name: value for name, value in row.items() if name not in AMBIGUOUS_COLUMNS}
            problems.append(with_default_language(parse_native_problem(known, place), language))
        return problems
    return []


def _by_id(rows: Iterable[dict[str, Any]]) -> dict[str, StoredProblem]:
    return {str(row.pop("problem_id")): StoredProblem(**row) for row in rows}
