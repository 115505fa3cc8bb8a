"""Runs vLLM's CUDA platform as far as it goes without a kernel, and writes what it found as JSON.

    python -m tests.gpu_pins.rehearse FOLDER

It is a process of its own, because the stand-in for the driver must be there when Python starts.
"""

import json
import sys
from pathlib import Path
from unittest.mock import MagicMock, patch

from haloforge.config import load_settings
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.plan.fit import plan
from haloforge.plan.shape import shipped
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.policy_swap import choose_swap
from haloforge.rollout.vllm_arguments import engine_arguments
from haloforge.rollout.vllm_engine import prepare_process

CONFIGS = sorted((Path(__file__).parents[2] / "jobs" / "configs").glob("*.yaml"))


def configured(path, folder, *assignments):
    """vLLM's configuration for the engines of a run with the settings in `path`."""
    from vllm import AsyncEngineArgs
    from vllm.usage.usage_lib import UsageContext

    settings = load_settings(path, {}, assignments)
    model = folder / settings.model.replace("/", "--")
    model.mkdir(exist_ok=True)
    config = {**shipped()[settings.model], "architectures": ["Qwen2ForCausalLM"]}
    (model / "config.json").write_text(json.dumps({**config, "dtype": "bfloat16"}))
    base = Base(settings.model, settings.model, model, "digest")
    policy = Policy(base.name, base, None, base.digest)
    rollout = choose_swap(settings.rollout, policy, on_gpu=True, adapters_follow=True).settings
    rank = settings.train.lora.rank if rollout.policy_swap == "lora" else 0
    place = plan(settings).placement
    sharing = {"sleeps": place.colocated, "left_to_trainers": place.trainer_share}
    spec = EngineSpec(base, rollout, (2,), lora_rank=rank, **sharing)
    arguments = AsyncEngineArgs(**engine_arguments(spec, False), logprobs_mode="processed_logprobs")
    return arguments.create_engine_config(UsageContext.LLM_CLASS)


def described(config):
    return {
        "lora_rank": config.lora_config and config.lora_config.max_lora_rank,
        "sleeps": config.model_config.enable_sleep_mode,
        "tensor_parallel": config.parallel_config.tensor_parallel_size,
        "fused_all_reduce": config.compilation_config.pass_config.fuse_allreduce_rms,
        "cuda_graphs": config.compilation_config.cudagraph_mode.name,
    }


def short_cycles_of_7b(gpu_gb):
    """A configuration file, and the settings for short cycles on a GPU of this size."""
    [path] = (each for each in CONFIGS if each.stem == "qwen-7b-1gpu")
    given = "rollout.kv_cache_gb=null", "raft.problems_per_cycle=16", f"plan.gpu_memory_gb={gpu_gb}"
    return path, given


def memory_share(folder, gpu_gb):
    path, given = short_cycles_of_7b(gpu_gb)
    return configured(path, folder, *given).cache_config.gpu_memory_utilization


def attends_in_one_call():
    """Runs the real `varlen_attn` and its backward pass on tensors that have only shapes."""
    import numpy as np
    import torch

    from haloforge.train.attention import Layout, _VarlenMask

    layout = Layout(np.array([0, 1, 2, 2, 3]), np.array([5, 5, 3, 5, 5]), 1024, varlen=True)
    query, key = (torch.empty(1, n, 5, 64, device="meta", requires_grad=True) for n in (8, 2))
    output = _VarlenMask(layout, 4, query.device).attend(None, query, key, key, scaling=0.1)
    output.sum().backward()
    return [list(each.shape) for each in (output, key.grad)]


def warm_up(config):
    """Calls vLLM's own warm-up, which imports as it goes, for a worker without layers."""
    import torch
    from vllm.config import set_current_vllm_config
    from vllm.model_executor.warmup.kernel_warmup import kernel_warmup

    worker, model = MagicMock(), torch.nn.Module()
    worker.vllm_config, worker.scheduler_config = config, config.scheduler_config
    worker.model_runner.vllm_config, worker.model_runner.attn_groups = config, []
    worker.get_model.return_value = worker.model_runner.get_model.return_value = model
    with set_current_vllm_config(config):
        kernel_warmup(worker)
    return True


def main(folder):
    prepare_process(None)
    from vllm import envs
    from vllm.platforms import current_platform

    # torch counts no GPU, and vLLM would inspect each model's class in a process of its own.
    with (
        patch.object(type(current_platform), "device_count", lambda *_: 8, create=True),
        patch("vllm.model_executor.models.registry._run_in_subprocess", lambda call: call()),
    ):
        configs = {path.stem: configured(path, folder) for path in CONFIGS}
        merging = configured(CONFIGS[0], folder, "rollout.policy_swap=merge")
        result = {
            "cuda": current_platform.is_cuda(),
            "configs": {name: described(config) for name, config in configs.items()},
            "merging": described(merging),
            "memory_shares": [memory_share(folder, gpu_gb) for gpu_gb in (40, 140)],
            "attention": attends_in_one_call(),
            "compiles": [envs.VLLM_ALLREDUCE_USE_FLASHINFER, envs.VLLM_USE_FLASHINFER_SAMPLER],
            "warmed_up": warm_up(configs["qwen-7b-1gpu"]),
        }
    (folder / "result.json").write_text(json.dumps(result))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
