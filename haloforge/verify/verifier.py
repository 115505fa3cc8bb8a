"""The verifier: turns a completion into a verdict."""

import contextlib
import json
import re
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import cache, partial
from importlib import metadata
from typing import TYPE_CHECKING, Any

from haloforge.errors import InfraError, InputError, ProblemFaultError, ResourceError
from haloforge.schema import CODE_JUDGES, PROJECT_FIELDS, Outcome, Problem, Verdict
from haloforge.store.cache import cache_folder
from haloforge.verify import rewards, toolchains
from haloforge.verify.answers import describe
from haloforge.verify.cache import JudgementCache, content_key
from haloforge.verify.extract import (
    MAX_COMPLETION,
    PLAIN_BUILD,
    Extracted,
    answer_of,
    as_it_stands,
    is_oversized,
)
from haloforge.verify.given import given_helpers
from haloforge.verify.headers import precompile, show
from haloforge.verify.judges import Judgement, judge
from haloforge.verify.own import OwnJudge
from haloforge.verify.own_sources import OwnSource
from haloforge.verify.pinning import pinned
from haloforge.verify.project.judge import Expected, Project
from haloforge.verify.sandbox import BUBBLEWRAP, UNSAFE, Sandbox
from haloforge.verify.settings import FLEET, VerifySettings
from haloforge.verify.sql.judge import judge_sql
from haloforge.verify.statements import joined
from haloforge.verify.trivial import defines_nothing
from haloforge.verify.workplaces import Workplace, Workplaces

if TYPE_CHECKING:
    import ray

ATTEMPTS = 2
DIAGNOSTICS_BYTES = 4096
JUDGED_BY = {
    *("judge", "tests", "limits", "comparison", "float_tolerance", "checker"),
    *("test_code", "entry_point", "ignore_case", "database", *PROJECT_FIELDS),
}
"""The fields of a problem that affect a judgement."""
_BY_FILES = ("project", "sql")
_ATTACHED = {*PROJECT_FIELDS, "database", "environment", "reference"}
_JUDGED = vars(Judgement(Outcome.NO_CODE)).keys() & Verdict.model_fields.keys()


def require_toolchains(verifier: VerifySettings | str, problems: Iterable[Problem]) -> bool:
    """Whether an answer may be in C++. Raises ResourceError if a toolchain that the verifier or a
    problem needs is not installed, and InputError if a problem's language or judge has none."""
    settings = VerifySettings(verifier=verifier) if isinstance(verifier, str) else verifier
    verifier, places = settings.verifier, settings.places()
    for row in toolchains.toolchains():
        if verifier == row.name:
            toolchains.require(row, places)
    settings.environment_of()
    others = (problem for problem in problems if problem.judge != "project")  # it has a runner
    needed = {toolchains.needed(verifier, each, places, settings.languages) for each in others}
    return any(row is None or row.language == "cpp" for row in needed)


class Verifier:
    """Judges samples against their problems.

    `problems` maps problem ids to problems, or is a Ray reference to such a mapping. `own` is the
    custom verifier of the settings, for machines without its file. Raises ResourceError if no
    sandbox works or a compiler is missing, and InputError for a problem in an unsupported language.
    """

    def __init__(
        self,
        settings: VerifySettings,
        problems: "Mapping[str, Problem] | ray.ObjectRef[Any]",
        own: OwnSource | None = None,
    ) -> None:
        if not isinstance(problems, Mapping):
            import ray  # not installed if another trainer uses only the rewards

            problems = ray.get(problems)
        self.problems: Mapping[str, Problem] = problems
        self.settings = settings
        own = own or settings.own()
        self.own = OwnJudge(own) if own else None
        may_be_cpp = not self.own and require_toolchains(settings, self.problems.values())
        self.sandbox = Sandbox.probe(settings)
        self.cache = None
        self._at_fault: dict[tuple[str, int], str] = {}
        """The error messages of broken tests."""
        # Without a sandbox a program could change the cache.
        if settings.cache and self.sandbox.tier != UNSAFE:
            self.cache = JudgementCache(cache_folder())
        self._precompiling = threading.Lock()
        self._precompiled = self.sandbox.tier != BUBBLEWRAP
        if not self._precompiled and not self.own:
            with contextlib.suppress(OSError, ResourceError):  # reported once C++ is needed
                show(self.sandbox)  # before anything runs, since it restarts the sandbox
        self._workplaces = Workplaces()
        self._baselines: dict[str, Expected] = {}
        """The tests that the reference of each project's problem passes, by `_key`."""
        self._workplace(None)  # a node on which the environment does not work refuses to start
        if may_be_cpp:
            self._precompile()

    def use(self, problems: Mapping[str, Problem]) -> None:
        """Judges samples of these problems from now on. Raises as the constructor does."""
        if not self.own:
            require_toolchains(self.settings, problems.values())
        self.problems = problems

    def check(self, problem: Problem) -> None:
        """Raises InputError or ResourceError if this machine cannot judge answers to `problem`."""
        try:
            [problem] = pinned([problem])
            place = self._workplace(problem)
            if problem.judge == "project" and not self.own:
                Project(problem, place)
            elif row := not self.own and toolchains.select(toolchains.AUTO, problem.language, None):
                self.sandbox.require(toolchains.configured(row, self.settings.languages).executable)
        except (InputError, ResourceError) as error:
            raise type(error)(f"problem {problem.problem_id}: {error}") from None

    def project(self, problem: Problem) -> Project:
        """A problem of judge `project`, whose tests can then be run without the cache."""
        [problem] = pinned([problem])
        return Project(problem, self._workplace(problem))

    def close(self) -> None:
        """Ends the programs that are running."""
        self._workplaces.close()
        self.sandbox.close()

    def _workplace(self, problem: Problem | None) -> Workplace:
        return self._workplaces.of(problem, self.sandbox, self.settings)

    def _precompile(self) -> None:
        """Make the precompiled headers with the first C++ answer, whose problem may be its own."""
        with self._precompiling:
            if not self._precompiled:
                precompile(self.sandbox, self.settings)
                self._precompiled = True

    def verify(self, sample: dict[str, Any]) -> dict[str, Any]:
        """The row of VERDICT_SCHEMA for a row of SAMPLE_SCHEMA.

        The sample may also have `code`, an answer that needs no extraction, and its problem as JSON
        in `problem`. Failures are retried once; the outcome is then `infra_error`, or
        `problem_error` if the problem's tests are at fault. Raises InputError for an unknown
        problem.
        """
        problem = self._problem(sample)
        how = self.settings.verifier, self.own is not None
        answer, text = answer_of(sample, problem, *how), sample.get("completion")
        if is_oversized(sample):
            why = f"the completion is too long; the limit is {MAX_COMPLETION:,} characters"
            text, toolchain, judgement = None, "", Judgement(Outcome.NO_CODE, diagnostics=why)
        else:
            toolchain, judgement = self._try(answer, problem)
        verdict = self._verdict(sample, problem, toolchain, judgement)
        if self.settings.raw:
            verdict["raw_outcome"] = self._raw(text, problem, answer, judgement)
        program = answer or sample.get("completion") or ""
        form, trivial = describe(program, problem, judgement.outcome, *how)
        return verdict | {"program_hash": f"{form:016x}", "trivial": trivial}

    def _raw(
        self, text: str | None, problem: Problem, answer: Extracted | None, judgement: Judgement
    ) -> str:
        """The outcome of a completion without extraction, which is judged again only if it is not
        the extracted answer."""
        if text is None or (answer is not None and answer.code.rstrip() == text.rstrip()):
            return judgement.outcome.value
        wanted = toolchains.default_language(self.settings.verifier, problem.language)
        if not self.own and wanted not in (None, "javascript") and text.lstrip().startswith("```"):
            return Outcome.COMPILE_ERROR.value  # in other languages no program starts with a fence
        return self._try(as_it_stands(text, wanted), problem)[1].outcome.value

    def _try(self, answer: Extracted | None, problem: Problem) -> tuple[str, Judgement]:
        """The toolchain's name and the judgement. Failures are retried, except for tests that have
        been broken twice before."""
        attached = problem.model_dump_json(include=_ATTACHED) if problem.judge in _BY_FILES else ""
        tests = (problem.problem_id, hash((problem.test_code, problem.checker, attached)))
        outcome, reason = Outcome.PROBLEM_ERROR, self._at_fault.get(tests, "")
        for attempt in range(0 if reason else ATTEMPTS):
            try:
                return self._judge(answer, problem)
            except ProblemFaultError as error:
                outcome, reason = Outcome.PROBLEM_ERROR, str(error)
                if attempt:
                    self._at_fault[tests] = reason
            # ResourceError: the answer is in a language whose compiler is missing.
            except (InfraError, ResourceError, OSError) as error:
                outcome, reason = Outcome.INFRA_ERROR, str(error)
        return "", Judgement(outcome, diagnostics=reason)

    def give_up(self, sample: dict[str, Any], reason: str) -> dict[str, Any]:
        """The verdict `infra_error` for a sample that cannot be judged."""
        judgement = Judgement(Outcome.INFRA_ERROR, diagnostics=reason)
        return self._verdict(sample, self._problem(sample), "", judgement)

    def _problem(self, sample: dict[str, Any]) -> Problem:
        if sample.get("problem"):
            return Problem.model_validate_json(sample["problem"])
        problem = self.problems.get(sample["problem_id"])
        if problem is None:
            raise InputError(
                f"sample {sample['sample_id']}: problem '{sample['problem_id']}' is not in the set"
            )
        return problem

    def _verdict(
        self, sample: dict[str, Any], problem: Problem, toolchain: str, judgement: Judgement
    ) -> dict[str, Any]:
        reward = rewards.reward(judgement.outcome, judgement.warnings, judgement.ran)
        reward = reward if judgement.compiled else rewards.NO_PROGRAM
        fields = {name: getattr(judgement, name) for name in _JUDGED} | {
            "sample_id": sample["sample_id"],
            "problem_id": problem.problem_id,
            "reward": reward if judgement.reward is None else judgement.reward,
            "custom_reward": judgement.reward is not None,
            "diagnostics": _clip(judgement.diagnostics),
            "toolchain": toolchain,
            "sandbox_tier": self.sandbox.tier,
        }
        if problem.judge == "stdio" and not self.own:
            fields["tests_total"] = len(problem.tests)
        return Verdict(**fields).model_dump(mode="json")

    def _judge(self, answer: Extracted | None, problem: Problem) -> tuple[str, Judgement]:
        if answer is None:
            return "", Judgement(Outcome.NO_CODE)
        toolchain, judgement = self._run(answer, problem)
        # This comes second, so that the compiler still says what is wrong with such a block.
        if judgement.compiled and not self.own:
            row = toolchains.select(self.settings.verifier, problem.language, answer.language)
            if row and defines_nothing(answer.code, row.language):
                return "", Judgement(Outcome.NO_CODE, diagnostics="the code defines nothing")
        return toolchain, judgement

    def _run(self, answer: Extracted, problem: Problem) -> tuple[str, Judgement]:
        answer = replace(answer, code=_with_prelude(answer.code, problem, answer.language))
        if problem.project or problem.database or problem.environment:
            [problem] = pinned([problem])  # only problems that were made in Python lack snapshots
        place = self._workplace(problem)
        sandbox = place.sandbox
        if self.own:
            run = partial(self.own.judge, answer.code, problem, sandbox, self.settings)
            whole = problem.model_dump(mode="json")  # a custom verifier may use any field
            return self.own.name, self._cached(answer.code, [self.own.name], whole, run, place)
        if problem.judge == "project":
            return self._run_project(answer.code, problem, place)
        toolchain = toolchains.select(self.settings.verifier, problem.language, answer.language)
        if toolchain is None:
            return "", Judgement(Outcome.NO_CODE, diagnostics="code in no known language")
        if toolchain.name == "gcc" and toolchain.language == "cpp":
            self._precompile()
        toolchain = toolchains.configured(toolchain, self.settings.languages)
        if place.environment:
            toolchain = place.environment.toolchain(toolchain)
        name = toolchains.version(toolchain, sandbox.places)
        judged_by = [name, *toolchain.compile, *toolchain.run]
        if answer.tag == PLAIN_BUILD:
            judged_by.append(answer.tag)
        if problem.judge in CODE_JUDGES:
            judged_by += [_pytest_version(), given_helpers(problem)]
        run = partial(judge, answer, toolchain, problem, sandbox, self.settings)
        if problem.judge == "sql":
            run = partial(judge_sql, answer.code, problem, sandbox, self.settings)
        fields = problem.model_dump(include=JUDGED_BY)
        return name, self._cached(answer.code, judged_by, fields, run, place)

    def _run_project(self, code: str, problem: Problem, place: Workplace) -> tuple[str, Judgement]:
        project = Project(problem, place)
        reference = problem.reference.get(problem.language or "")
        fields = problem.model_dump(include={*JUDGED_BY, "prelude"})

        def baseline(solution: str) -> Expected:
            """The actors of a machine share it through the cache, as the text of a judgement."""
            key = self._key(solution, [project.version, "baseline"], fields, place)
            if key not in self._baselines:
                known = self.cache.get(key) if self.cache else None
                if known is None:
                    tests = project.baseline(_with_prelude(solution, problem, problem.language))
                    known = Judgement(Outcome.PASSED, diagnostics=json.dumps(tests))
                    if self.cache:
                        self.cache.put(key, known)
                self._baselines[key] = json.loads(known.diagnostics)
            return self._baselines[key]

        def run() -> Judgement:
            if problem.function:
                # Its tests were chosen to pass, so only a failure needs a baseline.
                judgement = project.judge(code)
                if judgement.compiled and judgement.outcome is not Outcome.PASSED and reference:
                    baseline(reference)
                return judgement
            return project.judge(code, baseline(reference) if reference else None)

        judged_by = [project.version, reference or ""]
        return project.version, self._cached(code, judged_by, fields, run, place)

    def _key(self, code: str, judged_by: list[str], problem: dict[str, Any], at: Workplace) -> str:
        return content_key(
            code.encode(errors="replace").decode(),
            [*judged_by, at.environment.folder.name if at.environment else ""],
            problem,
            self.settings.model_dump(exclude={*FLEET, "cache", "raw", "verifier", "environment"}),
            self.sandbox.tier,
        )

    def _cached(
        self,
        code: str,
        judged_by: list[str],
        problem: dict[str, Any],
        run: Callable[[], Judgement],
        place: Workplace,
    ) -> Judgement:
        """The cached judgement of the same answer by the same judge, else that of `run`."""
        if self.cache is None:
            return run()
        key = self._key(code, judged_by, problem, place)
        judgement = self.cache.get(key)
        if judgement is None:
            judgement = run()
            judgement = replace(judgement, diagnostics=_clip(judgement.diagnostics))
            if not _MISSING.search(judgement.diagnostics):
                self.cache.put(key, judgement)
        return judgement


_MISSING = re.compile(r"No module named|No such file or directory|Cannot find module")
"""A package or header that may be installed by the next time."""


def _with_prelude(code: str, problem: Problem, language: str | None) -> str:
    return joined([problem.prelude, code], language or "") if problem.prelude else code


@cache
def _pytest_version() -> str:
    try:
        return metadata.version("pytest")
    except metadata.PackageNotFoundError:  # reported if a test needs it
        return ""


def _clip(text: str) -> str:
    """The first 4 KiB of `text` in UTF-8."""
    return text.encode(errors="replace")[:DIAGNOSTICS_BYTES].decode(errors="ignore")
