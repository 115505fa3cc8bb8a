"""The libraries of the GPU pins import, and accept what haloforge tells them."""

import json
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import pytest

from haloforge.config import load_settings
from haloforge.doctor.finding import Status
from haloforge.doctor.gpu_imports import check_imports
from haloforge.plan.fit import plan
from tests.gpu_pins.rehearse import CONFIGS, short_cycles_of_7b


def test_everything_that_a_gpu_run_imports_is_there():
    finding = check_imports("install the pins")
    assert finding.status is Status.OK, finding.found


def test_the_recorded_requirements_are_those_of_vllm():
    """`make test` compares the pins with that record."""
    path = Path(__file__).parents[1] / "data" / "vllm_requirements.txt"
    recorded = [line for line in path.read_text().splitlines() if not line.startswith("#")]
    required = [line for line in metadata.requires("vllm") if "extra ==" not in line]
    assert recorded == [f"vllm=={metadata.version('vllm')}", *required]


@pytest.fixture(scope="module")
def rehearsed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rehearsal")
    command = [sys.executable, "-m", "tests.gpu_pins.rehearse", folder]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr[-4000:]
    return json.loads((folder / "result.json").read_text())


def test_vllm_finds_gpus_and_warms_up(rehearsed):
    assert rehearsed["cuda"] and rehearsed["warmed_up"]


def test_no_kernel_of_flashinfer_is_compiled(rehearsed):
    assert rehearsed["compiles"] == [False, False]


@pytest.mark.parametrize("path", CONFIGS, ids=lambda path: path.stem)
def test_vllm_accepts_the_engines_of_each_configuration(rehearsed, path):
    settings = load_settings(path)
    assert rehearsed["configs"][path.stem] == {
        "lora_rank": 16,
        "sleeps": plan(settings).placement.colocated,
        "tensor_parallel": settings.rollout.tensor_parallel,
        "fused_all_reduce": False,
        "cuda_graphs": "FULL_AND_PIECEWISE",
    }


def test_an_engine_takes_its_usual_share_in_turns_and_less_if_it_stays(rehearsed):
    path, given = short_cycles_of_7b(140)
    trainer_share = plan(load_settings(path, {}, given)).placement.trainer_share
    assert trainer_share and rehearsed["memory_shares"] == [0.92, 0.92 - trainer_share]


def test_torch_accepts_the_call_of_varlen_attn(rehearsed):
    assert rehearsed["attention"] == [[1, 5, 8, 64], [1, 2, 5, 64]]


def test_engines_that_merge_have_no_lora_layers(rehearsed):
    assert rehearsed["merging"]["lora_rank"] is None
