"""Checks that the reference solutions in a data set pass their problems' tests.

Each row of the files is a problem, with at most one reference for each language. Rows are numbered
across all files. Each reference is wrapped as a sample, the record of a model's completion, so that
it is judged in the same way.

From the outside in, `judge_references` chooses the rows, `judge_rows` reports their faults, and
`judge_each` gets the verdicts.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, compress
from typing import Any

import numpy as np
import numpy.typing as npt
from pydantic import ValidationError

from haloforge.data.validate.local import AnySession, InProcessSession, Row, judge_here
from haloforge.data.validate.results import Results
from haloforge.data.validate.rows import Kind, Reporter
from haloforge.files.jsonl import first_fault
from haloforge.files.rows import given_fields
from haloforge.files.streams import read_file
from haloforge.schema import Outcome, Problem
from haloforge.schema.sample import VerdictCause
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
    total = int(counts.sum())
    samples = _samples(files, has_custom_verifier, counts > 0)
    for sample, verdict in judge_each(session, "references", "solutions", total, samples):
        if (fault := _fault(sample, verdict)) is not None:
            language = sample["sample_id"].partition("/")[2]
            name = f"problem {verdict['problem_id']}, reference in {language}"
            kind, reason = fault
            report_fault(kind, sample["index"], f"{name}: {reason}")
    return total


def judge_each(
    session: AnySession, title: str, unit: str, total: int, samples: Iterable[Row]
) -> Iterator[tuple[Row, Row]]:
    """Yields each of the `total` samples with its verdict. They carry their own problems, and are
    read only as they are needed. `title` and `unit` label the progress bar."""
    if not total:
        return
    settings = reference_settings(session.settings.verify)
    with session.report.stage(title, total, unit) as stage:
        for sample, verdict in _verdicts(session, title, settings, total, samples):
            stage.advance()
            yield sample, verdict


def _verdicts(
    session: AnySession, title: str, settings: VerifySettings, total: int, samples: Iterable[Row]
) -> Iterator[tuple[Row, Row]]:
    if isinstance(session, InProcessSession):
        yield from judge_here(settings, samples)
        return
    from haloforge.runtime.sampling import committing  # This imports Ray.

    for each in committing.judge_each(session, title, settings, {}, samples, total):
        yield each.sample, each.verdict
    session.verifiers.release()  # The tasks that read the files again need their CPUs.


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


def _fault(sample: dict[str, Any], verdict: dict[str, Any]) -> tuple[Kind, str] | None:
    """Returns the kind and the reason if a reference failed or could not be judged, and None if it
    is good."""
    if (refusal := sample[_REFUSAL_COLUMN]) is not None:
        return Kind.UNJUDGED, refusal
    outcome = Outcome(verdict["outcome"])
    # An SQL reference may return the same result on every test database. That is not its fault,
    # and a separate check reports it as a weak test.
    if is_solved(outcome) or verdict["cause"] == VerdictCause.CONSTANT_RESULT:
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
