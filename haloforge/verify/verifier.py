"""The verifier, which turns a completion into a verdict.

`Verifier.verify` extracts the program from a completion, has the problem's judge test it in a
sandbox, and computes the reward. Judgements are cached, so an identical program is usually run only
once. `verify/workers/` runs many verifiers at once.

A judge prepares a `Trial`, whose `run` returns a `Judgement`: the outcome and the
diagnostics.
"""

import contextlib
import logging
import re
import secrets
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from haloforge.errors import (
    InfraError,
    InputError,
    MissingToolError,
    ProblemFaultError,
    ResourceError,
)
from haloforge.languages.rust import RUST
from haloforge.sandbox.base import BUBBLEWRAP, UNSAFE
from haloforge.schema import UNSCORED, Outcome, Problem, Verdict
from haloforge.schema.sample import VerdictCause
from haloforge.store.cache import cache_folder
from haloforge.store.judged import FAULTLESS_OUTCOMES
from haloforge.verify import rewards, toolchains
from haloforge.verify.answers import program_of, traits_of
from haloforge.verify.cache import JudgementCache, content_key, uses_chance
from haloforge.verify.compiler_fixes import fixed_by_compiler, may_have_fix
from haloforge.verify.converted_calls import adjusted_for
from haloforge.verify.custom_sources import VerifierSource
from haloforge.verify.custom_verifier import BoxedRunner, LoadedVerifier
from haloforge.verify.extraction.extract import (
    MAX_COMPLETION,
    MULTIPL_E_TAG,
    Extracted,
    is_oversized,
    whole_text_as_code,
)
from haloforge.verify.extraction.trivial import defines_nothing
from haloforge.verify.faults import Faults, as_failure
from haloforge.verify.judges import Judgement
from haloforge.verify.judges.headers import mount_header_folder, precompile
from haloforge.verify.kinds import JUDGES, needed_toolchain
from haloforge.verify.kinds.base import Judge, JudgeContext, Trial, with_prelude
from haloforge.verify.kinds.custom import CustomJudge
from haloforge.verify.patch.judge import PatchedProject
from haloforge.verify.pinning import pinned
from haloforge.verify.project.judge import Project
from haloforge.verify.sandbox import Sandbox
from haloforge.verify.scorer import Scorer
from haloforge.verify.settings import VerifySettings
from haloforge.verify.time_limits import ReferenceLimits
from haloforge.verify.toolchain_check import require_working_toolchain
from haloforge.verify.workplaces import Workplace, Workplaces

ATTEMPTS = 2
"""How often judging a sample is tried before the sample gets an error as its verdict."""
DIAGNOSTICS_BYTES = 4096
"""The maximum size of a verdict's diagnostics."""
_COPIED_FIELDS = vars(Judgement(Outcome.NO_CODE)).keys() & Verdict.model_fields.keys()
"""The fields of a judge's result that are copied into the stored verdict."""
Cycle = tuple[str, int]
"""The id of a stage of sampling, and the number of its training cycle."""


def require_toolchains(verifier: VerifySettings | str, problems: Iterable[Problem]) -> bool:
    """Checks that the toolchains for `problems` are installed, and returns whether any solution may
    be in C++.

    Raises ResourceError if a toolchain that the verifier or a problem needs is not installed.
    Raises InputError if there is no toolchain for a problem's language or judge.
    """
    settings = VerifySettings(verifier=verifier) if isinstance(verifier, str) else verifier
    verifier = settings.verifier
    places = settings.places()
    for known in toolchains.toolchains():
        if verifier == known.name:
            toolchains.require(known, places)
    settings.environment_of()  # This raises an error if `verify.environment` is invalid.
    may_be_cpp = False
    for problem in problems:
        toolchain = needed_toolchain(verifier, problem, places, settings.languages)
        if toolchain is None:
            # Unless the problem comes with files, each completion chooses its language.
            may_be_cpp |= not JUDGES[problem.judge].has_files
        else:
            may_be_cpp |= toolchain.language == "cpp"
    return may_be_cpp


class Verifier:
    """Judges samples against their problems.

    `problems` has the problems by id, for samples that do not bring their own. `custom_source` is
    the code of the settings' custom verifier, for machines that lack its file.

    The constructor raises ResourceError if no sandbox works, or if a toolchain is missing or
    broken. It raises InputError for an unsupported language.
    """

    def __init__(
        self,
        settings: VerifySettings,
        problems: Mapping[str, Problem],
        custom_source: VerifierSource | None = None,
    ) -> None:
        self.settings = settings
        custom_source = custom_source or settings.custom_source()
        self.custom = LoadedVerifier(custom_source) if custom_source else None
        self._scorer = Scorer(settings.rewards)
        self.sandbox = Sandbox.probe(settings)
        self.cache = None
        self._stage = secrets.token_hex(8)
        self._faults = Faults()
        # Without a sandbox a program could change the cache.
        if settings.cache and self.sandbox.tier != UNSAFE:
            self.cache = JudgementCache(cache_folder())
        self._precompiling = threading.Lock()
        # Precompiled C++ headers are used only in the strongest kind (tier) of sandbox.
        self._must_precompile = self.sandbox.tier == BUBBLEWRAP
        if self._must_precompile and not self.custom:
            # Mount the folder for precompiled C++ headers before any program runs, because that
            # restarts the sandbox. An error is reported later, if C++ is needed.
            with contextlib.suppress(OSError, ResourceError):
                mount_header_folder(self.sandbox)
        self._workplaces = Workplaces()
        self._limits = ReferenceLimits(settings)
        self._memory: dict[str, Any] = {}
        """Values that judges keep between completions, such as results of reference solutions."""
        # Refuse to start on a node on which the libraries of `verify.environment` do not work.
        self._workplace(None)
        self.use(problems)

    def use(self, problems: Mapping[str, Problem]) -> None:
        """Replaces the verifier's problems. Raises the same errors as the constructor."""
        if not self.custom and require_toolchains(self.settings, problems.values()):
            self._precompile()
        self._check_toolchains(problems.values())
        self.problems = problems

    def check(self, problem: Problem) -> None:
        """Raises InputError or ResourceError if this machine cannot judge solutions to
        `problem`."""
        try:
            [problem] = pinned([problem])
            self._judge_of(problem).check(problem, self._workplace(problem))
            self._check_toolchains([problem])
        except (InputError, ResourceError) as error:
            raise type(error)(f"problem {problem.problem_id}: {error}") from None

    def project(self, problem: Problem) -> Project:
        """Returns the problem's project, so that its tests can be run without the cache."""
        [problem] = pinned([problem])
        return Project(problem, self._workplace(problem))

    def patched_project(self, problem: Problem) -> PatchedProject:
        """Returns the project of a problem whose completions are edits to it, so that its tests
        can be run without the cache."""
        [problem] = pinned([problem])
        return PatchedProject(problem, self._workplace(problem))

    def workplace(self, problem: Problem) -> Workplace:
        """Returns the sandboxes in which the problem's files and libraries are visible. The problem
        must already refer to snapshots of its files."""
        return self._workplace(problem)

    def forget(self) -> None:
        """Frees the remembered results of reference solutions. Call this if none of the problems
        judged so far will be judged again."""
        self._memory = {}
        self._limits = ReferenceLimits(self.settings)
        self._faults = Faults()

    def close(self) -> None:
        """Ends the programs that are running."""
        self._workplaces.close()
        self.sandbox.close()

    def _check_toolchains(self, problems: Iterable[Problem]) -> None:
        """Checks that the toolchains of `problems` work. A toolchain that only a completion chooses
        is checked later, before that completion is judged."""
        if self.custom:
            return
        settings = self.settings
        kinds = {(JUDGES[problem.judge], problem.language) for problem in problems}
        for judge, language in kinds:
            if judge.has_files:
                continue
            toolchain = toolchains.select(settings.verifier, language, None)
            if toolchain:
                require_working_toolchain(
                    toolchain, self.sandbox, settings, self.cache, judge.appends_tests
                )

    def _judge_of(self, problem: Problem) -> Judge:
        return CustomJudge(self.custom) if self.custom else JUDGES[problem.judge]

    def _workplace(self, problem: Problem | None) -> Workplace:
        return self._workplaces.of(problem, self.sandbox, self.settings)

    def _precompile(self) -> None:
        """Precompiles the C++ headers once. This may happen as late as the first C++ program,
        because a sample can bring a problem that the verifier has not seen before."""
        with self._precompiling:
            if self._must_precompile:
                precompile(self.sandbox, self.settings)
                self._must_precompile = False

    def verify(self, sample: dict[str, Any], stage: str = "") -> dict[str, Any]:
        """Judges a row of SAMPLE_SCHEMA, and returns a row of VERDICT_SCHEMA.

        The sample may also have the key `code`, a program that needs no extraction, and the key
        `problem`, a `Problem` or its JSON. If judging itself fails, it is retried once. After that
        the outcome is `infra_error`. It is `problem_error` if the problem is at fault, which no
        sample can cause (`faults.py`). Raises InputError for an unknown problem.

        The verifiers of one `stage` judge the equal programs of a training cycle only once. A
        sample with the key `verdict_to_fix` gets that verdict back, with any `fixed_code`.
        """
        problem = self.problem_of(sample)
        verifier = self.settings.verifier
        is_custom = self.custom is not None
        program = program_of(sample, problem, verifier, is_custom)
        text = sample.get("completion")
        cycle = (stage or self._stage, sample["cycle"]) if sample.get("cycle") else None
        if failed := sample.get("verdict_to_fix"):
            fixed = program and self._fixed_code(program, problem, failed["diagnostics"], cycle)
            return {**failed, "fixed_code": fixed}
        # Samples that are scored have cycle 0. Their problem is checked even if they do not get as
        # far as its tests, so that every model is scored on the same problems.
        fault = self._fault(problem) if sample.get("cycle") == 0 else None
        if is_oversized(sample):
            reason = f"the completion is too long; the limit is {MAX_COMPLETION:,} characters"
            text = None
            toolchain = ""
            judgement = fault or Judgement(Outcome.NO_CODE, diagnostics=reason)
        else:
            toolchain, judgement = self._judge_with_retries(program, problem, fault, cycle)
        scores = None
        if self.settings.rewards and program and judgement.outcome not in _WITHOUT_SCORES:
            scores, judgement = self._with_scores(program, problem, judgement)
        verdict = self._verdict(sample, problem, toolchain, judgement) | {"scores": scores}
        # The raw outcome shows whether the whole completion works without extracting its code.
        if self.settings.raw:
            verdict["raw_outcome"] = self._raw_outcome(text, problem, program, judgement)
        solution = judgement.patch or program or sample.get("completion") or ""
        # The hash identifies duplicates. A trivial program, such as an empty `main`, does nothing.
        program_hash, trivial = traits_of(solution, problem, judgement.outcome, verifier, is_custom)
        return verdict | {"program_hash": f"{program_hash:016x}", "trivial": trivial}

    def _with_scores(
        self, program: Extracted, problem: Problem, judgement: Judgement
    ) -> tuple[dict[str, float] | None, Judgement]:
        """Returns the scores of `verify.rewards`, and the judgement with their findings. If scoring
        fails, it is retried, and then the judgement is an `infra_error`."""
        program = replace(program, code=judgement.patch or program.code)
        place = self._workplace(_with_snapshots(problem))
        sandbox = BoxedRunner(place.sandbox, place.settings, problem)
        for _ in range(ATTEMPTS):
            try:
                scores, findings = self._scorer.score(program, problem, sandbox)
            except (InfraError, OSError) as error:
                failed = Judgement(Outcome.INFRA_ERROR, diagnostics=str(error))
                continue
            # A failed program keeps its diagnostics, which a repair shows to the model.
            if findings and judgement.outcome in FAULTLESS_OUTCOMES:
                diagnostics = f"{findings}\n{judgement.diagnostics}".strip()
                judgement = replace(judgement, diagnostics=diagnostics)
            return scores, judgement
        return None, failed

    def _fixed_code(
        self, program: Extracted, problem: Problem, diagnostics: str, cycle: Cycle | None
    ) -> str | None:
        """Applies rustc's suggested fixes to a Rust program that failed with `diagnostics`. Returns
        the fixed code if it passes the tests, and None otherwise."""
        is_rust = (problem.language or program.language) == RUST.fence
        is_one_file = not (self.custom or JUDGES[problem.judge].has_files)
        was_clipped = len(diagnostics.encode()) > DIAGNOSTICS_BYTES - 4
        if not (is_rust and is_one_file and (was_clipped or may_have_fix(diagnostics))):
            return None
        starter = problem.starter_code.get(RUST.fence, "")
        try:
            code = fixed_by_compiler(program.code, starter, self._context(problem))
        except (InfraError, OSError) as error:
            _warn_of_lost_fix(problem, str(error))
            return None
        if code is None:
            return None
        _, fixed = self._judge_with_retries(replace(program, code=code), problem, cycle=cycle)
        if fixed.outcome is Outcome.INFRA_ERROR:
            _warn_of_lost_fix(problem, fixed.diagnostics)
        return code if fixed.outcome is Outcome.PASSED else None

    def _raw_outcome(
        self, text: str | None, problem: Problem, program: Extracted | None, judgement: Judgement
    ) -> str:
        """Returns the outcome of the completion's whole `text`, without extracting code from it.
        The text is judged only if it differs from the extracted `program`."""
        if text is None or (program is not None and program.code.rstrip() == text.rstrip()):
            return judgement.outcome.value
        if self._judge_of(problem).applies_edits:
            # Fences and file labels are part of an edit, so nothing was extracted.
            return judgement.outcome.value
        language = toolchains.default_language(self.settings.verifier, problem.language)
        if (
            not self.custom
            and language not in (None, "javascript")
            and text.lstrip().startswith("```")
        ):
            # Only in JavaScript can a valid program start with the backticks of a code fence.
            return Outcome.COMPILE_ERROR.value
        _, raw_judgement = self._judge_with_retries(whole_text_as_code(text, language), problem)
        return raw_judgement.outcome.value

    def _judge_with_retries(
        self,
        program: Extracted | None,
        problem: Problem,
        fault: Judgement | None = None,
        cycle: Cycle | None = None,
    ) -> tuple[str, Judgement]:
        """Returns the toolchain's name and the judgement, and retries if judging itself fails.
        Tests that are known to be broken, or that have this `fault`, are not run again."""
        fault = fault or self._faults.known(problem)
        # Edits are applied even then, so that another harness can score their patch.
        if fault and not self._judge_of(problem).applies_edits:
            return "", fault
        toolchain, judgement = _with_retries(partial(self._judge, program, problem, cycle))
        # A custom verifier has no control, so its word is taken.
        if not fault and judgement.outcome is Outcome.PROBLEM_ERROR and not self.custom:
            fault = self._fault(problem)
            judgement = as_failure(judgement)
        return toolchain, replace(fault, patch=judgement.patch) if fault else judgement

    def _fault(self, problem: Problem) -> Judgement | None:
        """Returns the error that the problem's control gives, or None if the problem is sound."""
        judge = self._judge_of(problem)

        def run(code: str) -> Judgement:
            language = toolchains.default_language(self.settings.verifier, problem.language)
            # The tag makes the tests be built as they are for samples.
            tag = MULTIPL_E_TAG if problem.extraction == MULTIPL_E_TAG else ""
            return self._run(Extracted(code, language or judge.language, tag), problem)[1]

        def control() -> tuple[str, Judgement]:
            return "", judge.control(problem, run, self._workplace(_with_snapshots(problem)))

        return self._faults.find(problem, lambda: _with_retries(control)[1])

    def give_up(self, sample: dict[str, Any], reason: str) -> dict[str, Any]:
        """Returns the verdict `infra_error` for a sample that cannot be judged."""
        judgement = Judgement(Outcome.INFRA_ERROR, diagnostics=reason)
        return self._verdict(sample, self.problem_of(sample), "", judgement)

    def problem_of(self, sample: dict[str, Any]) -> Problem:
        if own := sample.get("problem"):
            return own if isinstance(own, Problem) else Problem.model_validate_json(own)
        problem = self.problems.get(sample["problem_id"])
        if problem is None:
            raise InputError(
                f"sample {sample['sample_id']}: problem '{sample['problem_id']}' is not among the "
                "given problems; give the problems that this sample was made for"
            )
        return problem

    def _verdict(
        self, sample: dict[str, Any], problem: Problem, toolchain: str, judgement: Judgement
    ) -> dict[str, Any]:
        reward = rewards.reward(judgement.outcome, judgement.warnings, judgement.ran)
        if not judgement.compiled:
            reward = rewards.NO_PROGRAM
        fields = {name: getattr(judgement, name) for name in _COPIED_FIELDS} | {
            "sample_id": sample["sample_id"],
            "problem_id": problem.problem_id,
            "reward": reward if judgement.reward is None else judgement.reward,
            "custom_reward": judgement.reward is not None,
            "diagnostics": _clip(judgement.diagnostics),
            "failed_test": judgement.failed_test and _clip(judgement.failed_test),
            "test_result": judgement.test_result and _clip(judgement.test_result),
            "toolchain": toolchain,
            "sandbox_tier": self.sandbox.tier,
        }
        judge = self._judge_of(problem)
        # If the problem lists its test cases, their number is known even if none of them ran.
        if judge.has_stdio_tests or judge.has_call_tests:
            fields["tests_total"] = len(problem.tests)
        return Verdict(**fields).model_dump(mode="json")

    def _judge(
        self, program: Extracted | None, problem: Problem, cycle: Cycle | None
    ) -> tuple[str, Judgement]:
        """Judges a program once, and gives the outcome `no_code` if it is missing or empty."""
        if self._judge_of(problem).applies_edits:
            # Even a completion without edits is run, so that it is not blamed for a broken problem.
            return self._run(program or Extracted("", None), problem)
        if program is None:
            return "", Judgement(Outcome.NO_CODE)
        if cycle and not self.custom:
            run = partial(self._run, cycle=cycle)
            toolchain, judgement = self._limits.judge(run, program, problem)
        else:
            toolchain, judgement = self._run(program, problem)
        # Code that defines nothing is rejected only after it has compiled, so that code which does
        # not compile still gets the compiler's diagnostics.
        if judgement.compiled and not self.custom:
            selected = toolchains.select(self.settings.verifier, problem.language, program.language)
            if selected and defines_nothing(program.code, selected.language):
                return "", Judgement(Outcome.NO_CODE, diagnostics="the code defines nothing")
        return toolchain, judgement

    def _run(
        self, program: Extracted, problem: Problem, cycle: Cycle | None = None
    ) -> tuple[str, Judgement]:
        """Has the problem's judge test a program, unless the judgement is cached. Returns the
        toolchain's name and the judgement."""
        problem = adjusted_for(problem, program.code)
        # A prelude is code that every solution of the problem may rely on, such as imports.
        program = replace(program, code=with_prelude(program.code, problem, program.language))
        problem = _with_snapshots(problem)
        context = self._context(problem)
        trial = self._judge_of(problem).trial(program, problem, context)
        if self.cache is None:
            return trial.toolchain, _with_uncached_parts(trial.run(), trial)
        key = context.key(trial.patch or program.code, [bool(trial.patch), *trial.depends_on])
        key_in_cycle = content_key(key, cycle)
        judgement = self.cache.get(key) or (self.cache.get(key_in_cycle) if cycle else None)
        if judgement is None:
            judgement = trial.run()
            judgement = replace(
                judgement,
                diagnostics=_clip(judgement.diagnostics),
                failed_test=judgement.failed_test and _clip(judgement.failed_test),
                test_result=judgement.test_result and _clip(judgement.test_result),
            )
            has_run = judgement.outcome not in _COMPILER_OUTCOMES
            is_luck = has_run and uses_chance(program.code)
            if not (is_luck or _MISSING_DEPENDENCY.search(judgement.diagnostics)):
                self.cache.put(key, judgement, needs_second_run=has_run)
            if (
                cycle
                and has_run
                and (judgement.is_repeatable or judgement.outcome is Outcome.TIMEOUT)
            ):
                self.cache.put(key_in_cycle, replace(judgement, is_repeatable=True))
        return trial.toolchain, _with_uncached_parts(judgement, trial)

    def _context(self, problem: Problem) -> JudgeContext:
        return JudgeContext(
            place=self._workplace(problem),
            cache=self.cache,
            memory=self._memory,
            precompile_headers=self._precompile,
        )


_WITHOUT_SCORES = (Outcome.NO_CODE, *UNSCORED)
_COMPILER_OUTCOMES = (Outcome.COMPILE_ERROR, Outcome.COMPILED, Outcome.COMPILED_WITH_WARNINGS)
_MISSING_DEPENDENCY = re.compile(
    r"No module named|No such file or directory|Cannot find module|(?:command|:) not found"
    r"|error while loading shared libraries"
)
"""Matches diagnostics about a missing package, header or tool. Such judgements are not cached,
because the user may install what is missing."""


def _with_snapshots(problem: Problem) -> Problem:
    """Problems that were read from files already have snapshots of their files, but problems that
    were created in Python code do not."""
    has_files = problem.project or problem.database or problem.environment
    return pinned([problem])[0] if has_files else problem


def _with_retries(judge: Callable[[], tuple[str, Judgement]]) -> tuple[str, Judgement]:
    """Returns the result of `judge`, or its last error as a judgement if every attempt fails."""
    for _ in range(ATTEMPTS):
        try:
            return judge()
        except ProblemFaultError as error:
            # Tests and checkers that break on only some programs do so after the compilation.
            failed = Judgement(Outcome.PROBLEM_ERROR, compiled=True).blaming(error)
        # A ResourceError means that the compiler for the program's language is missing.
        except (InfraError, ResourceError, OSError) as error:
            is_missing = isinstance(error, ResourceError | MissingToolError)
            cause = VerdictCause.MISSING_TOOL if is_missing else None
            failed = Judgement(Outcome.INFRA_ERROR, diagnostics=str(error), cause=cause)
    return "", failed


def _with_uncached_parts(judgement: Judgement, trial: Trial) -> Judgement:
    """Adds the parts of a judgement that belong to one completion and are not cached: an extra
    line of diagnostics (`remark`), and the diff of the completion's edits."""
    if trial.remark and judgement.outcome is not Outcome.PROBLEM_ERROR:
        # The remark may take a quarter of the diagnostics, and the judge's reason gets the rest.
        remark = _clip(f"\n{trial.remark}", DIAGNOSTICS_BYTES // 4)
        reason = _clip(judgement.diagnostics, DIAGNOSTICS_BYTES - len(remark.encode()))
        judgement = replace(judgement, diagnostics=(reason + remark).lstrip())
    return replace(judgement, patch=trial.patch)


def _clip(text: str, size: int | None = None) -> str:
    """Cuts `text` to at most `size` bytes of UTF-8. The default size is `DIAGNOSTICS_BYTES`."""
    return text.encode(errors="replace")[: size or DIAGNOSTICS_BYTES].decode(errors="ignore")


def _warn_of_lost_fix(problem: Problem, reason: str) -> None:
    """Logs that a fix could not be tried. The sample's own verdict is still valid."""
    logging.getLogger(__name__).warning(
        "verify.compiler_fixes: the compiler's fix for a sample of problem %s could not be "
        "tested, so it is not trained on; the cause was: %s",
        problem.problem_id,
        reason,
    )
