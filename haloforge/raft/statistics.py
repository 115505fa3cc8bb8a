"""`raft_statistics.json`: a record for each cycle, from the files of the cycle."""

import json
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from haloforge.model.adapter import AdapterInfo, read_info
from haloforge.model.policy import Policy
from haloforge.model.probe import stored_check
from haloforge.raft.scores import Score
from haloforge.runtime.sampling import engine_restarts
from haloforge.schema import num_scored
from haloforge.store.clock import StageTimer
from haloforge.store.layout import INFO_FILE, METRICS, SECONDS, SKIPPED, STATISTICS, CycleFolder
from haloforge.store.repairs import later_attempts
from haloforge.store.run import write_atomic
from haloforge.store.shards import working_seconds

_TRAINING = [
    *("rows", "dropped_rows", "steps", "loss_first", "loss_last", "trained_tokens", "seconds"),
]


def keep_record(cycle: CycleFolder) -> None:
    """Copies what the adapter says of its training into the cycle's folder, unless it is there."""
    for name in (METRICS, INFO_FILE):  # the record counts once it has the second
        source, copy = cycle.adapter / name, cycle.record / name
        if source.is_file() and not (copy.is_file() and copy.read_bytes() == source.read_bytes()):
            write_atomic(copy, source.read_text(errors="replace"))


def record_skipped(cycle: CycleFolder, policy: Policy, facts: dict[str, Any]) -> None:
    """Ends a cycle without training; `policy` stays. `facts` are as for `update_policy`."""
    nothing = dict.fromkeys([*_TRAINING, "restarts"], 0) | {"loss_first": None, "loss_last": None}
    info = AdapterInfo(
        base=policy.base.name,
        base_public_id=policy.base.public_id,
        base_digest=policy.base.digest,
        stage="raft",
        cycle=cycle.number,
        parent=policy.digest,
        chat_template="",
        training=nothing | facts,
    )
    write_atomic(cycle.record / INFO_FILE, info.model_dump_json(indent=2) + "\n")
    write_atomic(cycle.samples / SKIPPED, "{}\n")


def write_statistics(run: Path, cycles: int, scores: Sequence[Score]) -> None:
    """Writes the records of the first `cycles` cycles of the run in the folder `run`."""
    by_cycle = {score.cycle: score for score in scores}
    records = [record(run, cycle, by_cycle.get(cycle)) for cycle in range(1, cycles + 1)]
    write_atomic(run / STATISTICS, json.dumps(records, indent=2) + "\n")


def record(run: Path, cycle: int, score: Score | None) -> dict[str, Any]:
    """The record of a cycle; docs/raft.md explains the fields. Seconds are over all attempts."""
    own = CycleFolder(run, cycle)
    folder, info = own.samples, read_info(own.recorded)
    training = info.training
    selection = training["selection"]
    judged = num_scored(selection["outcomes"])
    health = selection.get("health")  # missing in runs of earlier versions
    tokens = round(judged * health["mean_tokens"]) if health else None
    tokens = selection.get("tokens", tokens)
    check = stored_check(folder)
    worked = working_seconds(folder)
    repairing = sum(map(working_seconds, later_attempts(folder)))
    return {
        "cycle": cycle,
        "policy": training.get("sampled_by", info.parent),
        "adapter": None if own.is_skipped else own.adapter.name,
        "learning_rate": training.get("learning_rate"),
        "plan": training.get("plan"),
        "rounds": training.get("rounds"),
        "budget_used_up": training.get("budget_used_up", False),
        "selection": selection,
        "generated_tokens": tokens,
        "tokens_per_second": _rate(tokens, worked + repairing),
        "programs_per_second": _rate(judged, worked),
        "training": {name: training[name] for name in _TRAINING},
        "engine_ratio": training.get("engine_ratio"),
        "policy_check": check and check.model_dump(),
        "seconds": {name: round(s, 2) for name, s in StageTimer(folder / SECONDS).seconds.items()},
        "failures": {
            "infra_errors": selection["outcomes"].get("infra_error", 0),
            "engine_restarts": engine_restarts(folder),
            "trainer_restarts": training["restarts"],
        },
        "held_out": score
        and {
            "measure": score.measure,
            "problems": score.result.problems,
            "measures": {name: asdict(found) for name, found in score.result.measures.items()},
        },
        "warnings": training.get("warnings", []),
    }


def _rate(number: float | None, seconds: float) -> float | None:
    return round(number / seconds, 2) if number is not None and seconds else None
