"""Requests are numbers: what each asks for, and which have been answered."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pyarrow as pa
import pytest
from haloforge.rollout.stage import (
    CompletedRequests,
    RepairRequests,
    Requests,
    pass_requests,
    rollout,
)
from haloforge.schema.sample_blocks import sample_block, samples_of

from haloforge.rollout import stage
from haloforge.rollout.engine import Prompt
from haloforge.schema import SAMPLE_SCHEMA, sample_id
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
    assert done.add("b", 1) and done.add("a", 0)
    assert not done.add("b", 1), "twice"
    assert not done.add("c", 0) and not done.add("a", 4), "nobody asked for it"
    assert done.count == 2
    assert np.array_equal(done.left(8), [1, 2, 3, 4, 6, 7])
    assert np.array_equal(done.left(2), [1, 2])


def test_a_repair_is_asked_for_alone_and_names_what_it_repairs():
    repairs = [("a", 4, "one"), ("b", 4, "two"), ("a", 5, "three")]
    prompts = [Prompt([number]) for number in range(3)]
    asked = RepairRequests("run", 3, (), 1, prompts, repairs=repairs)
    row = {"sample_id": sample_id("run", 3, "a", 5), "problem_id": "a", "cycle": 3, "index": 5}
    assert asked.sample(2) == {**row, "parent": "three"}
    [sent] = samples_of(sample_block([asked.sample(2)], SAMPLE_SCHEMA)).to_pylist()
    assert sent["parent"] == "three"
    done = CompletedRequests(asked)
    assert done.add("b", 4) and not done.add("b", 4) and not done.add("b", 5)
    assert [asked.prompt(number).token_ids for number in done.left(9)] == [[0], [2]]


def test_a_pass_is_many_times_as_long_as_its_last_answers():
    engines = [None] * 8
    assert pass_requests(pool_of(engines, 1024)) == 20 * 8 * 1536


@pytest.mark.parametrize(
    ("block_interval_s", "groups"), [(0.1, [1, 1, 1, 1, 1, 1]), (0.35, [1, 4, 1])]
)
def test_a_proxy_hands_on_what_has_finished(monkeypatch, block_interval_s, groups):
    """Less often where there are many proxies, for the driver to keep up; nothing stays behind."""
    now = [100.0]
    clock = SimpleNamespace(monotonic=lambda: now[-1], sleep=lambda s: now.append(now[-1] + s))
    answers = [[(number, {"completion": "x"})] for number in range(6)]
    monkeypatch.setattr(stage, "time", clock)
    monkeypatch.setattr(stage.ray, "get", lambda part: part)
    monkeypatch.setattr(stage.Dispatch, "results", lambda *_: iter(answers))
    sampling = SimpleNamespace(model_dump_json=lambda: "{}", logprobs=False)
    numbers = pa.table({"number": range(6), "part": [0] * 6})
    blocks = [*rollout(numbers, [None], [ASKED], sampling, None, 4, 60, block_interval_s)]
    assert [len(samples_of(block)) for block in blocks] == groups
    indices = [
        (row["problem_id"], row["index"]) for b in blocks for row in samples_of(b).to_pylist()
    ]
    assert indices == [("a", 0), ("a", 1), ("a", 2), ("a", 3), ("b", 0), ("b", 1)]


def test_a_later_round_has_later_indices():
    later = replace(ASKED, samples=2, first=4)
    assert [later.sample(number)["index"] for number in range(4)] == [4, 5, 4, 5]
    done = CompletedRequests(later)
    assert not done.add("a", 3) and not done.add("a", 6)
    assert done.add("b", 4)
    assert np.array_equal(done.left(4), [0, 1, 3])


REPAIRS = [(name, index, "x") for name in "abc" for index in range(4)]


@pytest.mark.parametrize(
    "asked",
    [
        Requests("run", 3, ["a", "b", "c"], 4, [Prompt([n]) for n in range(3)], first=4),
        RepairRequests("run", 3, (), 1, [Prompt([n]) for n in range(12)], repairs=REPAIRS),
    ],
)
def test_a_proxy_takes_along_only_its_own_prompts(asked):
    numbers = np.array([1, 3, 9, 10])
    assert asked.problems(numbers) == {"a", "c"}
    part, there = asked.part(numbers)
    assert len(part.prompts) < len(asked.prompts)
    for number, own in zip(numbers.tolist(), there.tolist(), strict=True):
        assert part.sample(own) == asked.sample(number)
        assert part.prompt(own) is asked.prompt(number)
