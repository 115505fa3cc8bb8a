"""Whether a model fits the memory of the nodes is looked at before anything is started there."""

import json

import pytest
import ray

from haloforge.config import load_settings
from haloforge.errors import InputError, ResourceError
from haloforge.model.policy import resolve_policy
from haloforge.plan.nodes import Node, cluster_of, nodes_of, placement_for
from haloforge.plan.shape import shipped
from haloforge.runtime.memory import check_memory, with_gpu_memory
from haloforge.runtime.nodes import node_of
from tests.support.paths import ROOT

GB = 2.0**30
LAPTOP = node_of({"CPU": 4.0, "memory": 9 * GB, "object_store_memory": 3 * GB})


def check(model, nodes, part, *assignments):
    settings = load_settings(None, {}, assignments)
    placement = placement_for(cluster_of(nodes), settings)
    check_memory(nodes, placement, resolve_policy(str(model)), settings, (part,))


def test_what_fits_passes(tiny_model):
    for part in ("engines", "trainers"):
        check(tiny_model, [LAPTOP], part)
        check(tiny_model, [Node(8, 1, 64, 24)], part)


def test_a_cache_that_no_node_holds_is_refused_with_the_numbers(tiny_model):
    told = r"takes 40 GB of memory to swap the policy \(KV cache 40.0\), but it has only 12 GB; "
    told += r".*ray.check_memory=false skips this check"
    with pytest.raises(ResourceError, match=told):
        check(tiny_model, [LAPTOP], "engines", "rollout.kv_cache_gb=40")
    check(tiny_model, [LAPTOP], "trainers", "rollout.engine=auto")


def test_the_memory_of_gpus_counts_where_it_is_known(tiny_model):
    longest = ["rollout.max_model_len=2048", "rollout.kv_cache_gb=30"]
    with pytest.raises(ResourceError, match=r"an engine takes .* has only 24 GB; lower rollout.kv"):
        check(tiny_model, [Node(8, 2, 64, 24)], "engines", *longest)
    check(tiny_model, [node_of({"CPU": 8.0, "GPU": 2.0, "memory": 64 * GB})], "engines", *longest)


def test_a_small_gpu_that_is_hidden_from_ray_does_not_count(monkeypatch):
    def answered(nodes, question):
        ray.remote(num_cpus=0, name=question.__qualname__)(question)  # as nodes are asked
        return [(node, [24.0, 4.0]) for node in nodes]

    monkeypatch.setattr("haloforge.runtime.memory.on_each_node", answered)
    node = node_of({"CPU": 8.0, "GPU": 1.0, "memory": 64 * GB})
    [found] = with_gpu_memory([({"NodeID": "a"}, node)])
    assert found.gpu_memory_gb == 24


def shipped_model(folder, name, **changes):
    (folder / "config.json").write_text(json.dumps({**shipped()[name], **changes}))
    return folder


def test_a_base_is_sampled_from_without_the_memory_of_a_merge(tmp_path):
    """In fp32 that takes 28 GB of the host."""
    base = shipped_model(tmp_path, "Qwen/Qwen2.5-Coder-7B")
    small = Node(8, 1, 16, 24)
    check(base, [small], "engines")
    with pytest.raises(ResourceError):
        check(base, [small], "trainers")


@pytest.mark.parametrize("node", [Node(8, 1, 64, 48), Node(8, 0, 32, 0)], ids=["gpu", "cpu"])
def test_a_teacher_in_short_cycles_is_not_counted_as_trained(tmp_path, node):
    teacher = shipped_model(tmp_path, "Qwen/Qwen2.5-Coder-7B")
    check(teacher, [node], "engines", "raft.problems_per_cycle=16")


def shipped_settings():
    """The configurations for GPUs whose model's architecture comes with the package."""
    files = [*(ROOT / "haloforge/recipes").glob("*.yaml"), *(ROOT / "jobs").rglob("*.yaml")]
    for_gpus = (path for path in files if "\n  gpus_per_node:" in path.read_text())
    return sorted(path for path in for_gpus if load_settings(path).model in shipped())


@pytest.mark.parametrize("path", shipped_settings(), ids=lambda path: path.name)
def test_a_shipped_gpu_configuration_passes_the_checks_of_a_run(path, tmp_path):
    settings = load_settings(path)
    nodes = nodes_of(settings.plan)
    placement = placement_for(cluster_of(nodes), settings)
    base = resolve_policy(str(shipped_model(tmp_path, settings.model)))
    check_memory(nodes, placement, base, settings, ("engines", "trainers"))
    for name in filter(None, (settings.model, settings.raft.teacher)):
        sampled = resolve_policy(str(shipped_model(tmp_path, name)))
        check_memory(nodes, placement, sampled, settings, ("engines",))


def test_a_quantised_base_takes_less_than_its_parameters_say(tmp_path):
    quantised = {"quantization_config": {"quant_method": "awq", "bits": 4}}
    base = shipped_model(tmp_path, "Qwen/Qwen2.5-Coder-32B", **quantised)
    check(base, [Node(8, 1, 64, 24)], "engines")


def test_a_context_that_rope_scaling_extends_is_allowed(tmp_path):
    yarn = {"factor": 4.0, "original_max_position_embeddings": 32768, "type": "yarn"}
    changes = {"max_position_embeddings": 32768, "rope_scaling": yarn}
    base = shipped_model(tmp_path, "Qwen/Qwen2.5-Coder-7B", **changes)
    check(base, [Node(8, 1, 64, 80)], "engines", "rollout.max_model_len=131072")
    with pytest.raises(InputError, match="more than the 131072 tokens"):
        check(base, [Node(8, 1, 64, 80)], "engines", "rollout.max_model_len=131073")


def test_a_quantised_base_is_sampled_from_but_not_trained(tiny_model, tmp_path):
    config = json.loads((tiny_model / "config.json").read_text())
    config["quantization_config"] = {"quant_method": "awq"}
    (tmp_path / "config.json").write_text(json.dumps(config))
    check(tmp_path, [LAPTOP], "engines")
    with pytest.raises(InputError, match=r"is quantised \(awq\): it can be sampled from, but"):
        check(tmp_path, [LAPTOP], "trainers")


def test_a_cpu_without_bf16_needs_the_memory_of_fp32(tmp_path, monkeypatch):
    base, node = shipped_model(tmp_path, "Qwen/Qwen2.5-Coder-7B"), Node(4, 0, 24, 0)
    monkeypatch.setattr("haloforge.rollout.engine.cpu_has_bf16", lambda: False)
    check(base, [node], "engines", "rollout.upcast_on_cpu=false")
    with pytest.raises(ResourceError, match=r"engines' weights 28\.4"):
        check(base, [node], "engines")
