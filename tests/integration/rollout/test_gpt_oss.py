"""A running vLLM engine loads every kind of weight of gpt-oss. It computes in bfloat16 on any CPU,
since vLLM cannot run this model in float32."""

import shutil

import pytest
import ray
from safetensors.torch import load_file, save_file

from haloforge.model.policy import resolve_policy
from haloforge.rollout.engine import Prompt
from haloforge.rollout.settings import Sampling
from tests.support.builders.families import make_family
from tests.support.engines import start

pytestmark = pytest.mark.ray
SAMPLING = Sampling(temperature=1.0, top_p=1.0, max_tokens=8, stop_at_fence=False, logprobs=True)


@pytest.fixture(scope="module")
def base(tmp_path_factory):
    return resolve_policy(str(make_family("gpt-oss", tmp_path_factory.mktemp("gpt-oss") / "base")))


@pytest.fixture(scope="module")
def pool(local_ray, base):
    pool = start(base, "vllm", 1, dtype="bfloat16", upcast_on_cpu=False)
    yield pool
    pool.stop()


@pytest.fixture(scope="module")
def first_logprobs(pool, base):
    """The result with the weights that vLLM loaded at its start."""
    return logprobs(pool, base)


def logprobs(pool, policy):
    prompt = Prompt(list(range(10, 20)), seed="seed")
    return ray.get(pool.engines[0].generate.remote(prompt, SAMPLING, policy))["logprobs"]


def changed(base, ending, folder):
    """A copy of the model with other values in the tensors whose names have this ending."""
    shutil.copytree(base.base.path, folder)
    for path in folder.glob("*.safetensors"):
        tensors = load_file(path)
        others = {name: 0.3 - value for name, value in tensors.items() if name.endswith(ending)}
        save_file(tensors | others, path, {"format": "pt"})
    return resolve_policy(str(folder))


@pytest.mark.parametrize(
    "ending",
    ["o_proj.weight", "sinks", "gate_up_proj", "down_proj", "up_proj_bias", "down_proj_bias"],
)
def test_new_weights_take_effect_and_can_be_undone(ending, pool, base, first_logprobs, tmp_path):
    assert logprobs(pool, changed(base, ending, tmp_path / "changed")) != first_logprobs
    assert logprobs(pool, base) == first_logprobs
