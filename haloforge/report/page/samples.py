"""Picks a few samples to show in the report. Their code is only displayed, and is never run.

A model wrote these texts, so they must be escaped. Pygments escapes the highlighted code, and the
template escapes everything else.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from markupsafe import Markup

from haloforge.console.sanitize import clipped, decoded, visible
from haloforge.errors import InfraError
from haloforge.report.page.columns import Counts
from haloforge.report.page.files import Files
from haloforge.schema import UNSCORED, Outcome
from haloforge.store.judged import verdicts_of
from haloforge.store.problems_table import PROBLEMS, stored_problems
from haloforge.store.reader import GoneError, read_rows
from haloforge.store.repairs import repair_turns_text
from haloforge.verify.edits.completions import is_diff
from haloforge.verify.extraction.extract import whole_text_as_code
from haloforge.view.code import as_html_lines, code_of
from haloforge.view.episodes import episode_turns
from haloforge.view.prompts import StoredProblem

MOST_CHARACTERS = 4000
# The report shows one sample with each of these outcomes from a cycle. UNSCORED are the outcomes in
# which the infrastructure or the problem's tests were at fault. They always get a place.
WANTED = (
    Outcome.PASSED,
    Outcome.WRONG_ANSWER,
    Outcome.RUNTIME_ERROR,
    Outcome.TIMEOUT,
    Outcome.COMPILED,
    Outcome.COMPILED_WITH_WARNINGS,
    Outcome.COMPILE_ERROR,
    Outcome.NO_CODE,
    *UNSCORED,
)
_MAX_PER_FOLDER = 6
_FENCE_CHARACTERS = 40  # This much text around a program is taken to be only its code fence.
_SAMPLE_COLUMNS = ["sample_id", "problem_id", "completion", "finish_reason", "num_tokens", "parent"]
_SAMPLE_COLUMNS += ["messages", "code"]
_VERDICT_COLUMNS = [
    *("sample_id", "outcome", "reward", "tests_passed", "tests_total"),
    *("diagnostics", "toolchain", "sandbox_tier"),
]
_NUMERIC_COLUMNS = ("num_tokens", "reward", "tests_passed", "tests_total")


@dataclass(frozen=True)
class Shown:
    """A text that has been truncated for display."""

    text: str | Markup
    """The beginning of the text. It is HTML markup if the text is highlighted."""
    more: int
    """The number of characters that were cut off."""

    def __bool__(self) -> bool:
        return bool(self.text)


@dataclass(frozen=True)
class ShownSample:
    """One sample, prepared for display in the report."""

    title: str
    """The name of the cycle or benchmark that the sample comes from."""
    outcome: str
    sample_id: str
    problem_id: str
    reward: float | None
    tests: str
    tokens: int | None
    finish: str
    """The reason why generation ended, such as `stop` or `length`."""
    toolchain: str
    tier: str
    """The kind of sandbox in which the program ran."""
    prompt: Shown | None
    """The prompt, or None if the run did not store it."""
    code: Shown
    """The program that was extracted from the completion."""
    answer: Shown
    """The whole completion. It is empty if the completion contains little more than the program."""
    diagnostics: Shown


def pick_samples(
    files: Files, folders: Sequence[tuple[str, Path, Counts]], language: str | None
) -> list[ShownSample]:
    """Returns one sample per outcome from each folder, and at most six samples per folder.

    Each item of `folders` holds a title, the folder's path and the folder's statistics. Their
    `places` has the shard and row of the first sample with each outcome. `language` applies to
    problems that name none.
    """
    # First read the samples, each with its folder's title and the file that has its problem.
    rows: list[tuple[str, Path, dict[str, Any]]] = []
    problem_ids: defaultdict[Path, set[str]] = defaultdict(set)
    for title, folder, counts in folders:
        problems_file = _problems_of(files, folder)
        unscored = [outcome for outcome in UNSCORED if outcome in counts.places]
        scored = [each for each in WANTED if each in counts.places and each not in UNSCORED]
        for outcome in [*scored[: _MAX_PER_FOLDER - len(unscored)], *unscored]:
            shard_index, row_index = counts.places[outcome]
            if row := _row(files, folder, counts.shards[shard_index], row_index):
                rows.append((title, problems_file, row))
                problem_ids[problems_file].add(row["problem_id"])
    # Then read each file of problems once, for the prompts of all its samples.
    problems_by_file = {
        problems_file: _prompts(files, problems_file, names)
        for problems_file, names in problem_ids.items()
    }
    shown = []
    for title, problems_file, row in rows:
        problem = problems_by_file[problems_file].get(row["problem_id"], {})
        shown.append(_prepare_for_display(title, row, problem, language))
    return shown


def _problems_of(files: Files, folder: Path) -> Path:
    """Returns the path of the nearest `problems.parquet`, in `folder` or in one of its parents
    within the run."""
    places = [each for each in (folder, *folder.parents) if each.is_relative_to(files.folder)]
    return next((each for each in places if (each / PROBLEMS).exists()), files.folder) / PROBLEMS


def _row(files: Files, folder: Path, shard: Path, row: int) -> dict[str, Any] | None:
    """Returns a sample merged with its verdict, or None if they cannot be read.

    A repair is a second attempt after the failed sample `parent`. The extra key `repair_turns`
    holds what was added to its prompt: the failed completion and the feedback on it.
    """
    try:
        [sample] = read_rows(shard, [row], _SAMPLE_COLUMNS)
        [verdict] = read_rows(verdicts_of(shard), [row], _VERDICT_COLUMNS)
        parent = decoded(sample.pop("parent") or b"")
        sample["repair_turns"] = (
            repair_turns_text(folder).get(parent, "").encode() if parent else b""
        )
    except InfraError as error:
        files.tell(str(error))
        return None
    if sample["sample_id"] != verdict["sample_id"]:
        files.note(shard, "the sample ids in this file do not match those in its verdicts file")
        return None
    values = (sample | verdict).items()
    return {name: value if name in _NUMERIC_COLUMNS else decoded(value) for name, value in values}


def _prompts(files: Files, table: Path, names: set[str]) -> dict[str | None, dict[str, str | None]]:
    """Returns the rows of the file `table` whose `problem_id` is in `names`, keyed by that id."""
    problems: dict[str | None, dict[str, str | None]] = {}
    try:
        for row in stored_problems(table):
            if row["problem_id"] in names:
                problems.setdefault(row["problem_id"], row)
                if len(problems) == len(names):
                    break
    except GoneError:
        pass  # Runs from earlier versions have no `problems.parquet`.
    except InfraError as error:
        files.tell(str(error))
    return problems


def _prepare_for_display(
    title: str, row: dict[str, Any], problem: Mapping[str, Any], language: str | None
) -> ShownSample:
    """Extracts the program of the sample in `row`, and truncates and highlights its texts."""
    completion = row["completion"]
    problem_language = problem.get("language") or language
    stored = StoredProblem(*(problem.get(name) for name in StoredProblem._fields))
    extracted = code_of(completion, stored._replace(language=problem_language), "auto")
    prompt = problem.get("prompt")
    if prompt:
        prompt += row["repair_turns"]
    # A sample with several turns of tool use is shown as a transcript. Its `code` column has the
    # program or diff that was judged.
    if turns := episode_turns(row):
        prompt = turns.pop("Prompt", prompt)
        completion = "\n\n".join(f"{name}:\n{text}" for name, text in turns.items())
        extracted = whole_text_as_code(
            row["code"], "diff" if is_diff(row["code"]) else problem_language
        )
    code = extracted.code if extracted else ""
    code_language = (extracted.language if extracted else None) or problem_language
    # Show the completion only if it has more than the code.
    has_more_than_code = (
        len(completion.strip()) > len(code.strip()) + _FENCE_CHARACTERS
        if code
        else bool(completion)
    )
    total = row["tests_total"] or 0
    return ShownSample(
        title=title,
        outcome=visible(row["outcome"]),
        sample_id=visible(row["sample_id"]),
        problem_id=visible(row["problem_id"]),
        toolchain=visible(row["toolchain"]),
        reward=None if row["outcome"] in UNSCORED else row["reward"],
        tests=f"{row['tests_passed']} of {total} passed" if total else "none",
        tokens=row["num_tokens"],
        finish=visible(row["finish_reason"]),
        tier=visible(row["sandbox_tier"]),
        prompt=plain(prompt) if prompt else None,
        code=highlighted(code, code_language),
        answer=plain(completion if has_more_than_code else ""),
        diagnostics=plain(row["diagnostics"]),
    )


def plain(text: str) -> Shown:
    """Makes the control characters of `text` visible, and truncates it to MOST_CHARACTERS."""
    return Shown(*clipped(visible(text.strip("\n")), MOST_CHARACTERS))


def highlighted(code: str, language: str | None) -> Shown:
    """Truncates `code` like `plain`, and highlights it with Pygments as code in `language`."""
    cut = plain(code)
    return Shown(Markup("\n").join(as_html_lines(cut.text, language).lines), cut.more)
