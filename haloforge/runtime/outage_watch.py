"""Logs an explanation of each lost node or process as soon as Ray knows of it, and logs when the
run continues.

`Report.pause` and `Report.resume` mark the start and the end of an outage in the
progress display, so that time estimates exclude it.
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from haloforge.console.logger import LOGGER
from haloforge.console.progress import Report
from haloforge.errors import first_line
from haloforge.runtime.deaths import Deaths
from haloforge.runtime.outages import ENGINE, TRAINER, VERIFIER, Outage, Role, roles_of

_CHECK_S = 1.0  # The seconds between two checks for lost workers.
_STOP_S = 10.0  # The seconds to wait for the watching thread to end.
_FAILURES_BEFORE_WARNING = 3
"""A single failed check causes no warning, because requests can fail while Ray's head is busy."""


class OutageWatch:
    """Watches Ray for lost nodes and processes. It uses a thread, because the run itself may be
    blocked in a call to a lost node.

    The watch only reports losses. Ray and the stages recover from them. `has_engine` returns
    whether any engine can generate now.
    """

    def __init__(self, report: Report, has_engine: Callable[[], bool]) -> None:
        self._report = report
        self._has_engine = has_engine
        self._awaited: set[Role] = set()
        """The kinds of lost worker that must be back before the run can continue."""
        self._is_training = False
        self._trainers_since = 0.0
        """When the current trainers began. A trainer that was last seen earlier is not in use."""
        self._task_has_failed = threading.Event()

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Watches for the length of a `with` block. Ray must be connected throughout the block."""
        is_over = threading.Event()
        arguments = (Deaths(), is_over)
        thread = threading.Thread(target=self._watch, args=arguments, name="outages", daemon=True)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join(_STOP_S)

    @contextmanager
    def training(self) -> Iterator[None]:
        """Marks a block in which the run needs all its trainers, but neither engines nor
        verifiers."""
        self._awaited.clear()
        self._is_training = True
        self._trainers_since = time.monotonic()
        try:
            yield
        finally:
            self._is_training = False
            self._awaited.clear()

    @property
    def awaits_trainers(self) -> bool:
        """Whether a trainer was lost, and the trainers have not restarted yet."""
        return TRAINER in self._awaited

    def task_failed(self) -> None:
        """Records that a sampling pass has ended because a process or a node died."""
        self._task_has_failed.set()
        # Measure the progress rate anew, because the next pass takes a while to start.
        self._report.restart_rate()

    def trainers_began(self, step: int, restarted: bool) -> None:
        """Records that the trainers are ready to continue after `step` steps."""
        if restarted or self.awaits_trainers:
            self._trainers_since = time.monotonic()
            self._awaited.clear()
            self._report.pause()
            start = f"the checkpoint of step {step}" if step else "the first step"
            self._report.resume(f"the trainers have restarted from {start}")

    def progressed(self) -> None:
        """Records progress, and must be called for each judged sample and each training step.
        Progress is ignored while the run waits for a worker, because some results still arrive
        after a loss."""
        if not self._awaited:
            self._report.resume()

    def _watch(self, deaths: Deaths, is_over: threading.Event) -> None:
        is_last = False
        failures = 0
        while not is_last:
            # Check once more at the end, so that a loss that ends the run is explained too.
            is_last = is_over.wait(_CHECK_S)
            try:
                self._check(deaths)
            except Exception as error:  # A failure to read Ray's tables must not end the watch.
                LOGGER.info("Ray's nodes and actors could not be read: %r", error)
                failures += 1
                if failures == _FAILURES_BEFORE_WARNING:
                    self._report.warn(
                        "cluster: warning: the query for Ray's status failed, so dead workers may "
                        f"go unreported, but the run continues: {first_line(error)}"
                    )

    def _check(self, deaths: Deaths) -> None:
        """Warns of each new outage, and updates which workers the run is waiting for."""
        # Ray's table of all processes can be very large, so it is read only after a task has
        # failed.
        with_tasks = self._task_has_failed.is_set()
        self._task_has_failed.clear()
        for outage in deaths.new_outages(with_tasks):
            awaited = self._blocking_roles(outage, deaths)
            # Verifiers need no tracking, because the next verdict shows that one is back.
            self._awaited |= awaited - {VERIFIER}
            self._report.warn(f"cluster: warning: {outage.explanation(awaited)}")
            if outage.lost:
                self._report.pause()
        if ENGINE in self._awaited and self._has_engine():
            self._awaited.discard(ENGINE)

    def _blocking_roles(self, outage: Outage, deaths: Deaths) -> set[Role]:
        """Returns the roles of the lost workers without which the current stage cannot continue."""
        if self._is_training:
            # Ray Train may have replaced a trainer before Ray declares its node dead.
            trainers = filter(TRAINER.has, outage.lost)
            is_current = any(deaths.last_seen[name] > self._trainers_since for name in trainers)
            return {TRAINER} if is_current else set()
        # Sampling needs no trainers, and continues as long as one engine and one verifier are left.
        survivors = {process.name for process in deaths.living.values()} - {*outage.lost}
        return {*roles_of(outage.lost)} - {*roles_of(survivors), TRAINER}
