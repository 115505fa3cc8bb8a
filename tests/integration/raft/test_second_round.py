"""A user's second round of work, on real engines, verifiers and trainers."""

import json
import subprocess
import sys

import pytest

import haloforge
from haloforge.store.layout import STATISTICS, CycleFolder
from tests.support.builders.tiny import make_scripted_model
from tests.support.processes import wait_until
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
ENDINGS = ["1)\n```", "+1)\n```", "2)\n```", "x)\n```"]
CONFIG = {
    "model": "base",
    "language": "python",
    "rollout": {"engine": "transformers", "dtype": "float32", "max_tokens": 8, "seeded": True},
    "verify": {"rewards": ["style.py:signed"]},
    "train": {"workers": 1, "dtype": "fp32"},
    "raft": {"prompts": "data/train.jsonl", "eval_prompts": "data/validation.jsonl", "cycles": 2},
    "benchmark": {"prompts": "data/test.jsonl", "samples": 8},
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_scripted_model(tmp_path / "base", "```python\nprint(", ENDINGS)
    (tmp_path / "style.py").write_text("def signed(code):\n    return '+' in code\n")
    (tmp_path / "run.yaml").write_text(json.dumps(CONFIG))
    tests = [{"stdin": "", "stdout": "1"}]
    rows = [{"prompt": f"Way {n}.", "language": "python", "tests": tests} for n in range(10)]
    parts = {"train": 0.4, "validation": 0.2, "test": 0.4}
    files = haloforge.split(jsonl(tmp_path / "all.jsonl", rows), "data", parts)
    assert [len(file.read_text().splitlines()) for file in files.values()] == [4, 2, 4]
    return tmp_path


def contents(*folders):
    return {p: p.read_bytes() for folder in folders for p in folder.rglob("*") if p.is_file()}


def test_a_new_rate_goes_on_in_the_same_folder_through_a_kill(project, here):
    command = [sys.executable, "-m", "haloforge", "raft", "train", "--config", "run.yaml"]
    command += ["--output", "run", "--objective", "grpo", "--problems-per-cycle", "2"]
    command += ["--set", "raft.max_staleness=1"]

    def train(*words):
        return subprocess.run([*command, *words], capture_output=True, text=True)

    first = train()
    assert first.returncode == 0 and " signed " in first.stdout, first.stderr
    cycles = [CycleFolder(project / "run", number) for number in (1, 2, 3)]
    earlier = [folder for cycle in cycles[:2] for folder in (cycle.samples, cycle.adapter)]
    before = {
        path: data for path, data in contents(*earlier).items() if "optimizer" not in path.parts
    }
    changed = ["--learning-rate", "1e-4", "--cycles", "5"]
    refused = train(*changed)
    assert refused.returncode == 2
    assert "(--learning-rate: was 5e-05, is now 0.0001); add --with-changes to" in refused.stderr
    with subprocess.Popen([*command, *changed, "--with-changes"]) as driver:
        wait_until(lambda: cycles[2].adapter.is_dir() or driver.poll() is not None, 300, 0.005)
        driver.kill()
    assert driver.returncode == -9
    done = train(*changed, "--with-changes")
    assert done.returncode == 0 and "optimizer is reset" not in done.stderr, done.stderr
    assert "cycle 3: changed --learning-rate: was 5e-05, is now 0.0001" in done.stdout
    assert contents(*earlier) == before
    records = json.loads((project / "run" / STATISTICS).read_text())
    assert [record["selection"]["samples"] for record in records] == [16] * 5
    assert records[2]["learning_rate"] == 1e-4
    assert "changed from cycle 3 on" in (project / "run" / "report.html").read_text()
    shown = here("samples", "run", "--error", "NameError", "--json", "--limit", 500).stdout
    rows = [*map(json.loads, shown.splitlines())]
    assert rows and {(row["code"].strip(), row["scores"]["signed"]) for row in rows} == {
        ("print(x)", 0)
    }


def test_python_has_the_whole_pipeline_on_one_start_of_the_engines(project, here, capsys):
    assert haloforge.validate("data/train.jsonl", model="base", contamination=False)["wrong"] == 0
    with haloforge.session("run.yaml", rollout__max_model_len=256):
        results = haloforge.pipeline(output="slow", sft__data=None)
        with pytest.raises(haloforge.errors.InputError, match="with-changes"):
            haloforge.raft(output="slow/raft", learning_rate=1e-3)
        haloforge.raft(output="fast", learning_rate=1e-3)
        tested = haloforge.benchmark("fast")
    assert capsys.readouterr().err.count("engines: starting") == 1
    assert [*results] == ["base", "raft"] and "signed_score" in tested.measures
    compared = haloforge.compare("slow/raft", "fast")
    assert compared["settings"] == {"raft.learning_rate": {"raft": 5e-5, "fast": 1e-3}}
    assert [[*points] for points in compared["curves"]["pass rate"].values()] == [[1, 2]] * 2
    for form in ("terminal", "markdown", "json") * 2:  # A comparison may replace any earlier one.
        done = here("benchmark", "compare", "slow", "fast", "--format", form, "--output", "both")
        assert done.returncode == 0, done.stderr
        assert "raft.learning_rate" in (project / "both").read_text()
    assert here("report", "slow", "fast").stdout == "comparison.html\n"
    page = (project / "comparison.html").read_text()
    assert "raft.learning_rate" in page and "Signed score" in page
