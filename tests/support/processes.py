"""Following the processes that a run has started, until they are gone."""

import socket
import subprocess
import time
from contextlib import contextmanager, suppress

import psutil

from tests.support.forks import forks_of


def family(pid):
    """Process `pid` and all that descend from it now; they are told apart from later ones."""
    head = psutil.Process(pid)
    found = [head, *head.children(recursive=True)]
    return found + [fork for each in found for fork in forks_of(each)]


def names(processes):
    """Command lines of those that live, for assertions and their messages."""
    lines = []
    for process in living(processes):
        with suppress(psutil.NoSuchProcess):  # it has ended since
            lines.append(" ".join(process.cmdline()))
    return "\n".join(lines)


def living(processes):
    """Those that still run; a zombie does not."""
    found = []
    for process in processes:
        try:
            if process.is_running() and process.status() != psutil.STATUS_ZOMBIE:
                found.append(process)
        except psutil.NoSuchProcess:
            continue
    return found


def wait_until(condition, seconds, every=0.2):
    """Whether `condition` came true within `seconds`."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(every)
    return True


def free_port():
    """A port of this machine that nothing listens on."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return int(listener.getsockname()[1])


@contextmanager
def closed_port():
    """A port of this machine that is held, so that it refuses connections until the block ends."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        yield int(held.getsockname()[1])


@contextmanager
def busy_process():
    """It has its own session, as another program would: Linux shares the cores between those."""
    with subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True) as process:
        try:
            yield
        finally:
            process.kill()
