"""Plots of the samples' outcomes and rewards, and of their selection for training.

A function returns None if the run has nothing to plot.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from haloforge.console.sanitize import visible
from haloforge.errors import InfraError
from haloforge.report.page import svg
from haloforge.report.page.columns import Counts
from haloforge.report.page.files import mapping, number
from haloforge.report.page.run import Run
from haloforge.report.page.steps import thinned
from haloforge.report.page.svg import Plot, short_names
from haloforge.report.page.words import figure, first_to_last, percent, span
from haloforge.schema import Outcome
from haloforge.schema.sample import EndReason
from haloforge.store.episodes import episode_counts

_LIMITS = (Outcome.TIMEOUT, Outcome.MEMORY_LIMIT, Outcome.OUTPUT_LIMIT)
_COMPILED = (Outcome.COMPILED, Outcome.COMPILED_WITH_WARNINGS)
# Each fill is a pair of a colour and a hatch pattern.
_GREEN = (svg.GREEN, "")
_SKY = (svg.SKY, "///")
_YELLOW = (svg.YELLOW, "+++")
_ORANGE = (svg.ORANGE, "xxx")
_BLUE = (svg.BLUE, "\\\\\\")
_VERMILION = (svg.VERMILION, "|||")
_PURPLE = (svg.PURPLE, "---")
# The neutral fills mainly mark failures that are not the model's fault.
_NEUTRAL_FILLS = [(svg.NOT_MODEL_FAULT, hatch) for hatch in ("xxxxxx", "\\\\\\", "///", "oo")]
# The outcomes and the fill of each segment of a stacked bar, from bottom to top.
_GROUPS: dict[str, tuple[tuple[str, ...], tuple[str, str]]] = {
    "passed": ((Outcome.PASSED,), _GREEN),
    "wrong answer": ((Outcome.WRONG_ANSWER,), _SKY),
    "over a limit": (_LIMITS, _YELLOW),
    "crashed": ((Outcome.RUNTIME_ERROR,), _ORANGE),
    "compiled, not run": (_COMPILED, _BLUE),
    "compile error": ((Outcome.COMPILE_ERROR,), _VERMILION),
    "no code": ((Outcome.NO_CODE,), _PURPLE),
    "broken tests": ((Outcome.PROBLEM_ERROR,), _NEUTRAL_FILLS[-1]),
    "infrastructure error": ((Outcome.INFRA_ERROR,), _NEUTRAL_FILLS[0]),
}
# The fills for rewards, in ascending order from 0 to 1.
_REWARD_FILLS = (_VERMILION, _PURPLE, _BLUE, _SKY, _GREEN)
_SELECTION_FILLS = (_GREEN, _VERMILION, _SKY, _YELLOW, _PURPLE, _BLUE, _ORANGE, *_NEUTRAL_FILLS)
_MAX_REWARDS = 12  # The plot of rewards shows at most this many distinct rewards.
_MAX_LABELLED_BARS = 10  # With more bars than this, there is no room for a mean above each.
_MEAN_DECIMALS = 3  # Sentences and the table of rewards give a mean with this many decimals.
# The heights of the charts, in inches.
_HEIGHT = 3.3
_OUTCOMES_HEIGHT = 3.6


def outcomes(run: Run) -> Plot | None:
    """Plots the outcomes of each cycle's samples, or of each benchmark's if there are no cycles."""
    title = "Outcomes of training samples" if run.cycles else "Outcomes"
    # The plot takes the page's full width, unless the benchmarks' plot stands beside it.
    return _plot_outcomes(
        of_cycles(run, run.counted), "outcomes", title, wide=not _benchmarks_beside_cycles(run)
    )


def benchmark_outcomes(run: Run) -> Plot | None:
    """Plots the outcomes of the benchmarks in a run that also has cycles.

    Benchmarks get a separate plot because they use different problems, so their bars are not
    comparable with the cycles' bars.
    """
    return _plot_outcomes(
        _benchmarks_beside_cycles(run), "benchmark-outcomes", "Outcomes of benchmark samples"
    )


def _benchmarks_beside_cycles(run: Run) -> dict[str, Counts]:
    """Returns the statistics of the benchmarks, or nothing if the run has no cycles."""
    return {
        stage: counts
        for stage, counts in run.counted.items()
        if run.cycles and not stage.startswith("cycle")
    }


def _plot_outcomes(
    counted: Mapping[str, Counts], key: str, title: str, wide: bool = False
) -> Plot | None:
    """Draws a stacked bar of outcomes for each cycle or benchmark in `counted`. `key` identifies
    the plot on the page."""
    if not counted:
        return None
    counts = counted.values()
    shares = {
        name: [sum(c.outcomes[o] for o in group) / c.samples for c in counts]
        for name, (group, _) in _GROUPS.items()
    }
    shares = {name: each for name, each in shares.items() if any(each)}
    fills = [_GROUPS[name][1] for name in shares]
    names = list(counted)
    chart, _ = svg.stacked(
        svg.WIDE if wide else svg.HALF,
        _OUTCOMES_HEIGHT,
        names,
        shares,
        fills,
        columns=4 if wide else 3,
        y="% of samples",
        top=100,
    )
    finding = _outcomes_finding(counted)
    kinds = [kind for kind in Outcome if any(c.outcomes[kind] for c in counts)]
    columns: dict[str, Iterable[str]] = {
        "stage": counted,
        "samples": [f"{c.samples:,}" for c in counts],
        **{kind: [f"{c.outcomes[kind]:,}" for c in counts] for kind in kinds},
    }
    table = svg.by_column("Samples by outcome", columns)
    return svg.render_plot(chart, key, title, finding, table, wide)


def _outcomes_finding(counted: Mapping[str, Counts]) -> str:
    """Returns a sentence on the shares of samples that compile and that pass. It compares the first
    cycle with the last, or lists each benchmark if there are no cycles."""
    counts = counted.values()
    compile_rates = [compiled(c) / c.judged if c.judged else None for c in counts]
    pass_rates = [c.outcomes[Outcome.PASSED] / c.judged if c.judged else None for c in counts]
    stages = list(zip(short_names(counted), compile_rates, pass_rates, strict=True))
    cycles = [
        (name, compiles, passes) for name, compiles, passes in stages if name.startswith("cycle")
    ]
    if not cycles:
        clauses = (
            f"{name}: {percent(compiles)} of the samples compile and {percent(passes)} pass"
            for name, compiles, passes in stages
        )
        return "; ".join(clauses) + "."
    names, cycle_compile_rates, cycle_pass_rates = zip(*cycles, strict=True)
    first = names[0].removeprefix("cycle ")
    last = names[-1].removeprefix("cycle ")
    return (
        f"Cycle {span(first, last)}: {first_to_last(cycle_compile_rates)} of the samples compile "
        f"and {first_to_last(cycle_pass_rates)} pass."
    )


def compiled(counts: Counts) -> int:
    """Returns the number of samples that compiled."""
    failed = counts.outcomes[Outcome.NO_CODE] + counts.outcomes[Outcome.COMPILE_ERROR]
    return counts.judged - failed


def of_cycles(run: Run, counted: Mapping[str, Counts]) -> dict[str, Counts]:
    """Selects the statistics to plot: the cycles, or the benchmarks if the run has no cycles.

    If there are many cycles, only an evenly spaced subset is returned.
    """
    names = thinned([n for n in counted if n.startswith("cycle")]) if run.cycles else counted
    return {name: counted[name] for name in names}


def rewards(run: Run) -> Plot | None:
    """Plots the distribution of rewards over the scored samples, and the mean reward."""
    counted = of_cycles(run, {name: c for name, c in run.counted.items() if c.rewards.total()})
    if not counted:
        return None
    levels = sorted({reward for c in counted.values() for reward in c.rewards})[:_MAX_REWARDS]
    shares = {
        f"{level:g}": [c.rewards[level] / c.rewards.total() for c in counted.values()]
        for level in levels
    }
    fills = [_reward_fill(level) for level in levels]
    names = list(counted)
    y_label = "% of verified samples"
    # The axis goes beyond 100% to leave room for the means above the bars.
    chart, axes = svg.stacked(
        svg.HALF, _HEIGHT, names, shares, fills, columns=6, y=y_label, top=112
    )
    axes.set_yticks(range(0, 101, 20))
    means = _mean_rewards(run, counted)
    trend = first_to_last(means, figure, _MEAN_DECIMALS)
    finding = f"Mean graded reward, {span(names[0], names[-1])}: {trend}."
    if len(counted) <= _MAX_LABELLED_BARS:
        look: dict[str, Any] = {"ha": "center", "va": "bottom", "fontsize": 8.5, "color": svg.INK}
        for x, mean in enumerate(means):
            axes.text(x, y=102, s=figure(mean), fontdict=look)  # The bars end at 100.
        finding += " The mean is shown above each bar."
    columns = {
        "stage": counted,
        "mean": [figure(mean, _MEAN_DECIMALS) for mean in means],
        **{level: map(percent, each) for level, each in shares.items()},
    }
    scores = {f"cycle {c.number}": mapping(c.selection.get("scores")) for c in run.cycles}
    for name in sorted(set().union(*scores.values())):
        values = [number(scores.get(stage, {}).get(name)) for stage in counted]
        columns[f"{visible(name)} score"] = [figure(value, _MEAN_DECIMALS) for value in values]
        finding += f" Mean {visible(name)} score: {first_to_last(values, figure, _MEAN_DECIMALS)}."
    table = svg.by_column("Fraction of verified samples at each reward", columns)
    return svg.render_plot(chart, "rewards", "Rewards", finding, table)


def _reward_fill(reward: float) -> tuple[str, str]:
    """Returns the fill of the nearest of 0, 0.25, 0.5, 0.75 and 1."""
    last_index = len(_REWARD_FILLS) - 1
    return _REWARD_FILLS[min(last_index, max(0, round(reward * last_index)))]


def _mean_rewards(run: Run, counted: Mapping[str, Counts]) -> list[float | None]:
    """Returns the mean reward of each stage in `counted`."""
    means = [counts.mean_reward for counts in counted.values()]
    if not mapping(run.settings.get("raft")).get("adaptive"):
        return means
    # Adaptive sampling gives extra samples to some problems, which biases the mean over all
    # samples. Use the mean reward that the cycle recorded instead.
    recorded_means = {
        f"cycle {cycle.number}": cycle.selection.get("mean_reward") for cycle in run.cycles
    }
    pairs = zip(map(recorded_means.get, counted), means, strict=True)
    return [mean if recorded is None else recorded for recorded, mean in pairs]


def selection(run: Run) -> Plot | None:
    """Plots the percentage of samples that were kept for training, and that each rule dropped."""
    cycles = thinned([cycle for cycle in run.cycles if cycle.selection.get("samples")])
    if not cycles:
        return None
    # The records come from stored files, so `mapping` turns a field that is no dict into {}.
    records = [cycle.selection for cycle in cycles]
    rules = dict.fromkeys(rule for each in records for rule in mapping(each.get("dropped")))
    dropped = {}  # This maps each rule's label to the number of samples that it dropped per cycle.
    for rule in rules:
        label = visible(str(rule)).replace("_", " ")
        dropped[label] = [mapping(record.get("dropped")).get(rule, 0) for record in records]
    kept = [each.get("kept", 0) for each in records]
    samples = [each["samples"] for each in records]
    shares = {
        name: [count / max(1, total) for count, total in zip(per_cycle, samples, strict=True)]
        for name, per_cycle in {"kept": kept, **dropped}.items()
    }
    names = [f"cycle {cycle.number}" for cycle in cycles]
    fills = _SELECTION_FILLS * 2  # The fills repeat if there are more rules than fills.
    chart, _ = svg.stacked(
        svg.HALF, _HEIGHT, names, shares, fills, columns=3, y="% of samples", top=100
    )
    finding = f"Kept for training: {first_to_last(shares['kept'])} of the samples"
    commonest_rule = max(dropped, key=lambda rule: sum(dropped[rule]), default="")
    finding += f". Most common reason for dropping: {commonest_rule}." if commonest_rule else "."
    numbers = {
        "cycle": [cycle.number for cycle in cycles],
        "samples": samples,
        "kept": kept,
        "also kept from earlier cycles": [
            mapping(r.get("earlier")).get("kept", 0) for r in records
        ],
        **{f"dropped: {rule}": each for rule, each in dropped.items()},
    }
    if any(record.get("repairs") for record in records):
        numbers["repairs"] = [record.get("repairs", 0) for record in records]
        numbers["repairs also kept"] = [r.get("kept_repairs", 0) for r in records]
    columns = {name: map("{:,}".format, each) for name, each in numbers.items()}
    table = svg.by_column("Samples kept, and samples dropped by the first matching rule", columns)
    return svg.render_plot(chart, "selection", "Sample selection", finding, table)


def episodes(run: Run) -> Plot | None:
    """Plots why the episodes of each cycle or benchmark ended, and lists how many turns they
    took."""
    episodes_by_stage = {}
    shown = {*of_cycles(run, run.counted), *_benchmarks_beside_cycles(run)}
    is_multi_turn = mapping(run.settings.get("rollout")).get("max_turns", 1) != 1
    if not is_multi_turn:
        return None
    for name in run.counted:
        with suppress(InfraError):  # The report already lists unreadable files.
            if name in shown and (counts := episode_counts(run.counted[name].shards)):
                episodes_by_stage[name] = counts
    if not episodes_by_stage:
        return None
    end_counts = [each.end_reasons for each in episodes_by_stage.values()]
    names = [*episodes_by_stage]
    colours = (_GREEN, _SKY, _YELLOW, _ORANGE, _PURPLE, _NEUTRAL_FILLS[0], _VERMILION)
    fills = zip(EndReason, colours, strict=True)
    fill_by_reason = {
        reason.value: fill for reason, fill in fills if any(reason in each for each in end_counts)
    }
    shares = {
        reason: [each.get(reason, 0) / sum(each.values()) for each in end_counts]
        for reason in fill_by_reason
    }
    chart, _ = svg.stacked(
        svg.WIDE,
        _HEIGHT,
        names,
        shares,
        [*fill_by_reason.values()],
        columns=6,
        y="% of episodes",
        top=100,
    )
    turns = [each.mean_turns for each in episodes_by_stage.values()]
    columns: dict[str, Iterable[str]] = {
        "stage": names,
        "mean turns": map(figure, turns),
        "most turns": [str(each.max_turns) for each in episodes_by_stage.values()],
        **{
            reason: [f"{each.get(reason, 0):,}" for each in end_counts] for reason in fill_by_reason
        },
    }
    trend = first_to_last(turns, figure, _MEAN_DECIMALS)
    finding = f"Mean number of turns, {span(names[0], names[-1])}: {trend}."
    table = svg.by_column("Turns, and episodes by the reason for their end", columns)
    return svg.render_plot(chart, "episodes", "Why episodes ended", finding, table, wide=True)
