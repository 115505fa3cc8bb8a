"""Queries the NVIDIA driver and its GPUs through the driver's library NVML, as Ray does."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from ctypes import CDLL
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any

from haloforge.system import ray_internals

GB = 2**30
LIBRARY = "libnvidia-ml.so.1"
DRIVER_VERSION_FILE = Path("/proc/driver/nvidia/version")
"""The file in which the kernel reports the driver's version. It exists if a driver is loaded."""


@dataclass(frozen=True)
class Gpu:
    """One GPU. Its memory is given in units of 2^30 bytes."""

    name: str
    memory_gb: float
    free_gb: float
    capability: tuple[int, int]
    """The GPU's CUDA compute capability."""
    exclusive: bool = False
    """Whether the GPU accepts only one process at a time."""
    processes: tuple[int, ...] = ()
    """The ids of the processes that compute on the GPU. In a container, these are the host's ids,
    or the tuple is empty."""


@dataclass(frozen=True)
class Driver:
    """The NVIDIA driver that is loaded."""

    version: str
    cuda: int = 0
    """The newest major version of CUDA that the driver supports."""
    gpus: tuple[Gpu, ...] = ()
    problem: str | None = None
    """The reason why the driver's GPUs cannot be listed, or None if they can."""


def ask_driver(loaded: Path = DRIVER_VERSION_FILE) -> Driver | None:
    """Returns the driver, or None if there is no driver. `loaded` is the file in which the kernel
    reports the driver's version."""
    version = _version(loaded)
    # Load the library first, so that nothing is imported on a machine without a driver.
    try:
        CDLL(LIBRARY)
    except OSError:
        return Driver(version, problem=f"{LIBRARY} is missing") if version else None
    try:
        with opened_nvml() as (nvml, handles):
            return Driver(
                version=nvml.nvmlSystemGetDriverVersion(),
                # NVML reports CUDA 12.4 as 12040.
                cuda=nvml.nvmlSystemGetCudaDriverVersion() // 1000,
                gpus=tuple(_gpu(nvml, handle) for handle in handles),
            )
    except _bindings().NVMLError as error:
        return Driver(version, problem=str(error)) if version else None


@contextmanager
def opened_nvml() -> Iterator[tuple[Any, list[Any]]]:
    """Yields NVML's Python module, and a handle for each GPU."""
    nvml = _bindings()
    nvml.nvmlInit()
    try:
        yield nvml, [nvml.nvmlDeviceGetHandleByIndex(n) for n in range(nvml.nvmlDeviceGetCount())]
    finally:
        nvml.nvmlShutdown()


def _bindings() -> Any:
    """Returns NVIDIA's package, which comes with the GPU build of vLLM, or else Ray's copy."""
    try:
        return import_module("pynvml")
    except ImportError:
        return ray_internals.pynvml


def gpu_sizes() -> list[float]:
    """Returns the memory of each of this machine's GPUs in units of 2^30 bytes, largest first."""
    driver = ask_driver()
    return sorted((gpu.memory_gb for gpu in driver.gpus), reverse=True) if driver else []


def _version(loaded: Path) -> str:
    """Returns the driver's version, such as `550.54.15`, or '' if the file cannot be read."""
    try:
        match = re.search(r"\b\d{3}\.\d+(\.\d+)?\b", loaded.read_text())
    except OSError:
        return ""
    return match[0] if match else "of an unknown version"


def _gpu(nvml: Any, handle: Any) -> Gpu:
    memory = nvml.nvmlDeviceGetMemoryInfo(handle)
    exclusive = False
    processes: tuple[int, ...] = ()
    # Virtual GPUs and WSL do not report the compute mode or the processes.
    with suppress(nvml.NVMLError):
        exclusive = nvml.nvmlDeviceGetComputeMode(handle) != nvml.NVML_COMPUTEMODE_DEFAULT
        running = nvml.nvmlDeviceGetComputeRunningProcesses(handle)
        processes = tuple(process.pid for process in running)
    return Gpu(
        name=nvml.nvmlDeviceGetName(handle),
        memory_gb=memory.total / GB,
        free_gb=memory.free / GB,
        capability=nvml.nvmlDeviceGetCudaComputeCapability(handle),
        exclusive=exclusive,
        processes=processes,
    )


def visible_gpu_sizes() -> list[float]:
    """Returns the sizes of as many GPUs as CUDA_VISIBLE_DEVICES lets Ray count."""
    visible = os.environ.get("CUDA_VISIBLE_DEVICES")
    if visible is None:
        return gpu_sizes()
    return gpu_sizes()[: sum(device.strip() not in ("", "-1") for device in visible.split(","))]
