"""A stand-in for the part of the Hugging Face hub that takes uploads of models."""

import base64
import hashlib
import json
import re
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TOKEN = "hf_" + "t" * 34


class _Hub(BaseHTTPRequestHandler):
    def log_message(self, format, *args):
        pass

    def do_GET(self):
        name = self.path.partition("?")[0].removeprefix("/api/models/")
        siblings = [{"rfilename": each} for each in self.server.files.get(name, ())]
        self._send(200, {"id": name, "private": self.server.private[name], "siblings": siblings})

    def do_PUT(self):
        content = self._body()
        self.server.large[hashlib.sha256(content).hexdigest()] = content
        self._send(200, {})

    def do_POST(self):
        body, hub, path = self._body(), self.server, self.path.partition("?")[0]
        if self.headers.get("authorization") != f"Bearer {TOKEN}":
            self._send(401, {"error": "Invalid credentials"})
        elif path == "/api/repos/create":
            asked = json.loads(body)
            name = f"{asked['organization']}/{asked['name']}"
            status = 409 if name in hub.private else 200
            hub.private.setdefault(name, asked.get("private", asked.get("visibility") == "private"))
            self._send(status, {"url": f"{hub.url}/{name}"})
        elif "/preupload/" in path:
            files = [
                {"path": each["path"], "shouldIgnore": False}
                | {
                    "uploadMode": "lfs"
                    if re.search("safetensors$|gguf$", each["path"])
                    else "regular"
                }
                for each in json.loads(body)["files"]
            ]
            self._send(200, {"files": files})
        elif path.endswith("/info/lfs/objects/batch"):
            upload = {"actions": {"upload": {"href": f"{hub.url}/large"}}}
            self._send(200, {"objects": [each | upload for each in json.loads(body)["objects"]]})
        elif found := re.fullmatch(r"/api/models/(.+)/commit/main", path):
            files = hub.files.setdefault(found[1], {})
            for line in map(json.loads, body.splitlines()):
                if line["key"] == "file":
                    files[line["value"]["path"]] = base64.b64decode(line["value"]["content"])
                elif line["key"] == "lfsFile":
                    files[line["value"]["path"]] = hub.large[line["value"]["oid"]]
                elif line["key"] == "deletedFile":
                    del files[line["value"]["path"]]
            commit = "0" * 40
            self._send(
                200, {"commitUrl": f"{hub.url}/{found[1]}/commit/{commit}", "commitOid": commit}
            )
        else:
            self._send(200 if path == "/api/validate-yaml" else 404, {})

    def _body(self):
        return self.rfile.read(int(self.headers.get("content-length", 0)))

    def _send(self, status, value):
        content = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


@contextmanager
def model_hub():
    """The server. It has its `url`, and by repository whether it is `private` and its `files`."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Hub) as hub:
        hub.url = f"http://127.0.0.1:{hub.server_port}"
        hub.private, hub.files, hub.large = {}, {}, {}
        threading.Thread(target=hub.serve_forever, args=(0.05,), daemon=True).start()
        yield hub
        hub.shutdown()
