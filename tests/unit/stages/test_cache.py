"""`halo-forge cache` deletes only what no run uses and what can be made again."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from haloforge.cli.cache import cache_group
from haloforge.errors import ResourceError
from haloforge.stages import cache
from haloforge.verify.storage.shared_files import share_files, shared_folder
from haloforge.verify.storage.snapshots import local_snapshot, name_environment

OLD, RECENT, NAMED, REPLACED = (
    f"snapshots/{kind}/{number:016}"
    for number, kind in enumerate(("projects", "databases", "environments", "environments"))
)
INCOMPLETE = f"{OLD}.77.tmp"


@pytest.fixture
def root(tmp_path, monkeypatch):
    root = tmp_path / "cache"
    monkeypatch.setenv("HALOFORGE_CACHE", str(root))
    monkeypatch.setattr(cache, "MIRRORS", tmp_path / "tools")
    for name in (OLD, RECENT, NAMED, REPLACED, INCOMPLETE, "runs", "../tools/root"):
        (root / name).mkdir(parents=True)
        (root / name / "file").write_bytes(bytes(1000))
        os.utime(root / name, (0, time.time() - (2 if name == RECENT else 40) * 86400))
    name_environment("mine", root / NAMED)
    return root


def entries(*words):
    printed = CliRunner().invoke(cache_group, [*words, "--json"], catch_exceptions=False).stdout
    return {Path(entry["path"]): entry for entry in json.loads(printed)["entries"]}


def test_old_snapshots_and_mirrors_are_pruned(root):
    mirror, original = root.parent / "tools/root", root.parent / "original"
    original.mkdir()
    (original / "python").write_text("a tool")
    (mirror / "python").hardlink_to(original / "python")
    (mirror / "lib").symlink_to(original)
    listed = entries("list")
    assert (listed[root / OLD]["bytes"], listed[root / OLD]["unused_days"]) == (1000, 40)
    stale = {root / OLD, root / REPLACED, root / INCOMPLETE, mirror}
    assert entries("prune", "--dry-run").keys() == entries("prune").keys() == stale
    assert entries("list").keys() == listed.keys() - stale
    assert entries("prune", "--older-than", "0").keys() == {root / RECENT}
    assert (original / "python").is_file() and (root / "runs/file").is_file()


def test_a_use_makes_a_snapshot_recent(root):
    use = "from haloforge.verify.storage.snapshots import local_snapshot\n"
    use += f"local_snapshot({str(root / OLD)!r})"
    subprocess.run([sys.executable, "-c", use], check=True)
    assert root / OLD not in entries("prune") and (root / OLD).is_dir()


def test_nothing_is_deleted_during_a_run(root):
    local_snapshot(str(root / RECENT))
    with pytest.raises(ResourceError, match="is in use"):
        entries("prune")
    assert (root / OLD).is_dir()


def test_a_shared_file_goes_with_the_last_snapshot_that_has_it(root):
    (root / OLD / "own").write_text("only here")
    for name in (OLD, NAMED):
        share_files(root / name)
    assert entries("list")[shared_folder()]["bytes"] == 1009
    assert entries("prune", "--older-than=0")[shared_folder()]["bytes"] == 9
    [kept] = shared_folder().iterdir()
    assert kept.samefile(root / NAMED / "file")
