"""A run in object storage, as tests make it and look at it."""

import time

import pyarrow.fs as pafs

from haloforge.store import remote
from haloforge.store.layout import IDENTITY, INFO_FILE
from haloforge.store.remote import run_folder
from haloforge.store.shards import ShardWriter
from tests.support.builders.results import judged
from tests.support.servers.object_storage import BUCKET

RUN = f"s3://{BUCKET}/run"


def stored(store, root=f"{BUCKET}/run"):
    """What is in the bucket, but for leases and the run's identity."""
    found = store.get_file_info(pafs.FileSelector(root, recursive=True, allow_not_found=True))
    return {
        each.path.removeprefix(f"{root}/"): store.open_input_stream(each.path).read()
        for each in found
        if each.type == pafs.FileType.File
        and not each.path.endswith(".lease")
        and each.path != f"{root}/{IDENTITY}"
    }


def reopened(monkeypatch, run=RUN):
    """The run's folder for the next driver on this machine, after this one has ended."""
    for each in remote._remotes.values():
        each.lease.leave()
    monkeypatch.setattr(remote, "_remotes", {})
    return run_folder(run)


def elsewhere(monkeypatch, tmp_path, run=RUN):
    """The same on another machine."""
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / f"cache-{time.time_ns()}"))
    return reopened(monkeypatch, run)


def commit(folder, number):
    row = judged(number, 0, "passed")
    with ShardWriter(folder / "cycle_1") as shards:
        shards.add(row.sample, row.verdict)


def adapter(folder):
    made = folder / "made.tmp"
    made.mkdir()
    for name in ("adapter_model.safetensors", "adapter_config.json", INFO_FILE):
        (made / name).write_text(name)
    return made
