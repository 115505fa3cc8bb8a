"""What commit 445cfa7 stored opens and resumes: a RAFT run of one cycle and a benchmark of its
adapter, made by it with a random model (`tests/released`, where RELEASED stands for its folder)."""

import json
import shutil

import pytest

from haloforge.benchmark.results import read_result
from haloforge.model.policy import resolve_policy
from haloforge.store.shards import read_judged
from tests.support.paths import ROOT
from tests.support.runs import sample_ids


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    folder = tmp_path_factory.mktemp("released")
    shutil.copytree(ROOT / "tests" / "released" / "445cfa7", folder, dirs_exist_ok=True)
    for path in [*folder.rglob("haloforge.json"), *folder.rglob("config.yaml")]:
        path.write_text(path.read_text().replace("RELEASED", str(folder)))
    return folder


def test_it_is_read_whole(released):
    judged = list(read_judged(released / "raft" / "cycle_1"))
    assert [row.verdict["outcome"] for row in judged] == ["passed"] * 4
    assert {row.sample.get("token_ids") for row in judged} == {None}
    assert read_result(released / "benchmark").measures["pass@1"].mean == 1
    policy = resolve_policy(str(released / "raft" / "cycle_1_final"))
    assert policy.digest == json.loads((released / "benchmark" / "run.json").read_text())["weights"]


def test_commands_show_it(released, here):
    def told(*words):
        done = here(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    lines = told("samples", released / "raft", "--kept", "--json").splitlines()
    assert [json.loads(line)["outcome"] for line in lines] == ["passed"] * 2
    report = json.loads(told("report", released / "raft", "--json"))["report"]
    assert "cycle 1" in (released / "raft" / report).read_text()
    again = shutil.copytree(released / "benchmark", released / "again")
    compared = json.loads(told("benchmark", "compare", released / "benchmark", again, "--json"))
    assert compared["warnings"] == []


def test_it_resumes(released, here):
    before = sample_ids(released / "raft")
    command = ["raft", "train", "--model", released / "base", "--output", released / "raft"]
    command += ["--prompts", released / "problems.jsonl", "--cycles", 2, "--samples-per-prompt", 2]
    for setting in (
        "rollout.engine=transformers",
        "rollout.max_tokens=64",
        "rollout.max_model_len=512",
        "train.lora.rank=1",
        "train.lora.target_modules=[q_proj]",
        "train.epochs=1",
    ):
        command += ["--set", setting]
    done = here(*command)
    assert done.returncode == 0, done.stderr
    after = sample_ids(released / "raft")
    assert before.keys() < after.keys() and len(after) == 8 and set(after.values()) == {1}
    assert (released / "raft" / "cycle_2_final" / "adapter_model.safetensors").exists()
