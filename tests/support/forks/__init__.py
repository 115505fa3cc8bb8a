"""Ray workers that start quickly, as forks of a process that has imported the libraries.

Imports are most of what a tiny training costs. Ray itself is imported after the fork, because it
reads the job's id from the environment when it is loaded.
"""

import os
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil

HERE = Path(__file__).parent


@contextmanager
def fork_server():
    """Yields the environment variables with which a Ray node gets its workers from the server."""
    with TemporaryDirectory(dir="/tmp") as folder:
        path = f"{folder}/socket"
        with subprocess.Popen(
            [sys.executable, HERE / "server.py", path],
            env=os.environ | {"OMP_NUM_THREADS": "1", "DS_ACCELERATOR": "cpu"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        ) as server:
            assert b"ready\n" in server.stdout, "the fork server did not start"
            search = filter(None, [str(HERE / "client"), os.environ.get("PYTHONPATH")])
            yield {"FORK_SOCKET": path, "PYTHONPATH": os.pathsep.join(search)}
            server.kill()


def forks_of(process):
    """The fork that works in place of `process`, if there is one, and the fork's descendants."""
    with suppress(KeyError, OSError, psutil.Error):
        link = Path(os.environ["FORK_SOCKET"]).with_name(str(process.pid))
        if any(word.endswith("default_worker.py") for word in process.cmdline()):  # ids are reused
            fork = psutil.Process(int(link.readlink().name))
            return [fork, *fork.children(recursive=True)]
    return []
