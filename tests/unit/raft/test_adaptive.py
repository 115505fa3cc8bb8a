"""A cycle that draws in rounds: which problems get more, and the same ones after any stop."""

from itertools import product

import pytest

from haloforge.config.raft import RaftSettings
from haloforge.errors import InputError
from haloforge.raft.rounds import ROUNDS, Round, SampleCounts, next_round, rounds
from haloforge.store.shards import committed_keys
from haloforge.verify.settings import VerifySettings
from tests.support.builders.raft_runs import Row, problem, selected, write_cycle

FIRST = Round(0, 4, ["always", "never", "some", "partly", "one compiles", "faulty"])
ANSWERS = {
    "always": SampleCounts(scored=4, solved=4, compiled=4),
    "never": SampleCounts(scored=4, compiled=4),
    "some": SampleCounts(scored=3, solved=1, compiled=2, partly=1),
    "partly": SampleCounts(scored=4, compiled=4, partly=1),
    "one compiles": SampleCounts(scored=4, compiled=1),
    "faulty": SampleCounts(),
}
TEACH = ["some", "partly", "one compiles"]


def test_more_goes_where_answers_differ_or_a_success_is_near():
    assert next_round(FIRST, ANSWERS, left=24, max_per_problem=32) == Round(4, 4, TEACH)
    second = Round(4, 4, TEACH)
    assert next_round(second, ANSWERS, left=24, max_per_problem=32) == Round(8, 8, TEACH), (
        "twice as many"
    )
    assert next_round(second, ANSWERS, left=13, max_per_problem=32) == Round(8, 4, TEACH), (
        "what is left"
    )
    assert next_round(second, ANSWERS, left=24, max_per_problem=10) == Round(8, 2, TEACH)
    for end in ({"left": 2, "max_per_problem": 32}, {"left": 24, "max_per_problem": 8}):
        assert not next_round(second, ANSWERS, **end).problems
    agree = Round(0, 4, ["always", "never", "faulty"])
    assert not next_round(agree, ANSWERS, left=24, max_per_problem=32).problems


def test_right_answers_are_drawn_up_to_what_is_trained_on():
    wanting = ["never", "some", "partly", "one compiles"]
    assert next_round(FIRST, ANSWERS, left=24, max_per_problem=32, enough=2) == Round(4, 4, wanting)
    wanting.remove("some")
    assert next_round(FIRST, ANSWERS, left=24, max_per_problem=32, enough=1) == Round(4, 4, wanting)


def test_what_a_round_decided_stays_when_a_verdict_changes(tmp_path):
    names = ["solved", "lost", "some"]
    problems = [problem(name) for name in names]
    rules = RaftSettings(adaptive=True, samples_per_prompt=4)
    folder = tmp_path / "cycle_1"

    def draw(rewards):
        """The problems of each round; the rewards repeat."""
        drawn = []
        for each in rounds(folder, problems, rules, VerifySettings()):
            there = set(committed_keys(folder))
            keys = product(each.problems, range(each.first, each.first + each.samples))
            rows = [Row(*key, rewards[key[0]][key[1] % 2]) for key in keys if key not in there]
            write_cycle(tmp_path, 1, rows)
            drawn.append(each.problems)
        return drawn

    write_cycle(tmp_path, 1, [Row("lost", 0, 1.0, outcome="infra_error")])
    rewards = {"solved": [1.0, 1.0], "lost": [1.0, 1.0], "some": [1.0, 0.0]}
    before = [names, ["some"], ["some"]]
    assert draw(rewards) == before
    write_cycle(tmp_path, 1, [Row("lost", 0, 0.0)])  # judged again: its answers differ
    assert draw(rewards) == before
    assert len(set(committed_keys(folder))) == len(list(committed_keys(folder))) == 12
    (folder / ROUNDS).write_text("{")
    assert draw(rewards)[1] == ["lost", "some"], "decided anew where it cannot be read"


def test_rates_and_signs_are_of_the_first_round(tmp_path):
    """The others are of problems that were chosen by their answers."""
    rows = [Row("a", n, 1.0) for n in range(2)]
    rows += [Row("b", n, float(n > 0), "same" if n > 1 else None, tokens=10 * n) for n in range(6)]
    selection = selected(tmp_path, rows, adaptive=True, samples_per_prompt=4)
    assert selection.judged.tolist() == [2, 2]
    assert selection.solved.tolist() == [2, 1]
    assert (selection.mean_reward, selection.health.duplicates) == (0.75, 0)
    assert (selection.kept, selection.dropped) == (4, {"below_threshold": 1, "duplicate": 3})
    assert selection.tokens == 20 + 150


def test_too_few_answers_for_rounds_are_refused():
    with pytest.raises(InputError, match=r"raft.adaptive needs raft.samples_per_prompt of 3"):
        RaftSettings(adaptive=True, samples_per_prompt=2)
