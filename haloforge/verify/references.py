"""Checks reference solutions: each must pass the tests of its problem.

A reference is judged by the same `Verifier` as a model's samples, so a failure shows that the
problem or its tests are broken.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from haloforge.schema import Problem, Verdict
from haloforge.schema.sample import VerdictCause
from haloforge.verify.settings import VerifySettings
from haloforge.verify.toolchains import AUTO
from haloforge.verify.verifier import Verifier


def reference_samples(
    problems: Iterable[Problem],
) -> tuple[dict[str, Problem], list[dict[str, Any]]]:
    """Returns one problem for each reference solution, by id, and a sample for each of these
    problems. A problem with references in several languages is copied once for each language."""
    variants = {
        f"{problem.problem_id}/{language}": problem.model_copy(update={"language": language})
        for problem in problems
        for language in problem.reference
    }
    samples = [
        {"sample_id": key, "problem_id": key, "code": problem.reference[str(problem.language)]}
        for key, problem in variants.items()
    ]
    return variants, samples


def reference_settings(settings: VerifySettings) -> VerifySettings:
    """Returns settings that judge each reference with the toolchain of its language. If the user
    has set a custom verifier instead of a toolchain, it is kept."""
    return settings if settings.custom_source() else settings.model_copy(update={"verifier": AUTO})


def check_references(
    problems: Iterable[Problem], settings: VerifySettings
) -> list[tuple[str, str, Verdict]]:
    """Judges every reference solution in this process, and returns the problem id, language and
    verdict of each."""
    variants, samples = reference_samples(problems)
    verifier = Verifier(reference_settings(settings), variants)
    return [
        (problem.problem_id, str(problem.language), Verdict(**verifier.verify(sample)))
        for problem, sample in zip(variants.values(), samples, strict=True)
    ]


def skip_warning(verdicts: Mapping[str, Verdict]) -> str | None:
    """Returns a warning if some references passed while tests were skipped, or else None.
    `verdicts` has the verdict of each problem's reference."""
    skipping = [name for name in verdicts if verdicts[name].cause is VerdictCause.SKIPPED_TESTS]
    if not skipping:
        return None
    more = f" and {len(skipping) - 1} more of the checked problems" if len(skipping) > 1 else ""
    note = verdicts[skipping[0]].diagnostics
    return (
        f"warning: problem {skipping[0]}{more}: {note}, and they cannot all be turned on for "
        "its reference, so wrong completions may pass"
    )
