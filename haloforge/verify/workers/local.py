"""Judges samples on this machine's cores, without Ray."""

import os
import time
import uuid
from collections.abc import Callable, Generator, Iterable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, as_completed, wait
from typing import Any, TypeVar

from haloforge.store.cgroups import usable_cores
from haloforge.verify.verifier import Verifier
from haloforge.verify.workers.queue import JobType, Result, Row, VerifierQueue, Work

_Input = TypeVar("_Input")
_Output = TypeVar("_Output")
_CLOSE_AGAIN_S = 0.1


class LocalPool:
    """A pool of threads that share one verifier. Programs run in sandboxes, so the threads mostly
    wait. By default, there is a thread for each actor that the settings would allow on Ray."""

    def __init__(self, verifier: Verifier, num_threads: int | None = None) -> None:
        settings = verifier.settings
        num_threads = num_threads or settings.actors or settings.max_actors or usable_cores()
        self.verifier = verifier
        self.read_ahead = 2 * num_threads
        self._threads = ThreadPoolExecutor(num_threads, thread_name_prefix="verifier")
        self._unfinished: set[Future[Any]] = set()

    def submit(self, function: Callable[[_Input], _Output], job: _Input) -> Future[_Output]:
        future = self._threads.submit(function, job)
        self._unfinished.add(future)
        future.add_done_callback(self._unfinished.discard)
        return future

    def judge(self, samples: Iterable[Row]) -> Generator[tuple[Row, Row], None, None]:
        """Yields each sample with its verdict, in the order in which they finish."""
        return self.map(self.verifier.verify, samples)

    def map(
        self, function: Callable[[_Input], _Output], jobs: Iterable[_Input]
    ) -> Generator[tuple[_Input, _Output], None, None]:
        """Yields each job with the result of `function`, in the order in which they finish."""
        submitted: dict[Future[_Output], _Input] = {}
        try:
            for job in jobs:
                submitted[self.submit(function, job)] = job
                # Block only if enough jobs are queued. Otherwise just collect the finished ones.
                timeout = 0 if len(submitted) < self.read_ahead else None
                for future in wait(submitted, timeout, FIRST_COMPLETED).done:
                    yield submitted.pop(future), future.result()
            for future in as_completed(submitted):
                yield submitted[future], future.result()
        finally:
            for future in submitted:
                future.cancel()

    def close(self) -> None:
        """Drops the waiting jobs, and ends the running programs."""
        running = [future for future in self._unfinished.copy() if not future.cancel()]
        # A verifier retries a program whose sandbox was closed, so closing once is not enough.
        while wait(running, timeout=_CLOSE_AGAIN_S).not_done:
            self.verifier.close()
        self.verifier.close()


class ThreadQueue(VerifierQueue[JobType]):
    """A queue for the threads of `pool`, which count as one verifier. They play no episodes."""

    def __init__(self, pool: LocalPool, on_work: Callable[[Work], None]) -> None:
        super().__init__()
        self._pool = pool
        self._on_work = on_work
        self._submitted: dict[Future[Row], JobType] = {}
        self._name = uuid.uuid4().hex
        self._began = time.monotonic()

    @property
    def num_jobs(self) -> int:
        return len(self.waiting) + len(self._submitted)

    @property
    def has_room(self) -> bool:
        return self.num_jobs < self._pool.read_ahead

    def advance(self, timeout_s: float) -> list[tuple[JobType, Result]]:
        verifier = self._pool.verifier
        while self.waiting:
            job = self.waiting.popleft()
            self._submitted[self._pool.submit(verifier.verify, job.row)] = job
        done = wait(self._submitted, timeout_s, FIRST_COMPLETED).done
        hits = 0 if verifier.cache is None else verifier.cache.hits
        self._on_work(Work(self._name, os.getpid(), time.monotonic() - self._began, hits))
        return [(self._submitted.pop(future), Result(future.result())) for future in done]
