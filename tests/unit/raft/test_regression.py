"""A run that gets worse says so early, and a run that only meets harder problems does not."""

import random
import re

import pytest

from haloforge.cli.render.runs import best_checkpoint_line, cycles_table
from haloforge.config import load_settings
from haloforge.errors import InfraError
from haloforge.raft.regression import advice, has_fallen
from haloforge.raft.stage_settings import raft_objective, raft_sampling
from haloforge.report.page.gather import gather
from haloforge.report.page.warnings import find_warnings
from tests.support.fakes.raft_stand_in import beginning, said

SHORT = {"cycles": 5, "problems_per_cycle": 20}


@pytest.fixture
def begin(tmp_path, monkeypatch):
    def with_problems(count, *scores):
        return beginning(tmp_path, monkeypatch)(*scores, problems=[f"p{n}" for n in range(count)])

    return with_problems


def decay(run, after_trainings):
    """Three samples of four pass at first, and one after this many trainings."""
    run.reward = lambda name, index: float(index < (3 if len(run.trained) < after_trainings else 1))


def warned(run):
    return [record["cycle"] for record in run.records if record["regression"]]


def rechecked(run):
    return sorted(path.parent.name for path in run.output.glob("*/recheck"))


def test_repeated_problems_show_a_fall_without_more_samples(begin, capsys):
    run = begin(20)
    decay(run, after_trainings=2)
    run.go(cycles=5)
    assert (warned(run), rechecked(run)) == ([3], [])
    assert (
        "raft cycle 3: warning: the model is getting worse: on the same 20 problems, its pass rate "
        "fell from 75.0% to 25.0%. Start a new run with half the learning rate "
        "(raft.learning_rate=2.5e-05)."
    ) in said(capsys)


def test_a_low_pass_rate_on_new_problems_is_rechecked_on_the_first_ones(begin):
    run = begin(100)
    decay(run, after_trainings=2)
    run.go(**SHORT)
    assert (warned(run), rechecked(run)) == ([3], ["cycle_3"])
    assert "cycle 3: the model is getting worse" in cycles_table(run.records)
    assert "worse by cycle 3" in best_checkpoint_line(run.output)
    assert [each.kind for each in find_warnings(gather(run.output))].count("worse") == 1


def test_harder_problems_are_no_reason_to_warn(begin):
    run = begin(100)
    first = set()

    def reward(name, index):
        if not run.trained:
            first.add(name)
        return float(index < (3 if name in first else 1))

    run.reward = reward
    run.go(**SHORT)
    assert warned(run) == [] and rechecked(run)
    assert best_checkpoint_line(run.output) == ""


def test_a_steady_run_samples_nothing_more(begin):
    run = begin(100)
    run.go(**SHORT)
    assert (warned(run), rechecked(run)) == ([], [])


@pytest.mark.parametrize(("problems_per_cycle", "expected"), [(32, [4, 5]), (8, [])])
def test_short_cycles_warn_of_a_rising_entropy_if_they_have_enough_samples(
    begin, capsys, problems_per_cycle, expected
):
    run = begin(64)
    entropies = {1: 0.16, 2: 0.19, 3: 0.25, 4: 0.46, 5: 0.53}
    run.logprob_sum = lambda cycle: -10 * entropies[cycle]
    run.go(cycles=5, problems_per_cycle=problems_per_cycle)
    cycles = re.findall(r"raft cycle (\d): warning: the policy's entropy is rising", said(capsys))
    assert [*map(int, cycles)] == expected


def test_a_resumed_run_remembers_its_first_pass_rates(begin):
    run = begin(20)
    decay(run, after_trainings=2)
    run.dies_in = 3
    with pytest.raises(InfraError):
        run.go(cycles=4)
    run.dies_in = None
    run.go(cycles=4)
    assert warned(run) == [3]


def test_the_summary_names_the_best_checkpoint(begin):
    run = begin(2, 4, 9, 5)
    run.go(cycles=2, eval_prompts="x.jsonl")
    line = best_checkpoint_line(run.output)
    assert line == f"Best on the validation problems, with pass@1 90.0%: {run.output}/cycle_1_final"


def test_a_policy_that_does_not_change_rarely_gets_a_warning_in_a_long_run():
    chance = random.Random(0)

    def gets_warning():
        for comparison in range(1, 51):
            difficulties = [chance.betavariate(0.5, 1) for _ in range(32)]
            before, after = (
                [sum(chance.random() < p for _ in range(4)) / 4 for p in difficulties] for _ in "ab"
            )
            if has_fallen(before, after, comparison):
                return True
        return False

    assert sum(gets_warning() for _ in range(200)) <= 0.1 * 200


@pytest.mark.parametrize(("sampled_at", "in_loss"), [(0.7, 1.0), (1.0, 1.0), (1.2, 1.2)])
def test_raft_never_trains_on_hotter_samples_than_its_loss_expects(sampled_at, in_loss):
    settings = load_settings(None, {"raft.temperature": sampled_at})
    assert raft_objective(settings.raft, raft_sampling(settings)).temperature == in_loss
    assert ("raft.temperature=1" in advice(settings)) == (sampled_at > 1)


def test_a_curriculum_that_repeats_lucky_problems_causes_no_warning(begin):
    run = begin(60)
    lucky = {f"p{number}" for number in range(20)}
    # Each cycle is lucky with other problems, so the policy is as good as ever.
    run.reward = lambda name, index: float(index < 2 and (name in lucky) == (not run.trained))
    run.go(cycles=2, curriculum="historical", problems_per_cycle=60)
    assert (warned(run), rechecked(run)) == ([], ["cycle_2"])
