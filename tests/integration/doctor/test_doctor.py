"""`halo-forge doctor` as a user runs it, and against a real Ray head that wants a token."""

import json
import os
import subprocess
import sys

import pytest

from tests.support.fakes.stand_in_nvml import make_nvml
from tests.support.servers.ray_head import TOKEN, ray_head

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


def doctor(*arguments, cwd, environment=None):
    return subprocess.run(
        [sys.executable, "-m", "haloforge", "doctor", *arguments],
        cwd=cwd,
        env=environment or dict(os.environ),
        capture_output=True,
        text=True,
        timeout=300,
    )


def checks(done):
    """By name; their document is all that is on standard output."""
    return {each["name"]: each for each in json.loads(done.stdout)["checks"]}


def test_settings_and_toolchains_that_are_not_there(tmp_path, here):
    done = here("doctor", "--verifier", "gc")
    assert done.returncode == 2 and "did you mean 'gcc'" in done.stderr
    done = doctor("--json", "--set", "verify.unsafe_no_sandbox=true", cwd=tmp_path)
    assert done.returncode == 3 and checks(done)["sandbox"]["status"] == "fault"
    assert done.stderr.startswith("halo-forge: error: these checks failed: ")
    assert done.stderr.count("\n") == 1


def test_a_build_for_cpus_beside_a_gpu(tmp_path):
    """Without a GPU cluster/test_on_a_cluster.py looks at this machine."""
    environment = {**os.environ, **make_nvml(tmp_path)}
    done = doctor("--json", cwd=tmp_path, environment=environment)
    found = checks(done)
    assert found["gpu"]["found"] == "1 x Stand-in H1, 80 GB; driver 580.65.06"
    assert found["gpu torch"]["status"] == "warning"
    assert found["gpu torch"]["advice"] == "make clean venv STACK=gpu"
    assert "could not be checked" not in found["ray"]["found"]
    text = doctor(cwd=tmp_path, environment=environment)
    assert text.returncode == done.returncode and "Traceback" not in text.stderr
    for name in found:
        assert f"  {name} " in text.stdout


def test_training_is_tried_in_processes_of_its_own(tiny_model, tmp_path):
    words = ("--json", "--part", "train", "--set", f"model={tiny_model}")
    done = doctor(*words, "--set", "train.workers=2", cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    steps = ["collectives", "model", "packing", "steps"]
    assert [*checks(done)] == ["gpu", *(f"train: {step}" for step in steps)]
    assert "gloo over 2 x the CPU" in checks(done)["train: collectives"]["found"]
    words += ("--set", "train.workers=1", "--set", "train.learning_rate=1e-30")
    done = doctor(*words, cwd=tmp_path)
    assert done.returncode == 3 and "these checks failed: train: steps" in done.stderr
    assert checks(done)["train: steps"]["found"].endswith("the loss did not fall in training")


def test_short_cycles_are_tried_at_their_full_length(tiny_model, tmp_path):
    words = ("--json", "--part", "steps", "--set", f"model={tiny_model}")
    done = doctor(*words, "--set", "rollout.engine=transformers", cwd=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "2,048 tokens" in checks(done)["steps: longest row 2"]["found"]
    assert checks(done)["steps: engines continue 2"]["status"] == "ok"


def test_a_ray_with_a_right_a_wrong_and_no_token(tmp_path):
    """With the right one cluster/test_on_a_cluster.py gives the address of the cluster itself."""
    with ray_head() as head:
        named = ("--json", "--address", head.address)
        right = {**head.client, "RAY_API_SERVER_ADDRESS": head.job_server}
        done = doctor(*named, cwd=tmp_path, environment=right)
        found = checks(done)
        assert found["ray cluster"]["status"] == found["ray job server"]["status"] == "ok", found
        assert "1 node(s) live" in found["ray cluster"]["found"]
        assert found["ray token"]["found"] == "from RAY_AUTH_TOKEN"
        assert TOKEN not in done.stdout + done.stderr
        done = doctor(*named, cwd=tmp_path, environment={**right, "RAY_AUTH_TOKEN": "another"})
        assert done.returncode == 3
        for name in ("ray cluster", "ray job server"):
            assert "refuses the token" in checks(done)[name]["found"]
        home = {**right, "HOME": str(tmp_path)}  # in which there is no token either
        del home["RAY_AUTH_TOKEN"]
        done = doctor(*named, cwd=tmp_path, environment=home)
        assert done.returncode == 3 and "Traceback" not in done.stderr
        assert checks(done)["ray cluster"]["status"] == "fault"
        assert checks(done)["ray token"]["status"] == "fault"
