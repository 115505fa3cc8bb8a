"""Determines whether a run has finished, is running or was stopped, and at which step.

The run's files may be incomplete or damaged, so values are read with `mapping` and `number`, which
return `{}` and None for a value of the wrong type.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from haloforge.benchmark.results import RESULTS, Result
from haloforge.console.sanitize import visible
from haloforge.console.secrets import redacted
from haloforge.errors import InputError
from haloforge.raft.scores import CycleScore, last_gain
from haloforge.report.page.files import Files, mapping, number
from haloforge.report.page.run import Cycle, Kind, Measured, Status
from haloforge.store import layout
from haloforge.store.layout import FAILED, FINAL, FINISHED, LOGS, STATE, STOPPED, CycleFolder
from haloforge.store.lock import LOCK, is_held

_MESSAGE_CHARS = 500
STAGES = ("base", "sft", "control", "raft")
"""The models that a pipeline benchmarks, in the order in which the report shows them."""


def status_of(
    files: Files,
    folder: Path,
    kind: Kind,
    settings: Mapping[str, Any],
    cycles: Sequence[Cycle],
    start: Result | None,
    benchmarks: Sequence[Measured],
) -> Status:
    """Infers a run's status from its files, its last recorded state and the locks that are held.

    `settings` are the run's stored settings, and `cycles` are the RAFT cycles that have begun.
    `start` is the held-out score of the model from which RAFT started.

    On a file system without locks, a running run appears to be stopped.
    """
    if kind == "nothing":
        return Status("empty")
    next_step = _next_step(folder, kind, settings, cycles, start, benchmarks)
    state = files.record(folder / LOGS / STATE)
    # The recorded state is out of date if the run has been resumed since it was written.
    recorded_state = None if _resumed(folder, number(state.get("at"))) else state.get("state")
    # Trust a recorded FINISHED: a run that stopped early may have begun to sample its next cycle.
    if next_step is None or recorded_state == FINISHED:
        return Status("finished")
    if recorded_state in (STOPPED, FAILED):
        message = visible(redacted(str(state.get("message") or "")))
        return Status("stopped", next_step, message[:_MESSAGE_CHARS])
    locks = [folder / LOCK, *folder.glob(f"*/{LOCK}"), *folder.glob(f"*/*/{LOCK}")]
    held = any(is_held(path.parent) for path in locks)
    return Status("running" if held else "stopped", next_step)


def _next_step(
    folder: Path,
    kind: Kind,
    settings: Mapping[str, Any],
    cycles: Sequence[Cycle],
    start: Result | None,
    benchmarks: Sequence[Measured],
) -> str | None:
    """Returns a description of the run's first unfinished step, or None if there is none."""
    sft_folder = folder / "sft" if kind == "pipeline" else folder
    raft_folder = folder / "raft" if kind == "pipeline" else folder
    # Each step is a description if it remains to be done, and None otherwise.
    sft_step = None if (sft_folder / FINAL).is_dir() else "SFT"
    raft_step = _next_of_raft(raft_folder, settings, cycles, start)
    benchmarked = {each.name for each in benchmarks if each.result}
    is_all_benchmarked = benchmarks and len(benchmarked) == len(benchmarks)
    benchmark_steps = {
        stage: None if stage in benchmarked else f"benchmark of {stage}" for stage in STAGES
    }
    # A pipeline skips SFT if `sft.data` is null, but not if that setting is merely missing.
    skips_sft = mapping(settings.get("sft")).get("data", "") is None
    pipeline_steps = [benchmark_steps["base"]]
    if not skips_sft:
        pipeline_steps += [sft_step, benchmark_steps["sft"]]
    pipeline_steps += [raft_step, benchmark_steps["raft"]]
    if settings.get("control") and "control" not in benchmarked:
        pipeline_steps.append("control")
    steps_by_kind = {
        "benchmark": [None if is_all_benchmarked else "benchmark"],
        "sft": [sft_step],
        "raft": [raft_step],
        "pipeline": pipeline_steps,
    }
    return next(filter(None, steps_by_kind[kind]), None)


def _resumed(folder: Path, at: float | None) -> bool:
    """Returns whether a process locked the folder after the time `at` and still holds the lock."""
    return at is not None and is_held(folder) and (folder / LOCK).stat().st_mtime > at


def _next_of_raft(
    folder: Path, settings: Mapping[str, Any], cycles: Sequence[Cycle], start: Result | None
) -> str | None:
    """Returns a description of RAFT's next step, or None if RAFT has finished."""
    raft = mapping(settings.get("raft"))
    evaluates = bool(raft.get("eval_prompts"))
    eval_every = number(raft.get("eval_every")) or 1
    if evaluates and not (folder / layout.START_EVAL / RESULTS).is_file():
        return "RAFT, evaluation of the starting model"
    newest = layout.RunFolder(folder).newest()
    for index, cycle in enumerate(cycles):
        paths = CycleFolder(folder, cycle.number)
        name = f"RAFT cycle {cycle.number}"
        # `newest` is the last cycle that has ended, and `recorded` holds a cycle's training record.
        if cycle.number > newest or not paths.recorded.is_dir():
            if raft.get("overlap") and _ended_early(raft.get("patience"), cycles[:index], start):
                return None  # The run stopped early, after sampling this cycle in advance.
            return f"{name}, {_phase_of(paths, cycle)}"
        is_due = cycle.number % eval_every == 0 or cycle.number == raft.get("cycles")
        if (
            evaluates
            and is_due
            and paths.adapter.is_dir()
            and not (paths.evaluation / RESULTS).is_file()
        ):
            return f"{name}, evaluation"
    last = cycles[-1].number if cycles else 0
    total = raft.get("cycles")
    if not isinstance(total, int) or last >= total:
        return None
    return None if _ended_early(raft.get("patience"), cycles, start) else f"RAFT cycle {last + 1}"


def _phase_of(folder: CycleFolder, cycle: Cycle) -> str:
    """Describes what an unfinished cycle is doing."""
    if layout.training_folder(folder.adapter).is_dir():
        return "training"
    # The file TRAINED lists the samples that were selected for training, so sampling is over.
    if (folder.samples / layout.TRAINED).is_file():
        return "waiting to train"
    return f"sampling and judging ({cycle.counts.samples:,} samples so far)"


def _ended_early(patience: Any, cycles: Sequence[Cycle], start: Result | None) -> bool:
    """Returns whether the run stopped early after the last of `cycles`, because its held-out score
    had not improved for `patience` cycles."""
    results = {0: start, **{cycle.number: cycle.held_out for cycle in cycles}}
    scores = [
        CycleScore(cycle, result) for cycle, result in results.items() if result and result.measures
    ]
    if not isinstance(patience, int) or not scores:
        return False
    with suppress(InputError):  # Two of the scores may have no problem in common.
        return scores[-1].cycle - last_gain(scores).cycle >= patience
    return False
