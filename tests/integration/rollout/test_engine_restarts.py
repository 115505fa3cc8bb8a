"""Two engines, one of which is killed: the other goes on, and both have the policy asked for."""

import os
import tempfile
from pathlib import Path
from unittest.mock import patch

import psutil
import pytest
import ray

from haloforge.model.policy import Policy, resolve_policy
from haloforge.rollout import actor
from tests.support.builders.adapters import random_adapter
from tests.support.engines import answers_by_problem, kill_under_way, start
from tests.support.processes import wait_until

pytestmark = pytest.mark.ray


@pytest.fixture(scope="module")
def tuned(tiny_model, tmp_path_factory):
    adapter = tmp_path_factory.mktemp("adapter") / "tuned"
    return resolve_policy(str(random_adapter(tiny_model, adapter, 1)))


@pytest.fixture(scope="module")
def hold(tmp_path_factory):
    """No engine starts while this file exists. One that has waited for a minute removes it."""
    return tmp_path_factory.mktemp("engines") / "hold"


@pytest.fixture(scope="module")
def pool(local_ray, tuned, hold):
    class EngineActor(actor.EngineActor):
        def __init__(self, spec):
            wait_until(lambda: not hold.exists(), 60)
            hold.unlink(missing_ok=True)
            super().__init__(spec)

    with patch("haloforge.rollout.pool.EngineActor", EngineActor):
        pool = start(tuned, "transformers", 2)
    yield pool
    pool.stop()


def kill(pid):
    psutil.Process(pid).kill()


def test_the_other_goes_on_and_all_answers_come_once(pool, hold):
    untouched = answers_by_problem(pool, 40)
    assert len(untouched) == 40
    hold.touch()
    kill_under_way(pool, kill, untouched)
    assert hold.exists(), "the other engine did not go on"
    hold.unlink()
    ray.get(pool.engines[0].ready.remote())
    assert answers_by_problem(pool, 40) == untouched
    assert pool.restarts() == 1


def test_a_swap_waits_for_an_engine_that_is_being_restarted_and_leaves_no_merged_copy(pool, tuned):
    pool.set_policy(Policy("base", tuned.base, None, tuned.base.digest))
    ray.get([engine.ready.remote() for engine in pool.engines])  # also one killed before
    before, known = pool.restarts(), {fact["pid"] for fact in pool.facts()}
    copies = Path(tempfile.gettempdir()) / f"haloforge-merged-{os.getuid()}"
    (left := copies / "by-a-killed-engine").mkdir()
    kill(pool.facts()[0]["pid"])
    pool.set_policy(tuned)
    assert [fact["policy"] for fact in pool.facts()] == [tuned.digest] * 2
    assert len({fact["pid"] for fact in pool.facts()} | known) == 3
    assert pool.restarts() == before + 1
    assert not left.exists()
    assert not (copies / tuned.digest).exists()
