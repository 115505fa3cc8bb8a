"""Reads the folder of a pipeline, RAFT, SFT or benchmark run, finished or not, into a `Run`.

A pipeline runs SFT and RAFT in subfolders, and benchmarks the model of each of its
STAGES, such as `base` and `sft`.

A damaged file must not prevent the report. `Files` therefore returns an empty value for a file that
it cannot read, `mapping` turns any non-dict into `{}`, and `number` turns any non-number into None.
"""

import re
from collections import Counter, deque
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeVar, cast

from haloforge.benchmark.results import RESULTS, Result, on_common_problems
from haloforge.console.sanitize import clipped, visible
from haloforge.console.secrets import redacted
from haloforge.errors import InputError
from haloforge.raft.changes import stored_changes
from haloforge.report.page.activity import read_activity
from haloforge.report.page.columns import count
from haloforge.report.page.files import Files, mapping, number
from haloforge.report.page.run import Cycle, Kind, Measured, Note, Run, Step, Training
from haloforge.report.page.samples import ShownSample, pick_samples
from haloforge.report.page.status import STAGES, status_of
from haloforge.store import layout
from haloforge.store.layout import INFO_FILE, CycleFolder, RunFolder, training_folder
from haloforge.store.repairs import later_attempts
from haloforge.store.shards import stored_restarts, working_seconds

_Name = TypeVar("_Name")
_SHOWN_CYCLES = 2  # Samples are shown from at most this many cycles, or else benchmarks.
_SHOWN_NOTES = 12
_MAX_NOTE_CHARACTERS = 400
# Matches the folder of an old run that `--fresh` has set aside, such as `base.old-1`.
_ARCHIVED = re.compile(r"\.old-\d+$")


def gather(folder: Path) -> Run:
    """Reads everything that the report needs from `folder`, which may be empty."""
    files = Files(folder)
    kind = kind_of(folder)
    # These are the folders of RAFT and of SFT, or None if this kind of run has no such stage.
    raft = {"pipeline": folder / "raft", "raft": folder}.get(kind)
    sft = {"pipeline": folder / "sft", "sft": folder}.get(kind)
    settings = _settings(files)
    folders = _benchmarks(folder, kind)
    results = _comparable({name: files.result(path) for name, path in folders})
    benchmarks = [
        Measured(name, results.get(name), count(files, path), stored_restarts(path))
        for name, path in folders
    ]
    start, cycles = _cycles(files, raft) if raft else (None, [])
    # This maps each training's title to the folder with its metrics and its adapter's metadata.
    adapters = {"SFT": sft / layout.FINAL} if sft else {}
    if raft:
        adapters |= {f"cycle {c.number}": CycleFolder(raft, c.number).recorded for c in cycles}
    trainings = [_training(files, name, path) for name, path in adapters.items()]
    scored = [start, *(cycle.held_out for cycle in cycles), *results.values()]
    about = _about(files, adapters.values(), filter(None, scored))
    notes, notes_per_level = _notes(files)
    return Run(
        name=folder.resolve().name,
        kind=kind,
        status=status_of(files, folder, kind, settings, cycles, start, benchmarks),
        benchmarks=benchmarks,
        start=start,
        cycles=cycles,
        changes=stored_changes(raft) if raft else [],
        trainings=[training for training in trainings if training.steps or training.done],
        seconds=_seconds(files, folder) if kind == "pipeline" else {},
        settings=settings,
        about=about,
        versions={str(n): str(text) for n, text in mapping(about.get("versions")).items()},
        hardware=mapping(about.get("hardware")),
        activity=read_activity(files),
        samples=_samples(files, cycles, benchmarks, settings.get("language")),
        notes=notes,
        noted=notes_per_level,
        extra_results=_extra_results(files, folder) if kind == "pipeline" else {},
        unreadable=files.unreadable,
    )


def _extra_results(files: Files, folder: Path) -> dict[str, dict[str, Result]]:
    """Returns a pipeline's results on its extra benchmarks, by problem source and by stage."""
    by_source = {}
    for extra in sorted(folder.glob(f"{layout.EXTRA_BENCHMARK}*")):
        results = _comparable({stage: files.result(extra / stage) for stage in STAGES})
        if results:
            by_source[next(iter(results.values())).settings.prompts] = results
    return by_source


def _comparable(results: Mapping[_Name, Result | None]) -> dict[_Name, Result]:
    """Returns the existing results, without the problems whose tests are broken in any result.

    If that would leave a result without problems, the existing results are returned unchanged.
    """
    existing = {name: result for name, result in results.items() if result}
    with suppress(InputError):
        return on_common_problems(existing)
    return existing


def kind_of(folder: Path) -> Kind:
    """Infers the kind of run from the files in `folder`. Returns "nothing" if there is no run."""
    what = Files(folder).record(folder / layout.IDENTITY).get("what")
    if what in ("raft", "sft", "benchmark"):
        return cast(Kind, what)
    # The folder does not record its kind, so recognise it by the files that each kind writes.
    if any((folder / stage).is_dir() for stage in ("raft", "benchmark")):
        return "pipeline"
    # A pipeline with additional benchmark sets begins with them.
    if any(folder.glob(f"{layout.EXTRA_BENCHMARK}*/base")):
        return "pipeline"
    if (folder / "sft").is_dir() and (folder / layout.SECONDS).is_file():
        return "pipeline"
    if (folder / layout.STATISTICS).is_file() or RunFolder(folder).cycles():
        return "raft"
    if (folder / layout.FINAL).is_dir() or training_folder(folder / layout.FINAL).is_dir():
        return "sft"
    return "benchmark" if _benchmarks(folder, "benchmark") else "nothing"


def _benchmarks(folder: Path, kind: Kind) -> list[tuple[str, Path]]:
    """Returns the name and the folder of each benchmark in a run's folder."""
    if kind == "pipeline":
        named = [(stage, folder / "benchmark" / stage) for stage in STAGES]
        return [(name, path) for name, path in named if path.is_dir()]
    if kind != "benchmark":
        return []
    # A benchmark has committed samples once it has begun, and results once it has finished. It is
    # either the folder itself, which gets no name, or one of several subfolders.
    if (folder / RESULTS).is_file() or (folder / layout.COMMITS).is_dir():
        return [("", folder)]
    begun = {path.parent for name in (RESULTS, layout.COMMITS) for path in folder.glob(f"*/{name}")}
    return [(path.name, path) for path in sorted(begun) if not _ARCHIVED.search(path.name)]


def _cycles(files: Files, raft: Path) -> tuple[Result | None, list[Cycle]]:
    """Returns the held-out score of the starting policy, and the run's cycles."""
    records = {row.get("cycle"): row for row in files.records(raft / layout.STATISTICS)}
    numbers = {cycle.number for cycle in RunFolder(raft).cycles()}
    numbers |= {cycle for cycle in records if isinstance(cycle, int)}
    start = CycleFolder(raft, 0)  # Cycle 0 holds only the evaluation of the starting policy.
    folders = [CycleFolder(raft, cycle) for cycle in sorted(numbers)]
    scores = _comparable({each: files.result(each.evaluation) for each in (start, *folders)})
    cycles = [
        _cycle(files, each, records.get(each.number, {}), scores.get(each)) for each in folders
    ]
    return scores.get(start), cycles


def _cycle(
    files: Files, cycle: CycleFolder, record: Mapping[str, Any], score: Result | None
) -> Cycle:
    """Reads one cycle. `record` is its entry in the run's statistics, and `score` is its result on
    held-out problems."""
    folder = cycle.samples
    if not record:  # A cycle that has been trained may not be in the run's statistics yet.
        facts = mapping(files.record(cycle.recorded / INFO_FILE).get("training"))
        record = _pick(facts, "selection", "learning_rate", "warnings")
        if step_metrics := _pick(facts, "grad_norm", "clipped_fraction", "kl"):
            record = {**record, "training": step_metrics}
    return Cycle(
        number=cycle.number,
        counts=count(files, folder),
        record=record,
        held_out=score,
        seconds=_seconds(files, folder),
        worked=working_seconds(folder),
        engine_restarts=stored_restarts(folder) + stored_restarts(cycle.evaluation),
    )


def _seconds(files: Files, folder: Path) -> dict[str, float]:
    """Returns the wall time of each stage of a pipeline, or of each phase of a cycle."""
    seconds = files.record(folder / layout.SECONDS)
    return {name: value for name in seconds if (value := number(seconds[name])) is not None}


def _training(files: Files, name: str, folder: Path) -> Training:
    """Reads the metrics of the training whose adapter is, or will be, in `folder`."""
    done = folder.is_dir()
    metrics_folder = folder if done else training_folder(folder)
    steps: list[Step] = []
    for row in files.lines(metrics_folder / layout.METRICS):
        if (loss := number(row.get("loss"))) is not None:
            step = Step(
                step=int(number(row.get("step")) or len(steps) + 1),
                loss=loss,
                lr=number(row.get("lr")),
                eval_loss=number(row.get("eval_loss")),
                tokens_per_s=number(row.get("tokens_per_s")),
                grad_norm=number(row.get("grad_norm")),
            )
            steps.append(step)
    facts = mapping(files.record(folder / INFO_FILE).get("training")) if done else {}
    return Training(name, steps, facts, done)


def _settings(files: Files) -> dict[str, Any]:
    """Returns the run's settings or, if it has none, the first settings found in a stage's
    folder."""
    folder = files.folder
    finished_benchmarks = [path.parent for path in sorted(folder.glob(f"*/{RESULTS}"))]
    candidates = [folder, *finished_benchmarks[:1], folder / "raft", folder / "sft"]
    candidates += [folder / "benchmark" / stage for stage in STAGES]
    for candidate in candidates:
        if settings := files.settings(candidate / layout.CONFIG):
            return settings
    return {}


def _about(files: Files, adapters: Iterable[Path], results: Iterable[Result]) -> dict[str, Any]:
    """Returns the base model, versions and hardware, each from the latest file that records it."""
    environment = files.record(files.folder / layout.LOGS / layout.ENVIRONMENT)
    about = _pick(environment, "versions", "hardware")
    for folder in adapters:
        info = files.record(folder / INFO_FILE)
        about |= _pick(info, "base_public_id", "base_digest")
        about["versions"] = info.get("versions") or about.get("versions")
    for result in results:
        about |= {"base_public_id": result.base, "base_digest": result.base_digest}
        if result.environment:
            about |= result.environment.model_dump()
    return about


def _pick(record: Mapping[str, Any], *names: str) -> dict[str, Any]:
    return {name: record[name] for name in names if name in record}


def _samples(
    files: Files, cycles: list[Cycle], benchmarks: list[Measured], language: Any
) -> list[ShownSample]:
    """Picks samples to show from the last cycles, or from benchmarks if no cycle has samples.

    The repair attempts of the first chosen cycle or benchmark are added at the end.
    """
    last_cycles = [cycle for cycle in cycles if cycle.counts.samples][-_SHOWN_CYCLES:]
    chosen = {f"cycle {cycle.number}": cycle.counts for cycle in reversed(last_cycles)}
    if not chosen:
        for benchmark in benchmarks[:_SHOWN_CYCLES]:
            if benchmark.counts.samples:
                chosen[f"benchmark {benchmark.name}".strip()] = benchmark.counts
    # A shard (a file of samples) lies two levels below the folder of its cycle or benchmark.
    folders = [(title, counts.shards[0].parents[1], counts) for title, counts in chosen.items()]
    if folders:
        first_title, first_folder, _ = folders[0]
        for attempt, folder in enumerate(later_attempts(first_folder), 2):
            folders.append((f"{first_title}, attempt {attempt}", folder, count(files, folder)))
    return pick_samples(files, folders, language if isinstance(language, str) else None)


def _notes(files: Files) -> tuple[list[Note], dict[str, int]]:
    """Returns the latest warnings and errors in the logs, and their total number by log level."""
    notes: list[Note] = []
    levels: Counter[str] = Counter()
    for path in sorted((files.folder / layout.LOGS).glob("*.jsonl")):
        if path.name == layout.ACTIVITY:
            continue
        last: deque[dict[str, Any]] = deque(maxlen=_SHOWN_NOTES)
        for row in files.lines(path, having='"level"'):
            if row.get("level") in ("warning", "error"):
                levels[row["level"]] += 1
                last.append(row)
        for row in last:
            at, stage, message = (_printable(row.get(name)) for name in ("at", "stage", "message"))
            notes.append(Note(at, row["level"], stage or path.stem, message))
    notes.sort(key=lambda note: note.at)
    return notes[-_SHOWN_NOTES:], dict(levels)


def _printable(value: Any) -> str:
    """Returns a log field as short text, without secrets or control characters."""
    text, num_cut = clipped(visible(redacted(str(value or ""))), _MAX_NOTE_CHARACTERS)
    return f"{text}…" if num_cut else text
