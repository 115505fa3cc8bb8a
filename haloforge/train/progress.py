"""The actor through which the workers of a training run report to the driver."""

from pathlib import Path
from typing import Any
from uuid import uuid4

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from haloforge.errors import HaloforgeError, ResourceError
from haloforge.train.metrics import StepMetrics


class Progress:
    """Passes metrics to the driver and stop requests to the workers.

    It runs on the driver's node and writes the trained files to `folder` there.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._events: list[StepMetrics | list[dict[str, Any]]] = []
        self._error: HaloforgeError | None = None
        self._over = False

    def begin(self, history: list[dict[str, Any]]) -> None:
        """Workers start after the steps in `history`."""
        self._events.append(history)

    def push(self, metrics: StepMetrics) -> bool:
        """Report a step; returns whether the workers are to stop."""
        self._events.append(metrics)
        return self._over

    def keep(self, name: str, content: bytes) -> None:
        """Write a trained file."""
        try:
            (self._folder / name).parent.mkdir(exist_ok=True)
            (self._folder / name).write_bytes(content)
        except OSError as error:
            raise ResourceError(f"{self._folder / name}: {error.strerror}") from None

    def fail(self, error: HaloforgeError) -> None:
        """End the run with `error`: another attempt would fail the same way."""
        self._error = self._error or error
        self._over = True

    def end(self) -> None:
        """Stop the workers at their next step."""
        self._over = True

    def is_over(self) -> bool:
        return self._over

    def error(self) -> HaloforgeError | None:
        return self._error

    def take(self) -> list[StepMetrics | list[dict[str, Any]]]:
        """The events since the last call."""
        events, self._events = self._events, []
        return events


def start_progress(folder: Path) -> Any:
    """A handle to a new `Progress` on this node, as the run survives the loss of any other."""
    here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
    name = f"training-progress-{uuid4().hex[:8]}"  # the last one may still be shutting down
    actor = ray.remote(num_cpus=0, scheduling_strategy=here, name=name)(Progress)
    return actor.remote(folder)
