"""A RAFT job loses a link, a node, memory or its head. Its log says why, and the run finishes."""

import json
import signal
import time

import pytest

from haloforge.store.layout import STATISTICS
from haloforge.store.shards import read_judged
from tests.hosts.cluster import PLACEMENT
from tests.hosts.models import SETTINGS, assignments, make_rambling_model, write_problems
from tests.hosts.network import SHARED
from tests.support.processes import living, wait_until
from tests.support.runs import sample_ids

PROBLEMS = 30
SAMPLES = 8
NOTICE_S = 30
"""The log must explain a loss within this many seconds of Ray's own notice."""
LOST = r"^cluster: warning: lost "
GOES_ON = r"^cluster: the run continues after a pause of "


@pytest.fixture(scope="module", autouse=True)
def inputs(cluster):
    make_rambling_model(cluster.network.shared / "model")
    write_problems(cluster.network.shared / "problems.jsonl", PROBLEMS)


class Run:
    """One cycle of RAFT as a job, with the samples that it has been seen to commit."""

    def __init__(self, cluster, name):
        cluster.restore()
        self.folder = cluster.network.shared / name
        self._cluster = cluster
        self._committed = {}
        self.submit()

    def submit(self):
        self.job = self._cluster.submit(
            *(
                "jobs/raft.py",
                "--model",
                f"{SHARED}/model",
                "--prompts",
                f"{SHARED}/problems.jsonl",
            ),
            *("--output", f"{SHARED}/{self.folder.name}", "--cycles", 1, "--epochs", 4),
            *("--samples-per-prompt", SAMPLES, "--keep-top-percent", "100%", *PLACEMENT),
            *assignments(*SETTINGS, "rollout.max_num_seqs=1", "train.batch_size=2"),
            *assignments("train.save_steps=20"),
        )

    def wait_for_samples(self):
        self._wait_for("cycle_1/commits/*.json")
        assert len(self._committed) < PROBLEMS * SAMPLES / 2

    def wait_for_checkpoint(self):
        self._wait_for("**/checkpoints/*/step_*/manifest.json")

    def _wait_for(self, pattern):
        def has_come():
            assert self.job.is_running
            return any(self.folder.glob(pattern))

        assert wait_until(has_come, 600, every=0.05)
        self._committed = self._samples() | self._committed

    def _samples(self):
        return {row.sample["sample_id"]: row for row in read_judged(self.folder / "cycle_1")}

    def check_finished(self):
        assert self.job.exit_code() == 0
        assert self._committed and self._committed.items() <= self._samples().items()
        assert [*sample_ids(self.folder).values()] == [1] * PROBLEMS * SAMPLES
        [record] = json.loads((self.folder / STATISTICS).read_text())
        assert record["selection"]["outcomes"].keys() == {"passed", "wrong_answer"}
        assert not self.job.matches("is stuck|Traceback")


class CutLink:
    cause = "the node is unreachable"

    def begin(self, host, title):
        host.cut_link()


class KilledNode:
    cause = "Ray crashed on the node, or was killed there"

    def begin(self, host, title):
        host.kill_processes()


class PreemptedNode:
    cause = "the node was preempted or shut down"

    def begin(self, host, title):
        [raylet] = host.processes("raylet/raylet ")
        raylet.send_signal(signal.SIGTERM)


class ExhaustedMemory:
    cause = "the node ran out of memory"

    def begin(self, host, title):
        """The memory stays full until Ray has killed the worker with this title."""
        workers = host.processes(title)
        assert workers
        host.use_memory(0.96)
        is_killed = wait_until(lambda: not living(workers), 60, every=0.02)
        host.use_memory(0.1)
        assert is_killed


def lose(cluster, run, fault, host, role):
    """Applies `fault` to the host of a worker, and returns the line that explains the loss."""
    host = cluster.network[host]
    title = {
        "engine": "ray::EngineActor",
        "trainer": "ray::Trainer",
        "verifier": "ray::VerifierActor",
    }
    began = time.time()
    fault.begin(host, title[role])
    line = run.job.line(rf"{LOST}.*{role}-\d", since=began)
    assert f" on node {host.name} ({host.address}): {fault.cause}." in line.text
    ends = [node["end_time_ms"] for node in cluster.state("nodes") if node["state"] == "DEAD"]
    noticed = max([began, *(end / 1000 for end in ends)])
    print(f"explained {line.at - noticed:.1f} s after Ray's notice")
    assert line.at - noticed < NOTICE_S
    cluster.restore()
    run.job.line(GOES_ON, since=line.at)
    assert run.job.matches(rf"{LOST}.*{role}-\d", since=began) == [line]
    return line


@pytest.mark.parametrize("kind", [CutLink, KilledNode, ExhaustedMemory])
def test_a_fault_during_sampling_and_during_training(cluster, kind):
    run = Run(cluster, kind.__name__)
    run.wait_for_samples()
    sampling = lose(cluster, run, kind(), "gpu1", "engine")
    assert "Unfinished completions are sampled again." in sampling.text
    run.wait_for_checkpoint()
    assert not cluster.network["verifier"].processes("ray::VerifierActor"), "they hold CPUs"
    training = lose(cluster, run, kind(), "gpu2", "trainer")
    assert "repeats the steps since its last checkpoint" in training.text
    assert "The run waits until the nodes have room for all trainers" in training.text
    run.job.line(rf"{GOES_ON}.*; the trainers have restarted from the checkpoint of step \d+0$")
    if kind is ExhaustedMemory:
        assert "rollout.kv_cache_gb" in sampling.text
        assert "train.micro_batch_tokens" in training.text
    run.check_finished()


def test_a_preempted_verifier_and_then_a_lost_head(cluster):
    run = Run(cluster, "head")
    run.wait_for_samples()
    line = lose(cluster, run, PreemptedNode(), "verifier", "verifier")
    assert "The run waits until a verifier has started again." in line.text
    run.wait_for_checkpoint()
    cluster.network["head"].kill_processes()
    assert run.job.exit_code() != 0
    cluster.restore()
    run.submit()
    run.check_finished()
    assert run.job.matches(f"all {PROBLEMS * SAMPLES} samples already exist")
    assert run.job.matches("^lengths: the resumed run keeps rollout.max_tokens=1024")
