"""Each engine and trainer gets its node, and gets another when GPU nodes come or go."""

from collections import Counter

import pytest

from haloforge.config import load_settings
from haloforge.errors import InfraError, ResourceError
from haloforge.runtime import nodes
from haloforge.runtime.recovery import surviving_node_loss
from haloforge.runtime.session import Session

APART = "rollout.placement=disaggregated"


@pytest.fixture
def gpus(monkeypatch):
    """The number of GPUs of each living node, which a test may change."""
    sizes = {"small": 2, "large": 8}

    def living():
        rows = ({"NodeID": id, "Resources": {"CPU": 16, "GPU": n}} for id, n in sizes.items())
        return [nodes.NodeResources(row, busy_gpus=row["NodeID"] == "busy") for row in rows]

    monkeypatch.setattr(nodes, "living", living)
    return sizes


def placed(*assignments):
    session = Session(load_settings(assignments=["ray.wait_s=0", *assignments]))
    assert session.placement.nodes
    return session


def test_colocated_workers_are_assigned_by_the_gpus_of_each_node(gpus):
    place = placed().placement
    assert Counter(place.engine_nodes) == Counter(place.trainer_nodes) == gpus
    assert placed("train.zero_stage=3").placement.trainer_nodes == ("large",) * 8


def test_ray_chooses_for_a_run_that_leaves_gpus_to_others(gpus):
    session = placed(APART, "rollout.engines=1", "train.workers=1")
    assert session.placement.engine_nodes == session.placement.trainer_nodes == ()
    del gpus["small"]
    assert not session.room.follow_nodes()


def test_a_new_node_is_used_unless_another_job_has_it(gpus):
    session = placed()
    gpus["busy"] = 8
    assert not session.room.follow_nodes()
    gpus["free"] = 4
    assert session.room.follow_nodes() and session.placement.nodes == ("large", "free", "small")


def test_tensor_parallel_engines_are_counted_by_node(gpus):
    gpus.update(small=6, large=6, third=6)
    assert placed("rollout.tensor_parallel=4", "train.workers=2").placement.engines == 3


def test_a_given_number_of_engines_shrinks_after_a_loss_and_is_restored(gpus):
    session = placed(APART, "rollout.engines=8", "train.workers=2")
    del gpus["small"]
    assert session.room.follow_nodes() and session.placement.engines == 6
    gpus["new"] = 2
    assert session.room.follow_nodes() and session.placement.engines == 8
    gpus["unneeded"] = 8
    assert not session.room.follow_nodes()


def test_a_given_number_of_trainers_is_waited_for(gpus):
    session = placed("train.workers=8")
    del gpus["large"]
    with pytest.raises(ResourceError, match=r"did not join within 0 s \(ray.wait_s\)"):
        session.room.follow_nodes()


def test_the_autoscaler_is_asked_for_whole_gpus_also_after_a_loss(gpus, monkeypatch):
    asked = []
    monkeypatch.setattr(
        "ray.autoscaler.sdk.request_resources", lambda bundles: asked.append(bundles)
    )
    session = placed("train.workers=1", "ray.scales_to=[{count: 4, resources: {CPU: 16, GPU: 8}}]")
    del gpus["large"]
    assert session.room.follow_nodes() and [bundle["GPU"] for bundle in asked[-1]] == [1] * 10


def test_with_overlap_a_run_moves_only_while_it_is_idle(gpus):
    session = placed("raft.overlap=true")
    del gpus["small"]
    assert not session.room.follow_nodes() and session.room.follow_nodes(idle=True)


def test_a_stage_is_repeated_only_if_the_nodes_have_changed(gpus):
    session, engines = placed(), []

    def stage():
        engines.append(session.placement.engines)
        gpus.pop("large", None)
        raise InfraError("no engine is left")

    with pytest.raises(InfraError):
        surviving_node_loss(session, stage)
    assert engines == [10, 2]
