"""Bookings never exceed what Ray has, so no stage can wait for ever."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from haloforge.config import load_settings
from haloforge.errors import InputError, ResourceError
from haloforge.plan.nodes import placement_for
from haloforge.rollout.cpu.cores import share_of
from haloforge.system.placement import Cluster, Fleet, fleet, place
from haloforge.verify.settings import VerifySettings


@given(
    cpus=st.integers(1, 512),
    gpus=st.integers(0, 64),
    engines=st.none() | st.integers(1, 8),
    tensor_parallel=st.integers(1, 4),
    verifiers=st.none() | st.integers(1, 64),
    trainers=st.none() | st.integers(1, 16),
    overlap=st.booleans(),
)
def test_what_lives_together_fits(
    cpus: int,
    gpus: int,
    engines: int | None,
    tensor_parallel: int,
    verifiers: int | None,
    trainers: int | None,
    overlap: bool,
) -> None:
    cluster = Cluster(cpus, gpus, cpus)
    try:
        plan = place(cluster, engines, tensor_parallel, trainers, overlap=overlap)
    except ResourceError:
        return
    engine_cpus = plan.engines * plan.cpus_per_engine
    judges = fleet(cpus, VerifySettings(actors=verifiers), overlap=overlap)
    judging, training = (
        judges.max_actors * judges.cpus_per_actor,
        plan.trainers * plan.cpus_per_trainer,
    )
    assert engine_cpus + (judging + training if overlap else max(judging, training)) <= cpus
    assert not (overlap and plan.engines_sleep)
    engine_gpus = plan.engines * plan.gpus_per_engine
    assert engine_gpus + plan.trainers * plan.gpus_per_trainer <= gpus


def test_engines_that_sleep_cannot_overlap():
    with pytest.raises(ResourceError, match=r"raft.overlap .* set rollout.placement=disaggregated"):
        place(Cluster(96, 8, 96), layout="colocated", overlap=True)
    with pytest.raises(ResourceError, match=r"needs 2 GPUs .* Ray has 1; .* turn raft.overlap off"):
        place(Cluster(96, 1, 96), overlap=True)
    plan = place(Cluster(96, 8, 96), overlap=True)
    assert (plan.engines, plan.trainers, plan.engines_sleep) == (4, 4, False)


def test_with_overlap_engines_and_trainers_divide_the_cores():
    both = place(Cluster(8, 0, 8), overlap=True)
    assert (both.core_share, both.threads_per_trainer) == (0.5, 4)
    in_turn = place(Cluster(8, 0, 8))
    assert (in_turn.core_share, in_turn.threads_per_trainer) == (1, 8)
    assert place(Cluster(8, 0, 8), overlap=True, trains=False).core_share == 1
    assert place(Cluster(96, 8, 96), overlap=True).core_share == 1


def test_two_cores_hold_an_engine_and_two_trainers():
    plan = place(Cluster(2, 0, 2), engines=1, trainers=2)
    assert plan.cpus_per_engine + 2 * plan.cpus_per_trainer <= 2
    assert plan.threads_per_trainer == 1


def test_one_gpu_is_shared_by_an_engine_and_a_trainer():
    plan = place(Cluster(8, 1, 8), engines=1)
    assert (plan.trainers, plan.gpus_per_engine, plan.gpus_per_trainer) == (1, 0.6, 0.4)
    assert plan.engines_sleep
    with pytest.raises(ResourceError, match="Ray has 1"):
        place(Cluster(8, 1, 8), engines=1, trainers=2)


@pytest.mark.parametrize(
    ("gpus", "given", "engines", "trainers"),
    [
        (0, {}, 1, 1),
        (1, {}, 1, 1),
        (8, {}, 8, 8),
        (8, {"trainers": 2}, 8, 2),
        (8, {"layout": "disaggregated"}, 4, 4),
        (8, {"layout": "disaggregated", "trainers": 1}, 7, 1),
        (8, {"tensor_parallel": 2}, 2, 4),
        (8, {"tensor_parallel": 2, "trainers": 2}, 3, 2),
        (8, {"engines": 1}, 1, 7),
    ],
)
def test_unless_told_otherwise_all_gpus_sample_and_train(gpus, given, engines, trainers):
    plan = place(Cluster(96, gpus, 96), **given)
    assert (plan.engines, plan.trainers) == (engines, trainers)


@pytest.mark.parametrize(
    ("assignments", "engines", "trainers"),
    [
        ([], 128, 8),
        (["train.batch_size=null"], 128, 128),  # it grows where the rows are many
        (["train.batch_size=512"], 128, 128),
        (["train.zero_stage=3"], 128, 8),  # they share the model's memory within a node
        (["train.zero_stage=2"], 128, 128),
        (["train.workers=16"], 128, 16),
        (["rollout.tensor_parallel=2"], 60, 8),
        (["rollout.placement=disaggregated"], 120, 8),
    ],
)
def test_a_trainer_has_a_row_of_each_step_and_engines_the_other_gpus(
    assignments, engines, trainers
):
    sixteen = Cluster(1536, 128, 96, (96.0,) * 16, (8.0,) * 16)
    plan = placement_for(sixteen, load_settings(assignments=["train.batch_size=8", *assignments]))
    assert (plan.engines, plan.trainers) == (engines, trainers)


@pytest.mark.parametrize(("cpus", "gpus", "most"), [(96, 8, 80), (16, 1, 14), (8, 8, 4), (8, 0, 8)])
def test_verifiers_leave_the_engines_of_gpus_their_cores(cpus, gpus, most):
    assert fleet(cpus, VerifySettings(), gpus).max_actors == most


@given(gpus=st.integers(1, 64), trainers=st.none() | st.integers(1, 64))
def test_colocated_no_packing_puts_two_of_a_kind_on_a_gpu(gpus: int, trainers: int | None) -> None:
    try:
        plan = place(Cluster(256, gpus, 256), gpus, 1, trainers, "colocated")
    except ResourceError:
        assert trainers is not None and trainers > gpus
        return
    engine, trainer = plan.gpus_per_engine, plan.gpus_per_trainer
    assert engine + trainer <= 1 < min(2 * engine, engine + 2 * trainer)
    assert plan.engines == gpus >= plan.trainers, (
        "a GPU without an engine has room for two trainers"
    )


@given(
    nodes=st.lists(st.tuples(st.integers(4, 128), st.integers(1, 8)), min_size=1, max_size=6),
    tensor_parallel=st.integers(1, 4),
    engines=st.integers(1, 24),
    trainers=st.none() | st.integers(1, 16),
)
def test_on_gpus_no_node_is_too_crowded_for_its_cpus(
    nodes: list[tuple[int, int]], tensor_parallel: int, engines: int, trainers: int | None
) -> None:
    """Ray may put as many engines on a node as its GPUs allow, and trainers on those left over."""
    cpus, gpus = zip(*nodes, strict=True)
    cluster = Cluster(sum(cpus), sum(gpus), 8, cpus, gpus)
    try:
        plan = place(cluster, engines, tensor_parallel, trainers)
    except ResourceError:
        return
    for node_cpus, node_gpus in nodes:
        most = min(plan.engines, int(node_gpus // max(1, plan.gpus_per_engine)))
        beside = min(plan.trainers, node_gpus)
        assert most * plan.cpus_per_engine + beside * plan.cpus_per_trainer <= node_cpus


def test_on_cpus_nothing_sleeps():
    assert place(Cluster(4, 0, 4), 1, layout="colocated") == place(Cluster(4, 0, 4), 1)
    assert not place(Cluster(4, 0, 4), 1, layout="colocated").engines_sleep


@given(st.lists(st.integers(0, 500), min_size=1, unique=True), st.integers(1, 8))
def test_a_node_s_engines_share_all_its_cores(cores: list[int], engines: int) -> None:
    shares = [share_of(cores, rank, engines) for rank in range(engines)]
    assert all(shares)
    assert {core for share in shares for core in share} == set(cores)
    if engines <= len(cores):
        assert sum(map(len, shares)) == len(cores)


@pytest.mark.parametrize(
    ("settings", "least", "most"),
    [
        ({}, 1, 8),
        ({"actors": 3}, 3, 3),
        ({"min_actors": 2}, 2, 8),
        ({"min_actors": 20}, 20, 20),
        ({"max_actors": 4}, 1, 4),
    ],
)
def test_a_fleet_has_one_verifier_a_cpu_at_most(settings, least, most):
    found = fleet(8, VerifySettings.model_validate({**settings, "resource": "boxes"}))
    assert found == Fleet(least, most, 4 / most, "boxes")
    assert 0 < found.node_resources["resources"]["boxes"] < 1 / 64


@pytest.mark.parametrize(
    ("settings", "fault"),
    [
        ({"actors": 2, "max_actors": 4}, "verify.actors cannot be combined with"),
        ({"min_actors": 5, "max_actors": 4}, "verify.min_actors is more than"),
    ],
)
def test_numbers_that_contradict_are_refused(settings, fault):
    with pytest.raises(InputError, match=fault):
        VerifySettings.model_validate(settings)


@pytest.mark.parametrize(
    ("nodes", "trainers"),
    [((4.0,) * 4, 1), ((4.0,) * 8, 1), ((4.0, 4.0), 3), ((16.0, 2.0), 4), ((2.0, 2.0), 2)],
)
def test_no_booking_is_larger_than_a_node_s_share(nodes, trainers):
    plan = place(Cluster(sum(nodes), 0, 4, nodes), engines=1, trainers=trainers)
    rest = sorted(nodes, reverse=True)
    for booked in (plan.cpus_per_engine, *[plan.cpus_per_trainer] * trainers):
        place_of = next(index for index, free in enumerate(rest) if free >= booked)
        rest[place_of] -= booked
        rest.sort(reverse=True)
    assert sum(rest) > 0, "nothing is left for Ray's own tasks"
