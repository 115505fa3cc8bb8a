"""A session for small jobs and previews, which starts no Ray."""

import signal
import threading
from typing import Self

from haloforge.runtime.session import Session
from haloforge.runtime.this_machine import ThisMachine
from haloforge.store.cgroups import usable_cores
from haloforge.system.placement import Fleet, fleet
from haloforge.verify.workers.pool import LocalVerifiers


class LocalSession(Session):
    """A session without Ray, engines or trainers. It shows progress and writes logs as usual, and
    its samples are judged by threads of this process."""

    _kind_of_verifiers = LocalVerifiers
    _kind_of_nodes = ThisMachine

    def __enter__(self) -> Self:
        # Make SIGTERM raise KeyboardInterrupt, so that the job cleans up as after Ctrl-C. Only the
        # main thread may set a handler. `_closing` is the ExitStack that is unwound on exit.
        if threading.current_thread() is threading.main_thread():
            handler = signal.signal(signal.SIGTERM, signal.default_int_handler)
            self._closing.callback(signal.signal, signal.SIGTERM, handler or signal.SIG_DFL)
        self._closing.enter_context(self.report.open())
        return self

    @property
    def fleet(self) -> Fleet:
        """The size of the pool of verifiers, which follows from this machine's cores."""
        return fleet(self.settings.ray.num_cpus or usable_cores(), self.settings.verify)
