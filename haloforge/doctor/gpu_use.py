"""Measures how fast this machine's GPUs are, and how busy they are while a command runs."""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from statistics import fmean
from typing import NamedTuple

from haloforge.plan.rates import GpuSpeed
from haloforge.runtime.nvidia_driver import GB, gpu_sizes, opened_nvml

_EVERY_S = 0.2
_MATRIX_SIDE = 8192
_REPEATS = 20


class Reading(NamedTuple):
    """The state of the GPUs at one moment."""

    at: float
    """The Unix time."""
    busy: float
    """The fraction of the last moments in which a kernel ran, averaged over the GPUs."""
    memory_gb: float
    """The memory in use on the fullest GPU, by all processes."""


@contextmanager
def watching_gpus() -> Iterator[list[Reading]]:
    """Yields a list that gets five readings a second. Without a GPU it stays empty."""
    readings: list[Reading] = []
    stop = threading.Event()

    def watch() -> None:
        with opened_nvml() as (nvml, gpus):
            while not stop.wait(_EVERY_S):
                percent = fmean(nvml.nvmlDeviceGetUtilizationRates(gpu).gpu for gpu in gpus)
                used = max(nvml.nvmlDeviceGetMemoryInfo(gpu).used for gpu in gpus)
                readings.append(Reading(time.time(), percent / 100, used / GB))

    thread = threading.Thread(target=watch, name="gpu-use", daemon=True)
    if gpu_sizes():
        thread.start()
    try:
        yield readings
    finally:
        stop.set()


def use_during(
    readings: Sequence[Reading], intervals: Sequence[tuple[float, float]]
) -> dict[str, float | None]:
    """Returns the total `seconds` of the intervals, and the GPUs' `busy_share` and `peak_memory_gb`
    in them. The last two are None if there is no reading."""
    within = [each for each in readings if any(a <= each.at < b for a, b in intervals)]
    return {
        "seconds": round(sum(end - start for start, end in intervals), 1),
        "busy_share": round(fmean(each.busy for each in within), 3) if within else None,
        "peak_memory_gb": round(max(each.memory_gb for each in within), 2) if within else None,
    }


def measure_speed() -> GpuSpeed:
    """Times large matrix products and copies on the first GPU."""
    import torch

    def seconds(work: Callable[[], object]) -> float:
        work()
        torch.cuda.synchronize()
        began = time.perf_counter()
        for _ in range(_REPEATS):
            work()
        torch.cuda.synchronize()
        return (time.perf_counter() - began) / _REPEATS

    matrix = torch.randn(_MATRIX_SIDE, _MATRIX_SIDE, dtype=torch.bfloat16, device="cuda")
    larger_than_cache = matrix.repeat(8, 1)
    return GpuSpeed(
        name=torch.cuda.get_device_name(),
        flops=2 * _MATRIX_SIDE**3 / seconds(lambda: matrix @ matrix),
        bytes_per_s=2 * larger_than_cache.nbytes / seconds(larger_than_cache.clone),
    )
