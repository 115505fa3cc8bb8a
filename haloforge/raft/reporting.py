"""Describes a run's cycles on the console and in the model card."""

from dataclasses import asdict
from pathlib import Path
from typing import Any

from haloforge.config.raft import RaftSettings
from haloforge.raft.context import RunContext
from haloforge.raft.select import Selection
from haloforge.raft.statistics import signs_of_collapse, step_line
from haloforge.runtime.sampling.engine_load import EngineLoad
from haloforge.store.layout import CycleFolder
from haloforge.store.storage import is_served
from haloforge.train.plan import StepPlan


def report_waiting(run: RunContext, load: EngineLoad) -> None:
    """Says once in a run how many more cores would keep the engines from waiting."""
    if "cores" not in run.advised and (advice := load.advice(run.session.fleet.max_actors)):
        run.advised.add("cores")
        run.session.report.say(f"raft: {advice}")


def report_selection(run: RunContext, selection: Selection) -> None:
    """Reports how many samples were kept and dropped, and any warnings about them."""
    report = run.session.report
    counts = selection.summary()
    title = f"raft cycle {selection.cycle}"
    if selection.training_reward is not None:
        report.detail(f"{title}/{run.config.cycles}: reward {selection.training_reward:.3f}")
    report.detail(
        f"{title}: {counts['share_above_threshold']:.0%} of {selection.samples} samples "
        f"{_condition(run.config)}, {counts['share_kept']:.0%} are kept "
        f"({_listed(selection.kept_outcomes)}); dropped: {_listed(selection.dropped)}"
    )
    if selection.repairs:
        report.detail(
            f"{title}: {selection.repaired} of {selection.repairs} repairs succeed, "
            f"{selection.kept_repairs} are kept"
        )
    # A cycle may also train on samples that earlier cycles kept, if their files can be read.
    if selection.earlier.unreadable:
        report.say(
            f"{title}: the training samples of cycles "
            f"{', '.join(map(str, selection.earlier.unreadable))} cannot be read, and are left out"
        )
    if selection.cycle == 1:  # Advice on batching prompts that share a prefix is given once.
        advice = run.epochs.grouping_advice(selection.health.mean_tokens)
        if advice:
            report.say(f"raft: {advice}")
    report.result(f"{selection.kept} kept")
    run.session.observer.selected(counts, asdict(selection.health))
    for line in selection_warnings(run, selection):
        report.warn(f"{title}: warning: {line}")


def selection_warnings(run: RunContext, selection: Selection) -> list[str]:
    """Returns the warnings to show before a cycle trains, for example that the policy seems to
    collapse, or that some problems have faulty tests."""
    folder = CycleFolder(run.output, selection.cycle)
    is_short = run.schedule.is_short
    lines = []
    if selection.samples:
        lines += signs_of_collapse(folder, selection.health, is_short, selection.samples)
    if selection.faults:
        lines.append(
            f"not scored: {selection.faults}; fix the tests, or leave these problems out with "
            "raft.exclude"
        )
    if selection.cycle == 1:
        lines += [
            f"the reward '{reward.column}' is 0 for every sample, so it teaches nothing; "
            "`halo-forge samples RUN --outcome passed --full` shows what it reported"
            for reward in run.session.settings.verify.rewards
            if selection.scores.get(reward.column) == 0
        ]
    # A cycle with fewer than `min_samples` samples to train on does not train at all.
    if selection.rows >= run.config.min_samples:
        # Only the number of optimizer steps is needed, so each sample gets a dummy length of 1.
        steps = StepPlan.of([1] * selection.rows, run.training).num_steps
        lines += run.schedule.step_warnings(steps, selection.cycle, run.objective)
    max_tokens = run.sampling.max_total_tokens
    max_length = run.training.max_length
    # Short cycles are many, so only the first of them gives this warning.
    if max_tokens >= max_length and (selection.cycle == 1 or not is_short):
        lines.append(
            f"completions may have {max_tokens:,} tokens, but training truncates prompt and "
            f"completion at train.max_length={max_length:,}; raise that setting in the next run"
        )
    return lines


def report_step(run: RunContext, record: dict[str, Any]) -> None:
    """Prints the one-line summary of a short cycle. `record` has the cycle's statistics, and its
    `adapter` is None if the cycle did not train."""
    line = step_line(record, run.config.cycles)
    if record["adapter"]:
        run.session.report.say(line)
    else:
        run.session.report.warn(
            f"{line}; warning: skipped training, because too few samples were good enough to "
            f"train on (raft.min_samples={run.config.min_samples}); if this is frequent, raise "
            "raft.samples_per_prompt in the next run"
        )


def describe_data(run: RunContext) -> str:
    """Returns a description of the training data for the model card."""
    config = run.config
    learned = f"that {_condition(config)}"
    if not run.objective.best_only:  # An objective such as GRPO also learns from wrong samples.
        learned = f"the wrong ones too ({config.objective})"
    if config.teacher:
        name = "a served model" if is_served(config.teacher) else Path(config.teacher).name
        learned += f", with {config.teacher_model or name} as the teacher"
    if run.session.settings.verify.compiler_fixes:
        learned += ", also after the compiler's fixes"
    if config.use_references:
        learned += ", and references"
    source = Path(config.prompts).name
    return f"{len(run.problems)} problems of `{source}`, its own answers {learned}."


def _condition(config: RaftSettings) -> str:
    """Returns, as a phrase, the condition that samples must meet to be trained on."""
    if config.reward_threshold is None:
        return "pass their tests, or compile where there are none"
    return f"reach a reward of {config.reward_threshold:g}"


def _listed(counts: dict[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in counts.items()) or "none"
