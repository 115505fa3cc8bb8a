"""The main job with a real model on vLLM: on real problems with a shared folder, and the demo with
object storage alone."""

import json
import re
import shutil

import pytest

from tests.hosts.cluster import ADDRESS, PLACEMENT, ray_cluster
from tests.hosts.network import HOME, SHARED
from tests.support.paths import DATA
from tests.support.processes import wait_until
from tests.support.servers.object_storage import environment

pytestmark = pytest.mark.timeout(2400)
CODEFORCES = DATA / "codeforces_cpp.jsonl"
CONFIG = f"""
model: smollm2-135m
language: cpp
rollout: {{max_tokens: 256, seeded: true}}
train: {{batch_size: 2, lora: {{dropout: 0}}}}
sft: {{data: {SHARED}/data/train.jsonl, limit: 2, epochs: 1}}
raft: {{prompts: {SHARED}/data/train.jsonl, limit: 8, cycles: 1, samples_per_prompt: 4, epochs: 1}}
benchmark: {{prompts: {SHARED}/data/test.jsonl, limit: 2, samples: 2, k: [1]}}
"""
S3 = "http://user:5000"


def check_workers(cluster, job):
    """Engines and trainers used both compute hosts, and all workers have a name and a `repr`."""
    actors = cluster.actors_of(job)
    for role, hosts, work in (
        ("engine", {"gpu1", "gpu2"}, r"Engine\(sampling from "),
        ("trainer", {"gpu1", "gpu2"}, r"Trainer\(train (sft|raft cycle 1)\)"),
        ("verifier", {"verifier"}, r"Verifier\(judging samples and episodes\)"),
    ):
        workers = [actor for actor in actors if re.fullmatch(rf"{role}-\d", actor["name"])]
        assert {actor["host"] for actor in workers} == hosts
        assert all(re.match(work, actor["repr_name"]) for actor in workers), workers


def check_log(cluster, job):
    log = cluster.get(f"/api/jobs/{job.id}/logs")["logs"]
    _, *lines = log.split("\n")  # the first line is Ray's, and has a tab
    assert all(line.isprintable() for line in lines)
    assert re.search(r"(?m)^raft cycle 1: \d+/\d+ samples .* left", log)
    assert re.search(r"(?m)^raft cycle 1/1: reward \d", log)
    assert "cluster: " not in log, "nothing was lost"


def check_refusal_without_storage(cluster, run):
    """A job ends before any work if one compute host cannot reach the object storage."""
    host = cluster.network["gpu2"]
    chain = "chain output { type filter hook output priority 0; tcp dport 5000 reject; }"
    host.run("nft", f"table ip storage {{ {chain}; }}")
    job = cluster.submit("jobs/pipeline.py", *run, *PLACEMENT)
    assert job.exit_code() != 0
    assert job.matches(r"error: s3://runs/demo cannot be read on gpu2 \(")
    assert not job.matches("engines: starting|Traceback")
    host.run("nft", "delete table ip storage")


@pytest.mark.skipif(not CODEFORCES.exists(), reason=f"{CODEFORCES} is not on this machine")
def test_codeforces_with_a_shared_folder(tmp_path, base_model):
    with ray_cluster(tmp_path, variables={"HF_HOME": f"{SHARED}/huggingface"}) as cluster:
        shared = cluster.network.shared
        cached = base_model.parents[1]
        shutil.copytree(cached, shared / "huggingface" / "hub" / cached.name, symlinks=True)
        shutil.copy(CODEFORCES, shared)
        (shared / "config.yaml").write_text(CONFIG)
        data = "--dataset", f"{SHARED}/{CODEFORCES.name}", "--output", f"{SHARED}/data/train.jsonl"
        assert cluster.submit("jobs/prepare.py", *data).exit_code() == 0
        run = "--config", f"{SHARED}/config.yaml", "--output", f"{SHARED}/run"
        job = cluster.submit("jobs/pipeline.py", *run, *PLACEMENT)

        job.line(r"^raft cycle 1: \d+/", seconds=1800)
        user = cluster.network["user"]
        user.run("python", "-m", "tests.hosts.dashboard", ADDRESS, job.id, HOME)
        pages = {path.stem: path.read_text() for path in (user.folder / "home").glob("*.txt")}
        assert "raft cycle 1_" in pages["job"] and "MapBatches(sample_and_verify)" in pages["job"]
        assert "sampling from smollm2-135m" in pages["actors"]
        # Now, since Ray marks its own last calls as failed when a job ends.
        assert cluster.failed_tasks_of(job) == []

        assert job.exit_code() == 0
        summary = json.loads((shared / "run" / "summary.json").read_text())
        assert all("compile_rate" in summary[stage] for stage in ("base", "sft", "raft"))
        check_workers(cluster, job)
        check_log(cluster, job)


def test_the_demo_learns_with_object_storage_alone(tmp_path, base_model):
    with ray_cluster(tmp_path, shared=False, variables=environment(S3)) as cluster:
        user = cluster.network["user"]
        user.start("s3.log", "moto_server", "--host", "user", "--port", 5000)
        bucket = "curl", "--fail", "--request", "PUT", f"{S3}/runs"
        assert wait_until(lambda: not user.run(*bucket, check=False).returncode, 60)
        shutil.copytree(base_model, user.folder / "home" / "model")
        copy = "import sys, pyarrow.fs as fs; fs.copy_files(*sys.argv[1:])"
        user.run("python", "-c", copy, f"{HOME}/model", "s3://runs/model")

        run = "--config", "recipe/demo", "--model", "s3://runs/model", "--output", "s3://runs/demo"
        check_refusal_without_storage(cluster, run)
        job = cluster.submit("jobs/pipeline.py", *run, *PLACEMENT)
        assert job.exit_code() == 0
        user.run("python", "-c", copy, "s3://runs/demo/summary.json", f"{HOME}/summary.json")
        summary = json.loads((user.folder / "home" / "summary.json").read_text())
        assert summary["raft"]["pass@1"]["mean"] - summary["base"]["pass@1"]["mean"] >= 0.2
        check_workers(cluster, job)
        check_log(cluster, job)
