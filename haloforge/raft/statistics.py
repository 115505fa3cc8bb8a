"""Writes `raft_statistics.json`, which has a record of each training cycle.

`recorded` is `record` if those copies exist, and `adapter` otherwise.
"""

import json
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from itertools import islice
from pathlib import Path
from typing import Any

from haloforge.console.stages import duration
from haloforge.model.adapter import AdapterInfo, read_info
from haloforge.model.policy import Policy
from haloforge.model.probe import stored_check
from haloforge.raft.changes import stored_changes
from haloforge.raft.health import MIN_SAMPLES, WINDOW, Health, mean_health, rising_entropy, warnings
from haloforge.raft.regression import stored_warning
from haloforge.raft.scores import CycleScore
from haloforge.runtime.sampling.engine_watch import engine_restarts
from haloforge.schema import num_scored
from haloforge.store.clock import StageTimer
from haloforge.store.layout import INFO_FILE, METRICS, SECONDS, SKIPPED, STATISTICS, CycleFolder
from haloforge.store.repairs import later_attempts
from haloforge.store.run import write_atomic
from haloforge.store.shards import working_seconds

# These statistics of the trainer are copied into the record of every cycle.
_TRAINING = [
    "rows",
    "dropped_rows",
    "steps",
    "loss_first",
    "loss_last",
    "trained_tokens",
    "seconds",
]
# The duration of a cycle is the sum of the durations of these phases.
_STAGES = ("sample_and_verify", "select", "train", "evaluate")


def copy_adapter_record(cycle: CycleFolder) -> None:
    """Copies the adapter's training metrics and information into the cycle's folder, so that they
    outlive the adapter. A file that is already up to date is not written again."""
    # INFO_FILE is copied last, because it marks the record as complete.
    for name in (METRICS, INFO_FILE):
        source = cycle.adapter / name
        copy = cycle.record / name
        if source.is_file() and not (copy.is_file() and copy.read_bytes() == source.read_bytes()):
            write_atomic(copy, source.read_text(errors="replace"))


def record_skipped(cycle: CycleFolder, policy: Policy, facts: dict[str, Any]) -> None:
    """Ends a cycle without training, so `policy` remains the current policy. `facts` are the
    cycle's other statistics, such as those of its selection, and are stored in its record."""
    zero_counts = dict.fromkeys([*_TRAINING, "restarts"], 0)
    no_losses = {"loss_first": None, "loss_last": None}
    info = AdapterInfo(
        base=policy.base.name,
        base_public_id=policy.base.public_id,
        base_digest=policy.base.digest,
        stage="raft",
        cycle=cycle.number,
        parent=policy.digest,
        chat_template="",
        training=zero_counts | no_losses | facts,
    )
    write_atomic(cycle.record / INFO_FILE, info.model_dump_json(indent=2) + "\n")
    write_atomic(cycle.samples / SKIPPED, "{}\n")


class Statistics:
    """Keeps `raft_statistics.json` up to date during a run.

    It reads each cycle once. It rewrites the file at most every `every_s` seconds, and when it is
    closed.
    """

    def __init__(self, run: Path, every_s: float = 0) -> None:
        self._run = run
        self._every_s = every_s
        self._records: list[dict[str, Any]] = []
        self._scores: Sequence[CycleScore] = ()
        self._written = 0  # The number of records that the file has.
        self._due = 0.0  # The earliest time at which `add` writes the file again.

    def add(self, cycle: int, scores: Sequence[CycleScore]) -> dict[str, Any]:
        """Adds the records of all cycles up to `cycle`, which has ended, and returns its record."""
        missing = range(len(self._records) + 1, cycle + 1)
        self._records += [record(self._run, number, score=None) for number in missing]
        self._scores = scores
        if time.monotonic() >= self._due:
            self.close()
        return self._records[-1]

    @property
    def is_all_solved(self) -> bool:
        """Whether every sample of the recorded cycles passed."""
        rates = {cycle["selection"].get("pass_rate") for cycle in self._records}
        return rates == {1}

    @property
    def truncated(self) -> float | None:
        """The share of the last recorded cycle's completions that reached the token limit."""
        share: float | None = self._records[-1]["selection"].get("health", {}).get("truncated")
        return share

    def close(self) -> None:
        """Writes the file if it lacks any records. More records may be added afterwards."""
        if self._written < len(self._records):
            # The scores of earlier cycles are refreshed too, because a problem whose tests turn out
            # to be broken is removed from all scores.
            for score in self._scores:
                if score.cycle:
                    self._records[score.cycle - 1]["held_out"] = _held_out(score)
            write_atomic(self._run / STATISTICS, json.dumps(self._records, indent=2) + "\n")
            self._written = len(self._records)
            self._due = time.monotonic() + self._every_s


def record(run: Path, cycle: int, score: CycleScore | None) -> dict[str, Any]:
    """Returns the record of a cycle. docs/files.md explains its fields. Durations are totals over
    all attempts."""
    cycle_folder = CycleFolder(run, cycle)
    folder = cycle_folder.samples
    info = read_info(cycle_folder.recorded)
    training = info.training
    selection = training["selection"]
    judged = num_scored(selection["outcomes"])
    health = selection.get("health")  # Older runs lack these statistics of the samples.
    # If the exact number of generated tokens was not stored, it is estimated from the mean length.
    tokens = round(judged * health["mean_tokens"]) if health else None
    tokens = selection.get("tokens", tokens)
    # The policy check tests whether the loaded policy gives the same log-probabilities as in
    # training.
    check = stored_check(folder)
    sampling_s = working_seconds(folder)
    # Repairs are further attempts at failed completions, and each attempt has its own folder.
    repair_s = sum(map(working_seconds, later_attempts(folder)))
    return {
        "cycle": cycle,
        "policy": training.get("sampled_by", info.parent),
        "adapter": None if cycle_folder.is_skipped else cycle_folder.adapter.name,
        "learning_rate": training.get("learning_rate"),
        "changes": [
            line for each in stored_changes(run) if each.cycle == cycle for line in each.lines
        ],
        "plan": training.get("plan"),
        "rounds": training.get("rounds"),
        "budget_used_up": training.get("budget_used_up", False),
        "selection": selection,
        "rollouts": training.get("rollouts", {}),
        "generated_tokens": tokens,
        "tokens_per_second": _rate(tokens, sampling_s + repair_s),
        "programs_per_second": _rate(judged, sampling_s),
        "training": {name: training[name] for name in _TRAINING}
        | {name: training.get(name) for name in ("grad_norm", "clipped_fraction", "kl")},
        # This is the ratio of the trainer's token probabilities to those of the sampling engines.
        "engine_ratio": training.get("engine_ratio"),
        "policy_check": check.model_dump() if check else None,
        "seconds": {name: round(s, 2) for name, s in StageTimer(folder / SECONDS).seconds.items()},
        "failures": {
            "infra_errors": selection["outcomes"].get("infra_error", 0),
            "engine_restarts": engine_restarts(folder),
            "trainer_restarts": training["restarts"],
        },
        "held_out": _held_out(score) if score else None,
        "warnings": training.get("warnings", []),
        "regression": stored_warning(folder),
    }


def _held_out(score: CycleScore) -> dict[str, Any]:
    """Converts a cycle's score on the held-out problems to plain values for JSON."""
    return {
        "measure": score.measure,
        "problems": score.result.problems,
        "measures": {name: asdict(value) for name, value in score.result.measures.items()},
    }


def signs_of_collapse(cycle: CycleFolder, now: Health, short: bool, samples: int = 0) -> list[str]:
    """Returns warnings that the policy is collapsing, for example into identical completions.

    `now` has the statistics of this cycle's samples, such as their entropy and length, and is
    compared with those of the first cycle. `short` cycles sample only a batch of problems each,
    which is noisy. For them, the mean of every `WINDOW` cycles is compared with that of the first
    `WINDOW`. A rising entropy can ruin a model before there are two windows, so until then it is
    checked in every cycle that has enough `samples`.
    """
    earliest = islice(_recorded_health(cycle.run, range(1, cycle.number)), 1)
    if not short:
        return warnings([*earliest, now])
    if cycle.number < 2 * WINDOW and samples >= MIN_SAMPLES:
        return [line for first in earliest for line in rising_entropy(first, now)]
    ends_later_window = cycle.number % WINDOW == 0 and cycle.number != WINDOW
    if not ends_later_window:
        return []
    first_window = [*_recorded_health(cycle.run, range(1, WINDOW + 1))]
    if not first_window:
        return []
    window_start = cycle.number - WINDOW + 1
    last_window = [*_recorded_health(cycle.run, range(window_start, cycle.number)), now]
    lines = warnings([mean_health(first_window), mean_health(last_window)])
    lines = [line.replace("first cycle", f"first {WINDOW} cycles") for line in lines]
    return [f"averaged over the last {WINDOW} cycles, {line}" for line in lines]


def _recorded_health(run: Path, cycles: range) -> Iterator[Health]:
    """Yields the stored statistics of each cycle's samples, and skips cycles that have none."""
    for number in cycles:
        selection = read_info(CycleFolder(run, number).recorded).training["selection"]
        if selection.get("health") and selection["samples"]:
            yield Health(**selection["health"])


def step_line(found: Mapping[str, Any], cycles: int) -> str:
    """Formats `found`, the record of a cycle, as one line of progress. `cycles` is the total number
    of cycles in the run."""
    selection = found["selection"]
    training = found["training"]
    health = selection.get("health") or {}
    rollouts = found.get("rollouts", {})
    # Each entry is a label, a value that may be missing, and its format.
    figures = (
        ("reward", selection.get("training_reward"), ".3f"),
        ("pass rate", selection.get("pass_rate"), ".1%"),
        *((name, score, ".3f") for name, score in selection.get("scores", {}).items()),
        ("entropy", health.get("nats_per_token"), ".3f"),
        ("length", health.get("mean_tokens"), ".0f"),
        ("truncated", health.get("truncated"), ".1%"),
        ("KL", training.get("kl"), ".2g"),
        ("clipped", training.get("clipped_fraction"), ".1%"),
        ("gradient norm", training.get("grad_norm"), ".3g"),
        # A token's age is the number of cycles by which the policy that sampled it was behind.
        ("age", rollouts.get("mean_age"), ".2f"),
        ("requests per engine", rollouts.get("requests_per_engine"), ".0f"),
        ("cache hits", rollouts.get("cache_hit_rate"), ".0%"),
    )
    parts = [f"{name} {value:{form}}" for name, value, form in figures if value is not None]
    seconds = sum(value for name, value in found["seconds"].items() if name in _STAGES)
    parts += [f"trained on {training['rows']:,} of {selection['samples']:,}", duration(seconds)]
    return f"raft cycle {found['cycle']}/{cycles}: {', '.join(parts)}"


def _rate(number: float | None, seconds: float) -> float | None:
    return round(number / seconds, 2) if number is not None and seconds else None
