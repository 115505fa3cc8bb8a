"""The suite's forked workers must not share Ray's random state, or their objects would collide."""

import pytest
import ray

pytestmark = [pytest.mark.ray, pytest.mark.usefixtures("shared_ray")]


def test_each_worker_makes_other_ids():
    new_id = ray.remote(max_calls=1)(lambda: ray.NodeID.from_random().hex())
    assert len({ray.get(new_id.remote()) for _ in range(4)}) == 4
