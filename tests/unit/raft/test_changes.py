"""A run goes on with other settings or problems. Each piece of advice is followed once."""

import re

import pytest

from haloforge.cli.render.runs import cycles_table
from haloforge.errors import ChangedDataError, HaloforgeError, InfraError, InputError
from haloforge.report.page import facts
from haloforge.report.page.gather import gather
from haloforge.store.problems_table import PROBLEMS, TESTS, stored_problems, stored_test
from tests.support.builders.raft_runs import problem
from tests.support.fakes import raft_stand_in
from tests.support.runs import jsonl


@pytest.fixture
def run(tmp_path, monkeypatch):
    return raft_stand_in.beginning(tmp_path, monkeypatch)(4, 5, 6, 7, 8, 9)


def refusal(run, *assignments, kind=InputError, **raft):
    with pytest.raises(kind) as raised:
        run.go(*assignments, **raft)
    return str(raised.value)


def files(folder, *names):
    return {p: p.read_bytes() for name in names for p in (folder / name).rglob("*") if p.is_file()}


def problems_file(tmp_path, *problems):
    return str(
        jsonl(tmp_path / "new.jsonl", [p.model_dump(exclude_defaults=True) for p in problems])
    )


def test_a_new_rate_holds_from_the_next_cycle_and_leaves_the_earlier_ones(run):
    given = {"eval_prompts": "x"}
    run.go(cycles=2, **given)
    earlier = "start_eval", "cycle_1", "cycle_1_final", "cycle_2", "cycle_2_final"
    before = files(run.output, *earlier)
    given["learning_rate"] = 1e-3
    message = refusal(run, cycles=2, **given)
    assert "(raft.learning_rate: was 5e-05, is now 0.001)" in message
    assert "add --with-changes and --cycles 3 or more to go on with cycle 3" in message
    assert "add --cycles 3 or more" in refusal(run, cycles=2, with_changes=True, **given)
    run.go(cycles=3, with_changes=True, **given)
    run.go(cycles=4, **given)  # From now on these are the run's settings.
    assert [each.rate for each in run.trained] == pytest.approx([5e-5, 4.25e-5, 1e-3, 8.5e-4])
    assert run.trained[2].policy == run.digest_after(2)
    assert files(run.output, *earlier) == before
    assert [bool(record["held_out"]) for record in run.records] == [True] * 4
    line = "raft.learning_rate: was 5e-05, is now 0.001"
    assert f"cycle 3: changed {line}" in cycles_table(run.records)
    assert ("changed from cycle 3 on", line) in facts.what_was_run(gather(run.output))
    assert "was 0.001, is now 5e-05" in refusal(run, cycles=5, eval_prompts="x")


def test_short_cycles_begin_a_new_schedule_and_keep_the_optimizer(run):
    given = {"problems_per_cycle": 1}
    run.go(cycles=3, **given)
    run.go(cycles=5, learning_rate=1e-3, with_changes=True, **given)
    assert run.trained[3].rate == 1e-3
    assert run.trained[3].optimizer == run.output / "cycle_3" / "optimizer"


def test_an_unfinished_cycle_is_set_aside_and_sampled_anew(run):
    run.dies_in = 2
    refusal(run, kind=InfraError, cycles=3)
    message = refusal(run, cycles=3, temperature=1.0)
    assert "(raft.temperature: was 0.7, is now 1.0)" in message
    assert "add --with-changes to go on with cycle 2" in message
    refusal(run, kind=InfraError, cycles=3, temperature=1.0, with_changes=True)
    run.dies_in = None
    run.go(cycles=3, temperature=1.0, with_changes=True)
    assert run.drawn == [1, 2, 2, 3]
    assert [path.name for path in run.output.glob("*.old-*")] == ["cycle_2.old-1"]
    assert [len(record["changes"]) for record in run.records] == [0, 1, 0]


def test_more_problems_are_trained_on_and_shown(run, tmp_path):
    run.go(cycles=1)
    prompts = problems_file(tmp_path, *map(problem, ("p1", "p2", "p3")))
    message = refusal(run, cycles=2, prompts=prompts)
    assert "(raft.prompts: 2 problems added and 1 problem left out)" in message
    run.go(cycles=2, prompts=prompts, with_changes=True)
    assert [record["plan"]["problems"] for record in run.records] == [2, 3]
    names = [row["problem_id"] for row in stored_problems(run.output / PROBLEMS)]
    assert names == ["p0", "p1", "p2", "p3"]
    assert all(stored_test(run.output / TESTS, name, 1) for name in names)


def test_a_new_prompt_needs_a_new_id(run, tmp_path):
    run.go(cycles=1)
    given = {"cycles": 2, "with_changes": True}
    prompts = problems_file(tmp_path, problem("p0", prompt="Other."))
    message = refusal(run, kind=ChangedDataError, prompts=prompts, **given)
    assert "problem 'p0' has a new prompt, so it needs a new problem_id" in message
    run.go(prompts=problems_file(tmp_path, problem("p9", prompt="Other.")), **given)


def test_the_adapter_s_shape_cannot_change(run):
    run.go(cycles=1)
    message = refusal(run, "train.lora.rank=4", cycles=2, with_changes=True)
    assert "train.lora.rank: was 16, is now 4" in message and "--with-changes" not in message


def test_another_objective_gets_its_own_defaults(run):
    run.go(cycles=1)
    message = refusal(run, cycles=2, objective="raft++")
    assert "raft.objective: was raft, is now raft++" in message
    assert re.search(r"raft.epochs: was 3\S*, is now 1", message)


@pytest.mark.parametrize("short", [{}, {"problems_per_cycle": 2}])
def test_truncated_completions_get_the_advice_that_helps(run, monkeypatch, short):
    row = raft_stand_in.Row
    monkeypatch.setattr(raft_stand_in, "Row", lambda *a, **k: row(*a, **k, finish="length"))
    message = refusal(run, "rollout.max_tokens=16", kind=HaloforgeError, cycles=1, **short)
    assert "100% of the completions were truncated" in message
    assert "add --with-changes and a higher --max-tokens" in message
    monkeypatch.setattr(raft_stand_in, "Row", row)
    assert ("with more --cycles" in message) == bool(short)
    run.go("rollout.max_tokens=64", cycles=1 + bool(short), with_changes=True, **short)
    assert len(run.trained) == 1


def test_more_samples_help_if_none_passes(run):
    run.reward = lambda name, index: float(index == 5)
    message = refusal(run, kind=HaloforgeError, cycles=1)
    assert "add --with-changes and a higher --samples-per-prompt" in message
    run.go(cycles=1, samples_per_prompt=8, with_changes=True)
    assert len(run.trained) == 1
