"""What each variant of RAFT learns from one start: SFT once a seed, then a RAFT run for each, of
which all are measured alike. No bar: it says what to take.

`python -m tests.perf.objectives OUTPUT [VARIANT ...]`. A variant is an objective, with settings of
its own behind commas: `raft`, `grpo,raft.learning_rate=1e-4`. `--seeds` and `--set` are those of
`halo-forge study`, `--config` another recipe than the demo's. The same command resumes.

With `benchmark.attempts` a second table holds the repairs against as many independent samples, and
against those that take as many tokens.
"""

import json
from functools import partial
from importlib.resources import files
from itertools import groupby
from pathlib import Path
from statistics import mean

import click

from haloforge.benchmark.measure import benchmark
from haloforge.benchmark.passk import pass_at_k
from haloforge.benchmark.results import resampled_at_equal_tokens
from haloforge.cli.options import integers, set_option
from haloforge.cli.render.tables import estimates_table
from haloforge.config import load_settings
from haloforge.raft.cycle import raft
from haloforge.runtime.session import Session
from haloforge.stages.sft import sft
from haloforge.stages.study import pool
from haloforge.store.clock import StageTimer
from haloforge.store.layout import SECONDS, STATISTICS
from haloforge.train.objectives import OBJECTIVES

START = "sft"


def settings_for(config, seed, assignments, variant):
    objective, *own = ("raft" if variant == START else variant).split(",")
    flags = {"seed": seed, "raft.objective": objective}
    return load_settings(config, flags, [*assignments, *own])


def measured(settings, output):
    """Results by the names of `settings`: START, then the variants."""
    clock, results = StageTimer(output / SECONDS), {}
    # A session divides the cores once, and raft.overlap has a say in that.
    for _, (first, *others) in groupby(settings, lambda name: settings[name].raft.overlap):
        with Session(settings[first]) as session:
            base = session.policy(None)
            session.use_settings(settings[START])
            start = sft(session, base, output / START)
            for name in (first, *others):
                session.settings, last = settings[name], start
                session.engines.load(start)  # their start is no part of a variant's seconds
                if name != START:
                    last = clock.time(name, partial(raft, session, start, output / name))
                results[name] = benchmark(session, last, output / "benchmark" / name)
    return results


def cost(output, variant):
    """Seconds and generated tokens of a run."""
    cycles = json.loads((output / variant / STATISTICS).read_text())
    tokens = sum(cycle["generated_tokens"] for cycle in cycles)
    return StageTimer(output / SECONDS).seconds[variant], tokens


def repairs(results):
    """By way to spend the attempts, then by model, the chance of each problem to be solved."""
    ways = {"independent": {}, "same tokens": {}, "repaired": {}}
    for name, result in results.items():
        if result.repairs is not None:
            counts, attempts = result.per_problem, result.repairs.attempts
            chances = (
                [pass_at_k(each.n, each.passed, attempts) for each in counts.values()],
                resampled_at_equal_tokens([*counts.values()])[1],
                [each.repaired / each.n for each in counts.values()],
            )
            for way, values in zip(ways.values(), chances, strict=True):
                if values:  # none where the tokens allow more samples than were drawn
                    way[name] = dict(zip(counts, values, strict=True))
    return ways


def record(seed, values, groups):
    """As `halo-forge study` keeps a seed, of `values` by column, row and problem."""
    problems = {
        problem: {
            "group": groups[problem],
            "values": {
                column: {row: found[problem] for row, found in rows.items()}
                for column, rows in values.items()
            },
        }
        for problem in sorted(groups)
    }
    return {"seed": seed, "trivial_rate": dict.fromkeys(values, 0), "problems": problems}


def show(records, references):
    found = pool(records, 1000)
    against = tuple(f"_minus_{name}" for name in references)
    differences = {name: each for name, each in found.differences.items() if name.endswith(against)}
    print("\n".join(estimates_table(found.models, differences)), end="\n\n")


@click.command()
@click.argument("output", type=click.Path(path_type=Path))
@click.argument("variants", nargs=-1)
@click.option("--config", type=click.Path(path_type=Path))
@click.option("--seeds", default="0,1,2", callback=integers)
@set_option
def main(output, variants, config, seeds, assignments):
    config = config or Path(str(files("haloforge"))) / "recipes" / "demo.yaml"
    variants = variants or tuple(OBJECTIVES)
    learned, repaired, costs = [], [], {name: [] for name in variants}
    for seed in seeds:
        folder = output / f"seed_{seed}"
        chosen = partial(settings_for, config, seed, assignments)
        results = measured({name: chosen(name) for name in (START, *variants)}, folder)
        groups = results[START].groups
        learned.append(record(seed, {name: each.values for name, each in results.items()}, groups))
        show(learned, [START, variants[0]])
        if any(result.repairs for result in results.values()):
            repaired.append(record(seed, repairs(results), groups))
            show(repaired, ["independent", "same tokens"])
        print(f"seeds {[each['seed'] for each in learned]}; a run's mean:")
        for name, runs in costs.items():
            runs.append(cost(folder, name))
            seconds, tokens = map(mean, zip(*runs, strict=True))
            print(f"  {name}: {seconds:.0f} s, {tokens:,.0f} generated tokens", flush=True)


if __name__ == "__main__":
    main()
