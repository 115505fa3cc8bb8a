"""Ray nodes with pretend GPUs on 127.0.0.1, and the jobs that are submitted to them."""

import json
import shlex
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.request import Request, urlopen
from uuid import uuid4

import psutil

from tests.support.fakes.stand_in_nvml import make_nvml
from tests.support.paths import ROOT
from tests.support.processes import family, wait_until
from tests.support.servers.local_cluster import RAY
from tests.support.servers.ray_head import RAY_START, TOKEN, ray_head

VARIABLES = {
    "GLOO_SOCKET_IFNAME": "lo",
    "RAY_enable_worker_prestart": "0",
    "RAY_prestart_worker_first_driver": "0",
    "RAY_health_check_period_ms": "1000",
    "PYTHONPATH": str(Path(__file__).with_name("site")),
}


class Job:
    """A running `ray job submit`, which follows the job's log."""

    def __init__(self, process, log):
        self._process, self._log = process, log

    @property
    def log(self):
        return self._log.read_text()

    def wait_for(self, condition):
        """Returns once `condition` holds, which must be before the job ends."""
        wait_until(lambda: condition() or self._process.poll() is not None, 3600, every=0.1)
        assert condition(), self.log

    def finish(self):
        """The log of the job, which must succeed."""
        assert self._process.wait() == 0 and "succeeded" in self.log, self.log
        return self.log


class GpuCluster:
    """`nodes` has the first process of each GPU node, by its name."""

    def __init__(self, head, folder):
        self.head, self.folder, self.nodes, self._sizes = head, folder, {}, {}
        self._driver, self._added, self._jobs = make_nvml(folder, gpus=8), 0, []

    def resize(self, *gpus):
        """Leaves a node for each number of `gpus`, and returns their names. Nodes of the right size
        stay, since a start takes seconds."""
        spare, names = dict(self._sizes), []
        for count in gpus:
            names.append(next((name for name in spare if spare[name] == count), None))
            spare.pop(names[-1], None)
        for name in spare:
            self.kill_node(name)
        names = [name or self._add_node(count) for name, count in zip(names, gpus, strict=True)]
        assert wait_until(lambda: self._alive() == {"head", *names}, 120, every=1)
        return names

    def _add_node(self, gpus):
        """Starts a node with this many GPUs of 80 GB, and returns its name."""
        self._added += 1
        name = f"gpu{self._added}"
        words = [sys.executable, RAY_START, "start", "--block", f"--address={self.head.address}"]
        words += [f"--node-name={name}", f"--temp-dir={self.folder / name}", f"--num-gpus={gpus}"]
        words += ["--num-cpus=2", f"--memory={2**40}", f"--object-store-memory={2**27}"]
        words += ["--min-worker-port=0", "--max-worker-port=0", "--dashboard-agent-listen-port=0"]
        own = {"PRETEND_NODE": name, "HALOFORGE_CACHE": str(self.folder / f"{name}-cache")}
        log, environment = self.folder / f"{name}.log", self.head.client | self._driver | own
        with log.open("w") as file:
            self.nodes[name] = subprocess.Popen(words, env=environment, stdout=file, stderr=file)
        self._sizes[name] = gpus
        assert wait_until(lambda: name in self._alive(), 120, every=1), log.read_text()
        return name

    def kill_node(self, name):
        """Ends a node as a power failure would."""
        node = self.nodes.pop(name)
        for process in family(node.pid):
            with suppress(psutil.NoSuchProcess):
                process.kill()
        node.wait()
        del self._sizes[name]

    def _alive(self):
        """The names of the nodes that Ray has."""
        token = {"Authorization": f"Bearer {TOKEN}"}
        with urlopen(Request(f"{self.head.job_server}/api/v0/nodes", headers=token)) as reply:
            nodes = json.load(reply)["data"]["result"]["result"]
        return {node["node_name"] for node in nodes if node["state"] == "ALIVE"}

    def submit(self, script, *words, settings=()):
        """Submits a script of `jobs/` as the manual says, and forgets earlier events."""
        (self.folder / "events.jsonl").write_text("")
        (self.folder / "large-steps").unlink(missing_ok=True)
        words = [*map(str, words), *(word for each in settings for word in ("--set", each))]
        command = [RAY, "job", "submit", "--address", self.head.job_server, "--working-dir", "."]
        command += ["--submission-id", name := uuid4().hex]
        command += ["--", "python", f"jobs/{script}.py", *words]
        print(shlex.join(command))
        log = self.folder / f"job-{name}.log"
        environment = self.head.client | {"PYTHONUNBUFFERED": "1"}
        with log.open("w") as file:
            process = subprocess.Popen(command, cwd=ROOT, env=environment, stdout=file, stderr=file)
        self._jobs.append((name, process, log))
        return Job(process, log)

    def events(self, *kinds):
        """The events of these kinds that `pretend_cuda` has recorded for the last job."""
        lines = (self.folder / "events.jsonl").read_text().split("\n")[:-1]
        return [event for event in map(json.loads, lines) if event["event"] in kinds]

    def end_jobs(self):
        """Stops the jobs that a failed test has left, and prints all logs for pytest to show."""
        while self._jobs:
            name, process, log = self._jobs.pop(0)
            if process.poll() is None:
                stop = [RAY, "job", "stop", "--address", self.head.job_server, name]
                subprocess.run(stop, env=self.head.client, check=True)
                process.wait()
            print(log.read_text())


@contextmanager
def gpu_cluster(**variables):
    """A head without CPUs, whose nodes get these environment variables. Ray's
    sockets need a short path."""
    with TemporaryDirectory(prefix="hf", dir="/tmp", ignore_cleanup_errors=True) as made:
        variables |= {"PRETEND_CLUSTER": made, "PRETEND_NODE": "head", "VLLM_RPC_BASE_PATH": made}
        variables["HALOFORGE_CACHE"] = f"{made}/head-cache"
        with ray_head("--num-cpus=0", "--node-name=head", **VARIABLES, **variables) as head:
            cluster = GpuCluster(head, Path(made))
            try:
                yield cluster
            finally:
                for name in [*cluster.nodes]:
                    cluster.kill_node(name)
