"""Machines with GPUs that are not here, and the options that vLLM and Ray get on them."""

from dataclasses import asdict
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from haloforge.model.bases import Base
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.policy_swap import prefers_lora
from haloforge.rollout.pool import actor_options
from haloforge.rollout.settings import RolloutSettings
from haloforge.rollout.vllm_arguments import engine_arguments
from haloforge.system.placement import Cluster, place
from haloforge.train.settings import TrainSettings
from haloforge.train.trainer import _scaling


class Machine(NamedTuple):
    """A cluster, and what differs from the defaults there."""

    cluster: Cluster
    rollout: dict[str, Any]


MACHINES = {
    "one_gpu_auto": Machine(Cluster(16, 1, 16), {}),
    "eight_gpus_disaggregated": Machine(
        Cluster(96, 8, 96), {"engines": 2, "tensor_parallel": 2, "placement": "disaggregated"}
    ),
    "eight_gpus_colocated": Machine(Cluster(96, 8, 96), {"engines": 8, "placement": "colocated"}),
    "two_cpu_nodes": Machine(Cluster(32, 0, 16, (16.0, 16.0)), {"engines": 2}),
}


def options(machine):
    """Everything that vLLM, and Ray for engines and trainers, are told on `machine`."""
    rollout = RolloutSettings.model_validate(machine.rollout)
    return told(machine.cluster, rollout, TrainSettings())


def told(cluster, settings, training):
    """The same for settings, as `EnginePool.start` and `update_policy` resolve them."""
    plan = place(
        cluster, settings.engines, settings.tensor_parallel, training.workers, settings.placement
    )
    base = Base("model", "model", Path("/models/model"), "digest")
    rank = training.lora.rank if prefers_lora(settings, on_gpu=cluster.gpus > 0) else 0
    spec = EngineSpec(base, settings, (2,), sleeps=plan.engines_sleep, lora_rank=rank)
    with (
        patch("ray.cluster_resources", lambda: {"CPU": cluster.cpus, "GPU": cluster.gpus}),
        patch("haloforge.rollout.engine.cpu_has_bf16", lambda: True),
    ):
        training = training.model_copy(update={"workers": plan.trainers})
        scaling = _scaling(training, plan.cpus_per_trainer, plan.gpus_per_trainer)
        arguments = engine_arguments(spec, on_cpu=not cluster.gpus)
    return {
        "placement": {name: value for name, value in asdict(plan).items() if "nodes" not in name},
        "vllm": arguments,
        "engine_actor": actor_options(0, settings, plan),
        "trainers": {
            "num_workers": scaling.num_workers,
            "use_gpu": scaling.use_gpu,
            "resources_per_worker": scaling.resources_per_worker,
        },
    }


SIZES, GPUS = ("0.5b", "7b", "32b"), (1, 8, 64)
NAMES = [f"qwen-{size}-{gpus}gpu" for size in SIZES for gpus in GPUS]
