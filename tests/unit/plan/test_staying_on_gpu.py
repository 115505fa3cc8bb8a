"""An engine and its trainer stay on their GPU if both fit, and take turns if memory runs out."""

import json
from unittest.mock import MagicMock

import pytest

from haloforge.config import load_settings
from haloforge.errors import ResourceError
from haloforge.model.policy import resolve_policy
from haloforge.plan.fit import plan
from haloforge.plan.memory import GB, tuned_for_gpu
from haloforge.plan.nodes import nodes_of
from haloforge.plan.shape import shipped
from haloforge.plan.table import plan_text
from haloforge.rollout.vllm_failures import not_loaded
from haloforge.runtime import nodes, session
from haloforge.runtime.workers import engines
from haloforge.train.pool import TrainerPool
from tests.support.fakes.session import tiny_tokenizer

SEVEN, GRANITE = "model=Qwen/Qwen2.5-Coder-7B-Instruct", "model=granite-350m"
SHORT = "raft.problems_per_cycle=16"


def on_gpu(gb, *assignments):
    machine = "plan.gpus_per_node=1", "plan.cpus_per_node=16", "plan.node_memory_gb=128"
    return load_settings(assignments=[*machine, f"plan.gpu_memory_gb={gb}", *assignments])


@pytest.mark.parametrize(
    "gb, assignments, stays",
    [
        (140, [SEVEN, SHORT], True),
        (140, [SEVEN], True),
        (79, [SEVEN, "raft.problems_per_cycle=32"], False),
        (24, [SEVEN, SHORT], False),
        (79, [GRANITE], True),
        (24, [GRANITE, SHORT], True),
        (12, [GRANITE, SHORT], False),
        (79, [GRANITE, "rollout.kv_cache_gb=68"], False),
        (79, [GRANITE, "train.use_lora=false"], False),
        (79, [GRANITE, "raft.teacher=Qwen/Qwen2.5-Coder-7B-Instruct"], False),
    ],
)
def test_memory_decides(gb, assignments, stays):
    placement = plan(on_gpu(gb, *assignments)).placement
    assert placement.colocated and placement.engines_sleep != stays


@pytest.mark.parametrize("gb", range(16, 200, 12))
@pytest.mark.parametrize("model", [SEVEN, GRANITE])
def test_staying_slows_neither_and_overbooks_nothing(model, gb):
    settings = on_gpu(gb, model, SHORT)
    planned = plan(settings)
    memory, share = planned.memory, planned.placement.trainer_share
    if not share:
        assert planned.placement.engines_sleep
        return
    assert not planned.misfits and memory.kv_sequences >= 16 * 8
    assert not memory.train.gradient_checkpointing
    assert sum(memory.trainer_gpu.values()) <= share * gb * GB
    assert sum(memory.engine_gpu.values()) == pytest.approx(0.92 * gb * GB)
    assert memory.train == tuned_for_gpu(memory.shape, settings, planned.placement, gb)
    assert not [
        name for phase in memory.hosts[0].phases.values() for name in phase if "sleep" in name
    ]
    assert "which stays there with its trainer" in plan_text(planned, settings)


@pytest.fixture
def opened(tmp_path, monkeypatch):
    """A session on one large GPU, its policy, and the mock that starts its engines."""
    settings = on_gpu(140, SHORT)
    monkeypatch.setattr(nodes, "living", lambda: [{"CPU": 16, "GPU": 1}])
    monkeypatch.setattr(nodes.Nodes, "_measured", lambda *_: nodes_of(settings.plan))
    (tmp_path / "config.json").write_text(json.dumps(shipped()["Qwen/Qwen2.5-Coder-7B"]))
    pool = MagicMock(engines=[1], max_num_seqs=8, start_seconds=1, kind="vllm")
    pool.set_policy.return_value = 0
    start = MagicMock(return_value=pool)
    monkeypatch.setattr(engines.EnginePool, "start", start)
    monkeypatch.setattr(engines, "alive_nodes", list)
    monkeypatch.setattr(engines, "placement_line", lambda *_: "")
    opened = session.Session(settings)
    opened.engines._tokenizer = lambda base: tiny_tokenizer()
    opened.trainers.pool = TrainerPool(offloads=True)
    return opened, resolve_policy(str(tmp_path)), start


def test_nothing_leaves_the_gpu_until_memory_runs_out(opened):
    run, policy, start = opened
    pool = run.engines.load(policy)
    left_to_trainers = start.call_args.args[0].left_to_trainers
    assert left_to_trainers == run.placement.trainer_share > 0.3
    run.engines.sleep()
    assert not pool.sleep.called and not run.trainers.pool.offloads
    run.engines.take_turns()
    run.engines.sleep()
    assert pool.sleep.called and run.trainers.pool.offloads and start.call_count == 1


def test_engines_that_lack_memory_start_again_with_the_whole_gpu(opened, capsys):
    run, policy, start = opened
    start.side_effect = [not_loaded("m", "No available memory for the cache"), start.return_value]
    run.engines.load(policy)
    assert run.placement.engines_sleep and start.call_args.args[0].left_to_trainers < 0.03
    assert "they take turns from now on" in capsys.readouterr().err


def test_another_fault_of_the_engines_is_not_blamed_on_memory(opened):
    run, policy, start = opened
    start.side_effect = ResourceError("unknown architecture")
    with pytest.raises(ResourceError, match="unknown architecture"):
        run.engines.load(policy)
    assert start.call_count == 1
