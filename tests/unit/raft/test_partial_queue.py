"""The queue of partial rollouts drops no group, and lets none grow too old."""

import random

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.raft.partial.queue import GroupQueue


@pytest.mark.parametrize("overlaps", [False, True])
def test_every_group_is_taken_once_and_in_time_in_any_order_of_arrival(overlaps):
    for seed in range(200):
        rng = random.Random(seed)
        size = rng.randint(1, 4)
        queue = GroupQueue(size, group_size=1, max_staleness=rng.randint(1, 4), last_cycle=12)
        begun_by = {}
        taken = []
        for version in range(12):
            while not queue.choose():
                while queue.may_begin(version) and (len(queue.groups) < size or rng.random() < 0.6):
                    begun_by[queue.begin(version)] = version
                queue.groups[rng.choice([*filter(queue.missing, queue.groups)])].rows[0] = None
            chosen = queue.choose()
            assert all(version - begun_by[each] <= queue.max_staleness for each in chosen), seed
            assert len(chosen) == size
            taken += chosen
            queue.remove(chosen)
            while overlaps and queue.may_begin(version) and rng.random() < 0.8:
                begun_by[queue.begin(version)] = version
        assert sorted(taken) == [*begun_by] == [*range(12 * size)], seed


def test_a_slow_group_is_waited_for_only_at_the_age_limit():
    queue = GroupQueue(groups_per_cycle=1, group_size=1, max_staleness=2, last_cycle=9)
    slow = queue.begin(version=0)
    for version in (0, 1):
        fast = queue.begin(version)
        queue.groups[fast].rows[0] = None
        assert queue.choose() == [fast]
        queue.remove([fast])
    queue.groups[queue.begin(version=2)].rows[0] = None
    assert queue.choose() is None
    queue.groups[slow].rows[0] = None
    assert queue.choose() == [slow]


@pytest.mark.parametrize(
    "setting", ["problems_per_cycle=null", "attempts=2", "budget=1 h", "curriculum=historical"]
)
def test_settings_that_it_cannot_obey_are_refused(setting):
    given = ["raft.problems_per_cycle=2", "raft.max_staleness=1", f"raft.{setting}"]
    with pytest.raises(InputError, match="max_staleness"):
        load_settings(assignments=given)
