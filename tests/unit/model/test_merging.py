"""Merging tensor by tensor, what rounding loses, and how engines and `model merge` avoid that."""

import json
import shutil

import pytest
import torch
from click.testing import CliRunner
from safetensors.torch import load_file

from haloforge.cli.model import merge as merge_command
from haloforge.config import load_settings
from haloforge.errors import InfraError, ResourceError
from haloforge.model import merge
from haloforge.model.lora import Update, tensor_files
from haloforge.model.policy import resolve_policy
from haloforge.rollout.pool import EnginePool
from haloforge.rollout.vllm_failures import not_loaded
from haloforge.runtime.session import Session
from haloforge.system.placement import Cluster, Fleet, place
from tests.support.builders.adapters import probed_adapter, rename_layers


@pytest.fixture(scope="module")
def adapters(tiny_model, tmp_path_factory):
    """A large update, one that bf16 rounds away, and one that vLLM cannot apply."""
    folder = tmp_path_factory.mktemp("adapters")
    large = probed_adapter(tiny_model, folder / "large", 1)
    small = probed_adapter(tiny_model, folder / "small", 1, std=0.002)
    variant = with_options(large, folder / "variant", alpha_pattern={"q_proj": 2})
    return {"base": tiny_model, "large": large, "small": small, "variant": variant}


def with_options(adapter, copy, **options):
    path = shutil.copytree(adapter, copy) / "adapter_config.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | options))
    return copy


def tensors(folder):
    files = {*tensor_files(folder).values()}
    return {name: each for path in files for name, each in load_file(path).items()}


@pytest.mark.parametrize("options", [{}, {"use_rslora": True}, {"alpha_pattern": {"q_proj": 2}}])
def test_the_merged_model_is_that_of_peft(adapters, tmp_path, monkeypatch, options):
    from transformers import AutoModelForCausalLM

    base, adapter = adapters["base"], with_options(adapters["large"], tmp_path / "a", **options)
    assert Update.of(base, adapter).complete == ("alpha_pattern" not in options)
    monkeypatch.setattr(merge, "SHARD_BYTES", 100_000)
    merge.merge(base, adapter, tmp_path / "ours", "float32")
    merge._merge_with_peft(base, adapter, tmp_path / "peft", "float32")
    loaded = AutoModelForCausalLM.from_pretrained(tmp_path / "ours")
    torch.testing.assert_close(loaded.state_dict(), tensors(tmp_path / "peft"))


@pytest.mark.parametrize("name", ["large", "small"])
def test_the_kept_fraction_is_that_of_a_real_merge(adapters, tmp_path, name):
    policy = resolve_policy(str(adapters[name]))
    changes, base = {}, tensors(adapters["base"])
    for dtype in ("bf16", "fp32"):
        policy.merge_into(tmp_path / dtype, dtype)
        merged = tensors(tmp_path / dtype)
        changes[dtype] = torch.cat([(merged[n].float() - base[n]).flatten() for n in base])
    kept = float(changes["bf16"] @ changes["fp32"] / changes["fp32"].square().sum())
    assert (kept > 0.9) == (name == "large")
    assert Update.of(policy.base.path, policy.adapter).kept("bfloat16") == pytest.approx(
        kept, abs=0.02
    )


def merged_by_command(adapter, output, *options):
    words = ["--model", str(adapter), "--output", str(output), "--json", *options]
    return CliRunner().invoke(merge_command, words, catch_exceptions=False)


@pytest.mark.parametrize(
    ("name", "options", "dtype", "warning"),
    [
        ("large", [], torch.bfloat16, None),
        ("small", [], torch.float32, "the model is in fp32, because rounding to bf16 would lose"),
        ("small", ["--dtype", "bf16"], torch.bfloat16, "rounding to bf16 lost"),
    ],
)
def test_model_merge_keeps_the_update_or_says_so(adapters, tmp_path, name, options, dtype, warning):
    done = merged_by_command(adapters[name], tmp_path / "merged", *options)
    assert {each.dtype for each in tensors(tmp_path / "merged").values()} == {dtype}
    assert (warning in done.stderr) if warning else ("warning" not in done.stderr)
    check = json.loads(done.stdout)["policy_check"]
    assert check == json.loads((tmp_path / "merged" / "policy_check.json").read_text())
    if name == "large":
        assert check["fraction"] == pytest.approx(1, abs=0.05)


@pytest.mark.filterwarnings("ignore:Found missing adapter keys")
def test_model_merge_refuses_an_adapter_without_effect(adapters, tmp_path):
    adapter = rename_layers(shutil.copytree(adapters["large"], tmp_path / "renamed"))
    with pytest.raises(InfraError, match=r"has no effect: .* --no-check"):
        merged_by_command(adapter, tmp_path / "merged")
    assert not (tmp_path / "merged").exists()
    assert merged_by_command(adapter, tmp_path / "merged", "--no-check").exit_code == 0


@pytest.fixture
def starts(adapters, monkeypatch):
    """Returns how engines are started, on hardware with bf16, to load these policies in turn."""
    monkeypatch.setattr("haloforge.rollout.engine.cpu_has_bf16", lambda: True)

    def run(gpus, names, *assignments, trains=False, applies_lora=True):
        settings = load_settings(assignments=["ray.check_memory=false", *assignments])
        session, started = Session(settings, trains), []
        session.room._placement = place(Cluster(8, gpus, 8))

        def start(spec, placement):
            rollout = spec.settings
            if rollout.policy_swap == "lora" and not applies_lora:
                raise not_loaded("it", "Tiny does not support LoRA yet.")
            started.append(f"{rollout.policy_swap} {rollout.dtype}")
            return EnginePool([None], [{"kind": "vllm", "max_num_seqs": 8}], spec, 0)

        monkeypatch.setattr(EnginePool, "start", start)
        monkeypatch.setattr(EnginePool, "set_policy", lambda *_: 0.0)
        monkeypatch.setattr(EnginePool, "stop", lambda _: None)
        monkeypatch.setattr(session.room.nodes, "fleet", lambda: Fleet(1, 1, 1))
        monkeypatch.setattr("haloforge.runtime.workers.engines.alive_nodes", list)
        monkeypatch.setattr("haloforge.runtime.workers.engines.placement_line", lambda *_: "")
        monkeypatch.setattr(session.room, "gpu_memory_gb", lambda: 80)
        monkeypatch.setattr(session.room.nodes, "trainers_persist", lambda *_: False)
        for name in names:
            session.engines.load(resolve_policy(str(adapters[name])))
        return started

    return run


def test_gpus_apply_adapters_unmerged(starts):
    assert starts(1, ["base", "small", "large", "base"], trains=True) == ["lora bfloat16"]
    assert starts(1, ["large"]) == ["lora bfloat16"]


def test_gpus_have_no_lora_layers_that_nothing_can_use(starts):
    assert starts(1, ["base"]) == ["merge bfloat16"]
    assert starts(1, ["base"], "train.use_lora=false", trains=True) == ["merge bfloat16"]
    assert starts(1, ["large", "variant"]) == ["lora bfloat16", "merge bfloat16"]
    assert starts(1, ["base", "large"], trains=True, applies_lora=False) == ["merge bfloat16"]
    with pytest.raises(ResourceError, match="does not support LoRA"):
        starts(1, ["large"], "rollout.policy_swap=lora", applies_lora=False)


def test_training_on_a_cpu_needs_no_restart_for_its_first_update(starts):
    names = ["base", "small", "large"]
    assert starts(0, names, "rollout.engine=vllm", trains=True) == ["merge bfloat16"]
    assert starts(0, names, "rollout.engine=transformers", trains=True) == ["merge float32"]


def test_a_merge_that_would_lose_the_update_is_avoided(starts, capsys):
    names = ["base", "large", "small", "large", "small"]
    assert starts(0, names, "rollout.engine=vllm") == ["merge bfloat16"]  # it rounds at random
    assert starts(0, names, "rollout.engine=transformers") == ["merge bfloat16", "merge float32"]
    assert "of its update, so the engines compute in float32" in " ".join(
        capsys.readouterr().err.split()
    )
    assert starts(1, names, "rollout.policy_swap=merge") == ["merge bfloat16", "lora bfloat16"]
