"""The settings of current recipes: refills, the length penalty, truncated samples and KL."""

from contextlib import nullcontext
from unittest.mock import patch

import numpy as np
import pyarrow.parquet as pq
import pytest

from haloforge.config.raft import RaftSettings
from haloforge.errors import HaloforgeError, InfraError, InputError
from haloforge.raft.advantages import overlong_penalty
from haloforge.raft.schedule import schedule_of
from haloforge.raft.select import select
from haloforge.store.layout import CycleFolder
from haloforge.store.shards import committed_keys
from haloforge.train.objectives import Dapo, DrGrpo
from haloforge.train.settings import TrainSettings
from haloforge.verify.settings import VerifySettings
from tests.support.builders.raft_runs import Row, problem, write_cycle
from tests.support.fakes.raft_stand_in import SAMPLES, beginning

REFILLED = {"objective": "dapo", "problems_per_cycle": 4, "max_refills": 9}


@pytest.fixture
def run(tmp_path, monkeypatch):
    """One problem in three has unequal rewards."""
    run = beginning(tmp_path, monkeypatch)(problems=[f"p{number}" for number in range(42)])
    run.reward = lambda name, index: float(index % 2 and not int(name[1:]) % 3)
    return run


def test_a_batch_is_refilled_until_it_is_full_even_after_a_stop(run):
    run.dies_after = 5 * SAMPLES + 1
    with pytest.raises(InfraError):
        run.go(cycles=3, **REFILLED)
    run.dies_after = 10**9
    run.go(cycles=3, **REFILLED)
    for record in run.records:
        keys = [*committed_keys(CycleFolder(run.output, record["cycle"]).samples)]
        assert len(keys) == len({*keys}) == SAMPLES * sum(r["problems"] for r in record["rounds"])
        assert 4 <= record["training"]["rows"] / SAMPLES < 8


@pytest.mark.parametrize("mixed, rounds", [(range(42), 1), ((), 3)])
def test_refilling_ends_with_a_full_batch_or_at_its_limit(run, mixed, rounds):
    run.reward = lambda name, index: float(index % 2 and int(name[1:]) in mixed)
    with nullcontext() if mixed else pytest.raises(HaloforgeError, match="none of the 1 cycles"):
        run.go(cycles=1, **REFILLED | {"max_refills": 2})
    assert run.records[0]["rounds"] == [{"problems": 4, "samples": SAMPLES}] * rounds


def test_the_length_penalty_is_that_of_trl():
    from trl.rewards import get_soft_overlong_punishment

    expected = get_soft_overlong_punishment(100, 20)([[0] * n for n in range(110)])
    config = RaftSettings(objective="dapo", overlong_buffer=20)
    assert -overlong_penalty(np.arange(110), 100, config) == pytest.approx(expected)


@pytest.mark.parametrize(
    "given, expected",
    [
        ({}, {"a0": 0.5, "a1": -0.5}),
        ({"train_on_truncated": False}, {"a0": 0.5}),
        ({"overlong_buffer": 20}, {"a0": 1.0, "a1": -1.0, "b0": 0.25, "b1": -0.25}),
        (
            {"overlong_buffer": 20, "problems_per_cycle": 2, "max_refills": 1},
            {"a0": 1.0, "a1": -1.0},
        ),
        ({"kl_coef": 0.1}, {"a0": 0.5, "a1": -0.5, "b0": 0.0, "b1": 0.0}),
    ],
)
def test_the_samples_and_advantages_that_are_trained_on(tmp_path, given, expected):
    rows = [Row("a", 0, 1.0), Row("a", 1, 0.0, finish="length", tokens=100)]
    write_cycle(tmp_path, 1, [*rows, Row("b", 0, 1.0), Row("b", 1, 1.0, tokens=90)])
    config, problems = RaftSettings(objective="dr-grpo", **given), [*map(problem, "ab")]
    selection = select(tmp_path, 1, problems, config, VerifySettings(), 0, DrGrpo(max_tokens=100))
    trained = pq.read_table(selection.path).to_pylist()
    assert {"{problem_id}{index}".format(**row): row["weight"] for row in trained} == expected
    assert selection.health.truncated == 0.25


@pytest.mark.parametrize(
    "settings, message",
    [
        ("raft.objective=raft raft.kl_coef=0.1", "kl_coef cannot be used with raft.objective=raft"),
        ("raft.objective=maxrl raft.overlong_buffer=9", "overlong_buffer cannot be used"),
        ("raft.objective=cispo raft.epsilon_high=0.28", "the maximum probability ratio itself"),
        ("raft.objective=dapo raft.max_refills=1", "needs raft.problems_per_cycle"),
        ("raft.objective=dapo raft.overlong_buffer=4096", "more than the 1024 tokens"),
        ("raft.objective=dapo raft.kl_coef=1 train.use_lora=false", "needs train.use_lora"),
    ],
)
def test_a_setting_that_cannot_apply_is_refused(run, settings, message):
    with pytest.raises(InputError, match=message):
        run.go(*settings.split())
    assert not run.output.exists()


@pytest.mark.parametrize(("credit", "rows", "reward"), [(0, 2, 0.25), (0.2, 4, 0.32), (1, 4, 0.6)])
def test_partial_credit_ranks_wrong_completions_and_is_reported(tmp_path, credit, rows, reward):
    samples = [Row("a", 0, 1.0), Row("a", 1, 0.7), Row("b", 0, 0.7), Row("b", 1, 0.0)]
    write_cycle(tmp_path, 1, samples)
    config, problems = RaftSettings(objective="dr-grpo", partial_credit=credit), map(problem, "ab")
    selection = select(tmp_path, 1, [*problems], config, VerifySettings(), 0, DrGrpo())
    assert selection.rows == rows and selection.summary()["has_tests"]
    assert (selection.training_reward, selection.mean_reward) == pytest.approx((reward, 0.6))


@pytest.mark.parametrize(
    ("objective", "credit", "warns"),
    [("dapo", 0.1, True), ("dapo", 0, False), ("rloo", 0.1, False)],
)
def test_partial_credit_warns_if_advantages_are_scaled(run, capsys, objective, credit, warns):
    run.go(cycles=1, **REFILLED | {"objective": objective, "partial_credit": credit})
    assert ("with raft.partial_credit" in capsys.readouterr().err) == warns


@pytest.mark.parametrize(
    ("given", "groups"),
    [({}, 28), ({"max_refills": 1}, 0), ({"objective": "reinforce-rej"}, 0)],
)
def test_the_trainer_is_told_of_the_groups_that_it_does_not_get(run, given, groups):
    with patch("haloforge.raft.phases.train_policy", wraps=run.train_policy) as update:
        run.go(**{"cycles": 1, "objective": "dapo", "problems_per_cycle": 42} | given)
    assert update.call_args.args[1].objective.skipped.rows == groups * SAMPLES


@pytest.mark.parametrize(
    ("cycles", "ratio", "expected"),
    [(24, 0.03, [2, 4, 6]), (6, 0.03, [3, 6, 6]), (200, 0.03, [1, 2, 3]), (24, 0, [6, 6, 6])],
)
def test_a_short_run_warms_up_for_more_than_one_step(cycles, ratio, expected):
    schedule = schedule_of(RaftSettings(cycles=cycles, problems_per_cycle=4))
    training = TrainSettings(learning_rate=6e-4, warmup_ratio=ratio, schedule="constant")
    rates = [1e4 * schedule.training(training, cycle, 8).learning_rate for cycle in (1, 2, 3)]
    assert rates == pytest.approx(expected)


@pytest.mark.parametrize("more", [{"overlong_buffer": 20}, {"partial_credit": 0.5}])
def test_refilling_trains_on_no_group_of_wrong_programs(tmp_path, more):
    rows = [Row("a", index, 0.5) for index in range(7)]
    write_cycle(tmp_path, 1, [*rows, Row("a", 7, 0.0, finish="length", tokens=100)])
    tested = [problem("a").model_copy(update={"judge": "stdio"})]
    config = RaftSettings(**REFILLED, **more)
    assert select(tmp_path, 1, tested, config, VerifySettings(), 0, Dapo(max_tokens=100)).kept == 0
