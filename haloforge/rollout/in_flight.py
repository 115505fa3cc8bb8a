"""Counts the requests that an engine is working on."""

import asyncio
import time


class InFlight:
    """The number of requests in flight, which a caller can wait for to reach zero."""

    def __init__(self) -> None:
        self.count = 0
        self._request_seconds = 0.0
        self._idle_seconds = 0.0
        self._awaits_first = True
        self._updated_at = time.monotonic()
        self._is_empty = asyncio.Event()
        self._is_empty.set()

    def add(self, change: int) -> None:
        """Changes the count. `change` is 1 when a request starts, and -1 when it ends."""
        self._update_seconds()
        self.count += change
        self._awaits_first = False
        if self.count:
            self._is_empty.clear()
        else:
            self._is_empty.set()

    async def wait_until_empty(self) -> None:
        await self._is_empty.wait()

    def request_seconds(self) -> float:
        """Returns the total time that all requests have spent in flight so far."""
        self._update_seconds()
        return self._request_seconds

    def begin_stage(self) -> None:
        """Keeps the wait for the next request from counting as idle time."""
        self._update_seconds()
        self._awaits_first = not self.count

    def idle_seconds(self) -> float:
        """Returns the total time without a request in flight, after a stage's first request."""
        self._update_seconds()
        return self._idle_seconds

    def _update_seconds(self) -> None:
        now = time.monotonic()
        self._request_seconds += self.count * (now - self._updated_at)
        if not (self.count or self._awaits_first):
            self._idle_seconds += now - self._updated_at
        self._updated_at = now
