"""`results.json`: the result of a benchmark, with all that is needed to reproduce and compare it.

Its JSON Schema is `results.schema.json` beside this file; docs/benchmark.md explains the metrics.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import product
from pathlib import Path
from typing import Any, Literal, TypeVar

import numpy as np
from pydantic import NonNegativeInt, ValidationError, model_validator

from haloforge.benchmark.coverage import Coverage
from haloforge.benchmark.passk import Estimate, estimate, pass_at_k
from haloforge.console.names import at_fault
from haloforge.errors import InputError
from haloforge.files.jsonl import first_fault
from haloforge.model.probe import PolicyCheck
from haloforge.schema import Row
from haloforge.store.episodes import EpisodeCounts
from haloforge.store.machine import Environment

RESULTS = "results.json"
SCHEMA_VERSION = 1
Breakdown = Literal["difficulty", "tag", "language", "since"]


class ProblemCounts(Row):
    """Counts of the samples of one problem.

    `n` were judged, `raw_n` also as raw text, and `infra` lost to infrastructure errors. `tested`:
    the problem has tests; `runs`: verdicts say whether programs ran. `base_passed` passed the tests
    of the set that this one extends. `month` is that of publication. With later attempts `repaired`
    counts the samples that were right in any, `tokens` those generated for the samples, and
    `repair_tokens` those for the attempts after them. `nontrivial` counts the samples that compile
    and are not trivial. It is None, like `trivial`, in older results. `vote_passed` says whether
    the query with the most common result passed.
    """

    group: str
    difficulty: str | None = None
    tags: list[str] = []
    language: str | None = None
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

    @model_validator(mode="after")
    def _within(self) -> "ProblemCounts":
        if max(self.compiled, self.ran, self.passed) > self.n or self.raw_passed > self.raw_n:
            raise ValueError("more samples are counted than were judged")
        return self


class Protocol(Row):
    """How a suite was measured: by our `own` protocol or the `official` one, of which follow the
    `harness` and the version of its prompts; which part of the text is the `answer`, and what comes
    `before` it; `stop` strings; `limits`; and `departures` from it."""

    name: Literal["official", "own"]
    harness: str | None = None
    answer: str | None = None
    before: str | None = None
    stop: list[str] = []
    limits: str | None = None
    departures: list[str] = []


class MeasureSettings(Row):
    """The source of the problems, a `suite`'s version, licence and `prompt_style`, its `protocol`
    (None is our own), the number of `excluded` problems, the sampling, and the bootstrap.
    `by_server` names the sampling values that were not sent, so that a server used its own."""

    prompts: str
    excluded: int = 0
    suite: dict[str, Any] | None = None
    protocol: Protocol | None = None
    temperature: float
    top_p: float
    top_k: int = 0
    max_tokens: int
    stop_at_fence: bool
    logprobs: bool
    thinking_tokens: int | None = None
    k: list[int]
    seed: int
    resamples: int
    by_server: list[str] = []
    episodes: dict[str, Any] | None = None

    @property
    def temperature_text(self) -> str:
        return (
            "chosen by the server" if "temperature" in self.by_server else f"{self.temperature:g}"
        )


class Throughput(Row):
    """Generated tokens, and the wall seconds of generating and judging them over all attempts,
    without the start of engines."""

    generated_tokens: int
    seconds: float
    tokens_per_second: float | None


class Repaired(Row):
    """pass@1 where each failed answer is repaired, up to `attempts` in all, beside `resampled`:
    independent samples until one is right, as many as take the same number of generated tokens over
    all problems. Those are `samples` at most; a fraction is the chance of one more. `difference` is
    paired by problem. All but the first are None where the problems have too few samples for it.
    """

    attempts: int
    repaired: Estimate
    samples: float | None
    resampled: Estimate | None
    difference: Estimate | None


class Result(Row):
    """One model on one set of problems.

    `measures` has estimates over problems: compile_rate, trivial_rate and run_rate (the fraction of
    samples that compile, that are trivial, and that run without a crash), compile@k, and with tests
    pass@k, raw_pass@k and, if a suite extends another, base_pass@k. Without tests it has
    nontrivial_rate, the fraction that compile and are not trivial. `breakdowns` has them by
    difficulty, tag, language and month.
    `shares` are the fractions of judged samples without code, cut off, timed out, or
    trivial. `infra_errors` counts samples that could not be judged, which makes the result
    incomplete. `at_fault` has the ids of problems with faulty tests, which are left out. All but
    `repairs` is measured on first answers. `policy_check` says how well the engines reproduced the
    trained policy. `coverage` has pass@1 over all tasks, if some could not be judged.
    """

    schema_version: Literal[1]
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
    outcomes: dict[str, int]
    infra_errors: int
    complete: bool
    at_fault: list[str] = []
    samples_digest: str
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

    @model_validator(mode="after")
    def _agrees(self) -> "Result":
        if self.complete != (self.infra_errors == 0):
            raise ValueError("'complete' does not agree with 'infra_errors'")
        return self

    @property
    def values(self) -> dict[str, dict[str, float]]:
        """The value of each problem, by measure."""
        return problem_values(self.per_problem, self.settings.k)

    @property
    def groups(self) -> dict[str, str]:
        """The group of each problem; variants of a problem share one."""
        return {name: counts.group for name, counts in self.per_problem.items()}


def problem_values(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int]
) -> dict[str, dict[str, float]]:
    """By measure, the value of each problem with enough samples; empty measures are left out."""
    counts = {  # of samples, and of right ones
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
    for measures in (("compile", "pass"), ("base_pass", "raw_pass")):
        for k, measure in product(ks, measures):
            samples = counts[measure].items()
            values[f"{measure}@{k}"] = {p: pass_at_k(n, c, k) for p, (n, c) in samples if n >= k}
    if (most := max((c.n for c in problems.values()), default=0)) > 1:
        values[f"maj@{most}"] = {
            name: float(c.vote_passed)
            for name, c in problems.items()
            if c.n == most and c.vote_passed is not None
        }
    return {measure: by_problem for measure, by_problem in values.items() if by_problem}


def read_result(path: Path) -> Result:
    """The result in `path`, a benchmark's folder or its `results.json`.

    Raises InputError, with file and field, for what does not match the schema or its version.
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
                f"{file}: field 'schema_version': {version}, but this haloforge reads version "
                f"{SCHEMA_VERSION}; the benchmark run again writes that"
            ) from None
        raise InputError(f"{file}: {first_fault(error)}") from None


_BREAKDOWNS: dict[Breakdown, Callable[[ProblemCounts], Sequence[str]]] = {
    "difficulty": lambda counts: [counts.difficulty] if counts.difficulty else [],
    "tag": lambda counts: counts.tags,
    "language": lambda counts: [counts.language] if counts.language else [],
    "since": lambda counts: [counts.month] if counts.month else [],
}
_NO_SAMPLES = dict.fromkeys(("n", "compiled", "ran", "passed", "raw_n", "raw_passed", "infra"), 0)
_Name = TypeVar("_Name")


def estimates(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int], resamples: int, seed: int
) -> dict[str, Estimate]:
    """Each measure, over the problems that have a value for it."""
    return {
        name: estimate(
            list(values.values()), [problems[problem].group for problem in values], resamples, seed
        )
        for name, values in problem_values(problems, ks).items()
    }


def breakdowns(
    problems: Mapping[str, ProblemCounts], ks: Sequence[int], resamples: int, seed: int
) -> dict[Breakdown, dict[str, dict[str, Estimate]]]:
    """The measures by difficulty, tag, language, and month of publication (that month and later).

    A problem without a value is left out; one with several tags counts for each.
    """
    tables: dict[Breakdown, dict[str, dict[str, Estimate]]] = {}
    for name, of in _BREAKDOWNS.items():
        rows = {}
        for value in sorted({value for counts in problems.values() for value in of(counts)}):
            matching = {
                problem: counts
                for problem, counts in problems.items()
                if value in of(counts) or (name == "since" and (counts.month or "") > value)
            }
            rows[value] = estimates(matching, ks, resamples, seed)
        if rows:
            tables[name] = rows
    return tables


def repaired(
    problems: Mapping[str, ProblemCounts], attempts: int, resamples: int, seed: int
) -> Repaired | None:
    """What later attempts bring; None without any, and where no problem has tests."""
    counts = [c for c in problems.values() if c.n and c.tested and c.repaired is not None]
    if not counts:
        return None
    groups = [each.group for each in counts]
    right = [(each.repaired or 0) / each.n for each in counts]
    samples, independent = resampled_at_equal_tokens(counts)
    found = resampled = difference = None
    if independent:
        found, gains = samples, np.subtract(right, independent).tolist()
        resampled = estimate(independent, groups, resamples, seed)
        difference = estimate(gains, groups, resamples, seed, bounds=(-1.0, 1.0))
    return Repaired(
        attempts=attempts,
        repaired=estimate(right, groups, resamples, seed),
        samples=found,
        resampled=resampled,
        difference=difference,
    )


def resampled_at_equal_tokens(problems: Sequence[ProblemCounts]) -> tuple[float, list[float]]:
    """How many independent samples take as many tokens as the attempts, where none follows a right
    one; and the chance of each problem that one is right, empty if that takes more samples."""
    left = sum((each.tokens + each.repair_tokens) / each.n for each in problems)
    right = [0.0] * len(problems)
    for k in range(1, min(each.n for each in problems) + 1):
        pairs = list(zip(problems, right, strict=True))
        tokens = sum(each.tokens / each.n * (1 - before) for each, before in pairs)
        share = min(1.0, left / tokens) if tokens else 0.0
        right = [
            (1 - share) * before + share * pass_at_k(each.n, each.passed, k)
            for each, before in pairs
        ]
        left -= share * tokens
        if left < 1e-6 or not tokens:
            return k - 1 + share, right
    return 0.0, []


def faults_of(results: Iterable[Result]) -> list[str]:
    """The problems with faulty tests in any of the results."""
    return sorted({problem for result in results for problem in result.at_fault})


def alike(results: Mapping[_Name, Result]) -> dict[_Name, Result]:
    """The results with measures over the same problems, without those whose tests are faulty in any
    result: that shows only when a program gets as far as the tests. `shares` and `outcomes` stay.

    Raises InputError where a result has no problem left.
    """
    faults = faults_of(results.values())
    return {name: _without(result, faults) for name, result in results.items()}


def _without(result: Result, faults: Sequence[str]) -> Result:
    removed = {name for name in faults if name in result.per_problem} - {*result.at_fault}
    if not removed:
        return result
    counts = {
        name: problem.model_copy(update=_NO_SAMPLES) if name in removed else problem
        for name, problem in result.per_problem.items()
    }
    if not any(problem.n for problem in counts.values()):
        raise InputError(f"nothing can be measured: {at_fault(faults)}")
    options = result.settings.k, result.settings.resamples, result.settings.seed
    attempts = result.repairs.attempts if result.repairs else 1
    lost = result.infra_errors - sum(result.per_problem[name].infra for name in removed)
    changed = {
        "measures": estimates(counts, *options),
        "breakdowns": breakdowns(counts, *options),
        "repairs": repaired(counts, attempts, *options[1:]),
        "infra_errors": lost,
        "complete": not lost,
        "at_fault": sorted([*result.at_fault, *removed]),
        "per_problem": counts,
    }
    return result.model_copy(update=changed)
