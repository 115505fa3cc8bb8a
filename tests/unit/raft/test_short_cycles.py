"""With `raft.problems_per_cycle`, cycles are the steps of one training."""

import json
import re
from collections import Counter
from itertools import chain
from pathlib import Path

import pytest

from haloforge.cli.render.runs import cycles_table
from haloforge.config import load_settings
from haloforge.config.raft import RaftSettings
from haloforge.errors import AllSolvedError, HaloforgeError, InfraError, InputError
from haloforge.raft.curriculum import PASS_RATES
from haloforge.raft.epochs import Epochs
from haloforge.raft.stage_settings import raft_training
from haloforge.report.page import write_page
from haloforge.report.page.gather import gather
from haloforge.store.layout import OPTIMIZER, CycleFolder
from haloforge.store.shards import committed_keys
from haloforge.train.plan import learning_rate
from haloforge.train.settings import TrainSettings
from tests.support.builders import raft_runs
from tests.support.builders.raft_runs import problem
from tests.support.fakes.raft_stand_in import beginning, said

NAMES = [f"p{number}" for number in range(6)]
SCORED = {"eval_prompts": "x.jsonl"}


@pytest.fixture
def run(tmp_path, monkeypatch):
    return beginning(tmp_path, monkeypatch)(4, 3, 9, 5, 6, 7, 8, problems=NAMES)


def sampled(run, cycle):
    return {name for name, _ in committed_keys(CycleFolder(run.output, cycle).samples)}


def taken(names, size, seed, cycles):
    epochs = Epochs([*map(problem, names)], RaftSettings(problems_per_cycle=size), seed)
    return [[each.problem_id for each in epochs.problems_of(cycle)] for cycle in cycles]


def test_an_epoch_takes_each_problem_once_in_an_order_of_its_own():
    names = [f"p{number}" for number in range(40)]
    first, second = ([*chain(*taken(names, 8, 0, range(n, n + 5)))] for n in (1, 6))
    assert sorted(first) == sorted(second) == sorted(names) and first != second
    assert taken(names[::-1], 8, 0, [3]) == [first[16:24]] != taken(names, 8, 1, [3])


def test_a_cycle_is_always_full_and_has_no_problem_twice():
    cycles = taken(NAMES, 4, 0, range(1, 21))
    assert {len(set(each)) for each in cycles} == {4}
    assert set().union(*cycles) == set(NAMES)
    assert [len(each) for each in taken(NAMES, 99, 0, [1, 2])] == [6, 6]


def test_the_optimizer_and_the_schedule_run_over_the_cycles(run):
    run.go(cycles=6, problems_per_cycle=2)
    assert [sampled(run, n) for n in range(1, 7)] == [*map(set, taken(NAMES, 2, 0, range(1, 7)))]
    one_training = TrainSettings(learning_rate=5e-5)
    rates = [learning_rate(step, 6, one_training, min_warmup=2) for step in range(6)]
    assert [each.rate for each in run.trained] == [r["learning_rate"] for r in run.records] == rates
    states = [CycleFolder(run.output, n).samples / OPTIMIZER for n in range(1, 7)]
    assert [each.optimizer for each in run.trained] == [None, *states[:5]]
    assert [each.is_dir() for each in states] == [False] * 4 + [True] * 2
    assert {batch for each in run.trained for batch in each.batches} == {0}
    assert not any("few" in line for record in run.records for line in record["warnings"])


def test_several_steps_hold_whole_groups(run):
    run.go(cycles=1, problems_per_cycle=5, steps_per_cycle=2)
    assert Counter(run.trained[0].batches) == {0: 6, 1: 4}  # each problem has two right samples


@pytest.mark.slow
def test_each_cycle_prints_one_line_and_the_report_has_its_curves(run, capsys):
    run.go(cycles=30, problems_per_cycle=2)
    lines = [line for line in capsys.readouterr().err.splitlines() if not line.startswith("raft: ")]
    assert [line.partition(":")[0] for line in lines] == [
        f"raft cycle {n}/30" for n in range(1, 31)
    ]
    assert re.search(
        r": reward 0\.500, pass rate 50\.0%, .*trained on 4 of 8, [\d.]+ s$", lines[-1]
    )
    assert [record["cycle"] for record in run.records] == [*range(1, 31)]
    rates = (run.output / PASS_RATES).read_text().splitlines()
    assert [json.loads(line)["cycle"] for line in rates] == sorted([*range(1, 31)] * 2)
    assert "16 of 30 cycles are shown" in cycles_table(run.records)
    page = write_page(run.output).path.read_text()
    assert "From cycle 1-2 to cycle 29-30: training reward 0.500 to 0.500; graded" in page
    assert "graded reward 0.500 to 0.500; pass rate 50.0%" in page


def test_a_cycle_reads_no_more_records_than_the_one_before(run, monkeypatch):
    reads, read = Counter(), Path.read_text

    def counted(path, *arguments, **options):
        reads[len(run.trained)] += 1
        return read(path, *arguments, **options)

    monkeypatch.setattr(Path, "read_text", counted)
    run.go(cycles=19, problems_per_cycle=2, keep_adapters=2)
    assert 0 < reads[17] <= reads[5]


def test_a_long_cycle_of_grpo_is_warned_of_once(run, capsys):
    run.reward = lambda name, index: float(index % 2)
    run.go("train.batch_size=1", cycles=2, objective="grpo")
    assert said(capsys).count("24 steps of grpo on the same samples take training far off") == 1


def test_a_cycle_is_one_pass_whatever_sft_does():
    short = ["raft.problems_per_cycle=4", "train.epochs=5"]
    assert raft_training(load_settings(None, {}, short)).epochs == 1
    assert raft_training(load_settings(None, {}, [*short, "raft.epochs=2"])).epochs == 2


@pytest.mark.parametrize("overlap", [False, True])
def test_a_stopped_run_resumes_with_the_same_problems_and_rates(run, overlap):
    given = {"cycles": 6, "problems_per_cycle": 2, "overlap": overlap}
    run.dies_in = 4
    with pytest.raises(InfraError):
        run.go(**given)
    run.dies_in = None
    run.go(**given)
    assert [each.cycle for each in run.trained] == [1, 2, 3, 4, 5, 6]
    assert run.trained[3].optimizer == CycleFolder(run.output, 3).samples / OPTIMIZER
    assert [sampled(run, n) for n in range(1, 7)] == [*map(set, taken(NAMES, 2, 0, range(1, 7)))]
    with pytest.raises(InputError, match="problems_per_cycle: was 2, is now 3"):
        run.go(**given | {"problems_per_cycle": 3})


@pytest.mark.parametrize("hopeless", [[1], [2], [2, 3], [3]])
def test_a_cycle_with_nothing_to_learn_from_is_skipped(run, capsys, hopeless):
    unsolved = set().union(*taken(NAMES, 2, 0, hopeless))
    run.reward = lambda name, index: float(index % 2 and name not in unsolved)
    last = run.go(cycles=3, problems_per_cycle=2, **SCORED)
    trained = [cycle for cycle in (1, 2, 3) if cycle not in hopeless]
    assert re.search(
        rf"raft cycle {hopeless[0]}/3: reward 0.000, [^;]*; warning: skipped", said(capsys)
    )
    assert [each.cycle for each in run.trained] == trained
    assert [each.policy for each in run.trained] == [
        run.start.digest,
        *map(run.digest_after, trained[:-1]),
    ]
    states = [CycleFolder(run.output, n).samples / OPTIMIZER for n in trained]
    assert [each.optimizer for each in run.trained] == [None, *states[:-1]]
    assert last.digest == run.digest_after(trained[-1])
    assert [r["cycle"] for r in run.records if r["adapter"] is None] == hopeless
    assert run.best == f"cycle_{1 if 2 in hopeless else 2}_final"
    rows = cycles_table(run.records).splitlines()[2:]
    assert [cycle for cycle, row in enumerate(rows, 1) if "->" in row] == trained
    assert gather(run.output).status.state == "finished"
    before = run.asked[:]
    assert run.go(cycles=3, problems_per_cycle=2, **SCORED) == last and run.asked == before


def test_a_run_that_never_learns_fails_and_may_go_on(run):
    run.reward = lambda name, index: 0.0
    with pytest.raises(
        HaloforgeError, match="none of the 2 cycles had samples that were good enough"
    ):
        run.go(cycles=2, problems_per_cycle=2)
    run.reward = lambda name, index: float(index % 2)
    assert run.go(cycles=3, problems_per_cycle=2).digest == run.digest_after(3)


def test_a_run_that_solves_everything_says_so(run):
    run.reward = lambda name, index: 1.0
    with pytest.raises(AllSolvedError, match="use harder problems"):
        run.go(cycles=2, problems_per_cycle=2, objective="grpo")


def test_the_curriculum_rests_problems_for_epochs(run):
    [easy] = taken(NAMES, 3, 0, [1])
    run.reward = lambda name, index: float(index % 2 or name in easy)
    run.go(cycles=6, problems_per_cycle=3, curriculum="historical", curriculum_rest=1)
    by_epoch = [sampled(run, n) | sampled(run, n + 1) for n in (1, 3, 5)]
    assert by_epoch == [set(NAMES), set(NAMES) - set(easy), set(NAMES)]


def test_a_cycle_whose_problems_all_rest_is_skipped(run):
    run.reward = lambda name, index: 1.0
    run.go(cycles=3, problems_per_cycle=6, curriculum="historical", curriculum_rest=1)
    assert [record["selection"]["samples"] for record in run.records] == [24, 0, 24]
    assert [each.cycle for each in run.trained] == [1, 3]
    assert [each.kind for each in write_page(run.output).warnings] == ["few-steps"]


def test_only_some_cycles_are_scored_and_few_adapters_kept(run):
    given = {"problems_per_cycle": 2, "eval_every": 2, "keep_adapters": 2, **SCORED}
    run.go(cycles=5, **given)
    assert [name for name, _ in run.scored] == [
        "start_eval",
        *(f"cycle_{cycle}/eval" for cycle in (2, 4, 5)),
    ]
    assert run.adapters == ["cycle_2_final", "cycle_4_final", "cycle_5_final"]
    assert run.best == "cycle_2_final" and gather(run.output).status.state == "finished"
    run.go(cycles=6, **given)
    assert run.adapters == ["cycle_2_final", "cycle_5_final", "cycle_6_final"]
    assert [record["cycle"] for record in run.records if record["held_out"]] == [2, 4, 5, 6]


def test_patience_waits_for_a_score(run):
    run.go(cycles=6, problems_per_cycle=2, eval_every=3, patience=1, **SCORED)
    assert len(run.records) == 3


def test_a_deleted_optimizer_gets_a_warning(run, capsys):
    run.go(cycles=1, problems_per_cycle=2)
    (CycleFolder(run.output, 1).samples / OPTIMIZER).rmdir()
    run.go(cycles=2, problems_per_cycle=2)
    assert "is missing, so the optimizer is reset" in said(capsys)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"steps_per_cycle": 2}, "needs raft.problems_per_cycle"),
        ({"problems_per_cycle": 2, "steps_per_cycle": 3}, "to be at least 3"),
        ({"problems_per_cycle": 2, "train_on": "all"}, "raft.train_on cannot be used with"),
        ({"problems_per_cycle": 2, "learning_rate_decay": 0.5}, "decay cannot be used with"),
        ({"eval_every": 2}, "needs raft.eval_prompts"),
    ],
)
def test_a_setting_without_effect_is_refused(given, message):
    with pytest.raises(InputError, match=message):
        RaftSettings(**given)


def test_a_cycle_whose_completions_are_all_empty_is_skipped(run, monkeypatch):
    def empty_in_cycle_1(row, cycle, stored=raft_runs.stored):
        sample, verdict = stored(row, cycle)
        return sample | {"completion": "", "token_ids": []} if cycle == 1 else sample, verdict

    monkeypatch.setattr(raft_runs, "stored", empty_in_cycle_1)
    run.go(cycles=2, problems_per_cycle=2, objective="grpo")
    assert [training.cycle for training in run.trained] == [2]
    assert run.records[0]["selection"]["dropped"] == {"empty": 8}
