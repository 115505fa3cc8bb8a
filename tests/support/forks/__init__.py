"""Ray workers that start quickly, as forks of a process that has imported the libraries.

Imports are most of what a tiny training costs. Libraries read variables when they are imported, so
there is a server for each set of these, which the first worker that needs it starts. Ray's differ
for each node and job, so Ray is imported by a second server, which is a fork of the first.
"""

import os
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil

HERE = Path(__file__).parent


@contextmanager
def fork_server():
    """Yields the environment variables with which a Ray node gets its workers from the servers."""
    with TemporaryDirectory(dir="/tmp") as folder:
        search = filter(None, [str(HERE / "client"), os.environ.get("PYTHONPATH")])
        yield {
            "FORK_FOLDER": folder,
            "PYTHONPATH": os.pathsep.join(search),
            # The first worker waits for the imports. If Ray gives up on it, `ray.init` hangs.
            "RAY_worker_register_timeout_seconds": "300",
        }


def forks_of(process):
    """The fork that works in place of `process`, if there is one, and the fork's descendants."""
    with suppress(KeyError, OSError, psutil.Error):
        link = Path(os.environ["FORK_FOLDER"], str(process.pid))
        if any(word.endswith("default_worker.py") for word in process.cmdline()):  # ids are reused
            fork = psutil.Process(int(link.readlink().name))
            return [fork, *fork.children(recursive=True)]
    return []
