"""What clients can name: of models, adapters and runs, also while a run goes on."""

import json
import shutil

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.bases import resolve_base
from haloforge.serve.catalogue import Catalogue
from haloforge.stages.preflight import check_serve
from tests.support.builders.adapters import random_adapter


@pytest.fixture(scope="module")
def made(tiny_model, tmp_path_factory):
    """Two adapters on the tiny base, `one` and `two`."""
    folder = tmp_path_factory.mktemp("adapters")
    for seed, name in enumerate(("one", "two")):
        random_adapter(tiny_model, folder / name, seed)
    return folder


def add_cycle(run, cycle, adapter):
    shutil.copytree(adapter, run / f"cycle_{cycle}_final")


@pytest.fixture
def run(tmp_path, made):
    """A RAFT run after its first cycle, and what else lies about in one."""
    folder = tmp_path / "raft"
    (folder / "cycle_1").mkdir(parents=True)
    add_cycle(folder, 1, made / "one")
    return folder


def test_an_adapter_is_served_beside_its_base(made, tiny_model):
    catalogue = Catalogue([str(made / "one")])
    assert list(catalogue.models()) == ["one", "tiny"]
    adapter, base = catalogue.find("one"), catalogue.find("tiny")
    assert adapter.policy.adapter == (made / "one").resolve()
    assert adapter.id == f"tiny:one:{adapter.policy.digest[:12]}"
    assert base.id == "tiny" and base.policy.adapter is None
    assert catalogue.bases()["tiny"].base.path == tiny_model
    assert catalogue.find(None) == adapter, "the first that was named"
    assert catalogue.find(adapter.id) == adapter, "as an answer calls it"
    assert not catalogue.grows


def test_a_run_s_new_adapter_is_there_at_once_and_is_the_latest(run, made):
    catalogue = Catalogue([str(run)])
    assert list(catalogue.models()) == ["latest", "cycle_1_final", "tiny"]
    assert catalogue.grows
    first = catalogue.find("latest")
    assert first.called == "cycle_1_final"
    for cycle in (2, 10):
        add_cycle(run, cycle, made / "two")
        assert catalogue.find(f"cycle_{cycle}_final").policy.digest != first.policy.digest
    catalogue.models(now=True)
    assert catalogue.find("latest").called == "cycle_10_final"
    assert catalogue.adapter(first.id).name.endswith("cycle_1_final"), "requests under way end"


def test_best_is_known_by_what_it_leads_to(run, made):
    add_cycle(run, 2, made / "two")
    (run / "best").symlink_to("cycle_1_final")
    catalogue = Catalogue([str(run)])
    before = catalogue.find("best")
    assert before.id == catalogue.find("cycle_1_final").id
    (run / "best").unlink()
    (run / "best").symlink_to("cycle_2_final")
    catalogue.models(now=True)
    assert catalogue.find("best").id == catalogue.find("cycle_2_final").id != before.id


def test_other_weights_under_a_name_are_another_model(run, made):
    catalogue = Catalogue([str(run)])
    before = catalogue.find("cycle_1_final")
    shutil.rmtree(run / "cycle_1_final")
    add_cycle(run, 1, made / "two")
    catalogue.models(now=True)
    assert catalogue.find("cycle_1_final").id != before.id
    with pytest.raises(InputError, match="was deleted or replaced"):
        catalogue.adapter(before.id)


def test_one_torn_adapter_does_not_hide_the_others(run, made):
    add_cycle(run, 2, made / "two")
    (run / "cycle_2_final" / "haloforge.json").write_text("{")
    catalogue = Catalogue([str(run)])
    assert list(catalogue.models()) == ["latest", "cycle_1_final", "tiny"]
    assert "cycle_2_final/haloforge.json" in catalogue.faults["cycle_2_final"]
    with pytest.raises(
        InputError, match="'cycle_2_final' exists, but failed to load; the server's log"
    ):
        catalogue.find("cycle_2_final")


def test_an_adapter_that_is_being_finished_is_no_model_yet(run, made):
    shutil.copytree(made / "two", run / "cycle_2_final.4711.tmp")
    assert list(Catalogue([str(run)]).models()) == ["latest", "cycle_1_final", "tiny"]


def test_a_run_that_trained_all_weights_names_its_models(tmp_path, tiny_model):
    (tmp_path / "run.json").write_text("{}")
    shutil.copytree(tiny_model, tmp_path / "cycle_1_final")
    with pytest.raises(InputError, match=r"trained all weights, .* serve one .*/cycle_1_final$"):
        Catalogue([str(tmp_path)])


def test_of_a_run_that_is_gone_the_base_is_left(run):
    catalogue = Catalogue([str(run)])
    catalogue.models()
    run.rename(run.with_name("aside"))
    assert list(catalogue.models(now=True)) == ["tiny"]
    with pytest.raises(InputError, match="no model 'latest'; available: tiny"):
        catalogue.find("latest")
    run.with_name("aside").rename(run)
    assert "latest" in catalogue.models(now=True)


def test_another_process_needs_no_more_than_the_bases(run):
    found = Catalogue([str(run)])
    bases = found.bases()
    run.rename(run.with_name("aside"))
    catalogue = Catalogue(found.sources, bases)
    assert list(catalogue.models()) == ["tiny"]
    run.with_name("aside").rename(run)
    assert catalogue.models(now=True)["latest"].id == found.find("latest").id


def test_an_adapter_whose_base_has_changed_is_not_served(run, made):
    add_cycle(run, 2, made / "two")
    info = run / "cycle_2_final" / "haloforge.json"
    info.write_text(json.dumps(json.loads(info.read_text()) | {"base_digest": "0" * 16}))
    catalogue = Catalogue([str(run)])
    assert "cycle_2_final" not in catalogue.models()
    assert "trained on" in catalogue.faults["cycle_2_final"]


def test_bases_are_looked_up_once(run, monkeypatch):
    asked = []

    def resolve(name):
        asked.append(name)
        return resolve_base(name)

    monkeypatch.setattr("haloforge.serve.catalogue.resolve_base", resolve)
    catalogue = Catalogue([str(run)])
    for _ in range(3):
        catalogue.models(now=True)
    assert len(asked) == 1, "the hub would be asked each time"


def test_two_that_come_to_have_one_name_leave_the_first(run, made):
    other = made / "elsewhere" / "cycle_2_final"
    shutil.copytree(made / "two", other, dirs_exist_ok=True)
    catalogue = Catalogue([str(run), str(other)])
    before = catalogue.find("cycle_2_final")
    add_cycle(run, 2, made / "one")
    catalogue.models(now=True)
    assert catalogue.find("cycle_2_final").id != before.id
    assert list(catalogue.faults.values()) == ["another model has this name"]


def test_sources_are_those_of_the_folder_that_they_were_given_in(run, monkeypatch):
    monkeypatch.chdir(run.parent)
    catalogue = Catalogue(["raft", "again=raft"])
    assert catalogue.sources == [str(run), f"again={run}"]


def test_names_can_be_given(run, made, tiny_model):
    given = [f"mine={made / 'one'}", f"coder={tiny_model}", f"a={run}"]
    catalogue = Catalogue(given)
    assert list(catalogue.models()) == ["mine", "coder", "a/latest", "a/cycle_1_final"]
    assert {served.base for served in catalogue.models().values()} == {"coder"}
    assert catalogue.find("a/latest").id.startswith("coder:a/cycle_1_final:")


def test_an_engine_looks_up_no_other_base(run, made, tiny_model, tmp_path, monkeypatch):
    other = changed(tiny_model, tmp_path / "other")
    random_adapter(other, tmp_path / "three", 3)
    given = [str(run), str(tmp_path / "three"), f"mine={made / 'one'}"]
    catalogue = Catalogue(given)
    names = {"tiny": {"cycle_1_final", "latest", "mine", "tiny"}, "other": {"three", "other"}}
    assert set(catalogue.bases()) == set(names)
    monkeypatch.delattr("haloforge.serve.catalogue.resolve_base")
    for name, base in catalogue.bases().items():
        engine = Catalogue(catalogue.sources_of(name), {name: base})
        assert set(engine.models()) == names[name] and not engine.faults


def changed(model, folder):
    """A copy of `model` that is another base."""
    shutil.copytree(model, folder)
    config = json.loads((folder / "config.json").read_text())
    (folder / "config.json").write_text(json.dumps(config | {"rms_norm_eps": 1e-5}))
    return folder


def test_what_cannot_be_served_is_refused_by_name(run, made, tmp_path, tiny_model):
    with pytest.raises(InputError, match="no model to serve"):
        check_serve(load_settings(None, {}))
    with pytest.raises(InputError, match="'a b' is not a valid name"):
        Catalogue([f"a b={made / 'one'}"])
    with pytest.raises(InputError, match="no such folder"):
        Catalogue([str(tmp_path / "none")])
    with pytest.raises(InputError, match="two models are called 'one'"):
        Catalogue([str(made / "one"), f"one={made / 'two'}"]).models()
    with pytest.raises(InputError, match="no model 'gpt-4'; available: one, tiny"):
        Catalogue([str(made / "one")]).find("gpt-4")
    other = changed(tiny_model, tmp_path / "other" / "tiny")
    random_adapter(other, tmp_path / "three", 3)
    with pytest.raises(InputError, match=r"same name as another base model \('tiny'\)"):
        Catalogue([str(made / "one"), str(tmp_path / "three")]).bases()
