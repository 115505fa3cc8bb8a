"""A problem with two solution files is solved and trained on with the default settings."""

import pyarrow.parquet as pq
import pytest

from haloforge.benchmark.results import read_result
from haloforge.store.layout import TRAINED
from tests.support.builders.kinds import CASES, row_of
from tests.support.builders.tiny import make_scripted_model
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("shared_ray")]


def test_it_passes_a_benchmark_and_is_trained_on(tmp_path, here):
    blocks = CASES["two_files"].first, CASES["two_files"].choices[0]
    words = "--model", make_scripted_model(tmp_path / "model", *blocks)
    words += "--prompts", jsonl(tmp_path / "problems.jsonl", [row_of("two_files")])
    done = here("benchmark", "run", *words, "--output", tmp_path / "benchmark")
    assert done.returncode == 0 and "engines: vllm ready" in done.stderr, done.stderr
    assert read_result(tmp_path / "benchmark").outcomes.keys() == {"passed"}
    done = here("raft", "train", *words, "--cycles", 1, "--output", tmp_path / "run")
    assert done.returncode == 0, done.stderr
    trained = pq.read_table(tmp_path / "run/cycle_1" / TRAINED)["completion"].to_pylist()
    assert trained == ["".join(blocks)]
