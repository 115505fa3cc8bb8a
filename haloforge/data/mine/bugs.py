"""Puts small bugs into tested functions, and makes a problem of each that the tests catch."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from typing import NamedTuple

from haloforge.data.mine import checks, python
from haloforge.data.mine.bug_prompt import Shown, bug_prompt
from haloforge.data.mine.choice import Reach
from haloforge.data.mine.found import Candidate, Reason
from haloforge.data.mine.problems import SHARES, Results, Writer
from haloforge.data.mine.workers import Workers
from haloforge.data.mutations import Mutation
from haloforge.schema import Problem, digest
from haloforge.tasks.patches import ASK_FOR_EDITS, ASK_FOR_FUNCTION
from haloforge.verify.edits.completions import as_replacements
from haloforge.verify.edits.diffs import diff_of
from haloforge.verify.edits.draft import Draft, changed
from haloforge.verify.edits.lines import lines_of

_TRIES = 3
"""How many mutations are tried for each bug that is wanted."""


class Bug(NamedTuple):
    """`source` is the changed function, and `fix` is the reference."""

    kind: str
    source: str
    patch: str
    fix: str


@dataclass(frozen=True)
class BugWriter(Writer):
    """Keeps at most `per_function` bugs of a function. The prompts ask for the corrected function,
    or else for search-and-replace blocks."""

    per_function: int
    asks_for_function: bool

    def results(self, workers: Workers, functions: Sequence[Candidate]) -> Results:
        reached: defaultdict[tuple[str, str], dict[int, Candidate]] = defaultdict(dict)
        for each in functions:
            for reach in self.tested.reaching(each):
                reached[each.path, python.function_of(reach.test)][each.line] = each
        results: Results = {}
        for share in SHARES:
            jobs, tried = {}, {}
            for each in functions:
                tests = self.tested.chosen(each, share)
                if isinstance(bugs := self._bugs(each, tests), Reason):
                    results[each.problem_id] = bugs
                    continue
                edits, base = [(bug.patch, bug.fix) for bug in bugs], self._unbroken(each, tests)
                key = f"caught {each.problem_id} {len(tests)} {digest(self.per_function, edits)}"
                jobs[key], tried[key] = (base, edits, self.per_function), (each, base, bugs)
            found = (
                workers.results("trying bugs", "functions", checks.caught_bugs, jobs)
                if jobs
                else {}
            )
            for key, caught in found.items():
                function, base, bugs = tried[key]
                if isinstance(caught, str):
                    results[function.problem_id] = Reason(caught)
                    continue
                made = (
                    self._broken(function, base, bugs[failure.position], failure, reached)
                    for failure in map(checks.CaughtBug._make, caught)
                )
                results[function.problem_id] = [*filter(None, made)] or Reason.TOO_LONG
            functions = [each for each in functions if results[each.problem_id] is Reason.TOO_SLOW]
        return results

    @property
    def _request(self) -> str:
        return ASK_FOR_FUNCTION if self.asks_for_function else ASK_FOR_EDITS

    def _lines(self, function: Candidate) -> list[str]:
        return lines_of(Draft(self.files).read(function.path))

    def _source(self, function: Candidate) -> str:
        return (
            "".join(self._lines(function)[function.line - 1 : function.last_line]).rstrip("\n")
            + "\n"
        )

    def _bugs(self, function: Candidate, tests: Sequence[Reach]) -> list[Bug] | Reason:
        if reason := self._reason(function, tests):
            return reason
        source = self._source(function)
        if not source.endswith(function.body):
            return Reason.NO_MUTATION
        if self.count(python.without_docstring(source) + self._request) > self.prompt_tokens:
            return Reason.TOO_LONG
        mutations = islice(_in_turn(function), _TRIES * self.per_function)
        return [self._bug(function, source, each) for each in mutations] or Reason.NO_MUTATION

    def _bug(self, function: Candidate, source: str, mutation: Mutation) -> Bug:
        path, lines = function.path, self._lines(function)
        broken = source.removesuffix(function.body) + mutation.of(function.body)
        lines[function.line - 1 : function.last_line] = [broken]
        draft = Draft(self.files)
        draft.write(path, "".join(lines))
        if self.asks_for_function:
            fix = python.without_docstring(source)
        else:
            fix = as_replacements(
                changed({}, draft.changes), {path: self.files[path]}, python.LANGUAGE
            )
        return Bug(mutation.kind, broken, diff_of(self.files, draft.changes), fix)

    def _unbroken(self, function: Candidate, tests: Sequence[Reach]) -> Problem:
        name = function.name if self.asks_for_function else None
        fields: dict[str, object] = {"judge": "patch", "reference": {}, "function": name}
        return self._problem(function, "", tests).model_copy(update=fields)

    def _broken(
        self,
        function: Candidate,
        base: Problem,
        bug: Bug,
        failure: checks.CaughtBug,
        reached: dict[tuple[str, str], dict[int, Candidate]],
    ) -> Problem | None:
        """The problem of a bug, or None if its prompt is too long."""
        test = python.without_parameters(failure.test)
        others = (each for each in reached[function.path, test].values() if each is not function)
        prompt = bug_prompt(
            broken=Shown(function, bug.source),
            others=[Shown(each, self._source(each)) for each in others],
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
        return base.model_copy(update=fields) if prompt else None

    def held_out(self, problem: Problem) -> Problem:
        """The bugs of one function are not independent, so intervals resample them together."""
        return problem.model_copy(update={"group": problem.problem_id.rpartition("/")[0]})


def _in_turn(function: Candidate) -> list[Mutation]:
    """The distinct mutations in a fixed random order, in which their kinds take turns."""
    distinct = {each.of(function.body): each for each in python.mutations_of(function.body)}
    turns, seen = {}, Counter[str]()
    for body in sorted(distinct, key=digest):
        seen[distinct[body].kind] += 1
        turns[distinct[body]] = seen[distinct[body].kind]
    return sorted(turns, key=turns.__getitem__)
