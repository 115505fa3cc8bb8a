"""RAFT: sample from the policy, judge, keep the best, train on them, repeat."""

import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from typing import Any

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.config.raft import RaftSettings
from haloforge.console.names import plural
from haloforge.errors import HaloforgeError
from haloforge.model.adapter import INFO_FILE
from haloforge.model.policy import Policy
from haloforge.raft import difficulty
from haloforge.raft.difficulty import Plan
from haloforge.raft.health import FEW_STEPS, OFF_POLICY_STEPS
from haloforge.raft.held_out import HeldOut
from haloforge.raft.opening import Opened
from haloforge.raft.policies import Policies
from haloforge.raft.rounds import sizes
from haloforge.raft.select import Selection, select
from haloforge.raft.statistics import (
    Statistics,
    keep_record,
    record_skipped,
    signs_of_collapse,
    step_line,
)
from haloforge.raft.teaching import compare_teacher, taught
from haloforge.raft.training_set import TrainingSet
from haloforge.rollout.pool import call
from haloforge.runtime.sampling import left_of
from haloforge.runtime.session import Session
from haloforge.runtime.staying import make_room_for_trainers, staying_workers
from haloforge.runtime.update import is_trained, update_policy
from haloforge.schema import Problem, digest
from haloforge.store.clock import StageTimer
from haloforge.store.layout import DROPPED, OPTIMIZER, SECONDS, CycleFolder, RunFolder
from haloforge.store.remote import saved
from haloforge.store.shards import sampled_by
from haloforge.store.storage import is_served
from haloforge.tasks.keys import question_of
from haloforge.train.plan import StepPlan, learning_rate

_STATISTICS_S = 30.0  # between two writes of that file, in short cycles


def raft(session: Session, policy: Policy, output: Path, fresh: bool = False) -> Policy:
    """Runs `raft.cycles` cycles from `policy` and returns the last policy.

    Cycle N writes its adapter to `output/cycle_N_final`, all else to `output/cycle_N`. Finished
    cycles are not repeated, and their adapters may be deleted, except for the newest. Raises
    InputError where `output` holds another run, HaloforgeError where a cycle has too few samples
    good enough to learn from.
    """
    run = _Run.open(session, policy, output, fresh)
    with session.observer.run(output, "raft", session.settings.model_dump(mode="json")):
        began = time.time()
        chosen = session.settings.raft
        evaluate = ["evaluate"] if chosen.eval_prompts is not None else []
        parts = ["sample_and_verify", "select", "train", *evaluate]
        cycles = session.report.each("cycle", range(1, chosen.cycles + 1), parts)
        if chosen.teacher:
            with session.observer.phase("teacher"):
                run.meet_teacher(policy)
        held_out = HeldOut(session, run.output)
        with session.observer.phase("evaluate"):
            held_out.score(policy, 0)
        session.report.say(run.cost())
        policies = Policies(RunFolder(output), policy)
        short = chosen.problems_per_cycle is not None
        statistics = Statistics(run.output, _STATISTICS_S if short else 0)
        with (
            closing(statistics),
            staying_workers(session, run.samples_in_cycle),
            session.report.briefly(short),
        ):
            for cycle in cycles:
                if policies.was_deleted(cycle):
                    held_out.score(None, cycle)
                    session.report.reused()
                    continue
                folder = CycleFolder(output, cycle)
                clock = StageTimer(folder.samples / SECONDS, partial(_phase, session, cycle))
                policies.archive_if_corrupt(cycle, session.report)
                if is_done := folder.is_skipped or is_trained(folder.adapter):
                    session.report.reused()
                else:
                    run.learn(policies, cycle, clock, began)
                policy = policies.of(cycle)
                keep_record(folder)
                clock.time("evaluate", partial(held_out.score, policy, cycle))
                if cycle >= policies.newest:  # else these are already ahead of this cycle
                    held_out.link_best()
                    record = statistics.add(cycle, held_out.scores)
                    best = held_out.best.cycle if held_out.scores else 0
                    policies.delete_older(cycle, chosen.keep_adapters, best)
                    if short and not is_done:
                        _report_step(session, record)
                if not short:  # their report is written at intervals
                    session.observer.ended(f"cycle {cycle}")
                # A run that went on from here has begun its next cycle, whatever the rule was then.
                # Samples that were drawn ahead, by the policy before, tell nothing of that.
                drawn = sampled_by(run.samples(cycle + 1)) == policy.digest
                if not drawn and cycle >= policies.newest and held_out.stops(cycle):
                    break
        if not CycleFolder(output, cycle).last_trained().number:
            raise HaloforgeError(
                f"raft: none of {cycle} cycles had anything to learn from: raise raft.cycles, or "
                "name another --output and raise raft.samples_per_prompt or run sft first"
            )
        return policies.of(cycle)


def _report_step(session: Session, record: dict[str, Any]) -> None:
    chosen = session.settings.raft
    line = step_line(record, chosen.cycles)
    if record["adapter"]:
        return session.report.say(line)
    return session.report.warn(
        f"{line}; warning: skipped, as it has too few samples to learn from "
        f"(raft.min_samples={chosen.min_samples})"
    )


@contextmanager
def _phase(session: Session, cycle: int, name: str) -> Iterator[None]:
    with session.report.under_way(name), session.observer.phase(name, cycle):
        yield


@dataclass(frozen=True)
class _Run(Opened):
    """The steps of a cycle. Each reads and writes files, so that any cycle can be resumed."""

    def meet_teacher(self, policy: Policy) -> None:
        """What a teacher does on the engines before the first cycle. In short cycles it answers
        all problems of the run now, since the engines could not change models at every step."""
        if self.objective.teacher:
            run = self.problems, self.run_id, self.output
            compare_teacher(self.session, self.objective.teacher, policy, *run)
        elif (
            self.teacher
            and self.rules.problems_per_cycle
            and isinstance(self.teacher.model, Policy)
        ):
            cycles = map(self.epochs.problems_of, range(1, self.rules.cycles + 1))
            problems = {each.problem_id: each for some in cycles for each in some}
            right = len(self.teacher.completions([*problems.values()], 0))
            self.session.report.say(f"raft: the teacher solves {right} of {len(problems)} problems")

    def learn(self, policies: Policies, cycle: int, clock: StageTimer, began: float) -> None:
        """Samples, selects and trains, or skips the cycle if it has nothing to learn from."""
        policy, sampler, plan = policies.of(cycle - 1), policies.sampler(cycle), self.plan(cycle)
        clock.time("sample_and_verify", partial(self.sample, sampler, cycle, plan))
        self.note_first_token(sampler, began, clock)
        selection = clock.time("select", partial(self.keep_best, sampler, cycle))
        if selection.rows < self.rules.min_samples:
            facts = self.facts(plan, selection, cycle, sampler)
            return record_skipped(CycleFolder(self.output, cycle), policy, facts)
        make_room_for_trainers(self.session)
        with self.ahead(policy, cycle + 1):
            return clock.time("train", partial(self.train, policy, plan, selection, cycle, sampler))

    def note_first_token(self, policy: Policy, began: float, clock: StageTimer) -> None:
        """Records the seconds from saving the policy to its first token, if it was saved in this
        attempt, which `began` then."""
        saved_at = (policy.folder / INFO_FILE).stat().st_mtime if policy.folder else began
        first = self.session.first_token_at(policy) if saved_at > began else None
        if first is not None:
            clock.note("saved_to_first_token", first - saved_at)

    def keep_best(self, policy: Policy, cycle: int) -> Selection:
        selection, problems = self._select(cycle), self.epochs.problems_of(cycle)
        if self.teacher:
            selection = taught(self.session, self.teacher, selection, problems)
        counts = selection.summary()
        self.session.report.detail(
            f"raft cycle {cycle}: {counts['share_above_threshold']:.0%} of {selection.samples} "
            f"samples {_reach(self.rules)}, {counts['share_kept']:.0%} are kept "
            f"({_list(selection.kept_outcomes)}); dropped: {_list(selection.dropped)}"
        )
        if selection.repairs:
            self.session.report.detail(
                f"raft cycle {cycle}: {selection.repaired} of {selection.repairs} repairs "
                f"succeed, {selection.kept_repairs} are kept"
            )
        if selection.earlier.unreadable:
            self.session.report.say(
                f"raft cycle {cycle}: left out is what was trained on in cycles "
                f"{', '.join(map(str, selection.earlier.unreadable))}: it cannot be read"
            )
        self.session.report.result(f"{selection.kept} kept")
        counted = selection.judged, selection.solved
        rates = difficulty.record_rates(
            self.output, cycle, problems, *counted, policy.digest, is_new=self.rates.has_added
        )
        self.rates.add(cycle, rates)
        self.session.observer.selected(counts, asdict(selection.health))
        for line in self.warnings(selection, cycle):
            self.session.report.warn(f"raft cycle {cycle}: warning: {line}")
        selection.require(self.rules.min_samples, self.rules.problems_per_cycle is not None)
        return selection

    def _select(self, cycle: int) -> Selection:
        """Selects in a separate process on this node, as its memory grows with the samples; but
        in this one for short cycles."""
        settings = self.session.settings
        options = self.rules, settings.verify, settings.seed, self.objective
        problems = [_with_one_test(problem) for problem in self.epochs.problems_of(cycle)]
        arguments = self.output.resolve(), cycle, problems, *options
        if self.rules.problems_per_cycle:
            selection = select(*arguments)
        else:
            node = ray.get_runtime_context().get_node_id()
            here = NodeAffinitySchedulingStrategy(node, soft=False)
            task = ray.remote(num_cpus=0, scheduling_strategy=here, name=f"select cycle {cycle}")
            failure = f"raft cycle {cycle}: selection stopped"
            [selection] = call([task(select).remote(*arguments)], failure)
        for path in (selection.path.with_name(DROPPED), selection.path):
            saved(path)  # `select` does not upload to object storage
        return selection

    def warnings(self, selection: Selection, cycle: int) -> list[str]:
        """Warnings before the cycle trains: signs of a collapse, faulty tests, too few steps."""
        folder, short = CycleFolder(self.output, cycle), self.rules.problems_per_cycle is not None
        lines = signs_of_collapse(folder, selection.health, short) if selection.samples else []
        if selection.faults:
            lines.append(f"{selection.faults}; fix them, or leave them out with raft.exclude")
        steps = StepPlan.of([1] * selection.rows, self.training).num_steps
        on_purpose = self.rules.problems_per_cycle or self.rules.cycles > FEW_STEPS
        if steps < FEW_STEPS and not on_purpose:
            lines.append(
                f"training makes only {plural(steps, 'step')}, too few to learn much from: in the "
                "next run raise raft.samples_per_prompt, raft.keep_top_percent or raft.epochs, or "
                "lower train.batch_size"
            )
        if steps > OFF_POLICY_STEPS and not (short or self.objective.best_only or cycle > 1):
            lines.append(
                f"{steps:,} steps of {self.rules.objective} on the samples of one policy are far "
                "off-policy; TRL makes 1 and verl 4: in the next run set raft.problems_per_cycle"
            )
        most, length = self.sampling.most_tokens, self.training.max_length
        if most >= length and (cycle == 1 or not short):
            lines.append(
                f"completions may have {most:,} tokens, but training truncates prompt and "
                f"completion at train.max_length={length:,}; raise that setting in the next run"
            )
        return lines

    def train(
        self, policy: Policy, planned: Plan, selection: Selection, cycle: int, sampler: Policy
    ) -> None:
        chosen, problems = self.rules, self.epochs.problems_of(cycle)
        own: dict[str, Any] = {"learning_rate": self.learning_rate(cycle)}
        steps = chosen.steps_per_cycle if chosen.problems_per_cycle else None
        if steps:  # the schedule runs over the cycles
            size = -(-self.samples_in_cycle // steps)  # at most; it decides the number of workers
            own |= {"schedule": "constant", "warmup_ratio": 0.0, "batch_size": size}
        tokenizer = self.session.tokenizer(policy.base)
        learned = f"that {_reach(chosen)}"
        if not self.objective.best_only:
            learned = f"the wrong ones too ({chosen.objective})"
        if chosen.teacher:
            name = chosen.teacher_model or (
                "a served model" if is_served(chosen.teacher) else Path(chosen.teacher).name
            )
            learned += f", with {name} as the teacher"
        if chosen.use_references:
            learned += ", and references"
        update_policy(
            self.session,
            policy,
            TrainingSet(
                selection.path,
                problems,
                self.system,
                tokenizer,
                end_of_turn=not self.objective.has_ratio,
                steps=steps,
            ),
            CycleFolder(self.output, cycle).adapter,
            self.training.model_copy(update=own),
            stage="raft",
            lineage=digest(self.run_id, cycle),
            cycle=cycle,
            system=self.system,
            data=f"{len(self.problems)} problems of `{Path(chosen.prompts).name}`, its own answers "
            f"{learned}.",
            objective=self.objective,
            sampler=sampler,
            questions=map(question_of, problems),
            facts=self.facts(planned, selection, cycle, sampler),
            optimizer=self.optimizer(cycle) if steps else None,
        )

    def learning_rate(self, cycle: int) -> float:
        if self.rules.problems_per_cycle:
            return learning_rate(cycle - 1, self.rules.cycles, self.training)
        return self.rules.learning_rate_of(cycle, self.training.learning_rate)

    def optimizer(self, cycle: int) -> tuple[Path | None, Path]:
        """The folders of the optimizer's state before and after `cycle`."""
        before = CycleFolder(self.output, cycle - 1).last_trained()
        state = before.samples / OPTIMIZER
        if before.number and not state.is_dir():
            self.session.report.warn(
                f"raft cycle {cycle}: warning: {state} was deleted, so the optimizer is reset"
            )
        return state if state.is_dir() else None, self.samples(cycle) / OPTIMIZER

    def facts(
        self, plan: Plan, selection: Selection, cycle: int, sampler: Policy
    ) -> dict[str, Any]:
        """What the cycle's record says of its samples."""
        return {
            "sampled_by": sampler.digest,
            "learning_rate": self.learning_rate(cycle),
            "plan": {**plan._asdict(), "problems": len(plan.problems)},
            "rounds": sizes(self.samples(cycle), len(plan.problems), self.rules),
            "budget_used_up": left_of(self.rules.budget, self.samples(cycle)).used_up,
            "selection": selection.summary(),
            "warnings": self.warnings(selection, cycle),
        }


def _with_one_test(problem: Problem) -> Problem:
    """With one that has input, if any has: selection asks no more, and tests may take gigabytes."""
    test = next((test for test in problem.tests if test.stdin.strip()), None)
    return problem.model_copy(update={"tests": [test] if test else problem.tests[:1]})


def _reach(chosen: RaftSettings) -> str:
    """The condition on answers that are trained on, as text."""
    if chosen.reward_threshold is None:
        return "pass their tests, or compile where there are none"
    return f"reach a reward of {chosen.reward_threshold:g}"


def _list(counts: dict[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in counts.items()) or "none"
