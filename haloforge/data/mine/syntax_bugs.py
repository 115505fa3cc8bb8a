"""Puts small bugs into the functions of a project in any language other than Python.

These languages have no tracing that shows which tests reach a function. Instead, the function is
replaced with a version that always fails, and the suites that then fail are used as its tests.

Each small change (mutation) that those tests catch becomes a problem, which shows the
failure and asks for a fix.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from haloforge.data.mine import trials
from haloforge.data.mine.bug_edits import Bug, bug_of, mutations_to_try, with_source
from haloforge.data.mine.bug_prompt import Shown, bug_prompt
from haloforge.data.mine.bugs import grouped_by_function
from haloforge.data.mine.causes import too_slow
from haloforge.data.mine.findings import Reason
from haloforge.data.mine.miner import Miner, Mining
from haloforge.data.mine.problems import Results, searchable
from haloforge.data.mine.suites import Suites
from haloforge.data.mine.syntax.source import Function, grammar_of, parsed_file
from haloforge.data.mine.syntax.tests import TestIndex, words_of
from haloforge.data.mine.workers import Jobs, Step
from haloforge.schema import Problem, digest
from haloforge.tasks.patches import ASK_FOR_EDITS
from haloforge.verify.edits.diffs import diff_of


class _Tested(NamedTuple):
    """A function's problem before a bug is added, and the approximate time in seconds to build and
    test it with a bug."""

    problem: Problem
    seconds: float


class _Alternatives(NamedTuple):
    """Two versions of a function's problem, which differ in their test command."""

    narrow: Problem
    """Runs only the suites that fail with the broken function."""
    full: Problem
    """Runs all suites. It is the fallback, because a suite may depend on another suite that only
    the full command builds or runs."""


class _Trial(NamedTuple):
    """The bugs that are tried in one function, and the function's problem without a bug."""

    function_id: str
    problem: Problem
    bugs: list[Bug]


class BugMiner(Miner):
    """Mines bug-fix problems from a project that is not in Python. The prompts ask for
    search-and-replace blocks."""

    def __init__(self, mining: Mining) -> None:
        super().__init__(mining)
        self._files = mining.frozen.files
        self._suites = Suites(mining, mining.base)
        self._project_text = searchable(self._files.values())
        self._tests = TestIndex(self._files)
        # The results of checking test commands on the unchanged project, by `_command_key`.
        self._seconds_or_error: dict[str, float | str] = {}
        sources = mining.ecosystem.sources(self._files)
        parsed = {path: parsed_file(path, self._files) for path in sources}
        self._functions = {
            function.candidate.problem_id: function
            for file in filter(None, parsed.values())
            for function in file.functions()
        }
        paths = {name: each.candidate.path for name, each in self._functions.items()}
        # The findings summarise the functions, the tests and the files that did not parse.
        self.findings = self._suites.findings(paths, [p for p in sources if not parsed[p]])

    def is_hopeless(self, name: str) -> bool:
        """Returns whether it is clear, without running tests, that a function gives no problem."""
        return self._unsuitable_reason(self._functions[name]) is not None

    def results(self, ids: Sequence[str]) -> Results:
        """Returns the bug-fix problems of each function in `ids`, or the reason why it has none."""
        reasons = {name: self._unsuitable_reason(self._functions[name]) for name in ids}
        tested = self._find_tests([name for name in ids if not reasons[name]])
        results: Results = {name: reason for name, reason in reasons.items() if reason}
        results |= {name: each for name, each in tested.items() if isinstance(each, Reason)}
        results |= self._try_bugs(
            {name: each for name, each in tested.items() if isinstance(each, _Tested)}
        )
        return {name: results[name] for name in ids}

    def held_out(self, problem: Problem) -> Problem:
        """Returns a problem for the held-out set, where it is grouped with the other bugs of its
        function. Their results are not independent, so confidence intervals resample them
        together."""
        return grouped_by_function(problem)

    def _unsuitable_reason(self, function: Function) -> Reason | None:
        """Returns why a function is unsuitable, as far as that is known without running tests, or
        None."""
        count = self._mining.count
        choices = self._mining.choices
        body = function.candidate.body
        if not function.mutations:
            return Reason.NO_MUTATION
        prompt = function.source.removeprefix(function.comment) + ASK_FOR_EDITS
        if count(body) > choices.answer_tokens or count(prompt) > choices.prompt_tokens:
            return Reason.TOO_LONG
        # If the project has a second copy of the body, a model could read the fix from there.
        is_copied = self._project_text.count(searchable([body.encode(errors="replace")])) > 1
        return Reason.COPIED if is_copied else None

    def _find_tests(self, ids: Sequence[str]) -> dict[str, _Tested | Reason]:
        """Returns, for each function, a problem whose command runs the function's tests, or the
        reason why there is none."""
        suites = self._suites
        broken_runs = self._run_broken(ids)
        # A run can be too slow if, for example, the whole project includes the function's header
        # and must be recompiled.
        slow = [name for name, run in broken_runs.items() if run and _result_of(run).is_too_slow]
        alternatives: dict[str, _Alternatives] = {}
        for name, run in broken_runs.items():
            if name in slow:
                continue
            # These are the suites that fail with the broken function. An empty set means that no
            # suite tests the function. None means that they are unknown, and makes `suites.only`
            # choose all suites.
            failing_suites = suites.noticing(run) if run else None
            is_untested = failing_suites == set()
            if not is_untested:
                alternatives[name] = _Alternatives(
                    narrow=suites.only(failing_suites), full=suites.only(None)
                )
        self._check_commands([each.narrow for each in alternatives.values()])
        self._check_commands(
            [each.full for each in alternatives.values() if not self._passes(each.narrow)]
        )
        tested: dict[str, _Tested | Reason] = dict.fromkeys(ids, Reason.NO_TEST)
        tested |= dict.fromkeys(slow, Reason.TOO_SLOW)
        for name, (narrow, full) in alternatives.items():
            problem = narrow if self._passes(narrow) else full
            if self._passes(problem):
                # The run with the broken function shows how long its file takes to compile.
                run = broken_runs[name]
                build_s = _result_of(run).seconds if run else suites.seconds
                test_s = float(self._seconds_or_error[_command_key(problem)])
                tested[name] = _Tested(problem, build_s + test_s)
            else:
                tested[name] = Reason.FLAKY
        return tested

    def _run_broken(self, ids: Sequence[str]) -> dict[str, Sequence[Any] | None]:
        """Runs all tests once for each function, with its body replaced by one that always fails.
        Returns each run (see `_result_of`), or None if there is no such body."""
        suites = self._suites
        jobs = {}
        for name in ids:
            function = self._functions[name]
            if function.broken:
                source = function.candidate.head + function.broken
                patch = diff_of(self._files, with_source(function.candidate, source, self._files))
                # The job has a command that names each test's suite, and a short time limit.
                jobs[f"broken {name}"] = suites.naming_suites(), patch, suites.quick_s

        def note_loss(key: str, run: Sequence[Any]) -> None:
            name = key.removeprefix("broken ")
            if _result_of(run).is_too_slow:
                self.losses.add(name, Reason.TOO_SLOW, too_slow(suites.quick_s))
            elif suites.noticing(run) == set():
                self.losses.add(name, Reason.NO_TEST)

        runs = self._run("finding each function's tests", trials.attempt, jobs, on_result=note_loss)
        return {name: runs.get(f"broken {name}") for name in ids}

    def _check_commands(self, problems: Sequence[Problem]) -> None:
        """Checks that each problem's test command passes on the unchanged project. Each distinct
        command runs only once."""
        unchecked = (each for each in problems if _command_key(each) not in self._seconds_or_error)
        jobs = {_command_key(each): (each, self._suites.allowed_s) for each in unchecked}
        self._seconds_or_error |= self._run(
            "checking those tests", trials.time_unchanged_project, jobs, unit="commands"
        )
        full_key = _command_key(self._suites.only(None))
        if full_key in jobs and isinstance(failure := self._seconds_or_error[full_key], str):
            self._mining.workers.report.warn(
                "warning: the unchanged project fails its test command, so functions are left out "
                "unless their own tests pass without the rest of the suite; to keep them, fix this "
                f"failure: {failure}"
            )

    def _passes(self, problem: Problem) -> bool:
        """Returns whether the problem's test command passed on the unchanged project."""
        return not isinstance(self._seconds_or_error[_command_key(problem)], str)

    def _try_bugs(self, tested: Mapping[str, _Tested]) -> Results:
        """Tries mutations of each function, and makes a problem from each one that the tests
        catch."""
        wanted = self._mining.choices.bugs_per_function
        jobs = {}
        trial_of_job = {}
        for name, (problem, seconds) in tested.items():
            function = self._functions[name]
            candidate = function.candidate
            language = grammar_of(candidate.path).fence
            mutations = mutations_to_try(candidate, function.mutations, wanted)
            bugs = [bug_of(candidate, each, self._files, language) for each in mutations]
            patches = [bug.patch for bug in bugs]
            fields = {"language": language, "solution_files": [candidate.path]}
            base = problem.model_copy(update=fields)
            key = f"bugs {name} {digest(wanted, patches)}"
            jobs[key] = (base, patches, wanted, seconds)
            trial_of_job[key] = _Trial(name, base, bugs)
        results: Results = {}

        def record(key: str, caught: Any) -> None:
            trial = trial_of_job[key]
            # Results come back as JSON, so a Reason arrives as a string.
            result = Reason(caught) if isinstance(caught, str) else self._problems_of(trial, caught)
            results[trial.function_id] = result
            if isinstance(result, Reason):
                self.losses.add(trial.function_id, result)

        self._run("trying bugs", trials.try_bugs, jobs, on_result=record)
        return results

    def _problems_of(self, trial: _Trial, caught: Sequence[Any]) -> list[Problem] | Reason:
        """Returns a problem for each bug that the tests `caught`, or a reason if all of their
        prompts are too long."""
        function = self._functions[trial.function_id]
        problems = []
        for bug_index, test, report, run_s in caught:
            base = trials.with_time_for(trial.problem, run_s)
            if problem := self._problem(function, base, trial.bugs[bug_index], test, report):
                problems.append(problem)
        return problems or Reason.TOO_LONG

    def _problem(
        self, function: Function, base: Problem, bug: Bug, test: str, report: str
    ) -> Problem | None:
        """Returns the problem for a bug, or None if its prompt is too long. `test` names the test
        that caught the bug, and `report` is its failure. The prompt also shows related functions,
        so that the model has to find the faulty one."""
        candidate = function.candidate
        test_code = self._tests.source_of(test)
        language = grammar_of(candidate.path).fence
        others = (
            each for each in self._functions.values() if _is_suspect(each, function, test_code)
        )
        prompt = bug_prompt(
            broken=Shown(candidate, bug.source),
            others=[Shown(each.candidate, each.source) for each in others],
            failure=report,
            language=language,
            shortened=self._without_comment,
            test_code=test_code,
            request=ASK_FOR_EDITS,
            budget=self._mining.choices.prompt_tokens,
            count=self._mining.count,
        )
        fields = {
            "problem_id": f"{candidate.problem_id}/{digest(bug.source)[:6]}",
            "prompt": prompt,
            "reference": {language: bug.fix},
            "group": candidate.path,
            "tags": [bug.kind],
            # This patch puts the bug into the project before the model's edits are applied.
            "setup_patch": bug.patch,
            # As in SWE-bench, these list the tests that a fix must repair and must not break. They
            # are set only if some of the project's tests always fail. Otherwise all must pass.
            "fail_to_pass": [test] if base.pass_to_pass else [],
            "pass_to_pass": [name for name in base.pass_to_pass if name != test],
        }
        return base.model_copy(update=fields) if prompt else None

    def _without_comment(self, shown: Shown) -> str:
        """Returns the source of a function in a prompt, without the comment above it."""
        return shown.source.removeprefix(self._functions[shown.function.problem_id].comment)

    def _run(
        self,
        title: str,
        step: Step,
        jobs: Jobs,
        unit: str = "functions",
        on_result: Callable[[str, Any], None] = lambda key, result: None,
    ) -> dict[str, Any]:
        """Calls `step` with each job's arguments on the workers, and returns the results by the
        jobs' keys. Results are stored under these keys, so a resumed run does not repeat a job."""
        return self._mining.workers.results(title, unit, step, jobs, on_result) if jobs else {}


def _result_of(run: Sequence[Any]) -> trials.Suite:
    """Rebuilds the result of one test run from its fields, which workers send as a JSON list."""
    return trials.Suite(*run)


def _command_key(problem: Problem) -> str:
    """Returns the key under which the check of a problem's test command is stored."""
    return f"proven {digest(problem.test_command, problem.pass_to_pass)}"


def _is_suspect(other: Function, broken: Function, test_code: str) -> bool:
    """Returns whether `other` could plausibly be suspected of the bug. It must be in the same file
    as the broken function, and must either call that function, or be called by it or by the
    test."""

    def is_called(function: Function, code: str) -> bool:
        # A name such as `Class.method#2` is reduced to `method`.
        bare_name = function.candidate.name.partition("#")[0].rpartition(".")[2]
        return f" {bare_name} " in words_of(code)

    if other is broken or other.candidate.path != broken.candidate.path:
        return False
    is_callee = is_called(other, test_code + broken.candidate.body)
    return is_callee or is_called(broken, other.candidate.body)
