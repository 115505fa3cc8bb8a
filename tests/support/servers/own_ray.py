"""A user with a private Ray, who also tries to use that of another as a client of Ray would.

Run as a module. It tells in a line of JSON where its Ray is. For each such line that it reads it
tells what was refused there. It ends with its input.
"""

import json
import sys
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

import ray
from ray._raylet import AuthenticationTokenLoader, GcsClient

from haloforge.config import load_settings
from haloforge.runtime.connection import ray_logs
from haloforge.runtime.session import Session

SETTINGS = {"ray.num_cpus": 1, "ray.object_store_mb": 100}


@ray.remote
def double(number: int) -> int:
    return 2 * number


def where():
    """All by which this process's Ray could be reached."""
    node = ray._private.worker._global_node
    return {
        "gcs": node.gcs_address,
        "dashboard": f"http://{node.webui_url}/api/v0/nodes",
        "metrics": f"http://127.0.0.1:{node.metrics_export_port}/metrics",
        "logs": str(ray_logs()),
        "sockets": node.get_sockets_dir_path(),
        "token": str(Path(node.get_temp_dir_path()).with_name("token")),
    }


def read(address):
    """As whoever has this process's token."""
    headers = AuthenticationTokenLoader.instance().get_token_for_http_header()
    build_opener(ProxyHandler({})).open(Request(address, headers=headers), timeout=30).close()


def list_nodes(address):
    assert len(GcsClient(address).get_all_node_info()) == 1


def refused(there):
    """The kind of error that each way there ends with, of those that do."""
    found = {}
    for name, way in {
        "gcs": list_nodes,
        "dashboard": read,
        "metrics": read,
        "logs": lambda path: list(Path(path).iterdir()),
        "sockets": lambda path: list(Path(path).iterdir()),
        "token": lambda path: Path(path).read_text(),
    }.items():
        try:
            way(there[name])
        except Exception as error:
            found[name] = type(error).__name__
    return found


if __name__ == "__main__":
    with Session(load_settings(None, SETTINGS)):
        assert ray.get(double.remote(21)) == 42
        print(json.dumps(where()), flush=True)
        for line in sys.stdin:
            print(json.dumps(refused(json.loads(line))), flush=True)
