"""Keeps `report.html` up to date during a run, using a low-priority subprocess."""

import os
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from haloforge.errors import HaloforgeError
from haloforge.observe.log import is_gone
from haloforge.store.layout import REPORT
from haloforge.store.remote import upload_if_remote

_LOWEST_PRIORITY = 19
# Only the final report has a time limit. The others wait for idle CPUs, however long that takes.
_WAIT_S = 300.0


class LiveReport:
    """Writes the report of `run` in the background on request, one report at a time.

    All requests that arrive while a report is being written are served by one further report. An
    error is reported once through `tell`, and never stops the run.
    """

    def __init__(self, run: Path, tell: Callable[[str], None]) -> None:
        self._run = run
        self._warn = tell
        self._requested = threading.Event()
        self._ended = False
        self._wants_final_report = True
        self._failed = False
        self._lock = threading.Lock()
        self._child: subprocess.Popen[str] | None = None
        self._thread = threading.Thread(target=self._work, name="report", daemon=True)
        self._thread.start()

    def write(self) -> None:
        """Requests a new report."""
        self._requested.set()

    def close(self, write: bool = True) -> None:
        """Cancels any report in progress. If `write` is true, writes a final report and waits for
        it."""
        with self._lock:
            self._ended = True
            self._wants_final_report = write
            if self._child is not None:
                self._child.kill()
        self._requested.set()
        self._thread.join()  # The final report has a time limit, so this wait ends.

    def _work(self) -> None:
        """Writes a report after each request, until `close` has been called."""
        is_final = False
        while not is_final:
            self._requested.wait()
            self._requested.clear()
            is_final = self._ended
            try:
                error = self._write(is_final)
            except (OSError, HaloforgeError) as raised:
                error = str(raised)
            killed = self._ended and not is_final
            # Only the first failure is reported. A report that `close` has killed is no failure,
            # and if the run's folder has disappeared, the run reports that itself.
            if error and not (self._failed or killed or is_gone(self._run)):
                self._failed = True
                self._warn(
                    f"{self._run / REPORT} could not be written: {error}; training is not affected"
                )

    def _write(self, is_final: bool) -> str | None:
        """Writes a report in a subprocess. Returns an error message if that failed, or else
        None."""
        with self._lock:
            if self._ended and not (is_final and self._wants_final_report):
                return None
            self._child = child = subprocess.Popen(
                command(self._run),
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                # Ctrl-C should reach the run, but not the subprocess. A new session would cancel
                # the low priority, since Linux's autogroups give each session an equal CPU share.
                process_group=0,
                text=True,
                errors="replace",
            )
        # Nobody waits for an intermediate report, so it should not take CPU time from the run.
        if not is_final:
            with suppress(ProcessLookupError):  # The subprocess may have exited already.
                os.setpriority(os.PRIO_PROCESS, child.pid, _LOWEST_PRIORITY)
        try:
            _, stderr = child.communicate(timeout=_WAIT_S if is_final else None)
        except subprocess.TimeoutExpired:
            return f"it took longer than {_WAIT_S:.0f} s"
        finally:
            child.kill()
            child.wait()
            with self._lock:
                self._child = None
        if child.returncode:
            lines = stderr.strip().splitlines()
            ending = f"the process that writes it exited with code {child.returncode}"
            return lines[-1] if lines else ending
        if (self._run / REPORT).exists():
            # If the run is kept in object storage, the report is copied there.
            upload_if_remote(self._run / REPORT)
        return None


def command(run: Path) -> Sequence[str]:
    """Returns the command line that writes the report of `run`."""
    # `-P` keeps the current folder off the import path, because its files could shadow modules.
    # It is omitted if this process imports from that folder, because haloforge may be there.
    safe_path = [] if {"", str(Path.cwd())} & {*sys.path} else ["-P"]
    # `haloforge.cli.child` runs a command that is killed when the process with the given PID ends.
    python = [sys.executable, *safe_path, "-m", "haloforge.cli.child"]
    return [*python, str(os.getpid()), "report", str(run)]
