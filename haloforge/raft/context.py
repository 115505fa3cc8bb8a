"""Opens a new or resumed RAFT run: checks its inputs, computes its identity and stores it.

A run can only be resumed with the same identity.
"""

import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from haloforge.config import Settings, save_settings
from haloforge.console.progress import Report
from haloforge.errors import InputError
from haloforge.model.policy import Policy
from haloforge.raft import curriculum
from haloforge.raft.changes import CHANGES, Change, accept_change, stored_changes
from haloforge.raft.lengths import fitting_problems
from haloforge.raft.rollouts import Rollouts
from haloforge.raft.schedule import CycleSchedule, schedule_of
from haloforge.raft.stage_settings import (
    raft_objective,
    raft_sampling,
    raft_training,
    with_original_defaults,
)
from haloforge.raft.teacher_checks import teacher_of
from haloforge.raft.teacher_completions import Teacher
from haloforge.raft.weak_problems import without_weak_problems
from haloforge.rollout.settings import Sampling
from haloforge.runtime.policy_update import check_trainable
from haloforge.runtime.prompts import require_sql_prompts_as_trained
from haloforge.runtime.readiness import check_judges
from haloforge.runtime.sampling.server_source import ModelServer
from haloforge.runtime.session import Session
from haloforge.schema import Problem
from haloforge.store.problems_table import PROBLEMS, add_problems, write_problems
from haloforge.store.run import (
    Identity,
    claim_run,
    identity_of,
    open_run,
    store_identity,
    stored_identity,
)
from haloforge.tasks.problems import (
    prompts_digest,
    store_problems,
    training_problems,
    with_notes_as_stored,
)
from haloforge.tasks.visible_tests import visible_warning
from haloforge.train.objectives import Objective, contents_of
from haloforge.train.settings import SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS, TrainSettings

# Most settings are part of a run's identity only if they differ from their defaults. These always
# are, so that runs of the first release keep their identity.
_ALWAYS_IDENTITY = {"samples_per_prompt", "reward_threshold", "keep_top_percent"}
# These settings are left out of a run's identity. Either the identity has their contents instead,
# or they do not affect the training data.
_NO_IDENTITY = {
    *("limit", "difficulty", "exclude", "prompts", "checkpoint", "history"),
    *("temperature", "epochs", "learning_rate", "objective"),
    *("output", "cycles", "min_samples", "eval_prompts", "eval_samples", "patience", "budget"),
    *("overlap", "eval_every", "keep_adapters", "teacher", "teacher_model"),
    *("filter_overlong_prompts", "train_on_truncated", "allow_weak_tests", "with_changes"),
}


@dataclass(frozen=True)
class RunContext(Rollouts):
    """The problems, settings and objective that all cycles of a run share.

    The base class samples and judges completions. It has the fields `session`, `config` (the `raft`
    settings), `problems`, `sampling`, `run_id` and `output`.
    """

    system: str | None
    """The system prompt."""
    training: TrainSettings
    objective: Objective
    teacher: Teacher | None = None
    """The source of correct completions for unsolved problems: a teacher model, the reference
    solutions or the compiler's fixes. It is None if the run uses none, or distills from a model."""
    advised: set[str] = field(default_factory=set, init=False)
    """The subjects on which the user has had advice, which is given only once."""

    @property
    def schedule(self) -> CycleSchedule:
        new_rates = [change.cycle for change in self.changes if change.has_new_rate]
        return schedule_of(self.config, first_cycle=max(new_rates, default=1))

    @classmethod
    def open(cls, session: Session, policy: Policy, output: Path, fresh: bool) -> Self:
        """Checks the inputs, and begins or resumes the run in `output`. Raises InputError if that
        folder holds another run, unless `fresh` is set, which archives the old run."""
        settings = session.settings if fresh else with_original_defaults(session.settings, output)
        # The checks come before the run is stored, so that following their advice needs no --fresh.
        inputs = _check_inputs(session, settings, policy, output, fresh)
        identity = _identity(inputs, policy)
        history = _read_history(session.report, inputs, output)
        if history:
            identity["history"] = history.digest
        if inputs.num_excluded:
            identity["excluded"] = inputs.num_excluded
        if inputs.num_weak:
            identity["weak_problems"] = inputs.num_weak
        if inputs.num_overlong:
            identity["overlong_prompts"] = inputs.num_overlong
        _report_problems(session.report, inputs)
        claim_run(output, fresh)
        changes = _with_new_change(session.report, inputs, identity, policy, output)
        run_id = open_run(output, identity, noted=_noted(policy, changes))
        _store_inputs(session.report, inputs, history, output)
        if changes:
            add_problems(output, inputs.problems)
        return cls._build(session, inputs, policy, run_id, output)

    @classmethod
    def _build(
        cls, session: Session, inputs: "_Inputs", policy: Policy, run_id: str, output: Path
    ) -> Self:
        config = inputs.settings.raft
        objective = raft_objective(config, inputs.sampling)
        if objective.kl_coef:
            objective.start = policy  # The KL penalty pulls towards the starting policy.
        verify = inputs.settings.verify
        teacher = None
        if objective.has_teacher and isinstance(inputs.teacher, Policy):
            objective.teacher = inputs.teacher
        elif inputs.teacher is not None or config.use_references or verify.compiler_fixes:
            teacher = Teacher(
                session,
                model=inputs.teacher,
                problems=inputs.problems,
                sampling=inputs.sampling,
                system=inputs.system,
                run_id=run_id,
                output=output,
            )
        return cls(
            session=session,
            config=config,
            problems=inputs.problems,
            sampling=inputs.sampling,
            run_id=run_id,
            output=output,
            changes=stored_changes(output),
            system=inputs.system,
            training=inputs.training,
            objective=objective,
            teacher=teacher,
        )


@dataclass(frozen=True)
class _Inputs:
    """The inputs of a run, after they have passed all checks."""

    settings: Settings
    problems: list[Problem]
    sampling: Sampling
    training: TrainSettings
    system: str | None
    teacher: Policy | ModelServer | None
    num_excluded: int
    """The number of problems that `raft.exclude` left out."""
    num_weak: int
    """The number of problems that were left out because they reward wrong programs."""
    num_overlong: int
    """The number of problems that `raft.filter_overlong_prompts` left out."""


def _check_inputs(
    session: Session, settings: Settings, policy: Policy, output: Path, fresh: bool
) -> _Inputs:
    """Reads the problems, and checks that the policy can be trained on them with these settings."""
    begun = output if not fresh and stored_identity(output) else None
    chosen, num_excluded = training_problems(settings.resuming(begun))
    if begun:
        chosen = with_notes_as_stored(chosen, begun)
    problems, left_out = without_weak_problems(chosen, settings, begun)
    if left_out:
        session.report.say(f"raft: {left_out}")
    # Warn about problems whose prompts show all of their tests.
    if warning := visible_warning(filter(settings.verify.is_tested, problems)):
        session.report.say(f"raft: warning: {warning}")
    sampling = raft_sampling(settings)
    training = raft_training(settings)
    check_trainable(policy, training)
    schedule_of(settings.raft).check(training)
    _check_episode_length(sampling, training)
    teacher = teacher_of(session, policy)
    fitting = fitting_problems(
        session,
        policy,
        problems,
        teacher=teacher if isinstance(teacher, Policy) else None,
        resumed=begun,
    )
    session.check_memory(policy, "engines", "trainers")
    check_judges(session, fitting)
    if begun is None:
        require_sql_prompts_as_trained(policy, fitting, settings.sql)
    return _Inputs(
        settings=settings,
        problems=fitting,
        sampling=sampling,
        training=training,
        system=policy.system_prompt(settings.system),
        teacher=teacher,
        num_excluded=num_excluded,
        num_weak=len(chosen) - len(problems),
        num_overlong=len(problems) - len(fitting),
    )


def _check_episode_length(sampling: Sampling, training: TrainSettings) -> None:
    """Raises InputError if training would truncate episodes."""
    if sampling.episodes and training.max_length < sampling.episodes.max_model_len:
        raise InputError(
            f"train.max_length={training.max_length} would cut off the end of long episodes; "
            f"set it to rollout.max_model_len, which is {sampling.episodes.max_model_len}"
        )


def _identity(inputs: _Inputs, policy: Policy) -> Identity:
    """Returns the values that determine the samples of every cycle. The number of cycles is not
    among them, so that a finished run can be extended."""
    settings = inputs.settings
    config = settings.raft
    identity: Identity = {
        "what": "raft",
        "problems": prompts_digest(inputs.problems),
        "policy": policy.identity,
        "seed": settings.seed,
        "system": inputs.system,
        "sampling": identity_of(inputs.sampling),
        "selection": {
            **config.model_dump(include=_ALWAYS_IDENTITY),
            **identity_of(config, _ALWAYS_IDENTITY | _NO_IDENTITY),
        },
        "verify": settings.verify.verdict_identity(),
        "train": identity_of(inputs.training, SETTINGS_WITHOUT_EFFECT_ON_WEIGHTS),
    }
    if config.keeps_truncated:
        identity["selection"]["train_on_truncated"] = True
    if config.objective != "raft":
        identity["objective"] = contents_of(config.objective)
    if inputs.teacher is not None:
        identity["teacher"] = inputs.teacher.digest
    return identity


def _noted(policy: Policy, changes: list[Change]) -> Identity:
    """Returns what is stored beside the run's identity, and is not part of its id."""
    listed = {CHANGES: [change._asdict() for change in changes]} if changes else {}
    return {"weights": policy.digest, **listed}


def _with_new_change(
    report: Report, inputs: _Inputs, identity: Identity, policy: Policy, output: Path
) -> list[Change]:
    """Returns the run's changes. If `identity` is new and may replace the stored one, it does."""
    changes = stored_changes(output)
    as_stored = json.loads(json.dumps(identity | _noted(policy, [])))
    change = accept_change(output, as_stored, inputs.settings, inputs.problems)
    if change:
        report.say(f"raft: changed from cycle {change.cycle} on: {'; '.join(change.lines)}")
        changes.append(change)
        store_identity(output, identity | _noted(policy, changes))
    return changes


def _read_history(report: Report, inputs: _Inputs, output: Path) -> curriculum.History | None:
    """Reads and reports the problems' pass rates from an earlier run, if the setting
    `raft.history` names a source for them."""
    source = inputs.settings.raft.history
    if not source:
        return None
    history = curriculum.read_history(source, inputs.problems, output)
    report.say(
        f"raft: read {len(history.rates)} pass rates from {source}; ignored {history.changed} "
        f"problems that have changed and {history.unknown} that are not in this run"
    )
    return history


def _report_problems(report: Report, inputs: _Inputs) -> None:
    """Reports how many problems the settings have left out."""
    if inputs.num_excluded:
        report.say(
            f"raft: {inputs.num_excluded} problems left out, as listed in "
            f"{inputs.settings.raft.exclude}"
        )
    if inputs.num_overlong:
        total = len(inputs.problems) + inputs.num_overlong
        report.say(
            f"raft: {inputs.num_overlong:,} of {total:,} problems left out, as their prompts are "
            "too long (raft.filter_overlong_prompts)"
        )


def _store_inputs(
    report: Report, inputs: _Inputs, history: curriculum.History | None, output: Path
) -> None:
    """Writes the pass rates, the settings and the problems to the run's folder."""
    num_corrupt = curriculum.repair_rates(output)
    if num_corrupt:
        report.say(
            f"raft: {num_corrupt} pass rates in {output / curriculum.PASS_RATES} cannot be read; "
            "the curriculum ignores them"
        )
    if history:
        curriculum.record_history(output, history)
    save_settings(inputs.settings, output)
    # The prompts of a run that began without storing its problems may differ from today's.
    if not (output / PROBLEMS).exists() or stored_changes(output):
        store_problems(output, inputs.settings.raft.prompts, inputs.settings)
    write_problems(output, inputs.problems)
