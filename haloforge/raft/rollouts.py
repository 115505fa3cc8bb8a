"""Generates and judges the samples of a cycle.

A cycle samples completions, judges them and trains on them. Its sampling has these parts:

1. The plan takes the cycle's share of the problems (`Epochs`). A curriculum may skip those that
   were too easy or too hard before.
2. Each round samples some problems. With `raft.adaptive`, further rounds give some problems more
   completions.
3. Refills are rounds with spare problems. They replace problems whose rewards were all equal, as in
   DAPO. A cycle's candidates are its own problems and its spare problems.
4. Repairs show the model a failed sample with feedback, and let it try again (`raft.attempts`).

`raft.budget` limits the tokens or the time. With `raft.overlap`, a cycle samples while the previous
cycle trains.
"""

import threading
import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import chain
from pathlib import Path

from haloforge.config.raft import RaftSettings
from haloforge.errors import HaloforgeError
from haloforge.model.policy import Policy
from haloforge.raft import curriculum
from haloforge.raft.changes import Change
from haloforge.raft.curriculum import CyclePlan, LatestRates
from haloforge.raft.epochs import Epochs
from haloforge.raft.refilling import Refiller
from haloforge.raft.rounds import Round, max_samples, round_sizes, rounds
from haloforge.raft.stage_settings import raft_objective
from haloforge.rollout.settings import Sampling
from haloforge.runtime.sampling.engine_source import generate_and_judge, remaining_budget
from haloforge.runtime.sampling.repairs import repair_and_judge
from haloforge.runtime.sampling.source import SamplingJob
from haloforge.runtime.session import Session
from haloforge.schema import Problem, digest
from haloforge.store.clock import StageTimer
from haloforge.store.layout import RECHECK, SECONDS, CycleFolder
from haloforge.store.repairs import later_attempts
from haloforge.store.shards import generated_tokens

_STOP_S = 30.0
"""The seconds that a failed run waits for its sampling thread to stop. The wait is limited because
the thread may itself be waiting for an engine to start."""


@dataclass(frozen=True)
class Rollouts:
    """Samples and judges completions for the run in `output`. Every cycle can be resumed."""

    session: Session
    config: RaftSettings
    problems: Sequence[Problem]
    sampling: Sampling
    run_id: str
    output: Path
    changes: Sequence[Change] = field(default=(), kw_only=True)
    """How the run's settings have changed since it began."""
    rates: LatestRates = field(default_factory=LatestRates, init=False)
    """Each problem's latest pass rate, from which the curriculum chooses."""

    @property
    def first_cycle(self) -> int:
        """The first cycle that has the current settings."""
        return self.changes[-1].cycle if self.changes else 1

    @cached_property
    def epochs(self) -> Epochs:
        """The division of the problems among the cycles."""
        return Epochs(self.problems, self.config, self.session.settings.seed)

    def samples(self, cycle: int) -> Path:
        """Returns the folder of a cycle's samples."""
        return CycleFolder(self.output, cycle).samples

    @property
    def samples_in_cycle(self) -> int:
        """The maximum number of samples in a cycle, including refills and repairs."""
        config = self.config
        problems = config.max_problems_in_cycle(len(self.problems))
        return problems * config.samples_per_prompt * config.attempts

    def describe_cost(self) -> str:
        """Returns a line that states the maximum number of tokens that a cycle generates."""
        config = self.config
        max_tokens = self.sampling.sample_tokens
        num_samples = self.samples_in_cycle
        budget = f", or raft.budget={config.budget}" if config.budget else ""
        return (
            f"raft: a cycle generates at most {num_samples * max_tokens:,} tokens ({num_samples:,} "
            f"completions of {max_tokens:,} tokens){budget}"
        )

    def plan(self, cycle: int) -> CyclePlan:
        """Chooses the problems that this cycle samples."""
        rates = self.rates.before(self.output, cycle)
        problems = self.epochs.problems_of(cycle)
        chosen = curriculum.plan(problems, rates, cycle, self.config, self.epochs.epoch_of)
        if self.config.curriculum != "none":
            self.session.report.detail(
                f"raft cycle {cycle}: {len(chosen.problems)} problems to sample "
                f"({chosen.resting_too_easy} skipped as too easy, {chosen.resting_too_hard} as too "
                f"hard); {chosen.measured} problems have an earlier pass rate, and "
                f"{chosen.unmeasured} have none"
            )
        return chosen

    def sample(
        self, policy: Policy, cycle: int, planned: CyclePlan, stop: threading.Event | None = None
    ) -> None:
        """Samples the `planned` problems from `policy`, and then repairs of the failed samples."""
        config = self.config
        folder = self.samples(cycle)
        title = f"raft cycle {cycle}"
        candidates = self.epochs.candidates_of(cycle)
        planned_ids = {problem.problem_id for problem in planned.problems}
        if config.budget:
            # Shuffle, because the budget would otherwise cut off the same problems in each cycle.
            candidates = sorted(candidates, key=lambda problem: digest(title, problem.problem_id))
        problems = [problem for problem in candidates if problem.problem_id in planned_ids]
        # The job lists all candidates, because an earlier plan of this cycle may have begun other
        # problems. Each round then names the problems that it samples.
        job = SamplingJob(
            policy=policy,
            problems=candidates,
            samples=max_samples(config),
            sampling=self.sampling,
            run=self.run_id,
            cycle=cycle,
            folder=folder,
            title=title,
            budget=config.budget,
            stop=stop,
        )
        verify = self.session.settings.verify
        all_rounds = chain(rounds(folder, problems, config, verify), self._refills(cycle))
        for number, sampling_round in enumerate(all_rounds, 1):
            round_job = replace(
                job,
                samples=sampling_round.samples,
                title=title if number == 1 else f"{title}, round {number}",
                first=sampling_round.first,
                only=frozenset(sampling_round.problems),
            )
            out_of_budget = generate_and_judge(self.session, round_job)
            if out_of_budget:
                # Record no further round, because a larger budget may still complete this round.
                break
        else:
            # Repairs begin only if all rounds fitted into the budget.
            repair_and_judge(self.session, job, config.attempts)
        self._report_sampling(folder, title, len(problems))

    def _report_sampling(self, folder: Path, title: str, num_problems: int) -> None:
        config = self.config
        report = self.session.report
        if config.adaptive:
            sizes = round_sizes(folder, num_problems, config)
            parts = [f"{size['samples']} to {size['problems']:,} problems" for size in sizes]
            report.detail(f"{title}: {len(parts)} sampling rounds: {', '.join(parts)}")
        if config.adaptive or config.attempts > 1:
            # Without this total, the last round's result would be shown for the whole phase.
            tokens = sum(map(generated_tokens, (folder, *later_attempts(folder))))
            report.result(f"{tokens:,} tokens generated")
        if remaining_budget(config.budget, folder).used_up:
            line = (
                f"{title}: raft.budget={config.budget} is used up; training on the samples so far"
            )
            if config.attempts > 1:
                line += ", and some failed samples may not have been retried"
            report.say(line)

    def recheck(self, policy: Policy, cycle: int, problems: Sequence[Problem]) -> Path:
        """Samples earlier `problems` again, to find out whether `policy` has become worse, and
        returns the folder of the samples. They are not trained on."""
        job = SamplingJob(
            policy=policy,
            problems=problems,
            samples=self.config.samples_per_prompt,
            sampling=self.sampling,
            run=digest(self.run_id, RECHECK),
            cycle=cycle,
            folder=self.samples(cycle) / RECHECK,
            title=f"raft cycle {cycle}, recheck of the first problems",
        )
        generate_and_judge(self.session, job)
        return job.folder

    def _refills(self, cycle: int) -> Iterator[Round]:
        """Yields rounds of spare problems, which replace problems whose rewards were all equal."""
        if spare := self.epochs.spare_of(cycle):
            rates = self.rates.before(self.output, cycle)
            allowed = curriculum.plan(spare, rates, cycle, self.config, self.epochs.epoch_of)
            yield from Refiller(
                folder=self.samples(cycle),
                candidates=self.epochs.candidates_of(cycle),
                config=self.config,
                verify=self.session.settings.verify,
                objective=raft_objective(self.config, self.sampling),
            ).rounds(allowed.problems)

    @contextmanager
    def ahead(self, policy: Policy, cycle: int) -> Iterator[None]:
        """With `raft.overlap`, samples `cycle` from `policy` while the `with` block trains the
        previous cycle."""
        planned = None
        if self.config.overlap and cycle <= self.config.cycles:
            # Load the tokenizer now, because both threads would otherwise load it at the same time.
            self.session.tokenizer(policy.base)
            # An error in the plan is raised when `cycle` begins, after the current cycle is scored.
            with suppress(HaloforgeError):
                planned = self.plan(cycle)
        if planned is None:
            yield
            return
        stop = threading.Event()

        def sample() -> None:
            clock = StageTimer(self.samples(cycle) / SECONDS)
            with self.session.report.aside():
                run = partial(self.sample, policy, cycle, planned, stop)
                clock.time("sample_and_verify", run)

        with self.session.observer.phase("train", cycle - 1), in_background_thread(sample, stop):
            yield


@contextmanager
def in_background_thread(
    work: Callable[[], None], stop: threading.Event | None = None
) -> Iterator[None]:
    """Runs `work` in a thread while the `with` block runs, and waits for both.

    An error in `work` is raised at the end. If the block fails or is interrupted, `stop` is set,
    and `work` should then return.
    """
    errors: list[BaseException] = []

    def run() -> None:
        try:
            work()
        except BaseException as error:
            # Clearing the frames closes the streams that `work` left half read, before Ray ends.
            traceback.clear_frames(error.__traceback__)
            errors.append(error)

    thread = threading.Thread(target=run, name="ahead", daemon=True)
    thread.start()
    try:
        yield
        thread.join()
    except BaseException:
        if stop is not None:
            stop.set()
            thread.join(_STOP_S)
        raise
    if errors:
        raise errors[0]
