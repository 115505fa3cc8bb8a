"""A stand-in for Google Cloud Storage: what pyarrow's client asks of it, in memory.

It answers as the reference of the JSON API, v1, says (cloud.google.com/storage/docs/json_api/v1):
uploads in parts, pages of lists, no folders.
"""

import json
import re
from contextlib import contextmanager
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from urllib.parse import parse_qs, unquote, urlsplit

PAGE = 3  # the reference lets a page hold fewer than were asked for


@contextmanager
def google_storage():
    """The service, of which every bucket exists."""
    with GoogleStorage(("127.0.0.1", 0), _Answering) as server:
        thread = Thread(target=server.serve_forever, args=(0.05,), daemon=True)
        thread.start()
        yield server
        server.shutdown()


class GoogleStorage(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, *given):
        super().__init__(*given)
        self.objects = {}  # by bucket and name: bytes, generation, time, metadata
        self.uploads = {}
        self.address = f"http://127.0.0.1:{self.server_port}"

    def keep(self, bucket, name, data, metadata=None):
        generation = 1 + max((each[1] for each in self.objects.values()), default=0)
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
        self.objects[bucket, name] = bytes(data), generation, now, metadata or {}
        return self.told(bucket, name)

    def told(self, bucket, name):
        data, generation, now, metadata = self.objects[bucket, name]
        numbers = {"generation": str(generation), "metageneration": "1", "size": str(len(data))}
        times = {"timeCreated": now, "updated": now, "metadata": metadata}
        return {"kind": "storage#object", "bucket": bucket, "name": name, **numbers, **times}


class _Answering(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *given):
        pass

    def answer(self, status, told=None, data=None, **headers):
        body = data if data is not None else json.dumps(told).encode() if told else b""
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(body)

    def fails(self, status, reason):
        self.answer(status, {"error": {"code": status, "message": reason, "errors": []}})

    def parts(self):
        """Bucket, object and query of a request, and its body."""
        address = urlsplit(self.path)
        self.query = {key: value[0] for key, value in parse_qs(address.query).items()}
        self.body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        found = re.fullmatch(
            r"(?:/upload)?/storage/v1/b/([^/]+)(?:/o(?:/([^/]+)(.*))?)?", address.path
        )
        bucket, name, rest = found.groups()
        return bucket, unquote(name or ""), rest or ""

    def do_GET(self):
        bucket, name, _ = self.parts()
        if not name:
            return self.listed(bucket) if "/o" in self.path else self.answer(200, {"name": bucket})
        if (bucket, name) not in self.server.objects:
            return self.fails(404, f"No such object: {bucket}/{name}")
        if self.query.get("alt") != "media":
            return self.answer(200, self.server.told(bucket, name))
        data, generation, *_ = self.server.objects[bucket, name]
        if wanted := re.fullmatch(r"bytes=(\d+)-(\d*)", self.headers.get("Range", "")):
            first, last = int(wanted[1]), int(wanted[2] or len(data) - 1)
            of = f"bytes {first}-{last}/{len(data)}"
            return self.answer(206, data=data[first : last + 1], Content_Range=of)
        return self.answer(200, data=data, x_goog_generation=generation)

    def listed(self, bucket):
        prefix, after = self.query.get("prefix", ""), self.query.get("pageToken", "")
        names = sorted(name for of, name in self.server.objects if of == bucket)
        names = [name for name in names if name.startswith(prefix) and name > after]
        if "delimiter" in self.query:
            names = [name for name in names if "/" not in name[len(prefix) : -1]]
        told = {"items": [self.server.told(bucket, name) for name in names[:PAGE]]}
        if len(names) > PAGE:
            told["nextPageToken"] = names[PAGE - 1]
        return self.answer(200, {"kind": "storage#objects", **told})

    def do_POST(self):
        bucket, name, rest = self.parts()
        objects = self.server.objects
        if rest:
            target, copied = re.fullmatch("/rewriteTo/b/([^/]+)/o/(.+)", rest).groups()
            if (bucket, name) not in objects:
                return self.fails(404, f"No such object: {bucket}/{name}")
            made = self.server.keep(target, unquote(copied), objects[bucket, name][0])
            size = {"totalBytesRewritten": made["size"], "objectSize": made["size"]}
            return self.answer(200, {"done": True, "resource": made, **size})
        name = self.query.get("name") or json.loads(self.body)["name"]
        if self.query["uploadType"] == "resumable":
            self.server.uploads[key := str(len(self.server.uploads))] = bucket, name, bytearray()
            place = f"http://{self.headers['Host']}/upload/storage/v1/b/{bucket}/o?upload_id={key}"
            return self.answer(200, Location=place)
        if self.query.get("ifGenerationMatch") == "0" and (bucket, name) in objects:
            return self.fails(412, "conditionNotMet")
        # Google's client stores what is small so: a JSON of its metadata, then the bytes.
        mark = b"--" + re.search("boundary=([^;]+)", self.headers["Content-Type"])[1].encode()
        told, data = (part.partition(b"\r\n\r\n")[2] for part in self.body.split(mark)[1:3])
        metadata = json.loads(told).get("metadata")
        return self.answer(
            200, self.server.keep(bucket, name, data.removesuffix(b"\r\n"), metadata)
        )

    def do_PUT(self):
        self.parts()
        bucket, name, data = self.server.uploads[self.query["upload_id"]]
        of = re.fullmatch(r"bytes (?:\*|(\d+)-\d+)/(\*|\d+)", self.headers["Content-Range"])
        if of[1]:
            data[int(of[1]) :] = self.body
        if of[2] == "*" or len(data) < int(of[2]):
            return self.answer(308, **({"Range": f"bytes=0-{len(data) - 1}"} if data else {}))
        return self.answer(200, self.server.keep(bucket, name, data))

    def do_DELETE(self):
        bucket, name, _ = self.parts()
        if self.server.objects.pop((bucket, name), None) is None:
            return self.fails(404, f"No such object: {bucket}/{name}")
        return self.answer(204)
