"""Hands a Ray worker over to a fork server."""

import gc
import os
import sys

READ_AT_IMPORT = ("HF_", "HOME", "XDG_CACHE_HOME", "RAY_", "TRANSFORMERS_", "TQDM_")
READ_LATER = ("_ID", "_PID", "_ADDRESS", "_TOKEN", "_TOKEN_PATH", "_TMPDIR", "_ENV_VAR", "_PORT")


def connected(folder):
    import fcntl
    import socket
    import zlib

    names = (n for n in os.environ if n.startswith(READ_AT_IMPORT) and not n.endswith(READ_LATER))
    settings = sys.prefix, [(name, os.environ[name]) for name in sorted(names)]
    path = f"{folder}/{zlib.crc32(repr(settings).encode())}.socket"
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with open(f"{path}.log", "a") as log:
        fcntl.flock(lock := os.open(log.name, os.O_RDONLY), fcntl.LOCK_EX)
        if connection.connect_ex(path):
            import subprocess

            print(settings, file=log, flush=True)
            command = [sys.executable, f"{os.path.dirname(__file__)}/../server.py", path]
            subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True)
            connection.connect(path)
        os.close(lock)
    return connection


def hand_over(connection):
    import json
    import socket

    request = [os.getpid(), sys.argv, sys.path, os.getcwd(), dict(os.environ)]
    socket.send_fds(connection, [json.dumps(request).encode()], [0, 1, 2])
    connection.recv(1)  # until the fork has ended
    os._exit(0)


def skip_setup():
    """Ray's first script would import Ray only to set variables and start the second."""
    import json

    option = "--serialized-runtime-env-context="
    given = "".join(word.removeprefix(option) for word in sys.argv if word.startswith(option))
    context = json.loads(given or "{}")
    if not (context.get("command_prefix") or "$" in given or "PYTHON" in given):
        os.environ.update(context.get("env_vars", {}))
        sys.argv = [word for word in sys.argv[1:] if not word.startswith((option, "--language="))]


gc.set_threshold(50_000)  # as in conftest.py, for the commands that tests start
if sys.argv[0].endswith("/workers/setup_worker.py") and "FORK_FOLDER" in os.environ:
    skip_setup()
if sys.argv[0].endswith("/workers/default_worker.py") and "FORK_FOLDER" in os.environ:
    hand_over(connected(os.environ["FORK_FOLDER"]))
