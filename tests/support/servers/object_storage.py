"""A real S3 server on this machine (moto's), for tests of what is kept in object storage."""

import re
import select
import shutil
import socket
import socketserver
import subprocess
import sys
import threading
import time
import urllib.request
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.processes import free_port

BUCKET = "runs"


@contextmanager
def s3_server(log):
    """Its address. Skips where moto's server is not installed."""
    beside = Path(sys.executable).with_name("moto_server")
    program = str(beside) if beside.exists() else shutil.which("moto_server")
    if program is None:
        pytest.skip("moto's server is not installed: make venv")
    address = f"http://127.0.0.1:{(port := free_port())}"
    with log.open("wb") as out:
        server = subprocess.Popen(
            [program, "-H", "127.0.0.1", "-p", str(port)], stdout=out, stderr=out
        )
    try:
        request = urllib.request.Request(f"{address}/{BUCKET}", method="PUT")
        for _ in range(300):
            try:
                urllib.request.urlopen(request, timeout=10).close()
                break
            except OSError:
                assert server.poll() is None, log.read_text()
                time.sleep(0.1)
        yield address
    finally:
        server.kill()
        server.wait()


def environment(address):
    """What makes every S3 client of a process use the server at `address`."""
    return {
        "AWS_ENDPOINT_URL": address,
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "test",
        "AWS_DEFAULT_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true",
    }


class Way(socketserver.ThreadingTCPServer):
    """Leads to the server at an address, but for what `fails`: by the method and path of a request
    it says the status to answer, `cut` to close without one, `hang` to give none in time, or None.
    Counts who comes in vain.

    It lists times as MinIO does, to the millisecond."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, address):
        host, port = address.removeprefix("http://").split(":")
        self.target = host, int(port)
        self.in_vain, self.closed = 0, threading.Event()
        self.opens()
        super().__init__((host, 0), _Leading)
        self.address = f"http://{host}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_close(self):
        self.closed.set()
        super().server_close()

    def opens(self):
        """Nothing fails any more."""
        self.fails = lambda method, path: None


class _Leading(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(self.server.target) as there:
            to = {self.request: there, there: self.request}
            while True:
                first = select.select(to, [], [])[0][0]
                if not (said := first.recv(65536)):
                    return
                asked = re.match(rb"([A-Z]+) (/\S*) HTTP", said) if first is self.request else None
                if asked and (fault := self.server.fails(*map(bytes.decode, asked.groups()))):
                    self.server.in_vain += 1
                    if fault == "hang":
                        self.server.closed.wait()
                    elif fault != "cut":
                        told = (
                            f"HTTP/1.1 {fault} No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
                        )
                        self.request.sendall(told.encode())
                    return
                to[first].sendall(said.replace(b".000Z</LastM", b".123Z</LastM"))
