"""Checks that the modules which engines, trainers and servers need on a GPU can be imported.

vLLM imports many of them only after it has loaded and compiled a model, and never on a CPU, so a
broken installation would show up late. When this file is run as a module, it prints the failing
imports as a JSON object.
"""

import importlib
import json
import subprocess
import sys

from haloforge.doctor.finding import Finding, fault, ok, reason
from haloforge.system.ray_internals import VLLM_ENGINE

MODULES = {
    "worker": (
        "vllm.v1.engine.async_llm",
        "vllm.v1.engine.core",
        "vllm.v1.worker.gpu_worker",
        "vllm.model_executor.model_loader.reload",
        "vllm.model_executor.models.llama",
        "vllm.model_executor.models.qwen2",
    ),
    "model runners": (
        "vllm.v1.worker.gpu.model_runner",
        "vllm.v1.worker.gpu_model_runner",
        "vllm.v1.attention.backends.flash_attn",
        "vllm.compilation.backends",
        "vllm.compilation.passes.pass_manager",
    ),
    "warm-up": (
        "vllm.model_executor.warmup.kernel_warmup",
        # vLLM imports this module for every model, and it needs torchvision.
        "vllm.model_executor.warmup.minimax_m3_msa_warmup",
    ),
    "sleep": ("vllm.cumem_allocator", "vllm.device_allocator.cumem"),
    "LoRA": (
        "vllm.lora.worker_manager",
        "vllm.lora.punica_wrapper.punica_gpu",
        "vllm.lora.ops.triton_ops",
    ),
    "tensor parallelism": (
        "vllm.v1.executor.multiproc_executor",
        "vllm.distributed.device_communicators.cuda_communicator",
        "vllm.distributed.device_communicators.custom_all_reduce",
        "vllm.distributed.device_communicators.flashinfer_all_reduce",
        "vllm.distributed.device_communicators.pynccl",
        "vllm.distributed.device_communicators.symm_mem",
    ),
    "trainer": ("haloforge.train.engine", "haloforge.train.loop", "haloforge.train.trainer"),
    "server": ("vllm.v1.executor.ray_executor", VLLM_ENGINE, "haloforge.serve.app"),
}
"""The modules to import, grouped by the part of a run that needs them."""
_TIMEOUT_S = 300.0


def failed_imports() -> dict[str, str]:
    """Imports all `MODULES` in this process, and returns the error of each module that fails."""
    from haloforge.rollout.vllm_engine import prepare_process

    # This sets vLLM's environment variables as for a GPU engine, before vLLM is imported.
    prepare_process(cores=None)
    errors = {}
    for name in (name for names in MODULES.values() for name in names):
        try:
            importlib.import_module(name)
        except Exception as error:  # A library may raise any error while it is imported.
            errors[name] = reason(error)
    return errors


def check_imports(advice: str) -> Finding:
    """Tries the imports in a subprocess, and returns the result as a finding for `halo-forge
    doctor`. `advice` says how to install the pinned GPU packages."""
    name = "gpu imports"
    command = [sys.executable, "-m", __name__]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=_TIMEOUT_S)
        errors = json.loads((done.stdout.strip().splitlines() or [""])[-1])
    except subprocess.TimeoutExpired:
        found = f"importing vLLM and the trainer did not finish in {_TIMEOUT_S:.0f} s"
        return fault(name, found, "The disk may be slow or the machine busy; repeat the command.")
    except ValueError:
        lines = done.stderr.strip().splitlines() or [f"exit code {done.returncode}"]
        return fault(name, f"the imports crashed: {lines[-1]}", advice)
    for part, modules in MODULES.items():
        if failed := next((each for each in modules if each in errors), None):
            found = f"a package that GPU runs need is missing or broken: {errors[failed]}"
            return fault(name, f"{found} (while importing {failed} for the {part} check)", advice)
    return ok(name, f"everything that these parts need can be imported: {', '.join(MODULES)}")


if __name__ == "__main__":
    # The JSON must be the last line on its own, whatever the libraries have printed.
    print(f"\n{json.dumps(failed_imports())}")
