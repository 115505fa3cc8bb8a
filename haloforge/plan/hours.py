"""Estimates the work of each stage, and the hours that it takes at given or measured rates.

The counts are upper bounds. Every sample is assumed to have `answer_tokens` tokens and, unless a
measured run says otherwise, to be good enough to train on. Judging overlaps with sampling, so only
the slower of the two counts. The time to start engines and trainers and to swap policies is
included only if the rates come from a measured run.

The stages are those of `halo-forge pipeline`: benchmarks, SFT, RAFT cycles, scores on
held-out problems, and an optional control, which continues SFT for as long as RAFT
took.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from math import ceil, exp
from pathlib import Path
from statistics import NormalDist

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.plan.rates import Rates, measured_rates, rates_of_proof, usual_verdict_rate
from haloforge.rollout.budget import read_budget
from haloforge.rollout.settings import sampling_of
from haloforge.system.placement import Placement
from haloforge.tasks.benchmark_problems import (
    extra_settings,
    problems_to_measure,
    read_source,
    with_protocol,
)
from haloforge.tasks.problems import training_problems
from haloforge.tasks.sft import read_sft
from haloforge.train.objectives import find_objective

CYCLE_STAGE = "RAFT cycle"
"""The name of the stage that stands for one cycle."""
_HOUR = 3600
# Sample lengths are assumed to be log-normal with this sigma, so that one sample in a hundred has
# five times the mean length.
_LENGTH_SIGMA = 0.9


@dataclass(frozen=True)
class Stage:
    """The maximum work and the hours for one run of a pipeline stage.

    The hours of a part are None if its rate is unknown, or if the stage has no such work.
    """

    name: str
    times: int
    """The number of times that the stage runs."""
    samples: int
    generated_tokens: float
    trained_tokens: float
    generate: float | None
    """The hours of generation."""
    verify: float | None
    """The hours of judging."""
    train: float | None
    """The hours of training."""
    longest: float | None = None
    """The hours that the longest sample takes. More engines do not shorten this wait."""

    @property
    def hours(self) -> float | None:
        """The hours for one run of the stage, without unknown parts. None if all are unknown."""
        # Generating and judging run at the same time, and training follows them.
        sampling = [part for part in (self.generate, self.verify, self.longest) if part is not None]
        parts = [part for part in (max(sampling, default=None), self.train) if part is not None]
        return sum(parts) if parts else None


def rates_of(settings: Settings, measured: Path | None) -> Rates:
    """Returns the rates in `settings.plan`, with unset rates taken from `measured`, which is the
    folder of a RAFT run or the file that `make test-gpu` wrote.

    Raises InputError if that has no usable figures.
    """
    plan = settings.plan
    run_rates: dict[str, float] = {}
    gpu = None
    if measured and measured.is_file():
        run_rates, gpu = rates_of_proof(measured, settings.model)
    elif measured:
        run_rates = measured_rates(measured)
    max_tokens = sampling_of(settings.rollout).sample_tokens
    return Rates(
        engine=plan.engine_tokens_per_s or run_rates.get("engine"),
        trainer=plan.trainer_tokens_per_s or run_rates.get("trainer"),
        programs=plan.programs_per_s or run_rates.get("programs") or _usual_programs(settings),
        answer_tokens=plan.answer_tokens or run_rates.get("answer") or max_tokens,
        kept=run_rates.get("kept"),
        turns=settings.rollout.max_turns,
        source=str(measured) if measured else None,
        gpu=gpu,
    )


def _usual_programs(settings: Settings) -> float | None:
    with suppress(InputError):  # The problems may exist only on the machine that will do the run.
        return usual_verdict_rate(training_problems(settings).problems)
    return None


def _benchmark_samples(settings: Settings) -> int:
    """Returns the maximum number of completions in one benchmark. A published suite may prescribe
    its own number of samples per problem, which `with_protocol` applies."""
    samples_each = with_protocol(settings).benchmark.samples * settings.benchmark.attempts
    return len(problems_to_measure(settings).problems) * samples_each


def stages_of(
    settings: Settings, placement: Placement, verifier_cpus: float, rates: Rates
) -> list[Stage]:
    """Returns the estimates for the stages of `halo-forge pipeline`. Each is also a command.

    Raises InputError if the problems or the SFT data cannot be read.
    """
    raft = settings.raft
    sft_settings = settings.sft
    epochs = settings.train.epochs
    # Each model is measured on the main benchmark and on each set in `benchmark.extra_prompts`.
    benchmark_samples = sum(map(_benchmark_samples, [settings, *extra_settings(settings).values()]))
    sft_rows = len(
        read_sft(
            sft_settings.data,
            settings.language,
            settings.system,
            sft_settings.difficulty,
            sft_settings.limit,
        )
    )
    samples = cycle_samples(settings)
    if raft.budget:
        budget_tokens, _ = read_budget(raft.budget)
        samples = int(min(samples, budget_tokens / rates.answer_tokens))
    rows_per_cycle = _rows_per_cycle(settings, samples, rates)
    estimator = _Estimator(settings, placement, verifier_cpus, rates, rows_per_cycle)
    held_out_problems = len(read_source(raft.eval_prompts, settings)) if raft.eval_prompts else 0
    # The held-out problems are also scored once before the first cycle.
    num_evaluations = ceil(raft.cycles / raft.eval_every) + 1
    held_out_samples = held_out_problems * raft.eval_samples
    held_out = estimator.stage("held-out score", num_evaluations, held_out_samples)
    sft = estimator.stage("SFT", times=1, trained_rows=sft_rows * (sft_settings.epochs or epochs))
    cycle = estimator.stage(
        CYCLE_STAGE,
        raft.cycles,
        samples,
        # `raft.epochs_per_cycle` is RAFT's own number of epochs, which overrides `train.epochs`.
        trained_rows=rows_per_cycle * (raft.epochs_per_cycle or epochs),
        is_short=raft.problems_per_cycle is not None,
    )
    num_benchmarks = 2  # The base model and RAFT's result are always benchmarked.
    if sft_rows:
        num_benchmarks += 1
    if settings.control:
        num_benchmarks += 1
    stages = [estimator.stage("benchmark", num_benchmarks, benchmark_samples)]
    if held_out_problems:
        stages.append(held_out)
    if sft_rows:
        stages.append(sft)
    stages.append(cycle)
    if settings.control and sft.train:
        # The control stage trains at SFT's speed, for at most as long as RAFT takes.
        hours = sum(each.times * (each.hours or 0) for each in (held_out, cycle))
        tokens = sft.trained_tokens * hours / sft.train
        stages.append(replace(sft, name="control", trained_tokens=tokens, train=hours))
    return stages


def _rows_per_cycle(settings: Settings, samples: int, rates: Rates) -> float:
    """Returns the maximum number of a cycle's `samples` that are trained on."""
    raft = settings.raft
    samples_per_problem = raft.samples_per_prompt * raft.attempts
    top_per_problem = ceil(samples_per_problem * raft.keep_top_percent)
    kept_per_problem = min(top_per_problem, raft.max_per_problem or top_per_problem)
    rows: float = samples // samples_per_problem * kept_per_problem
    # RAFT trains only on each problem's best samples, but objectives such as GRPO train on all.
    if not find_objective(raft.objective).best_only:
        rows = samples
    rows = min(rows, raft.max_train_samples or rows)
    if rates.kept is not None:
        rows = min(rows, samples * rates.kept)
    return rows


@dataclass(frozen=True)
class _Estimator:
    """Converts the work of a stage to hours, for the workers and rates of one run."""

    settings: Settings
    placement: Placement
    verifier_cpus: float
    rates: Rates
    rows_per_cycle: float

    def stage(
        self,
        name: str,
        times: int,
        samples: int = 0,
        trained_rows: float = 0,
        is_short: bool = False,
    ) -> Stage:
        """Estimates a stage that generates `samples` samples and trains on `trained_rows` rows.

        `trained_rows` counts a row once per epoch. `is_short` marks a short cycle, which samples
        only a batch of the problems.
        """
        rates = self.rates
        generated_tokens = samples * rates.answer_tokens
        training_hours = self._training_hours(trained_rows, is_short)
        # An episode runs one program per turn, and one more for its final verdict.
        programs_per_sample = rates.turns + 1 if rates.turns > 1 else rates.turns
        return Stage(
            name=name,
            times=times,
            samples=samples,
            generated_tokens=generated_tokens,
            trained_tokens=trained_rows * rates.answer_tokens,
            generate=_hours(generated_tokens, rates.engine, self.placement.engines),
            verify=_hours(samples * programs_per_sample, rates.programs, self.verifier_cpus),
            train=training_hours,
            longest=self._hours_for_longest_sample(samples, is_short) or None,
        )

    def _training_hours(self, trained_rows: float, is_short: bool) -> float | None:
        train = self.settings.train
        trainers = self.placement.trainers
        batch_size = train.batch_for(round(trained_rows / train.epochs), trainers)
        if is_short:
            batch_size = max(1, ceil(self.rows_per_cycle / self.settings.raft.steps_per_cycle))
        # Each trainer needs at least one row of a batch, so further trainers do not help.
        busy_trainers = min(trainers, batch_size)
        hours = _hours(trained_rows * self.rates.answer_tokens, self.rates.trainer, busy_trainers)
        if hours:
            steps = ceil(trained_rows / batch_size)
            hours = max(hours, steps * self.rates.min_step_s / _HOUR)
        return hours

    def _hours_for_longest_sample(self, samples: int, is_short: bool) -> float:
        tokens = longest_tokens(self.settings, samples, self.rates.answer_tokens)
        seconds = tokens * self.rates.token_s
        # With `raft.max_staleness`, a long sample is generated over several short cycles, so each
        # cycle waits for only a part of it.
        cycles_per_sample = 1 + self.settings.raft.max_staleness if is_short else 1
        return seconds / cycles_per_sample / _HOUR


def longest_tokens(settings: Settings, samples: int, mean: float) -> float:
    """Returns the likely length of the longest sample, if lengths are log-normal with this mean."""
    if not samples:
        return 0.0
    # The largest of n draws lies near the quantile n / (n + 1). The token limit caps its length.
    deviations = NormalDist().inv_cdf(samples / (samples + 1))
    longest = mean * exp(_LENGTH_SIGMA * deviations - _LENGTH_SIGMA**2 / 2)
    return max(mean, min(longest, sampling_of(settings.rollout).sample_tokens))


def cycle_samples(settings: Settings) -> int:
    """Returns the number of samples in a RAFT cycle if every sample uses all its attempts."""
    problems = training_problems(settings).problems
    raft = settings.raft
    return raft.max_problems_in_cycle(len(problems)) * raft.samples_per_prompt * raft.attempts


def _hours(work: float, rate: float | None, workers: float) -> float | None:
    """Returns the hours for `work` at `rate` per worker and second. None means no work or rate."""
    return work / (rate * workers) / _HOUR if work and rate else None
