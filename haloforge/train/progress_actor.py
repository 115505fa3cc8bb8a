"""The Ray actor through which the driver sends jobs to its workers, and the workers report back.

Workers may stay alive for several jobs.

The driver calls `open`, and polls `wait` for metrics. Workers get the job from `next_job`, `push`
the metrics of each step, send the trained files to `keep`, and report that they have finished.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import copymode
from tempfile import TemporaryDirectory, gettempdir
from typing import Any, BinaryIO
from uuid import uuid4

import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy
from safetensors import SafetensorError

from haloforge.errors import HaloforgeError, ResourceError, first_line
from haloforge.train.metrics import StepMetrics

Event = StepMetrics | list[dict[str, Any]]
"""The metrics of one step, or the metrics of all finished steps when the workers (re)start."""
PART_BYTES = 2**25
"""Files pass through Ray's object store in parts of this size, so the store need not spill."""
_NOT_SAVED = "the trained files were not saved; check the free space and the permissions there"


class Progress:
    """Passes jobs and stop requests to the workers, and metrics to the driver.

    It runs on the driver's node and writes the trained files to `folder` there.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._events: list[Event] = []
        self._error: HaloforgeError | None = None
        self._over = False
        self._jobs = 0  # This counts the jobs that were opened.
        self._starts = 0
        # This list holds the object ref of the running job, and is empty between jobs.
        self._open_job: list[Any] = []
        self._wake_workers = asyncio.Event()
        self._wake_driver = asyncio.Event()
        self._finished_ranks: set[int] = set()
        self._released = asyncio.Event()

    def __repr__(self) -> str:
        return "Progress(collecting steps and files)"

    def open(self, job: list[Any], folder: Path) -> None:
        """Gives the workers a job whose files go to `folder`. `job` is a list with one object ref,
        so that this process does not load the job and import torch."""
        self._open_job = job
        self._folder = folder
        self._jobs += 1
        self._finished_ranks.clear()
        self._wake_workers.set()

    async def next_job(self, after: int) -> tuple[int, Any] | None:
        """Waits for an open job with a number above `after`, and returns its number and object ref.

        Returns None once the run is over. Each worker waits separately, so no collective can time
        out in the meantime.
        """
        while not self._over:
            if self._open_job and self._jobs > after:
                return self._jobs, self._open_job[0]
            self._wake_workers.clear()
            await self._wake_workers.wait()
        return None

    def started(self) -> None:
        """Records that the workers have started or restarted."""
        self._starts += 1

    def restarts(self) -> int:
        return max(0, self._starts - 1)

    def begin(self, history: list[dict[str, Any]]) -> None:
        """Records that the workers are starting after the finished steps in `history`."""
        self._events.append(history)

    def push(self, metrics: StepMetrics) -> bool:
        """Records a step, and returns whether the workers must stop."""
        self._events.append(metrics)
        return self._over

    def keep(self, name: str, content: bytes, append: bool = False) -> None:
        """Writes a trained file, or appends the next part to it."""
        try:
            (self._folder / name).parent.mkdir(exist_ok=True)
            with (self._folder / name).open("ab" if append else "wb") as file:
                file.write(content)
        except OSError as error:
            raise ResourceError(f"{self._folder / name}: {error.strerror}; {_NOT_SAVED}") from None

    def folder_on(self, node: str) -> Path | None:
        """Returns the folder for the open job's files if it is on `node`, and None otherwise."""
        return self._folder if node == ray.get_runtime_context().get_node_id() else None

    def finish(self) -> None:
        """Marks the open job as finished, once all its files are written."""
        self._open_job = []
        self._wake_driver.set()

    def finish_rank(self, rank: int, num_ranks: int) -> None:
        """Records that one rank is done. The open job is finished when all ranks are done."""
        self._finished_ranks.add(rank)
        if len(self._finished_ranks) == num_ranks:
            self.finish()

    async def wait(self, seconds: float) -> tuple[list[Event], bool]:
        """Waits at most `seconds` for the open job to finish. Returns the new events, and whether
        the job has finished."""
        if self._open_job:
            self._wake_driver.clear()
            with suppress(TimeoutError):
                await asyncio.wait_for(self._wake_driver.wait(), seconds)
        return self.take(), not self._open_job

    def fail(self, error: HaloforgeError) -> None:
        """Ends the run with `error`, because another attempt would fail in the same way."""
        self._error = self._error or error
        self.end()

    def end(self) -> None:
        """Stops the workers at their next step."""
        self._over = True
        self._wake_workers.set()

    async def wait_forever(self) -> None:
        """Blocks until `release` is called. The call fails if this actor dies first, which tells
        Ray Train's controller to abort the training."""
        await self._released.wait()

    async def release(self) -> None:
        """Lets `wait_forever` return after a normal end, so the dashboard shows no failed call."""
        self._released.set()
        await asyncio.sleep(0)  # This lets the blocked calls return before this one does.

    def is_over(self) -> bool:
        return self._over

    def error(self) -> HaloforgeError | None:
        return self._error

    def take(self) -> list[Event]:
        """Returns the events since the last call."""
        events = self._events
        self._events = []
        return events


def start_progress(folder: Path) -> Any:
    """Starts a `Progress` actor and returns its handle. The actor runs on the driver's node, so
    that the run survives the loss of any other node."""
    here = NodeAffinitySchedulingStrategy(ray.get_runtime_context().get_node_id(), soft=False)
    # The namespace is new, because an earlier actor of this name may still be shutting down.
    name = {"name": "training-progress", "namespace": uuid4().hex}
    # The concurrency is high, so the driver's calls get through while every worker's call waits.
    options = {"scheduling_strategy": here, "max_concurrency": 100_000, **name}
    # Task events are off, because the dashboard would show a trainer's last call as failed if the
    # trainer exited right after that call.
    return ray.remote(num_cpus=0, enable_task_events=False, **options)(Progress).remote(folder)


def send_file(progress: Any, name: str, file: BinaryIO) -> None:
    """Sends a trained file from a worker to the driver's node."""
    is_first_part = True
    while part := file.read(PART_BYTES):
        ray.get(progress.keep.remote(name, part, append=not is_first_part))
        is_first_part = False


@contextmanager
def sending_folder(progress: Any) -> Iterator[Path]:
    """Yields a temporary folder, and afterwards sends its weights and JSON files to the driver. On
    the driver's node the files are only renamed. Raises ResourceError if they cannot be written."""
    target = ray.get(progress.folder_on.remote(ray.get_runtime_context().get_node_id()))
    # `target` is None on other nodes, which use the system's temporary folder.
    parent = target.parent if target else None
    try:
        with TemporaryDirectory(dir=parent, prefix=".sending-") as folder:
            yield Path(folder)
            for path in [*Path(folder).glob("*.json"), *Path(folder).glob("*.safetensors")]:
                if target:
                    # safetensors makes files that only their owner can read, so each file gets the
                    # mode of a newly created file instead.
                    (target / path.name).touch()
                    copymode(target / path.name, path)
                    path.replace(target / path.name)
                else:
                    with path.open("rb") as file:
                        send_file(progress, path.name, file)
    except (OSError, SafetensorError) as error:
        place = target or f"{gettempdir()} (the TMPDIR of a training worker on another node)"
        raise ResourceError(f"{place}: {first_line(error)}; {_NOT_SAVED}") from None
