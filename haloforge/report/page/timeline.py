"""Plots worker utilization and throughput for a run's HTML report."""

from dataclasses import dataclass
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from haloforge.report.page import svg
from haloforge.report.page.activity import KINDS, Tally, Timeline, tallies, timeline
from haloforge.report.page.run import Run
from haloforge.report.page.steps import thinned
from haloforge.report.page.svg import Plot, Table, by_column
from haloforge.report.page.words import NONE, duration, figure, first_to_last, listed, percent

# This maps each kind of worker to the colour and the hatch pattern of its curve.
_LOOKS = {
    "engines": (svg.BLUE, None),
    "verifiers": (svg.ORANGE, "////"),
    "trainers": (svg.GREEN, "\\\\\\\\"),
}
# These phases get shorter labels, so that their names fit into the timeline's bars.
_PHASE_LABELS = {"sample_and_verify": "sample, verify", "engine_start": "start"}
# These are the heights of the middles of the two rows of bars, in a panel that is 2 high.
_STAGE_ROW_Y = 1.45
_PHASE_ROW_Y = 0.45
_CHARACTERS_PER_WIDTH = 120  # About this many characters of a label span the whole plot.
_MAX_JOINED_GAP = 0.01  # Bars with the same title are joined across this fraction of the width.
_UNITS = ((3600.0, "hours"), (60.0, "minutes"), (1.0, "seconds"))


@dataclass
class _StageBar:
    """The bar of one stage or cycle on the time axis."""

    title: str
    begin: float
    end: float


def activity(run: Run) -> Plot | None:
    """Plots the percentage of engines, verifiers and trainers that were busy over time."""
    bins = timeline(run.activity)
    if bins is None:
        return None
    unit_s, unit_name = _unit(bins)
    chart, axes = svg.canvas(svg.WIDE, 5.4, rows=5, ratios=[0.7, 1.6, 1.6, 1.6, 1])
    stage_panel = axes[0]
    worker_panels = axes[1:4]
    queue_panel = axes[4]
    _draw_stage_bars(stage_panel, bins, unit_s)
    for kind, panel in zip(KINDS, worker_panels, strict=True):
        colour, hatch = _LOOKS[kind]
        _draw_steps(panel, bins, 100 * bins.used[kind], unit_s, colour, hatch)
        svg.styled(panel, y=f"{kind}\n% busy", top=100)
        panel.set_yticks([0, 50, 100])
        if np.isnan(bins.used[kind]).all():
            panel.text(0.5, 0.5, "none", transform=panel.transAxes, ha="center", color=svg.MUTED)
    _draw_steps(queue_panel, bins, bins.queued, unit_s, svg.PURPLE)
    longest_queue = float(np.nanmax(np.append(bins.queued, 0.0)))  # It is 0 if all bins are NaN.
    top = max(1.0, longest_queue * 1.1)
    gaps_note = "; long pauses are omitted (striped)" if bins.gaps else ""
    svg.styled(
        queue_panel, y="verifier\nqueue", x=f"{unit_name} of recorded time{gaps_note}", top=top
    )
    for panel in axes:
        _mark_gaps(
            panel,
            bins,
            unit_s,
            facecolor="none",
            edgecolor=svg.MUTED,
            hatchcolor=svg.MUTED,
            hatch="//////",
        )
    stage_panel.set_xlim(0, bins.edges[-1] / unit_s)
    chart.align_ylabels(axes)
    finding = _utilization_finding(run)
    return svg.render_plot(
        chart, "timeline", "Utilization over time", finding, _idle_table(run), wide=True
    )


def _utilization_finding(run: Run) -> str:
    """Sums up how busy each kind of worker was, and which was idle the most."""
    total = Tally()
    for interval in run.activity:
        total.add(interval)
    used = {kind: share for kind in KINDS if (share := total.used(kind)) is not None}
    busy = listed([f"{kind} {percent(share, 0)}" for kind, share in used.items() if share])
    recorded = f"Over {duration(total.seconds)} recorded"
    finding = f"{recorded}, utilization while running: {busy or 'none'}."
    if len(used) > 1:
        idlest = min(used, key=lambda kind: used[kind])
        finding += f" The {idlest} were idle the most: {percent(1 - used[idlest], 0)} of the time."
    return finding


def _idle_table(run: Run) -> Table:
    """Returns a table of how much each kind of worker was idle, by stage and phase."""
    parts = tallies(run.activity)
    busy_shares = {kind: [each.used(kind) for each in parts.values()] for kind in KINDS}
    columns = {
        "stage": [title for title, _ in parts],
        "phase": [phase.replace("_", " ") or NONE for _, phase in parts],
        "recorded": [duration(each.seconds) for each in parts.values()],
        **{
            f"{kind} idle": [NONE if share is None else percent(1 - share, 0) for share in shares]
            for kind, shares in busy_shares.items()
        },
        "longest verifier queue": [
            f"{each.longest_queue:,}" if "verifiers" in each.capacity else NONE
            for each in parts.values()
        ],
        "cached verdicts": [f"{p.cached:,}" if p.cached else NONE for p in parts.values()],
    }
    # `words` is the number of leading columns that hold text instead of numbers.
    return by_column(f"Idle time by stage and phase ({NONE}: not running)", columns, words=2)


def _unit(bins: Timeline) -> tuple[float, str]:
    """Returns the seconds and the name of the largest time unit that fits three times into the
    timeline."""
    for unit_s, name in _UNITS:
        if bins.edges[-1] >= 3 * unit_s:
            return unit_s, name
    return _UNITS[-1]


def _draw_steps(
    axes: Axes, bins: Timeline, values: Any, unit_s: float, colour: str, hatch: str | None = None
) -> None:
    """Draws one value per time bin as a filled step curve, and leaves a gap for NaN."""
    # Each bin gets a point at both of its ends, so that its top is flat.
    x = np.repeat(bins.edges / unit_s, 2)[1:-1]
    y = np.repeat(values, 2)
    look: dict[str, Any] = {"facecolor": colour, "edgecolor": svg.HATCH, "hatch": hatch, "lw": 0.4}
    axes.fill_between(x, y, 0, where=~np.isnan(y), **look)


def _mark_gaps(axes: Axes, bins: Timeline, unit_s: float, **look: Any) -> None:
    """Draws a vertical stripe wherever a long pause was cut out of the timeline."""
    for gap in bins.gaps:
        axes.axvspan(gap.place / unit_s, (gap.place + gap.width) / unit_s, lw=0, **look)


def _draw_stage_bars(axes: Axes, bins: Timeline, unit_s: float) -> None:
    """Draws bars for the stages and cycles, and below them bars for their phases."""
    axes.set_ylim(0, 2)
    axes.set_yticks([])
    axes.grid(False)
    axes.spines[:].set_visible(False)
    axes.tick_params(bottom=False)
    width = bins.edges[-1] / unit_s
    stage_bars: list[_StageBar] = []
    for part in bins.parts:
        begin = part.begin / unit_s
        end = part.end / unit_s
        # Extend the previous bar if it has the same title and nearly touches this part.
        previous = stage_bars[-1] if stage_bars else None
        max_gap = _MAX_JOINED_GAP * width
        if previous and previous.title == part.title and begin - previous.end < max_gap:
            previous.end = end
        else:
            stage_bars.append(_StageBar(part.title, begin, end))
        phase = _PHASE_LABELS.get(part.phase, part.phase.replace("_", " "))
        _label(axes, phase, begin, end, _PHASE_ROW_Y, width)
    for bar in stage_bars:
        _label(axes, bar.title, bar.begin, bar.end, _STAGE_ROW_Y, width)
    # Each row is one object, because matplotlib needs a millisecond for every separate bar.
    phases = [(part.begin / unit_s, (part.end - part.begin) / unit_s) for part in bins.parts]
    stages = [(bar.begin, bar.end - bar.begin) for bar in stage_bars]
    edges: dict[str, Any] = {"edgecolor": svg.MUTED, "lw": 0.5}
    axes.broken_barh(phases, (_PHASE_ROW_Y - 0.4, 0.8), facecolor="none", **edges)
    axes.broken_barh(stages, (_STAGE_ROW_Y - 0.45, 0.9), facecolor=svg.LINE, **edges)


def _label(axes: Axes, text: str, begin: float, end: float, y: float, width: float) -> None:
    """Labels a bar with `text` if it fits, or else with the number at the end of `text` if that
    number fits."""
    max_chars = (end - begin) / width * _CHARACTERS_PER_WIDTH - 1  # One is left as a margin.
    if len(text) > max_chars:
        text = text.rpartition(" ")[2] if text[-1:].isdigit() else ""
    if text and len(text) <= max_chars:
        axes.text((begin + end) / 2, y, text, ha="center", va="center", fontsize=8, color=svg.INK)


def throughput(run: Run) -> Plot | None:
    """Plots tokens and programs per second of sampling and judging, for each cycle or benchmark."""
    # This maps each stage's name to its (tokens per second, programs per second).
    rates = {
        f"cycle {cycle.number}": (cycle.tokens_per_second, cycle.programs_per_second)
        for cycle in run.cycles
    }
    for name, result in run.results.items():
        measured = result.throughput
        if measured and measured.seconds:
            num_samples = sum(counts.n for counts in result.per_problem.values())
            programs = num_samples / measured.seconds
            rates[f"benchmark {name}".strip()] = measured.tokens_per_second, programs
    # Order the stages as they ran, which `run.counted` gives, and drop those without a token rate.
    with_token_rate = {name for name, (token_rate, _) in rates.items() if token_rate}
    rates = {name: rates[name] for name in (*run.counted, *rates) if name in with_token_rate}
    if not rates:
        return None
    tokens, samples = zip(*rates.values(), strict=True)
    chart, (upper, lower) = svg.canvas(svg.HALF, 3.6, rows=2)
    names = thinned(list(rates))
    shown_tokens, shown_samples = zip(*(rates[name] for name in names), strict=True)
    svg.bars(upper, range(len(names)), shown_tokens, width=0.6, fill=(svg.BLUE, ""))
    svg.bars(lower, range(len(names)), shown_samples, width=0.6, fill=(svg.ORANGE, "////"))
    svg.styled(upper, y="tokens/s")
    svg.styled(lower, y="programs/s")
    slant: dict[str, Any] = {"rotation": 30, "ha": "right"} if len(names) > 4 else {}
    svg.named_ticks(lower, names, most=9, **slant)
    finding = (
        f"{first_to_last(sorted(filter(None, tokens)), figure, 1)} tokens/s and "
        f"{first_to_last(sorted(each or 0 for each in samples), figure)} verified programs/s, "
        "from the slowest to the fastest. Engine startup is not included."
    )
    columns = {
        "stage": list(rates),
        "tokens/s": [figure(rate, 1) for rate in tokens],
        "programs/s": map(figure, samples),
    }
    table = by_column("Throughput during sampling and verification", columns)
    return svg.render_plot(chart, "throughput", "Throughput", finding, table)


def over_time(run: Run) -> Plot | None:
    """Plots tokens and programs per second over the course of the run."""
    bins = timeline(run.activity)
    if bins is None or not np.nansum(bins.tokens):
        return None
    unit_s, unit_name = _unit(bins)
    chart, (upper, lower) = svg.canvas(svg.HALF, 3.6, rows=2)
    middles = (bins.edges[:-1] + bins.edges[1:]) / 2 / unit_s
    upper.plot(middles, bins.tokens, color=svg.BLUE, linestyle="-", lw=1.2)
    lower.plot(middles, bins.samples, color=svg.VERMILION, linestyle="--", lw=1.2)
    for axes in (upper, lower):
        _mark_gaps(axes, bins, unit_s, color=svg.LINE)
    svg.styled(upper, y="tokens/s")
    svg.styled(lower, y="programs/s", x=f"{unit_name} of recorded time")
    peak_tokens = float(np.nanmax(bins.tokens))
    peak_samples = float(np.nanmax(bins.samples))
    finding = (
        f"Peak: {figure(peak_tokens, 1)} tokens/s and {figure(peak_samples)} verified programs/s."
    )
    parts = {at: each for at, each in tallies(run.activity).items() if each.tokens or each.samples}
    columns = {
        "stage": [title for title, _ in parts],
        "phase": [phase.replace("_", " ") or NONE for _, phase in parts],
        "tokens/s": [figure(each.tokens / each.seconds, 1) for each in parts.values()],
        "programs/s": [figure(each.samples / each.seconds) for each in parts.values()],
        "tokens": [f"{each.tokens:,}" for each in parts.values()],
        "programs": [f"{each.samples:,}" for each in parts.values()],
    }
    table = by_column("Throughput by stage and phase", columns, words=2)
    return svg.render_plot(chart, "over-time", "Throughput over time", finding, table)
