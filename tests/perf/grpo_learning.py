"""What 40 steps of GRPO learn here and in TRL, from one start with the same settings (see
`grpo_sides`). Every tenth step of both is measured alike, on problems that neither trained on.

`python -m tests.perf.grpo_learning FOLDER [STEPS]` prints the curves and the paired difference at
the end, and draws `FOLDER/curves.png`. The same command resumes.
"""

import sys
from pathlib import Path

from matplotlib.figure import Figure

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.passk import estimate
from haloforge.runtime.session import Session
from tests.perf.grpo_sides import OURS, SAVE_EVERY, Work

SIDES = {OURS: "haloforge", "trl-8": "TRL"}
MEASURE = "pass@1"


def measured(work):
    """By side and step, the benchmark's result."""
    steps = range(SAVE_EVERY, work.steps + 1, SAVE_EVERY)
    with Session(work.settings()) as session:

        def result(model, name):
            return benchmark(session, session.policy(str(model)), work.folder / "benchmark" / name)

        start = result(work.start, "start")
        return {
            side: {0: start} | {n: result(work.adapter(side, n), f"{side}-{n}") for n in steps}
            for side in SIDES
        }


def draw(curves, path):
    figure = Figure(figsize=(6.4, 3.4), layout="constrained")
    axes = figure.subplots()
    for (side, points), marker in zip(curves.items(), "os", strict=True):
        minutes, found = zip(*points, strict=True)
        means, lows, highs = ([100 * getattr(e, n) for e in found] for n in ("mean", "low", "high"))
        [line] = axes.plot(minutes, means, marker=marker, label=SIDES[side])
        axes.fill_between(minutes, lows, highs, color=line.get_color(), alpha=0.15, linewidth=0)
    axes.set(xlabel="minutes from the start, on two cores", ylabel=f"held-out {MEASURE}, %")
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False, loc="lower right", title=f"every {SAVE_EVERY}th step, 95% interval")
    figure.savefig(path, dpi=130)


def main(folder, steps="40"):
    work = Work("demo", Path(folder), int(steps))
    work.prepare()
    ends = {side: [0.0, *work.step_ends(side)] for side in SIDES}
    results, curves = measured(work), {side: [] for side in SIDES}
    for side, by_step in results.items():
        for step, result in by_step.items():
            curves[side].append((ends[side][step] / 60, result.measures[MEASURE]))
            print(f"{SIDES[side]}, step {step}: {ends[side][step]:.0f} s, {curves[side][-1][1]}")
    ours, theirs = (by_step[work.steps] for by_step in results.values())
    names = sorted(ours.groups)
    differences = [ours.values[MEASURE][name] - theirs.values[MEASURE][name] for name in names]
    groups = [ours.groups[name] for name in names]
    print("ours minus TRL:", estimate(differences, groups, 10_000, seed=0, bounds=(-1, 1)))
    draw(curves, work.folder / "curves.png")


if __name__ == "__main__":
    main(*sys.argv[1:])
