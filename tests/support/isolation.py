"""What tests start asks no other machine, and shares this one with what other tests start.

Ray's dashboard asks the cloud's metadata address where it is, whatever its usage statistics are set
to; clients of hubs and of object storage ask others. Ray's workers have a low priority, with which
they would hardly run beside what another worker of pytest does. Threads that compute together wait
for each other in a loop, for which they would take a core that another could use.
"""

import socket
from contextlib import contextmanager

import psutil
import pytest

from tests.support.processes import closed_port


@contextmanager
def offline():
    """Sets the environment of this process, and so of those that it starts: requests to other
    machines go to a port that refuses them."""
    found = (each for some in psutil.net_if_addrs().values() for each in some)
    here = ["localhost", *(each.address for each in found if each.family == socket.AF_INET)]
    with closed_port() as port, pytest.MonkeyPatch.context() as patch:
        proxy = f"http://127.0.0.1:{port}"
        proxies = {"http_proxy": proxy, "https_proxy": proxy, "no_proxy": ",".join(here)}
        for name, value in proxies.items():
            patch.setenv(name, value)
            patch.setenv(name.upper(), value)
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        patch.setenv("DO_NOT_TRACK", "1")  # vLLM accepts no other value.
        patch.setenv("RAY_USAGE_STATS_ENABLED", "0")
        yield


@contextmanager
def isolated():
    """Does what `offline` does, and also lets the processes share the cores with other tests."""
    with offline(), pytest.MonkeyPatch.context() as patch:
        patch.setenv("RAY_worker_niceness", "0")
        patch.setenv("OMP_WAIT_POLICY", "passive")
        patch.delenv("PYTEST_ADDOPTS", raising=False)  # a nested pytest lacks this suite's options
        yield
