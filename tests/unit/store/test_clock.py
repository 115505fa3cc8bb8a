"""Seconds by stage, over the sittings of a run."""

import pytest

from haloforge.errors import InfraError, InputError
from haloforge.store import clock as clocks
from haloforge.store.clock import StageTimer
from tests.support.processes import wait_until


def failing(error):
    raise error


def test_sittings_add_up_and_a_refused_one_does_not_count(tmp_path):
    path = tmp_path / "seconds.json"
    assert StageTimer(path).time("sft", lambda: "result") == "result"
    first = StageTimer(path).seconds["sft"]
    with pytest.raises(KeyboardInterrupt):
        StageTimer(path).time("sft", lambda: failing(KeyboardInterrupt()))
    stopped = StageTimer(path).seconds["sft"]
    assert stopped > first > 0
    with pytest.raises(InputError):
        StageTimer(path).time("sft", lambda: failing(InputError("another run is here")))
    assert StageTimer(path).seconds == {"sft": stopped}


def test_what_a_kill_ends_counts_too(tmp_path, monkeypatch):
    """Seconds are on the disk while the stage goes on, and taken back where it is refused."""
    monkeypatch.setattr(clocks, "KEEP_S", 0.01)
    path = tmp_path / "seconds.json"
    StageTimer(path).note("earlier", 2.0)

    def of_train():
        return StageTimer(path).seconds.get("train", 0.0)

    def more_than(seconds):
        assert wait_until(lambda: of_train() > seconds, 10)
        return of_train()

    def seen():
        """Once more than when it is first looked at: it was written again."""
        return more_than(more_than(0.0))

    inside = StageTimer(path).time("train", seen)
    total = StageTimer(path).seconds
    assert total["earlier"] == 2.0 and total["train"] > inside
    assert StageTimer(path).time("train", seen) > total["train"]
    total = StageTimer(path).seconds

    def refused():
        assert wait_until(lambda: StageTimer(path).seconds != total, 10)
        raise InputError("another run is here")

    with pytest.raises(InputError):
        StageTimer(path).time("train", refused)
    assert StageTimer(path).seconds == total


def test_a_sitting_that_is_refused_writes_nothing_over_another_s(tmp_path):
    path = tmp_path / "seconds.json"
    first = StageTimer(path)

    def refused():
        first.note("sft", 5.0)  # by the process that is at work
        raise InputError("another process is at work here")

    with pytest.raises(InputError):
        StageTimer(path).time("sft", refused)
    assert StageTimer(path).seconds == {"sft": 5.0}


@pytest.mark.parametrize("torn", [b"", b'{"sft": 1', b"12", b"\xff\xfe"])
def test_a_torn_file_is_set_aside_and_counting_begins_anew(tmp_path, torn):
    path = tmp_path / "seconds.json"
    path.write_bytes(torn)
    clock = StageTimer(path)
    assert clock.seconds == {}
    clock.note("first", 2.0)
    assert StageTimer(path).seconds == {"first": 2.0}
    assert (tmp_path / "seconds.json.torn").read_bytes() == torn


def test_storage_that_refuses_what_it_took_so_far_ends_no_stage(tmp_path, monkeypatch):
    monkeypatch.setattr(clocks, "KEEP_S", 0.01)
    refused = []

    def refuses(self, seconds):
        refused.append(seconds)
        raise InfraError("refused")

    clock = StageTimer(tmp_path / "seconds.json")
    monkeypatch.setattr(StageTimer, "_write", refuses)
    with pytest.raises(InfraError, match="refused"):
        clock.time("a", lambda: wait_until(lambda: len(refused) > 2, 10))
    assert len(refused) > 3
