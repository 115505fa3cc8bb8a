"""The names that stages have in the Ray dashboard."""

import pytest

from haloforge.runtime.sampling.dataset import dataset_name


@pytest.mark.parametrize(
    ("title", "name"),
    [
        ("raft cycle 2, attempt 2", "raft cycle 2, attempt 2"),
        ("benchmark /mnt/runs/sft/final_model", "benchmark sft-final_model"),
        ("benchmark Qwen/Qwen2.5-Coder", "benchmark Qwen-Qwen2.5-Coder"),
        ("benchmark " + "é" * 300, "benchmark " + "-" * 90),
    ],
)
def test_a_dataset_has_a_name_that_fits_into_a_file_name(title, name):
    assert dataset_name(title) == name
