"""A lease that lets only one driver at a time work on a run in object storage.

A driver renews its lease regularly by rewriting a file in the storage. If a driver was killed on
this machine or in this container, a new driver takes over its lease immediately. A lease from
another machine is taken over once it has missed several renewals.

A driver checks its lease before every write that makes other files valid, such as a manifest. If it
has missed a renewal, because it was suspended or could not reach the storage, it checks the lease
before any write.

A driver never waits for unreachable storage just to renew or release a lease. The lease simply
expires.

One race remains. pyarrow has no conditional writes, so the check and the write are separate
requests. A driver that is suspended between them while another driver takes over still makes that
one write, and fails at the next. The new driver loses no data file, because each driver gives its
data files different names.
"""

import atexit
import json
import os
import socket
import threading
import time
import uuid
from contextlib import suppress
from pathlib import Path

import pyarrow as pa
import pyarrow.fs as pafs

from haloforge.console.progress import Report
from haloforge.errors import InfraError, InputError
from haloforge.store.machine import pid_namespace_id
from haloforge.store.storage import translate_storage_errors

LEASE = ".lease"
_RENEW_S = 15.0  # The lease is renewed at this interval, in seconds.
_RETRY_S = 1.0  # The delay before a failed renewal is retried.
_SETTLE_S = 1.0  # A new lease is read back after this delay, to see if it was overwritten.
_MAX_MISSED_RENEWALS = 3  # A lease expires after this many missed renewals.
_RELEASE_WAIT_S = 5.0  # An exiting process waits at most this long for its lease to be released.


class TakenOverError(InfraError):
    """Another driver has taken over the run."""


class Lease:
    """This process's lease on the run at `uri`, whose path in the file system `store` is `root`."""

    def __init__(self, uri: str, store: pafs.FileSystem, root: str) -> None:
        self._uri = uri
        self._store = store
        self._path = f"{root}/{LEASE}"
        self._owner = {
            "id": uuid.uuid4().hex,
            "host": socket.gethostname(),
            # This identifies the PID namespace in which `pid` is valid.
            "machine": pid_namespace_id(),
            "pid": os.getpid(),
        }
        self._mutex = threading.Lock()
        self._is_leaving = threading.Event()  # Once set, the renewing thread releases the lease.
        self._renewer = threading.Thread(target=self._keep_renewing, name="lease", daemon=True)
        self._renewed = 0.0  # The time at which the last successful renewal started.
        self._lost = False

    @property
    def tag(self) -> str:
        """A short id that distinguishes this driver's files from other drivers' files."""
        return str(self._owner["id"])[:8]

    def take(self) -> None:
        """Takes the lease, and keeps renewing it until this process ends.

        Raises InputError if another driver holds the lease.
        """
        with translate_storage_errors(self._uri):
            settle_s = _SETTLE_S
            holder = self._read()
            on_this_machine = holder.get("machine") == self._owner["machine"]
            is_dead = on_this_machine and not Path(f"/proc/{holder.get('pid')}").exists()
            if holder and not is_dead:
                max_wait_s = (_MAX_MISSED_RENEWALS + 1) * _RENEW_S
                Report().say(
                    f"{self._uri}: this run is locked by another process; waiting up to "
                    f"{max_wait_s:.0f} seconds to see whether that process is still running ..."
                )
                if self._wait_for_expiry(holder):
                    # A late renewal by the old driver may still arrive within this time.
                    settle_s = _RENEW_S
            self._renew()
            # If two drivers start together, the last to write the lease wins. Wait to see which.
            time.sleep(settle_s)
            winner = self._read()
            if not self._is_ours(winner):
                raise self._in_use_error(winner)
        self._renewer.start()
        atexit.register(self.leave)

    def check(self, at_once: bool) -> None:
        """Raises TakenOverError if this driver is known to have lost the lease.

        The lease is read from the storage only if `at_once` is set or a renewal was missed. Raises
        OSError if the storage does not respond.
        """
        with self._mutex:
            if not self._lost and (at_once or _now() - self._renewed > _RENEW_S):
                self._check_and_renew()
        if self._lost:
            raise TakenOverError(
                f"{self._uri}: this process has lost its lock on the run. Another process has "
                f"taken over the run, or the file {LEASE} was deleted; make sure that no other "
                "process uses the run, and repeat the command to resume"
            )

    def leave(self) -> None:
        """Releases the lease, if this driver still holds it."""
        atexit.unregister(self.leave)
        self._is_leaving.set()
        self._renewer.join(_RELEASE_WAIT_S)

    def _keep_renewing(self) -> None:
        """Renews the lease in the background until `leave` is called, and then deletes it."""
        delay_s = _RENEW_S
        while not self._is_leaving.wait(delay_s):
            with self._mutex:
                if self._lost:
                    return
                delay_s = _RETRY_S
                with suppress(OSError, pa.ArrowException):  # The run's next write reports errors.
                    self._check_and_renew()
                    delay_s = _RENEW_S
        with self._mutex, suppress(OSError, pa.ArrowException):
            if self._is_ours(self._read()):
                self._store.delete_file(self._path)

    def _check_and_renew(self) -> None:
        """Renews the lease if that is due, or sets `_lost` if this driver no longer holds it."""
        start = _now()
        last_renewal = self._renewed
        if not self._is_ours(self._read()):
            self._lost = True
        elif start - last_renewal >= _RENEW_S:
            try:
                self._renew()
            finally:
                # If a renewal is both late and slow, another driver may have taken over without
                # seeing it, so the lease counts as lost.
                late = _now() - last_renewal > _MAX_MISSED_RENEWALS * _RENEW_S
                self._lost = late and _now() - start > _RENEW_S

    def _wait_for_expiry(self, seen: dict[str, object]) -> bool:
        """Waits for another driver's lease to end, given its current content `seen`.

        Returns True if the lease expired, and False if it was released. Raises InputError if it is
        renewed.
        """
        for _ in range(_MAX_MISSED_RENEWALS):
            time.sleep(_RENEW_S)
            lease = self._read()
            if not lease:
                return False
            if lease != seen:
                raise self._in_use_error(lease)
        return True

    def _in_use_error(self, lease: dict[str, object]) -> InputError:
        return InputError(
            f"{self._uri}: another driver is using this run (pid {lease.get('pid')} on "
            f"{lease.get('host')}); wait until it ends, or use another --output"
        )

    def _renew(self) -> None:
        start = _now()
        with self._store.open_output_stream(self._path) as stream:
            # The heartbeat changes the content, which shows other drivers that this one is alive.
            stream.write(json.dumps({**self._owner, "beat": time.time_ns()}).encode())
        self._renewed = start

    def _read(self) -> dict[str, object]:
        """Returns the content of the stored lease, or `{}` if the lease is missing or corrupt."""
        try:
            with self._store.open_input_stream(self._path) as stream:
                text = stream.read()
        except FileNotFoundError:
            return {}
        try:
            return dict(json.loads(text))
        except ValueError:
            return {}

    def _is_ours(self, lease: dict[str, object]) -> bool:
        return lease.get("id") == self._owner["id"]


def _now() -> float:
    """Returns the seconds on a clock that keeps running while the machine or process is
    suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)
