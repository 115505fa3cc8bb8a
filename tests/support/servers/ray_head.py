"""A Ray head of its own with a token, in a folder of its own."""

import os
import subprocess
import sys
import tempfile
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import psutil

from tests.support.paths import ROOT
from tests.support.processes import family, free_port, wait_until

RAY_START = str(ROOT / "cluster" / "ray_start.py")
TOKEN = "plugh-plugh-plugh-plugh-plugh-plugh"


class Head(NamedTuple):
    """Where it answers, and the environment of a client that may use it."""

    address: str
    job_server: str
    client: dict[str, str]


@contextmanager
def ray_head(*options, **variables):
    """A head with one CPU, or as these options of `ray start` and environment variables say; ended
    after. Ray's sockets want a short path."""
    with tempfile.TemporaryDirectory(prefix="hf", dir="/tmp") as made:
        # Without the address or the token of another one; a job says `python`.
        client = {name: value for name, value in os.environ.items() if not name.startswith("RAY_A")}
        client |= {"RAY_AUTH_MODE": "token", "RAY_AUTH_TOKEN": TOKEN, **variables}
        client["PATH"] = f"{Path(sys.executable).parent}:{client['PATH']}"
        dashboard = free_port()
        words = [sys.executable, RAY_START, "start", "--head", "--block"]
        words += ["--num-cpus=1", "--num-gpus=0", f"--port={free_port()}", f"--temp-dir={made}/ray"]
        words += [f"--dashboard-port={dashboard}", f"--ray-client-server-port={free_port()}"]
        words += ["--dashboard-host=127.0.0.1", f"--object-store-memory={128 * 2**20}"]
        words += ["--min-worker-port=0", "--max-worker-port=0", "--dashboard-agent-listen-port=0"]
        words += options
        log = Path(made, "log")
        with log.open("w") as output:
            head = subprocess.Popen(
                words, env=client, stdout=output, stderr=output, start_new_session=True
            )
        told = Path(made, "ray", "ray_current_cluster")
        try:
            up = wait_until(lambda: told.exists() or head.poll() is not None, 180)
            assert up and head.poll() is None, log.read_text()
            yield Head(told.read_text().strip(), f"http://127.0.0.1:{dashboard}", client)
        finally:
            # Told to end, Ray would wait for Ray Data's own actors for half a minute.
            for process in family(head.pid) if head.poll() is None else []:
                with suppress(psutil.NoSuchProcess):
                    process.kill()
            head.wait()
