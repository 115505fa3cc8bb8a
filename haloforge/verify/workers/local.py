"""Judges samples on this machine's cores, without Ray.

A `Verifier` takes a sample as a row, and returns its verdict as a row.
"""

from collections.abc import Callable, Generator, Iterable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, as_completed, wait
from typing import Any, TypeVar

from haloforge.store.cgroups import usable_cores
from haloforge.verify.verifier import Verifier

Row = dict[str, Any]
_Job = TypeVar("_Job")
_Result = TypeVar("_Result")
_CLOSE_AGAIN_S = 0.1


class LocalPool:
    """A pool of threads that share one verifier. Programs run in sandboxes, so the threads mostly
    wait."""

    def __init__(self, verifier: Verifier, num_threads: int | None = None) -> None:
        settings = verifier.settings
        self.verifier = verifier
        # By default, there is a thread for each verifier actor that the settings would start on
        # Ray.
        self._num_threads = num_threads or settings.actors or settings.max_actors or usable_cores()
        self._unfinished: set[Future[Any]] = set()

    def judge(self, samples: Iterable[Row | None]) -> Generator[tuple[Row, Row], None, None]:
        """Yields each sample with its verdict, in the order in which they finish."""
        return self.map(self.verifier.verify, samples)

    def map(
        self, function: Callable[[_Job], _Result], jobs: Iterable[_Job | None]
    ) -> Generator[tuple[_Job, _Result], None, None]:
        """Calls `function` on each job, and yields each job with its result in the order in which
        they finish.

        At most two jobs per thread are read ahead. `jobs` may yield None while its next job is not
        ready, so that finished results are not held back.
        """
        submitted: dict[Future[_Result], _Job] = {}
        threads = ThreadPoolExecutor(self._num_threads, thread_name_prefix="verifier")
        try:
            for job in jobs:
                if job is not None:
                    future = threads.submit(function, job)
                    submitted[future] = job
                    self._unfinished.add(future)
                    future.add_done_callback(self._unfinished.discard)
                # Block only if enough jobs are queued. Otherwise just collect the finished ones.
                timeout = 0 if len(submitted) < 2 * self._num_threads else None
                for future in wait(submitted, timeout, FIRST_COMPLETED).done:
                    yield submitted.pop(future), future.result()
            for future in as_completed(submitted):
                yield submitted[future], future.result()
        finally:
            threads.shutdown(wait=False, cancel_futures=True)

    def close(self) -> None:
        """Drops the waiting jobs, and ends the running programs."""
        running = [future for future in self._unfinished.copy() if not future.cancel()]
        # A verifier retries a program whose sandbox was closed, so closing once is not enough.
        while wait(running, timeout=_CLOSE_AGAIN_S).not_done:
            self.verifier.close()
        self.verifier.close()
