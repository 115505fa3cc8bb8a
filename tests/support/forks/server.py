"""Imports the libraries, and then runs each client's script in a fork, until its input ends."""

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
from importlib import import_module
from pathlib import Path

LIBRARIES = (
    *("torch", "pandas", "pyarrow.dataset", "peft", "deepspeed", "fastapi", "aiohttp"),
    "transformers.models.llama.modeling_llama",
)
READ_AT_IMPORT = ("HF_", "HOME", "XDG_CACHE_HOME")
_REQUEST_BYTES = 1 << 20


def settings(environment):
    return {name: value for name, value in environment.items() if name.startswith(READ_AT_IMPORT)}


def serve(path):
    """Returns in each fork, with the connection to its client."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(path)
        listener.listen()
        for module in LIBRARIES:
            import_module(module)
        assert "ray" not in sys.modules
        gc.freeze()
        print("ready", flush=True)
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # so that forks leave no zombies
        while 0 not in select.select([0, listener], [], [])[0]:
            connection, _ = listener.accept()
            if not os.fork():
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                return connection
            connection.close()
    os._exit(0)


def end_with(connection):
    connection.recv(1)
    os._exit(1)


def run_for(connection):
    """Takes over the client's streams, folder and environment, and runs its script."""
    request, streams, *_ = socket.recv_fds(connection, _REQUEST_BYTES, 3)
    client, prefix, sys.argv, sys.path[:], folder, environment = json.loads(request)
    if prefix != sys.prefix or settings(environment) != settings(os.environ):
        connection.send(b"refused")
        os._exit(0)
    link = Path(environment["FORK_SOCKET"]).with_name(str(client))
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
    # Equal random states would hide a missing seed.
    sys.modules["numpy"].random.seed()
    sys.modules["torch"].seed()
    threading.Thread(target=end_with, args=[connection], daemon=True).start()
    runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    run_for(serve(sys.argv[1]))
