"""Comparison of models problem by problem."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from haloforge.benchmark.passk import Estimate, estimate
from haloforge.benchmark.results import ProblemCounts, Result, alike, faults_of, read_result
from haloforge.console.names import at_fault
from haloforge.errors import InputError
from haloforge.store.layout import FINAL

Values = Mapping[str, Mapping[str, float]]
# Settings that do not affect the samples.
_NO_CONDITION = {"prompts", "suite", "protocol", "excluded", "k", "seed", "resamples"}


@dataclass(frozen=True)
class Pair:
    """A model compared to the first one.

    `problems` counts those in common. `wins` and `losses` have the share of right samples (of
    compiled ones without tests) of the first and this model; it is equal on `ties` problems.
    """

    problems: int
    differences: dict[str, Estimate]
    wins: dict[str, tuple[float, float]]
    losses: dict[str, tuple[float, float]]
    ties: int


@dataclass(frozen=True)
class Comparison:
    """Results by name, and `pairs` by the names of all but the first, the reference. `warnings`
    list differences in how they were measured."""

    results: dict[str, Result]
    pairs: dict[str, Pair]
    warnings: list[str]


def read_results(paths: Sequence[Path]) -> dict[str, Result]:
    """The results in these folders by distinct names. Raises InputError as `read_result`, and for a
    folder that is given twice."""
    results = [read_result(path) for path in paths]
    folders = [path if path.is_dir() else path.parent for path in paths]
    names = distinct_names([str(folder.absolute()) for folder in folders])
    return dict(zip(names, results, strict=True))


def distinct_names(paths: Sequence[str]) -> list[str]:
    """For each path as few of its last parts as make all names distinct, joined by `--`.

    Raises InputError for a path that is given twice.
    """
    parts = [Path(path).parts for path in paths]
    for length in range(1, max(map(len, parts)) + 1):
        names = ["--".join(part.strip("/") for part in path[-length:]) for path in parts]
        if len(set(names)) == len(names):
            return names
    twice = next(path for path in paths if paths.count(path) > 1)
    raise InputError(f"{twice}: given twice")


def with_short_names(comparison: Comparison) -> Comparison:
    """The comparison with the shortest names that tell its models apart, for people to read.
    Folders and JSON keep those of `distinct_names`."""
    parts = {name: name.split("--") for name in comparison.results}
    for each in parts.values():
        if len(each) > 1 and each[-1] == FINAL:
            each.pop()
    while len({each[-1] for each in parts.values()}) == 1 < min(map(len, parts.values())):
        parts = {name: each[:-1] for name, each in parts.items()}
    ends = [each[-1] for each in parts.values()]
    short = {
        name: each[-1] if ends.count(each[-1]) == 1 else "/".join(each)
        for name, each in parts.items()
    }
    if len({*short.values()}) < len(short):
        return comparison
    return Comparison(
        results={short[name]: result for name, result in comparison.results.items()},
        pairs={short[name]: pair for name, pair in comparison.pairs.items()},
        warnings=comparison.warnings,
    )


def compare(results: Mapping[str, Result]) -> Comparison:
    """Compares each result to the first, without problems with faulty tests. Raises InputError for
    fewer than two results, and where two have no problem in common."""
    results = alike(results)
    (reference, first), *others = results.items()
    if not others:
        raise InputError("give two results or more to compare")
    pairs: dict[str, Pair] = {}
    warnings = [
        f"{name}: INCOMPLETE, {result.infra_errors} samples lost to infrastructure errors"
        for name, result in results.items()
        if not result.complete
    ]
    if faults := faults_of(results.values()):
        warnings.append(f"left out of all measures: {at_fault(faults)}")
    for name, result in others:
        pairs[name] = _pair(result, first, f"{name} and {reference}")
        if result.problems_digest != first.problems_digest:
            warnings.append(
                f"{name}: its problems have the same ids as those of {reference}, but other "
                "prompts or tests"
                if result.groups.keys() == first.groups.keys()
                else f"{name}: other problems than {reference} ({result.problems}, not "
                f"{first.problems}): compared on the {pairs[name].problems} whose ids are in both"
            )
        own, expected = _conditions(result), _conditions(first)
        warnings += [
            f"{name}: {key.replace('_', ' ')} is {own.get(key)}, that of {reference} "
            f"{expected.get(key)}"
            for key in {**own, **expected}
            if own.get(key) != expected.get(key)
        ]
    return Comparison(results, pairs, warnings)


def differences(later: Result, earlier: Result) -> dict[str, Estimate]:
    """The measures of `later` minus those of `earlier`, paired by problem.

    Raises InputError where they have no problem in common.
    """
    settings = later.settings
    means = paired(later.values, earlier.values, later.groups, settings.resamples, settings.seed)
    if not means:
        raise InputError(f"{later.model} and {earlier.model} were measured on no common problem")
    return means


def paired(
    later: Values, earlier: Values, groups: Mapping[str, str], resamples: int, seed: int
) -> dict[str, Estimate]:
    """The mean of `later` - `earlier` by measure, over their common problems.

    The interval is that of the problems' differences, so that problems which are hard for both do
    not widen it.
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
    shares = {
        problem: _shares(first.per_problem[problem], counts)
        for problem, counts in later.per_problem.items()
        if counts.n and problem in first.per_problem and first.per_problem[problem].n
    }
    if not shares:
        raise InputError(f"{names}: no problem in common, of {later.problems} and {first.problems}")
    wins = {problem: pair for problem, pair in shares.items() if pair[1] > pair[0]}
    losses = {problem: pair for problem, pair in shares.items() if pair[1] < pair[0]}
    ties = len(shares) - len(wins) - len(losses)
    return Pair(len(shares), differences(later, first), wins, losses, ties)


def _shares(first: ProblemCounts, later: ProblemCounts) -> tuple[float, float]:
    if first.tested and later.tested:
        return first.passed / first.n, later.passed / later.n
    return first.compiled / first.n, later.compiled / later.n


def protocol_of(result: Result) -> str | None:
    """The name of a suite's protocol, by default `own`; None for other problems."""
    protocol = result.settings.protocol
    return protocol.name if protocol else "own" if result.settings.suite else None


def _conditions(result: Result) -> dict[str, Any]:
    return {
        "samples": result.samples,
        "system": result.config.get("system"),
        "protocol": protocol_of(result) or "own",
        "prompt_style": (result.settings.suite or {}).get("prompt_style"),
        **result.settings.model_dump(exclude=_NO_CONDITION),
        "sandbox_tier": ", ".join(result.sandbox_tiers) or None,
        "toolchains": ", ".join(result.toolchains) or None,
        **result.limits,
    }
