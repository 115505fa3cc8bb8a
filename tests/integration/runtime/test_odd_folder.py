"""A checkout may lie in any folder: Ray starts trainers by a shell, which splits paths."""

import subprocess
import sys

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.ray
TRAIN_NOTHING = """
from ray.train import ScalingConfig
from ray.train.torch import TorchTrainer

from haloforge.config import Settings
from haloforge.runtime.session import Session

with Session(Settings()):
    TorchTrainer(lambda: None, scaling_config=ScalingConfig(num_workers=1)).fit()
print("trained")
"""


def test_trainers_start_from_a_folder_whose_name_a_shell_would_split(tmp_path):
    folder = tmp_path / "Tom & Anna's project"
    folder.mkdir()
    (folder / ".venv").symlink_to(sys.prefix)
    done = subprocess.run(
        [folder / ".venv" / "bin" / "python", "-c", TRAIN_NOTHING],
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.stdout.splitlines()[-1:] == ["trained"], done.stderr
