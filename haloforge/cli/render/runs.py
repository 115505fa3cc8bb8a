"""Formats training results as text: a table of RAFT cycles, or a summary of one training."""

import json
import math
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from haloforge.benchmark.passk import Estimate
from haloforge.cli.render.tables import columns
from haloforge.console.names import at_fault
from haloforge.console.stages import duration, rate_text
from haloforge.model.adapter import read_info
from haloforge.schema import Outcome, num_scored
from haloforge.store.layout import BEST_RECORD, REGRESSION, STATISTICS, RunFolder
from haloforge.store.remote import displayed_location
from haloforge.store.run import peek_record

_NOT_COMPILED = (Outcome.NO_CODE, Outcome.COMPILE_ERROR)
# These outcomes show that a sample was run against tests.
_TESTED = (Outcome.PASSED, Outcome.WRONG_ANSWER, Outcome.RUNTIME_ERROR)
_CYCLE_PHASES = ("sample_and_verify", "select", "train", "evaluate")
_NO_VALUE = "-"
# A longer run shows only every n-th cycle, to keep the table to about this many rows.
_MAX_CYCLES = 25


def raft_table(statistics: Path) -> str:
    """Returns a table of the training cycles that a `raft_statistics.json` file records."""
    return cycles_table(json.loads(statistics.read_text()))


def cycles_table(records: Sequence[Mapping[str, Any]]) -> str:
    """Returns a table with one row for each cycle, or for evenly spaced cycles of a long run.

    Infrastructure errors and problems with faulty tests are listed below the table. Rates are
    fractions of the scored samples. The `passed` column shows `-` if no problem has tests.
    """
    measure = next((r["held_out"]["measure"] for r in records if r["held_out"]), None)
    head = ["cycle", "samples", "compile", "trivial", "passed", "reward"]
    scores = [*dict.fromkeys(name for r in records for name in r["selection"].get("scores", ()))]
    head += [*scores, "kept", "loss"]
    head += [f"{measure} held out"] if measure else []
    tested = any(_has_tests(record["selection"]) for record in records)
    stride = math.ceil(len(records) / _MAX_CYCLES)
    listed = [r for r in records if r["cycle"] % stride == 0 or r in (records[0], records[-1])]
    # Earlier versions recorded only the verifier's reward (`mean_reward`), and not the reward that
    # the objective trains on. The column must show the same kind of reward for every cycle.
    is_recorded = all("training_reward" in record["selection"] for record in records)
    reward_key = "training_reward" if is_recorded else "mean_reward"
    rows = [
        _cycle_row(record, tested, measure is not None, reward_key, scores) for record in listed
    ]
    lines = columns([[*head, "seconds"], *rows])
    if len(listed) < len(records):
        lines.append(f"{len(listed)} of {len(records):,} cycles are shown; {STATISTICS} has all")
    return "\n".join([*lines, *(line for record in records for line in _remarks(record))])


def _has_tests(selection: Mapping[str, Any]) -> bool:
    """Returns whether any problem of a cycle has tests.

    Earlier releases did not record `has_tests`, so it is also inferred from the outcomes.
    """
    return selection.get("has_tests") or any(map(selection["outcomes"].get, _TESTED))


def _cycle_row(
    record: Mapping[str, Any], tested: bool, has_held_out: bool, reward_key: str, scores: list[str]
) -> list[str]:
    selection = record["selection"]
    training = record["training"]
    outcomes = selection["outcomes"]
    judged = num_scored(outcomes)
    compiled = judged - sum(outcomes.get(each, 0) for each in _NOT_COMPILED)
    reward = selection.get(reward_key)
    means = selection.get("scores", {})
    # This is the fraction of programs that compile but cannot solve anything, like `int main(){}`.
    trivial = selection.get("health", {}).get("trivial")
    row = [
        str(record["cycle"]),
        f"{selection['samples']:,}",
        _percentage(compiled, judged),
        _NO_VALUE if trivial is None or not judged else f"{trivial:.1%}",
        _percentage(outcomes.get(Outcome.PASSED, 0), judged) if tested else _NO_VALUE,
        _NO_VALUE if reward is None or not judged else f"{reward:.3f}",
        *(f"{means[name]:.3f}" if name in means else _NO_VALUE for name in scores),
        f"{selection['kept']:,}" if "kept" in selection else _NO_VALUE,
        _losses(training),
    ]
    if has_held_out:
        held_out = record["held_out"]
        row.append(
            str(Estimate(**held_out["measures"][held_out["measure"]])) if held_out else _NO_VALUE
        )
    spent = [record["seconds"][part] for part in _CYCLE_PHASES if part in record["seconds"]]
    return [*row, f"{sum(spent):,.0f}" if spent else _NO_VALUE]


def _remarks(record: Mapping[str, Any]) -> Iterator[str]:
    """Yields lines about a cycle's changes, failures, faulty tests and falling pass rate."""
    failures = record["failures"]
    selection = record["selection"]
    if changes := record.get("changes"):
        yield f"cycle {record['cycle']}: changed {'; '.join(changes)}"
    counts = {
        "samples lost (infra_error)": failures["infra_errors"],
        "restarts of engines": failures["engine_restarts"],
        "restarts of trainers": failures["trainer_restarts"],
    }
    if errors := ", ".join(f"{number} {what}" for what, number in counts.items() if number):
        yield f"cycle {record['cycle']}: infrastructure errors: {errors}"
    # `at_fault` lists the problems whose own tests are broken. Earlier versions did not record it.
    if problems := selection.get("at_fault"):
        samples = selection["outcomes"].get(Outcome.PROBLEM_ERROR, 0)
        yield f"cycle {record['cycle']}: {at_fault(problems, samples)}"
    if warning := record.get("regression"):
        yield f"cycle {record['cycle']}: {warning}"


def best_checkpoint_line(run: Path) -> str:
    """Returns a line that names the best checkpoint of the RAFT run in the folder `run`.

    Without validation problems the best one is unknown. The line is then empty, unless the run got
    worse.
    """
    best = peek_record(run / BEST_RECORD)
    if best:
        # The record's last entry holds the metric, such as `"pass@1": 0.4`.
        measure, score = [*best.items()][-1]
        name = (
            displayed_location(run / best["model"])
            if best["model"]
            else "the model that RAFT began with"
        )
        if best["model"] and not (run / best["model"]).is_dir():
            name += ", which was deleted"
        return f"Best on the validation problems, with {measure} {score:.1%}: {name}"
    for cycle in RunFolder(run).cycles():
        if (cycle.samples / REGRESSION).is_file():
            return (
                f"The model had become worse by cycle {cycle.number}, so the last checkpoint may "
                "not be the best. Compare them with `halo-forge benchmark run`, or give "
                "--eval-prompts next time."
            )
    return ""


def training_table(folder: Path) -> str:
    """Returns a table that summarizes the training of the adapter or model in `folder`."""
    training = read_info(folder).training
    seconds = training["seconds"]
    tokens = training["trained_tokens"]
    rows = [["rows", f"{training['rows']:,}"]]
    if training["dropped_rows"]:
        rows.append(["rows left out", f"{training['dropped_rows']:,} (no completion token fits)"])
    rows += [["steps", f"{training['steps']:,}"], ["loss", _losses(training)]]
    if training.get("eval_loss") is not None:
        best = training.get("best_step")
        at = f" (step {best:,})" if best is not None else ""
        rows.append(["held-out loss", f"{training['eval_loss']:.3f}{at}"])
    rows.append(["trained tokens", f"{tokens:,}"])
    if seconds:
        rows.append(["tokens/s", rate_text(tokens / seconds)])
    rows.append(["time", duration(seconds)])
    if training["restarts"]:
        rows.append(["infrastructure errors", f"{training['restarts']} restarts of trainers"])
    return "\n".join(columns([["training", ""], *rows]))


def _losses(training: Mapping[str, Any]) -> str:
    first = training["loss_first"]
    last = training["loss_last"]
    if first is None or last is None:
        return _NO_VALUE
    # GRPO's first loss is 0 up to rounding. The `z` format keeps it from printing as -0.000.
    return f"{last:z.3f}" if training.get("steps") == 1 else f"{first:z.3f} -> {last:z.3f}"


def _percentage(number: int, total: int) -> str:
    return f"{number / total:.1%}" if total else _NO_VALUE
