"""Ray's scheduler gives every engine and trainer its GPU, on clusters too large for real ones."""

import json
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.paths import ROOT
from tests.support.processes import wait_until

pytestmark = pytest.mark.ray


class Driver:
    """A process of `light_driver.py`."""

    def __init__(self, process, log):
        self._process, self.log = process, log

    def send(self, command):
        print(command, file=self._process.stdin, flush=True)

    def gpus(self, command=None):
        """The GPUs of all engines or trainers, none of which may share one."""
        if command:
            self.send(command)
        line = self._process.stdout.readline()
        assert line, self.log.read_text()
        gpus = [gpu for worker in json.loads(line) for gpu in worker]
        assert len(gpus) == len({*gpus}), gpus
        return {*gpus}

    @contextmanager
    def session(self, config, *settings):
        self.send(json.dumps([str(ROOT / config), *settings]))
        try:
            yield
        finally:
            self.gpus("end")


@pytest.fixture(scope="module")
def driver(shared_cluster, python_model):
    cluster = shared_cluster
    words = [sys.executable, Path(__file__).with_name("light_driver.py"), python_model]
    environment = cluster.head.client | {"RAY_ADDRESS": cluster.head.address}
    log, pipes = cluster.folder / "driver.log", dict.fromkeys(("stdin", "stdout"), subprocess.PIPE)
    with (
        log.open("w") as file,
        subprocess.Popen(words, env=environment, stderr=file, text=True, **pipes) as process,
    ):
        try:
            yield Driver(process, log)
        finally:
            process.terminate()


def nodes_of(gpus):
    return {gpu.partition(":")[0] for gpu in gpus}


@pytest.mark.parametrize("sizes", [(4, 4), (8, 8, 8, 8), (2, 8)], ids=["2x4", "4x8", "8+2"])
def test_each_gpu_gets_an_engine_and_a_trainer_five_times_of_five(sizes, cluster, driver):
    cluster.resize(*sizes)
    with driver.session("jobs/grpo.yaml", "rollout.start_timeout_s=180"):
        for _ in range(5):
            engines = driver.gpus("restart")
            assert len(engines) == sum(sizes) and driver.gpus("train") == engines


def test_a_file_for_one_node_takes_one_node_of_a_larger_cluster(cluster, driver):
    _, large = cluster.resize(2, 8)
    with driver.session("jobs/configs/qwen-7b-8gpu.yaml"):
        assert driver.gpus("sample") == driver.gpus("train") == {f"{large}:{n}" for n in range(8)}


def test_a_run_follows_nodes_that_come_and_go(cluster, driver):
    cluster.resize()
    scales_to = "ray.scales_to=[{count: 3, resources: {CPU: 2, GPU: 4}}]"
    with driver.session("jobs/grpo.yaml", scales_to):
        driver.send("sample")
        assert wait_until(lambda: "waiting for nodes" in driver.log.read_text(), 120)
        cluster.resize(2)
        assert len(driver.gpus()) == 2
        # The new GPUs have no engines, so two trainers would fit on each.
        _, large = cluster.resize(2, 4)
        assert len(driver.gpus("train")) == 6
        assert driver.gpus("sample") == driver.gpus("train")
        cluster.kill_node(large)
        small, replacement = cluster.resize(2, 4)
        engines = driver.gpus("sample")
        assert len(engines) == 6 and nodes_of(engines) == {small, replacement}
        cluster.resize(2)
        assert driver.gpus("train") == driver.gpus("sample") == {f"{small}:0", f"{small}:1"}
        assert "1 GPU node lost; the run continues with 2 engines" in driver.log.read_text()
