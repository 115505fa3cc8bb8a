"""Traces which policy generated a sample, and which adapters were trained on the sample."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from haloforge.errors import InfraError
from haloforge.store.layout import (
    INFO_FILE,
    SAMPLES,
    TRAINED,
    CycleFolder,
    RunFolder,
    training_folder,
)
from haloforge.store.reader import GoneError
from haloforge.store.run import peek_record
from haloforge.view.index import SampleKey, Table
from haloforge.view.rows import FullSample, row_of_id
from haloforge.view.sources import Source


class Step(NamedTuple):
    """One line in the displayed history of a sample, such as the policy that generated it."""

    what: str
    """The line's label, such as "base" or "written by"."""
    told: str
    """The text that follows the label."""
    key: SampleKey | None = None
    """The key of the sample that this line links to, if any."""


def lineage(run: Path, table: Table, whole: FullSample) -> list[Step]:
    """Returns a sample's lineage, from the base model to the adapters that were trained on it."""
    source = table.source(whole.row)
    place = table.place(whole.row)
    path = place.shard.path(SAMPLES).relative_to(run).as_posix()
    steps = [*_policy_steps(source, whole.sample["policy"])]
    if parent := whole.sample["parent"]:
        steps += _attempt_link(table, source, "repairs", parent, "sample_id")
    steps.append(Step("this sample", f"{path}, row {place.row + 1}"))
    steps += _attempt_link(table, source, "repaired by", whole.sample["sample_id"], "parent")
    if not source.is_cycle:
        return [*steps, Step("use", "measured only, never trained on")]
    # `trained_in` maps each cycle that trained on the sample to the sample's rank in that cycle.
    if not whole.trained_in:
        # The file TRAINED exists once the cycle has selected its samples.
        selected = (source.first / TRAINED).is_file()
        steps.append(Step("kept", "no" if selected else "not decided yet"))
    for cycle, rank in sorted(whole.trained_in.items()):
        adapter = CycleFolder(source.first.parent, cycle).adapter
        missing = "" if adapter.is_dir() else ", which is missing"
        text = f"rank {rank + 1}, gave {adapter.name}{missing}"
        steps.append(Step(f"trained on in cycle {cycle}", text))
    return steps


def _attempt_link(
    table: Table, source: Source, label: str, sample_id: str, column: str
) -> Iterator[Step]:
    """Yields a link to a sample's previous or next attempt, if there is one. That attempt is the
    sample whose `column` equals `sample_id`."""
    try:
        row = row_of_id(table, sample_id, column, source.first)
    except GoneError:  # A file has disappeared since it was indexed, which the caller handles.
        raise
    except InfraError:  # The attempt may be in an unreadable shard, which the page reports.
        return
    if row is not None:
        key = table.key(row)
        outcome = table.name("outcome", row)
        yield Step(label, f"#{key.number} of {table.source(row).title}, {outcome}", key)


def _policy_steps(source: Source, policy: str) -> list[Step]:
    """Returns lines for the policy that generated the sample, preceded by the policy's
    ancestors."""
    if source.cycle is None:
        result = peek_record(source.first / "results.json")
        base = [Step("base", f"{result['base']}")] if "base" in result else []
        return [*base, Step("written by", _name_and_digest(result.get("model"), policy))]
    return _cycle_policy_steps(source, source.cycle, policy)


def _cycle_policy_steps(source: Source, sample_cycle: int, policy: str) -> list[Step]:
    """Returns the policy's lines for a sample of a cycle, or of a cycle's evaluation.

    For a sample of cycle 3, they name the base model, the adapter of cycle 1, and the adapter of
    cycle 2, which wrote the sample.
    """
    # The evaluation of cycle 0, the starting policy, is directly in the run's folder. Any other
    # evaluation is inside the folder of the cycle that it measures.
    is_inside_cycle = sample_cycle != 0 and not source.is_cycle
    run = RunFolder(source.first.parent.parent if is_inside_cycle else source.first.parent)
    # A cycle samples before it trains, and is evaluated afterwards.
    cycles_before = sample_cycle - 1 if source.is_cycle else sample_cycle
    # Each adapter's info file names its base model, and the policy that it was trained from
    # (`parent`). The next cycle's file is read too, because its `parent` is the last one's digest.
    next_cycle = cycles_before + 1
    infos = {n: peek_record(run.cycle(n).recorded / INFO_FILE) for n in range(1, next_cycle + 1)}
    last_trained = _last_trained_cycle(run, policy, cycles_before, infos)
    first_info = infos.get(1, {})
    steps = []
    if "base_public_id" in first_info:
        base_text = _name_and_digest(first_info["base_public_id"], first_info.get("base_digest"))
        steps.append(Step("base", base_text))
    if last_trained < 1:
        start_text = _name_and_digest("the policy that the run began from", policy)
        return [*steps, Step("written by", start_text)]
    if first_info.get("parent"):
        steps.append(Step("began from", _name_and_digest("policy", first_info["parent"])))
    for cycle in range(1, last_trained + 1):
        if run.cycle(cycle).is_skipped:
            continue
        adapter = run.cycle(cycle).adapter
        name = adapter.name if adapter.is_dir() else f"{adapter.name} (missing)"
        if cycle == last_trained:
            steps.append(Step("written by", _name_and_digest(name, policy)))
        else:
            # An earlier adapter's digest is recorded as the `parent` of the next cycle's adapter.
            digest = infos[cycle + 1].get("parent")
            steps.append(Step(f"cycle {cycle}", _name_and_digest(name, digest)))
    return steps


def _last_trained_cycle(
    run: RunFolder, policy: str, cycles_before: int, infos: dict[int, dict[str, Any]]
) -> int:
    """Returns the cycle whose adapter is `policy`, or 0 for the starting policy.

    `cycles_before` is the number of cycles that came before the sample, and `infos` has the info
    file of each cycle's adapter.
    """
    cycle = cycles_before
    is_training = training_folder(run.cycle(cycle).adapter).is_dir()
    # A sample that was generated while that cycle was training came from the previous policy.
    if cycle and (is_training or policy == infos[cycle].get("parent")):
        cycle -= 1
    return run.cycle(cycle).last_trained().number  # A skipped cycle has trained no adapter.


def _name_and_digest(name: Any, digest: Any) -> str:
    return ", ".join(str(each) for each in (name or "a policy", digest) if each)
