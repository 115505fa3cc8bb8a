"""Run folders in object storage: what counts there after any stop."""

import gzip
import json
from itertools import pairwise
from pathlib import Path

import pytest

from haloforge.errors import InfraError, InputError
from haloforge.store import bucket, remote
from haloforge.store.layout import INFO_FILE
from haloforge.store.outputs import archive
from haloforge.store.remote import (
    PARTIAL,
    Remote,
    address_of,
    checkpoints_of,
    fetch,
    run_folder,
    upload_if_remote,
)
from haloforge.store.run import move_durably, open_run, write_atomic
from haloforge.store.shards import (
    ShardWriter,
    archive_corrupt,
    committed_ids,
    compact,
    read_judged,
)
from tests.support.builders.results import POLICY, judged, passing
from tests.support.fakes.raft_stand_in import watched
from tests.support.servers.object_storage import BUCKET
from tests.support.stored_run import RUN, adapter, commit, elsewhere, reopened, stored

pytestmark = pytest.mark.slow


def test_a_path_is_itself(tmp_path):
    assert run_folder(tmp_path) == tmp_path and run_folder("runs/x") == Path("runs/x")
    assert address_of(tmp_path) is None
    upload_if_remote(tmp_path / "x")  # nothing to do


def test_what_is_written_is_stored_and_found_elsewhere(folder, store, tmp_path, monkeypatch):
    write_atomic(folder / "a/run.json", "1")
    write_atomic(folder / "a/run.json", "2")
    assert stored(store) == {"a/run.json": b"2"}
    assert address_of(folder / "a/run.json") == f"{RUN}/a/run.json"
    other = elsewhere(monkeypatch, tmp_path)
    assert other != folder and (other / "a/run.json").read_text() == "2"


def test_the_run_itself_has_the_address_that_was_given(store, server):
    options = f"?endpoint_override={server}&region=us-east-1"
    for given in (RUN, f"{RUN}-2{options}"):
        folder = run_folder(given)
        assert address_of(folder) == remote.displayed_location(folder) == given
        place, mark, after = given.partition("?")
        assert address_of(folder / "a") == f"{place}/a{mark}{after}"
        assert checkpoints_of(folder) == f"{place}.checkpoints{mark}{after}"


def test_what_no_run_made_is_neither_copied_nor_written_to(store):
    with store.open_output_stream(f"{BUCKET}/run/precious.parquet") as stream:
        stream.write(b"mine")
    with pytest.raises(InputError, match=f"{RUN}: holds 'precious.parquet', and is not a"):
        run_folder(RUN)
    assert stored(store) == {"precious.parquet": b"mine"}


def test_an_upload_adds_to_the_index_which_spares_fetching_again(folder, monkeypatch):
    index = folder / remote.INDEX
    inode, sizes = index.stat().st_ino, []
    for name in "abcd":
        write_atomic(folder / f"{name}.json", name)
        sizes.append(index.stat().st_size)
    assert index.stat().st_ino == inode and len({*(b - a for a, b in pairwise(sizes))}) == 1
    whole = {}
    for line in index.read_text().splitlines():
        whole |= json.loads(line)
    fetched = []
    monkeypatch.setattr(bucket.Bucket, "download", lambda _, sizes, folder: fetched.append(sizes))
    cut_off, of_the_first_release = index.read_text() + '{"e.js', json.dumps(whole)
    for text in (cut_off, of_the_first_release):
        index.write_text(text)
        assert reopened(monkeypatch) == folder
    assert fetched == [{}, {}]


def test_what_did_not_get_there_does_not_count(folder, store, tmp_path, monkeypatch):
    write_atomic(folder / "kept.json", "1")
    (folder / "late.json").write_text("made here, and the process was killed")
    (folder / "kept.json").write_text("2")
    again = reopened(monkeypatch)
    assert again == folder and not (folder / "late.json").exists()
    assert {*stored(store)} == {"kept.json"}


def test_samples_are_committed_there_and_compacted(folder, store, tmp_path, monkeypatch):
    rows = [judged(number, 0, "passed") for number in range(4)]
    for row in rows:
        with ShardWriter(folder / "cycle_1") as shards:
            shards.add(row.sample, row.verdict)
    names = {name for name in stored(store) if "commits/" in name}
    assert len(names) == 4
    compact(folder / "cycle_1", least=4)
    names = {name for name in stored(store) if "commits/" in name}
    assert len(names) == 1
    other = elsewhere(monkeypatch, tmp_path)
    assert committed_ids(other / "cycle_1") == {row.sample["sample_id"] for row in rows}
    assert [row.sample for row in read_judged(other / "cycle_1")] == [row.sample for row in rows]


def test_a_run_is_set_aside_and_another_begins(folder, store, tmp_path, monkeypatch):
    for number in (1, 2):
        open_run(folder, {"seed": number}, fresh=True)
        write_atomic(folder / "cycle_1/x.json", str(number))
    assert stored(store, f"{BUCKET}/run.old-2")["cycle_1/x.json"] == b"1"
    assert stored(store)["cycle_1/x.json"] == b"2"
    assert archive(folder) == f"{RUN}.old-3"
    assert not stored(store)
    inner = run_folder(RUN) / "cycle_2_final"
    move_durably(adapter(folder), inner)
    aside = archive(inner)
    assert Path(aside).name == "cycle_2_final.old-1"
    assert {name.split("/")[0] for name in stored(store)} == {"cycle_2_final.old-1"}


def test_a_move_aside_that_stopped_leaves_nothing_that_counts(folder, store, tmp_path, monkeypatch):
    for name in "abc":
        write_atomic(folder / f"{name}.json", name)
    deleted = []

    class Stopped(BaseException):
        pass

    def stops(self, names):
        deleted.extend(names)
        raise Stopped

    with monkeypatch.context() as patch, pytest.raises(Stopped):
        patch.setattr(Remote, "_delete", stops)
        archive(folder)
    assert len(deleted) == 5
    assert {*stored(store)} == {"a.json", "b.json", "c.json", PARTIAL}
    other = elsewhere(monkeypatch, tmp_path)
    assert not [path for path in other.rglob("*") if path.suffix == ".json" and path.name in "abc"]
    assert stored(store) == {} and len(stored(store, f"{BUCKET}/run.old-1")) == 3


def test_a_spoilt_commit_is_set_aside_there(folder, store, tmp_path, monkeypatch):
    commit(folder, 0)
    commit(folder, 1)
    [shard] = (folder / "cycle_1/samples").glob("000001*.parquet")
    with store.open_output_stream(f"{BUCKET}/run/cycle_1/samples/{shard.name}") as stream:
        stream.write(b"PAR1 spoilt")
    other = elsewhere(monkeypatch, tmp_path)
    assert len(archive_corrupt(other / "cycle_1")) == 1
    kept = {judged(1, 0, "passed").sample["sample_id"]}
    assert committed_ids(other / "cycle_1") == kept
    third = elsewhere(monkeypatch, tmp_path)
    assert committed_ids(third / "cycle_1") == kept
    torn = {name for name in stored(store) if name.endswith(".torn")}
    assert {name.split("/")[1] for name in torn} == {"samples", "verdicts", "commits"}
    commit(third, 0)
    assert len(committed_ids(third / "cycle_1")) == 2


def test_a_file_that_only_ends_like_the_mark_breaks_nothing(folder, store, tmp_path, monkeypatch):
    for name in ("a/notes.partial", "a/kept.json"):
        write_atomic(folder / name, "1")
    other = elsewhere(monkeypatch, tmp_path)
    assert (other / "a/kept.json").is_file() and (other / "a/notes.partial").is_file()
    remote.delete_if_remote(other / "a")
    assert stored(store) == {}


def test_the_best_cycle_is_named_there(folder, tmp_path, monkeypatch):
    watch, _ = watched(folder, [passing([right], 10) for right in (4, 6)], monkeypatch)
    (folder / "cycle_1_final").mkdir()
    for cycle in range(2):
        watch.score(POLICY, cycle)
        watch.link_best()
    assert (folder / "best").is_symlink()
    other = elsewhere(monkeypatch, tmp_path)
    told = json.loads((other / "best.json").read_text())
    assert told == {"cycle": 1, "model": "cycle_1_final", "pass@1": 0.6}


@pytest.mark.parametrize("stop", range(8), ids=lambda stop: f"before the write {stop + 1}")
def test_a_kill_at_any_write_loses_no_commit_and_doubles_none(
    folder, store, tmp_path, monkeypatch, stop
):
    """Two commits of samples, verdicts and manifest each, then both put together."""

    class Killed(BaseException):
        pass

    writes = 0

    def counted(done):
        def does(self, *given):
            nonlocal writes
            if writes == stop:
                raise Killed
            writes += 1
            done(self, *given)

        return does

    def work(run):
        known = committed_ids(run / "cycle_1")
        for number in range(2):
            if judged(number, 0, "passed").sample["sample_id"] not in known:
                commit(run, number)
        compact(run / "cycle_1", least=2)

    with monkeypatch.context() as patch, pytest.raises(Killed):
        patch.setattr(Remote, "push", counted(Remote.push))
        patch.setattr(Remote, "remove", counted(Remote.remove))
        work(folder)
    counting = {name for name in stored(store) if "/commits/" in name}
    other = elsewhere(monkeypatch, tmp_path)
    whole = [row.sample["sample_id"] for row in read_judged(other / "cycle_1")]
    assert len(whole) == min(2, stop // 3) and len(set(whole)) == len(whole)
    assert len(counting) >= len(whole) > 0 or stop < 3
    work(other)
    third = elsewhere(monkeypatch, tmp_path)
    rows = [row.sample["sample_id"] for row in read_judged(third / "cycle_1")]
    assert sorted(rows) == sorted(judged(n, 0, "passed").sample["sample_id"] for n in range(2))
    assert len([name for name in stored(store) if "/commits/" in name]) == 1


def test_a_store_that_is_gone_is_one_line(folder, monkeypatch, tmp_path):
    [there] = remote._remotes.values()
    there._root = "no-such-bucket/run"
    monkeypatch.setattr(bucket, "PATIENCE_S", 0.0)
    with pytest.raises(InfraError, match=rf"^{RUN}: cannot be written \(") as told:
        write_atomic(folder / "a.json", "1")
    assert "\n" not in str(told.value)


def test_a_folder_is_fetched_once(folder, tmp_path):
    move_durably(adapter(folder), folder / "cycle_1_final")
    address = address_of(folder / "cycle_1_final")
    assert address == f"{RUN}/cycle_1_final"
    for _ in range(2):
        got = fetch(address, tmp_path / "node" / "abc")
        assert (got / INFO_FILE).read_text() == INFO_FILE
    assert {path.name for path in (tmp_path / "node").iterdir()} == {"abc", "abc.lock"}


def put(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def files_in(root):
    return {str(p.relative_to(root)): p.read_text() for p in root.rglob("*") if p.is_file()}


IN_MID_UPLOAD = {
    "a/run.json": '{"what": "raft"}',
    f"a/cycle_3_final/{PARTIAL}": "",
    "a/cycle_3_final/adapter_model.safetensors": "weights",
}
BENCHMARKS = {
    "base/mbpp/run.json": '{"what": "benchmark"}',
    "base/mbpp/results.json": "{}",
    "raft/mbpp/run.json": '{"what": "benchmark"}',
}


@pytest.mark.parametrize("mistyped", ["runs", "runs/a/cycle_3_final"])
def test_an_output_above_or_inside_another_run_deletes_nothing(store, tmp_path, mistyped):
    put(tmp_path / "runs", IN_MID_UPLOAD)
    with pytest.raises(InputError, match="is not a haloforge run; use an empty location"):
        run_folder(f"file://{tmp_path}/{mistyped}")
    assert files_in(tmp_path / "runs") == IN_MID_UPLOAD
    assert len(list(tmp_path.rglob("adapter_model.safetensors"))) == 1  # nor is it downloaded


def test_benchmarks_of_several_models_resume_in_their_subfolders(store, tmp_path):
    half_archived = {f"raft/mbpp.old-1/{PARTIAL}": "", "raft/mbpp.old-1/config.yaml": ""}
    put(tmp_path / "scores", BENCHMARKS | half_archived)
    with pytest.raises(InputError, match="is not a haloforge run"):
        run_folder(f"file://{tmp_path}/scores")
    folder = run_folder(f"file://{tmp_path}/scores", of_benchmarks=True)
    assert files_in(folder).keys() == {*BENCHMARKS, remote.INDEX}


@pytest.mark.parametrize("other", [IN_MID_UPLOAD, {"data.jsonl": ""}, {"base/mbpp/.lease": "{}"}])
def test_benchmarks_share_their_output_with_nothing_else(store, tmp_path, other):
    put(tmp_path / "scores", BENCHMARKS | other)
    with pytest.raises(InputError, match=f"holds '{min(other)}', and is not a haloforge run"):
        run_folder(f"file://{tmp_path}/scores", of_benchmarks=True)
    assert files_in(tmp_path / "scores") == BENCHMARKS | other


def test_a_compressed_file_is_stored_and_fetched_as_it_is(folder, store, tmp_path):
    packed = gzip.compress(b"tokens" * 100)
    made = adapter(folder)
    (made / "vocabulary.gz").write_bytes(packed)
    move_durably(made, folder / "cycle_1_final")
    with store.open_input_file(f"{BUCKET}/run/cycle_1_final/vocabulary.gz") as file:
        assert file.read() == packed
    fetched = fetch(f"{RUN}/cycle_1_final", tmp_path / "node" / "abc")
    assert (fetched / "vocabulary.gz").read_bytes() == packed
