"""What `halo-forge doctor` finds of GPUs, by a driver's library that stands for the real one."""

import json
import os
import subprocess
import sys
from dataclasses import replace
from importlib.metadata import version

import pytest

from haloforge.config import load_settings
from haloforge.doctor import gpu
from haloforge.doctor.finding import Status
from haloforge.runtime.nvidia_driver import Driver, Gpu, ask_driver
from tests.support.fakes.stand_in_nvml import make_nvml

SETTINGS = load_settings(None, {})
H1 = Gpu("Acme H1", 80, 80, (9, 0))
ONE = Driver("580.65.06", 13, (H1,))


def in_process(words, environment):
    """What Python prints where the library that stands for NVML is found."""
    done = subprocess.run(
        [sys.executable, "-c", words],
        env={**os.environ, **environment},
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert not done.returncode, done.stderr
    return done.stdout


@pytest.mark.compiler
@pytest.mark.slow
def test_the_driver_is_asked_as_ray_asks(tmp_path):
    words = (
        "from haloforge.runtime.nvidia_driver import ask_driver; print(ask_driver())\n"
        "from ray._private.accelerators.nvidia_gpu import NvidiaGPUAcceleratorManager as manager\n"
        "print(manager.get_current_node_num_accelerators())\n"
        "from haloforge.runtime.memory import gpu_memory_gb; print(gpu_memory_gb())"
    )
    lines = in_process(words, make_nvml(tmp_path, gpus=2, free_gb=30)).splitlines()
    each = Gpu("Stand-in H1", 80.0, 30.0, (9, 0), False, (4242,))
    assert lines == [repr(Driver("580.65.06", 13, (each, each))), "2", "80.0"]


@pytest.mark.compiler
def test_a_driver_that_cannot_be_asked(tmp_path):
    loaded = tmp_path / "version"
    loaded.write_text("NVRM version: NVIDIA UNIX x86_64 Kernel Module  535.129.03  Thu Oct 19\n")
    words = (
        f"from haloforge.runtime.nvidia_driver import *; print(ask_driver(Path({str(loaded)!r})))"
    )
    told = in_process(words, make_nvml(tmp_path, error=18))
    assert "version='535.129.03'" in told and "version mismatch" in told
    found = gpu.find_gpus(Driver("535.129.03", problem="version mismatch"))
    assert (found.status, found.advice) == (Status.WARNING, "sudo reboot")
    found = gpu.find_gpus(ask_driver(loaded))  # this machine has no such library
    assert found.status is Status.WARNING and found.advice and "--gpus all" in found.advice
    assert ask_driver(tmp_path / "none") is None


def test_without_a_gpu_nothing_is_missing():
    for driver in (None, Driver("580.65.06", 13)):
        (check,) = gpu.gpu_checks(driver, SETTINGS, here=True).values()
        found = check()
        assert found.status is Status.OK and found.found.startswith("none, so engines")
    names = [*gpu.gpu_checks(ONE, SETTINGS, here=True)]
    assert names == ["gpu", "gpu torch", "gpu memory", "python headers", "gpu plan"]
    assert "gpu plan" not in gpu.gpu_checks(ONE, SETTINGS, here=False)


def test_what_keeps_runs_from_a_gpu():
    found = gpu.find_gpus(replace(ONE, gpus=(H1, H1)), {})
    assert found.found == "2 x Acme H1, 80 GB; driver 580.65.06" and found.status is Status.OK
    found = gpu.find_gpus(ONE, {"CUDA_VISIBLE_DEVICES": ""})
    assert (found.status, found.advice) == (Status.WARNING, "unset CUDA_VISIBLE_DEVICES")
    found = gpu.find_gpus(replace(ONE, gpus=(replace(H1, exclusive=True),)), {})
    assert found.status is Status.WARNING and "--compute-mode" in (found.advice or "")
    found = gpu.find_gpus(replace(ONE, gpus=(replace(H1, capability=(7, 5)),)), {})
    assert found.status is Status.FAULT and "rollout.dtype=float16" in (found.advice or "")
    v100 = gpu.find_gpus(replace(ONE, gpus=(replace(H1, capability=(7, 0)),)), {})
    assert v100.status is Status.FAULT and "has no kernels for this GPU" in v100.found


@pytest.mark.parametrize(
    ("cuda", "answer", "driver", "status", "words", "advice"),
    [
        (None, {}, "580.65.06", "warning", "a build for CPUs", "make clean venv STACK=gpu"),
        ("13.0", {}, "580.65.06", "ok", "NCCL 2.29.7 compute on 1", ""),
        ("13.0", {}, "570.12", "fault", "needs CUDA 13, but driver 570.12", "driver-580"),
        ("13.0", {"error": "busy"}, "580.65.06", "fault", "busy", "torch.ones(1).cuda()"),
    ],
)
def test_a_torch_that_does_not_suit(cuda, answer, driver, status, words, advice, monkeypatch):
    told = json.dumps({"gpus": 1, "nccl": "2.29.7", **answer})
    monkeypatch.setattr(gpu, "_TORCH", f"print({told!r})")
    monkeypatch.setattr(gpu, "torch_build", lambda: ("2.13.0", cuda))
    found = gpu.check_torch(Driver(driver, 13 if driver >= "580" else 12, (H1,)))
    assert found.status == status and words in found.found and advice in (found.advice or "")


def test_a_torch_that_cannot_be_asked(monkeypatch):
    assert gpu.torch_build()[0].startswith(version("torch").split("+")[0])
    monkeypatch.setattr(gpu, "torch_build", lambda: ("2.13.0", "13.0"))
    monkeypatch.setattr(gpu, "_TORCH", "raise ImportError('libcudart')")
    found = gpu.check_torch(ONE)
    assert found.status is Status.FAULT and "ImportError: libcudart" in found.found


def test_memory_that_others_have_of_a_gpu():
    assert gpu.check_gpu_memory((H1,)).status is Status.OK
    found = gpu.check_gpu_memory((H1, replace(H1, free_gb=12, processes=(7, 42))))
    assert found.status is Status.WARNING
    assert found.found.startswith("free on each GPU: 80 of 80 GB, 12 of 80 GB")
    assert found.advice == "ps -o pid,user,args -p 7,42"
    assert gpu.check_gpu_memory((replace(H1, free_gb=12),)).advice == "nvidia-smi"


def test_pythons_headers(tmp_path):
    found = gpu.check_headers(str(tmp_path))
    version = f"{sys.version_info.major}.{sys.version_info.minor}"
    assert found.status is Status.FAULT
    assert found.advice == f"sudo apt-get install -y python{version}-dev"
    (tmp_path / "Python.h").touch()
    assert gpu.check_headers(str(tmp_path)).status is Status.OK


def test_whether_the_model_fits():
    found = gpu.check_plan((H1,), SETTINGS)
    assert "Qwen/Qwen2.5-Coder-7B" in found.found  # what runs take by default beside a GPU
    small = gpu.check_plan((replace(H1, memory_gb=8),), SETTINGS)
    assert small.status is Status.WARNING and "an engine needs" in small.found
    assert small.advice and "--set plan.gpu_memory_gb=8 " in small.advice
