"""Rows with a common prefix meet in a step, and every row still trains once an epoch."""

from itertools import chain

import numpy as np
import pytest

from haloforge.config.raft import RaftSettings
from haloforge.raft.epochs import Epochs
from haloforge.schema import Problem
from haloforge.train.grouping import grouping_advice, prefix_key, stacked
from haloforge.train.plan import plan_steps
from haloforge.train.settings import TrainSettings

SCHEMAS = 20
ROWS = [
    ("system " * 30 + f"schema {n % SCHEMAS} " * 200 + f"question {n}").encode() for n in range(803)
]
KEYS = stacked(map(prefix_key, ROWS))


def steps(**given):
    plan = plan_steps([*map(len, ROWS)], TrainSettings(**given), None, KEYS)
    return [plan.rows(step) for step in range(plan.num_steps)]


@pytest.mark.parametrize("batch, size, groups", [(8, 8, 1), (12, 4, 3), (10, 4, 3), (5, 99, 1)])
def test_a_step_has_whole_groups_and_each_epoch_has_others(batch, size, groups):
    grouped = steps(batch_size=batch, prefix_group_size=size, epochs=2.3)
    assert [*map(len, grouped)] == [*map(len, steps(batch_size=batch, epochs=2.3))]
    rows = [*chain(*grouped)]
    assert sorted(rows[:803]) == sorted(rows[803:1606]) == [*range(803)]
    assert len({*rows[1606:]}) == len(rows[1606:])
    assert np.mean([len({row % SCHEMAS for row in step}) for step in grouped]) < 1.25 * groups
    assert len({*map(frozenset, grouped)}) == len(grouped)
    assert len({step[0] % SCHEMAS for step in grouped[:20]}) > 8


def test_groups_are_suggested_only_if_they_halve_the_tokens():
    assert "size=8 would compute about 8" in grouping_advice("size", KEYS, ROWS.__getitem__, 8)
    assert not grouping_advice("size", KEYS, ROWS.__getitem__, 8, unshared=2000)
    assert not grouping_advice("size", KEYS[::SCHEMAS], ROWS[::SCHEMAS].__getitem__, 8)
    assert not grouping_advice("size", KEYS[:3], ROWS.__getitem__, 8)


def test_a_short_cycle_takes_problems_in_groups():
    problems = [Problem(problem_id=str(n), prompt=row.decode()) for n, row in enumerate(ROWS)]
    assert Epochs(problems, RaftSettings(problems_per_cycle=8), 0).grouping_advice(10)
    epochs = Epochs(problems, RaftSettings(problems_per_cycle=8, prefix_group_size=4), 0)
    cycles = [[int(each.problem_id) for each in epochs.problems_of(n)] for n in range(1, 101)]
    assert len({*chain(*cycles)}) == 800
    assert np.mean([len({n % SCHEMAS for n in cycle}) for cycle in cycles]) < 2.3
