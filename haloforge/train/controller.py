"""The callbacks and the worker function that are sent to Ray Train's controller process.

This module does not import the training loop. The controller starts before the workers, and would
otherwise spend as long importing transformers and PEFT as the workers do afterwards.

The callbacks learn from that actor, or from its death, that the driver has ended the
training.
"""

import asyncio
import math
from typing import Any
from uuid import uuid4

import ray
from ray.actor import ActorClass
from ray.exceptions import RayError

from haloforge.errors import InfraError
from haloforge.system.process import less_garbage_collection
from haloforge.system.ray_internals import ControllerCallback, WorkerGroup, placement_group_handle


def run_worker(config: dict[str, Any]) -> None:
    """Imports the training loop in a worker's process, and runs it."""
    # Large imports are faster if the garbage collector runs less often.
    with less_garbage_collection():
        from haloforge.train.loop import train_worker

    train_worker(config)


class NoRestartCallback(ControllerCallback):
    """Keeps Ray Train from waiting for a lost or busy node after the driver has ended its run."""

    def __init__(self, progress: Any) -> None:
        self._progress = progress

    def after_controller_start(self, train_run_context: Any) -> None:
        # Waiting for a placement group blocks the controller's event loop for a minute, so not even
        # an abort gets through. Replacing `wait` affects only this run, which has its own process.
        handle_class = placement_group_handle.DefaultPlacementGroupHandle
        wait = handle_class.wait

        def wait_unless_ended(handle: Any, timeout_seconds: float = 30) -> bool:
            for _ in range(math.ceil(timeout_seconds)):
                if wait(handle, timeout_seconds=1):
                    return True
                if self._has_ended():
                    break
            return False

        handle_class.wait = wait_unless_ended

    def on_controller_start_worker_group(self, **_: Any) -> None:
        if self._has_ended():
            raise InfraError(
                "the run has already ended, so no more training workers will be started; this "
                "message is part of the shutdown, not its cause"
            )

    def _has_ended(self) -> bool:
        try:
            return bool(ray.get(self._progress.is_over.remote()))
        except RayError:
            return True


class WorkerNamingCallback(ControllerCallback):
    """Gives the workers names and a `repr`, for the Ray dashboard and messages about lost workers.
    Ray Train has no option for either. This affects only the controller's own process."""

    def __init__(self, title: str) -> None:
        self._title = title

    def after_controller_start(self, train_run_context: Any) -> None:
        title = self._title
        # The workers' class is replaced with a subclass that has a readable name and `repr`.
        methods = {"__repr__": lambda _: f"Trainer({title})"}
        WorkerGroup._worker_cls = type("Trainer", (WorkerGroup._worker_cls,), methods)
        original_options = ActorClass.options

        def named_options(actor_class: Any, **requested: Any) -> Any:
            """Replaces `ActorClass.options`, and adds a name if the actor is a training worker."""
            if issubclass(actor_class.__ray_actor_class__, WorkerGroup._worker_cls):
                number = requested["scheduling_strategy"].placement_group_bundle_index
                # The namespace is new, because an earlier actor of this name may still be exiting.
                requested |= {"name": f"trainer-{number}", "namespace": uuid4().hex}
            return original_options(actor_class, **requested)

        ActorClass.options = named_options


class AbortCallback(ControllerCallback):
    """Aborts the run when its `Progress` actor is gone, even in the middle of a step. Ray Train
    gives the driver no handle with which to do that."""

    def __init__(self, progress: Any) -> None:
        self._progress = progress

    def after_controller_start(self, train_run_context: Any) -> None:
        controller = ray.get_runtime_context().current_actor
        self._task = asyncio.create_task(self._abort_later(controller))

    async def _abort_later(self, controller: Any) -> None:
        """Waits on a call to the `Progress` actor that fails if the actor dies, and then aborts."""
        try:
            await self._progress.wait_forever.remote()
        except RayError:
            controller.abort.remote()
