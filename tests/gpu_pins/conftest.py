"""A machine with eight H100s, as far as the libraries can tell without running a kernel."""

import os
import shutil
from importlib import metadata
from pathlib import Path

import pytest

from tests.support.fakes.stand_in_nvml import make_libcuda, make_nvml


@pytest.fixture(scope="session", autouse=True)
def stand_in_driver(tmp_path_factory):
    """Sets the environment of the processes that tests start. They find no CUDA toolkit, like
    those in the GPU image."""
    installed = {each.name for each in metadata.distributions()}
    assert "vllm" in installed, "these tests need the GPU pins: run `make test-gpu-pins`"
    folder = tmp_path_factory.mktemp("driver")
    make_libcuda(folder)
    paths = [each for each in os.get_exec_path() if not shutil.which("nvcc", path=each)]
    with pytest.MonkeyPatch.context() as patch:
        for name, value in make_nvml(folder, gpus=8).items():
            patch.setenv(name, value)
        patch.setenv("PATH", os.pathsep.join(paths))
        patch.setenv("CUDA_HOME", str(tmp_path_factory.mktemp("no-toolkit")))
        patch.setenv("FLASHINFER_CUDA_ARCH_LIST", "9.0a")  # it would ask the device
        patch.setenv("VLLM_CACHE_ROOT", str(tmp_path_factory.mktemp("vllm")))
        patch.chdir(Path(__file__).parents[2])
        yield
