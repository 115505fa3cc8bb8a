"""Checks this machine's GPUs, their driver, and whether torch can use them."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Mapping
from functools import partial
from pathlib import Path

from haloforge.config import Settings
from haloforge.console.names import plural
from haloforge.doctor.finding import Check, Finding, fault, ok, warning
from haloforge.doctor.gpu_imports import check_imports
from haloforge.doctor.software import ENGINES, installed
from haloforge.model.precision import torch_build
from haloforge.runtime.nvidia_driver import (
    GB,
    LIBRARY,
    Driver,
    Gpu,
)

_NO_GPU = "none, so engines and trainers run on the CPU"
# This command rebuilds the whole environment, because pip and uv would not replace the CPU build of
# torch. They consider it the same version as the GPU build.
GPU_STACK = "make clean venv STACK=gpu"
# The oldest driver for each CUDA version, from NVIDIA's table of minor version compatibility.
DRIVERS = {12: 525, 13: 580}
_MIN_CAPABILITY = (7, 5)  # The lowest compute capability that the pinned torch is built for.
_BF16_CAPABILITY = (8, 0)  # The lowest compute capability at which vLLM accepts bfloat16.
_ENGINE_SHARE = 0.92  # By default, vLLM requires this fraction of a GPU's memory to be free.
_TIMEOUT_S = 60.0
# This script runs a kernel on each GPU, because torch can count GPUs that it cannot use.
_TORCH = """
import json, torch
result = {}
try:
    result["gpus"] = torch.cuda.device_count()
    result["nccl"] = ".".join(map(str, torch.cuda.nccl.version()))
    for gpu in range(max(1, result["gpus"])):
        torch.ones(1, device=gpu).sum().item()
except Exception as error:
    result["error"] = str(error).strip().splitlines()[0]
print(json.dumps(result))
"""


def gpu_checks(driver: Driver | None, settings: Settings, here: bool) -> dict[str, Check]:
    """Returns the GPU checks by name. `here` is true if runs use this machine, not a cluster."""
    bf16 = settings.rollout.dtype == "bfloat16" or settings.train.dtype == "bf16"
    checks: dict[str, Check] = {"gpu": partial(find_gpus, driver, bf16=bf16)}
    if driver is not None and driver.gpus:
        checks["gpu torch"] = partial(check_torch, driver)
        checks["gpu memory"] = partial(check_gpu_memory, driver.gpus)
        if installed(ENGINES["gpu"]):
            advice = f"To reinstall the pinned packages, run in haloforge's checkout:\n{GPU_STACK}"
            checks["gpu imports"] = partial(check_imports, advice)
        checks["python headers"] = check_headers
        if here:
            checks["gpu plan"] = partial(check_plan, driver.gpus, settings)
    return checks


def find_gpus(
    driver: Driver | None, environment: Mapping[str, str] = os.environ, bf16: bool = True
) -> Finding:
    """Reports the GPUs that the driver lists, and checks that runs can use them.

    If `bf16` is true, the GPUs must also support bfloat16.
    """
    name = "gpu"
    if driver is None:
        return ok(name, f"{_NO_GPU} (no NVIDIA driver; only NVIDIA GPUs are detected)")
    if driver.problem:
        found = f"driver {driver.version} is loaded, but fails: {driver.problem}; {_NO_GPU}"
        advice = "sudo reboot"
        # If NVIDIA's management library is missing, a container was probably started without it.
        if LIBRARY in driver.problem:
            advice = "docker run --gpus all --env NVIDIA_DRIVER_CAPABILITIES=compute,utility ..."
        return warning(name, found, advice)
    if not driver.gpus:
        return ok(name, f"{_NO_GPU} (driver {driver.version} lists none)")
    kinds = [f"{gpu.name}, {gpu.memory_gb:.0f} GB" for gpu in driver.gpus]
    counts = "; ".join(f"{kinds.count(kind)} x {kind}" for kind in dict.fromkeys(kinds))
    found = f"{counts}; driver {driver.version}"
    visible_devices = environment.get("CUDA_VISIBLE_DEVICES")
    if visible_devices is not None and visible_devices.strip() in ("", "-1"):
        found += f"; hidden by CUDA_VISIBLE_DEVICES={visible_devices}"
        return warning(name, found, "unset CUDA_VISIBLE_DEVICES")
    if any(gpu.exclusive for gpu in driver.gpus):
        found += "; a GPU is in exclusive mode, so an engine and a trainer cannot share it"
        return warning(name, found, "sudo nvidia-smi --compute-mode=DEFAULT")
    if any(gpu.capability < _MIN_CAPABILITY for gpu in driver.gpus):
        found += "; not supported, since the pinned torch has no kernels for this GPU"
        return fault(name, found, "Use a GPU with compute capability 7.5 or higher, such as a T4")
    if bf16 and any(gpu.capability < _BF16_CAPABILITY for gpu in driver.gpus):
        advice = "Run with --set rollout.dtype=float16 --set train.dtype=fp32"
        found += "; the GPU is too old for bfloat16, which engines and trainers use by default"
        return fault(name, found, advice)
    return ok(name, found)


def check_torch(driver: Driver) -> Finding:
    """Checks that the installed torch can compute on the GPUs.

    If torch is a CUDA build and the driver is new enough, it runs a kernel in a subprocess.
    """
    name = "gpu torch"
    version, cuda = torch_build()
    torch = f"torch {version}"
    if cuda is None:
        found = f"{torch} is a build for CPUs, so engines and trainers run on the CPU"
        return warning(name, found, GPU_STACK)
    needed = int(cuda.split(".")[0])
    if driver.cuda < needed:
        oldest = DRIVERS.get(needed, "a newer version")
        found = (
            f"{torch} needs CUDA {needed}, but driver {driver.version} supports only CUDA "
            f"{driver.cuda}"
        )
        advice = f"Install driver {oldest} or newer. On Ubuntu:\n"
        return fault(name, found, f"{advice}sudo apt-get install -y nvidia-driver-{oldest}")
    command = [sys.executable, "-c", _TORCH]
    try:
        process = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT_S)
        result = json.loads((process.stdout.strip().splitlines() or [""])[-1])
    except subprocess.TimeoutExpired:
        found = f"{torch} did not finish a small test on the GPUs in {_TIMEOUT_S:.0f} s"
        advice = "Check that the driver responds and that no other process keeps the GPUs busy:"
        return fault(name, found, f"{advice}\nnvidia-smi")
    except ValueError:
        lines = process.stderr.strip().splitlines() or [f"exit code {process.returncode}"]
        return fault(name, f"{torch} does not start: {lines[-1]}", GPU_STACK)
    if "error" in result:
        test = f"{sys.executable} -c {shlex.quote('import torch; torch.ones(1).cuda()')}"
        advice = f"Look for other processes or GPU errors in `nvidia-smi`, then test again:\n{test}"
        return fault(name, f"{torch} cannot compute on the GPUs: {result['error']}", advice)
    gpus = plural(result["gpus"], "GPU")
    return ok(name, f"{torch}, CUDA {cuda} and NCCL {result['nccl']} compute on {gpus}")


def check_gpu_memory(gpus: tuple[Gpu, ...]) -> Finding:
    """Reports how much GPU memory is free, and which processes use the rest."""
    name = "gpu memory"
    amounts = ", ".join(f"{gpu.free_gb:.0f} of {gpu.memory_gb:.0f} GB" for gpu in gpus)
    free = f"free on each GPU: {amounts}"
    if all(gpu.free_gb >= _ENGINE_SHARE * gpu.memory_gb for gpu in gpus):
        return ok(name, free)
    pids = ",".join(map(str, sorted({pid for gpu in gpus for pid in gpu.processes})))
    if not pids:
        found = f"{free}; the processes that use the rest are not visible from here"
        return warning(name, found, "nvidia-smi")
    found = f"{free}; the rest is used by the processes with the ids {pids}"
    return warning(name, found, f"ps -o pid,user,args -p {pids}")


def check_headers(folder: str | None = None) -> Finding:
    """Checks for Python's C headers, which Triton needs to compile its kernel launchers."""
    name = "python headers"
    folder = folder or sysconfig.get_path("include")
    if (Path(folder) / "Python.h").is_file():
        return ok(name, "installed (Triton needs them to compile its kernels)")
    package = f"python{sys.version_info.major}.{sys.version_info.minor}-dev"
    found = f"no Python.h in {folder}, without which engines do not start on a GPU"
    return fault(name, found, f"sudo apt-get install -y {package}")


def check_plan(gpus: tuple[Gpu, ...], settings: Settings, folder: Path = Path()) -> Finding:
    """Checks that a run with `settings` fits this machine's GPUs, memory and free disk space."""
    from haloforge.plan.fit import plan

    name = "gpu plan"
    memory = min(gpu.memory_gb for gpu in gpus)
    disk = shutil.disk_usage(folder).free / GB
    hardware = {"gpus_per_node": len(gpus), "gpu_memory_gb": memory, "disk_gb": disk}
    machine = settings.plan.model_copy(update={"nodes": 1, "verifier_nodes": 0, **hardware})
    # `plan` estimates the run's memory and disk use. Its `misfits` say what does not fit, and its
    # `disks` itemise the bytes that each node needs.
    planned = plan(settings.model_copy(update={"plan": machine}))
    model = planned.memory.shape.name
    if planned.misfits:
        flags = " ".join(f"--set plan.{key}={value:.4g}" for key, value in hardware.items())
        advice = "To see the full estimate for this machine, add your --config and settings to:"
        return warning(name, f"{model}: {planned.misfits[0]}", f"{advice}\nhalo-forge plan {flags}")
    disk_needed_gb = max(sum(items.values()) for items in planned.disks) / GB
    return ok(name, f"{model} fits, and needs {disk_needed_gb:.0f} GB of disk space")
