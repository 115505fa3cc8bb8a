"""The line that tells the user how a run uses its GPUs and CPUs."""

import ray

from haloforge.console.names import plural
from haloforge.placement import Placement
from haloforge.train.settings import ENOUGH_STEPS, ROWS_OF_GPU


def placement_line(place: Placement, max_num_seqs: int, verifiers: int, rows: int | None) -> str:
    """`verifiers` is their maximum number, and `rows` is `train.batch_size`."""
    total = ray.cluster_resources()
    engines = f"{place.engines} engines, each" if place.engines != 1 else "1 engine"
    verb = "take turns on" if place.engines_sleep else "divide"
    how = f"and {plural(place.trainers, 'trainer')} {verb}" if place.gpus_per_trainer else "on"
    line = (
        f"placement: {engines} for {max_num_seqs:,} completions at once, {how} "
        f"{plural(int(total['GPU']), 'GPU')}; up to "
        f"{plural(verifiers, 'verifier')} on {total['CPU']:g} CPUs"
    )
    sharing = place.engines if place.engines_sleep else place.trainers
    if (rows or ROWS_OF_GPU) >= ROWS_OF_GPU * sharing or not place.gpus_per_trainer:
        return line
    if rows is None:
        return (
            f"{line}; training steps of up to {ROWS_OF_GPU * place.trainers} rows, which fill "
            f"the GPUs, or fewer if that would leave fewer than {ENOUGH_STEPS} steps"
        )
    idle = sharing - place.trainers
    wait = f" ({idle} of them wait while it trains)" if idle else ""
    return (
        f"{line}; train.batch_size={rows} decides what is learned, so it does not grow with "
        f"the GPUs{wait}, which {ROWS_OF_GPU * sharing} would fill"
    )
