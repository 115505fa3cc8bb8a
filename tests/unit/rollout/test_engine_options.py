"""What vLLM and Ray are told, whole, on machines that are not at hand.

`python -m tests.unit.rollout.test_engine_options` writes the files anew, for a reader to judge by
the difference.
"""

import os
import sys

import pytest
import yaml

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.bases import resolve_base
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.settings import RolloutSettings
from haloforge.rollout.vllm_arguments import engine_arguments
from haloforge.rollout.vllm_engine import prepare_process
from tests.support.fakes.machines import MACHINES, options
from tests.support.paths import FIXTURES

GOLDEN = FIXTURES / "golden"


@pytest.mark.parametrize("name", MACHINES)
def test_the_options_are_those_on_file(name):
    assert options(MACHINES[name]) == yaml.safe_load((GOLDEN / f"{name}.yaml").read_text())


if __name__ == "__main__":
    for name, machine in MACHINES.items():
        (GOLDEN / f"{name}.yaml").write_text(yaml.safe_dump(options(machine), sort_keys=False))


def test_further_arguments_replace_defaults_but_no_setting(tiny_model):
    given = ["rollout.engine_kwargs={block_size: 64}", "rollout.engine_kwargs.kv_offloading_size=8"]
    spec = EngineSpec(resolve_base(str(tiny_model)), load_settings(assignments=given).rollout, ())
    arguments = engine_arguments(spec, on_cpu=True)
    assert (arguments["block_size"], arguments["kv_offloading_size"]) == (64, 8)
    with pytest.raises(InputError, match=r"set rollout\.max_model_len instead"):
        load_settings(assignments=["rollout.engine_kwargs.max_model_len=9"])


@pytest.mark.parametrize(
    "arguments", [{"kv_offloading_backend": "lmcache"}, {"kv_transfer_config": {"kv_role": "x"}}]
)
def test_a_cache_that_cannot_be_cleared_is_refused(arguments):
    RolloutSettings(engine_kwargs={"kv_offloading_size": 8}).require_resettable_cache()
    with pytest.raises(InputError, match="its KV cache would be stale"):
        RolloutSettings(engine_kwargs=arguments).require_resettable_cache()


@pytest.mark.parametrize("name", ["PYTORCH_CUDA_ALLOC_CONF", "PYTORCH_ALLOC_CONF"])
def test_the_limit_on_pinned_memory_is_added_to_the_user_s_options(name, monkeypatch):
    monkeypatch.setattr(os, "environ", {name: "expandable_segments:True"})
    monkeypatch.setattr(sys, "path", [*sys.path])
    prepare_process(None)
    allocator = {key: value for key, value in os.environ.items() if "ALLOC_CONF" in key}
    assert allocator == {name: "expandable_segments:True,pinned_max_cached_size_mb:16"}
