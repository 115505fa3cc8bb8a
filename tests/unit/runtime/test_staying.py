"""In short cycles engines, verifiers and trainers live side by side."""

from types import SimpleNamespace

import pytest

from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.model.bases import resolve_base
from haloforge.model.places import delete_copies
from haloforge.model.policy import resolve_policy
from haloforge.plan.nodes import placement_for
from haloforge.raft.stage_settings import raft_sampling, raft_training
from haloforge.rollout.engine import EngineSpec
from haloforge.rollout.vllm_arguments import engine_arguments
from haloforge.runtime.nodes import fleet_on
from haloforge.runtime.session import Session
from haloforge.store.cache import cache_folder
from haloforge.system.placement import Cluster
from tests.support.paths import ROOT


def short(*assignments):
    return load_settings(assignments=["raft.problems_per_cycle=8", *assignments])


@pytest.mark.parametrize("cpus, gpus", [(2, 0), (16, 1), (96, 8)])
def test_all_three_fit_and_trainers_keep_their_threads(cpus, gpus):
    cluster = Cluster(cpus, gpus, cpus)
    place, judges = placement_for(cluster, short()), fleet_on([{"CPU": cpus, "GPU": gpus}], short())
    booked = place.engines * place.cpus_per_engine + place.trainers * place.cpus_per_trainer
    assert booked + judges.max_actors * judges.cpus_per_actor == pytest.approx(0.75 * cpus)
    usual = placement_for(cluster, load_settings())
    assert place.threads_per_trainer == usual.threads_per_trainer
    assert place.trainers_persist and not usual.trainers_persist


@pytest.mark.parametrize("setting", ["train.zero_stage=3", "train.use_lora=false"])
def test_trainers_that_cannot_leave_a_shared_gpu_do_not_stay(setting):
    cluster = Cluster(96, 8, 96)
    assert not placement_for(cluster, short(setting)).trainers_persist
    assert placement_for(
        cluster, short(setting, "rollout.placement=disaggregated")
    ).trainers_persist


def test_an_engine_leaves_room_for_a_resting_trainer(tiny_model):
    session = Session(short())
    session.room._placement = placement_for(Cluster(16, 1, 16), short())
    session.room.gpu_memory_gb = lambda: 40.0
    left = session.trainers.resting_share(resolve_policy(str(tiny_model)))
    assert left == pytest.approx(2 / 40, abs=1e-3)
    spec = EngineSpec(resolve_base(str(tiny_model)), short().rollout, (), left_to_trainers=left)
    assert engine_arguments(spec, on_cpu=False)["gpu_memory_utilization"] == 0.92 - left


def test_trainers_end_if_engines_cannot_wake_beside_them(capsys):
    trainers = SimpleNamespace(is_offloaded=True, is_running=False, persists=True)
    trainers.stop = lambda: setattr(trainers, "is_offloaded", False)

    def set_policy(policy):
        if trainers.is_offloaded or policy == "broken":
            raise InfraError("out of memory")
        return 1.5

    session, engines = Session(short()), SimpleNamespace(engines=[1], set_policy=set_policy)
    session.trainers.pool = trainers
    session.room._placement = placement_for(Cluster(16, 1, 16), short())
    assert session.engines._set_policy(engines, "next") == 1.5 and not trainers.persists
    assert (
        "is retried with the trainers' GPU memory freed. The trainers now exit after each cycle, "
        "which slows the run. The error was: out of memory" in capsys.readouterr().err
    )
    with pytest.raises(InfraError):
        session.engines._set_policy(engines, "broken")


def test_only_the_copies_of_one_policy_are_deleted(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path))
    for name in ("models/old/weights", "models/new/weights", "adapters/old/weights"):
        (cache_folder() / name).mkdir(parents=True)
    delete_copies("old")
    delete_copies("old")
    assert [*cache_folder().glob("*/*")] == [cache_folder() / "models" / "new"]


def test_the_recipe_makes_one_step_on_whole_completions():
    settings = load_settings(ROOT / "jobs" / "grpo.yaml")
    training = raft_training(settings)
    assert (training.epochs, settings.raft.steps_per_cycle, training.learning_rate) == (1, 1, 4e-5)
    assert (
        raft_sampling(settings).max_total_tokens
        < training.max_length
        == settings.rollout.max_model_len
    )
