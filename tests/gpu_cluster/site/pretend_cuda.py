"""Makes haloforge take its GPU path on a node whose GPUs are only numbers in Ray.

vLLM gets its CPU kernels and one process, and gloo replaces NCCL. A GPU's memory is a file in
which an engine locks its share from the start while it is awake, and a trainer its share from the
end while its base is loaded. If the shares overlap, the later one runs out of memory. What happens
is appended to `events.jsonl` in the folder PRETEND_CLUSTER. While that folder has a file
`large-steps`, trainers need a whole GPU, whatever was planned.
"""

import fcntl
import json
import os
from functools import wraps
from pathlib import Path

FOLDER, NODE = Path(os.environ["PRETEND_CLUSTER"]), os.environ["PRETEND_NODE"]
GPU_GB, PARTS = 80, 1000
_locks = {}


def gpus():
    import ray

    return [f"{NODE}:{number}" for number in ray.get_gpu_ids()]


def record(event, **facts):
    with (FOLDER / "events.jsonl").open("a") as file:
        file.write(json.dumps({"event": event, "gpus": gpus(), "pid": os.getpid(), **facts}) + "\n")


def allocate(who, share):
    import torch

    size = int(share * PARTS)
    start = PARTS - size if who == "trainer" else 0
    assert gpus(), f"Ray gave the {who} no GPU"
    for gpu in gpus():
        if gpu not in _locks:
            _locks[gpu] = (FOLDER / f"{gpu}.lock").open("w")
        try:
            fcntl.lockf(_locks[gpu], fcntl.LOCK_EX | fcntl.LOCK_NB, size, start)
        except OSError:
            record(f"{who} is out of memory")
            raise torch.OutOfMemoryError(f"another process fills GPU {gpu}") from None


def free():
    while _locks:
        _locks.popitem()[1].close()


def around(owner, name):
    """Replaces a function with the decorated one, which gets the original as its first argument."""

    def replace(wrapper):
        original = getattr(owner, name)
        setattr(owner, name, wraps(original)(lambda *a, **k: wrapper(original, *a, **k)))

    return replace


def patch_address(module):
    """Ray would replace 127.0.0.1 with an address that other machines can reach."""
    module.get_node_ip_address = lambda *_, **__: "127.0.0.1"


def patch_build(module):
    @around(module, "run_path")
    def with_cuda(read, path):
        return read(path) | {"cuda": "13.0"}


def patch_machine(module):
    """Nodes then fetch models from storage, as they cannot trust each other's paths."""

    @around(module, "machine")
    def of_this_node(machine):
        return f"{machine()} {NODE}"


def patch_rendezvous(module):
    import torch.distributed

    module.is_localhost = lambda host: False  # nodes share no session folder

    @around(torch.distributed, "init_process_group")
    def with_gloo(initialize, backend, **options):
        record("trainer starts", backend=backend, timeout_s=options["timeout"].total_seconds())
        initialize(backend="gloo", **options)


_job = {}


def patch_worker(module):
    @around(module._Worker, "__init__")
    def begin(original, self, job, *others):
        _job["share"] = 1 if (FOLDER / "large-steps").exists() else job.gpu_fraction
        original(self, job, *others)


def patch_trainer(module):
    @around(module.ResidentPolicy, "__init__")
    def load(original, self, base, adapter, settings, *others):
        allocate("trainer", _job["share"])
        original(self, base, adapter, settings, *others)
        [group] = self.engine.optimizer.param_groups
        adam = [*group["betas"], group["eps"]]
        record("trainer loads", dtype=settings.dtype, zero=settings.zero_stage, adam=adam)

    @around(module.ResidentPolicy, "wake")
    def wake(original, self):
        allocate("trainer", _job["share"])
        record("trainer trains")
        original(self)

    @around(module.ResidentPolicy, "offload")
    def offload(original, self):
        original(self)
        record("trainer offloads")
        free()


class SleepingLLM:
    """vLLM's `AsyncLLM` with the sleep mode that its CPU build lacks."""

    def __init__(self, llm, can_sleep, share):
        self._llm, self._can_sleep, self._has_weights = llm, can_sleep, True
        self._share = share

    def __getattr__(self, name):
        return getattr(self._llm, name)

    async def sleep(self, level):
        assert self._can_sleep, "the engine was started without enable_sleep_mode"
        assert await self._llm.reset_prefix_cache(), "requests are in flight"
        self._has_weights = level == 1
        record("engine sleeps", level=level)
        free()

    async def wake_up(self):
        allocate("waking engine", self._share)
        record("engine wakes")

    async def add_lora(self, adapter):
        assert _locks, "the engine is asleep"
        record("engine loads", policy=adapter.lora_name, path=adapter.lora_path)
        return await self._llm.add_lora(adapter)

    async def collective_rpc(self, method, **arguments):
        assert _locks, "the engine is asleep"
        self._has_weights |= method == "reload_weights"
        return await self._llm.collective_rpc(method, **arguments)

    def generate(self, *arguments, **options):
        assert _locks and self._has_weights, "the engine is asleep or has no weights"
        return self._llm.generate(*arguments, **options)


def patch_engine(module):
    from haloforge.rollout.vllm_arguments import VLLM_SHARE

    asked, asked_share = {}, []

    @around(module, "engine_arguments")
    def with_cpu_kernels(arguments, spec, on_cpu):
        asked.update(arguments(spec, on_cpu))
        assert not on_cpu and asked["tensor_parallel_size"] == len(gpus())
        cache_share = (spec.settings.kv_cache_gb or 0) / GPU_GB
        asked_share[:] = [cache_share or asked.get("gpu_memory_utilization", VLLM_SHARE)]
        allocate("engine", *asked_share)
        module.prepare_process(spec.cores[:1])
        os.environ["VLLM_CPU_OMP_THREADS_BIND"] = "nobind"  # all nodes share the same cores
        cpu = arguments(spec, True)
        kernels = {name: cpu[name] for name in ("enforce_eager", "block_size", "ir_op_priority")}
        small = {"kv_cache_memory_bytes": 2**30, "gpu_memory_utilization": 0.01}
        return asked | kernels | small | {"tensor_parallel_size": 1, "enable_sleep_mode": False}

    @around(module.VllmEngine, "__init__")
    def start(original, self, spec):
        import torch

        real = torch.cuda.is_available

        def available_once():  # for our engine, which asks first, but not for vLLM
            torch.cuda.is_available = real
            return True

        torch.cuda.is_available = available_once
        original(self, spec)
        self._llm = SleepingLLM(self._llm, asked["enable_sleep_mode"], *asked_share)
        record("engine starts", **asked)


PATCHES = {
    "ray._private.services": patch_address,
    "haloforge.model.precision": patch_build,
    "haloforge.store.machine": patch_machine,
    "haloforge.train.rendezvous": patch_rendezvous,
    "haloforge.train.loop": patch_worker,
    "haloforge.train.resident_policy": patch_trainer,
    "haloforge.rollout.vllm_engine": patch_engine,
}
