"""Builds `summary.json`, which holds the measures of a run's models and their paired
differences.

A measure, such as pass@1, is an `Estimate`: a mean with the bounds `low` and `high` of its
confidence interval. A paired difference compares two models problem by problem. Problems without
tests have `nontrivial_rate` in place of pass@1. It is the fraction of samples that compile and are
not trivial. A trivial program prints nothing, or ignores its input.

The control continues SFT in place of RAFT, to show whether the reward itself helped.
"""

from collections.abc import Iterable, Mapping
from dataclasses import asdict
from itertools import combinations
from typing import Any

from haloforge.benchmark.compare import differences
from haloforge.benchmark.parts import parts
from haloforge.benchmark.passk import Estimate
from haloforge.benchmark.results import Result, faults_of
from haloforge.model.adapter import recorded_versions

Estimates = Mapping[str, Mapping[str, Estimate]]


def paired_name(later: str, earlier: str) -> str:
    """Returns the key of a paired difference, such as `raft_minus_base`."""
    return f"{later}_minus_{earlier}"


def pairs(names: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Returns all pairs of model names, with the later name first. If a pipeline has an SFT model,
    its control starts from that model, and so is not paired with the base model."""
    found = [(later, earlier) for earlier, later in combinations(names, 2)]
    if "sft" in names:
        return [pair for pair in found if pair != ("control", "base")]
    return found


def paired_differences(results: Mapping[str, Result]) -> dict[str, dict[str, Estimate]]:
    """Returns the differences for each pair of models, under keys such as `raft_minus_base`."""
    return {
        paired_name(later, earlier): differences(results[later], results[earlier])
        for later, earlier in pairs(results)
    }


def summarize(results: Mapping[str, Result], seed: int) -> dict[str, Any]:
    """Returns the contents of `summary.json`.

    It holds each model's measures and each pair's differences as `mean`, `low` and `high`. It also
    holds some fields of the results, each as a mapping from the model's name to its value.
    """
    # `shares` has the fractions of samples that had no code, were cut off, timed out or were
    # trivial.
    fields = ["shares", "outcomes", "sandbox_tiers", "infra_errors"]
    fields += ["problems", "samples", "samples_digest"]
    return {
        **as_json({name: result.measures for name, result in results.items()}),
        **as_json(paired_differences(results)),
        "trivial_rate": {name: result.shares["trivial"] for name, result in results.items()},
        **{key: {name: getattr(r, key) for name, r in results.items()} for key in fields},
        "at_fault": faults_of(results.values()),  # The ids of problems with faulty tests.
        "seeds": [seed],
        "versions": recorded_versions(),
    }


def as_json(estimates: Estimates) -> dict[str, Any]:
    """Converts the estimates to plain dicts for JSON."""
    return {
        name: {measure: asdict(estimate) for measure, estimate in measures.items()}
        for name, measures in estimates.items()
    }


def signed(estimate: Estimate) -> str:
    """Formats a difference and its interval in signed percentage points."""
    mean, low, high = (100 * x for x in (estimate.mean, estimate.low, estimate.high))
    return f"{mean:+.1f} [{low:+.1f}, {high:+.1f}]"


def _main_measure(estimates: Mapping[str, Estimate]) -> str | None:
    """Returns the name of the measure by which models are compared, or None if there is none."""
    return next((name for name in ("pass@1", "nontrivial_rate") if estimates.get(name)), None)


def control_sentence(differences: Estimates) -> str:
    """Returns a sentence that says whether RAFT beat the control (continued SFT), or an empty
    string if there is no control."""
    estimates = differences.get(paired_name("raft", "control"), {})
    measure = _main_measure(estimates)
    if measure is None:
        return ""
    difference = estimates[measure]
    if difference.low > 0:
        verdict = "beat"
    elif difference.high < 0:
        verdict = "lost to"
    else:
        verdict = "did not clearly beat"
    return f"The reward {verdict} continued SFT: {signed(difference)} points of {measure}."


def falls(results: Mapping[str, Result], compared: Iterable[tuple[str, str]]) -> list[str]:
    """Returns a sentence for each language or source on which the later model of a pair in
    `compared` is significantly worse."""
    return [
        f"{later} is significantly worse than {earlier} on {part.name}: "
        f"{signed(part.difference)} points of {part.measure}."
        for later, earlier in compared
        for part in parts(results[later], results[earlier])
        if part.difference.high < 0
    ]


def losses_line(by_set: Mapping[str, Mapping[str, Result]]) -> str:
    """Returns a line that names each checkpoint of a pipeline that is significantly worse than an
    earlier one, with the set of problems. Returns an empty string if there is none."""
    losses = []
    for source, results in by_set.items():
        for later, earlier in pairs(results):
            estimates = differences(results[later], results[earlier])
            measure = _main_measure(estimates)
            if later != "control" and measure and estimates[measure].high < 0:
                points = f"{signed(estimates[measure])} points of {measure}"
                losses.append(f"{later} than {earlier} on {source}, {points}")
    return f"Significantly worse: {'; '.join(losses)}." if losses else ""


def worse_sentence(differences: Estimates) -> str:
    """Returns a sentence if a pipeline's final model is significantly worse than its base model,
    and an empty string otherwise."""
    estimates = differences.get(paired_name("raft", "base"), {})
    measure = _main_measure(estimates)
    if measure is None or estimates[measure].high >= 0:
        return ""
    return (
        "Training made the model significantly worse on these problems: "
        f"{signed(estimates[measure])} points of {measure}."
    )
