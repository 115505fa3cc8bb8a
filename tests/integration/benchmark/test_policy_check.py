"""A benchmark stops if its engine does not hold the policy that was trained. The engines are vLLM's
and compute in bf16, also on a CPU without instructions for it."""

import json
import shutil

import pytest
from safetensors.torch import load_file, save_file

from haloforge.benchmark.measure import benchmark
from haloforge.config import load_settings
from haloforge.errors import InfraError, InputError
from haloforge.model.policy import resolve_policy
from haloforge.runtime.session import Session
from tests.support.builders.adapters import probed_adapter, random_adapter, rename_layers
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
# Ray's workers import this at their start, from PYTHONPATH.
_HAS_BF16 = "import haloforge.model.precision as precision\nprecision.cpu_has_bf16 = lambda: True\n"


@pytest.fixture(scope="module", params=["merge", "lora"])
def session(request, tiny_model, tmp_path_factory):
    folder = tmp_path_factory.mktemp("session")
    (folder / "sitecustomize.py").write_text(_HAS_BF16)
    problem = {"prompt": "Print 1.", "language": "python", "tests": [{"stdin": "", "stdout": "1"}]}
    options = {
        "benchmark.prompts": str(jsonl(folder / "problems.jsonl", [problem])),
        "benchmark.samples": 1,
        "benchmark.k": [1],
        "rollout.policy_swap": request.param,
        "rollout.max_tokens": 8,
        "rollout.max_model_len": 256,
        "rollout.kv_cache_gb": 0.1,
    }
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder))
        patch.setattr("haloforge.rollout.engine.cpu_has_bf16", lambda: True)
        with Session(load_settings(None, options), trains=False) as running:
            yield running


@pytest.fixture
def adapter(tiny_model, tmp_path):
    return probed_adapter(tiny_model, tmp_path / "adapter", 1)


def measured(session, folder):
    return benchmark(session, resolve_policy(str(folder)), folder.with_name("measured"))


def test_the_trained_policy_is_measured_and_its_figure_recorded(session, adapter):
    measured(session, adapter)
    check = json.loads((adapter.parent / "measured/results.json").read_text())["policy_check"]
    assert check["status"] == "ok" and check["fraction"] == pytest.approx(1, abs=0.05)
    assert check["error"] > 0.003, "the engine did not compute in bf16"


def test_layer_names_that_match_nothing_stop_it(session, adapter):
    # An unmerged adapter is refused by its names, before it reaches the engine.
    kind = InputError if session.settings.rollout.policy_swap == "lora" else InfraError
    with pytest.raises(kind, match=r"has no effect: only |none of the adapter's layers"):
        measured(session, rename_layers(adapter))
    assert not (adapter.parent / "measured" / "samples").exists()


def test_another_adapter_stops_it(session, adapter, tiny_model, tmp_path):
    other = random_adapter(tiny_model, tmp_path / "other", 2, std=0.1)
    shutil.copy(other / "adapter_model.safetensors", adapter)
    with pytest.raises(InfraError, match="has the wrong effect"):
        measured(session, adapter)


def test_scrambled_weights_stop_it(session, tiny_model, tmp_path):
    base = shutil.copytree(tiny_model, tmp_path / "base")
    policy = resolve_policy(str(probed_adapter(base, tmp_path / "adapter", 3)))
    tensors = load_file(base / "model.safetensors")
    scrambled = {n: each.flip(0) if "up_proj" in n else each for n, each in tensors.items()}
    save_file(scrambled, tmp_path / "scrambled", {"format": "pt"})
    (tmp_path / "scrambled").replace(base / "model.safetensors")
    if session.settings.rollout.policy_swap == "lora":
        session.engines.release()  # these read the base only when they start
    with pytest.raises(InfraError, match="has the wrong effect"):
        benchmark(session, policy, tmp_path / "measured")
