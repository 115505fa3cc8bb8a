"""Three nodes of `cluster/local.sh`, with secrets in their environment: jobs that are submitted,
followed, killed and refused, a pipeline that loses its submitter and both workers, and the end."""

import json
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pyarrow.parquet as pq
import pytest

from haloforge.store.layout import STATISTICS
from tests.support.builders.tiny import make_scripted_model
from tests.support.builders.toy import check_finished, digests, toy
from tests.support.mining import mined_from
from tests.support.processes import closed_port, names, wait_until
from tests.support.runs import jsonl, one_by_one
from tests.support.servers.local_cluster import RAY, SECRET
from tests.support.shop import write_project
from tests.support.small_projects import NEEDING
from tests.support.wheels import write_wheel

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
SLEEPS = "import time\ntime.sleep(2)\nprint(sum(map(int, input().split())))"
TESTS = [{"stdin": "1 2\n", "stdout": "3\n"}]
ROWS = 12
# What a job sees: its own node, on which nothing is scheduled, and where a verifier would go.
JOB = """
import ray

@ray.remote(num_cpus=1, resources={"verifier": 0.001})
def where():
    return ray.get_runtime_context().get_node_id()

ray.init()
nodes = {node["NodeID"]: node for node in ray.nodes() if node["Alive"]}
own = nodes[ray.get_runtime_context().get_node_id()]
print("driver on", own["NodeName"], own["Resources"].get("CPU", 0))
print("task on", nodes[ray.get(where.remote(), timeout=60)]["NodeName"])
"""
# Looks in its own environment, in that of every process that it sees, and for the cluster's token.
# The word stands in it in two parts: where it is found whole it came from elsewhere.
LOOKS = """
import glob, os
secret = "{}" "{}"
found = [name for name, value in os.environ.items() if secret in value]
for path in [*glob.glob("/proc/[0-9]*/environ"), "{}"]:
    try:
        held = open(path, "rb").read()
    except OSError:
        continue
    if secret.encode() in held or path == "{}":
        found.append(path)
print("leaked" if found else "nothing")
"""


def options(cluster, folder, **variables):
    return {"cwd": folder, "env": {**cluster.client, **variables}, "text": True}


def submit_words(*arguments):
    return [sys.executable, "-m", "haloforge", "submit", *arguments]


def submit(cluster, folder, *arguments, **variables):
    """`halo-forge submit` from `folder`, followed to its end."""
    done = subprocess.run(
        submit_words(*arguments),
        capture_output=True,
        timeout=900,
        **options(cluster, folder, **variables),
    )
    told = done.stdout + done.stderr
    assert "Traceback" not in told, told
    # Ray's own loggers are quiet.
    assert " INFO " not in done.stderr and ".py:" not in done.stderr, done.stderr
    return done


def test_the_dashboard_is_started_without_its_requests_to_cloud_metadata(cluster, tmp_path):
    lines = (process.cmdline() for process in cluster.processes())
    [dashboard] = [words for words in lines if any(w.endswith("/dashboard.py") for w in words)]
    (program := tmp_path / "program.py").write_text(
        "from ray._common.usage import usage_lib\n"
        "print(usage_lib.get_cloud_from_metadata_requests.__code__.co_filename)\n"
    )
    printed = subprocess.check_output([*dashboard[:2], program], text=True)
    assert printed.strip().endswith("cluster/ray_start.py")


def test_a_job_s_driver_and_its_tasks_have_their_nodes(cluster, tmp_path):
    (tmp_path / "job.py").write_text(JOB)
    words = [RAY, "job", "submit", "--", "python", str(tmp_path / "job.py")]
    done = subprocess.run(words, capture_output=True, timeout=300, **options(cluster, tmp_path))
    assert done.returncode == 0, done.stdout + done.stderr
    assert "driver on head 0" in done.stdout
    assert "task on verifier" in done.stdout


def test_a_stage_that_fails_ends_its_job_as_its_command(cluster, tmp_path):
    failed = submit(
        cluster, tmp_path, "verify", "--input", "none.jsonl", "--output", f"{tmp_path}/v.parquet"
    )
    assert failed.returncode == 2, failed.stdout + failed.stderr
    lines = [line for line in failed.stdout.splitlines() if "error:" in line]
    assert len(lines) == 1 and "none.jsonl" in lines[0], failed.stdout


def test_a_detached_job_is_told_by_its_id_alone(cluster, tmp_path):
    output = tmp_path / "out" / "b.jsonl"
    asked = ("prepare", "--dataset", "starter", "--output", str(output))
    detached = submit(cluster, tmp_path, "--detach", *asked)
    assert detached.returncode == 0, detached.stderr
    name = detached.stdout.strip()
    assert detached.stdout == f"{name}\n" and name.startswith("prepare-")
    logs = [RAY, "job", "logs", "-f", name]
    told = subprocess.run(logs, capture_output=True, timeout=100, **options(cluster, tmp_path))
    assert str(output) in told.stdout
    assert output.read_text().count("\n") > 10


def test_raft_trains_on_a_mined_project_with_an_environment(cluster, here, tmp_path):
    name, wheel = "haloforge-tests-cluster", write_wheel(tmp_path, "ruler", 1, {"ruler.py": ""})
    files = NEEDING["loopback"] | {"conftest.py": "import ruler", "requirements.txt": str(wheel)}
    project = write_project(tmp_path / "work/shapes", files)
    assert here("env", "prepare", name, project).returncode == 0
    mined_from(project, name)
    bodies = [f"```python\nreturn side{end}\n```" for end in ("**2", " * 3")]
    done = submit(
        cluster,
        project.parent,
        *("raft", "--prompts", "shapes.jsonl", "--output", str(tmp_path / "run"), "--cycles", "1"),
        *("--model", str(make_scripted_model(tmp_path / "model", bodies))),
        *("--samples-per-prompt", "24", "--set", "rollout.engine=transformers"),
        *("--set", "rollout.max_tokens=8", "--set", "train.workers=1"),
    )
    assert done.returncode == 0, done.stdout + done.stderr
    [record] = json.loads((tmp_path / "run" / STATISTICS).read_text())
    assert record["selection"]["outcomes"].keys() == {"passed", "wrong_answer"}
    assert record["training"]["steps"] > 0


def test_a_job_outlives_who_follows_it(cluster, tmp_path):
    samples = [
        {"sample_id": f"s{n}", "language": "python", "tests": TESTS, "code": f"{SLEEPS} # {n}"}
        for n in range(ROWS)
    ]
    jsonl(tmp_path / "samples.jsonl", samples)
    output, told = tmp_path / "out" / "v.parquet", tmp_path / "told"
    asked = ("verify", "--input", "samples.jsonl", "--output", str(output))
    with told.open("w") as stream:
        first = subprocess.Popen(
            submit_words(*asked),
            stdout=stream,
            stderr=subprocess.STDOUT,
            **options(cluster, tmp_path),
        )
    assert wait_until(lambda: "Ray dashboard" in told.read_text(), 120), told.read_text()
    first.kill()
    first.wait()
    again = submit(cluster, tmp_path, *asked)
    assert again.returncode == 0, again.stdout + again.stderr
    assert "is already running with the same" in again.stderr and "uploading" not in again.stderr
    assert f"Verdicts: {output}" in again.stdout
    verdicts = pq.read_table(output).to_pylist()
    assert [verdict["outcome"] for verdict in verdicts] == ["passed"] * ROWS
    name = again.stderr.split("job ")[1].split()[0]
    third = submit(cluster, tmp_path, *asked)
    assert third.returncode == 0, third.stdout + third.stderr
    assert f"job {name.removesuffix('1')}2: uploading" in third.stderr
    assert f"all {ROWS} verdicts exist already" in third.stdout


@contextmanager
def silent_port():
    """A port of this machine at which nobody answers: its queue of connections is full."""
    with ExitStack() as stack:
        held = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0))
        for _ in range(4):
            waits = stack.enter_context(socket.socket())
            waits.setblocking(False)
            waits.connect_ex(held.getsockname())
        yield int(held.getsockname()[1])


def test_what_cannot_be_submitted_is_a_line(cluster, tmp_path):
    asked = ("prepare", "--dataset", "starter", "--output", "/shared/x.jsonl")
    wrong = submit(cluster, tmp_path, *asked, RAY_AUTH_TOKEN="another")
    assert wrong.returncode == 3, wrong.stderr
    assert len(wrong.stderr.splitlines()) == 1 and "requires the cluster's token" in wrong.stderr
    began = time.monotonic()
    with silent_port() as port:
        nowhere = submit(cluster, tmp_path, "--address", f"http://127.0.0.1:{port}", *asked)
    assert nowhere.returncode == 3 and "no answer in 10 s" in nowhere.stderr, nowhere.stderr
    assert time.monotonic() - began < 30, "Ray itself would wait for minutes"
    with (tmp_path / "big.jsonl").open("wb") as big:
        big.truncate(150 * 2**20)
    large = submit(
        cluster, tmp_path, "verify", "--input", "big.jsonl", "--output", "/shared/v.parquet"
    )
    assert large.returncode == 2
    assert "the limit is 100 MB (largest files: big.jsonl (150 MB)" in large.stderr


WRONG = [
    (
        "rollout.engines=99",
        "99 CPU engines need one CPU each, but Ray has 1; lower rollout.engines",
    ),
    ("rollout.tensor_parallel=2", "rollout.tensor_parallel needs GPUs; on CPUs leave it at 1"),
    ("verify.resource=judge", "no node with a CPU has the Ray resource 'judge' that verify"),
    ("ray.compute_resource=a100", "no node has a CPU and the Ray resource 'a100'"),
    (
        "ray.scales_to=[{count: 2, resources: {CPU: 4, gpu: 1}}]; rollout.engines=64",
        "64 CPU engines need one CPU each, but Ray has 8; lower rollout.engines; the run does not "
        "fit even if the autoscaler grows the cluster to its maximum of 2 nodes",
    ),
    ("train.workers=500", "1 engines and 500 trainers takes"),
    ("rollout.kv_cache_gb=900", "GB of memory to swap the policy (KV cache 900.0"),
    ("rollout.max_model_len=100000", "is more than the 8192 tokens that smollm2-135m supports"),
    ("verify.max_actors=0", "setting verify.max_actors: Input should be greater than 0"),
    ("rollout.dtype=int8", "rollout.dtype"),
    ("ray.address=127.0.0.1:{closed}", "no Ray at 127.0.0.1:"),
    ("output=s3://nowhere/run", "s3://nowhere/run"),
]
STEERED = ("verify.resource=verifier", "ray.compute_resource=gpu")


WAITED = 900  # seconds: `ray.wait_s`, what a command that waited for nodes would take


def test_what_cannot_be_run_is_a_line_with_the_numbers(cluster, tmp_path):
    """Before any work, and nothing waits for what may come."""
    command, failures = toy(tmp_path, "smollm2-135m"), []
    with closed_port() as closed:
        storage = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{closed}", "AWS_ACCESS_KEY_ID": "nobody"}
        client = {**cluster.client, **storage, "AWS_DEFAULT_REGION": "us-east-1"}
        asked = []
        for assignments, _ in WRONG:
            given = [*STEERED, *assignments.replace("{closed}", str(closed)).split("; ")]
            asked.append([*command[3:], *(w for g in given for w in ("--set", g))])
        ended = one_by_one(asked, env=client)
    for (assignments, told), (code, said, seconds) in zip(WRONG, ended, strict=True):
        # After it come only the places of the logs.
        errors = [line for line in said.splitlines() if line.startswith("halo-forge: error: ")]
        right = code in (2, 3, 4) and len(errors) == 1 and told in errors[0]
        if not right or "Traceback" in said or seconds > WAITED / 3:
            failures.append(f"{assignments}: exit code {code} after {seconds:.0f} s: {said}")
    assert not failures, "\n".join(failures)
    assert not list(tmp_path.glob("run/**/commits/*")), "no work was begun"


def test_submitter_and_nodes_are_lost_and_no_sample_is(cluster, right_model, tmp_path):
    command, run = toy(tmp_path, right_model), tmp_path / "run"
    settings = [word for each in STEERED for word in ("--set", each)]
    stage = (*command[3:], *settings, "--set", "rollout.engine=transformers")
    terminal = subprocess.Popen(
        submit_words(*stage), stderr=subprocess.DEVNULL, **options(cluster, tmp_path)
    )
    assert wait_until((run / "benchmark" / "base" / "run.json").exists, 300)
    terminal.kill()
    assert terminal.wait() == -9

    assert wait_until((run / "benchmark" / "sft" / "run.json").exists, 400)
    assert cluster.run("kill-node", "verifier").returncode == 0
    assert wait_until(lambda: ("verifier", "DEAD") in cluster.states(), 60)
    assert {("head", "ALIVE"), ("gpu", "ALIVE")} <= cluster.states()
    cluster.start()
    assert ("verifier", "ALIVE") in cluster.states()

    assert wait_until((run / "raft" / "run.json").exists, 400)
    assert cluster.run("kill-node", "gpu").returncode == 0  # the engine, or the trainer, with it
    cluster.start()

    for _ in range(3):  # a job that lost its last engine ends, and goes on by the same command
        done = submit(cluster, tmp_path, *stage)
        if done.returncode == 0:
            break
    assert done.returncode == 0, done.stderr + done.stdout
    check_finished(run)

    before = digests(run)
    alone = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert alone.returncode == 0 and "engines: starting" not in alone.stderr, alone.stderr
    assert alone.stdout and alone.stdout in done.stdout
    assert digests(run) == before, "its samples are those of a run on this machine alone"


def test_secrets_stay_with_the_nodes(cluster, tmp_path):
    """They reach no program in the sandbox, no job that Ray keeps, and no log of all the above."""
    token = cluster.client["RAY_AUTH_TOKEN_PATH"]
    program = LOOKS.format(SECRET[:6], SECRET[6:], token, token)
    looked = [sys.executable, "-c", program]
    outside = subprocess.run(looked, capture_output=True, **options(cluster, tmp_path))
    assert outside.stdout == "leaked\n", "or the program could find nothing anywhere"

    tests = [{"stdin": "", "stdout": "nothing\n"}]
    row = {"problem_id": "look", "prompt": "Look.", "language": "python", "tests": tests}
    jsonl(tmp_path / "rows.jsonl", [{**row, "code": program}])
    verdicts = tmp_path / "verdicts.parquet"
    asked = ("verify", "--input", "rows.jsonl", "--output", str(verdicts))
    done = submit(cluster, tmp_path, *asked, "--set", "verify.resource=verifier")
    assert done.returncode == 0, done.stdout + done.stderr
    [outcome] = pq.read_table(verdicts)["outcome"].to_pylist()
    assert outcome == "passed", done.stdout

    lists = (
        "from ray.job_submission import JobSubmissionClient as Client\n"
        "print([job.model_dump_json() for job in Client().list_jobs()])"
    )
    words = [sys.executable, "-c", lists]
    kept = subprocess.run(words, capture_output=True, timeout=100, **options(cluster, tmp_path))
    assert "-m haloforge verify" in kept.stdout, kept.stderr
    logs = [path for path in cluster.folder.rglob("*") if path.is_file() and str(path) != token]
    assert any("verif" in path.name or "worker" in path.name for path in logs)
    told = {str(path): path.read_bytes().decode(errors="replace") for path in logs}
    told |= {"the submitter": done.stdout + done.stderr, "the jobs": kept.stdout}
    for secret in (SECRET, Path(token).read_text()):
        assert not [name for name, text in told.items() if secret in text]


def test_its_end_leaves_nothing(cluster):
    assert cluster.run("stop").returncode == 0
    assert not names(cluster.processes())
    assert not cluster.folder.exists()
