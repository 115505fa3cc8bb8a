"""The judge that tests a change to a project."""

import threading

from haloforge.errors import (
    InputError,
    ProblemFaultError,
)
from haloforge.schema import Outcome, Problem
from haloforge.verify.edits.draft import Changes, EditError
from haloforge.verify.extraction.extract import PROGRAM, Extracted, Wanted
from haloforge.verify.judges import Judgement
from haloforge.verify.kinds.base import JUDGED_BY, JudgeContext, Run, Trial
from haloforge.verify.kinds.project import ProjectJudge
from haloforge.verify.patch.judge import Baseline, PatchedProject
from haloforge.verify.workplaces import Workplace

NOT_APPLIED = "the edit does not apply: "
_MAX_NOTES = 5  # Diagnostics list at most this many edits that were not applied.
_BASELINE_ATTEMPTS = 2


class PatchJudge(ProjectJudge):
    """Applies a completion's edits to a project and runs the project's tests. A problem is scored
    only if its reference passes and the unchanged project fails."""

    applies_edits = True

    def trial(self, answer: Extracted, problem: Problem, context: JudgeContext) -> Trial:
        """Prepares the judgement of one completion, without running any tests yet.

        The caller calls the result's `run` unless a judgement is cached. Its cache key is made
        from `patch` and `depends_on`. `remark` is added to the diagnostics, and is not cached.
        """
        try:
            project = PatchedProject(problem, context.place)
        except InputError as error:
            raise ProblemFaultError(str(error)) from None
        # The judgement depends on the test runner's version, and on the problem's fields that
        # affect testing (JUDGED_BY).
        depends_on = [project.version, problem.model_dump(include={*JUDGED_BY, "reference"})]
        changes: Changes = {}
        notes: list[str] = []
        try:
            # The draft is the project with the completion's edits applied. Its notes describe the
            # edits that were skipped.
            draft = project.draft(answer.code)
            changes = draft.changes
            notes = [*dict.fromkeys(draft.notes)]
            judgement_if_unchanged = Judgement(
                Outcome.NO_CODE, diagnostics="the completion changes nothing"
            )
        except EditError as error:
            judgement_if_unchanged = Judgement(
                Outcome.COMPILE_ERROR, diagnostics=f"{NOT_APPLIED}{error}"
            )

        # The baseline is measured even if there is nothing to test, so that a broken problem is
        # never blamed on the completion.
        def run() -> Judgement:
            baseline = _baseline(project, context.key("baseline", depends_on), context)
            if isinstance(baseline, Judgement):
                return baseline
            return project.judge_changes(changes, baseline) if changes else judgement_if_unchanged

        if len(notes) > _MAX_NOTES:
            notes[_MAX_NOTES:] = [f"and {len(notes) - _MAX_NOTES} more"]
        return Trial(
            toolchain=project.version,
            depends_on=depends_on,
            run=run,
            patch=project.diff(changes) or None,
            remark=f"Not applied: {'; '.join(notes)}." if notes else "",
        )

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        return run("")  # Without edits, only the baseline is measured.

    def check(self, problem: Problem, place: Workplace) -> None:
        """Raises InputError if the problem's patches do not apply, or a listed test is missing."""
        PatchedProject(problem, place).check_tests()

    def wanted(self, problem: Problem, language: str | None) -> Wanted:
        """Gives no hints for choosing a code block, because the whole completion is read as
        edits."""
        return PROGRAM


def _baseline(project: PatchedProject, key: str, context: JudgeContext) -> Baseline | Judgement:
    """Returns the problem's baseline test results, or a `problem_error` judgement if it is broken.

    The baseline is measured once for each problem, by testing the reference solution and the
    unchanged project. It says which tests a completion must pass.

    The error is returned instead of raised, so that the verdict keeps its patch for scoring by
    another harness. Because a test may be flaky, the measurement is tried twice, and a failure is
    not stored in the cache on disk.
    """
    # `context.memory` is a dict in this process, and `context.remembered` uses the cache on disk.
    faults = context.memory.setdefault(f"faults of {key}", [])
    # The completions for a problem arrive together. The lock lets the first of them measure the
    # baseline while the others wait.
    with context.memory.setdefault(f"lock of {key}", threading.Lock()):
        while len(faults) < _BASELINE_ATTEMPTS:
            try:
                return Baseline(*context.remembered(key, project.measure))
            except ProblemFaultError as error:
                faults.append(Judgement(Outcome.PROBLEM_ERROR, is_repeatable=False).blaming(error))
    return faults[-1]
