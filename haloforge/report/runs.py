"""Compares runs and benchmarks: their scores, the settings that differ, and their curves."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.benchmark.compare import Comparison, compare, distinct_names
from haloforge.benchmark.findings import comparison_tree
from haloforge.benchmark.results import RESULTS, read_result
from haloforge.config import by_dotted_name
from haloforge.console.sanitize import visible
from haloforge.console.secrets import redacted
from haloforge.errors import InputError
from haloforge.model.run_model import model_in
from haloforge.report.page.gather import gather, kind_of
from haloforge.report.page.run import Run
from haloforge.report.page.steps import curves_of, points_of, thinned
from haloforge.store.layout import RunFolder
from haloforge.store.run import stored_identity, stored_settings

_TRAININGS = ("pipeline", "raft", "sft")
# These settings differ between any two runs, or do not affect their results.
_UNCOMPARED = ("output", "sft.output", "raft.output", "ray.", "observe.", "plan.", "serve.")
_SETTING_CHARS = 120
_SHOWN_CURVES = ("pass rate", "training reward", "entropy, nats per token", "tokens per completion")


@dataclass(frozen=True)
class Curve:
    """One figure of each run, by cycle or by step."""

    unit: str
    number_format: str
    points: dict[str, dict[int, float]]

    @property
    def positions(self) -> list[int]:
        return sorted(set().union(*self.points.values()))

    def formatted(self, value: float | None) -> str:
        return "-" if value is None else format(value, self.number_format)

    def rows(self) -> list[list[str]]:
        """Returns a table with a column for each run, at evenly spaced positions."""
        body = [
            [str(position), *(self.formatted(each.get(position)) for each in self.points.values())]
            for position in thinned(self.positions)
        ]
        return [[self.unit, *map(visible, self.points)], *body]


@dataclass(frozen=True)
class RunComparison:
    names: list[str]
    scores: Comparison | None
    """None if some run has no benchmark and no validation score."""
    folders: dict[str, Path]
    """The folder of each benchmark in `scores`."""
    on_validation: bool
    """Whether the scores are those of each run's last validated cycle."""
    settings: dict[str, dict[str, Any]]
    """Each run's value of the settings that differ, as `settings[setting][run]`."""
    curves: dict[str, Curve]

    def as_json(self) -> dict[str, Any]:
        unscored = {"reference": self.names[0], "models": {}}
        tree = comparison_tree(self.scores) if self.scores else unscored
        curves = {title: curve.points for title, curve in self.curves.items()}
        return tree | {"settings": self.settings, "curves": curves}

    def settings_rows(self) -> list[list[str]]:
        """Returns the settings that differ as a table with a header, or no rows at all."""
        body = [[key, *map(_shown, values.values())] for key, values in self.settings.items()]
        return [["setting that differs", *map(visible, self.names)], *body] if body else []

    @property
    def note(self) -> str:
        if self.scores is None:
            return "Not every run has a score; `halo-forge benchmark run --model RUN` makes one."
        return "The scores are from each run's last validation." if self.on_validation else ""


def compare_runs(paths: Sequence[Path]) -> RunComparison:
    """Compares the others with the first of `paths`, each a run's folder or a benchmark's result.
    Raises InputError if one is neither, or is given twice."""
    if len(paths) < 2:
        raise InputError(
            "a comparison needs at least two results; give the folders of two or more benchmarks "
            "or runs"
        )
    folders = [path if path.is_dir() else path.parent for path in paths]
    given = dict(zip(distinct_names([str(f.absolute()) for f in folders]), paths, strict=True))
    runs = {name: path for name, path in given.items() if _is_training(path)}
    tested = {name: _benchmark_of(path) if name in runs else path for name, path in given.items()}
    validated = {name: _validation_of(path) for name, path in runs.items()}
    on_validation = not all(tested.values()) and len(runs) == len(given)
    scored = {name: p for name, p in (validated if on_validation else tested).items() if p}
    results = {name: read_result(path) for name, path in scored.items()}
    trained_in = {name: Path(result.model).parent for name, result in results.items()} | runs
    gathered = {name: gather(path) for name, path in runs.items()}
    return RunComparison(
        names=[*given],
        scores=compare(results) if len(results) == len(given) else None,
        folders={name: path if path.is_dir() else path.parent for name, path in scored.items()},
        on_validation=on_validation,
        settings=_differing_settings({name: trained_in[name] for name in given}),
        curves=_curves(gathered),
    )


def _shown(value: Any) -> str:
    return "not set" if value is None else visible(redacted(str(value)))[:_SETTING_CHARS]


def _is_training(path: Path) -> bool:
    return path.is_dir() and not (path / RESULTS).exists() and kind_of(path) in _TRAININGS


def _benchmark_of(run: Path) -> Path | None:
    """Returns the folder of the benchmark of the run's model, if it is in its default place."""
    folders = [run / "benchmark" / "raft"]
    with suppress(InputError):  # The model may have been deleted.
        folders.append(Path(f"{model_in(str(run))}_benchmark"))
    return next((folder for folder in folders if (folder / RESULTS).is_file()), None)


def _validation_of(run: Path) -> Path | None:
    cycles = [*RunFolder(run).cycles(), *RunFolder(run / "raft").cycles()]
    folders = (cycle.evaluation for cycle in reversed(cycles))
    return next((folder for folder in folders if (folder / RESULTS).is_file()), None)


def _differing_settings(runs: Mapping[str, Path]) -> dict[str, dict[str, Any]]:
    """It is empty unless all are trainings of one kind, since other settings do not correspond."""
    # A pipeline's settings are stored with its RAFT stage.
    folders = {name: run / "raft" if (run / "raft").is_dir() else run for name, run in runs.items()}
    kinds = {stored_identity(folder).get("what") for folder in folders.values()}
    if kinds not in ({"raft"}, {"sft"}):
        return {}
    settings = {name: by_dotted_name(stored_settings(folder)) for name, folder in folders.items()}
    first, *others = settings.values()
    # A run stores the settings of the other stages too, although they had no effect on it.
    stages = {"sft", "raft", "benchmark"} if folders.items().isdisjoint(runs.items()) else kinds
    unused = (*_UNCOMPARED, *(f"{stage}." for stage in {"sft", "raft", "benchmark"} - stages))
    differing = {
        key: {name: each[key] for name, each in settings.items()}
        for key in first
        # A setting that an older run lacks is not a difference.
        if all(key in other for other in others)
        and any(other[key] != first[key] for other in others)
        and not key.startswith(unused)
    }
    rewards = differing.pop("verify.rewards", {})
    return differing | _differing_reward_fields(rewards)


def _differing_reward_fields(
    rewards: Mapping[str, Sequence[Mapping[str, Any]]],
) -> dict[str, dict[str, Any]]:
    """Splits the runs' lists of added rewards into settings such as `verify.rewards.0.weight`."""
    fields: dict[str, dict[str, Any]] = {}
    for run, listed in rewards.items():
        for number, reward in enumerate(listed):
            for field, value in reward.items():
                by_run = fields.setdefault(
                    f"verify.rewards.{number}.{field}", dict.fromkeys(rewards)
                )
                by_run[run] = None if value == "" else value
    return {key: by_run for key, by_run in fields.items() if len({*by_run.values()}) > 1}


def _curves(runs: Mapping[str, Run]) -> dict[str, Curve]:
    curves = {}

    def add(title: str, unit: str, form: str, points: Callable[[Run], dict[int, float]]) -> None:
        by_run = {name: points(run) for name, run in runs.items()}
        if any(by_run.values()):
            curves[title] = Curve(unit, form, by_run)

    add("validation pass@1", "cycle", ".1%", _validation_points)
    for title, curve in curves_of([c for run in runs.values() for c in run.cycles]).items():
        if title in _SHOWN_CURVES or title.endswith(" score"):
            add(title, "cycle", curve.number_format, partial(_cycle_points, keys=curve.keys))
    add("learning rate", "cycle", ".2g", partial(_cycle_points, keys=["learning_rate"]))
    add("SFT loss", "step", ".3f", _sft_points)
    return curves


def _cycle_points(run: Run, keys: Sequence[str]) -> dict[int, float]:
    return points_of(run.cycles, keys)


def _validation_points(run: Run) -> dict[int, float]:
    measures = {cycle: result.measures for cycle, result in run.scores.items()}
    return {cycle: each["pass@1"].mean for cycle, each in measures.items() if "pass@1" in each}


def _sft_points(run: Run) -> dict[int, float]:
    trainings = (each for each in run.trainings if each.name == "SFT")
    return {step.step: step.loss for training in trainings for step in training.steps}
