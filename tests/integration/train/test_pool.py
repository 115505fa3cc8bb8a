"""Workers that stay end with the weights of one training, also if they die in between."""

import threading
import time

import psutil
import pytest
from ray.util import placement_group, placement_group_table, remove_placement_group

from haloforge.runtime.optimizer_state import is_due, store_state_later
from haloforge.store.layout import OPTIMIZER
from haloforge.train.optimizer_moments import Moments
from haloforge.train.pool import TrainerPool
from haloforge.train.record import TokenRecord
from haloforge.train.settings import LoraSettings, TrainSettings
from haloforge.train.trainer import start_early
from tests.support.processes import family, living, names, wait_until
from tests.support.trained import assert_same, losses, wait_for_free_cpus, weights
from tests.support.training import train

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("local_ray")]
RATE, STEPS = 1e-3, 5


def group(step):
    prompt = [*range(10 + step, 40 + step)]
    return [
        TokenRecord(
            [*prompt, 50, 60 + n, 70 + step], [False] * 30 + [True] * 3, None, n - 1.5, step
        )
        for n in range(4)
    ]


def how(**given):
    fixed = {"schedule": "constant", "warmup_ratio": 0, "epochs": 1, "learning_rate": RATE}
    return TrainSettings(lora=LoraSettings(rank=4, dropout=0.1), **fixed, **given), 0.5, 1


def workers():
    found = living(family(psutil.Process().pid))
    return {each.pid for each in found if "ray::Trainer" in names([each])}


def is_waiting():
    return any(row["state"] == "PENDING" for row in placement_group_table().values())


@pytest.fixture
def pool():
    made = TrainerPool(offloads=True)
    yield made
    made.stop()
    wait_for_free_cpus()


@pytest.mark.parametrize(
    "given",
    [{"dtype": "fp32"}, {"dtype": "bf16"}, {"dtype": "bf16", "zero_stage": 2, "workers": 2}],
    ids=lambda given: "-".join(map(str, given.values())),
)
def test_steps_equal_one_training_with_a_kill_in_between(tiny_model, tmp_path, pool, given):
    every = [record for step in range(STEPS) for record in group(step)]
    whole = train(every, tiny_model, None, tmp_path / "whole", *how(**given))
    wait_for_free_cpus()
    adapter, moments, seen, restarts = None, Moments(), [], []
    for step in range(STEPS):
        if step == 2:
            psutil.Process(max(seen[-1])).kill()
        output = tmp_path / str(step)
        arguments = group(step), tiny_model, adapter, output, *how(**given)
        result = train(*arguments, moments=moments, pool=pool)
        adapter, moments = result.path, Moments.read(result.path / OPTIMIZER)
        seen.append(workers())
        restarts.append(result.restarts)
    assert seen[0] == seen[1] != seen[3] == seen[4] and len(seen[4]) == given.get("workers", 1)
    assert (moments.steps, restarts) == (STEPS, [0, 0, 1, 0, 0])
    assert [losses(tmp_path / str(step))[0] for step in range(STEPS)] == losses(tmp_path / "whole")
    assert_same(weights(adapter), weights(whole.path), 1e-4 * RATE)


def test_a_job_from_another_start_does_not_continue_from_memory(tiny_model, tmp_path, pool):
    first, again = (
        train(group(0), tiny_model, None, tmp_path / name, *how(), moments=Moments(), pool=pool)
        for name in ("first", "again")
    )
    assert_same(weights(again.path), weights(first.path), 1e-9)


def test_a_stop_does_not_leave_a_long_step_running(tiny_model, tmp_path):
    def freeze_and_stop(metrics):
        (worker,) = workers()
        psutil.Process(worker).suspend()
        raise KeyboardInterrupt

    settings, *resources = how(dtype="fp32")
    settings = settings.model_copy(update={"epochs": 1000})
    assert wait_until(lambda: not workers(), 30)
    with pytest.raises(KeyboardInterrupt):
        train(group(0), tiny_model, None, tmp_path, settings, *resources, on_step=freeze_and_stop)
    assert "ray-train" not in [thread.name for thread in threading.enumerate()]
    wait_for_free_cpus()
    assert wait_until(lambda: not workers(), 30)


def test_a_stop_ends_the_wait_for_busy_nodes(tiny_model, tmp_path, monkeypatch):
    def stop_if_waiting():
        if is_waiting():
            raise KeyboardInterrupt

    monkeypatch.setenv("RAY_TRAIN_WORKER_GROUP_START_TIMEOUT_S", "3600")
    other_job = placement_group([{"CPU": 2}])
    try:
        assert other_job.wait(30)
        with pytest.raises(KeyboardInterrupt):
            train(group(0), tiny_model, None, tmp_path, *how(), on_wait=stop_if_waiting)
        assert "ray-train" not in [thread.name for thread in threading.enumerate()]
        assert not is_waiting()
    finally:
        remove_placement_group(other_job)
    wait_for_free_cpus()


def test_training_starts_when_a_busy_node_becomes_free(tiny_model, tmp_path):
    def end_other_job():
        if is_waiting():
            time.sleep(3)  # so that the controller checks for a stop several times
            remove_placement_group(other_job)

    other_job = placement_group([{"CPU": 2}])
    try:
        assert other_job.wait(30)
        result = train(group(0), tiny_model, None, tmp_path, *how(), on_wait=end_other_job)
    finally:
        remove_placement_group(other_job)
    assert result.restarts == 0 and losses(tmp_path)
    wait_for_free_cpus()


def test_without_moments_the_same_workers_have_a_new_optimizer(tiny_model, tmp_path):
    """With ZeRO 3; `test_devices.py` has the other stages."""
    rows, given, seen = [*group(0), *group(1)], how(dtype="fp32", zero_stage=3), []
    pool, adapter = TrainerPool(), None
    try:
        for name in ("first", "kept"):
            adapter = train(rows, tiny_model, adapter, tmp_path / name, *given, pool=pool).path
            seen.append(workers())
    finally:
        pool.stop()
    restarted = train(rows, tiny_model, tmp_path / "first/trained", tmp_path / "restarted", *given)
    assert seen[0] & seen[1]
    assert_same(weights(adapter), weights(restarted.path), 1e-4 * RATE)


def test_a_deferred_state_arrives_later_and_stays_due_if_the_workers_die(
    tiny_model, tmp_path, pool
):
    adapter, moments, seen = None, Moments(), []
    for step in range(3):
        arguments = group(step), tiny_model, adapter, tmp_path / str(step), *how()
        adapter = train(*arguments, moments=moments, pool=pool, defer_moments=True).path
        state = tmp_path / str(step) / OPTIMIZER
        store_state_later(pool, step + 1, state)
        assert is_due(state) and not (adapter / OPTIMIZER).exists()
        seen.append(workers())
        if step == 2:
            psutil.Process(max(seen[-1])).kill()
        pool.finish_saving()
        if step < 2:
            moments = Moments.read(state)
        assert is_due(state) == (step == 2) != state.exists()
    assert seen[0] & seen[1] & seen[2]


@pytest.mark.parametrize("zero_stage", [0, 3])
def test_warm_workers_start_early_and_train_as_new_ones_do(tiny_model, tmp_path, zero_stage):
    settings, cpus, threads = how(dtype="fp32", zero_stage=zero_stage)
    pool = TrainerPool(persists=False, warm=True)

    def trained(name, adapter):
        output = tmp_path / name
        return train(group(0), tiny_model, adapter, output, settings, cpus, threads, pool=pool)

    assert wait_until(lambda: not workers(), 30)
    try:
        start_early(pool, settings, cpus)
        seen = set()  # Ray changes a worker's title while it starts, so a second look may miss it
        assert wait_until(lambda: seen.update(workers()) or seen, 300)
        [early] = seen
        first = trained("first", None)
        second = trained("second", first.path)
        assert workers() == {early} and pool.is_unloaded
        psutil.Process(early).kill()
        restarted = trained("restarted", first.path)
    finally:
        pool.stop()
    assert (second.restarts, restarted.restarts) == (0, 1)
    assert_same(weights(second.path), weights(restarted.path), 1e-9)
