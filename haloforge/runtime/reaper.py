"""Kills the processes that a private Ray leaves behind, and clears its folder, even if the driver
is killed.

After a SIGKILL of the driver, Ray's agents keep running for minutes, because they try
to report the loss to a head that is gone. The reaper is a small separate process that
lists Ray's processes and their descendants every second. When the driver ends for any
reason, the reaper waits a moment, kills the processes that are still running, and
clears Ray's folder.

This file runs as a script and uses only the standard library: `python -S -E reaper.py FOLDER PID
...`. The PIDs are the processes that Ray started first. Standard input is a pipe that the driver
holds open while it lives. The script needs Linux, because it reads /proc.
"""

import os
import select
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

_SCAN_S = 1.0
# After the driver has ended, Ray's processes have this long to exit by themselves.
_GRACE_S = 3.0

# Maps each PID to its process's start time in clock ticks. The start time reveals a reused PID.
Processes = dict[int, int]


class _Process:
    """What /proc says about a running process."""

    def __init__(self, parent_pid: int, start_time: int) -> None:
        self.parent_pid = parent_pid
        self.start_time = start_time


def start_reaper(
    heads: Iterable[int], folder: Path | None = None, held: int | None = None
) -> "subprocess.Popen[bytes]":
    """Starts a reaper for the processes `heads` and their descendants, and for their `folder`.

    Closing the returned process's `stdin` makes the reaper kill the remaining processes and exit.
    The reaper keeps the file descriptor `held`, such as the folder's lock, open until then.
    """
    return subprocess.Popen(
        [sys.executable, "-S", "-E", __file__, str(folder or ""), *map(str, heads)],
        stdin=subprocess.PIPE,
        pass_fds=[] if held is None else [held],
        # In a separate session, the reaper does not get the terminal's Ctrl-C.
        start_new_session=True,
    )


def watch(heads: list[int]) -> None:
    """Tracks the processes `heads` and their descendants until standard input is closed, and then
    kills them."""
    table = _process_table()
    known = {pid: table[pid].start_time for pid in heads if pid in table}
    while True:
        known = _alive(known, table) | _descendants(known, table)
        # Standard input becomes readable when the driver closes it or dies.
        if select.select([sys.stdin], [], [], _SCAN_S)[0]:
            break
        table = _process_table()
    # The driver has ended. Wait for the processes to exit, and kill those that take too long.
    deadline = time.monotonic() + _GRACE_S
    while True:
        table = _process_table()
        known = _alive(known, table)
        if not known:
            return
        if time.monotonic() > deadline:
            for pid in known | _descendants(known, table):
                with suppress(ProcessLookupError):  # The process has ended by itself.
                    os.kill(pid, signal.SIGKILL)
        time.sleep(0.1)


def clear(folder: Path) -> None:
    """Deletes everything in the folder of a private Ray except its logs."""
    session = folder / "ray" / folder.name  # This is Ray's session folder, which has the logs.
    for path in (*session.glob("*"), *session.parent.glob("*"), *folder.glob("*")):
        if path.is_symlink() or not path.is_dir():
            path.unlink()
        elif path not in (session / "logs", session, session.parent):
            shutil.rmtree(path, ignore_errors=True)


def _process_table() -> dict[int, _Process]:
    """Returns every running process by its PID. Zombies are left out."""
    table = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # The process may end while its folder is read.
            stat = (folder / "stat").read_text()
            # Skip the process's name, which is in parentheses and may contain any character.
            # The remaining fields are listed in `man 5 proc_pid_stat`, beginning with the state.
            fields = stat.rpartition(")")[2].split()
            is_zombie = fields[0] == "Z"
            if not is_zombie:
                parent_pid = int(fields[1])
                start_time = int(fields[19])
                table[int(folder.name)] = _Process(parent_pid, start_time)
    return table


def _alive(known: Processes, table: dict[int, _Process]) -> Processes:
    """Returns the `known` processes that are still running, which is shown by their start time."""
    return {
        pid: start
        for pid, start in known.items()
        if pid in table and table[pid].start_time == start
    }


def _descendants(heads: Iterable[int], table: dict[int, _Process]) -> Processes:
    """Returns the children of the processes `heads`, their children, and so on."""
    descendants: Processes = {}
    generation = set(heads)
    while generation:
        generation = {
            pid
            for pid, process in table.items()
            if process.parent_pid in generation and pid not in descendants
        }
        descendants |= {pid: table[pid].start_time for pid in generation}
    return descendants


if __name__ == "__main__":
    watch([int(pid) for pid in sys.argv[2:]])
    if sys.argv[1]:
        clear(Path(sys.argv[1]))
