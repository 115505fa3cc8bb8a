"""Formats the lines that tell the user how a run uses its GPUs and CPUs."""

from collections.abc import Iterator

import ray

from haloforge.console.names import plural
from haloforge.rollout.engine import computed_dtype
from haloforge.rollout.settings import RolloutSettings
from haloforge.system.placement import Placement
from haloforge.train.settings import DEFAULT_ROWS_PER_GPU, ENOUGH_STEPS


def placement_line(place: Placement, max_num_seqs: int, verifiers: int, rows: int | None) -> str:
    """Returns the line that describes a placement on GPUs, such as:

        placement: 2 engines, each for 256 completions at once, and 2 trainers take turns on 2 GPUs;
        up to 12 verifiers on 16 CPUs

    `verifiers` is the maximum number of verifiers. `rows` is `train.batch_size`, the number of
    examples in a training step, or None if the user has not set it.
    """
    resources = ray.cluster_resources()
    engines = f"{place.engines} engines, each" if place.engines != 1 else "1 engine"
    if not place.gpus_per_trainer:
        gpu_use = "on"
    elif place.engines_sleep:
        gpu_use = f"and {plural(place.trainers, 'trainer')} take turns on"
    elif place.colocated:
        gpu_use = f"and {plural(place.trainers, 'trainer')} stay together on"
    else:
        gpu_use = f"and {plural(place.trainers, 'trainer')} divide"
    line = (
        f"placement: {engines} for {max_num_seqs:,} completions at once, {gpu_use} "
        f"{plural(int(resources['GPU']), 'GPU')}; up to "
        f"{plural(verifiers, 'verifier')} on {resources['CPU']:g} CPUs"
    )
    return line + _batch_size_note(place, rows)


def _batch_size_note(place: Placement, batch_size: int | None) -> str:
    """Returns a note if training steps may be too small to keep all GPUs busy, and otherwise ''."""
    # A short cycle samples one batch of problems, which sets the size of its steps, so the batch
    # size needs no note.
    if place.short_cycles or not place.gpus_per_trainer:
        return ""
    # Colocated engines are idle during training, so each of their GPUs is free for a trainer.
    training_gpus = place.engines if place.colocated else place.trainers
    # A GPU needs DEFAULT_ROWS_PER_GPU examples per step to be busy. That is also the smallest
    # default batch.
    full_batch_size = DEFAULT_ROWS_PER_GPU * training_gpus
    if (batch_size or DEFAULT_ROWS_PER_GPU) >= full_batch_size:
        return ""
    if batch_size is None:
        return (
            f"; each training step has up to {DEFAULT_ROWS_PER_GPU * place.trainers} rows to keep "
            f"the GPUs busy, or fewer if training would otherwise have under {ENOUGH_STEPS} steps"
        )
    idle_gpus = training_gpus - place.trainers
    idle_note = f" ({idle_gpus} of them are idle during training)" if idle_gpus else ""
    return (
        f"; train.batch_size={batch_size} is too small to keep the GPUs busy{idle_note}; "
        f"{full_batch_size} would fill them, but would change what is learned"
    )


def change_line(old: Placement, new: Placement) -> str:
    """Returns the line that says why a run is placed again, and with how many workers it
    continues."""
    changes = {"lost": {*old.nodes} - {*new.nodes}, "added": {*new.nodes} - {*old.nodes}}
    reason = ", ".join(
        f"{plural(len(node_ids), 'GPU node')} {verb}"
        for verb, node_ids in changes.items()
        if node_ids
    )
    trainers = f" and {plural(new.trainers, 'trainer')}" if new.gpus_per_trainer else ""
    return f"placement: {reason}; the run continues with {plural(new.engines, 'engine')}{trainers}"


def fallback_lines(rollout: RolloutSettings, place: Placement, kind: str) -> Iterator[str]:
    """Yields a line for each way in which the started engines differ from the `rollout` settings.
    `kind` is the library that the engines use."""
    dtype = rollout.dtype
    if computed_dtype(dtype, not place.gpus_per_engine, rollout.upcast_on_cpu) != dtype:
        yield f"this CPU has no instructions for {dtype}, so the model runs in float32"
    if kind == "transformers" and rollout.engine == "auto":
        yield (
            "vLLM is not installed, so the slower transformers engine is used; "
            "`halo-forge setup` installs vLLM"
        )
