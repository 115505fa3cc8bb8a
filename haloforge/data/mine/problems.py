"""Turns each function of a Python project into a problem, or finds why it is unsuitable.

A problem shows the function's signature and docstring (its `head`) and asks for its body. Some of
the project's own tests judge the answer. They are chosen to fit the test budget, a limit on the
work that one problem's tests may do.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from haloforge.data.mine import checks, python
from haloforge.data.mine.choice import Reach
from haloforge.data.mine.demands import demands, examples
from haloforge.data.mine.findings import Candidate, Reason
from haloforge.data.mine.prompt import Count, prompt_for
from haloforge.data.mine.survey import Survey
from haloforge.data.mine.workers import Workers
from haloforge.schema import PERMISSIONS, Problem

# Matches white space, including the escaped form that it has in code inside JSON and notebooks.
_LAYOUT = re.compile(rb"\s+|\\[nrt]|\\")
SHARES = (1, 0.1, 0)
"""The shares of the test budget that are tried in turn. If a problem's tests are too slow, it is
tried again with the next smaller share."""
Results = dict[str, list[Problem] | Reason]
"""Maps each function's id to its problems, or to the reason why it has none."""


def problems_and_reasons(results: Results) -> tuple[list[Problem], Counter[Reason]]:
    problems = [problem for each in results.values() if isinstance(each, list) for problem in each]
    return problems, Counter(each for each in results.values() if isinstance(each, Reason))


def searchable(contents: Iterable[bytes]) -> bytes:
    """Joins the contents of text files and removes their white space, so that copies of a piece of
    code can be found whatever their layout."""
    return b"\0".join(_LAYOUT.sub(b"", each) for each in contents if b"\0" not in each)


@dataclass(frozen=True)
class Writer:
    """Builds problems that ask the model to write a Python function, and checks them in the
    sandbox."""

    base: Problem
    """A template with the fields that all problems share."""
    tested: Survey
    """The record of which tests reach each function."""
    files: Mapping[str, bytes]
    """The contents of the project's files by path."""
    readable: bytes
    """All project text that a program could read in the sandbox, without its white space."""
    count: Count
    """Returns the number of tokens in a text."""
    prompt_tokens: int
    """The maximum length of a prompt in tokens."""
    answer_tokens: int
    """The maximum length of a function's body in tokens."""

    def problems(
        self, workers: Workers, functions: Sequence[Candidate]
    ) -> tuple[list[Problem], Counter[Reason]]:
        """Returns the problems that pass all checks, and counts the reasons why the other functions
        were left out."""
        return problems_and_reasons(self.results(workers, functions))

    def results(self, workers: Workers, functions: Sequence[Candidate]) -> Results:
        """Returns each function's checked problem, or the reason why it has none. A function whose
        tests are too slow is tried again with a smaller test budget."""
        results: dict[str, Problem | Reason] = {}
        for share in SHARES:
            if functions:
                results |= self._checked(workers, functions, share)
            functions = [each for each in functions if results[each.problem_id] is Reason.TOO_SLOW]
        return {
            name: [each] if isinstance(each, Problem) else each for name, each in results.items()
        }

    def held_out(self, problem: Problem) -> Problem:
        """Prepares `problem` for the evaluation set by removing its `group`, the path of its file.
        Confidence intervals resample whole groups, and would be meaningless with only a few
        held-out files."""
        return problem.model_copy(update={"group": None})

    def _checked(
        self, workers: Workers, functions: Sequence[Candidate], share: float
    ) -> dict[str, Problem | Reason]:
        """Builds each function's problem with `share` of the test budget, and checks it in the
        sandbox: the real body must pass the tests, and wrong ones such as `pass` must fail."""
        results: dict[str, Problem | Reason] = {}
        jobs = {}
        with workers.report.stage("writing prompts", len(functions), "functions") as stage:
            for function in functions:
                stage.advance()
                problem_id = function.problem_id
                tests = self.tested.chosen(function, share)
                if reason := self._reason(function, tests):
                    results[problem_id] = reason
                    continue
                prompt, is_specified = self._prompt(function, tests)
                if not prompt:
                    results[problem_id] = Reason.TOO_LONG
                    continue
                problem = self._problem(function, prompt, tests)
                results[problem_id] = problem if is_specified else Reason.UNSPECIFIED
                # The wrong body that is hardest to reject returns a constant that the real function
                # returned during a test.
                returned = next((test.returned for test in tests if test.returned), None)
                jobs[f"check {problem_id} {len(tests)}"] = problem, python.wrong_bodies(returned)
        # Each job holds the arguments of `checks.check`, which returns None for a good problem.
        failures = workers.results("checking problems", "functions", checks.check, jobs)
        for key, failure in failures.items():
            if failure:
                failed_problem, _ = jobs[key]
                results[failed_problem.problem_id] = Reason(failure)
        return results

    def _reason(self, function: Candidate, tests: Sequence[Reach]) -> Reason | None:
        """Returns why a function is unsuitable, as far as that is known without running tests, or
        None."""
        if not tests:
            # If tests run the function but none was chosen, they were all too slow.
            is_reached = any(each.branches for each in self.tested.reaching(function))
            return Reason.TOO_SLOW if is_reached else Reason.NO_TEST
        # A function is left out if its body occurs twice in the project, because a prompt or a
        # program could then get the answer from the copy.
        if self.readable.count(searchable([function.body.encode()])) > 1:
            return Reason.COPIED
        return Reason.TOO_LONG if self.count(function.body) > self.answer_tokens else None

    def _prompt(self, function: Candidate, tests: Sequence[Reach]) -> tuple[str | None, bool]:
        """Returns the function's prompt, or None if it does not fit, and whether the prompt
        describes the function by more than its signature."""
        # The notes tell the model details that it could not guess, such as an error's message.
        notes = demands(function, tests, self.files)
        # If the docstring's examples are the only tests, one is hidden, so that a model cannot pass
        # by copying their results.
        if all(python.is_doctest(each.test) for each in tests):
            function = replace(function, head=python.without_last_example(function.head))
        if not function.is_documented:
            # Show the best example of the function that leaves half of the prompt for context.
            for example in examples(function, tests, self.files):
                if self.count("".join([function.head, *notes, example])) <= self.prompt_tokens / 2:
                    notes.append(example)
                    break
        prompt = prompt_for(function, python.LANGUAGE, self.prompt_tokens, self.count, notes)
        return prompt, function.is_documented or bool(notes)

    def _problem(self, function: Candidate, prompt: str, tests: Sequence[Reach]) -> Problem:
        base = self.base
        names = [each.test for each in tests]
        return Problem(
            problem_id=function.problem_id,
            prompt=prompt,
            language=base.language,
            judge=base.judge,
            limits=base.limits,
            reference={python.LANGUAGE: function.body},
            group=function.path,
            environment=base.environment,
            project=base.project,
            solution_files=[function.path],
            function=function.name,
            test_command=python.command_for(base.test_command, names, self.files),
            permissions=[
                permission
                for permission in PERMISSIONS
                if any(permission in test.permissions for test in tests)
            ],
        )
