"""A run's folder means the model that its summary names, for every command."""

import json
import shutil
from pathlib import Path

import pytest
import yaml

from haloforge.benchmark import served
from haloforge.errors import InputError
from haloforge.export.push import upload_of
from haloforge.model.names import check_model
from haloforge.model.policy import resolve_policy
from haloforge.runtime.default_model import policy_of_run
from haloforge.serve.catalogue import Catalogue
from tests.support.builders.adapters import random_adapter
from tests.support.fakes.session import FakeSession

WEIGHTS = "adapter_model.safetensors"


@pytest.fixture(scope="module")
def adapters(tiny_model, tmp_path_factory):
    folder = tmp_path_factory.mktemp("adapters")
    return [random_adapter(tiny_model, folder / str(seed), seed) for seed in range(3)]


@pytest.fixture
def make_run(adapters, tiny_model, tmp_path, monkeypatch):
    """Makes `models/sft`, and `models/raft` with two cycles that began from `start`."""
    monkeypatch.chdir(tmp_path)

    def make(best=None, start="models/sft"):
        shutil.copytree(adapters[0], "models/sft/final_model")
        for cycle in (1, 2):
            shutil.copytree(adapters[cycle], f"models/raft/cycle_{cycle}_final")
        records = {
            "run.json": {"weights": resolve_policy(start or str(tiny_model)).digest},
            "best.json": {"cycle": best or 0, "model": best and f"cycle_{best}_final"},
        }
        for name, record in records.items():
            Path("models/raft", name).write_text(json.dumps(record))
        config = {"model": str(tiny_model), "raft": {"checkpoint": start}}
        Path("models/raft/config.yaml").write_text(yaml.safe_dump(config))

    return make


def assert_means(run, model):
    """`resolve_policy` serves export, merge, benchmark and --checkpoint."""
    digest = resolve_policy(str(model)).digest
    check_model(run)
    assert resolve_policy(run).digest == policy_of_run(run, Path("new")).digest == digest
    assert Catalogue([run]).find(None).policy.digest == digest
    assert upload_of(run)[WEIGHTS] == Path(model, WEIGHTS).resolve()


def test_a_run_means_its_best_cycle_and_not_its_last(make_run):
    make_run(best=1)
    assert_means("models/raft", "models/raft/cycle_1_final")
    catalogue = Catalogue(["mine=models/raft"])
    assert [*catalogue.models()][:2] == ["mine/best", "mine/latest"]
    assert catalogue.find("mine/best").id == catalogue.find("mine/cycle_1_final").id


def test_a_run_that_got_worse_means_the_model_that_it_began_with(make_run, tmp_path, monkeypatch):
    make_run()
    assert_means("models/raft", "models/sft/final_model")
    catalogue = Catalogue(["models/raft"])
    assert catalogue.adapter(catalogue.find("best").id).adapter.name == "final_model"
    monkeypatch.chdir("models/sft")
    assert_means(str(tmp_path / "models/raft"), "final_model")


def test_a_pipeline_that_got_worse_means_its_sft_model(make_run):
    make_run()
    Path("models/raft/config.yaml").unlink()
    Path("models/seconds.json").write_text("{}")
    Path("models").rename("moved")
    for run in ("moved", "moved/raft"):
        assert_means(run, "moved/sft/final_model")


def test_a_run_that_never_beat_its_base_means_the_base(make_run, tiny_model):
    make_run(start=None)
    policy = resolve_policy("models/raft")
    assert policy.adapter is None and policy.base.path == tiny_model
    catalogue = Catalogue(["models/raft"])
    assert [*catalogue.models()] == ["best", "latest", "cycle_1_final", "cycle_2_final", "tiny"]
    assert catalogue.find(None).id == "tiny" and [*catalogue.bases()] == ["tiny"]
    with pytest.raises(InputError, match="has no adapter, so there is nothing to merge"):
        policy.require_mergeable()
    with pytest.raises(InputError, match=r"no cycle beat .*tiny, .* no trained model to upload"):
        upload_of("models/raft")


def assert_refused(reason):
    for command in (resolve_policy, upload_of, lambda run: Catalogue([run]).models()):
        with pytest.raises(InputError, match=reason):
            command("models/raft")


def test_no_other_model_stands_in_for_a_deleted_best_cycle(make_run):
    make_run(best=1)
    shutil.rmtree("models/raft/cycle_1_final")
    assert_refused("best model, .*cycle_1_final, was deleted")


def test_no_other_model_stands_in_for_the_starting_model(make_run, adapters):
    make_run()
    shutil.copyfile(adapters[2] / WEIGHTS, Path("models/sft/final_model", WEIGHTS))
    assert_refused(r"no cycle beat .*final_model, which RAFT began with, but that has changed")
    shutil.rmtree("models/sft/final_model")
    assert_refused(r"no cycle beat .*models/sft, which RAFT began with")


def test_runs_that_began_from_each_other_are_refused(make_run):
    make_run()
    shutil.copytree("models/raft", "models/second")
    for run, start in (("raft", "second"), ("second", "raft")):
        config = {"model": None, "raft": {"checkpoint": f"models/{start}"}}
        Path("models", run, "config.yaml").write_text(yaml.safe_dump(config))
    assert_refused("no cycle beat")


def test_a_run_that_began_with_the_last_cycle_resumes_with_it(make_run, tmp_path):
    make_run()
    last = resolve_policy("models/raft/cycle_2_final")
    (tmp_path / "stopped").mkdir()
    (tmp_path / "stopped/run.json").write_text(json.dumps({"weights": last.digest}))
    assert policy_of_run("models/raft", tmp_path / "stopped").digest == last.digest


def test_a_benchmark_measures_the_starting_model_once(make_run, monkeypatch):
    make_run()
    monkeypatch.setattr(served, "policy_to_measure", lambda _, name, resumes: resolve_policy(name))
    names = ["models/raft", "models/sft", "models/raft/cycle_2_final"]
    policies = served.policies_to_measure(FakeSession(), names)
    assert [policy.name for policy in policies] == ["models/sft/final_model", names[2]]
