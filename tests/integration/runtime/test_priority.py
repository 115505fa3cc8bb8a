"""Workers keep the ordinary priority: at Ray's default they hardly run beside a busy process."""

import os
import subprocess
import sys

import pytest

from tests.support.servers.ray_head import ray_head

pytestmark = pytest.mark.ray
ASK = """
import os, sys, ray
from haloforge.config import load_settings
from haloforge.runtime.session import Session

with Session(load_settings(None, {}, sys.argv[1:])):
    print(ray.get(ray.remote(num_cpus=0)(lambda: os.nice(0)).remote()))
"""


def niceness(environment, *settings):
    return int(subprocess.check_output([sys.executable, "-c", ASK, *settings], env=environment))


def test_on_a_private_ray_and_on_a_running_cluster(monkeypatch):
    monkeypatch.delenv("RAY_worker_niceness")
    assert niceness(os.environ) == os.nice(0)
    with ray_head() as head:
        assert niceness(head.client, f"ray.address={head.address}") == os.nice(0)
