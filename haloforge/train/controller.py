"""What Ray Train's controller process gets from us.

It does not import the training loop. The controller starts before the workers, and would spend as
long on importing transformers and PEFT as they do afterwards.
"""

import asyncio
from contextlib import suppress
from typing import Any

import ray
from ray.exceptions import RayError

from haloforge.errors import InfraError
from haloforge.ray_internals import ControllerCallback


def run_worker(config: dict[str, Any]) -> None:
    """Runs `train_worker` in a worker's process."""
    from haloforge.train.loop import train_worker

    train_worker(config)


class NoRestartAfterEnd(ControllerCallback):
    """Keeps Ray Train from waiting for a lost node after the driver has ended its run."""

    def __init__(self, progress: Any) -> None:
        self._progress = progress

    def on_controller_start_worker_group(self, **_: Any) -> None:
        if ray.get(self._progress.is_over.remote()):
            raise InfraError("the training has ended")


class AbortWithoutProgress(ControllerCallback):
    """Aborts the run when its `Progress` actor is gone, even in the middle of a step. Ray Train
    gives the driver no handle with which to do that."""

    def __init__(self, progress: Any) -> None:
        self._progress = progress

    def after_controller_start(self, train_run_context: Any) -> None:
        controller = ray.get_runtime_context().current_actor
        self._task = asyncio.create_task(self._abort_later(controller))

    async def _abort_later(self, controller: Any) -> None:
        with suppress(RayError):
            await self._progress.wait_forever.remote()
        controller.abort.remote()
