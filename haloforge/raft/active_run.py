"""Finds the remaining cycles of a run, and records each cycle when it ends.

Each cycle samples completions, judges them, trains an adapter on the selected ones, and
may evaluate the new policy on held-out problems. A cycle with too little to learn from
may be skipped. A short cycle covers only a small batch of the problems. The caller does
the work of each cycle that `remaining_cycles` yields.

A resumed run passes through all cycles from the first, and reuses the results of those
that have ended.
"""

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager

from haloforge.benchmark.results import RESULTS
from haloforge.errors import AllSolvedError, HaloforgeError
from haloforge.model.policy import Policy
from haloforge.raft.context import RunContext
from haloforge.raft.health import truncation_advice
from haloforge.raft.held_out import HeldOutEvaluator
from haloforge.raft.partial.rollouts import PartialSampler
from haloforge.raft.phases import PHASES, TrainingCycle
from haloforge.raft.policies import Policies
from haloforge.raft.regression import RegressionWatch
from haloforge.raft.reporting import report_step
from haloforge.raft.sampler import CycleSampler
from haloforge.raft.statistics import Statistics
from haloforge.raft.teacher_checks import compare_teacher
from haloforge.runtime.policy_update import is_trained
from haloforge.store.layout import START_EVAL, CycleFolder, RunFolder
from haloforge.store.shards import sampled_by
from haloforge.train.objectives import Grpo, find_objective


@contextmanager
def running(run: RunContext, start: Policy) -> Iterator["ActiveRun"]:
    """Starts the run's log and the workers that outlive a cycle, and evaluates the `start` policy.
    Yields the `ActiveRun`."""
    session = run.session
    config = session.settings.model_dump(mode="json")
    with session.observer.run(run.output, "raft", config), session.trainers.warm(session.private):
        active = ActiveRun(run, start)
        if run.config.teacher:
            with session.observer.phase("teacher"):
                _prepare_teacher(run, start)
        with session.observer.phase("evaluate"):
            is_kept = run.changes and (run.output / START_EVAL / RESULTS).is_file()
            active.held_out.score(None if is_kept else start, 0)
        session.report.say(run.describe_cost())
        _check_partial_credit(run)
        with (
            closing(active.statistics),
            session.trainers.persistent(),
            session.report.briefly(run.schedule.is_short),
        ):
            yield active
            active.sampler.close()


class ActiveRun:
    """The state of a run in this process, from its start or resumption until it stops."""

    def __init__(self, run: RunContext, start: Policy) -> None:
        self.held_out = HeldOutEvaluator(run.session, run.output)
        self.statistics = Statistics(run.output, run.schedule.statistics_every_s)
        self._run = run
        self._regression = RegressionWatch(run)
        self._report = run.session.report
        self._policies = Policies(RunFolder(run.output), start)
        # With `raft.max_staleness`, a completion may be paused, and finished by a later policy.
        sampler_class = PartialSampler if run.config.max_staleness else CycleSampler
        self.sampler = sampler_class(run, self._policies)
        # The last phase of a cycle is the evaluation, which needs held-out problems.
        phases = PHASES if run.config.eval_prompts is not None else PHASES[:-1]
        # Iterating over these cycle numbers also advances the progress display.
        self._numbers = self._report.each("cycle", range(1, run.config.cycles + 1), phases)
        self._began_at = time.time()
        self._last = 0  # The number of the latest cycle that `remaining_cycles` has reached.

    def remaining_cycles(self) -> Iterator[TrainingCycle]:
        """Yields the cycles that are not trained yet, until the last one or until the held-out
        score has not improved for `raft.patience` cycles. A cycle is recorded as ended when the
        caller requests the next one."""
        for number in self._numbers:
            self._last = number
            # Only the stored score is loaded if the cycle had other settings, or if its adapter
            # was deleted to save space.
            if number < self._run.first_cycle or self._policies.was_deleted(number):
                self.held_out.score(None, number)
                self._report.reused()
                continue
            self._policies.archive_if_corrupt(number, self._report)
            cycle = TrainingCycle(
                run=self._run,
                number=number,
                policies=self._policies,
                held_out=self.held_out,
                began_at=self._began_at,
                sampler=self.sampler,
                regression=self._regression,
            )
            was_done = cycle.folder.is_skipped or is_trained(cycle.folder.adapter)
            if was_done:
                self._report.reused()
                cycle.evaluate()
            else:
                yield cycle
            self._record(number, was_done)
            if self._stops_after(number):
                return

    def last_policy(self) -> Policy:
        """Returns the run's final policy. Raises HaloforgeError if all cycles were skipped."""
        # The number of the last trained cycle is 0 if no cycle has trained an adapter.
        if not CycleFolder(self._run.output, self._last).last_trained().number:
            if self.statistics.is_all_solved:
                raise AllSolvedError(
                    "raft: every sample was already correct, so there was nothing to learn; use "
                    "harder problems in raft.prompts"
                )
            advice = truncation_advice(self.statistics.truncated) or (
                "start from a stronger model in a new --output, or add --with-changes and a higher "
                "--samples-per-prompt"
            )
            raise HaloforgeError(
                f"raft: none of the {self._last} cycles had samples that were good enough to train "
                f"on, so no adapter was trained; {advice}, with more --cycles"
            )
        return self._policies.of(self._last)

    def _record(self, number: int, was_done: bool) -> None:
        """Updates the statistics and the link to the best adapter after a cycle, and deletes old
        adapters. `was_done` says that the cycle had ended before the run was resumed."""
        run = self._run
        held_out = self.held_out
        # `newest` is the last cycle that has ended on disk. When a resumed run passes an earlier
        # cycle, the run's files already describe a later one, and are left alone.
        if number >= self._policies.newest:
            held_out.link_best()
            if run.config.eval_prompts is None and not was_done:
                held_out.forget_best()
            record = self.statistics.add(number, held_out.scores)
            best = held_out.best.cycle if held_out.scores else 0
            self._policies.delete_older(number, run.config.keep_adapters, best)
            if run.schedule.is_short and not was_done:
                report_step(run, record)
        # Ending a cycle updates the HTML report. With short cycles, a timer does that instead.
        if not run.schedule.is_short:
            run.session.observer.ended(f"cycle {number}")

    def _stops_after(self, number: int) -> bool:
        """Returns whether the run stops early after cycle `number`.

        If the run already continued past this cycle before it was resumed, it continues again,
        whatever `raft.patience` says. Samples that the previous policy generated ahead for the next
        cycle do not count as continuing.
        """
        continued = sampled_by(self._run.samples(number + 1)) == self._policies.of(number).digest
        return not continued and number >= self._policies.newest and self.held_out.stops(number)


def _check_partial_credit(run: RunContext) -> None:
    """Warns if the objective would inflate the small rewards for passing only some of the tests."""
    if run.config.partial_credit and issubclass(find_objective(run.config.objective), Grpo):
        run.session.report.warn(
            f"raft: warning: with raft.partial_credit, {run.config.objective} can reinforce a "
            "wrong completion as strongly as a correct one, if all completions of a problem fail; "
            "use raft.objective=dr-grpo or rloo to avoid this"
        )


def _prepare_teacher(run: RunContext, start: Policy) -> None:
    """Runs the teacher, a second model that the policy learns from, before the first cycle.

    `run.objective.teacher` is a teacher for distillation, and is compared to the policy.
    `run.teacher` supplies correct completions for unsolved problems. If it is a local model and
    cycles are short, it writes all of them now, so that the engines change models only once.
    """
    if run.objective.teacher:
        compare_teacher(
            run.session,
            teacher=run.objective.teacher,
            policy=start,
            problems=run.problems,
            run_id=run.run_id,
            output=run.output,
        )
    elif run.teacher and run.schedule.asks_teacher_first and isinstance(run.teacher.model, Policy):
        batches = map(run.epochs.problems_of, range(1, run.config.cycles + 1))
        problems = {problem.problem_id: problem for batch in batches for problem in batch}
        solved = len(run.teacher.completions([*problems.values()], cycle=0))
        run.session.report.say(f"raft: the teacher solves {solved} of {len(problems)} problems")
