"""What a session tells its engines, and its user about them."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from haloforge.config import load_settings
from haloforge.errors import ResourceError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.rollout.engine import EngineSpec
from haloforge.runtime.placement_line import placement_line
from haloforge.runtime.session import Session
from haloforge.system.placement import Cluster, place

BASE = Base("base", "base", Path("base"), "base")
POLICY = Policy("tuned", BASE, None, "tuned")


@pytest.mark.parametrize(("gpus", "sleeps"), [(0, 0), (1, 1), (2, 0)])
def test_engines_rest_only_where_they_share_gpus(gpus, sleeps):
    session, slept = Session(load_settings()), list[int]()
    session.room._placement = place(Cluster(8, gpus, 8), 1)
    session.engines.sleep()  # none was started
    session.engines._pool = SimpleNamespace(engines=[None], sleep=lambda: slept.append(1))
    session.engines.sleep()
    assert len(slept) == sleeps


def test_an_engine_that_is_lost_is_told(capsys):
    session = Session(load_settings(assignments=["ray.check_memory=false"]))

    class Pool:
        engines: list[Any] = ["first", "second"]
        spec = EngineSpec(BASE, session.settings.rollout, ())

        def set_policy(self, policy):
            self.engines.remove("first")
            return 0.0

    session.engines._pool = Pool()
    session.engines.load(POLICY)
    assert "1 of 2 died and are not restarted" in capsys.readouterr().err


@pytest.fixture
def eight_gpus(monkeypatch):
    """A session on a node of eight GPUs, as Ray describes it."""
    node = {"CPU": 96.0, "GPU": 8.0}
    monkeypatch.setattr("haloforge.runtime.nodes.living", lambda: [node])
    monkeypatch.setattr("ray.cluster_resources", lambda: node)
    return lambda *assignments: Session(load_settings(assignments=assignments))


def line(session, sequences):
    batch_size = session.settings.train.batch_size
    return placement_line(session.placement, sequences, session.fleet.max_actors, batch_size)


def test_a_line_says_how_the_gpus_are_used(eight_gpus):
    said = line(eight_gpus(), 1024)
    assert said.startswith(
        "placement: 8 engines, each for 1,024 completions at once, and 8 trainers take turns on 8 "
        "GPUs; up to 80 verifiers on 96 CPUs; each training step has up to 64 rows to keep the GPUs"
    )
    small = line(eight_gpus("train.batch_size=4"), 1024)
    assert small.endswith(
        "(4 of them are idle during training); 64 would fill them, but would change what is learned"
    )
    apart = eight_gpus("train.batch_size=64", "rollout.placement=disaggregated")
    assert line(apart, 256) == (
        "placement: 4 engines, each for 256 completions at once, and 4 trainers divide 8 GPUs; "
        "up to 80 verifiers on 96 CPUs"
    )


def test_trainers_without_engines_book_whole_gpus(eight_gpus):
    """Two fit on a GPU otherwise, and others stay empty."""
    session = eight_gpus()
    assert session.room_for_trainers().gpus_per_trainer == 1
    session.engines._pool = SimpleNamespace(alive=lambda: 8, sleep=lambda: None, engines=[None] * 8)
    assert session.room_for_trainers().gpus_per_trainer < 1


def test_where_engines_were_lost_all_begin_again(eight_gpus):
    """Ray would put two trainers on a GPU without an engine."""
    session, stopped = eight_gpus(), []
    pool = SimpleNamespace(engines=[None] * 8, sleep=lambda: None, stop=lambda: stopped.append(1))
    session.engines._pool = pool
    session.engines.sleep()
    assert session.engines._pool is pool
    pool.engines.pop()
    session.engines.sleep()
    assert session.engines._pool is None and stopped
    assert session.room_for_trainers().gpus_per_trainer == 1


def test_engines_take_adapters_up_to_the_rank_that_they_started_with(tmp_path):
    session = Session(load_settings(assignments=["rollout.policy_swap=lora"]))
    running = EngineSpec(BASE, session.settings.rollout, (), lora_rank=16)
    for rank in (16, 64):
        (tmp_path / "adapter_config.json").write_text(f'{{"r": {rank}}}')
        assert session.engines._covers(running, Policy("tuned", BASE, tmp_path, "tuned")) == (
            rank == 16
        )


def test_engines_that_sft_does_not_start_take_no_memory(eight_gpus, monkeypatch):
    session, asked = eight_gpus(), []
    monkeypatch.setattr(session.room.nodes, "check_memory", lambda place, *_: asked.append(place))
    session.check_memory(POLICY, "trainers")
    session.check_memory(POLICY, "engines", "trainers")
    session.check_memory(POLICY, "engines", "trainers")
    kinds = [(place.engines, place.engines_sleep, place.gpus_per_trainer) for place in asked]
    assert kinds == [(0, False, 1.0), (8, True, 0.4)]


def test_a_benchmark_has_all_gpus(eight_gpus, monkeypatch):
    settings = load_settings(assignments=["rollout.tensor_parallel=8"])
    session = Session(settings, trains=False)
    assert (session.placement.engines, session.placement.gpus_per_engine) == (1, 8)
    assert line(session, 256) == (
        "placement: 1 engine for 256 completions at once, on 8 GPUs; up to 80 verifiers on 96 CPUs"
    )
    with pytest.raises(ResourceError, match=r"9 GPUs .* Ray has 8; lower .* or train.workers$"):
        _ = Session(settings).placement


@pytest.mark.parametrize(
    ("assignments", "nodes", "running", "released"),
    [
        ((), 1, False, True),
        ((), 1, True, False),
        ((), 2, True, True),
        (("raft.problems_per_cycle=8",), 1, False, False),
        (("raft.problems_per_cycle=8",), 2, False, True),
        (("raft.problems_per_cycle=8",), 2, True, False),
    ],
)
def test_verifiers_stay_only_if_trainers_surely_fit_beside_them(
    eight_gpus, monkeypatch, assignments, nodes, running, released
):
    monkeypatch.setattr("haloforge.runtime.session.alive_nodes", lambda: [None] * nodes)
    session = eight_gpus(*assignments)
    session.trainers.pool = SimpleNamespace(is_running=running)
    session.verifiers.release = Mock()
    session.free_cpus_for_trainers()
    assert session.verifiers.release.called == released
