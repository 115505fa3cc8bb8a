#!/usr/bin/env python3
"""Prometheus and Grafana with the dashboard of Haloforge, for the runs of a Ray cluster.

    python3 cluster/grafana/up.py                      runs of yours on this machine
    python3 cluster/grafana/up.py http://HEAD:8265     a cluster, by its dashboard
    python3 cluster/grafana/up.py --import             the dashboard, into a Grafana that is there:
                                                       GRAFANA_URL and GRAFANA_TOKEN

Both listen on this machine alone and end with Ctrl-C. Prometheus wants a password, Grafana to be
asked by its own name (GF_SERVER_DOMAIN). Needs nothing but Python: it runs where Haloforge is not
installed too. Exit codes: 2 wrong arguments, 3 something is missing, 4 one of the two died.
"""

import argparse
import base64
import ctypes
import ctypes.util
import json
import os
import secrets
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, NoReturn

HERE = Path(__file__).resolve().parent
DASHBOARD, ALERTS = HERE / "haloforge.json", HERE / "alerts.yml"
SCRAPE = "10s"
USER = "haloforge"  # of Prometheus
_LOCAL = "127.0.0.1"
_START_S = 60.0
_GET = {
    "prometheus": "apt-get install prometheus, or https://prometheus.io/download",
    "grafana": "https://grafana.com/docs/grafana/latest/setup-grafana/installation",
}


def main() -> None:
    parser = argparse.ArgumentParser(description="Prometheus and Grafana for runs of Haloforge.")
    parser.add_argument(
        "address", nargs="?", help="a cluster's dashboard, such as http://HEAD:8265"
    )
    parser.add_argument(
        "--import", dest="send", action="store_true", help="into a Grafana there is"
    )
    parser.add_argument("--only-files", action="store_true", help="write the files, start nothing")
    parser.add_argument(
        "--folder", type=Path, default=_cache() / "grafana", help="for all they keep"
    )
    parser.add_argument("--prometheus-port", type=int, default=9090)
    parser.add_argument("--grafana-port", type=int, default=3000)
    given = parser.parse_args()
    os.umask(0o077)  # what both keep tells of runs
    if given.send:
        print(send(os.environ.get("GRAFANA_URL"), os.environ.get("GRAFANA_TOKEN")))
        return
    if given.address and not given.address.startswith(("http://", "https://")):
        fail(f"{given.address} is no address of a dashboard, such as http://HEAD:8265", 2)
    folder = given.folder.expanduser().absolute()
    prometheus = f"http://{_LOCAL}:{given.prometheus_port}"
    write_files(folder, prometheus, given.address)
    if given.only_files:
        print(folder)
        return
    serve(folder, given.prometheus_port, given.grafana_port)


def write_files(
    folder: Path, prometheus: str, address: str | None = None, scrape: str = SCRAPE
) -> None:
    """Writes Prometheus's configuration and Grafana's provisioning to `folder`, for the cluster
    whose dashboard is at `address`, or runs on this machine. Other parts of it stay."""
    provisioning = folder / "provisioning"
    sources = provisioning / "datasources" / "haloforge.yaml"
    if folder.is_dir() and not sources.exists() and any(folder.iterdir()):
        fail(f"{folder} holds something that is not from here; name a new --folder", 2)
    for made in (sources.parent, provisioning / "dashboards"):
        made.mkdir(parents=True, exist_ok=True)
    sources.touch()  # first: it says whose folder this is
    known = password(folder)
    _write(folder / "web.yml", {"basic_auth_users": {USER: hashed(known)}})
    basic = base64.b64encode(f"{USER}:{known}".encode()).decode()
    _write(folder / "headers.json", {"Authorization": f"Basic {basic}"})
    _write(folder / "prometheus.yml", prometheus_config(folder, address, scrape))
    source = {
        "name": "Prometheus",  # as Ray's own dashboards call it
        "uid": "haloforge-prometheus",
        "type": "prometheus",
        "access": "proxy",
        "url": prometheus,
        "basicAuth": True,
        "basicAuthUser": USER,
        "secureJsonData": {"basicAuthPassword": known},
        "isDefault": True,
        "jsonData": {"timeInterval": scrape},
    }
    _write(sources, {"apiVersion": 1, "datasources": [source]})
    places = {"Haloforge": folder / "dashboards", "Ray": folder / "ray"}
    places["Haloforge"].mkdir(exist_ok=True)
    shutil.copy(DASHBOARD, places["Haloforge"])
    rays = ray_folder() / "ray" / "session_latest" / "metrics" / "grafana" / "dashboards"
    if rays.is_dir() and address is None:  # they go with their run
        shutil.copytree(rays, places["Ray"], dirs_exist_ok=True)
    providers = [
        {"name": name, "folder": name, "type": "file", "options": {"path": str(place)}}
        for name, place in places.items()
        if place.is_dir()
    ]
    _write(
        provisioning / "dashboards" / "haloforge.yaml", {"apiVersion": 1, "providers": providers}
    )


def prometheus_config(folder: Path, address: str | None, scrape: str = SCRAPE) -> dict[str, Any]:
    """What Prometheus reads: JSON is YAML. A token is named by its file, never written here."""
    job: dict[str, Any] = {"job_name": "ray"}
    if address is None:
        found, token = ray_folder() / "prometheus.json", ray_folder() / "token"
        job["file_sd_configs"] = [{"files": [str(found)], "refresh_interval": scrape}]
        job["authorization"] = {"type": "Bearer", "credentials_file": str(token)}
    else:
        discovery: dict[str, Any] = {
            "url": f"{address.rstrip('/')}/api/prometheus/sd",
            "refresh_interval": scrape,
        }
        if given := token_file(folder):
            discovery["authorization"] = {"type": "Bearer", "credentials_file": str(given)}
        job["http_sd_configs"] = [discovery]
    return {
        "global": {"scrape_interval": scrape, "evaluation_interval": scrape},
        "rule_files": [str(ALERTS)],
        "scrape_configs": [job],
    }


def ray_folder() -> Path:
    """What leads to the folder of the private Ray that this user's last run has."""
    return _cache() / "ray"


def password(folder: Path) -> str:
    """Of Prometheus: the one that `folder` has, or a new one."""
    path = folder / "password"
    if not path.exists():
        _write_private(path, secrets.token_urlsafe(24))
    return path.read_text().strip()


def hashed(text: str) -> str:
    """By bcrypt, which Prometheus asks for. Python has none; the C library of Linux does."""
    library = ctypes.CDLL(ctypes.util.find_library("crypt"))
    found = None
    if hasattr(library, "crypt"):
        library.crypt.restype = ctypes.c_char_p
        found = library.crypt(text.encode(), f"$2b$05${secrets.token_hex(11)}".encode())
    if found is None or not found.startswith(b"$2b$"):
        fail("there is no libcrypt with bcrypt, for the password of Prometheus", 3)
    return str(found.decode())


def token_file(folder: Path) -> Path | None:
    """The file that holds the cluster's token, looked for where Ray's clients look for it."""
    if token := os.environ.get("RAY_AUTH_TOKEN"):
        path = folder / "token"
        _write_private(path, token.strip())
        return path
    named = os.environ.get("RAY_AUTH_TOKEN_PATH")
    path = Path(named or "~/.ray/auth_token").expanduser()
    if path.is_file():
        return path.absolute()
    if named:
        fail(f"RAY_AUTH_TOKEN_PATH: there is no {path}", 2)
    return None


def serve(folder: Path, prometheus_port: int, grafana_port: int) -> None:
    """Both programs, until one dies or this process is asked to end."""
    prometheus, grafana = find("prometheus"), find("grafana", "grafana-server")
    for port in (prometheus_port, grafana_port):
        if taken(port):
            fail(f"port {port} is taken: give --prometheus-port or --grafana-port", 3)
    signal.signal(signal.SIGTERM, _stop)
    running: dict[str, subprocess.Popen[bytes]] = {}
    try:
        running["prometheus"] = start_prometheus(prometheus, folder, prometheus_port)
        running["grafana"] = start_grafana(grafana, folder, grafana_port)
        _wait_for(prometheus_port, lambda port: _is_ready(port, folder), running, folder)
        _wait_for(grafana_port, taken, running, folder)
        known = f"user {USER}, password: cat {shlex.quote(str(folder / 'password'))}"
        print(f"Prometheus: http://{_LOCAL}:{prometheus_port} ({known})")
        print(f"Dashboard:  http://{_LOCAL}:{grafana_port}/d/haloforge")
        print(f"All is kept in {folder}; Ctrl-C ends both.", flush=True)
        while not (died := _dead(running)):
            time.sleep(0.5)
        fail(f"{died} has ended; see {folder / died}.log", 4)
    except KeyboardInterrupt:
        print("ended")
    finally:
        for process in running.values():
            process.terminate()
        for process in running.values():
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()


def start_prometheus(program: str, folder: Path, port: int) -> "subprocess.Popen[bytes]":
    """Prometheus on the configuration in `folder`, where it keeps its data too."""
    return _start(
        folder / "prometheus.log",
        program,
        f"--config.file={folder / 'prometheus.yml'}",
        f"--web.config.file={folder / 'web.yml'}",
        f"--storage.tsdb.path={folder / 'data'}",
        f"--web.listen-address={_LOCAL}:{port}",
    )


def start_grafana(program: str, folder: Path, port: int) -> "subprocess.Popen[bytes]":
    """Grafana, which everyone on this machine may look at; it has no other user."""
    own = Path(program).resolve().parent.parent
    home = own if (own / "public").is_dir() else Path("/usr/share/grafana")
    settings = {
        "GF_PATHS_PROVISIONING": str(folder / "provisioning"),
        "GF_PATHS_DATA": str(folder / "grafana"),
        "GF_PATHS_LOGS": str(folder / "grafana" / "log"),
        "GF_SERVER_HTTP_ADDR": _LOCAL,
        "GF_SERVER_HTTP_PORT": str(port),
        # A page of the web could have a browser ask by its own name (DNS rebinding).
        "GF_SERVER_DOMAIN": os.environ.get("GF_SERVER_DOMAIN", _LOCAL),
        "GF_SERVER_ENFORCE_DOMAIN": "true",
        "GF_AUTH_ANONYMOUS_ENABLED": "true",
        "GF_AUTH_ANONYMOUS_ORG_ROLE": "Viewer",
        "GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION": "true",
        "GF_SECURITY_ALLOW_EMBEDDING": "true",  # in Ray's dashboard
        "GF_ANALYTICS_REPORTING_ENABLED": "false",
        "GF_ANALYTICS_CHECK_FOR_UPDATES": "false",
        "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": str(folder / "dashboards" / DASHBOARD.name),
    }
    words = [program] if Path(program).name == "grafana-server" else [program, "server"]
    return _start(folder / "grafana.log", *words, "--homepath", str(home), **settings)


def send(url: str | None, token: str | None) -> str:
    """Gives the dashboard to the Grafana at `url`, in place of what it has of that name; returns
    the dashboard's address. `token` is of a service account that may write dashboards."""
    if not url or not token:
        fail("--import needs GRAFANA_URL and GRAFANA_TOKEN (a service account's, an editor)", 2)
    body = {
        "dashboard": {**json.loads(DASHBOARD.read_text()), "id": None},
        "overwrite": True,
        "message": "haloforge",
    }
    request = urllib.request.Request(
        f"{url.rstrip('/')}/api/dashboards/db",
        json.dumps(body).encode(),
        {"Content-Type": "application/json", "Authorization": f"Bearer {token}"},
    )
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            told = json.load(answer)
    except urllib.error.HTTPError as error:
        reason = " ".join(error.read(300).decode(errors="replace").split())
        fail(f"Grafana refuses the dashboard: {error.code} {reason}", 3)
    except (OSError, ValueError) as error:
        fail(f"no Grafana at {url}: {error}", 3)
    return f"{url.rstrip('/')}{told.get('url', '/d/haloforge')}"


def find(name: str, *others: str) -> str:
    """The program's path; where it is not installed this says where to get it, and ends."""
    found = next(filter(None, map(shutil.which, (name, *others))), None)
    return found or fail(f"{name} is not installed: {_GET[name]}", 3)


def taken(port: int) -> bool:
    """Whether something listens on this port of this machine."""
    with socket.socket() as asking:
        return asking.connect_ex((_LOCAL, port)) == 0


def fail(message: str, code: int) -> NoReturn:
    """Ends with a line on stderr."""
    print(f"up.py: {message}", file=sys.stderr)
    sys.exit(code)


def _start(log: Path, *words: str, **settings: str) -> "subprocess.Popen[bytes]":
    # A session of its own: Ctrl-C is for this process, which ends them in turn.
    with log.open("ab") as file:
        return subprocess.Popen(
            words,
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=file,
            env={**os.environ, **settings},
            start_new_session=True,
        )


def _is_ready(port: int, folder: Path) -> bool:
    """Prometheus listens before it has loaded its data, and answers 503 until then."""
    headers = json.loads((folder / "headers.json").read_text())
    with suppress(OSError), closing(HTTPConnection(_LOCAL, port, timeout=5)) as connection:
        connection.request("GET", "/-/ready", headers=headers)
        return connection.getresponse().status == 200
    return False


def _wait_for(
    port: int,
    is_ready: Callable[[int], bool],
    running: dict[str, "subprocess.Popen[bytes]"],
    folder: Path,
) -> None:
    deadline = time.monotonic() + _START_S
    while not is_ready(port):
        if died := _dead(running):
            fail(f"{died} did not start; see {folder / died}.log", 4)
        if time.monotonic() > deadline:
            fail(f"nothing answers on port {port} after {_START_S:.0f} s; see {folder}/*.log", 4)
        time.sleep(0.2)


def _dead(running: dict[str, "subprocess.Popen[bytes]"]) -> str | None:
    return next((name for name, process in running.items() if process.poll() is not None), None)


def _write(path: Path, content: Any) -> None:
    _write_private(path, json.dumps(content, indent=2) + "\n")


def _write_private(path: Path, text: str) -> None:
    """A new file in place of an older one, which may be open to others."""
    path.unlink(missing_ok=True)
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        file.write(text)


def _cache() -> Path:
    given = os.environ.get("HALOFORGE_CACHE")
    if given:
        return Path(given).absolute()
    return Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "haloforge"


def _stop(signum: int, frame: Any) -> None:
    raise KeyboardInterrupt


if __name__ == "__main__":
    main()
