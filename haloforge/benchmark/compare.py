"""Compares the benchmark results of models, problem by problem."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.benchmark.passk import Estimate, estimate
from haloforge.benchmark.results import (
    ProblemCounts,
    Result,
    faults_of,
    on_common_problems,
    trained_on_in,
)
from haloforge.console.names import at_fault, seen_in_training
from haloforge.errors import InputError
from haloforge.store.layout import FINAL

Values = Mapping[str, Mapping[str, float]]
"""Each problem's value of each measure, as `values[measure][problem_id]`."""
# These benchmark settings are left out when the settings of two results are checked for
# differences. They are either checked separately or do not affect the samples.
_UNCOMPARED_SETTINGS = {"prompts", "suite", "protocol", "excluded", "k", "seed", "resamples"}


@dataclass(frozen=True)
class Pair:
    """The comparison of one model with the reference model, which is the first."""

    problems: int
    """The number of problems that both models were measured on."""
    differences: dict[str, Estimate]
    """This model's value minus the reference's value, for each measure."""
    wins: dict[str, tuple[float, float]]
    """The problems on which this model is better. Each has the pass rates of the reference and of
    this model, or their compile rates if the problem has no tests."""
    losses: dict[str, tuple[float, float]]
    """The problems on which this model is worse, in the same form as `wins`."""
    ties: int
    """The number of problems on which both models have the same rate."""


@dataclass(frozen=True)
class Comparison:
    """The comparison of several models with the first of them, which is the reference."""

    results: dict[str, Result]
    pairs: dict[str, Pair]
    """The comparison of each other model with the reference, by the other model's name."""
    warnings: list[str]
    """Warnings about incomplete results, and about differences in how the models were measured."""


def distinct_names(paths: Sequence[str]) -> list[str]:
    """Returns a name for each path, made of its last parts joined by `--`.

    It uses as few parts as are needed to make all names distinct. Raises InputError if a path is
    given twice.
    """
    parts = [Path(path).parts for path in paths]
    for length in range(1, max(map(len, parts)) + 1):
        names = ["--".join(part.strip("/") for part in path[-length:]) for path in parts]
        if len(set(names)) == len(names):
            return names
    twice = next(path for path in paths if paths.count(path) > 1)
    raise InputError(f"{twice}: given twice; list each model or result only once")


def with_short_names(comparison: Comparison) -> Comparison:
    """Returns the comparison with the shortest names that tell its models apart, for display.

    For example, `a--sft--final_model` and `b--cycle_3_final` become `sft` and `cycle_3_final`.
    Folders and JSON keep the names from `distinct_names`.
    """
    parts = {name: name.split("--") for name in comparison.results}
    for path in parts.values():
        # Every SFT run saves its model in a folder of this name, so the name says nothing.
        if len(path) > 1 and path[-1] == FINAL:
            path.pop()
    # Drop the last part for as long as all names share it, and none would become empty.
    while len({path[-1] for path in parts.values()}) == 1 and min(map(len, parts.values())) > 1:
        parts = {name: path[:-1] for name, path in parts.items()}
    # Use a name's last part if no other name ends in it, and all of its parts otherwise.
    ends = [path[-1] for path in parts.values()]
    short = {
        name: path[-1] if ends.count(path[-1]) == 1 else "/".join(path)
        for name, path in parts.items()
    }
    if len({*short.values()}) < len(short):
        return comparison
    return Comparison(
        results={short[name]: result for name, result in comparison.results.items()},
        pairs={short[name]: pair for name, pair in comparison.pairs.items()},
        warnings=comparison.warnings,
    )


def compare(results: Mapping[str, Result]) -> Comparison:
    """Compares each result to the first, leaving out problems with faulty tests. Raises InputError
    if there are fewer than two results, or if a result has no problem in common with the first."""
    results = on_common_problems(results)
    (reference_name, reference), *others = results.items()
    if not others:
        raise InputError(
            "a comparison needs at least two results; give the folders of two or more benchmarks"
        )
    pairs: dict[str, Pair] = {}
    warnings = [
        f"{name}: INCOMPLETE, {result.infra_errors} samples lost to infrastructure errors"
        for name, result in results.items()
        if not result.complete
    ]
    if faults := faults_of(results.values()):
        warnings.append(f"left out of all measures: {at_fault(faults)}")
    if trained := trained_on_in(results.values()):
        warnings.append(f"left out of all measures: {seen_in_training(trained)}")
    for name, result in others:
        pairs[name] = _pair(result, reference, f"{name} and {reference_name}")
        # The digest covers the problems' contents, and the keys of `groups` are their ids.
        if result.problems_digest != reference.problems_digest:
            if result.groups.keys() == reference.groups.keys():
                warnings.append(
                    f"{name}: its problems have the same ids as those of {reference_name}, but "
                    "different prompts or tests"
                )
            else:
                warnings.append(
                    f"{name}: its {result.problems} problems differ from the {reference.problems} "
                    f"of {reference_name}; the comparison uses only the {pairs[name].problems} "
                    "that they share"
                )
        actual = _conditions(result)
        expected = _conditions(reference)
        warnings += [
            f"{name} was measured with {_condition(actual, key)}, but {reference_name} with "
            f"{_condition(expected, key)}"
            for key in {**actual, **expected}
            if actual.get(key) != expected.get(key)
        ]
    return Comparison(results, pairs, warnings)


def differences(later: Result, earlier: Result) -> dict[str, Estimate]:
    """Returns the measures of `later` minus the measures of `earlier`, paired by problem.

    Raises InputError if the results have no problem in common.
    """
    settings = later.settings
    means = paired(later.values, earlier.values, later.groups, settings.resamples, settings.seed)
    if not means:
        raise InputError(
            f"{later.model} and {earlier.model} have no problem in common; benchmark both on the "
            "same problems"
        )
    return means


def paired(
    later: Values, earlier: Values, groups: Mapping[str, str], resamples: int, seed: int
) -> dict[str, Estimate]:
    """Returns the mean of `later` minus `earlier` for each measure, over their common problems.

    The interval is computed from the per-problem differences, so problems that are hard for both
    models do not widen it. `groups` maps each problem to its group of variants, which the bootstrap
    resamples together.
    """
    means = {}
    for measure, second in later.items():
        first = earlier.get(measure, {})
        if common := sorted(first.keys() & second.keys()):
            means[measure] = estimate(
                [second[problem] - first[problem] for problem in common],
                [groups[problem] for problem in common],
                resamples,
                seed,
                bounds=(-1.0, 1.0),
            )
    return means


def _pair(later: Result, first: Result, names: str) -> Pair:
    """Compares `later` with the reference `first`. `names` names both in an error message."""
    shares = {
        problem: _shares(first.per_problem[problem], counts)
        for problem, counts in later.per_problem.items()
        if counts.n and problem in first.per_problem and first.per_problem[problem].n
    }
    if not shares:
        raise InputError(
            f"{names}: no problem in common (they have {later.problems} and {first.problems} "
            "problems); benchmark both on the same problems"
        )
    wins = {problem: (old, new) for problem, (old, new) in shares.items() if new > old}
    losses = {problem: (old, new) for problem, (old, new) in shares.items() if new < old}
    ties = len(shares) - len(wins) - len(losses)
    return Pair(len(shares), differences(later, first), wins, losses, ties)


def _shares(first: ProblemCounts, later: ProblemCounts) -> tuple[float, float]:
    """Returns one problem's pass rate in each result, or its compile rates if it has no tests. `n`
    is the number of judged samples."""
    if first.tested and later.tested:
        return first.passed / first.n, later.passed / later.n
    return first.compiled / first.n, later.compiled / later.n


def protocol_of(result: Result) -> str | None:
    """Returns the name of the result's protocol. If none is recorded, it is `own` for a suite, and
    None for other problems."""
    protocol = result.settings.protocol
    if protocol:
        return protocol.name
    return "own" if result.settings.suite else None


def _condition(conditions: Mapping[str, Any], key: str) -> str:
    name = "system prompt" if key == "system" else key.replace("_", " ")
    value = conditions.get(key)
    if value is None:
        return f"no {name}"
    return f"{name} {value!r}" if key == "system" else f"{name} {value}"


def _conditions(result: Result) -> dict[str, Any]:
    """Returns the conditions under which a result was measured. If they differ between two results,
    the comparison may be unfair, and the user is warned."""
    return {
        "samples": result.samples,
        "system": result.config.get("system"),
        "protocol": protocol_of(result) or "own",
        "prompt_style": (result.settings.suite or {}).get("prompt_style"),
        **result.settings.model_dump(exclude=_UNCOMPARED_SETTINGS),
        "sandbox_tier": ", ".join(result.sandbox_tiers) or None,
        "toolchains": ", ".join(result.toolchains) or None,
        **result.limits,
    }
