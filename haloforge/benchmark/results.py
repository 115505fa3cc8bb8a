"""Defines `results.json`, a benchmark's result with everything needed to reproduce and compare it.

docs/benchmark.md explains the measures. The JSON Schema is `results.schema.json` beside this file.
It contains the docstrings of the classes here, which is why they describe their fields.

The interval of an `Estimate` comes from `resamples` bootstrap draws of whole groups of
related problems. A trivial program compiles but does nothing, like `int main() {}`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import product
from pathlib import Path
from typing import Any, Literal, TypeVar

import numpy as np
from pydantic import NonNegativeInt, ValidationError, model_validator

from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.passk import Estimate, estimate, pass_at_k
from haloforge.console.names import at_fault, seen_in_training
from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.model.probe import PolicyCheck
from haloforge.schema import Row
from haloforge.store.episodes import EpisodeCounts
from haloforge.store.machine import Environment

RESULTS = "results.json"
SCHEMA_VERSION = 1
Breakdown = Literal["difficulty", "tag", "language", "source", "since"]


class ProblemCounts(Row):
    """Counts of the samples of one problem.

    - `tested` is true if the problem has tests, and `runs` if verdicts say whether programs ran.
    - `n` is the number of judged samples. `infra` samples were lost to infrastructure errors.
    - `raw_n` samples were also judged as raw text, without extracting their code.
    - `base_passed` samples passed the tests of the original suite that this suite extends.
    - `month` is the month in which the problem was published.
    - If there were repairs, `repaired` samples were correct in any attempt. `tokens` were then
      generated for the first attempts, and `repair_tokens` for the later attempts.
    - `nontrivial` samples compile and are not trivial. It is None in older results, like `trivial`.
    - `vote_passed` says whether the SQL query with the most common result passed.
    - `scores` has the mean of each reward in `verify.rewards`, over the samples that have code.
    - `errors` counts the failed samples of each error group.
    """

    group: str
    difficulty: str | None = None
    tags: list[str] = []
    language: str | None = None
    source: str | None = None
    tested: bool
    runs: bool
    n: NonNegativeInt
    compiled: NonNegativeInt
    ran: NonNegativeInt
    passed: NonNegativeInt
    raw_n: NonNegativeInt = 0
    raw_passed: NonNegativeInt = 0
    infra: NonNegativeInt = 0
    base_passed: NonNegativeInt | None = None
    month: str | None = None
    repaired: NonNegativeInt | None = None
    tokens: NonNegativeInt = 0
    repair_tokens: NonNegativeInt = 0
    trivial: NonNegativeInt | None = None
    nontrivial: NonNegativeInt | None = None
    vote_passed: bool | None = None
    scores: dict[str, float] = {}
    errors: dict[str, NonNegativeInt] = {}

    @model_validator(mode="after")
    def _within(self) -> "ProblemCounts":
        if max(self.compiled, self.ran, self.passed) > self.n or self.raw_passed > self.raw_n:
            raise ValueError(
                "more samples are counted as compiled, run or passed than were judged; the file is "
                "damaged, so run the benchmark again"
            )
        return self


class ErrorGroup(Row):
    """The number of samples that failed in the same way, and their most common message."""

    outcome: str
    samples: NonNegativeInt
    example: str


class Protocol(Row):
    """How a suite was measured.

    - `name` is `own` for haloforge's protocol, or `official` for the protocol of the suite's
      harness. The other fields describe an official protocol.
    - `harness` names the harness and the version of its prompts.
    - `answer` says which part of a completion is judged, and `before` what is put before that part.
    - `stop` holds the stop strings, and `limits` describes the harness's limits.
    - `departures` lists the ways in which this measurement departed from the protocol.
    """

    name: Literal["official", "own"]
    harness: str | None = None
    answer: str | None = None
    before: str | None = None
    stop: list[str] = []
    limits: str | None = None
    departures: list[str] = []


class MeasureSettings(Row):
    """The settings of a benchmark: its problems, its sampling and its bootstrap.

    - `prompts` is the source of the problems, and `excluded` is the number that were left out.
    - `suite` holds a suite's version, licence and `prompt_style`.
    - `protocol` is None if haloforge's protocol was used.
    - `by_server` names the sampling values that were not sent to a server, which therefore used its
      defaults.
    """

    prompts: str
    excluded: int = 0
    suite: dict[str, Any] | None = None
    protocol: Protocol | None = None
    temperature: float
    top_p: float
    top_k: int = 0
    max_tokens: int
    # Whether sampling stopped after the code block with the answer.
    stop_at_fence: bool
    logprobs: bool
    thinking_tokens: int | None = None
    k: list[int]
    seed: int
    resamples: int
    by_server: list[str] = []
    # The settings of episodes, in which the model uses tools over several turns, if there were any.
    episodes: dict[str, Any] | None = None

    @property
    def temperature_text(self) -> str:
        """The temperature as it is shown to the user."""
        return (
            "chosen by the server" if "temperature" in self.by_server else f"{self.temperature:g}"
        )


class Throughput(Row):
    """The number of generated tokens, and the wall-clock seconds spent generating and judging them.
    The time is summed over all resumptions, and excludes starting the engines."""

    generated_tokens: int
    seconds: float
    tokens_per_second: float | None


class Repaired(Row):
    """Compares repairing failed completions with sampling new ones, at the same cost in tokens.

    - `repaired` is pass@1 if each failed completion is repaired, for up to `attempts` in total.
    - `resampled` is the pass rate if independent samples are generated until one is correct, with
      the same total number of generated tokens over all problems.
    - `samples` is the most independent samples per problem that these tokens allow. Its fractional
      part is the probability of one more sample.
    - `difference` is `repaired` minus `resampled`, paired by problem.

    The last three are None if the problems have too few samples to estimate them.
    """

    attempts: int
    repaired: Estimate
    samples: float | None
    resampled: Estimate | None
    difference: Estimate | None


class Result(Row):
    """The result of one model on one set of problems.

    - `measures` holds estimates over the problems. compile_rate, trivial_rate and run_rate are the
      fractions of samples that compile, that are trivial, and that run without a crash. There is
      also compile@k. Problems with tests have pass@k and raw_pass@k, and base_pass@k if the suite
      extends another. Problems without tests have nontrivial_rate, the fraction of samples that
      compile and are not trivial. Each reward in `verify.rewards` has NAME_score.
    - `breakdowns` holds the same measures by difficulty, tag, language, source and month.
    - `errors` holds the error groups, the largest first. It is None in older results.
    - `shares` holds the fractions of judged samples that have no code, were cut off, timed out, or
      are trivial.
    - `infra_errors` counts the samples that could not be judged. If there are any, the result is
      incomplete.
    - `at_fault` holds the ids of the problems with faulty tests, which are left out.
    - `trained_on` holds the ids of the problems that are left out because the model, or one
      that it is compared with, was trained on them.
    - `policy_check` says how well the engines reproduced the trained policy.
    - `coverage` holds pass@1 over all tasks, if some tasks could not be judged.

    Everything except `repairs` is measured on first attempts.
    """

    schema_version: Literal[1]
    # `model` and `base` name the evaluated model and its base. `policy` is the digest of its
    # weights.
    model: str
    policy: str
    base: str
    base_digest: str
    problems: int
    problems_digest: str
    samples: int
    settings: MeasureSettings
    measures: dict[str, Estimate]
    breakdowns: dict[Breakdown, dict[str, dict[str, Estimate]]] = {}
    repairs: Repaired | None = None
    shares: dict[str, float]
    # The number of samples with each outcome, such as `passed` or `compile_error`.
    outcomes: dict[str, int]
    infra_errors: int
    complete: bool
    at_fault: list[str] = []
    samples_digest: str
    # These count the samples that each compiler, and each level of sandbox isolation, judged.
    toolchains: dict[str, int] = {}
    sandbox_tiers: dict[str, int] = {}
    limits: dict[str, float | None] = {}
    throughput: Throughput | None = None
    environment: Environment | None = None
    config: dict[str, Any] = {}
    per_problem: dict[str, ProblemCounts]
    policy_check: PolicyCheck | None = None
    episodes: EpisodeCounts | None = None
    coverage: Coverage | None = None
    trained_on: list[str] = []
    errors: dict[str, ErrorGroup] | None = None

    @model_validator(mode="after")
    def _agrees(self) -> "Result":
        if self.complete != (self.infra_errors == 0):
            raise ValueError(
                "the fields 'complete' and 'infra_errors' contradict each other, so the file is "
                "damaged; run the benchmark again"
            )
        return self

    @property
    def values(self) -> dict[str, dict[str, float]]:
        """Each problem's value of each measure, as `values[measure][problem_id]`."""
        return problem_values(self.per_problem, self.settings.k)

    @property
    def groups(self) -> dict[str, str]:
        """The group of each problem. Variants of the same problem share a group."""
        return {name: counts.group for name, counts in self.per_problem.items()}


def problem_values(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int]
) -> dict[str, dict[str, float]]:
    """Returns each problem's value of each measure, as `values[measure][problem_id]`. Problems with
    too few samples for a measure are left out, and so are measures without any problem."""
    # For each kind of measure, this holds each problem's numbers of samples and of successes.
    counts = {
        "compile": {name: (c.n, c.compiled) for name, c in problems.items()},
        "pass": {name: (c.n, c.passed) for name, c in problems.items() if c.tested},
        "base_pass": {
            name: (c.n, c.base_passed) for name, c in problems.items() if c.base_passed is not None
        },
        "raw_pass": {name: (c.raw_n, c.raw_passed) for name, c in problems.items() if c.tested},
    }
    values = {
        "compile_rate": {name: c.compiled / c.n for name, c in problems.items() if c.n},
        "trivial_rate": {
            name: c.trivial / c.n for name, c in problems.items() if c.n and c.trivial is not None
        },
        "nontrivial_rate": {
            name: c.nontrivial / c.n
            for name, c in problems.items()
            if c.n and not c.tested and c.nontrivial is not None
        },
        "run_rate": {name: c.ran / c.n for name, c in problems.items() if c.n and c.runs},
    }
    # Add `compile@k`, `pass@k` and so on for each k. The outer loop only fixes their order.
    for measures in (("compile", "pass"), ("base_pass", "raw_pass")):
        for k, measure in product(ks, measures):
            values[f"{measure}@{k}"] = {
                name: pass_at_k(num_samples, num_successes, k)
                for name, (num_samples, num_successes) in counts[measure].items()
                if num_samples >= k
            }
    max_samples = max((c.n for c in problems.values()), default=0)
    # maj@n is the pass rate of majority voting among n samples, which only SQL problems have.
    if max_samples > 1:
        values[f"maj@{max_samples}"] = {
            name: float(c.vote_passed)
            for name, c in problems.items()
            if c.n == max_samples and c.vote_passed is not None
        }
    for reward in sorted({reward for c in problems.values() for reward in c.scores}):
        values[f"{reward}_score"] = {
            name: c.scores[reward] for name, c in problems.items() if c.n and reward in c.scores
        }
    return {measure: by_problem for measure, by_problem in values.items() if by_problem}


def read_result(path: Path) -> Result:
    """Reads the result in `path`, which is a benchmark's folder or its `results.json`.

    Raises InputError, naming the file and the field, if the file does not match the schema or has
    another schema version.
    """
    file = path / RESULTS if path.is_dir() else path
    try:
        return Result.model_validate_json(file.read_bytes())
    except OSError as error:
        raise InputError(f"{file}: cannot be read ({error.strerror})") from None
    except ValidationError as error:
        fault = error.errors()[0]
        if "schema_version" in fault["loc"]:
            version = "missing" if fault["type"] == "missing" else repr(fault["input"])
            raise InputError(
                f"{file}: field 'schema_version' is {version}, but this haloforge reads only "
                f"version {SCHEMA_VERSION}; run the benchmark again to rewrite the file"
            ) from None
        raise InputError(f"{file}: {first_fault(error)}") from None


# For each breakdown table, the function that returns the table's rows that a problem belongs to.
_BREAKDOWNS: dict[Breakdown, Callable[[ProblemCounts], Sequence[str]]] = {
    "difficulty": lambda counts: [counts.difficulty] if counts.difficulty else [],
    "tag": lambda counts: counts.tags,
    "language": lambda counts: [counts.language] if counts.language else [],
    "source": lambda counts: [counts.source] if counts.source else [],
    "since": lambda counts: [counts.month] if counts.month else [],
}
_NO_SAMPLES = dict.fromkeys(("n", "compiled", "ran", "passed", "raw_n", "raw_passed", "infra"), 0)
_Name = TypeVar("_Name")


def estimates(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int], resamples: int, seed: int
) -> dict[str, Estimate]:
    """Estimates each measure over the problems that have a value for it."""
    return {
        name: estimate(
            list(values.values()), [problems[problem].group for problem in values], resamples, seed
        )
        for name, values in problem_values(problems, ks).items()
    }


def breakdowns(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int], resamples: int, seed: int
) -> dict[Breakdown, dict[str, dict[str, Estimate]]]:
    """Returns the measures by difficulty, tag, language, source, and month of publication."""
    return {
        name: {value: estimates(matching, ks, resamples, seed) for value, matching in rows.items()}
        for name in _BREAKDOWNS
        if (rows := problems_by(name, problems))
    }


def problems_by(
    breakdown: Breakdown, problems: Mapping[str, ProblemCounts]
) -> dict[str, dict[str, ProblemCounts]]:
    """Returns the problems of each row of a breakdown.

    A month's row covers the problems of that month and later. A problem that lacks the field is in
    no row, and a problem with several tags is in several.
    """
    values_of = _BREAKDOWNS[breakdown]
    return {
        value: {
            problem: counts
            for problem, counts in problems.items()
            if value in values_of(counts) or (breakdown == "since" and _is_after(counts, value))
        }
        for value in sorted({value for counts in problems.values() for value in values_of(counts)})
    }


def _is_after(counts: ProblemCounts, month: str) -> bool:
    """Returns whether a problem was published after `month`, which has the form `2024-05`."""
    return counts.month is not None and counts.month > month


def repaired(
    problems: Mapping[str, ProblemCounts], attempts: int, resamples: int, seed: int
) -> Repaired | None:
    """Returns the effect of repairs, or None if there were none or if no problem has tests."""
    counts = [c for c in problems.values() if c.n and c.tested and c.repaired is not None]
    if not counts:
        return None
    groups = [count.group for count in counts]
    rates = [(count.repaired or 0) / count.n for count in counts]
    samples, resampled_rates = resampled_at_equal_tokens(counts)
    resampled = None
    difference = None
    if resampled_rates:
        gains = np.subtract(rates, resampled_rates).tolist()
        resampled = estimate(resampled_rates, groups, resamples, seed)
        difference = estimate(gains, groups, resamples, seed, bounds=(-1.0, 1.0))
    return Repaired(
        attempts=attempts,
        repaired=estimate(rates, groups, resamples, seed),
        samples=samples if resampled_rates else None,
        resampled=resampled,
        difference=difference,
    )


def resampled_at_equal_tokens(problems: Sequence[ProblemCounts]) -> tuple[float, list[float]]:
    """Estimates what independent sampling would achieve with the tokens that all attempts used.

    The idea is to spend those tokens in rounds. Round k generates one more sample for each problem
    that is still unsolved, after which a problem is solved with probability pass@k. The budget may
    pay for only a share of the last round, which then counts in proportion.

    Returns the number of rounds that the tokens allow, such as 2.4, and each problem's probability
    of being solved. The list is empty if the estimate would need more samples than were generated.
    """
    # The budget is the tokens that one sample with its repairs used on average, over all problems.
    budget = sum((problem.tokens + problem.repair_tokens) / problem.n for problem in problems)
    chances = [0.0] * len(problems)
    for k in range(1, min(problem.n for problem in problems) + 1):
        pairs = list(zip(problems, chances, strict=True))
        # Sample number k is generated only for the problems that are not solved yet.
        tokens = sum(problem.tokens / problem.n * (1 - chance) for problem, chance in pairs)
        # This is the share of these samples that the remaining budget pays for.
        share = min(1.0, budget / tokens) if tokens else 0.0
        chances = [
            (1 - share) * chance + share * pass_at_k(problem.n, problem.passed, k)
            for problem, chance in pairs
        ]
        budget -= share * tokens
        if budget < 1e-6 or not tokens:
            return k - 1 + share, chances
    return 0.0, []


def faults_of(results: Iterable[Result]) -> list[str]:
    """Returns the ids of the problems that have faulty tests in any of the results."""
    return sorted({problem for result in results for problem in result.at_fault})


def trained_on_in(results: Iterable[Result]) -> list[str]:
    """Returns the ids of the problems that the model of any of the results was trained on."""
    return sorted({problem for result in results for problem in result.trained_on})


def on_common_problems(results: Mapping[_Name, Result]) -> dict[_Name, Result]:
    """Returns the results without the problems that any of them leaves out, because their tests are
    faulty or its model was trained on them.

    This makes them cover the same problems. `shares`, `outcomes` and `errors` are not recomputed.
    Raises InputError if a result has no problem left.
    """
    faults = faults_of(results.values())
    trained = trained_on_in(results.values())
    return {name: leaving_out(result, faults, trained) for name, result in results.items()}


def leaving_out(result: Result, faults: Sequence[str], trained: Sequence[str]) -> Result:
    """Returns `result` with its measures recomputed as if the problems in `faults` and `trained`
    had no samples."""
    new_faults = (result.per_problem.keys() & faults) - {*result.at_fault}
    new_trained = (result.per_problem.keys() & trained) - {*result.trained_on}
    removed = new_faults | new_trained
    if not removed:
        return result
    counts = {
        name: problem.model_copy(update=_NO_SAMPLES) if name in removed else problem
        for name, problem in result.per_problem.items()
    }
    if not any(problem.n for problem in counts.values()):
        left_out = at_fault(faults) if faults else seen_in_training(trained)
        raise InputError(
            f"no problem is left to compare after leaving out {left_out}; "
            f"{'fix those tests, or ' if faults else ''}use other problems"
        )
    settings = result.settings
    attempts = result.repairs.attempts if result.repairs else 1
    lost = result.infra_errors - sum(result.per_problem[name].infra for name in removed)
    changed = {
        "measures": estimates(counts, settings.k, settings.resamples, settings.seed),
        "breakdowns": breakdowns(counts, settings.k, settings.resamples, settings.seed),
        "repairs": repaired(counts, attempts, settings.resamples, settings.seed),
        "infra_errors": lost,
        "complete": not lost,
        "at_fault": sorted([*result.at_fault, *new_faults]),
        "trained_on": sorted([*result.trained_on, *new_trained]),
        "per_problem": counts,
    }
    return result.model_copy(update=changed)
