"""Runs one cycle of training: sample and judge, select, train, and evaluate.

The policy (the model being trained) generates completions, which are compiled and tested. Selection
keeps those worth learning from, training updates the policy on them, and evaluation scores the new
policy on validation problems. Each phase reads and writes files, so it can be resumed.

With `raft.overlap`, the next cycle is sampled during training, so its samples come from
an older policy.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from copy import copy
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import compress
from pathlib import Path
from typing import Any, TypeVar

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.model.adapter import read_info
from haloforge.model.policy import Policy
from haloforge.raft.context import RunContext
from haloforge.raft.curriculum import CyclePlan, record_rates
from haloforge.raft.held_out import HeldOutEvaluator
from haloforge.raft.policies import Policies
from haloforge.raft.regression import RegressionWatch
from haloforge.raft.reporting import (
    describe_data,
    report_selection,
    report_waiting,
    selection_warnings,
)
from haloforge.raft.rounds import round_sizes
from haloforge.raft.sampler import CycleSampler
from haloforge.raft.select import Selection, choose_samples, select
from haloforge.raft.statistics import copy_adapter_record, record_skipped
from haloforge.raft.teacher_completions import teacher_rows
from haloforge.raft.training_set import TrainingSet
from haloforge.rollout.pool import call
from haloforge.runtime.optimizer_state import is_due
from haloforge.runtime.policy_update import PolicyUpdate, train_policy
from haloforge.runtime.sampling.engine_load import EngineLoad
from haloforge.runtime.sampling.engine_source import remaining_budget
from haloforge.schema import Problem, digest
from haloforge.store.clock import StageTimer
from haloforge.store.layout import DROPPED, INFO_FILE, OPTIMIZER, SECONDS, TRAINED, CycleFolder
from haloforge.store.remote import upload_if_remote
from haloforge.tasks.keys import known_by
from haloforge.train.objectives import BatchSize
from haloforge.train.settings import TrainSettings

PHASES = ["sample_and_verify", "select", "train", "evaluate"]
_T = TypeVar("_T")


@dataclass
class TrainingCycle:
    """One cycle of a run, with a method for each phase."""

    run: RunContext
    number: int
    """The cycle's number, counted from 1."""
    policies: Policies
    """The run's policies. `policies.of(n)` is the policy after cycle n, or at the start for 0."""
    held_out: HeldOutEvaluator
    """Scores a policy on the validation problems."""
    began_at: float
    """The Unix time at which the run was started or resumed."""
    sampler: CycleSampler | None = None
    """The object that runs the sampling, or None for the default one."""
    regression: RegressionWatch | None = None
    """Warns if the pass rate falls during the run."""

    def __post_init__(self) -> None:
        self._cycle_sampler = self.sampler or CycleSampler(self.run, self.policies)
        self.folder = CycleFolder(self.run.output, self.number)
        self._clock = StageTimer(self.folder.samples / SECONDS, self._phase)

    def sample(self) -> None:
        """Samples completions for the cycle's problems, and judges them."""
        sample = partial(self._cycle_sampler.sample, self._sampling_policy, self.number)
        self._plan = self._clock.time("sample_and_verify", sample)
        self.run.session.observer.sampled(self._rollout_figures)
        self._note_first_token()
        report_waiting(self.run, EngineLoad.read(self.folder.samples))

    def select(self) -> Selection:
        """Chooses the samples to train on. Raises an error if there are too few, unless the run may
        skip such a cycle."""
        return self._clock.time("select", self._select)

    def train(self, selection: Selection) -> None:
        """Updates the policy, or skips the cycle if it has too little to learn from."""
        policy = self.policies.of(self.number - 1)
        if selection.rows < self.run.config.min_samples:
            record_skipped(self.folder, policy, self._facts(selection))
            return
        self.run.session.free_cpus_for_trainers()
        self._ensure_optimizer_state()
        # With `raft.overlap`, the engines sample the next cycle while this block trains.
        with self._cycle_sampler.ahead(policy, self.number + 1):
            self._clock.time("train", partial(self._update, policy, selection))

    def evaluate(self) -> None:
        """Scores the new policy on the validation problems, if an evaluation is due, and warns
        if the run is getting worse."""
        policy = self.policies.of(self.number)
        copy_adapter_record(self.folder)  # The training metrics must outlive the adapter.
        self._clock.time("evaluate", partial(self._evaluate, policy))

    def _evaluate(self, policy: Policy) -> None:
        self.held_out.score(policy, self.number)
        if self.regression:
            self.regression.check(self.number, policy)

    @cached_property
    def _sampling_policy(self) -> Policy:
        """The policy that generates this cycle's samples."""
        return self._cycle_sampler.policy(self.number)

    @cached_property
    def _plan(self) -> CyclePlan:
        """The problems that the curriculum chose for this cycle, and how many it skipped. `sample`
        replaces this value with the plan that it followed."""
        return self.run.plan(self.number)

    @cached_property
    def _problems(self) -> Sequence[Problem]:
        """All problems that this cycle's samples may belong to, including spare ones."""
        return self._cycle_sampler.problems(self.number)

    @cached_property
    def _rollout_figures(self) -> dict[str, float]:
        """Statistics on how old the sampling policies were, and how busy the engines were."""
        staleness = self._cycle_sampler.staleness(self.number)
        return staleness | EngineLoad.read(self.folder.samples).figures()

    @cached_property
    def _training(self) -> TrainSettings:
        """The training settings for this cycle, including its learning rate."""
        return self.run.schedule.training(self.run.training, self.number, self.run.samples_in_cycle)

    @contextmanager
    def _phase(self, name: str) -> Iterator[None]:
        """Shows the phase `name` as running, in the progress display and in the metrics."""
        session = self.run.session
        with session.report.running(name), session.observer.phase(name, self.number):
            yield

    def _note_first_token(self) -> None:
        """Records the time from saving the policy to its first generated token, unless the run was
        stopped in between."""
        folder = self._sampling_policy.folder
        if folder is None:
            return
        saved_at = (folder / INFO_FILE).stat().st_mtime
        if saved_at <= self.began_at:
            return
        first_token_at = self.run.session.engines.first_token_at(self._sampling_policy)
        if first_token_at is not None:
            self._clock.note("saved_to_first_token", first_token_at - saved_at)

    def _select(self) -> Selection:
        """Selects the samples, and records each problem's pass rate for later cycles."""
        run = self.run
        selection = self._select_samples()
        for path in (selection.path.with_name(DROPPED), selection.path):
            upload_if_remote(path)  # Selection does not upload its files to object storage.
        # If no selected completion has a token to train on, the selection counts as empty.
        if selection.rows and not self._rows().has_loss(run.training.thoughts):
            selection = selection.as_empty()
        rates = record_rates(
            run.output,
            self.number,
            self._problems,
            judged=selection.judged,
            solved=selection.solved,
            policy=self._sampling_policy.digest,
            # A stopped run may have written this cycle's rows already. Once this process has
            # recorded a cycle, all later cycles are certainly new to the file.
            is_new=run.rates.has_added,
        )
        run.rates.add(self.number, rates)
        if self.regression:
            self.regression.add(self.number, rates)
        report_selection(run, selection)
        selection.require(run.config.min_samples, may_skip=run.schedule.may_skip)
        return selection

    def _select_samples(self) -> Selection:
        """Writes the rows to train on. If the run has a teacher (another model, the references or
        the compiler's fixes), its correct completions are added for unsolved problems."""
        run = self.run
        arguments: dict[str, Any] = {
            "run": run.output.resolve(),
            "cycle": self.number,
            "problems": [_with_one_test(problem) for problem in self._problems],
            "config": run.config,
            "verify": run.session.settings.verify,
            "seed": run.session.settings.seed,
            "objective": run.objective,
        }
        if run.teacher is None:
            return self._run_selection_step(partial(select, **arguments))
        chosen = self._run_selection_step(partial(choose_samples, **arguments))
        chosen_ids = chosen.problem_ids(self._problems)
        from_teacher = teacher_rows(
            run.session.settings,
            run.session.report,
            run.teacher,
            chosen.selection,
            self._problems,
            chosen_ids,
        )
        return self._run_selection_step(partial(chosen.write, from_teacher))

    def _run_selection_step(self, step: Callable[[], _T]) -> _T:
        """Runs a step of sample selection, in the driver or as a Ray task on the driver's node.
        Cycles over all problems use the task, because memory use grows with their samples."""
        if self.run.schedule.selects_in_driver:
            return step()
        node_id = ray.get_runtime_context().get_node_id()
        strategy = NodeAffinitySchedulingStrategy(node_id, soft=False)
        on_this_node = ray.remote(
            num_cpus=0, scheduling_strategy=strategy, name=f"select cycle {self.number}"
        )
        # `ray.remote` needs a plain function, so the step is passed to one that calls it.
        call_remotely = on_this_node(lambda function: function())
        failure = f"raft cycle {self.number}: selection stopped"
        result: _T = call([call_remotely.remote(step)], failure)[0]
        return result

    def _rows(self) -> TrainingSet:
        """Returns the selected samples in the form that the trainer takes."""
        run = self.run
        return TrainingSet(
            self.folder.samples / TRAINED,
            problems=self._problems,
            system=run.system,
            tokenizer=run.session.tokenizer(self.policies.of(self.number - 1).base),
            # This appends the end-of-turn token to completions that stopped without it. A loss with
            # a probability ratio, such as GRPO's, can use only tokens that were sampled.
            end_of_turn=not run.objective.has_ratio,
            steps=run.schedule.steps,
        )

    def _ensure_optimizer_state(self) -> None:
        """Waits until the optimizer's state of the last trained cycle is saved. If that state was
        lost, repeats the cycle's training to compute it again."""
        pool = self.run.session.trainers.pool
        if pool:
            pool.finish_saving()
        last = self._last_trained_before(self.number)
        before_last = self._last_trained_before(last.number)
        has_unfinished_save = is_due(last.samples / OPTIMIZER)
        # Repeating the last training needs its settings, and the policy from which it began.
        if has_unfinished_save and _has_policy(before_last) and last.number >= self.run.first_cycle:
            why = f" ({pool.saving_error})" if pool and pool.saving_error else ""
            self.run.session.report.say(
                f"raft cycle {last.number}: the optimizer's state was not saved{why}, so it is "
                "computed again from the cycle's samples"
            )
            last_cycle = replace(self, number=last.number)
            last_cycle._update(self.policies.of(before_last.number), selection=None)

    def _last_trained_before(self, number: int) -> CycleFolder:
        """Returns the folder of the latest cycle before cycle `number` that was not skipped."""
        return CycleFolder(self.run.output, number - 1).last_trained()

    def _update(self, policy: Policy, selection: Selection | None) -> None:
        """Trains `policy` on the cycle's samples. If `selection` is None, this repeats a finished
        training in order to recover the optimizer's state."""
        run = self.run
        settings = self._training
        if selection is None:
            # Use the recorded learning rate, because raising raft.cycles changes the schedule.
            record = read_info(self.folder.adapter).training
            settings = settings.model_copy(update={"learning_rate": record["learning_rate"]})
            counts = record["selection"]
        else:
            counts = selection.summary()
        objective = copy(run.objective)
        # Skipped samples have no gradient and are not sent to the trainer, but count in the mean of
        # the loss. Cycles from earlier releases lack these counts, and were trained without them.
        objective.skipped = BatchSize(
            counts.get("skipped_rows", 0), counts.get("skipped_tokens", 0)
        )
        sampled = self._sampled_problems(selection) if selection else []
        update = PolicyUpdate(
            policy=policy,
            rows=self._rows().typed_rows(),
            target=self.folder.adapter,
            settings=settings,
            stage="raft",
            lineage=digest(run.run_id, self.number),
            cycle=self.number,
            system=run.system,
            data=describe_data(run),
            objective=objective,
            sampler=self._sampling_policy,
            questions=(key for problem in sampled for key in known_by(problem)),
            facts=self._facts(selection) if selection else None,
            optimizer=self._optimizer_folders() if run.schedule.keeps_optimizer else None,
            defer_optimizer=selection is not None and self._may_save_in_background(policy),
            with_tools=run.session.settings.rollout.tool_protocol == "native",
        )
        train_policy(run.session, update)

    def _may_save_in_background(self, policy: Policy) -> bool:
        """Returns whether the optimizer's state may be saved in the background after `policy` is
        trained, so that the next cycle's sampling starts sooner."""
        if self.run.config.overlap:  # The engines are already sampling, so nothing would be gained.
            return False
        # If the save fails, the state is recovered by repeating the training. That needs the policy
        # that generated the samples, and an older policy may have been deleted by then.
        return self._sampling_policy.digest == policy.digest

    def _sampled_problems(self, selection: Selection) -> list[Problem]:
        """Returns the problems that the cycle sampled: its batch, and any spare problems that were
        sampled to replace those that gave nothing to learn from."""
        batch = self._problems[: self.run.config.problems_per_cycle]
        spares = self._problems[len(batch) :]
        samples_per_spare = selection.judged[len(batch) :]
        sampled_spares = compress(spares, samples_per_spare)
        return [*batch, *sampled_spares]

    def _optimizer_folders(self) -> tuple[Path | None, Path]:
        """Returns the folders of the optimizer's state before and after this cycle."""
        before = self._last_trained_before(self.number)
        state = before.samples / OPTIMIZER
        if before.number and not state.is_dir():
            self.run.session.report.warn(
                f"raft cycle {self.number}: warning: {state} is missing, so the optimizer is "
                "reset; training continues from the current weights, with Adam's moments at zero"
            )
        state_before = state if state.is_dir() else None
        return state_before, self.folder.samples / OPTIMIZER

    def _facts(self, selection: Selection) -> dict[str, Any]:
        """Returns the facts about sampling and selection that are stored in the cycle's record."""
        config = self.run.config
        num_problems = len(self._plan.problems)
        return {
            "sampled_by": self._sampling_policy.digest,
            "learning_rate": self._training.learning_rate,
            "plan": {**self._plan._asdict(), "problems": num_problems},
            "rounds": round_sizes(self.folder.samples, num_problems, config),
            "budget_used_up": remaining_budget(config.budget, self.folder.samples).used_up,
            "selection": selection.summary(),
            "rollouts": self._rollout_figures,
            "warnings": selection_warnings(self.run, selection),
        }


def _has_policy(cycle: CycleFolder) -> bool:
    """Returns whether the policy after `cycle` still exists. Cycle 0 stands for the initial model,
    which always does."""
    return cycle.adapter.is_dir() or cycle.number == 0


def _with_one_test(problem: Problem) -> Problem:
    """Returns the problem with at most one test. Tests may take gigabytes, and selection only needs
    to know whether any test has input."""
    test = next((test for test in problem.tests if test.stdin.strip()), None)
    return problem.model_copy(update={"tests": [test] if test else problem.tests[:1]})
