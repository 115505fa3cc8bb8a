"""Object storage that refuses, breaks off or hangs: nothing that counts is lost, and a run that
cannot go on says so soon."""

import contextlib
import gc
import os
import re
import signal
import threading
import time
import weakref
from io import BytesIO
from types import SimpleNamespace

import pyarrow as pa
import pytest
import torch

from haloforge.errors import InfraError
from haloforge.store import bucket, lease, remote
from haloforge.store.bucket import Bucket
from haloforge.store.layout import INFO_FILE
from haloforge.store.remote import cached_remote_folder, run_folder, upload_logs_if_remote
from haloforge.store.run import move_durably, write_atomic
from haloforge.store.shards import committed_ids
from haloforge.store.storage import filesystem
from haloforge.train.checkpoint import Checkpoints, Position
from tests.support.builders.results import judged
from tests.support.fakes.google_storage import google_storage
from tests.support.servers.object_storage import Way
from tests.support.stored_run import RUN, adapter, commit, elsewhere, reopened, stored


@pytest.fixture(autouse=True)
def soon(monkeypatch):
    """What fails is given up after a moment."""
    monkeypatch.setattr(bucket, "PATIENCE_S", 0.5)


@pytest.fixture
def way(server, store, monkeypatch):
    """To the server, for the clients that are made from now on."""
    with Way(server) as leading:
        monkeypatch.setenv("AWS_ENDPOINT_URL", leading.address)
        yield leading
        leading.opens()
        for each in remote._remotes.values():
            each.lease.leave()
        leading.shutdown()


@pytest.fixture
def google(tmp_path, monkeypatch):
    """The way to Google's storage, and a run's address there."""
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(remote, "_remotes", {})
    monkeypatch.setattr(lease, "_SETTLE_S", 0.0)
    with google_storage() as server, Way(server.address) as leading:
        place = leading.address.removeprefix("http://")
        yield leading, f"gs://anonymous@runs/run?scheme=http&endpoint_override={place}"
        leading.opens()
        for each in remote._remotes.values():
            each.lease.leave()
        leading.shutdown()


def refuses(fault, pattern):
    """Every upload whose path is like this."""
    return lambda method, path: fault if method in "PUT POST" and re.search(pattern, path) else None


def adapts(folder):
    move_durably(adapter(folder), folder / "cycle_1_final")


def checkpoints(folder):
    return Checkpoints(remote.checkpoints_of(folder), "run", 2)


def checks(folder):
    checkpoints(folder).save(Position(3), {"a": torch.zeros(3)}, [])


def samples(folder):
    return committed_ids(folder / "cycle_1")


def ids(*numbers):
    return {judged(number, 0, "passed").sample["sample_id"] for number in numbers}


def begun(run):
    folder = run_folder(run)
    write_atomic(folder / "run.json", "{}")
    commit(folder, 0)
    return folder


@pytest.mark.parametrize(
    ("does", "fault", "refused"),
    [
        (lambda folder: commit(folder, 1), 503, "/samples/"),
        (lambda folder: commit(folder, 1), "cut", "/verdicts/"),
        (lambda folder: commit(folder, 1), 403, "/commits/"),
        (adapts, 503, "adapter_model"),
        (adapts, 403, "partial"),
        (checks, 503, "safetensors"),
        (checks, "cut", "manifest"),
    ],
)
def test_a_refused_upload_of_each_kind_ends_the_run_which_goes_on_later(
    way, store, monkeypatch, tmp_path, does, fault, refused
):
    folder = begun(RUN)
    way.fails = refuses(fault, refused)
    with pytest.raises(InfraError, match=rf"^{RUN}[^\n]*: cannot be written \([^\n]+\)$"):
        does(folder)
    way.opens()
    again = elsewhere(monkeypatch, tmp_path)
    assert samples(again) == ids(0) and not (again / "cycle_1_final").exists()
    assert not any(name.startswith("cycle_1_final") for name in stored(store))
    assert checkpoints(again).latest() is None
    does(again)
    there = elsewhere(monkeypatch, tmp_path)
    assert samples(there) == (ids(0) if does in (adapts, checks) else ids(0, 1))
    assert (there / "cycle_1_final" / INFO_FILE).is_file() == (does is adapts)
    assert not any(name.endswith(remote.PARTIAL) for name in stored(store))
    assert (checkpoints(there).latest() is not None) == (does is checks)


def test_one_that_is_refused_for_a_moment_is_tried_again(way, monkeypatch, tmp_path):
    monkeypatch.setattr(bucket, "PATIENCE_S", 30.0)
    folder = begun(RUN)
    way.fails = lambda method, path: 503 if method == "PUT" and way.in_vain < 5 else None
    commit(folder, 1)
    adapts(folder)
    assert way.in_vain == 5
    there = elsewhere(monkeypatch, tmp_path)
    assert samples(there) == ids(0, 1) and (there / "cycle_1_final" / INFO_FILE).is_file()


def test_a_slow_answer_is_waited_for(way):
    folder = begun(RUN)
    slow = iter([4, *[0] * 99])  # by itself the client waits 3 seconds
    way.fails = lambda method, path: time.sleep(next(slow))
    commit(folder, 1)
    assert samples(folder) == ids(0, 1) and next(slow) == 0


def test_a_storage_that_is_gone_is_waited_for_once_and_for_logs_not_at_all(way, monkeypatch):
    monkeypatch.setattr(bucket, "PATIENCE_S", 3.0)
    folder = begun(RUN)
    waits = []
    clock = SimpleNamespace(monotonic=lambda: sum(waits), sleep=waits.append)
    monkeypatch.setattr(bucket, "time", clock)

    def seconds(does):
        began = clock.monotonic()
        with pytest.raises(InfraError, match="cannot be written"):
            does()
        return clock.monotonic() - began

    way.fails = refuses("cut", "")
    (folder / "logs").mkdir()
    (folder / "logs/raft.jsonl").write_text("{}\n")
    assert seconds(lambda: upload_logs_if_remote(folder / "logs")) == 0
    assert seconds(lambda: commit(folder, 1)) >= 3, "what counts is waited for all the same"
    asked = way.in_vain
    assert seconds(lambda: commit(folder, 1)) == 0 and way.in_vain == asked


def test_a_run_in_google_s_storage_loses_nothing_either(google, monkeypatch, tmp_path):
    way, run = google
    folder = begun(run)
    adapts(folder)
    checks(folder)
    for fault, refused in ((503, "samples"), (403, "commits"), ("cut", "verdicts")):
        way.fails = refuses(fault, refused)
        with pytest.raises(InfraError, match=r"^gs://anonymous@runs/run[^\n]*: cannot be written"):
            commit(folder, 1)
        way.opens()
        folder = elsewhere(monkeypatch, tmp_path, run)
        assert samples(folder) == ids(0)
    commit(folder, 1)
    remote.delete_if_remote(folder / "cycle_1_final")
    there = elsewhere(monkeypatch, tmp_path, run)
    assert samples(there) == ids(0, 1) and not (there / "cycle_1_final").exists()
    assert checkpoints(there).steps() == [3] and checkpoints(there).latest().position.step == 3
    checkpoints(there).clear()
    assert checkpoints(there).steps() == []
    assert remote.archive_stored(there).startswith("gs://anonymous@runs/run.old-1?")
    assert not (there / "cycle_1").exists()


def test_google_s_storage_that_does_not_answer_is_not_waited_for_for_minutes(google, monkeypatch):
    way, run = google
    folder = begun(run)
    monkeypatch.setattr(bucket, "_BASE_TIMEOUT_S", 0.5)
    way.fails = lambda method, path: "hang"
    with pytest.raises(InfraError, match=r"cannot be written \(the storage service gave no answer"):
        commit(folder, 1)
    monkeypatch.setattr(lease, "_RELEASE_WAIT_S", 0.5)
    [mine] = remote._remotes.values()
    mine.lease.leave()
    assert mine.lease._renewer.is_alive(), "it waited until the storage's client gave up"


@pytest.mark.parametrize("place", ["s3", "gs"])
def test_a_model_has_its_subfolders(place, request, monkeypatch, tmp_path):
    address = f"{RUN}-model" if place == "s3" else request.getfixturevalue("google")[1]
    if place == "s3":
        request.getfixturevalue("store")
    where = Bucket(address, *filesystem(address))
    for name in ("config.json", "1_Pooling/config.json", "a/b/c.txt", "a/empty.txt"):
        where.upload(BytesIO(name.encode() * (name != "a/empty.txt")), f"{where.root}/{name}")
    model = cached_remote_folder(address)
    assert (model / "1_Pooling/config.json").read_text() == "1_Pooling/config.json"
    assert len([path for path in model.rglob("*") if path.is_file()]) == 4


def test_a_large_file_goes_in_parts_and_not_all_of_it_into_memory(store, tmp_path, monkeypatch):
    monkeypatch.setattr(bucket, "_UPLOAD_PART_BYTES", 10 * 2**20)
    (path := tmp_path / "large").write_bytes(bytes(range(256)) * (45 * 2**12))
    where = Bucket(RUN, *filesystem(RUN))
    before, most = pa.total_allocated_bytes(), [0]
    over = threading.Event()

    def watch():
        while not over.wait(0.002):
            most[0] = max(most[0], pa.total_allocated_bytes() - before)

    watching = threading.Thread(target=watch)
    watching.start()
    with path.open("rb") as file:
        info = where.upload(file, f"{where.root}/large")
    over.set()
    watching.join()
    assert info.size == 45 * 2**20 and 0 < most[0] <= 21 * 2**20
    where.download({"large": info.size}, tmp_path / "there")
    assert (tmp_path / "there/large").read_bytes() == path.read_bytes()


def test_a_large_file_comes_in_few_requests(way, tmp_path, monkeypatch):
    monkeypatch.setattr(bucket, "_DOWNLOAD_PART_BYTES", 2**20)
    where, text = Bucket(RUN, *filesystem(RUN)), bytes(range(256)) * 2**14 + b"the end"
    where.upload(BytesIO(text), f"{where.root}/large")
    asked = []
    way.fails = lambda method, path: asked.append(method)
    where.download({"large": len(text)}, tmp_path / "there")
    assert (tmp_path / "there/large").read_bytes() == text
    assert asked.count("GET") == 5


def test_a_copy_that_is_as_it_was_stored_is_not_fetched_again(way, monkeypatch):
    folder = begun(RUN)
    way.fails = lambda method, path: 503 if method == "GET" and "cycle_1" in path else None
    assert reopened(monkeypatch) == folder and samples(folder) == ids(0)
    assert way.in_vain == 0


def test_logs_are_kept_here_until_they_are_stored_with_all_their_folders(
    way, monkeypatch, tmp_path, store
):
    folder = begun(RUN)
    for name in ("raft.jsonl", "wandb/offline-run-1/run-1.wandb", "wandb/offline-run-1/files/a"):
        (folder / "logs" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "logs" / name).write_text("1")
    upload_logs_if_remote(folder / "logs")
    way.fails = refuses(503, "logs")
    (folder / "logs/raft.jsonl").write_text("12")
    (folder / "logs/wandb/later").write_text("1")
    with pytest.raises(InfraError):
        upload_logs_if_remote(folder / "logs", last=True)
    way.opens()
    again = reopened(monkeypatch)
    upload_logs_if_remote(again / "logs")
    logs = {name: text for name, text in stored(store).items() if name.startswith("logs/")}
    assert logs == {
        "logs/raft.jsonl": b"12",
        "logs/wandb/later": b"1",
        "logs/wandb/offline-run-1/run-1.wandb": b"1",
        "logs/wandb/offline-run-1/files/a": b"1",
    }
    there = elsewhere(monkeypatch, tmp_path)
    assert (there / "logs/wandb/offline-run-1/files/a").read_text() == "1"
    remote.archive_stored(there)
    assert not (there / "logs").exists()


def test_what_fails_holds_nothing_of_its_callers(store):
    """What Ray Data has open would be closed when Python ends, which starts a Ray anew."""
    where, held = Bucket(RUN, *filesystem(RUN)), []

    def fails():
        raise OSError("refused")

    def asks():
        held.append(weakref.ref(thing := set()))
        where.ask(fails)
        return thing

    gc.disable()
    try:
        for _ in range(2):  # the second time it was given up already
            with contextlib.suppress(InfraError):
                asks()
    finally:
        gc.enable()
    assert [each() for each in held] == [None, None]


def test_ctrl_c_waits_for_an_upload_so_that_no_half_of_it_is_left(store):
    where, sent = Bucket(RUN, *filesystem(RUN)), []

    def send():
        os.kill(os.getpid(), signal.SIGINT)
        time.sleep(0.3)
        sent.append(where.upload(BytesIO(b"new"), f"{where.root}/a"))

    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # ignored in the background
    try:
        with pytest.raises(KeyboardInterrupt):
            where.ask(send, "written")
    finally:
        signal.signal(signal.SIGINT, before)
    assert sent and stored(store) == {"a": b"new"}
