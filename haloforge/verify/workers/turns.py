"""Lets a verifier judge one sample at a time, but start the next if that takes long."""

import math
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

PATIENCE_S = 2.0
"""If a sample takes longer than this, its actor starts the next sample alongside it."""


class Turns:
    def __init__(self) -> None:
        self.busy_s = 0.0
        """The time in which at least one sample was being judged."""
        self._queue = threading.Lock()  # Only its holder waits for the current turn to end.
        self._changed = threading.Condition()
        self._current: object = None
        self._ends_at = 0.0
        self._num_judging = 0
        self._busy_since = 0.0

    @contextmanager
    def take(self, is_suspect: bool) -> Iterator[None]:
        """Waits for a turn, which ends with the `with` block or after `PATIENCE_S` seconds.

        A suspect has already been running when an actor died. It keeps its turn until it is
        finished, so that no other sample dies with it.
        """
        with self._queue, self._changed:
            while (left_s := self._ends_at - time.monotonic()) > 0:
                self._changed.wait(min(left_s, PATIENCE_S))
            self._current = turn = object()
            self._ends_at = math.inf if is_suspect else time.monotonic() + PATIENCE_S
            if not self._num_judging:
                self._busy_since = time.monotonic()
            self._num_judging += 1
        try:
            yield
        finally:
            with self._changed:
                self._num_judging -= 1
                if not self._num_judging:
                    self.busy_s += time.monotonic() - self._busy_since
                if self._current is turn:
                    self._ends_at = 0.0
                    self._changed.notify()
