"""The judge that runs a project's own tests.

The extracted code fills in files, or one function, of an existing project.
"""

import re
from contextlib import suppress
from functools import partial

from haloforge.errors import (
    FailingReferenceError,
    InputError,
    ProblemFaultError,
)
from haloforge.languages.file import LanguageFile
from haloforge.sandbox.places import Places
from haloforge.schema import Outcome, Problem
from haloforge.verify.extraction.answer_files import as_completion
from haloforge.verify.extraction.extract import PROGRAM, Extracted, Wanted
from haloforge.verify.extraction.statements import names_of
from haloforge.verify.judges import Judgement
from haloforge.verify.kinds.base import JUDGED_BY, Judge, JudgeContext, Run, Trial, with_prelude
from haloforge.verify.kinds.programs import PYTHON_STUB, FunctionJudge
from haloforge.verify.project.commands import runner_of
from haloforge.verify.project.judge import ExpectedTests, Project
from haloforge.verify.workplaces import Workplace

# Matches a name that a prompt mentions as code: after a backtick, or before a parenthesis.
_NAME_IN_PROMPT = re.compile(r"(?<=`)\w+|\b\w+(?=\()")
# The judge for Python functions is used here only to find the names that Python tests call.
_FUNCTION_JUDGE = FunctionJudge()


class ProjectJudge(Judge):
    """Puts a solution into a project and runs the project's tests. The solution must pass the
    baseline, which is the set of tests that the reference passes."""

    # The compiler's messages may quote hidden tests, so they must not be shown to the model.
    compiles_tests = True
    # Every node that judges these problems needs the project's files.
    has_files = True

    def trial(self, answer: Extracted, problem: Problem, context: JudgeContext) -> Trial:
        """Prepares to judge `answer`. The caller calls the trial's `run` only if it has no cached
        result for the same code and the same `depends_on`."""
        project = Project(problem, context.place)
        reference = problem.reference.get(problem.language or "")
        # A prelude is code that the problem puts before every solution, such as imports.
        if reference:
            reference = with_prelude(reference, problem, problem.language)
        # JUDGED_BY names the fields of a problem that can affect the result.
        depends_on = [project.version, reference, problem.model_dump(include=JUDGED_BY)]

        def run() -> Judgement:
            if not reference:
                return project.judge(answer.code)
            key = context.key(reference, ["baseline", *depends_on])
            # `get_baseline` runs the tests on the reference only once, and caches those that pass.
            get_baseline = partial(context.remembered, key, partial(project.baseline, reference))
            if not problem.function:
                all_tests = partial(_baseline_with_skipped, project, reference)
                if expected := context.remembered(f"{key} with skipped", all_tests):
                    return project.with_skipped_tests().judge(answer.code, expected)
                return project.judge(answer.code, get_baseline())
            # If the problem asks for one function, its tests were chosen because the reference
            # passes them. The reference is then run only after a failure, which raises an error if
            # the problem itself is broken.
            judgement = project.judge(answer.code)
            if judgement.compiled and judgement.outcome is not Outcome.PASSED:
                get_baseline()
            return judgement

        return Trial(toolchain=project.version, depends_on=depends_on, run=run)

    def control(self, problem: Problem, run: Run, place: Workplace) -> Judgement:
        """Runs the reference, or else stubs of the files, which shows a missing library."""
        reference = problem.reference.get(problem.language or "")
        if not reference:
            stub = PYTHON_STUB if problem.language in (None, "python") else ""
            files = dict.fromkeys(problem.solution_files, stub)
            return run(as_completion(files, problem.language) if len(files) > 1 else stub)
        judgement = run(reference)
        if judgement.outcome is Outcome.COMPILE_ERROR:  # `trial` measures no baseline after that.
            raise FailingReferenceError(judgement.diagnostics)
        return judgement

    def check(self, problem: Problem, place: Workplace) -> None:
        Project(problem, place)  # The constructor raises an error if the problem is invalid.

    def toolchain(
        self, problem: Problem, verifier: str, places: Places, files: tuple[LanguageFile, ...]
    ) -> None:
        """Rejects an unknown test runner before Ray starts, and returns None, because a project's
        compiler is not known in advance. Commands with npm are not checked, because only the
        project's files tell which runner npm starts."""
        if problem.test_command and "npm" not in problem.test_command:
            try:
                runner_of(problem.test_command, {})
            except InputError as error:
                raise InputError(f"problem {problem.problem_id}: {error}") from None

    def wanted(self, problem: Problem, language: str | None) -> Wanted:
        """Returns the names that a solution should define, which guide the choice among a
        completion's code blocks. They come from the tests, the reference or else the prompt."""
        if problem.test_code:
            return _FUNCTION_JUDGE.wanted(problem, language)
        if language is None:
            # PROGRAM asks for a whole program, with no particular names.
            return PROGRAM
        names = names_of(problem.reference.get(language, ""), language)
        return Wanted(frozenset(names or _NAME_IN_PROMPT.findall(problem.turns()[-1]["content"])))


def _baseline_with_skipped(project: Project, reference: str) -> ExpectedTests | None:
    """Returns the tests that the reference passes if the project's skipped tests are turned on.
    Returns None if there are none, or if it then fails. Exercises often skip all but one test."""
    if project.skips_tests:
        with suppress(ProblemFaultError):
            return project.with_skipped_tests().baseline(reference)
    return None
