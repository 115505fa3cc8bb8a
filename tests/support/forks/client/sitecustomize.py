"""Hands a Ray worker over to a fork server."""

import gc
import os
import sys

READ_AT_IMPORT = ("HF_", "HOME", "XDG_CACHE_HOME", "TRANSFORMERS_", "TQDM_")


def connected(prefixes, start):
    """A connection to the server for the variables with these prefixes."""
    import fcntl
    import socket
    import zlib

    variables = sorted(each for each in os.environ.items() if each[0].startswith(prefixes))
    path = (
        f"{os.environ['FORK_FOLDER']}/{zlib.crc32(repr([sys.prefix, variables]).encode())}.socket"
    )
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with open(f"{path}.lock", "a") as lock, open(f"{path}.log", "a+") as log:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if connection.connect_ex(path):
            start(path, log)
            connection.connect(path)
    return connection


def start_libraries(path, log):
    import subprocess

    command = [sys.executable, f"{os.path.dirname(__file__)}/../server.py", path]
    subprocess.run(command, stdin=log, stdout=log, stderr=log, check=True)


def start_ray(path, log):
    ask(connected(READ_AT_IMPORT, start_libraries), ["serve", path], [log.fileno()] * 3)


def ask(connection, words, streams):
    """Returns when the fork has ended, or has begun to serve."""
    import json
    import socket

    request = [os.getpid(), words, sys.path, os.getcwd(), dict(os.environ)]
    socket.send_fds(connection, [json.dumps(request).encode()], streams)
    connection.recv(1)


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
if "FORK_FOLDER" in os.environ and "".join(sys.argv[:2]).count("/workers/") == 2:
    skip_setup()
if "FORK_FOLDER" in os.environ and sys.argv[0].endswith("/workers/default_worker.py"):
    ask(connected((*READ_AT_IMPORT, "RAY_"), start_ray), sys.argv, [0, 1, 2])
    os._exit(0)
