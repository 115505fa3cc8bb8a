"""Reads the problems of a run from a bundled set, a file of problems or a file of SFT rows.

`read_problems` returns the problems of one source, and `choose_problems` selects a run's problems
as its settings say. A bundled set ships with haloforge. A problem has either a chat prompt or a
`prefix`, which is plain text for a base model to continue.

A run stores a digest of its problems, and resumes only if that digest is unchanged. Earlier
releases read the same files slightly differently, so `earlier_readings` reproduces their results.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeVar

from haloforge.errors import InputError
from haloforge.files.formats import format_of
from haloforge.files.specs import read_text
from haloforge.files.streams import read_objects
from haloforge.files.versions import FileVersion
from haloforge.languages import LANGUAGES
from haloforge.schema import Problem, digest, digest_of
from haloforge.store.run import stored_identity
from haloforge.store.storage import local_path
from haloforge.tasks import format_5, format_6
from haloforge.tasks.attachments import AMBIGUOUS_COLUMNS
from haloforge.tasks.bundled import STARTER, bundled_rows
from haloforge.tasks.forms.native import problem_in
from haloforge.tasks.language_request import (
    DEFAULT_LANGUAGE,
    as_format_3,
    with_answer_instructions,
    with_default_language,
)
from haloforge.tasks.parsing import as_name, parse_native_problem, parse_problem
from haloforge.tasks.placeholders import PLACEHOLDER_REASON, has_placeholder_question
from haloforge.tasks.reading_report import Notes, with_progress
from haloforge.tasks.sql.formatting import formatted_problems
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.task import Task
from haloforge.verify.pinning import by_digest, pinned
from haloforge.verify.sql.databases import DATABASE_FILES

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

BUNDLED = (STARTER, "formulas")
"""The names of the problem sets that ship with haloforge. Each has a training, a validation and a
test split."""
STARTER_SPLITS = ("train", "validation", "test")
UNTESTED = (
    "no problem has tests that can be run, so programs are only compiled; a benchmark reports "
    "compile@k instead of pass@k, and RAFT selects any program that compiles"
)
"""The warning for a set of problems without tests."""


def untested_warning(untested: int, problems: int) -> str:
    """Returns the warning that `untested` out of `problems` problems have no tests, or an empty
    string if all have tests."""
    if untested == problems and untested:
        return UNTESTED
    some_untested = (
        f"{untested} of {problems} problems have no tests, so their programs are only compiled"
    )
    return some_untested if untested else ""


_T = TypeVar("_T")


# If today's rules refuse the file of a resumed run, the rules of release 0.5.0 are tried.
@format_5.with_fallback
def read_problems(
    source: str,
    language: str | None = None,
    limit: int | None = None,
    difficulty: Collection[str] = (),
) -> list[Problem]:
    """Returns the problems in `source`.

    `source` is a file of rows, or a bundled set: `starter` or `formulas` for the training split,
    and a name such as `starter/test` for another split. Problems without a language get `language`,
    which is C++ by default for bundled problems. Problems with the same prompt and language are
    returned once, and rows that are left out are reported.

    If `difficulty` is not empty, only problems of these difficulties are kept. `limit` selects at
    most that many problems, independently of their order in the source. Raises an InputError that
    names the file, the line and the field of a fault.
    """
    if language is not None and language not in LANGUAGES:
        raise InputError(f"unknown language '{language}'; known: {', '.join(LANGUAGES)}")
    # `_read` is cached. It must read again if the source or a SQL problem's database has changed,
    # or if a resumed run needs the reading rules of an earlier release.
    version = FileVersion.of(Path(source)) if Path(source).is_file() else None
    formats = format_5.is_active(), format_6.is_active()
    all_problems = _read(source, language, version, DATABASE_FILES.revision(), formats)
    problems = _of_difficulty(list(all_problems), difficulty, source)
    # Pinning points each problem to a snapshot of its project or database, which cannot change
    # during a run.
    return pinned(fixed_subset(problems, limit, lambda problem: problem.problem_id))


# The result is cached because the checks before a run read the same sources as the run's stages.
@lru_cache(maxsize=4)
def _read(
    source: str,
    language: str | None,
    version: FileVersion | None,
    database_revision: int,
    earlier_formats: tuple[bool, bool],
) -> tuple[Problem, ...]:
    """Reads all problems in `source`. The last three arguments only serve as parts of the cache's
    key, so that a file is read again if it has changed, or is to be read by other rules."""
    name, _, split = source.partition("/")
    if name in BUNDLED and not Path(source).exists():
        bundled = bundled_problems(name, split or "train")
        return tuple(
            with_default_language(problem, language or DEFAULT_LANGUAGE) for problem in bundled
        )
    notes = Notes(source)
    by_prompt: dict[tuple[str, str | None], Problem] = {}
    languages_by_id: dict[str, set[str | None]] = {}
    for place, row in with_progress(read_objects(local_path(source)), f"reading {source}"):
        problem = problem_in(row, place, notes.ignored)
        if not (problem.prefix or Task(problem).prompt.text.strip()):
            notes.leave_out(place, "its prompt is empty")
            continue
        if has_placeholder_question(problem.turns()):
            notes.leave_out(place, PLACEHOLDER_REASON)
            continue
        # The prompt is made to ask for the problem's language, unless it already names it.
        problem = with_answer_instructions(with_default_language(problem, language))
        key = problem.prefix or str(problem.turns()), problem.language
        if (first := by_prompt.get(key)) is None:
            by_prompt[key] = _with_unique_id(problem, languages_by_id, place)
        else:
            has_same_tests = (first.tests, first.test_code) == (problem.tests, problem.test_code)
            has_same_tests &= first.expected_rows == problem.expected_rows
            note_on_tests = "" if has_same_tests else ", so its own tests are not used"
            notes.leave_out(
                place, f"an earlier row has the same prompt and language{note_on_tests}"
            )
    notes.tell(len(by_prompt))
    return tuple(by_prompt.values())


def _with_unique_id(problem: Problem, ids: dict[str, set[str | None]], place: str) -> Problem:
    """Returns `problem` with a unique id. If an earlier problem in another language has the same
    id, the language is appended to it.

    `ids` maps each id that was seen so far to its languages. Raises InputError if two prompts in
    one language have the same id.
    """
    name = problem.problem_id
    languages = ids.setdefault(name, set())
    if problem.language in languages:
        raise InputError(
            f"{place}: two different prompts have problem_id '{name}'; give each row its own id"
        )
    languages.add(problem.language)
    if len(languages) == 1:
        return problem
    # The original id becomes the `group`, which marks problems as related.
    renamed = {"problem_id": f"{name}-{problem.language or 'any'}", "group": problem.group or name}
    return _with_unique_id(problem.model_copy(update=renamed), ids, place)


@format_5.reading()
def as_released(source: str, language: str | None) -> list[Problem]:
    """Returns the problems in `source` as the first two releases read them. Those releases kept
    only the first problem with each prompt, and did not add a request for the language that a row
    names. Raises InputError for an invalid row."""
    if not Path(source).is_file():
        return read_problems(source, language)
    by_prompt: dict[str, Problem] = {}
    for place, row in read_objects(Path(source)):
        # Drop columns such as `environment`, which data sets also use with unrelated meanings.
        known = {name: value for name, value in row.items() if name not in AMBIGUOUS_COLUMNS}
        problem = with_default_language(parse_native_problem(known, place), language)
        by_prompt.setdefault(problem.prefix or str(problem.turns()), problem)
    return list(by_prompt.values())


def earlier_readings(source: str, language: str | None) -> Iterator[list[Problem]]:
    """Yields the problems in `source` once for each way in which a stored run may have read them.
    A reading that fails is skipped."""
    with suppress(InputError):
        yield as_released(source, language)
    with suppress(InputError):
        # Today's reading comes before that of release 0.5.0 (`format_5`). That one knows fewer
        # columns, and would tell the user that they are ignored even if the run uses them.
        yield read_problems(source, language)
    with suppress(InputError):
        with format_6.reading():
            problems = read_problems(source, language)
        yield problems
    with suppress(InputError):
        with format_5.reading():
            problems = read_problems(source, language)
        yield problems
        # Runs stored in format version 3 had no notes on SQL or Mono in their prompts, and no
        # special handling of Spider and BIRD.
        yield [*map(as_format_3, problems)]


def stored_problems_digest(*runs: Path | None) -> str | None:
    """Returns the stored digest of the problems of the first run in `runs` that has started, or
    None if none has started."""
    digests = (stored_identity(run).get("problems") for run in runs if run)
    return next(filter(None, digests), None)


def _of_difficulty(
    problems: list[Problem], difficulty: Collection[str], source: str
) -> list[Problem]:
    """Returns the problems that have one of the given difficulties, or all of them if none is
    given. Raises InputError if no problem is left."""
    chosen = {name.strip().lower() for name in difficulty}
    kept = [p for p in problems if not chosen or (p.difficulty or "").strip().lower() in chosen]
    if not kept:
        known = sorted({(problem.difficulty or "none").strip() for problem in problems})
        raise InputError(
            f"{source}: no problem of difficulty {', '.join(difficulty)}; the difficulties in it "
            f"are: {', '.join(known)}"
        )
    return kept


class Choice(Protocol):
    """The settings that select problems. Both the RAFT settings and the benchmark settings have
    them."""

    @property
    def prompts(self) -> str: ...
    @property
    def difficulty(self) -> list[str]: ...
    @property
    def exclude(self) -> str | None: ...
    @property
    def limit(self) -> int | None: ...


class Chosen(NamedTuple):
    """The problems of a run, and how many were excluded by id."""

    problems: list[Problem]
    excluded: int


def choose_problems(
    choice: Choice,
    language: str | None,
    problems: list[Problem] | None = None,
    begun: str | None = None,
    sql: SqlSettings = DEFAULT_SQL_SETTINGS,
) -> Chosen:
    """Selects the problems of a run from `problems`, or by default from the source
    `choice.prompts`.

    It keeps the chosen difficulties, drops the ids in the file `choice.exclude`, and takes at most
    `choice.limit` problems. Raises InputError if no problem is left, or if no excluded id belongs
    to a problem.

    When a run is resumed, `begun` is the stored digest of its problems. If an earlier release
    started the run, the problems are read as that release read them.
    """
    if problems is None and begun is not None:
        for reading in earlier_readings(choice.prompts, language):
            with suppress(InputError):
                earlier = choose_problems(choice, language, reading, sql=sql)
                if prompts_digest(earlier.problems) == begun:
                    return earlier
    if problems is None:
        problems = read_problems(choice.prompts, language)
    problems = _of_difficulty(problems, choice.difficulty, choice.prompts)
    excluded = read_ids(local_path(choice.exclude)) if choice.exclude else set()
    if excluded and excluded.isdisjoint(problem.problem_id for problem in problems):
        raise InputError(
            f"{choice.exclude}: none of its ids matches a problem in {choice.prompts}; it has ids "
            f"such as '{min(excluded)}', but the problems have ids such as "
            f"'{problems[0].problem_id}'; correct the ids, or remove the exclude setting"
        )
    kept = [problem for problem in problems if problem.problem_id not in excluded]
    if not kept:
        raise InputError(
            f"{choice.exclude}: this file excludes every problem of {choice.prompts}; remove some "
            "of its ids, or use other problems"
        )
    subset = fixed_subset(kept, choice.limit, lambda problem: problem.problem_id)
    return Chosen(formatted_problems(subset, sql), len(problems) - len(kept))


def read_ids(path: Path) -> set[str]:
    """Returns the problem ids in a file, which has either one id per line or rows with the field
    `problem_id`."""
    if not _holds_rows(path):
        return {line.strip() for line in read_text(path).splitlines()} - {""}
    ids = set()
    for place, row in read_objects(path):
        name = as_name(row.get("problem_id"))
        if not isinstance(name, str):
            raise InputError(f"{place}: field 'problem_id' is missing")
        ids.add(name)
    return ids


def _holds_rows(path: Path) -> bool:
    """Returns whether a file of ids has rows with fields instead of plain ids. The content decides,
    because plain ids may also be in a `.csv` file."""
    form = format_of(path.name)
    # A binary format such as Parquet (`seeking`) and a compressed file always hold rows.
    if form is None or form.seeking or form.decompress:
        return form is not None
    text = read_text(path).lstrip()
    return text.startswith(("{", "[")) or "problem_id" in text.partition("\n")[0].lower()


def fixed_subset(rows: Sequence[_T], limit: int | None, key: Callable[[_T], str]) -> Sequence[_T]:
    """Returns at most `limit` of the `rows`, in their original order. They are chosen by the digest
    of their `key`, so the choice does not depend on their order, and a larger limit only adds
    rows."""
    if limit is None or limit >= len(rows):
        return rows
    order = sorted(range(len(rows)), key=lambda index: digest(key(rows[index])))
    return [rows[index] for index in sorted(order[:limit])]


def starter_problems(split: str) -> list[Problem]:
    """Returns the problems in one split of the starter set. They have no language yet."""
    return bundled_problems(STARTER, split)


def bundled_problems(name: str, split: str) -> list[Problem]:
    """Returns the problems in one split of a bundled set. They have no language yet."""
    if split not in STARTER_SPLITS:
        raise InputError(f"no split '{split}' in '{name}'; known: {', '.join(STARTER_SPLITS)}")
    return [parse_problem(row, place) for place, row in bundled_rows(name, split)]


def answer_start(problem: Problem, tokenizer: "PreTrainedTokenizerBase | None" = None) -> str:
    """Returns the beginning of the completion that the model is given to continue. It may be
    empty."""
    return Task(problem).prompt.completion_start(tokenizer)


def prompts_digest(problems: Iterable[Problem]) -> str:
    """Returns a digest of everything about the problems that decides their samples and verdicts.

    Fields with their default values are left out, so that adding a field changes no digest. For the
    same reason, no default may ever change. `num_public_tests` is left out because it affects only
    the feedback with which a model retries a failed sample, and that is stored with the retry.
    """
    ignored_fields = {"reference", "num_public_tests"}
    # The paths of snapshots differ between machines, so they are replaced by digests.
    portable = map(by_digest, problems)
    return digest_of(
        p.model_dump_json(exclude=ignored_fields, exclude_defaults=True) for p in portable
    )
