"""Reads the problems of a run from a bundled set, a file of problems or a file of SFT rows.

A bundled set ships with haloforge.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from functools import lru_cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeVar

from haloforge.errors import InputError
from haloforge.files.formats import format_of
from haloforge.files.specs import read_text
from haloforge.files.streams import local_rows, read_objects
from haloforge.files.versions import FileVersion
from haloforge.languages import LANGUAGES
from haloforge.schema import Problem, digest, digest_of
from haloforge.store.layout import INPUTS
from haloforge.store.problems_table import PROBLEMS, readable_prompt_text, stored_problems
from haloforge.store.storage import local_path
from haloforge.tasks.bundled import STARTER, bundled_rows
from haloforge.tasks.checked_files import Checked, checked_once, names_files
from haloforge.tasks.forms.native import problem_in
from haloforge.tasks.language_request import (
    DEFAULT_LANGUAGE,
    LANGUAGE_REQUEST_SUFFIX,
    with_answer_instructions,
    with_default_language,
    with_question,
    without_note,
    without_signature_shown,
)
from haloforge.tasks.parsing import as_name, parse_problem
from haloforge.tasks.placeholders import PLACEHOLDER_REASON, has_placeholder_question
from haloforge.tasks.reading_report import Notes, say_once, with_progress
from haloforge.tasks.readings import Reading
from haloforge.tasks.sql.formatting import formatted_problems
from haloforge.tasks.sql.settings import DEFAULT_SQL_SETTINGS, SqlSettings
from haloforge.tasks.task import Task
from haloforge.verify.pinning import by_digest, pinned
from haloforge.verify.sql.databases import DATABASE_FILES

if TYPE_CHECKING:
    from transformers import PreTrainedTokenizerBase

    from haloforge.config import Settings

BUILT_IN_SETS = (STARTER, "formulas")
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


def read_problems(
    source: str,
    language: str | None = None,
    limit: int | None = None,
    difficulty: Collection[str] = (),
    runs: Sequence[Path] = (),
) -> list[Problem]:
    """Returns the problems in `source`.

    `source` is a file of rows, or a bundled set: `starter` or `formulas` for the training split,
    and a name such as `starter/test` for another split. Problems without a language get `language`,
    which is C++ by default for bundled problems. Problems with the same prompt and language are
    returned once, and rows that are left out are reported.

    If `difficulty` is not empty, only problems of these difficulties are kept. `limit` selects at
    most that many problems, independently of their order in the source. `runs` are the folders of
    resumed runs, which get the problems that they read. Raises an InputError that names the file,
    the line and the field of a fault.
    """
    if language is not None and language not in LANGUAGES:
        raise InputError(f"unknown language '{language}'; known: {', '.join(LANGUAGES)}")
    if stored := Reading(source, language, runs).by_other_version():
        all_problems = tuple(Problem.model_validate_json(row) for _, row in local_rows(stored))
    else:
        all_problems = _read_today(source, language)
    problems = _of_difficulty(list(all_problems), difficulty, source)
    # Pinning points each problem to a snapshot of its project or database, which cannot change
    # during a run.
    return pinned(fixed_subset(problems, limit, lambda problem: problem.problem_id))


def store_problems(run: Path, source: str, settings: "Settings") -> None:
    """Stores the problems in `source` with the run in the folder `run`."""
    reading = Reading(source, settings.language, settings.resumes)
    if not reading.by_other_version():
        problems = _read_today(source, settings.language)
        rows = (problem.model_dump_json(exclude_unset=True) for problem in problems)
        reading.store(run, rows, names_files(problems))


def _read_today(source: str, language: str | None) -> tuple[Problem, ...]:
    version = FileVersion.of(Path(source)) if Path(source).is_file() else None
    return _read(source, language, version, DATABASE_FILES.revision())


# The result is cached because the checks before a run read the same sources as the run's stages.
@lru_cache(maxsize=4)
def _read(
    source: str, language: str | None, version: FileVersion | None, database_revision: int
) -> tuple[Problem, ...]:
    """Reads all problems in `source`. The last two arguments only serve as parts of the cache's
    key, so that a file is read again if it or a database has changed."""
    name, _, split = source.partition("/")
    if name in BUILT_IN_SETS and not Path(source).exists():
        bundled = bundled_problems(name, split or "train")
        return tuple(
            with_default_language(problem, language or DEFAULT_LANGUAGE) for problem in bundled
        )
    checked = checked_once(Path(source), language, partial(_check, source, language))
    for line in checked.notes:
        say_once(line)
    return checked.problems


def _check(source: str, language: str | None) -> Checked:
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
    return Checked(tuple(by_prompt.values()), notes.lines(len(by_prompt)))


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
            f"two different prompts have problem_id '{name}'; give each row its own id", place=place
        )
    languages.add(problem.language)
    if len(languages) == 1:
        return problem
    # The original id becomes the `group`, which marks problems as related.
    renamed = {"problem_id": f"{name}-{problem.language or 'any'}", "group": problem.group or name}
    return _with_unique_id(problem.model_copy(update=renamed), ids, place)


def with_notes_as_stored(problems: list[Problem], run: Path) -> list[Problem]:
    """Returns `problems` with the notes that the run in the folder `run` appended to their prompts,
    such as a signature. Runs of earlier releases stored their prompts, but not whole problems."""
    if not (run / PROBLEMS).is_file() or (run / INPUTS).is_dir():
        return problems
    prompts = {row["problem_id"]: row["prompt"] for row in stored_problems(run / PROBLEMS)}

    def without_notes(problem: Problem) -> Problem:
        bare = without_signature_shown(with_question(problem, without_note))
        return with_question(bare, lambda text: LANGUAGE_REQUEST_SUFFIX.sub("", text).rstrip())

    def restored(problem: Problem) -> Problem:
        stored = prompts.get(problem.problem_id)
        if problem.prefix or stored in (None, readable_prompt_text(problem)):
            return problem
        bare = without_notes(problem)
        notes = str(stored).removeprefix(readable_prompt_text(bare))
        earlier = with_question(bare, lambda question: question + notes)
        return earlier if without_notes(earlier) == bare else problem

    return [*map(restored, problems)]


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
    sql: SqlSettings = DEFAULT_SQL_SETTINGS,
    runs: Sequence[Path] = (),
) -> Chosen:
    """Selects the problems of a run from `problems`, or by default from the source
    `choice.prompts`.

    It keeps the chosen difficulties, drops the ids in the file `choice.exclude`, and takes at most
    `choice.limit` problems. Raises InputError if no problem is left, or if no excluded id belongs
    to a problem.
    """
    if problems is None:
        problems = read_problems(choice.prompts, language, runs=runs)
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


def training_problems(settings: "Settings") -> Chosen:
    """Returns the problems that the `raft` settings select."""
    return choose_problems(settings.raft, settings.language, None, settings.sql, settings.resumes)


def read_ids(path: Path) -> set[str]:
    """Returns the problem ids in a file, which has either one id per line or rows with the field
    `problem_id`."""
    if not _holds_rows(path):
        return {line.strip() for line in read_text(path).splitlines()} - {""}
    ids = set()
    for place, row in read_objects(path):
        name = as_name(row.get("problem_id"))
        if not isinstance(name, str):
            raise InputError("field 'problem_id' is missing", place=place)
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
