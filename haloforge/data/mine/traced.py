"""Mines training problems from the functions of a Python project.

The project's tests run once with tracing, which shows the tests that reach each function. Those
tests then judge the function's problem.
"""

from collections.abc import Sequence

from haloforge.data.mine import checks, python
from haloforge.data.mine.findings import Candidate
from haloforge.data.mine.miner import Findings, Miner, Mining
from haloforge.data.mine.problems import Results, searchable
from haloforge.data.mine.survey import find_tests, survey
from haloforge.data.mine.workers import Workers
from haloforge.schema import Problem

LARGE = 2000
"""For a project with at least this many functions, starting a local Ray is worth the time."""


class TracingMiner(Miner):
    """Mines problems that ask the model to write a Python function, or to fix a bug in one."""

    def __init__(self, mining: Mining) -> None:
        super().__init__(mining)
        workers = mining.workers
        frozen = mining.frozen
        choices = mining.choices
        files = frozen.files
        base, tests = find_tests(workers, mining.base, files, choices.tests)
        functions, unparsed = _functions(workers, base, [each.test for each in tests])
        if len(functions) >= LARGE:
            workers.use_ray()
        # The diagnosis explains why tests fail, and the survey is the result of the traced run.
        diagnosis = python.Diagnosis(files, mining.location, base.environment, frozen.keepable)
        test_survey = survey(workers, base, files, tests, diagnosis)
        self._functions = {each.problem_id: each for each in functions}
        # The writer builds and checks the problems. Its class depends on the requested kind.
        self._writer = choices.writer(
            base=base,
            tested=test_survey,
            files=files,
            # A function's body must have no copy in this text, which a solution could read.
            readable=searchable([*files.values(), *frozen.generated]),
            count=mining.count,
            prompt_tokens=choices.prompt_tokens,
            answer_tokens=choices.answer_tokens,
        )
        # The findings summarise the project's functions and tests.
        self.findings = Findings(
            candidates={name: each.path for name, each in self._functions.items()},
            test_command=base.test_command,
            tests_passed=test_survey.passed,
            tests_failed=test_survey.failed,
            tests_left_out={cause.kind: cause.tests for cause in test_survey.causes},
            unparsed=unparsed,
        )

    def results(self, ids: Sequence[str]) -> Results:
        """Returns the checked problems of each candidate in `ids`, or the reason why it has
        none."""
        return self._writer.results(self._mining.workers, [self._functions[name] for name in ids])

    def held_out(self, problem: Problem) -> Problem:
        """Returns `problem` in the form in which it is written to the file of held-out problems."""
        return self._writer.held_out(problem)


def _functions(
    workers: Workers, base: Problem, tests: list[str]
) -> tuple[list[Candidate], list[str]]:
    """Returns the project's functions, and the paths of the files that do not parse."""
    # There is a single job, `checks.functions(base, tests)`. Its title and unit label the progress.
    jobs = {"functions": (base, tests)}
    [(rows, warnings)] = workers.results("reading code", "runs", checks.functions, jobs).values()
    for warning in warnings:
        workers.report.warn(warning)
    # Each warning has the form "PATH: reason".
    return [*map(python.candidate_of, rows)], [each.partition(": ")[0] for each in warnings]
