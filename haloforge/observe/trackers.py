"""Sends training curves to TensorBoard, Weights & Biases and MLflow through one interface."""

import importlib.util
import json
import queue
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from haloforge.config import by_dotted_name
from haloforge.config.observe import ObserveSettings
from haloforge.errors import ResourceError, first_line
from haloforge.observe.backends import TRACKERS, Tracker, check_mlflow, check_wandb, plain_name
from haloforge.observe.log import write
from haloforge.schema import digest
from haloforge.store.layout import LOGS
from haloforge.store.remote import upload_if_remote
from haloforge.store.run import read_record

STATE = "trackers.json"
CLOSE_S = 30.0
"""The maximum number of seconds that a run waits for its trackers when it ends."""
_WAITING = 10_000
"""The maximum number of calls that can be queued for one tracker."""
_OPTIONAL = ("wandb", "mlflow")


def check_trackers(settings: ObserveSettings) -> None:
    """Raises ResourceError for a tracker that is not installed, lacks its key, or would lose its
    records."""
    for name in settings.trackers:
        if name in _OPTIONAL and importlib.util.find_spec(name) is None:
            raise ResourceError(
                f"observe.trackers includes {name}, which is not installed; run `pip install "
                f"{name}`"
            )
        if name == "wandb":
            check_wandb()
        elif name == "mlflow":
            check_mlflow()


class Trackers:
    """The experiment trackers of a run.

    Each tracker has a thread, so the run waits for its trackers only when it ends.
    `logs/trackers.json` records each tracker's run id and what the tracker has received, so that a
    resumed run sends nothing twice, even after it was killed. A tracker that fails, for example
    because its server does not respond, is reported and disabled. It never stops the run.
    """

    def __init__(
        self, run: Path, name: str, settings: ObserveSettings, tell: Callable[[str], None]
    ) -> None:
        self._warn = tell
        self._path = run / LOGS / STATE
        self._lock = threading.Lock()
        self._writing = threading.Lock()
        self._failed = False  # Whether a failed write of `trackers.json` has been reported.
        state: dict[str, Any] = {}
        with suppress(OSError):  # An error is reported later if the file cannot be written.
            state = read_record(self._path)
        self._ids: dict[str, str] = state.get("ids", {})
        # This holds the number of steps of each training, in the order in which the trainings ran.
        self._steps: dict[str, int] = state.get("steps", {})
        # For each tracker, this holds the last step of each `part` that the tracker has received.
        self._sent: dict[str, dict[str, int]] = state.get("told", {})
        # A lane is the thread that makes all calls to one tracker.
        self._lanes = {
            kind: _Lane(kind, partial(self._open, kind, run, name, settings), tell)
            for kind in dict.fromkeys(settings.trackers)
        }

    def _open(self, kind: str, run: Path, name: str, settings: ObserveSettings) -> Tracker:
        """Opens the tracker of this `kind`, such as `wandb`, and resumes its run if an id is
        saved."""
        tracker: Tracker = TRACKERS[kind](run, name, settings, self._ids.get(kind))
        with self._lock:
            self._ids[kind] = tracker.id
        self._write_state()
        return tracker

    def begin(self, config: Mapping[str, Any]) -> None:
        """Sends the run's settings, which are given as a nested mapping."""
        flat = by_dotted_name(config)
        for lane in self._lanes.values():
            lane.put(lambda tracker: tracker.begin(flat))

    def step(self, part: str, values: Mapping[str, float | None], step: int) -> None:
        """Sends the metrics of an optimizer step of the training named `part`.

        `step` counts from 1 within that training. On the chart's x axis, the training's steps
        follow the steps of earlier trainings.
        """
        with self._lock:
            self._steps[part] = max(step, self._steps.get(part, 0))
            parts = list(self._steps)
            earlier_steps = sum(self._steps[each] for each in parts[: parts.index(part)])
        named = {f"train/{name}": value for name, value in values.items()}
        self._log(part, named, axis="step", step=step, x_position=earlier_steps + step)

    def cycle(self, part: str, values: Mapping[str, float | None], cycle: int) -> None:
        """Sends the results of a cycle or a benchmark."""
        # Results are remembered as sent under a hash of their values, so changed results are sent
        # again. They change when samples that were lost to infrastructure errors are judged later.
        version = f"{part} {digest(dict(values))}"
        self._log(part, values, axis="cycle", step=cycle, x_position=cycle, version=version)

    def close(self, failed: bool = False) -> None:
        """Marks the run as failed or finished, and waits at most CLOSE_S for pending calls."""
        deadline = time.monotonic() + CLOSE_S
        lanes, self._lanes = self._lanes, {}
        for lane in lanes.values():
            lane.end(failed)
        for lane in lanes.values():
            lane.join(max(0.0, deadline - time.monotonic()))
            if lane.is_alive():
                self._warn(
                    f"{lane.name}: still busy after {CLOSE_S:.0f} s; its last values may be lost"
                )
        self._write_state()
        if self._path.exists():
            upload_if_remote(self._path)

    def _log(
        self,
        part: str,
        values: Mapping[str, float | None],
        axis: str,
        step: int,
        x_position: int,
        version: str | None = None,
    ) -> None:
        """Queues `values` for each tracker that has not yet received this `step` of `part`.

        They are plotted at `x_position` on `axis`. If a `version` is given, it replaces `part` as
        the key under which they are remembered as sent.
        """
        sent_key = version or part
        numbers = {plain_name(name): float(v) for name, v in values.items() if v is not None}

        def log_unless_sent(kind: str, tracker: Tracker) -> None:
            last_steps = self._sent.setdefault(kind, {})
            # An older release recorded every step under `part`, so both keys are looked up.
            last_sent = max(last_steps.get(part, -1), last_steps.get(sent_key, -1))
            if step > last_sent:
                tracker.log(numbers, axis, x_position)
                with self._lock:
                    last_steps[sent_key] = step
                self._write_state()

        for kind, lane in self._lanes.items():
            lane.put(partial(log_unless_sent, kind))

    def _write_state(self) -> None:
        """Writes `trackers.json` so that it survives a kill or a power failure.

        The file is copied to object storage when the run ends. If this machine is lost before then,
        a resumed run sends some values twice.
        """
        # Writing uses a separate lock, so that optimizer steps do not wait for the disk.
        with self._writing:
            with self._lock:
                state = json.dumps({"ids": self._ids, "steps": self._steps, "told": self._sent})
            try:
                write(self._path, state + "\n")
            except OSError as error:
                if not self._failed:
                    self._warn(
                        f"{self._path} cannot be written: {error.strerror or error}; the trackers "
                        "keep logging, but a resumed run may log some values twice"
                    )
                self._failed = True


class _Lane(threading.Thread):
    """A thread that opens one tracker and makes the queued calls to it in order."""

    def __init__(
        self, name: str, open_tracker: Callable[[], Tracker], tell: Callable[[str], None]
    ) -> None:
        super().__init__(name=f"tracker {name}", daemon=True)
        self._open = open_tracker
        self._warn = tell
        self._work: queue.Queue[Callable[[Tracker], None] | None] = queue.Queue(_WAITING)
        self._disabled = False
        self.start()

    def put(self, call: Callable[[Tracker], None]) -> None:
        """Queues a call, unless the tracker has been disabled."""
        try:
            if not self._disabled:
                self._work.put_nowait(call)
        except queue.Full:
            self._disable(f"it is too slow, and {_WAITING} updates are waiting to be sent")

    def end(self, failed: bool) -> None:
        """Queues a call that closes the tracker, and then lets the thread exit."""
        self.put(lambda tracker: tracker.close(failed))
        with suppress(queue.Full):
            self._work.put_nowait(None)  # None tells the thread to exit.

    def run(self) -> None:
        try:
            tracker = self._open()
            while (call := self._work.get()) is not None:
                call(tracker)
        except Exception as error:  # The tracker's library may raise any kind of error.
            if not self._disabled:
                self._disable(first_line(error))

    def _disable(self, reason: str) -> None:
        self._disabled = True
        self._warn(f"{self.name} is disabled for the rest of the run: {reason}")
