"""A node finds the driver's folders of models, and reads no weights to know them by their name."""

from haloforge.model import places
from haloforge.model.bases import files_digest
from haloforge.model.places import Places, Source


def test_a_folder_named_by_its_digest_is_not_read(tmp_path, monkeypatch):
    (named := tmp_path / "0a1b2c").mkdir()
    elsewhere = Places({named: Source("a-base", "0a1b2c")}, host="the driver's")
    monkeypatch.setattr(places, "files_digest", None)
    assert elsewhere.here(named) == named


def test_any_other_is_known_by_its_files(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    (folder := tmp_path / "model").mkdir()
    (folder / "config.json").write_text("{}")
    elsewhere = Places({folder: Source("a-base", files_digest(folder))}, host="the driver's")
    assert elsewhere.here(folder) == folder
