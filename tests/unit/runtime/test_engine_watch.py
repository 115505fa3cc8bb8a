"""What is noted of engines while they are sampled from: deaths, and when the first token came."""

import dataclasses
import time

import pytest

from haloforge.config import load_settings
from haloforge.rollout.pool import EnginePool
from haloforge.runtime.sampling.engine_watch import EngineWatch, engine_restarts
from haloforge.runtime.session import Session
from tests.support.fakes.session import FakeSession
from tests.support.fakes.sleeping_engine import pool_of
from tests.support.processes import wait_until

SESSION = FakeSession()


@pytest.fixture
def restarts(monkeypatch):
    """How often the engines were restarted, as Ray says: the last number, or None for no answer."""
    said = [0]

    def restarts(pool):
        if said[-1] is None:
            raise RuntimeError("Ray does not answer")
        return said[-1]

    monkeypatch.setattr(EnginePool, "restarts", restarts)
    monkeypatch.setattr(EnginePool, "facts", lambda pool, timeout_s: [])
    return said


def test_those_between_the_stages_count_for_the_next(tmp_path, restarts):
    engine = None
    pool = pool_of([engine])
    with EngineWatch(SESSION, pool, tmp_path / "cycle_1", "toy"):
        restarts.append(1)
    restarts.append(3)  # while it trained
    with EngineWatch(SESSION, pool, tmp_path / "cycle_1" / "eval", "toy"):
        assert engine_restarts(tmp_path / "cycle_1") == 3, "a process that is killed tells nothing"
    assert engine_restarts(tmp_path / "cycle_1" / "eval") == 2
    with EngineWatch(SESSION, pool, tmp_path / "cycle_2", "toy"):
        pass
    assert engine_restarts(tmp_path / "cycle_2") == 0


def test_they_are_told_while_samples_come(tmp_path, restarts, monkeypatch, capsys):
    """Also after a check that failed."""
    monkeypatch.setattr("haloforge.runtime.sampling.engine_watch._CHECK_S", 0.01)
    engine = None
    with EngineWatch(SESSION, pool_of([engine]), tmp_path, "toy") as watch:
        restarts.append(None)
        time.sleep(0.1)
        assert engine_restarts(tmp_path) == 0 and watch.note == ""
        restarts.append(1)
        assert wait_until(lambda: engine_restarts(tmp_path) == 1, 30)
        assert watch.note == "engines restarted: 1"
        monkeypatch.setattr("haloforge.runtime.sampling.engine_watch._CHECK_S", 60)
        time.sleep(0.1)
        restarts.append(2)
    assert engine_restarts(tmp_path) == 2
    assert not capsys.readouterr().err, "the session's OutageWatch explains each loss"


def test_the_first_token_stays_the_first_where_an_engine_is_restarted(
    tmp_path, restarts, monkeypatch
):
    engine = None
    pool = pool_of([engine, engine])
    session = Session(load_settings())
    session.engines._pool = pool
    tokens = [[None, None], [7.0, 5.0], [None, 7.0], [30.0, 40.0]]
    with EngineWatch(SESSION, pool, tmp_path, "toy") as watch:
        for first in tokens:
            told = [{"policy": pool.policy.digest, "first_token_at": each} for each in first]
            told.append({"policy": "another", "first_token_at": 1.0})
            monkeypatch.setattr(pool, "facts", lambda timeout_s, told=told: told)
            watch.check()
    assert session.engines.first_token_at(pool.policy) == 5.0
    another = dataclasses.replace(pool.policy, digest="another")
    assert session.engines.first_token_at(another) is None


@pytest.mark.parametrize("spoilt", [b"", b"{", b"\xff", b"[1]", b"null"])
def test_a_count_that_cannot_be_read_is_none(tmp_path, spoilt):
    (tmp_path / "engine_restarts.json").write_bytes(spoilt)
    assert engine_restarts(tmp_path) == 0
