"""A pipeline in object storage, killed at work and taken up on a machine that has no copy of it.

Of a benchmark test_benchmark_job.py shows the same, of each single write
tests/unit/store/test_remote.py.
"""

import shutil
import subprocess

import pyarrow.fs as pafs
import pytest

from haloforge.store.remote import fetch
from tests.support.builders.toy import check_finished, toy
from tests.support.processes import wait_until
from tests.support.runs import sample_ids
from tests.support.servers.object_storage import BUCKET
from tests.support.stored_run import RUN, stored

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


def test_killed_and_taken_up_elsewhere(store, tmp_path, right_model):
    def finished():
        """The committed shards and finished adapters of the run, by name."""
        wanted = (".parquet", "adapter_model.safetensors")
        found = stored(store).items()
        return {
            name: data for name, data in found if name.endswith(wanted) and "trained" not in name
        }

    command = [*toy(tmp_path, right_model), "--output", RUN, "--set", "train.workers=1"]
    command += ["--set", "rollout.engine=transformers"]
    commits = pafs.FileSelector(f"{BUCKET}/run/raft/cycle_1/commits", allow_not_found=True)
    log = tmp_path / "killed.log"
    with log.open("w") as told:
        driver = subprocess.Popen(command, stderr=told, stdout=told)
    assert wait_until(lambda: driver.poll() is not None or store.get_file_info(commits), 800)
    assert driver.poll() is None, log.read_text()
    driver.kill()
    driver.wait()
    shutil.rmtree(tmp_path / "cache" / "runs")  # as on another machine
    before = finished()
    assert any("sft" in name for name in before)
    done = subprocess.run(command, capture_output=True, text=True, timeout=800)
    assert done.returncode == 0, done.stderr
    assert "Traceback" not in done.stderr
    after = finished()
    assert {name: after.get(name) for name in before} == before
    got = fetch(RUN, tmp_path / "got")
    check_finished(got)
    assert set(sample_ids(got).values()) == {1}
    assert not any(".partial" in name for name in stored(store))
