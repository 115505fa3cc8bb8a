"""A server that gives one answer, as Ray's job server or as something else."""

import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


@contextmanager
def answering(status, body, token=None):
    """The address of a server that gives this answer to every GET; with a `token` it refuses
    requests without it."""

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self):
            given = self.headers.get("Authorization")
            refused = token is not None and given != f"Bearer {token}"
            self.send_response((403 if given else 401) if refused else status)
            self.end_headers()
            self.wfile.write(body.encode())

        def log_message(self, format, *args): ...

    with ThreadingHTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
