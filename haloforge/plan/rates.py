"""The speeds that a plan assumes, and how they are read from a run or from `make test-gpu`."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.plan.nodes import placement_for
from haloforge.schema import Problem
from haloforge.store.layout import CONFIG, ENVIRONMENT, LOGS, STATISTICS
from haloforge.store.run import read_record
from haloforge.system.placement import Cluster
from haloforge.tasks.task import Task

_ASSUMED_CPUS = 1024  # This CPU count is assumed for a run that did not record its hardware.
# These are rounded down from `python -m tests.perf.verdict_cost` on one core of a recent EPYC.
_VERDICTS_PER_CPU_S = {"python": 100, "rust": 10, "cpp": 6, "go": 14, "java": 14}
_RUN_S = 0.005  # Each further test of a program's output needs a sandbox of its own.


@dataclass(frozen=True)
class GpuSpeed:
    """What a GPU reaches in large matrix products in bf16, and in large copies."""

    name: str
    flops: float
    bytes_per_s: float


@dataclass(frozen=True)
class Rates:
    """The throughput figures from which hours are estimated. A rate of None is unknown."""

    engine: float | None
    """The tokens per second that one engine generates."""
    trainer: float | None
    """The tokens per second that one trainer trains on."""
    programs: float | None
    """The programs per second that one CPU judges."""
    answer_tokens: float
    """The mean length of a completion, in tokens."""
    kept: float | None = None
    """The fraction of a cycle's samples that are trained on. None means all that the settings
    allow."""
    source: str | None = None
    """The run or the proof in which the rates were measured, if any."""
    computed: tuple[str, ...] = ()
    """The names of the rates that were computed from a GPU's speed."""
    min_step_s: float = 0.0
    """The minimum seconds of an optimizer step, however few tokens it has."""
    turns: int = 1
    """The maximum turns per episode. Each turn runs one program, and the final verdict runs one
    more."""
    token_s: float = 0.0
    """The seconds per token when an engine generates only one sample, or 0 if that is unknown."""
    gpu: GpuSpeed | None = None
    """The measured speed of the GPU, from which unknown rates are computed, or None."""


def usual_verdict_rate(problems: Sequence[Problem]) -> float | None:
    """Returns the verdicts per CPU second to expect, or None if a problem has another language than
    the measured ones, or a project."""
    seconds = 0.0
    for problem in problems:
        if problem.test_command or problem.language not in _VERDICTS_PER_CPU_S:
            return None
        runs = len(problem.tests) if Task(problem).judge.has_stdio_tests else 1
        seconds += 1 / _VERDICTS_PER_CPU_S[problem.language] + (runs - 1) * _RUN_S
    return len(problems) / seconds if problems else None


def rates_of_proof(path: Path, model: str | None) -> tuple[dict[str, float], GpuSpeed]:
    """Returns the rates and the GPU's speed from the file of `make test-gpu`. Its rates are left
    out unless they are those of `model`."""
    try:
        proof = json.loads(path.read_text())
        rates = {name: float(proof["rates"][name]["measured"]) for name in ("engine", "trainer")}
        return rates if proof["model"] == model else {}, GpuSpeed(**proof["gpu"])
    except (ValueError, KeyError, TypeError):
        raise InputError(
            f"--rates-from {path}: expected the folder of a RAFT run, or the file of a "
            "`make test-gpu` that ran to its end on a GPU"
        ) from None


def measured_rates(run: Path, skipped: int = 0) -> dict[str, float]:
    """Returns the rates of a RAFT run, averaged over its cycles after the `skipped` first ones.

    Because sampling and judging overlap, the engines' rate is a lower bound.
    """
    path = run / STATISTICS
    try:
        records = json.loads(path.read_text())[skipped:]
        config = yaml.safe_load((run / CONFIG).read_text())
        engines, trainers = _workers(run, config)
        sampled = [r for r in records if r["generated_tokens"] and r["tokens_per_second"]]
        tokens = sum(r["generated_tokens"] for r in sampled)
        seconds = sum(r["generated_tokens"] / r["tokens_per_second"] for r in sampled)
        # Repairs are further attempts at failed samples, and their tokens are counted too.
        samples = sum(r["selection"]["samples"] + r["selection"].get("repairs", 0) for r in sampled)
        trained = sum(r["training"]["trained_tokens"] for r in records)
        training = sum(r["training"]["seconds"] for r in records)
        timed = [r for r in sampled if r.get("rollouts", {}).get("verifying_s")]
        judged = sum(r["selection"]["samples"] + r["selection"].get("repairs", 0) for r in timed)
        return {
            "programs": judged / (sum(r["rollouts"]["verifying_s"] for r in timed) or 1),
            "engine": tokens / seconds / engines,
            "answer": tokens / samples,
            "kept": sum(r["training"]["rows"] for r in sampled) / samples,
            "trainer": trained / training / trainers,
        }
    except OSError as error:
        raise InputError(
            f"--rates-from {run}: expected the folder of a RAFT run, but {error.filename} cannot "
            f"be read ({error.strerror})"
        ) from None
    except (ValueError, KeyError, TypeError, ZeroDivisionError):
        raise InputError(
            f"{path}: no cycle has token counts and timings; --rates-from needs a RAFT run with a "
            "finished cycle"
        ) from None


def _workers(run: Path, config: dict[str, Any]) -> tuple[int, int]:
    """Returns the numbers of engines and trainers that `run` had.

    If `config` does not set them, they are derived from the run's recorded hardware.
    """
    engines = config["rollout"]["engines"]
    trainers = config["train"]["workers"]
    if engines and trainers:
        return engines, trainers
    hardware = read_record(run / LOGS / ENVIRONMENT).get("hardware", {})
    cluster = Cluster(
        cpus=hardware.get("ray_cpus", _ASSUMED_CPUS),
        gpus=hardware.get("ray_gpus", 0),
        local_cores=1,
    )
    placement = placement_for(cluster, Settings.model_validate(config))
    return placement.engines, placement.trainers
