"""What a run chooses on GPUs: its model, its micro-batches and its trainers."""

import json

import pytest

from haloforge.config import load_settings, save_settings
from haloforge.console.progress import Report
from haloforge.errors import ResourceError, TrainerMemoryError
from haloforge.model.policy import resolve_policy
from haloforge.plan.fit import plan
from haloforge.runtime import nodes, policy_update, versions
from haloforge.runtime.default_model import default_model
from haloforge.system.placement import Cluster, place
from tests.support.fakes.session import FakeSession
from tests.support.updates import update_policy

BASE, INSTRUCT = "Qwen/Qwen2.5-Coder-7B", "Qwen/Qwen2.5-Coder-7B-Instruct"


@pytest.mark.parametrize(
    ("stored", "digest", "model"),
    [
        (None, "a" * 40, BASE),  # begun by an earlier version
        (BASE, "a" * 40, BASE),  # and resumed since
        (INSTRUCT, "b" * 40, INSTRUCT),
        (None, "c" * 16, INSTRUCT),  # begun on a CPU
    ],
)
def test_a_run_that_has_begun_keeps_its_model(tmp_path, stored, digest, model):
    assert default_model(True, tmp_path)[0] == default_model(True, None)[0] == INSTRUCT
    save_settings(load_settings(None, {"model": stored}), tmp_path)
    (tmp_path / "run.json").write_text(json.dumps({"policy": digest}))
    assert default_model(True, tmp_path)[0] == model


def planned(*assignments):
    machine = ["plan.gpus_per_node=8", "plan.cpus_per_node=96", "plan.node_memory_gb=1000"]
    return plan(load_settings(assignments=[*machine, "plan.gpu_memory_gb=80", *assignments]))


@pytest.mark.parametrize(
    ("assignments", "checkpointing", "tokens"),
    [
        ([], False, 8192),
        (["plan.gpu_memory_gb=48"], True, 16384),
        (["plan.gpu_memory_gb=24"], True, 5120),
        (["train.gradient_checkpointing=true"], True, 12288),  # it then stays beside the engine
        (["train.micro_batch_tokens=16384"], True, 16384),
    ],
)
def test_micro_batches_follow_the_memory_of_the_gpu(assignments, checkpointing, tokens):
    train = planned(*assignments).memory.train
    assert (train.gradient_checkpointing, train.micro_batch_tokens) == (checkpointing, tokens)


def test_a_short_step_takes_as_long_as_the_host_needs():
    short = planned("plan.answer_tokens=20")
    cycle = short.stages[-1]
    assert short.rates.min_step_s == pytest.approx(0.17, abs=0.01)
    assert cycle.train * 3600 == pytest.approx(cycle.trained_tokens / 20 / 8 * 0.168, rel=0.01)


def test_zero_3_stays_within_a_node_unless_told_otherwise():
    four = ["plan.nodes=4", "rollout.tensor_parallel=2", "train.zero_stage=3"]
    placement = planned(*four).placement
    assert (placement.trainers, placement.engines) == (8, 12)
    assert planned(*four, "train.workers=16").placement.trainers == 16


def test_training_that_runs_out_of_memory_is_tried_again_with_less(
    tiny_model, tmp_path, monkeypatch
):
    tried, settings = [], load_settings()

    def train(request):
        used = request.settings.on(gpu=True)
        tried.append((used.gradient_checkpointing, used.micro_batch_tokens))
        raise TrainerMemoryError("training ran out of memory")

    monkeypatch.setattr(policy_update, "run_training", train)
    session = FakeSession(
        settings=settings,
        tokenizer=lambda base: base.tokenizer(),
        room_for_trainers=lambda: place(Cluster(8, 1, 8)),
    )
    session.room.gpu_memory_gb = lambda: 80
    policy = resolve_policy(str(tiny_model))
    for _ in range(2):
        with session.report.open(), pytest.raises(TrainerMemoryError):
            update_policy(session, policy, [[]], tmp_path / "a", settings.train, "sft", "")
    assert tried == [(False, 16384), (True, 4096), (True, 4096)]


@pytest.mark.parametrize("cuda", [None, "13.0"])
def test_a_cpu_build_of_torch_on_a_node_with_gpus_is_refused(monkeypatch, cuda):
    node = {"NodeID": "1", "NodeName": "a100", "Resources": {"CPU": 8.0, "GPU": 1.0}}
    monkeypatch.setattr(nodes, "alive_nodes", lambda: [node])
    monkeypatch.setattr(
        versions, "on_each_node", lambda asked, _: [(n, ("2.13", cuda)) for n in asked]
    )
    cluster = nodes.Nodes(load_settings(), Report())
    cluster.check_torch_builds()
    if cuda:
        assert cluster.placement().gpus_per_engine
        return
    with pytest.raises(ResourceError, match=r"a100.* CPU build.*STACK=gpu.*--num-gpus 0"):
        cluster.placement()
