"""Draws the validation scores of the reward steps and of the control in a pipeline's run.

    python -m tests.perf.wikisql_curve RUN docs/wikisql.png

The times include validation on both sides, as the control's budget does.
"""

import json
import sys
from pathlib import Path

from matplotlib.figure import Figure

from haloforge.benchmark.results import RESULTS, read_result
from haloforge.store.layout import SECONDS, START_EVAL, STATISTICS, CycleFolder


def score(folder):
    return read_result(folder / RESULTS).measures["pass@1"]


def reward_steps(run):
    minutes = 0
    for record in json.loads((run / STATISTICS).read_text()):
        phases = ("sample_and_verify", "select", "train", "evaluate")
        minutes += sum(record["seconds"].get(name, 0) for name in phases) / 60
        if record["held_out"]:
            yield minutes, score(CycleFolder(run, record["cycle"]).evaluation)


def continued_sft(run):
    minutes = 0
    for name, seconds in json.loads((run / SECONDS).read_text()).items():
        minutes += seconds / 60
        phase, number = name.split()
        if phase == "evaluate":
            yield minutes, score(run / f"round_{number}_eval")


def main(run, image):
    start = 0, score(run / "raft" / START_EVAL)
    curves = {
        "reward steps on questions with only their answers": reward_steps(run / "raft"),
        "control: more SFT on the 64 queries": continued_sft(run / "control"),
    }
    figure = Figure(figsize=(6.4, 3.0), layout="constrained")
    axes = figure.subplots()
    for (label, points), marker in zip(curves.items(), "os", strict=True):
        minutes, scores = zip(start, *points, strict=True)
        means, lows, highs = (
            [100 * getattr(each, name) for each in scores] for name in ("mean", "low", "high")
        )
        [line] = axes.plot(minutes, means, marker=marker, label=label)
        axes.fill_between(minutes, lows, highs, color=line.get_color(), alpha=0.15, linewidth=0)
    axes.set(xlabel="minutes after SFT, on two CPU cores", ylabel="validation accuracy, %")
    axes.set_ylim(25, 70)
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False, loc="lower right")
    figure.savefig(image, dpi=130)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
