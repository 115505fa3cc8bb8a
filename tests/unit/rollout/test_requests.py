"""Requests are numbers: what each asks for, and which have been answered."""

from dataclasses import replace

import numpy as np
import pytest

from haloforge.rollout.engine import Prompt
from haloforge.rollout.requests import CompletedRequests, RepairRequests, Requests
from haloforge.runtime.sampling.dataset import max_pass_requests
from haloforge.schema import sample_id
from tests.support.fakes.sleeping_engine import pool_of

ASKED = Requests("run", 3, ["a", "b"], 4, [Prompt([1]), Prompt([2])])


def test_a_number_is_a_sample_of_a_problem():
    assert len(ASKED) == 8
    assert ASKED.sample(5) == {
        "sample_id": sample_id("run", 3, "b", 1),
        "problem_id": "b",
        "cycle": 3,
        "index": 1,
    }
    assert [ASKED.prompt(number).token_ids[0] for number in range(8)] == [1] * 4 + [2] * 4
    assert len({ASKED.sample(number)["sample_id"] for number in range(8)}) == 8


def test_each_request_is_answered_once():
    done = CompletedRequests(ASKED)
    for sample in [("b", 1), ("a", 0), ("b", 1), ("c", 0), ("a", 4)]:  # Two were not asked for.
        done.add(*sample)
    assert done.count == 2
    assert np.array_equal(done.left(8), [1, 2, 3, 4, 6, 7])
    assert np.array_equal(done.left(2), [1, 2])


def test_a_repair_is_asked_for_alone_and_names_what_it_repairs():
    repairs = [("a", 4, "one"), ("b", 4, "two"), ("a", 5, "three")]
    prompts = [Prompt([number]) for number in range(3)]
    asked = RepairRequests("run", 3, (), 1, prompts, repairs=repairs)
    row = {"sample_id": sample_id("run", 3, "a", 5), "problem_id": "a", "cycle": 3, "index": 5}
    assert asked.sample(2) == {**row, "parent": "three"}
    done = CompletedRequests(asked)
    for index in (4, 4, 5):
        done.add("b", index)
    assert [asked.prompt(number).token_ids for number in done.left(9)] == [[0], [2]]


def test_a_pass_is_many_times_as_long_as_its_last_answers():
    engines = [None] * 8
    assert max_pass_requests(pool_of(engines, 1024), has_own_prompts=False) == 20 * 8 * 1536


def test_a_later_round_has_later_indices():
    later = replace(ASKED, samples=2, first=4)
    assert [later.sample(number)["index"] for number in range(4)] == [4, 5, 4, 5]
    done = CompletedRequests(later)
    for sample in [("a", 3), ("a", 6), ("b", 4)]:
        done.add(*sample)
    assert np.array_equal(done.left(4), [0, 1, 3])


REPAIRS = [(name, index, "x") for name in "abc" for index in range(4)]


@pytest.mark.parametrize(
    "asked",
    [
        Requests("run", 3, ["a", "b", "c"], 4, [Prompt([n]) for n in range(3)], first=4),
        RepairRequests("run", 3, (), 1, [Prompt([n]) for n in range(12)], repairs=REPAIRS),
    ],
)
def test_a_task_takes_along_only_its_own_prompts(asked):
    numbers = np.array([1, 3, 9, 10])
    assert asked.problems(numbers) == {"a", "c"}
    part, there = asked.part(numbers)
    assert len(part.prompts) < len(asked.prompts)
    for number, own in zip(numbers.tolist(), there.tolist(), strict=True):
        assert part.sample(own) == asked.sample(number)
        assert part.prompt(own) is asked.prompt(number)
