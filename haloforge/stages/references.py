"""Checks problems' reference solutions before a run trusts their tests.

If a reference fails, the problem or its tests are faulty. The ids of such problems can be written
to a file. If `raft.exclude` is set to that file, training leaves them out.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.files.jsonl import write_jsonl, write_lines
from haloforge.runtime.session import Session
from haloforge.runtime.toolchains import check_problems
from haloforge.schema import Outcome, Problem, Verdict
from haloforge.stages.rescore import judge_all
from haloforge.store.judged import is_solved
from haloforge.store.outputs import Outputs, never_replaceable
from haloforge.tasks.benchmark_problems import read_source
from haloforge.tasks.problems import read_problems
from haloforge.tasks.suites import suite_of
from haloforge.verify.references import reference_samples, reference_settings, skip_warning


@dataclass(frozen=True)
class ReferenceResult:
    """The verdict on a problem's reference solution in one language."""

    problem: Problem
    language: str
    verdict: Verdict
    holds: bool
    """Whether the solution passed its tests, or compiled if the problem has no tests."""

    @property
    def lost(self) -> bool:
        """Whether an infrastructure error kept the solution from being judged."""
        return self.verdict.outcome is Outcome.INFRA_ERROR

    def summary(self) -> dict[str, str]:
        """Returns the problem id, language, outcome and diagnostics for `.jsonl` and `--json`."""
        verdict = self.verdict.model_dump(mode="json", include={"outcome", "diagnostics"})
        return {"problem_id": self.problem.problem_id, "language": self.language, **verdict}


def plan(
    settings: Settings, source: str, output: Path | None = None, fresh: bool = False
) -> tuple[Settings, list[Problem]]:
    """Returns the settings for judging, and the problems in `source` that have a reference.

    This runs before Ray starts. An existing `output` is archived if `fresh` is set. Without
    `fresh`, it causes an InputError.
    """
    # A benchmark suite, such as `suite/humaneval`, is read as a benchmark reads it. A file is read
    # as training reads it, so that the result can be used for `raft.exclude`.
    all_problems = (
        read_source(source, settings)
        if suite_of(source)
        else read_problems(source, settings.language)
    )
    problems = [problem for problem in all_problems if problem.reference]
    if not problems:
        raise InputError(
            f"{source}: no problem has a 'reference', so there is nothing to check; add a known "
            "correct solution to each problem in that field"
        )
    settings = settings.model_copy(update={"verify": reference_settings(settings.verify)})
    variants, _ = reference_samples(problems)
    check_problems(settings, variants.values())
    if output is not None:
        # Creating `Outputs` raises the error for an existing file. `never_replaceable` is needed
        # because a list of ids cannot be told from a file that the user wrote.
        outputs = Outputs([output], never_replaceable, fresh)
        if fresh:
            outputs.archive()
    return settings, problems


def check_references(session: Session, problems: Sequence[Problem]) -> list[ReferenceResult]:
    """Judges every reference solution of `problems`, and returns the results in the same order."""
    # A problem has one variant, with one sample, for each language in which it has a reference.
    variants, samples = reference_samples(problems)
    verdicts = judge_all(session, "references", variants, samples, "solutions")
    has_tests = session.settings.verify.is_tested
    results = []
    for key, problem in variants.items():
        verdict = verdicts[key]
        holds = is_solved(verdict.outcome, tested=has_tests(problem))
        results.append(ReferenceResult(problem, str(problem.language), verdict, holds))
    # Warn if a reference passed while some of its tests were skipped.
    if warning := skip_warning({r.problem.problem_id: r.verdict for r in results}):
        session.report.warn(warning)
    return results


def write_failed(path: Path, failed: Sequence[ReferenceResult]) -> None:
    """Writes the ids of the failed problems to `path`, one per line.

    A `.jsonl` file also gets the language, outcome and diagnostics. `raft.exclude` and
    `benchmark.exclude` accept both formats.
    """
    with Outputs([path], never_replaceable).temporary_paths() as [output]:
        if output.suffix == ".jsonl":
            write_jsonl(output, (result.summary() for result in failed))
        else:
            write_lines(output, dict.fromkeys(result.problem.problem_id for result in failed))
