"""Plots of the training loss, the completions' lengths and the signs of a policy collapse.

Each public function returns one plot of a run's HTML report, or None if the run has no
data for it. A plot comes with a `finding`, which states its main numbers in a sentence,
and a table of its data.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from matplotlib.axes import Axes

from haloforge.report.page import svg
from haloforge.report.page.files import mapping, number
from haloforge.report.page.outcomes import of_cycles
from haloforge.report.page.run import Run, Step, Training
from haloforge.report.page.steps import has_short_cycles
from haloforge.report.page.svg import Plot
from haloforge.report.page.words import NONE, duration, figure, first_to_last, percent

_MAX_POINTS = 600
_FEW_STEPS = 80  # A curve with fewer steps than this has a marker at each step.
_MAX_TITLES = 14  # With more trainings than this, their titles would overlap.
_MAX_SUMMARIZED = 3  # With more trainings than this, the finding names only the first and last.
_QUANTILES = [0.05, 0.25, 0.5, 0.75, 0.95]


def loss(run: Run) -> Plot | None:
    """Plots the loss, gradient norm and learning rate by optimizer step. Successive trainings
    follow each other on the x axis."""
    trainings = [training for training in run.trainings if training.steps]
    if not trainings:
        return None
    if has_short_cycles(run):
        trainings = _with_cycles_joined(trainings)
    chart, (loss_axes, norm_axes, lr_axes) = svg.canvas(svg.WIDE, 5.2, rows=3, ratios=[2.2, 1, 1])
    # A label is removed when it is first used, so that the legend lists it only once.
    unused_labels = {"loss": "training loss", "eval_loss": "validation loss"}
    steps_before = 0
    for training in trainings:
        steps = training.steps
        shown = _thinned(steps)
        marker = "." if len(steps) < _FEW_STEPS else None
        styles: dict[str, dict[str, Any]] = {
            "loss": {"color": svg.BLUE, "marker": marker, "lw": 1.2},
            "grad_norm": {"color": svg.GREEN, "marker": marker, "lw": 1.2},
            "lr": {"color": svg.ORANGE, "lw": 1.4, "ls": "--"},
            "eval_loss": {"color": svg.ORANGE, "marker": "s", "ls": ":", "ms": 4},
        }
        for axes, metric, curve_steps in (
            (loss_axes, "loss", shown),
            (norm_axes, "grad_norm", shown),
            (lr_axes, "lr", shown),
            (loss_axes, "eval_loss", steps),  # Validations are rare, so none is left out.
        ):
            recorded = [step for step in curve_steps if getattr(step, metric) is not None]
            if recorded:
                x = [steps_before + step.step for step in recorded]
                y = [getattr(step, metric) for step in recorded]
                axes.plot(x, y, label=unused_labels.pop(metric, None), **styles[metric])
        end = steps_before + steps[-1].step
        title = _title(training) if len(trainings) <= _MAX_TITLES else ""
        _mark_training(loss_axes, lr_axes, steps_before, end, title)
        steps_before = end
    total_steps = steps_before
    loss_axes.set_xlim(0.5, total_steps + 0.5)
    svg.styled(loss_axes, y="nats per token")
    svg.styled(norm_axes, y="gradient norm")
    svg.styled(lr_axes, x="optimizer step (cumulative)", y="learning rate")
    lr_axes.ticklabel_format(axis="y", style="sci", scilimits=(-2, 3))
    svg.whole_numbers(lr_axes, range(1, total_steps + 1))
    has_validation_curve = "eval_loss" not in unused_labels
    if has_validation_curve:
        svg.legend(chart, loss_axes, columns=2)
    summarized = trainings if len(trainings) <= _MAX_SUMMARIZED else [trainings[0], trainings[-1]]
    losses = [
        f"{t.name} {figure(t.steps[0].loss, 3)} to {figure(t.steps[-1].loss, 3)}"
        for t in summarized
    ]
    finding = f"Loss from the first step to the last: {'; '.join(losses)}."
    table = _trainings_table(trainings)
    return svg.render_plot(chart, "loss", "Loss and learning rate", finding, table, wide=True)


def _thinned(steps: Sequence[Step]) -> list[Step]:
    """Returns at most about `_MAX_POINTS` evenly spaced steps, and always the last step."""
    stride = math.ceil(len(steps) / _MAX_POINTS)
    shown = list(steps[::stride])
    misses_last_step = (len(steps) - 1) % stride != 0
    if misses_last_step:
        shown.append(steps[-1])
    return shown


def _trainings_table(trainings: list[Training]) -> svg.Table:
    rates = [[s.lr for s in t.steps if s.lr is not None] for t in trainings]
    columns = {
        "training": map(_title, trainings),
        "rows": [_count(t.facts.get("rows")) for t in trainings],
        "steps": [f"{len(t.steps):,}" for t in trainings],
        "first loss": [figure(t.steps[0].loss, 3) for t in trainings],
        "last loss": [figure(t.steps[-1].loss, 3) for t in trainings],
        "peak learning rate": [f"{max(each):.2g}" if each else NONE for each in rates],
        "last learning rate": [f"{each[-1]:.2g}" if each else NONE for each in rates],
        "trained tokens": [_count(t.facts.get("trained_tokens")) for t in trainings],
        "time": [duration(number(t.facts.get("seconds"))) for t in trainings],
    }
    ratios = [mapping(t.facts.get("engine_ratio")) for t in trainings]
    # `engine_ratio` is a sampled token's probability in the trainer divided by that in the engine.
    if any(ratios):
        columns["trainer/engine probability ratio"] = [_mean_and_std(ratio) for ratio in ratios]
    return svg.by_column("Training runs", columns)


def _with_cycles_joined(trainings: list[Training]) -> list[Training]:
    """Joins the trainings of all cycles into one. This is for short cycles, which each take only a
    few steps on a batch of problems, and share an optimizer and a learning rate schedule."""
    # The cycles come last, after any SFT stage.
    others = [each for each in trainings if not each.name.startswith("cycle")]
    cycles = trainings[len(others) :]
    if not cycles:
        return others
    all_steps = (step for cycle in cycles for step in cycle.steps)
    steps = [replace(step, step=count) for count, step in enumerate(all_steps, 1)]
    summed = ("rows", "trained_tokens", "seconds")
    facts = {name: sum(number(c.facts.get(name)) or 0 for c in cycles) for name in summed}
    last_ratio = {"engine_ratio": cycles[-1].facts.get("engine_ratio")}
    rounded = {name: round(total) for name, total in facts.items()}
    return [*others, Training("all cycles", steps, rounded | last_ratio, cycles[-1].done)]


def _title(training: Training) -> str:
    return training.name if training.done else f"{training.name} (unfinished)"


def _mean_and_std(ratio: Mapping[str, Any]) -> str:
    mean, std = (number(ratio.get(name)) for name in ("mean", "std"))
    return NONE if mean is None else f"{figure(mean, 3)} ± {figure(std, 3)}"


def _count(value: Any) -> str:
    return f"{value:,}" if isinstance(value, int) else NONE


def _mark_training(loss_axes: Axes, lr_axes: Axes, begin: int, end: int, title: str) -> None:
    """Writes a training's title above its steps, and draws a line that separates it from the
    previous training."""
    if begin:
        for axes in (loss_axes, lr_axes):
            axes.axvline(begin + 0.5, color=svg.MUTED, lw=0.8, ls=":")
    if title:
        loss_axes.annotate(
            title,
            xy=((begin + end + 1) / 2, 1),
            xycoords=("data", "axes fraction"),
            xytext=(0, 2),
            textcoords="offset points",
            ha="center",
            fontsize=8.5,
            color=svg.INK,
        )


def lengths(run: Run) -> Plot | None:
    """Plots completion lengths by cycle or benchmark, as box plots with the mean. The whiskers show
    the 5th and 95th percentiles."""
    # `counted` has the statistics of the samples of each cycle, or of each benchmark if the run has
    # no cycles.
    counted = of_cycles(run, {name: c for name, c in run.counted.items() if c.mean_tokens})
    if not counted:
        return None
    chart, (axes,) = svg.canvas(svg.HALF, 3.3)
    quantiles = [counts.token_quantiles(_QUANTILES) for counts in counted.values()]
    line: dict[str, Any] = {"color": svg.INK, "linewidth": 0.9}
    axes.bxp(
        [dict(zip(("whislo", "q1", "med", "q3", "whishi"), q, strict=True)) for q in quantiles],
        positions=range(len(quantiles)),
        widths=0.5,
        patch_artist=True,
        showfliers=False,
        boxprops={"facecolor": svg.SKY, "edgecolor": svg.HATCH, "linewidth": 0.6},
        medianprops={"color": svg.HATCH, "linewidth": 1.8},
        whiskerprops=line,
        capprops=line,
    )
    means = [counts.mean_tokens or 0.0 for counts in counted.values()]
    axes.plot(range(len(means)), means, color=svg.ORANGE, marker="D", ls="--", label="mean")
    svg.room_for_bars(axes, len(counted))
    svg.named_ticks(axes, counted, most=10)
    svg.styled(axes, y="tokens per completion")
    svg.legend(chart, axes, columns=1)
    cut_off = [counts.cut_off / counts.samples for counts in counted.values()]
    finding = (
        f"Mean length {first_to_last(means, figure, 1)} tokens; {first_to_last(cut_off)} of the "
        "completions are truncated at the token limit. Boxes show quartiles, "
        "whiskers the 5th and 95th percentiles."
    )
    percentile_columns = {
        f"p{100 * level:.0f}": [str(of_stage[index]) for of_stage in quantiles]
        for index, level in enumerate(_QUANTILES)
    }
    columns = {
        "stage": counted,
        "mean": [figure(mean, 1) for mean in means],
        **percentile_columns,
        "truncated": map(percent, cut_off),
    }
    table = svg.by_column("Tokens per completion", columns)
    return svg.render_plot(chart, "lengths", "Completion lengths", finding, table)


_COLLAPSE_SIGNS = {
    "duplicates": "duplicate completions",
    "trivial": "trivial programs",
    "answer_entropy": "diversity per problem (entropy)",
}


def health(run: Run) -> Plot | None:
    """Plots the fractions of duplicate and trivial completions, and their diversity, by cycle.

    A trivial program, such as `int main(){}`, could not solve any problem. The diversity is the
    entropy of a problem's programs, scaled so that it is 0 if all are the same and 1 if all differ.
    """
    cycles = {cycle.number: cycle.health for cycle in run.cycles if cycle.health}
    if not cycles:
        return None
    chart, (axes,) = svg.canvas(svg.HALF, 3.3)
    for look, (name, label) in zip(svg.LOOKS, _COLLAPSE_SIGNS.items(), strict=False):
        values = {n: getattr(each, name) for n, each in cycles.items()}
        points = {n: 100 * value for n, value in values.items() if value is not None}
        axes.plot(list(points), list(points.values()), label=label, **look.of_line)
    svg.mark_changes(axes, (change.cycle for change in run.changes))
    svg.whole_numbers(axes, list(cycles))
    svg.styled(axes, x="RAFT cycle", y="%", top=104)  # Markers at 100% must not be cut off.
    svg.legend(chart, axes, columns=1)
    signs = cycles.values()
    finding = (
        f"{first_to_last([s.duplicates for s in signs])} of the completions are duplicates, and "
        f"{first_to_last([s.trivial for s in signs])} are trivial. The entropy of a problem's "
        f"completions is {first_to_last([s.answer_entropy for s in signs], figure)} "
        "(1 if all differ)."
    )
    columns = {
        "cycle": map(str, cycles),
        "duplicates": [percent(s.duplicates) for s in signs],
        "trivial": [percent(s.trivial) for s in signs],
        "completion entropy": [figure(s.answer_entropy) for s in signs],
        "mean tokens": [figure(s.mean_tokens, 1) for s in signs],
        "nats per token": [figure(s.nats_per_token) for s in signs],
    }
    table = svg.by_column("Collapse metrics", columns)
    return svg.render_plot(chart, "health", "Signs of a collapse", finding, table)
