"""`jobs/benchmark.py` through `ray job submit` on a cluster of two nodes, into object storage:
killed at work it goes on, where there is no copy of the run."""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.request import urlopen

import psutil
import pyarrow.fs as pafs
import pytest
from ray.cluster_utils import Cluster
from ray.util.state import list_actors

from haloforge.store.remote import fetch
from tests.support.paths import ROOT
from tests.support.processes import free_port, wait_until
from tests.support.runs import printing_problems, sample_ids
from tests.support.servers.object_storage import BUCKET
from tests.support.stored_run import RUN, stored

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
# The job must outlast its first commit by far, even on a machine that makes 70 samples a second.
PROBLEMS, SAMPLES, ENGINES = 24, 80, 2


@pytest.fixture
def cluster(store):
    """A head with a dashboard, and a node whose resource `boxes` draws the verifiers. Both find the
    object storage."""
    ports = {name: free_port() for name in ("dashboard_port", "dashboard_agent_listen_port")}
    head = {"num_cpus": 2, "include_dashboard": True, **ports}
    made = Cluster(initialize_head=True, head_node_args=head)
    # A folder of its own: the nodes of one machine would delete each other's copies of the job.
    with tempfile.TemporaryDirectory() as folder:
        try:
            made.add_node(num_cpus=2, resources={"boxes": 1}, temp_dir=folder)
            # Ray gives a submission ten seconds to find the head's agent, which starts last.
            agent = f"http://127.0.0.1:{ports['dashboard_agent_listen_port']}"
            assert wait_until(lambda: healthy(agent), 120), "the head's agent did not start"
            yield made
        finally:
            made.shutdown()


def healthy(agent):
    """Whether the agent of a node, by which Ray starts jobs, answers."""
    try:
        with urlopen(f"{agent}/api/local_raylet_healthz", timeout=10) as response:
            return bool(response.status == 200)
    except OSError:
        return False


def submit(cluster, *arguments):
    """`ray job submit`, which follows the job and ends with its exit code."""
    client = Path(sys.executable).with_name("ray")
    address = f"http://{cluster.webui_url}"
    command = [client, "job", "submit", "--address", address, "--working-dir", ".", "--"]
    job = [sys.executable, "jobs/benchmark.py", *arguments]
    return subprocess.Popen(
        [*map(str, command), *map(str, job)],
        cwd=ROOT,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def drivers():
    """Processes that run the job's script, but for the client and the shell that mention it."""
    return [
        process
        for process in psutil.process_iter(["cmdline"])
        if (process.info["cmdline"] or ["", ""])[1:2] == ["jobs/benchmark.py"]
    ]


def nodes_of(cluster, actor):
    """The node of each living actor whose class name has `actor` in it."""
    return [
        str(found.node_id)
        for found in list_actors(address=cluster.address, filters=[("state", "=", "ALIVE")])
        if actor in found.class_name
    ]


def shards(store):
    return {name: data for name, data in stored(store).items() if name.endswith(".parquet")}


def test_killed_at_work_and_submitted_again(tiny_model, tmp_path, store, cluster):
    problems = printing_problems(tmp_path / "problems.jsonl", PROBLEMS)
    asked = ["run", "--model", tiny_model, "--prompts", problems, "--output", RUN]
    asked += ["--samples", SAMPLES, "--max-tokens", 64, "--k", "1,2"]
    for setting in (
        "rollout.engine=transformers",
        f"rollout.engines={ENGINES}",
        "verify.resource=boxes",
        "verify.actors=2",
        "benchmark.resamples=100",
    ):
        asked += ["--set", setting]

    first = submit(cluster, *asked)
    commits = pafs.FileSelector(f"{BUCKET}/run/commits", allow_not_found=True)
    assert wait_until(lambda: store.get_file_info(commits) or first.poll() is not None, 300)
    assert first.poll() is None, first.communicate()[0]
    assert len(nodes_of(cluster, "EngineActor")) == ENGINES
    boxes = cluster.worker_nodes.copy().pop().node_id
    # The first verdicts may come before the second verifier is up.
    both = wait_until(lambda: len(nodes_of(cluster, "VerifierActor")) == 2, 60)
    assert both and nodes_of(cluster, "VerifierActor") == [boxes] * 2
    (driver,) = drivers()
    driver.kill()
    assert first.wait(120) != 0
    assert "results.json" not in stored(store), "it was not at work any more"
    shutil.rmtree(tmp_path / "cache" / "runs")  # as on another machine
    committed = shards(store)

    told, _ = (again := submit(cluster, *asked)).communicate(timeout=500)
    assert again.returncode == 0, told
    after = shards(store)
    assert committed and {name: after.get(name) for name in committed} == committed
    ids = sample_ids(out := fetch(RUN, tmp_path / "got"))
    assert len(ids) == PROBLEMS * SAMPLES
    assert set(ids.values()) == {1}
    result = json.loads((out / "results.json").read_text())
    assert result["complete"]
    assert result["environment"]["hardware"]["ray_nodes"] == 2
    assert wait_until(lambda: not nodes_of(cluster, "EngineActor"), 60), "engines were left"

    assert f"results.json: {RUN}\n" in told
    words = [sys.executable, "-m", "haloforge", "benchmark", *map(str, asked), "--json"]
    once = subprocess.run(words, capture_output=True, text=True, timeout=300)
    assert "engines: starting" not in once.stderr
    [model] = json.loads(once.stdout)["models"].values()
    assert model["measures"] == result["measures"] and "per_problem" not in model
    assert model["samples_digest"] == result["samples_digest"]
