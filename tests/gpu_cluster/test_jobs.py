"""The shipped GPU files run as Ray jobs. Only models, data and amounts of work are replaced."""

import json
from collections import Counter

import pytest

from haloforge.benchmark.results import read_result
from haloforge.store.layout import STATISTICS
from haloforge.store.remote import run_folder
from haloforge.store.shards import read_judged
from tests.support.boxes import processes_with
from tests.support.episodes import is_fixed, sabotage
from tests.support.partial import checked_samples
from tests.support.patches import ROW
from tests.support.processes import family
from tests.support.runs import jsonl, sample_ids
from tests.support.servers.object_storage import BUCKET

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
NO_ROOM_FOR_BOTH = "rollout.kv_cache_gb=71"  # Even a tiny model must then take turns on 80 GB.


def problems(path, outputs, language="python"):
    """A file with a problem for each of `outputs`, which its program must print."""
    rows = [
        {"problem_id": f"{path.stem}{n}", "prompt": f"Print {output}, for {path.stem} {n}."}
        | {"language": language, "tests": [{"stdin": "", "stdout": output}]}
        for n, output in enumerate(outputs)
    ]
    return jsonl(path, rows)


def gpus_of(cluster, event):
    """How often the event happened on each GPU."""
    return Counter(gpu for each in cluster.events(event) for gpu in each["gpus"])


def checked_cycles(cluster, run):
    """The records of a run's cycles, each of which must have sampled from the one before it."""
    assert not cluster.events("engine is out of memory", "trainer is out of memory")
    assert {each["backend"] for each in cluster.events("trainer starts")} == {"nccl"}
    assert {each["dtype"] for each in cluster.events("trainer loads")} == {"bf16"}
    assert {*sample_ids(run).values()} == {1}
    records = json.loads((run / STATISTICS).read_text())
    assert all(record["training"]["grad_norm"] > 0 for record in records)
    policies = [record["policy"] for record in records]
    assert len({*policies}) == len(policies)
    assert {*policies[1:]} <= {each["policy"] for each in cluster.events("engine loads")}
    return records


@pytest.mark.timeout(1800)  # The first of its two jobs takes 14 minutes on two busy cores.
def test_grpo_in_object_storage_loses_a_node_and_is_benchmarked(
    cluster, drafting_model, tmp_path, store
):
    output = f"s3://{BUCKET}/grpo"
    words = "--config", "jobs/grpo.yaml", "--model", drafting_model, "--output", output
    words += "--prompts", problems(tmp_path / "train.jsonl", [*"1212121212", "1 " * 9000])
    nodes = cluster.resize(1, 1)
    job = cluster.submit(
        "raft", *words, "--cycles", 3, "--problems-per-cycle", 4, settings=[NO_ROOM_FOR_BOTH]
    )
    job.wait_for(lambda: len(cluster.events("trainer trains")) == 4)
    cluster.kill_node(nodes[0])
    assert gpus_of(cluster, "trainer starts") == {f"{node}:0": 1 for node in nodes}
    assert gpus_of(cluster, "engine sleeps") == {f"{node}:0": 2 for node in nodes}
    log = job.finish()
    assert "1 of 11 problems left out" in log
    assert "1 GPU node lost; the run continues with 1 engine and 1 trainer" in log
    run = run_folder(output)
    records = checked_cycles(cluster, run)
    assert [record["selection"]["samples"] for record in records] == [32] * 3
    assert records[0]["selection"]["outcomes"].keys() == {"passed", "wrong_answer"}
    assert json.loads((run / "cycle_3/optimizer/index.json").read_text())["steps"] == 3
    assert cluster.events("trainer loads")[0]["adam"] == [0.9, 0.95, 1e-15]
    assert cluster.events("trainer starts")[0]["timeout_s"] < 1800
    for load in cluster.events("engine loads"):  # each node has fetched its own copy
        assert f"/{load['gpus'][0].partition(':')[0]}-cache/" in load["path"]

    nodes = cluster.resize(1, 1)
    words = "--config", "jobs/grpo.yaml", "--model", f"{output}/cycle_3_final"
    words += "--prompts", problems(tmp_path / "test.jsonl", "1212"), "--samples", 10
    cluster.submit("benchmark", *words, "--output", tmp_path / "benchmark").finish()
    assert gpus_of(cluster, "engine loads") == {f"{node}:0": 1 for node in nodes}
    result = read_result(tmp_path / "benchmark")
    assert result.complete and 0 < result.measures["pass@1"].mean < 1


def test_partial_rollouts_wait_in_sleeping_engines_and_lose_a_node(
    cluster, drafting_model, tmp_path, store
):
    output = f"s3://{BUCKET}/partial"
    words = "--config", "jobs/grpo.yaml", "--model", drafting_model, "--output", output
    words += "--prompts", problems(tmp_path / "train.jsonl", "12" * 10)
    words += "--cycles", 5, "--problems-per-cycle", 4
    nodes = cluster.resize(1, 1)
    job = cluster.submit(
        "raft",
        *words,
        settings=["raft.max_staleness=2", "rollout.max_num_seqs=8", NO_ROOM_FOR_BOTH],
    )
    job.wait_for(lambda: len(cluster.events("trainer trains")) == 6)
    cluster.kill_node(nodes[0])
    assert gpus_of(cluster, "engine sleeps") == {f"{node}:0": 3 for node in nodes}
    assert "1 GPU node lost" in job.finish()
    run = run_folder(output)
    assert any(record["rollouts"]["max_age"] for record in checked_cycles(cluster, run))
    checked_samples(run, cycles=5, groups=4, group_size=8, max_staleness=2)


def test_partial_rollouts_go_on_in_turns_if_staying_runs_out_of_memory(
    cluster, drafting_model, tmp_path
):
    words = "--config", "jobs/grpo.yaml", "--model", drafting_model, "--output", tmp_path / "run"
    words += "--prompts", problems(tmp_path / "train.jsonl", "12" * 10)
    words += "--cycles", 5, "--problems-per-cycle", 4
    [node] = cluster.resize(1)
    job = cluster.submit(
        "raft", *words, settings=["raft.max_staleness=2", "rollout.max_num_seqs=8"]
    )
    job.wait_for(lambda: len(cluster.events("trainer trains")) == 2)
    (cluster.folder / "large-steps").touch()
    log = job.finish()
    assert "1 trainer stay together on 1 GPU" in log and log.count("take turns from now on") == 1
    kinds = "trainer trains", "trainer is out of memory", "engine sleeps", "trainer offloads"
    events = [each["event"] for each in cluster.events(*kinds)]
    in_turns = ["engine sleeps", "trainer trains", "trainer offloads"]
    assert events == ["trainer trains"] * 2 + ["trainer is out of memory"] + in_turns * 3
    assert gpus_of(cluster, "engine starts") == {f"{node}:0": 1}
    checked_samples(tmp_path / "run", cycles=5, groups=4, group_size=8, max_staleness=2)
    assert json.loads((tmp_path / "run/cycle_5/optimizer/index.json").read_text())["steps"] == 5


def test_the_cpp_recipe_keeps_its_colocated_trainers_through_long_cycles(
    cluster, cpp_model, tmp_path
):
    settings = [f"model={cpp_model}", "sft.data=starter", "sft.limit=4", "raft.cycles=2"]
    settings.append("rollout.engine_kwargs={gpu_memory_utilization: 0.89}")  # so they take turns
    for stage in ("raft", "benchmark"):
        settings.append(f"{stage}.prompts={problems(tmp_path / f'{stage}.jsonl', '1212', 'cpp')}")
    words = "--config", "recipe/cpp-qwen", "--output", tmp_path / "run"
    [node] = cluster.resize(2)
    cluster.submit("pipeline", *words, settings=settings).finish()
    assert len(checked_cycles(cluster, tmp_path / "run/raft")) == 2
    # Trainers start once for SFT, and once for both cycles.
    for event, times in {"engine starts": 1, "engine wakes": 3, "trainer starts": 2}.items():
        assert gpus_of(cluster, event) == {f"{node}:0": times, f"{node}:1": times}, event
    assert read_result(tmp_path / "run/benchmark/raft").complete


def test_the_mbpp_recipe_shares_one_gpu_with_its_teacher(
    cluster, python_model, teacher_model, tmp_path
):
    settings = [f"model={python_model}", f"raft.teacher={teacher_model}"]
    settings += ["raft.cycles=2", "raft.teacher_samples=1"]
    for stage in ("raft", "benchmark"):
        settings.append(f"{stage}.prompts={problems(tmp_path / f'{stage}.jsonl', '123')}")
    words = "--config", "recipe/mbpp-qwen", "--output", tmp_path / "run"
    cluster.resize(1)
    cluster.submit("pipeline", *words, settings=settings).finish()
    records = checked_cycles(cluster, tmp_path / "run/raft")
    assert [record["selection"]["taught"] for record in records] == [1, 1]
    assert read_result(tmp_path / "run/benchmark/raft").complete


def test_the_rust_recipe_stays_on_its_gpus_and_trains_on_the_compilers_fixes(
    cluster, rust_model, tmp_path
):
    settings = [f"model={rust_model}", "sft.data=starter", "sft.limit=4", "raft.cycles=2"]
    settings += ["raft.problems_per_cycle=4", "raft.eval_prompts=null", "raft.eval_every=1"]
    for stage in ("raft", "benchmark"):
        settings.append(f"{stage}.prompts={problems(tmp_path / f'{stage}.jsonl', '1212', 'rust')}")
    settings.append(f"benchmark.extra_prompts=[{problems(tmp_path / 'other.jsonl', '1', 'rust')}]")
    words = "--config", "recipe/rust-qwen", "--output", tmp_path / "run"
    cluster.resize(2)
    assert (
        "stay together on 2 GPUs" in cluster.submit("pipeline", *words, settings=settings).finish()
    )
    assert not cluster.events("engine sleeps", "trainer offloads")
    records = checked_cycles(cluster, tmp_path / "run/raft")
    assert [record["selection"]["taught"] for record in records] == [2, 2]
    assert read_result(tmp_path / "run/benchmark_other/raft").complete


def test_tensor_parallel_engines_and_zero_3_trainers_have_a_node_each(cluster, cpp_model, tmp_path):
    words = "--config", "jobs/configs/qwen-32b-8gpu.yaml", "--model", cpp_model, "--cycles", 2
    words += "--prompts", problems(tmp_path / "train.jsonl", "121", "cpp")
    words += "--eval-prompts", problems(tmp_path / "validation.jsonl", "12", "cpp")
    cluster.resize(4, 4)
    cluster.submit("raft", *words, "--output", tmp_path / "run").finish()
    assert len(checked_cycles(cluster, tmp_path / "run")) == 2
    assert [len(each["gpus"]) for each in cluster.events("engine starts")] == [2, 2]
    assert [each["zero"] for each in cluster.events("trainer loads")] == [3] * 4
    engines, trainers = (gpus_of(cluster, f"{part} starts") for part in ("engine", "trainer"))
    assert len(engines | trainers) == 8 and len({gpu[:-2] for gpu in trainers}) == 1
    assert not cluster.events("engine sleeps")


def test_episodes_lose_the_node_of_a_workspace(cluster, agent_model, tmp_path):
    words = "--config", "jobs/episodes.yaml", "--model", agent_model, "--output", tmp_path / "run"
    rows = [ROW | {"prompt": f"Fix bug {number}."} for number in range(4)]
    words += "--prompts", jsonl(tmp_path / "bugs.jsonl", rows), "--problems-per-cycle", 4
    settings = [sabotage(tmp_path, "996.25.hang"), "rollout.command_timeout_s=900"]
    nodes = cluster.resize(1, 1)
    job = cluster.submit("raft", *words, "--cycles", 2, settings=settings)
    job.wait_for(lambda: sample_ids(tmp_path / "run"))
    before, [sleeping] = [*read_judged(tmp_path / "run/cycle_1")], processes_with("996.25")
    [host] = [n for n in nodes if sleeping in [each.pid for each in family(cluster.nodes[n].pid)]]
    cluster.kill_node(host)
    job.finish()
    records = checked_cycles(cluster, tmp_path / "run")
    assert [record["selection"]["samples"] for record in records] == [32, 32]
    after = [*read_judged(tmp_path / "run/cycle_1")]
    assert after[: len(before)] == before
    assert {row.sample["end_reason"] for row in after} == {"finished"}
    assert all((row.verdict["outcome"] == "passed") == is_fixed(row.sample) for row in after)
