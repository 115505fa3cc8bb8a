"""The jobs that the driver sends to its training workers.

Workers can keep their model loaded from one job to the next, as a `ResidentPolicy`. They send
metrics and files to the driver through the `Progress` actor. "Moments" are the optimizer's state.
A parameter or attribute named `engine` is DeepSpeed's engine, while the engines that sample are
vLLM's.
"""

from dataclasses import dataclass
from io import BytesIO
from pathlib import Path
from typing import Any

import ray
import ray.train
import torch
import torch.distributed

from haloforge.model.places import Places
from haloforge.train.objectives import Objective
from haloforge.train.optimizer_moments import Moments, moment_files
from haloforge.train.progress_actor import send_file
from haloforge.train.resident_policy import ResidentPolicy
from haloforge.train.settings import TrainSettings


@dataclass(frozen=True)
class TrainJob:
    """Everything that a worker needs for one training."""

    run: str
    """A digest of the inputs that determine the weights. It names the training's checkpoints."""
    examples: Any
    """A Ray object ref to the tokenized training rows (`Examples`)."""
    validation: Any
    """A Ray object ref to the tokenized validation rows, or None."""
    base_path: Path
    adapter_path: Path | None
    places: Places
    """Maps the driver's model folders to their copies on the worker's node."""
    settings: TrainSettings
    objective: Objective
    deepspeed: dict[str, Any]
    """The user's custom DeepSpeed config."""
    threads: int
    """The number of PyTorch threads in each worker."""
    progress: Any
    """A handle to the actor that passes the workers' metrics and files to the driver."""
    checkpoints: str
    """The absolute path or the URI under which checkpoints are stored."""
    sampler: tuple[Path, Path | None] | None = None
    """The base and adapter folders of the policy that sampled the rows, if it is another policy."""
    probe: tuple[int, ...] = ()
    """The tokens of the probe, a fixed text. The trainer stores its log-probabilities, with which
    vLLM later checks that it has loaded the right weights."""
    moments: Moments | None = None
    """The optimizer state to continue from. If it is given, the final state is sent back too."""
    offloads: bool = False
    """Whether the worker leaves its GPU to vLLM between this job and the next."""
    defers_moments: bool = False
    """Whether the workers send the optimizer state only when a later `MomentsJob` asks for it.
    Restarted workers send it at once."""
    unloads: bool = False
    """Whether the worker frees the model after this job, so that the next job loads one again."""
    gpu_fraction: float = 1.0
    """The fraction of its GPU's memory that the worker may allocate."""


@dataclass(frozen=True)
class MomentsJob:
    """A job that asks the workers to send the optimizer's state."""

    steps: int
    """The number of steps that the optimizer has made."""
    progress: Any = None
    """A handle to the actor that receives the optimizer's files for the driver."""

    def run(self, resident: ResidentPolicy | None, rank: int) -> None:
        """Sends the optimizer's state. Restarted workers have lost the state, and send nothing."""
        if resident is not None:
            send_moments(self.progress, resident.engine, self.steps)
        # The ranks report to the actor, because an NCCL barrier would keep the GPUs busy while the
        # engines are sampling on them.
        ray.get(self.progress.finish_rank.remote(rank, torch.distributed.get_world_size()))


def send_moments(progress: Any, engine: Any, steps: int) -> None:
    """Sends the optimizer's state to the driver. Every rank must call it."""
    for name, content in moment_files(engine, steps):
        send_file(progress, name, BytesIO(content))
