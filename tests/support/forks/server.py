"""Imports the libraries, and then runs each client's script in a fork, until it is not needed."""

import gc
import json
import os
import runpy
import select
import signal
import socket
import sys
import tempfile
import threading
import time
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

LIBRARIES = (
    *("torch", "pandas", "pyarrow.dataset", "peft", "deepspeed", "fastapi", "aiohttp"),
    "transformers.models.auto.tokenization_auto",
    "transformers.models.llama.modeling_llama",
)
_REQUEST_BYTES = 1 << 20


def serve(path, modules, idle_s, listening):
    """Returns in each fork, with the connection to its client."""
    Path(path).unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(path)
        listener.listen()
        listening()
        os.chdir("/")
        os.environ.update(OMP_NUM_THREADS="1", DS_ACCELERATOR="cpu")
        gc.disable()
        for module in modules:
            import_unseeded(module)
        gc.freeze()
        gc.enable()
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # so that forks leave no zombies
        used = time.monotonic()
        while Path(path).exists() and time.monotonic() < used + idle_s:
            if not select.select([listener], [], [], 1)[0]:
                continue
            used = time.monotonic()
            connection, _ = listener.accept()
            if not os.fork():
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                return connection
            connection.close()
    os._exit(0)


def import_unseeded(module):
    """Defining an actor would seed Ray's native generator, so that all forks made the same ids."""
    if not module.startswith("ray"):
        return import_module(module)
    kind = import_module("ray").ActorClassID
    with patch("ray.actor.ActorClassID", from_random=lambda: kind(os.urandom(kind.size()))):
        return import_module(module)


def detach():
    """The server outlives the Ray whose worker has started it."""
    if os.fork():
        os._exit(0)
    os.setsid()


def end_with(connection):
    connection.recv(1)
    os._exit(1)


def run_for(connection):
    """Takes over the client's streams, folder and environment, and runs its script."""
    request, streams, *_ = socket.recv_fds(connection, _REQUEST_BYTES, 3)
    client, sys.argv, sys.path[:], folder, environment = json.loads(request)
    link = Path(environment["FORK_FOLDER"], str(client))
    link.unlink(missing_ok=True)
    link.symlink_to(str(os.getpid()))
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    os.setpgid(0, 0)  # Ray kills a worker's whole group
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    tempfile.tempdir = None
    if sys.argv[0] == "serve":
        assert "ray" not in sys.modules
        run_for(serve(sys.argv[1], ("ray.data", "ray.train.torch"), 90, connection.close))
        return
    # Equal random states would hide a missing seed.
    sys.modules["numpy"].random.seed()
    sys.modules["torch"].seed()
    threading.Thread(target=end_with, args=[connection], daemon=True).start()
    runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    run_for(serve(sys.argv[1], LIBRARIES, 900, detach))
