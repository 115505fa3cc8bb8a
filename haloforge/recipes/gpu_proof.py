"""Tests and times haloforge on this machine's GPUs, and writes one file with the results.

    python -m haloforge.recipes.gpu_proof [--output FOLDER] [--set KEY=VALUE ...]

`make test-gpu` runs this. It runs the checks of `doctor`, and then the pipeline of
`recipe/gpu-proof`. The file `proof.json` is also written if one of them fails.
"""

import json
import subprocess
import sys
import time
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

import click

from haloforge.config import load_settings
from haloforge.config.plan import PlanSettings
from haloforge.doctor.gpu_use import Reading, measure_speed, use_during, watching_gpus
from haloforge.model.adapter import recorded_versions
from haloforge.plan.fit import plan
from haloforge.plan.memory import GB
from haloforge.plan.rates import measured_rates
from haloforge.runtime.memory import with_local_gpus
from haloforge.store.layout import ACTIVITY, CONFIG, LOGS, METRICS
from haloforge.store.run import write_atomic

RECIPE = "recipe/gpu-proof"
PROOF = "proof.json"
_KEPT_LINES = 40


@click.command(help=__doc__.partition("\n")[0])
@click.option("--output", type=click.Path(path_type=Path), default="runs/gpu-proof")
@click.option("--set", "assignments", multiple=True, help=f"Changes a setting of {RECIPE}.")
def main(output: Path, assignments: tuple[str, ...]) -> None:
    options = ["--config", RECIPE, *(f"--set={each}" for each in assignments)]
    run = output / "pipeline"
    commands = {
        "doctor": ["doctor", *options],
        "doctor --run": ["doctor", "--run", *options],
        # A resumed pipeline would skip the work that is to be timed.
        "pipeline": ["pipeline", "--fresh", "--output", str(run), *options],
    }
    proof: dict[str, Any] = {"ok": False, "versions": recorded_versions(), "commands": {}}
    try:
        with watching_gpus() as readings:
            for name, arguments in commands.items():
                proof["commands"][name] = _run(name, arguments, readings)
        if proof["commands"]["pipeline"]["exit_code"] == 0:
            proof |= _measurements(run, readings)
        proof["ok"] = not any(each["exit_code"] for each in proof["commands"].values())
    finally:
        write_atomic(output / PROOF, json.dumps(proof, indent=2) + "\n")
    click.echo("\n".join([*_summary(proof), f"All results are in {output / PROOF}."]))
    sys.exit(0 if proof["ok"] else 1)


def _run(name: str, arguments: Sequence[str], readings: Sequence[Reading]) -> dict[str, Any]:
    """Runs a command, and returns its exit code, its use of the GPUs and the JSON that it prints.
    Its progress is shown, and the last lines are kept if it fails."""
    click.echo(f"== halo-forge {name}", err=True)
    command = [sys.executable, "-m", "haloforge", *arguments, "--json"]
    began = time.time()
    with TemporaryFile("w+") as printed:
        with subprocess.Popen(
            command, stdout=printed, stderr=subprocess.PIPE, text=True
        ) as process:
            last_lines: deque[str] = deque(maxlen=_KEPT_LINES)
            for line in process.stderr or ():
                click.echo(line, err=True, nl=False)
                last_lines.append(line.rstrip())
        printed.seek(0)
        result = json.loads(printed.read() or "null")
    return {
        "exit_code": process.returncode,
        **use_during(readings, [(began, time.time())]),
        "result": result,
        "last_lines": list(last_lines) if process.returncode else [],
    }


def _measurements(run: Path, readings: Sequence[Reading]) -> dict[str, Any]:
    """Returns what the pipeline in `run` took, beside what `halo-forge plan` estimates for it."""
    settings = load_settings(run / "raft" / CONFIG)
    rates = measured_rates(run / "raft", skipped=1)  # The first cycle starts the workers.
    this_machine = PlanSettings(answer_tokens=rates["answer"])
    planned = plan(with_local_gpus(settings.model_copy(update={"plan": this_machine})))
    phases = {name: use_during(readings, times) for name, times in _phases(run).items()}
    measurements = {
        "model": settings.model,
        "phases": phases,
        "rates": {
            "engine": {"measured": rates["engine"], "planned": planned.rates.engine},
            "trainer": {"measured": rates["trainer"], "planned": planned.rates.trainer},
        },
    }
    engine, trainer = planned.memory.engine_gpu, planned.memory.trainer_gpu
    if not (engine and trainer and readings):
        return measurements
    steps = [row for path in run.glob(f"*/*/{METRICS}") for row in _rows(path)]
    return measurements | {
        "gpu": asdict(measure_speed()),
        "takes_turns": planned.placement.engines_sleep,
        "memory_gb": {
            "trainer": {
                "measured": max(step["memory_mb"] for step in steps) / 1024,
                "planned": sum(trainer.values()) / GB,
            },
            "gpu": {
                "measured": max(each["peak_memory_gb"] or 0 for each in phases.values()),
                "planned": max(sum(engine.values()), sum(trainer.values())) / GB,
            },
        },
    }


def _phases(run: Path) -> dict[str, list[tuple[float, float]]]:
    """Returns the intervals of Unix time that each phase of each stage took."""
    intervals = defaultdict(list)
    for row in _rows(run / LOGS / ACTIVITY):
        name = f"{row['stage']}: {row['phase'] or 'other'}"
        intervals[name].append((row["at"] - row["seconds"], row["at"]))
    return intervals


def _rows(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text().splitlines()]


def _summary(proof: dict[str, Any]) -> Iterator[str]:
    for name, command in proof["commands"].items():
        outcome = "failed" if command["exit_code"] else "passed"
        yield f"{name}: {outcome} in {command['seconds']:.0f} s"
    for name, phase in proof.get("phases", {}).items():
        share = phase["busy_share"]
        busy = "" if share is None else f", GPU {share:.0%} busy"
        yield f"  {name}: {phase['seconds']:.0f} s{busy}"
    for kind, unit in (("memory_gb", "GB"), ("rates", "tokens/s")):
        for name, pair in proof.get(kind, {}).items():
            planned = f", planned {pair['planned']:,.0f}" if pair["planned"] else ""
            yield f"{name}: {pair['measured']:,.0f} {unit}{planned}"
    if "gpu" not in proof:
        yield "Nothing was measured on a GPU."


if __name__ == "__main__":
    main()
