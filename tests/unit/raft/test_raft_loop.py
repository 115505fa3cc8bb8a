"""The loop over cycles itself, with stand-ins for sampling, training and scoring."""

import json
from itertools import product

import pytest

from haloforge.errors import HaloforgeError, InfraError, InputError
from haloforge.raft import held_out, rollouts
from haloforge.store.shards import committed_ids, committed_keys
from tests.support.fakes.raft_stand_in import (
    ADAPTERS,
    FIVE_RATES,
    PROBLEMS,
    SAMPLES,
    Run,
    beginning,
    said,
)


@pytest.fixture
def begun(tmp_path, monkeypatch):
    return beginning(tmp_path, monkeypatch)


def test_each_cycle_goes_on_from_the_one_before(begun):
    run = begun(4, 3, 6, 5, 9, 7)
    last = run.go(cycles=5, eval_prompts="x.jsonl")
    assert run.adapters == ADAPTERS
    digests = [run.start.digest, *map(run.digest_after, range(1, 6))]
    assert len(set(digests)) == 6 and last.digest == digests[5]
    assert run.asked == list(enumerate(digests[:5], 1))
    assert [(each.cycle, each.policy) for each in run.trained] == run.asked
    assert [each.rate for each in run.trained] == FIVE_RATES
    folders = ["start_eval", *(f"cycle_{cycle}/eval" for cycle in range(1, 6))]
    assert run.scored == list(zip(folders, digests, strict=True))
    for each in run.trained:  # on its own samples that passed, of both problems
        passed = [
            f"```cpp\nint main() {{ putchar(getchar() + {n} + {each.cycle}00); }}\n```"
            for n in (1, 3)
        ]
        assert sorted(each.answers) == sorted(passed * len(PROBLEMS))


def test_each_cycle_has_its_record_and_best_leads_to_the_best(begun):
    run = begun(4, 3, 6, 5, 9, 7)
    run.go(cycles=5, eval_prompts="x.jsonl")
    assert [record["cycle"] for record in run.records] == [1, 2, 3, 4, 5]
    assert [record["learning_rate"] for record in run.records] == FIVE_RATES
    means = [record["held_out"]["measures"]["pass@1"]["mean"] for record in run.records]
    assert means == pytest.approx([0.3, 0.6, 0.5, 0.9, 0.7])
    stages = {"sample_and_verify", "select", "train", "evaluate"}
    assert all(record["seconds"].keys() == stages for record in run.records)
    assert run.records_when_scored == [0, 0, 1, 2, 3, 4], "written when a cycle ends"
    assert run.best == "cycle_4_final"
    assert held_out.best_policy(run.output, run.start).digest == run.digest_after(4)


def test_a_run_that_stopped_in_a_training_goes_on_there(begun):
    run = begun(4, 6, 5, 3, 9, 7)
    given = {"cycles": 5, "eval_prompts": "x.jsonl"}
    run.dies_in = 3
    with pytest.raises(InfraError, match="the workers died"):
        run.go(**given)
    assert (run.adapters, run.best, len(run.records)) == (ADAPTERS[:2], "cycle_1_final", 2)
    run.dies_in, run.asked = None, []
    run.go(**given)
    assert [cycle for cycle, _ in run.asked] == [3, 4, 5]
    assert run.asked[0] == (3, run.digest_after(2))
    assert run.drawn == [1, 2, 3, 4, 5], "the samples of cycle 3 were there"
    assert [each.cycle for each in run.trained] == [1, 2, 3, 4, 5]
    assert [each.rate for each in run.trained] == FIVE_RATES
    assert (run.adapters, run.best) == (ADAPTERS, "cycle_4_final")
    assert [record["cycle"] for record in run.records] == [1, 2, 3, 4, 5]


def test_a_problem_that_rests_now_may_have_been_begun_by_an_earlier_plan(begun):
    """Its samples are judged again, and repaired, where that was under way."""
    run, known = begun(), []
    draws = run.generate_and_judge
    run.reward = lambda name, index: float(name == "p0" or index % 2)
    rollouts.generate_and_judge = lambda session, draw: known.append(draw) or draws(session, draw)
    run.go(cycles=2, curriculum="historical")
    assert [sorted(draw.only) for draw in known] == [["p0", "p1"], ["p1"]]
    assert [len(draw.problems) for draw in known] == [2, 2]


@pytest.mark.parametrize("samples", [3, 4, 5, 7])
def test_rounds_are_the_same_after_a_stop(begun, samples, capsys):
    """In round 1, after it, and in later ones."""
    run = begun()
    run.reward = lambda name, index: float(name == "p0" or index > 0)
    run.dies_after = samples
    with pytest.raises(InfraError, match="a node died"):
        run.go(cycles=1, adaptive=True)
    run.dies_after = 10**9
    run.go(cycles=1, adaptive=True)
    drawn = [*product(["p0"], range(2)), *product(["p1"], range(6))]
    assert sorted(committed_keys(run.output / "cycle_1")) == drawn
    told = said(capsys)
    assert "raft: a cycle generates at most 8,192 tokens (8 completions of 1,024 tokens)" in told
    assert "3 sampling rounds: 2 to 2 problems, 2 to 1 problems, 2 to 1 problems" in told
    assert f"{run.records[0]['generated_tokens']} tokens generated" in told, "of all rounds"
    sizes = [(each["problems"], each["samples"]) for each in run.records[0]["rounds"]]
    assert sizes == [(2, 2), (1, 2), (1, 2)]
    rates = map(json.loads, (run.output / "pass_rates.jsonl").read_text().splitlines())
    assert [(each["samples"], each["solved"]) for each in rates] == [(2, 2), (2, 1)]
    assert len(run.trained[0].answers) == 2 + 5, "of all rounds"


def test_the_record_says_that_the_budget_is_used_up(begun, capsys):
    run = begun()
    run.go(cycles=1, budget="80 tokens")  # of 8 answers with 10 each
    assert "raft cycle 1: raft.budget=80 tokens is used up; training on the samples" in said(capsys)
    run.go(cycles=2, budget="81 tokens")
    assert [record["budget_used_up"] for record in run.records] == [True, False]


def test_the_newest_adapter_is_trained_anew_where_a_disk_has_spoilt_it(begun, capsys):
    """An older one stays an error, as what was drawn by it cannot be drawn again."""
    run = begun(4, 5, 6, 7)
    run.go(cycles=2, eval_prompts="x.jsonl")
    first, second = (run.output / name / "haloforge.json" for name in ADAPTERS[:2])
    whole = first.read_text()
    first.write_text(whole[:40])
    with pytest.raises(InputError, match=r"cycle_1_final/haloforge.json"):
        run.go(cycles=2, eval_prompts="x.jsonl")
    first.write_text(whole)
    second.write_text(second.read_text()[:40])
    (run.output / "cycle_2" / "eval").mkdir(exist_ok=True)  # of the policy that is gone
    run.go(cycles=2, eval_prompts="x.jsonl")
    assert "the adapter is archived as" in said(capsys)
    assert (run.output / "cycle_2_final.old-1").is_dir()
    assert (run.output / "cycle_2" / "eval.old-1").is_dir()
    assert [each.cycle for each in run.trained] == [1, 2, 2]
    assert run.drawn == [1, 2]


def test_a_run_that_ended_stays_as_it_is(begun):
    run = begun(4, 6, 5, 9)
    run.go(cycles=3, eval_prompts="x.jsonl")
    run.records_when_scored.clear()
    assert run.go(cycles=3, eval_prompts="x.jsonl").digest == run.digest_after(3)
    assert run.records_when_scored == [3, 3, 3, 3], "they went back in between"
    assert [record["cycle"] for record in run.records] == [1, 2, 3]
    assert (len(run.asked), len(run.trained)) == (3, 3)


@pytest.mark.parametrize("overlap", [False, True])
def test_it_stops_when_cycles_bring_no_sure_gain(begun, capsys, overlap):
    run = begun([3, 3, 4], [6, 7, 6], [5, 5, 6], [6, 6, 7], [9, 8, 9])
    last = run.go(cycles=9, eval_prompts="x.jsonl", patience=2, overlap=overlap)
    assert last.digest == run.digest_after(3)
    assert (run.adapters, run.best) == (ADAPTERS[:3], "cycle_1_final")
    assert run.drawn == [1, 2, 3, 4][: 4 if overlap else 3]
    assert [record["cycle"] for record in run.records] == [1, 2, 3]
    assert "stopping after cycle 3: no statistically significant gain over cycle 1" in said(capsys)
    again = run.go(cycles=9, eval_prompts="x.jsonl", patience=1, overlap=overlap)
    assert again.digest == last.digest


def test_without_held_out_problems_it_says_that_it_is_not_scored(begun, capsys):
    run = begun()
    run.go(cycles=2)
    assert "raft: no validation set; give --eval-prompts FILE" in said(capsys)
    assert (run.scored, run.best, run.adapters) == ([], None, ADAPTERS[:2])
    assert [record["held_out"] for record in run.records] == [None, None]
    with pytest.raises(InputError, match=r"raft.patience needs raft.eval_prompts"):
        run.go(cycles=2, patience=2)


def test_too_few_samples_to_learn_from_stop_it_and_are_kept(begun):
    run = begun()
    with pytest.raises(HaloforgeError) as caught:
        run.go(cycles=2, min_samples=5)
    told = str(caught.value)
    assert told.startswith("raft cycle 1: 4 samples are good enough to learn from, fewer than")
    assert "lower raft.min_samples, or add --with-changes and a higher" in told and "\n" not in told
    assert (run.trained, run.adapters, run.records) == ([], [], [])
    assert len(committed_ids(run.output / "cycle_1")) == len(PROBLEMS) * SAMPLES
    assert len((run.output / "pass_rates.jsonl").read_text().splitlines()) == len(PROBLEMS)
    with pytest.raises(InputError, match="another --output"):
        run.go(cycles=2, reward_threshold=0.3)
    run.go(cycles=2, min_samples=4)
    assert (run.drawn, run.adapters) == ([1, 2], ADAPTERS[:2])


def test_the_report_knows_cycles_and_phases(begun, monkeypatch):
    seen = []
    original = Run.train_policy

    def train_policy(run, session, update):
        tree = session.report._tree
        cycles = [
            (node.name, node.summary()) for node in tree.root.children if node.ended is not None
        ]
        phases = [(node.name, node.summary()) for node in tree.current.parent.children]
        to_come = [node.name for node in tree.root.children if node.began is None]
        seen.append((cycles, phases, to_come, tree.current.name))
        original(run, session, update)

    monkeypatch.setattr(Run, "train_policy", train_policy)
    begun(4, 3, 6).go(cycles=2, eval_prompts="x.jsonl")
    phases = [("sample and verify", ""), ("select", "4 kept"), ("train", ""), ("evaluate", "")]
    assert seen == [
        ([], phases, ["cycle 2"], "train"),
        ([("cycle 1", "4 kept")], phases, [], "train"),
    ]


def test_the_best_cycle_is_forgotten_once_a_cycle_is_trained_without_a_score(begun):
    run = begun(4, 6, 5)
    run.go(cycles=2, eval_prompts="x.jsonl")
    run.go(cycles=2)
    assert run.best == "cycle_1_final" and (run.output / "best.json").is_file()
    run.go(cycles=3)
    assert not {"best", "best.json"} & {path.name for path in run.output.iterdir()}
