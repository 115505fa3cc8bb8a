"""Two engines, one of which is killed: the other goes on, and both have the policy asked for."""

import os
import tempfile
from pathlib import Path

import psutil
import pytest
import ray

from haloforge.model.policy import Policy, resolve_policy
from tests.support.builders.adapters import random_adapter
from tests.support.engines import answers_by_problem, kill_under_way, start

pytestmark = pytest.mark.ray


@pytest.fixture(scope="module")
def tuned(tiny_model, tmp_path_factory):
    adapter = tmp_path_factory.mktemp("adapter") / "tuned"
    return resolve_policy(str(random_adapter(tiny_model, adapter, 1)))


@pytest.fixture(scope="module")
def pool(local_ray, tuned):
    pool = start(tuned, "transformers", 2)
    yield pool
    pool.stop()


def kill(pid):
    psutil.Process(pid).kill()


def test_the_other_goes_on_and_all_answers_come_once(pool):
    untouched = answers_by_problem(pool, 40)
    assert len(untouched) == 40
    assert kill_under_way(pool, kill, untouched) > 8, "the other engine did not go on"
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
