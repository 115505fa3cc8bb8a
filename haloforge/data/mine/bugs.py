"""Puts small bugs into tested Python functions, and makes a problem from each bug that the tests
catch.

A bug is one mutation of a function's body, such as a swapped operator. Its problem has
a `setup_patch` that puts the bug into the project, a prompt that shows the failing
test, and the fix as its reference solution.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from haloforge.data.mine import checks, python
from haloforge.data.mine.bug_edits import Bug, bug_of, mutations_to_try, source_of
from haloforge.data.mine.bug_prompt import Shown, bug_prompt
from haloforge.data.mine.choice import Reach
from haloforge.data.mine.findings import Candidate, Reason
from haloforge.data.mine.problems import SHARES, Results, Writer
from haloforge.data.mine.workers import Workers
from haloforge.schema import Problem, digest
from haloforge.tasks.patches import ASK_FOR_EDITS, ASK_FOR_FUNCTION

_FunctionsByTest = dict[tuple[str, str], dict[int, Candidate]]
"""For a source file's path and a test, the file's functions that the test runs, by line number."""


class _Trial(NamedTuple):
    """A function whose `bugs` are being tried. `base` is its problem without any bug."""

    function: Candidate
    base: Problem
    bugs: list[Bug]


@dataclass(frozen=True)
class BugWriter(Writer):
    """Builds problems that ask the model to fix a bug in a Python function.

    The base class builds problems that ask to write a function. It provides the project's `files`,
    the record `tested` of which tests run each function, the token counter `count`, and the limit
    `prompt_tokens`. Its `_reason` rejects functions that are untested, too long or duplicated.
    """

    per_function: int
    """The maximum number of bugs that are kept for each function."""
    asks_for_function: bool
    """Whether prompts ask for the corrected function. Otherwise they ask for search-and-replace
    blocks."""

    def results(self, workers: Workers, functions: Sequence[Candidate]) -> Results:
        """Returns each function's problems, or the reason why it has none."""
        functions_by_test: _FunctionsByTest = defaultdict(dict)
        for each in functions:
            for reach in self.tested.reaching(each):
                # All cases of a parametrized test count as one test.
                test = python.function_of(reach.test)
                functions_by_test[each.path, test][each.line] = each
        results: Results = {}
        # A function whose tests are too slow is tried again with fewer tests. `SHARES` are the
        # decreasing fractions of the budget for a function's tests.
        for share in SHARES:
            results |= self._try_bugs(workers, functions, share, functions_by_test)
            functions = [each for each in functions if results[each.problem_id] is Reason.TOO_SLOW]
        return results

    def _try_bugs(
        self,
        workers: Workers,
        functions: Sequence[Candidate],
        share: float,
        functions_by_test: _FunctionsByTest,
    ) -> Results:
        """Tests each function's bugs within `share` of the budget, and makes problems from those
        that the tests catch."""
        results: Results = {}
        jobs = {}
        trials = {}
        for function in functions:
            tests = self.tested.chosen(function, share)
            if isinstance(bugs := self._candidate_bugs(function, tests), Reason):
                results[function.problem_id] = bugs
                continue
            edits = [(bug.patch, bug.fix) for bug in bugs]
            base = self._problem_without_bug(function, tests)
            # The job's result is stored under this key, so that an interrupted run can resume.
            key = f"caught {function.problem_id} {len(tests)} {digest(self.per_function, edits)}"
            jobs[key] = (base, edits, self.per_function)
            trials[key] = _Trial(function, base, bugs)
        if not jobs:
            return results
        # The workers call `caught_bugs` with each job's arguments, to run the tests on each bug.
        # The first two arguments label the progress bar.
        caught_by_job = workers.results("trying bugs", "functions", checks.caught_bugs, jobs)
        for key, caught in caught_by_job.items():
            trial = trials[key]
            # Results come back as JSON: a Reason as a string, and a CaughtBug as a list.
            if isinstance(caught, str):
                results[trial.function.problem_id] = Reason(caught)
                continue
            problems = []
            for failure in map(checks.CaughtBug._make, caught):
                if problem := self._problem_with_bug(trial, failure, functions_by_test):
                    problems.append(problem)
            results[trial.function.problem_id] = problems or Reason.TOO_LONG
        return results

    @property
    def _request(self) -> str:
        """The instruction that tells the model in which form to write its fix."""
        return ASK_FOR_FUNCTION if self.asks_for_function else ASK_FOR_EDITS

    def _candidate_bugs(self, function: Candidate, tests: Sequence[Reach]) -> list[Bug] | Reason:
        """Returns the bugs to try in a function, or the reason why the function is unsuitable."""
        if reason := self._reason(function, tests):
            return reason
        source = source_of(function, self.files)
        # A mutation can be placed only if the body is exactly the end of the function's source.
        if not source.endswith(function.body):
            return Reason.NO_MUTATION
        if self.count(python.without_docstring(source) + self._request) > self.prompt_tokens:
            return Reason.TOO_LONG
        # With None, `bug_of` writes the fix as search-and-replace blocks.
        fix = python.without_docstring(source) if self.asks_for_function else None
        mutations = mutations_to_try(
            function, python.mutations_of(function.body), self.per_function
        )
        bugs = [bug_of(function, each, self.files, python.LANGUAGE, fix) for each in mutations]
        return bugs or Reason.NO_MUTATION

    def _problem_without_bug(self, function: Candidate, tests: Sequence[Reach]) -> Problem:
        """Returns the template for a function's problems. It has the tests, but no prompt or
        bug."""
        name = function.name if self.asks_for_function else None
        # The judge `patch` applies a completion's edits to the project, and then runs the tests.
        fields: dict[str, object] = {"judge": "patch", "reference": {}, "function": name}
        return self._problem(function, "", tests).model_copy(update=fields)

    def _problem_with_bug(
        self, trial: _Trial, failure: checks.CaughtBug, functions_by_test: _FunctionsByTest
    ) -> Problem | None:
        """Returns the problem for a bug, or None if its prompt is too long. The prompt also shows
        other functions of the file that the failing test runs, so that the model has to locate the
        bug."""
        function = trial.function
        bug = trial.bugs[failure.position]
        test = python.without_parameters(failure.test)
        others = (
            each for each in functions_by_test[function.path, test].values() if each is not function
        )
        prompt = bug_prompt(
            broken=Shown(function, bug.source),
            others=[Shown(each, source_of(each, self.files)) for each in others],
            failure=failure.diagnostics,
            test_code="" if python.is_doctest(test) else python.source_of(test, self.files),
            request=self._request,
            budget=self.prompt_tokens,
            count=self.count,
        )
        fields = {
            "problem_id": f"{function.problem_id}/{digest(bug.source)[:6]}",
            "prompt": prompt,
            "setup_patch": bug.patch,
            "reference": {python.LANGUAGE: bug.fix},
            "tags": [bug.kind],
        }
        return trial.base.model_copy(update=fields) if prompt else None

    def held_out(self, problem: Problem) -> Problem:
        """Returns `problem` as it is written to the evaluation set."""
        return grouped_by_function(problem)


def grouped_by_function(bug: Problem) -> Problem:
    """Sets the `group` of a bug-fixing problem to the id of its function. The bugs of one function
    are not independent, and confidence intervals resample the problems of a group together."""
    return bug.model_copy(update={"group": bug.problem_id.rpartition("/")[0]})
