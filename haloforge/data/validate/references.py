"""Checks that the reference solutions in a data set pass their problems' tests.

Each row of the files is a problem, with at most one reference for each language. Rows are numbered
across all files. Each reference is wrapped as a sample, the record of a model's completion, so that
it is judged in the same way.

From the outside in, `judge_references` chooses the rows, `judge_rows` reports their faults, and
`judge_each` gets the verdicts.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain, compress
from typing import Any

import numpy as np
import numpy.typing as npt
from pydantic import ValidationError

from haloforge.data.validate.local import AnySession, InProcessSession, judge_here
from haloforge.data.validate.results import Results
from haloforge.data.validate.rows import Kind, Reporter
from haloforge.errors import CONSTANT_RESULT
from haloforge.files.jsonl import first_fault
from haloforge.files.rows import given_fields
from haloforge.files.streams import read_file
from haloforge.schema import Outcome, Problem
from haloforge.store.judged import is_solved
from haloforge.tasks.conversations import parse_row, to_native_format
from haloforge.tasks.forms.native import is_public, problem_in
from haloforge.tasks.task import Task
from haloforge.verify.references import reference_settings
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import language_of

# A reference has no completion, so this column of its sample carries the reason why it cannot be
# judged, or None if it can.
_REFUSAL_COLUMN = "completion"


def judge_references(session: AnySession, files: Sequence[str], found: Results) -> int:
    """Judges the references of all rows without a fault, stores the failures in `found`, and
    returns the number of references."""
    # `bad` marks the rows with a fault, and `facts` has each row's number of references.
    counts = np.where(found.bad, 0, found.facts["references"]).astype(np.int64)
    return judge_rows(session, files, counts, found.record_reference_failure)


def judge_rows(
    session: AnySession, files: Sequence[str], counts: npt.NDArray[np.int64], report_fault: Reporter
) -> int:
    """Judges the references in the rows of `files`, and returns the number of references.

    `counts` gives the number of references in each row, and a 0 skips the row. `report_fault` is
    called for each reference that fails or cannot be judged.
    """
    has_custom_verifier = session.settings.verify.custom_source() is not None
    samples_of_rows = partial(_samples, tuple(files), has_custom_verifier)
    for sample, verdict in judge_each(session, "references", "solutions", counts, samples_of_rows):
        if (fault := _fault(sample, verdict)) is not None:
            language = sample["sample_id"].partition("/")[2]
            name = f"problem {verdict['problem_id']}, reference in {language}"
            kind, reason = fault
            report_fault(kind, sample["index"], f"{name}: {reason}")
    return int(counts.sum())


def judge_each(
    session: AnySession,
    title: str,
    unit: str,
    counts: npt.NDArray[np.int64],
    samples: Callable[[npt.NDArray[np.bool_]], Iterator[dict[str, Any]]],
) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Judges samples, and yields each sample exactly once with its verdict.

    `samples` takes a mask of rows and generates their samples, whose `index` is the row's number.
    `counts` gives the number of samples for each row. Problems are read only as they are needed. If
    a process dies, the samples that it was judging are judged again. `title` and `unit` label the
    progress bar.
    """
    if not (total := int(counts.sum())):
        return
    settings = reference_settings(session.settings.verify)
    remaining = counts.copy()
    # The ids of the samples judged so far, for each row that still has samples left.
    judged: dict[int, set[str]] = {}
    with session.report.stage(title, total, unit) as stage:
        for sample, verdict in _verdicts(session, title, settings, samples, counts, remaining):
            row = sample["index"]
            # A sample that was judged again after a crash may arrive twice.
            if not remaining[row] or sample["sample_id"] in judged.get(row, ()):
                continue
            judged.setdefault(row, set()).add(sample["sample_id"])
            remaining[row] -= 1
            stage.advance()
            if not remaining[row]:
                del judged[row]
            yield sample, verdict


def _verdicts(
    session: AnySession,
    title: str,
    settings: VerifySettings,
    samples: Callable[[npt.NDArray[np.bool_]], Iterator[dict[str, Any]]],
    counts: npt.NDArray[np.int64],
    remaining: npt.NDArray[np.int64],
) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
    """Judges samples in this process if there is no Ray session, and otherwise in passes on Ray.

    `remaining` counts each row's samples that lack a verdict. The caller lowers it as verdicts
    arrive, and the passes repeat until it is all zero.
    """
    if isinstance(session, InProcessSession):
        return judge_here(settings, samples(counts > 0))
    from haloforge.runtime.sampling import judging, verifiers

    def num_remaining() -> int:
        return int(remaining.sum())

    def reader_of_next_pass() -> judging.StoredRows:
        rows_of_pass = _first(remaining > 0, counts, judging.PASS_ROWS)
        return partial(samples, rows_of_pass)

    # The dictionary of problems is empty, because each sample carries its own problem.
    return verifiers.judge_stored(session, title, settings, {}, num_remaining, reader_of_next_pass)


def problems_in(
    files: Sequence[str], wanted: npt.NDArray[np.bool_]
) -> Iterator[tuple[int, Problem]]:
    """Yields the row number and the problem of each row that the mask `wanted` selects."""
    if not wanted.any():
        return
    rows = chain.from_iterable(read_file(file) for file in files)
    for number, (place, line) in compress(enumerate(rows), wanted):
        row = parse_row(line, place)
        # Rows in the formats of public benchmarks are read as they are. Others are converted first.
        if not is_public(row):
            row = to_native_format(row, place)
        yield number, problem_in(given_fields(row), place)


def _first(
    pending: npt.NDArray[np.bool_], counts: npt.NDArray[np.int64], max_samples: int
) -> npt.NDArray[np.bool_]:
    """Returns a mask of the rows for the next judging pass: the first rows in the mask `pending`,
    with about `max_samples` samples in total."""
    rows = np.flatnonzero(pending)
    num_fitting = int(np.searchsorted(counts[rows].cumsum(), max_samples, "right"))
    rows = rows[: max(1, num_fitting)]
    wanted = np.zeros(rows[-1] + 1, np.bool_)
    wanted[rows] = True
    return wanted


def _fault(sample: dict[str, Any], verdict: dict[str, Any]) -> tuple[Kind, str] | None:
    """Returns the kind and the reason if a reference failed or could not be judged, and None if it
    is good."""
    if (refusal := sample[_REFUSAL_COLUMN]) is not None:
        return Kind.UNJUDGED, refusal
    outcome = Outcome(verdict["outcome"])
    # An SQL reference may return the same result on every test database. That is not its fault,
    # and a separate check reports it as a weak test.
    if is_solved(outcome) or verdict["diagnostics"] == CONSTANT_RESULT:
        return None
    first_line = "".join(verdict["diagnostics"].splitlines()[:1])
    # A PROBLEM_ERROR means that the problem is faulty, and an INFRA_ERROR that judging failed.
    if outcome is Outcome.PROBLEM_ERROR:
        return Kind.REFERENCE, first_line
    kind = Kind.UNJUDGED if outcome is Outcome.INFRA_ERROR else Kind.REFERENCE
    return kind, f"{outcome} ({first_line})" if first_line else str(outcome)


def _samples(
    files: Sequence[str], has_custom_verifier: bool, wanted: npt.NDArray[np.bool_]
) -> Iterator[dict[str, Any]]:
    """Yields the references of the `wanted` rows as samples that a verifier can judge. A sample's
    `index` is its row's number.

    A reference that cannot be judged becomes a sample without code, with the reason in
    `_REFUSAL_COLUMN`. A custom verifier accepts any language.
    """
    for number, problem in problems_in(files, wanted):
        for language, code in problem.reference.items():
            variant_or_refusal = variant_in(problem, language, has_custom_verifier)
            refusal: str | None
            if isinstance(variant_or_refusal, str):
                refusal = variant_or_refusal
                sent_problem = problem
            else:
                refusal = None
                sent_problem = variant_or_refusal
            # The problem is sent without its references, unless its solutions are edits to a
            # project. That judge runs the reference to learn which tests must pass.
            excluded_fields = set() if Task(problem).judge.applies_edits else {"reference"}
            yield {
                "sample_id": f"{number}/{language}",
                "problem_id": problem.problem_id,
                "index": number,
                _REFUSAL_COLUMN: refusal,
                "code": code if refusal is None else "",
                "problem": sent_problem.model_dump_json(
                    exclude=excluded_fields, exclude_defaults=True
                ),
            }


def variant_in(problem: Problem, language: str, has_custom_verifier: bool) -> Problem | str:
    """Returns `problem` with its language set to `language`, or the reason why a reference in that
    language cannot be judged. A custom verifier accepts any language."""
    known_language = language_of(language)
    if not has_custom_verifier:
        if known_language is None:
            return f"no toolchain for language '{language}'"
        if fault := Task(problem).judge.language_fault(problem, known_language):
            return fault
    fields = problem.model_dump(exclude_unset=True) | {"language": known_language or language}
    try:
        return Problem.model_validate(fields)
    except ValidationError as error:
        return first_fault(error)
