"""Computes the result of a benchmark from its judged samples.

A trivial program, such as `int main(){}`, could not solve any problem.
"""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import Any

from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.results import (
    SCHEMA_VERSION,
    ErrorGroup,
    MeasureSettings,
    ProblemCounts,
    Protocol,
    Result,
    breakdowns,
    estimates,
    repaired,
)
from haloforge.benchmark.voting import winners
from haloforge.config import Settings
from haloforge.console.names import at_fault
from haloforge.console.sanitize import most_informative_line
from haloforge.errors import InfraError, InputError
from haloforge.model.policy import Policy
from haloforge.rollout.settings import Sampling, sampling_of
from haloforge.schema import Outcome, Problem, digest
from haloforge.schema.sample import scores_in
from haloforge.store.shards import Judged, is_lost
from haloforge.tasks.benchmark_problems import departures, official_suite, with_protocol
from haloforge.tasks.problems import prompts_digest
from haloforge.tasks.readiness import unready_tasks
from haloforge.tasks.sql_protocols import evaluators_of
from haloforge.verify.answers import ProgramTraits, program_of, traits_of
from haloforge.verify.error_groups import error_group
from haloforge.verify.settings import VerifySettings

# The result reports the fraction of the samples that have each of these defects.
SHARES = ("no_code", "cut_off", "timed_out", "trivial")
_MAX_SOURCES = 20
# These limits of the verifier can change a score, so the result records them.
_LIMITS = {
    *("compile_wall_s", "compile_memory_mb", "run_wall_s", "run_cpu_s", "run_memory_mb"),
    *("processes", "output_kb", "file_mb", "files"),
}


def benchmark_sampling(settings: Settings) -> Sampling:
    """Returns the benchmark's sampling settings. With one sample per problem, decoding is
    greedy."""
    settings = with_protocol(settings)  # An official protocol has its own sampling settings.
    rollout = settings.rollout
    if settings.benchmark.temperature is not None:
        rollout = rollout.model_copy(update={"temperature": settings.benchmark.temperature})
    return sampling_of(rollout, greedy=settings.benchmark.samples == 1)


def describe_protocol(settings: Settings, problems: Sequence[Problem]) -> Protocol:
    """Describes the protocol that the benchmark followed, and how it departed from the official
    one. Problems from the SQL benchmarks Spider and BIRD name their official evaluators instead."""
    if evaluators := evaluators_of(problems):
        return Protocol(name="official", harness=evaluators)
    suite = official_suite(settings)
    if suite is None or suite.protocol is None:
        return Protocol(name="own")
    official = suite.protocol
    return Protocol(
        name="official",
        harness=official.harness,
        answer=official.answer,
        before=official.before,
        stop=problems[0].stop,
        limits=official.limits,
        departures=departures(settings, official),
    )


def score(
    policy: Policy,
    problems: Sequence[Problem],
    judged: Sequence[Judged],
    settings: Settings,
    excluded: int = 0,
    suite: dict[str, Any] | None = None,
    later: Sequence[Judged] | None = None,
) -> Result:
    """Computes the result of the judged samples.

    Problems without tests count only in the compile measures. Problems with faulty tests are left
    out. `excluded`, the number of problems that were not sampled, and the description `suite` are
    recorded in the result. `later` holds the samples of repair attempts, if there were any. Raises
    InfraError if no sample could be judged, and InputError if the tests of all problems are faulty.
    """
    config = settings.benchmark
    verdicts = [row.verdict for row in judged]
    faulty_ids = _faulty_problems([*judged, *(later or ())])
    counted = [row for row in judged if row.verdict["problem_id"] not in faulty_ids]
    if faulty_ids and not counted:
        raise InputError(
            f"no problem is left to score after leaving out {at_fault(sorted(faulty_ids))}; "
            "`halo-forge samples OUTPUT --full` shows the errors in those tests"
        )
    if later is not None:
        later = [row for row in later if row.verdict["problem_id"] not in faulty_ids]
    counts = count_samples(problems, counted, settings, later)
    if not any(count.n for count in counts.values()):
        raise InfraError(
            "no sample could be judged, because the sandbox, a compiler or a worker failed; "
            "`halo-forge samples OUTPUT --full` shows the errors"
        )
    lost = sum(count.infra for count in counts.values())
    tested = {name: (count.passed, count.n) for name, count in counts.items() if count.tested}
    return Result(
        schema_version=SCHEMA_VERSION,
        model=policy.name,
        policy=policy.digest,
        base=policy.base.public_id,
        base_digest=policy.base.digest,
        problems=len(problems),
        problems_digest=prompts_digest(problems),
        samples=config.samples,
        settings=_measure_settings(settings, problems, excluded, suite),
        measures=estimates(counts, config.k, config.resamples, settings.seed),
        breakdowns=breakdowns(counts, config.k, config.resamples, settings.seed),
        repairs=repaired(counts, config.attempts, config.resamples, settings.seed),
        shares=_shares(counted, counts),
        outcomes=_count_by(verdicts, "outcome"),
        infra_errors=lost,
        complete=not lost,
        at_fault=sorted(faulty_ids),
        samples_digest=_samples_digest(judged),
        toolchains=_count_by(verdicts, "toolchain"),
        sandbox_tiers=_count_by(verdicts, "sandbox_tier"),
        limits=settings.verify.model_dump(include=_LIMITS),
        config=settings.model_dump(mode="json"),
        per_problem=counts,
        errors=_error_groups(counted),
        # The coverage also accounts for tasks that were left out because they were not ready to
        # run.
        coverage=Coverage.of(tested, len(tested), unready_tasks(config.prompts, counts)),
    )


def _faulty_problems(judged: Sequence[Judged]) -> set[str]:
    """Returns the ids of the problems for which a verdict blames the problem's own tests."""
    return {
        row.verdict["problem_id"]
        for row in judged
        if Outcome.PROBLEM_ERROR in (row.verdict["outcome"], row.verdict["raw_outcome"])
    }


def _measure_settings(
    settings: Settings, problems: Sequence[Problem], excluded: int, suite: dict[str, Any] | None
) -> MeasureSettings:
    config = settings.benchmark
    is_published = evaluators_of(problems) or any(problem.sql_benchmark for problem in problems)
    return MeasureSettings(
        prompts=config.prompts,
        suite=suite,
        protocol=describe_protocol(settings, problems) if suite or is_published else None,
        excluded=excluded,
        k=list(config.k),
        seed=settings.seed,
        resamples=config.resamples,
        **benchmark_sampling(settings).model_dump(),
    )


def _samples_digest(judged: Sequence[Judged]) -> str:
    return digest(
        *sorted(f"{row.sample['sample_id']} {row.sample['completion']}" for row in judged)
    )


def count_samples(
    problems: Sequence[Problem],
    judged: Sequence[Judged],
    settings: Settings,
    later: Sequence[Judged] | None = None,
) -> dict[str, ProblemCounts]:
    """Counts each problem's samples, by problem_id. The repairs in `later` are counted
    separately."""
    suite = official_suite(settings)
    # A suite such as HumanEval+ extends the tests of a base suite. The base tests are the first of
    # a problem's two test programs, so a sample passed them if it passed any.
    has_base_tests = bool(suite and suite.protocol and suite.protocol.base_tests)
    counts = _count_first_attempts(
        problems, judged, settings.verify, has_base_tests, with_tokens=later is not None
    )
    for row in later or ():
        count = counts[row.verdict["problem_id"]]
        count["infra"] += is_lost(row.verdict)
        count["repaired"] += row.verdict["outcome"] == Outcome.PASSED
        count["repair_tokens"] += row.sample["num_tokens"]
    counter_fields = ["n", "compiled", "ran", "passed", "raw_n", "raw_passed", "infra"]
    counter_fields += ["tokens", "repair_tokens", "trivial", "nontrivial"]
    if later is not None:
        # `repaired` counts the samples that passed in any attempt, including the first.
        for count in counts.values():
            count["repaired"] += count["passed"]
        counter_fields.append("repaired")
    # The samples of an SQL problem vote, and the winner is a query with the most common result.
    winner_passed = {
        problem_id: row.verdict["outcome"] == Outcome.PASSED
        for problem_id, row in winners(problems, judged).items()
    }
    sources = _sources(problems)
    errors: defaultdict[str, Counter[str]] = defaultdict(Counter)
    scores: defaultdict[str, defaultdict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for verdict in (row.verdict for row in judged):
        if group := error_group(verdict["outcome"], verdict["diagnostics"]):
            errors[verdict["problem_id"]][group] += 1
        for name, value in scores_in(verdict).items():
            scores[verdict["problem_id"]][name].append(value)
    return {
        problem.problem_id: ProblemCounts(
            group=problem.group or problem.problem_id,
            difficulty=problem.difficulty,
            tags=problem.tags,
            language=problem.language,
            source=sources.get(problem.problem_id),
            scores={name: fmean(each) for name, each in sorted(scores[problem.problem_id].items())},
            errors=dict(sorted(errors[problem.problem_id].items())),
            tested=settings.verify.is_tested(problem),
            runs=settings.verify.is_executed(problem),
            base_passed=counts[problem.problem_id]["base_passed"] if has_base_tests else None,
            vote_passed=winner_passed.get(problem.problem_id),
            month=problem.date[: len("YYYY-MM")] if problem.date else None,
            **{name: counts[problem.problem_id][name] for name in counter_fields},
        )
        for problem in problems
    }


def _sources(problems: Sequence[Problem]) -> dict[str, str]:
    """Returns the data set of each problem, without the row that `data prepare` names after it. It
    is empty if there is only one, or if the field says something else, such as a problem's URL."""
    sources = {each.problem_id: each.source.partition(", ")[0] for each in problems if each.source}
    return sources if 1 < len({*sources.values()}) <= _MAX_SOURCES else {}


def _error_groups(judged: Sequence[Judged]) -> dict[str, ErrorGroup]:
    messages: defaultdict[str, Counter[str]] = defaultdict(Counter)
    outcomes = {}
    for verdict in (row.verdict for row in judged):
        if group := error_group(verdict["outcome"], verdict["diagnostics"]):
            messages[group][most_informative_line(verdict["diagnostics"])] += 1
            outcomes[group] = verdict["outcome"]
    return {
        group: ErrorGroup(
            outcome=outcomes[group],
            samples=counts.total(),
            example=min(counts, key=lambda message: (-counts[message], len(message), message)),
        )
        for group, counts in sorted(messages.items(), key=lambda item: (-item[1].total(), item[0]))
    }


def _count_first_attempts(
    problems: Sequence[Problem],
    judged: Sequence[Judged],
    verify: VerifySettings,
    has_base_tests: bool,
    with_tokens: bool,
) -> defaultdict[str, Counter[str]]:
    """Returns a counter for each problem_id, whose keys are fields of `ProblemCounts`. `n` counts
    the judged samples, `infra` the lost ones, and `raw_n` those that have a raw outcome."""
    counts: defaultdict[str, Counter[str]] = defaultdict(Counter)
    positions = {problem.problem_id: position for position, problem in enumerate(problems)}
    reader = AnswerReader(problems, verify)
    for row in judged:
        verdict = row.verdict
        count = counts[verdict["problem_id"]]
        trivial = False
        if verdict["outcome"] not in (Outcome.PASSED, Outcome.INFRA_ERROR):
            position = positions[verdict["problem_id"]]
            trivial = reader.read(row.sample, verdict["outcome"], position, verdict).trivial
            count["trivial"] += trivial
        if verdict["raw_outcome"] not in (None, Outcome.INFRA_ERROR):
            count["raw_n"] += 1
            count["raw_passed"] += verdict["raw_outcome"] == Outcome.PASSED
        count["infra"] += is_lost(verdict)
        if verdict["outcome"] != Outcome.INFRA_ERROR:
            count["n"] += 1
            count["compiled"] += verdict["compiled"]
            count["nontrivial"] += verdict["compiled"] and not trivial
            count["ran"] += verdict["ran"]
            count["passed"] += verdict["outcome"] == Outcome.PASSED
            count["base_passed"] += has_base_tests and verdict["tests_passed"] > 0
            if with_tokens:
                count["tokens"] += row.sample["num_tokens"]
    return counts


def _shares(judged: Sequence[Judged], counts: Mapping[str, ProblemCounts]) -> dict[str, float]:
    """Returns, for each name in SHARES, the fraction of the judged samples that it applies to."""
    scored = [row for row in judged if row.verdict["outcome"] != Outcome.INFRA_ERROR]
    shares = Counter(trivial=sum(count.trivial or 0 for count in counts.values()))
    for row in scored:
        shares["no_code"] += row.verdict["outcome"] == Outcome.NO_CODE
        shares["cut_off"] += row.sample["finish_reason"] == "length"
        shares["timed_out"] += row.verdict["outcome"] == Outcome.TIMEOUT
    return {name: shares[name] / len(scored) for name in SHARES}


def _count_by(verdicts: Sequence[Mapping[str, str]], name: str) -> dict[str, int]:
    """Counts the verdicts by the value of the field `name`, sorted by value. Empty values are left
    out."""
    return dict(sorted(Counter(v[name] for v in verdicts if v[name]).items()))


class AnswerReader:
    """Finds the digest of a sample's program, and whether the program is trivial.

    Both are normally stored in the verdict. If an older haloforge wrote the verdict without them,
    the program is extracted from the sample in the same way as the verifier of `settings` does it.
    """

    def __init__(self, problems: Sequence[Problem], settings: VerifySettings) -> None:
        self._problems = problems
        self._verifier = settings.verifier
        self._is_custom = settings.custom_source() is not None

    def read(
        self, sample: Mapping[str, Any], outcome: str, place: int, verdict: Mapping[str, Any] = {}
    ) -> ProgramTraits:
        """Returns the traits of a sample (a row of SAMPLE_SCHEMA) for `problems[place]`."""
        if stored := verdict.get("program_hash"):
            return ProgramTraits(int(stored, 16), verdict["trivial"])
        problem = self._problems[place]
        program = (
            program_of(sample, problem, self._verifier, self._is_custom) or sample["completion"]
        )
        return traits_of(program, problem, outcome, self._verifier, self._is_custom)
