"""The file of `make test-gpu`, and the plans that are made from it."""

import json
import os
import subprocess
import sys

import pytest
from click.testing import CliRunner

from haloforge.config import RECIPES, load_settings
from haloforge.doctor.gpu_use import Reading
from haloforge.errors import InputError
from haloforge.plan.fit import plan
from haloforge.plan.rates import GpuSpeed
from haloforge.plan.table import plan_text
from haloforge.recipes import gpu_proof
from haloforge.stages.preflight import check_pipeline
from haloforge.store.layout import ACTIVITY, LOGS, STATISTICS
from tests.support.fakes.stand_in_nvml import make_nvml
from tests.support.releases import restore
from tests.support.runs import jsonl

SEVEN = "Qwen/Qwen2.5-Coder-7B-Instruct"
HALF_AN_H100 = GpuSpeed("Stand-in", flops=0.4 * 989e12, bytes_per_s=0.4 * 3.35e12)


def test_the_recipe_is_a_valid_pipeline():
    check_pipeline(load_settings(RECIPES / "gpu-proof.yaml"))


def test_the_driver_is_read_while_a_command_runs(tmp_path):
    program = (
        "import time; from haloforge.doctor.gpu_use import watching_gpus\n"
        "with watching_gpus() as readings:\n"
        "    while not readings: time.sleep(0.05)\n"
        "print(*readings[0][1:])"
    )
    environment = os.environ | make_nvml(tmp_path, gpus=2, free_gb=50)
    printed = subprocess.check_output([sys.executable, "-c", program], env=environment, timeout=300)
    assert printed.split() == [b"0.75", b"30.0"]


@pytest.fixture
def prove(tmp_path, monkeypatch):
    """Runs the proof with commands that only leave a stored pipeline and readings of a GPU."""
    stored = restore("c55f45b6", tmp_path / "stored") / "pipeline"
    [record] = json.loads((stored / "raft" / STATISTICS).read_text())
    later = record | {"tokens_per_second": 5000}
    later["training"] = record["training"] | {"trained_tokens": 600, "seconds": 2}
    (stored / "raft" / STATISTICS).write_text(json.dumps([record, later]))
    phases = [("sample_and_verify", 4), ("train", 6), ("sample_and_verify", 10)]
    (stored / LOGS).mkdir()
    rows = [{"stage": "raft", "phase": phase, "at": at, "seconds": 2} for phase, at in phases]
    jsonl(stored / LOGS / ACTIVITY, rows)
    monkeypatch.setattr("haloforge.runtime.nvidia_driver.gpu_sizes", lambda: [80.0])
    monkeypatch.setattr(gpu_proof, "measure_speed", lambda: HALF_AN_H100)

    def run(failing=None):
        def command(name, arguments, readings):
            readings[:] = [Reading(3, 0.2, 10), Reading(5, 0.9, 40), Reading(9, 0.4, 20)]
            return {"exit_code": int(name == failing), "seconds": 1}

        monkeypatch.setattr(gpu_proof, "_run", command)
        done = CliRunner().invoke(gpu_proof.main, ["--output", str(stored.parent)])
        return done, stored.parent / gpu_proof.PROOF

    return run


def test_the_file_has_each_phase_and_the_plan_beside_what_was_measured(prove):
    done, path = prove()
    proof = json.loads(path.read_text())
    assert done.exit_code == 0 and proof["ok"] and "raft: train: 2 s, GPU 90% busy" in done.output
    assert proof["phases"] == {
        "raft: sample_and_verify": {"seconds": 4, "busy_share": 0.3, "peak_memory_gb": 20},
        "raft: train": {"seconds": 2, "busy_share": 0.9, "peak_memory_gb": 40},
    }
    assert [each["measured"] for each in proof["rates"].values()] == [5000, 300]
    assert proof["memory_gb"]["gpu"] == {"measured": 40, "planned": pytest.approx(0.92 * 80)}
    assert all(each["planned"] > 0 for each in proof["rates"].values())


@pytest.mark.parametrize("failing", ["doctor", "pipeline"])
def test_a_failure_is_in_the_file_and_in_the_exit_code(prove, failing):
    done, path = prove(failing)
    assert done.exit_code == 1 and f"{failing}: failed" in done.output
    assert not json.loads(path.read_text())["ok"]


def test_a_plan_takes_the_rates_of_the_same_model_and_the_speed_of_the_gpu_for_others(prove):
    path = prove()[1]
    model = json.loads(path.read_text())["model"]
    same = plan(load_settings(None, {"model": model, "plan.gpus_per_node": 1}), path).rates
    assert (same.engine, same.trainer, same.computed) == (5000, 300, ())
    settings = load_settings(None, {"model": SEVEN, "plan.gpus_per_node": 1})
    planned = plan(settings, path)
    assert planned.rates.trainer == pytest.approx(plan(settings).rates.trainer / 2)
    assert "computed from the speed of the Stand-in" in plan_text(planned, settings)


def test_a_plan_refuses_a_proof_without_measurements(prove):
    with pytest.raises(InputError, match="that ran to its end on a GPU"):
        plan(load_settings(), prove("pipeline")[1])


def test_a_small_model_is_not_planned_at_the_utilisation_of_a_large_one():
    """The best trainers report 21,000 to 54,000 tokens/s for a model of 0.6B and the same width."""
    rates = plan(load_settings(None, {"model": "granite-350m", "plan.gpus_per_node": 1})).rates
    assert 20_000 < rates.trainer < 90_000
