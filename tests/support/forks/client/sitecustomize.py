"""Hands a Ray worker over to the fork server. If that refuses, the worker starts as usual."""

import os
import sys

if sys.argv[0].endswith("/workers/default_worker.py") and "FORK_SOCKET" in os.environ:
    import json
    import socket

    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.connect(os.environ["FORK_SOCKET"])
        folder = os.path.realpath(".")
        request = [os.getpid(), sys.prefix, sys.argv, sys.path, folder, dict(os.environ)]
        socket.send_fds(connection, [json.dumps(request).encode()], [0, 1, 2])
        if not connection.recv(1):  # the fork has ended
            os._exit(0)
