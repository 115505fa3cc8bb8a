"""What a cycle leaves decides what it trains on and what the next one samples; its settings
decide whether it is the same run."""

import json
import re
from pathlib import Path

import pytest

from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.raft.active_run import ActiveRun
from haloforge.raft.context import RunContext
from haloforge.raft.curriculum import PASS_RATES, record_rates
from haloforge.raft.schedule import CycleSchedule
from haloforge.raft.training_set import TrainingSet
from haloforge.tasks.language_request import with_answer_instructions
from tests.support.builders.raft_runs import Row, problem, write_cycle
from tests.support.fakes.session import FakeSession

POLICY = Policy("p", Base("p", "p", Path("p"), "p"), None, "p")


@pytest.fixture(autouse=True)
def selection_in_this_process(monkeypatch):
    """It is a task of Ray else."""

    monkeypatch.setattr(CycleSchedule, "selects_in_driver", True)


def first_cycle(run):
    return next(ActiveRun(run, POLICY).remaining_cycles())


def opened(folder, **raft):
    source = folder / "problems.jsonl"
    rows = [problem(name).model_dump_json(exclude_defaults=True) for name in ("easy", "some")]
    source.write_text("\n".join(rows))
    flags = {f"raft.{name}": value for name, value in raft.items()}
    settings = load_settings(None, {"raft.prompts": str(source), **flags})
    session = FakeSession(
        settings=settings,
    )
    return RunContext.open(session, POLICY, folder / "run", fresh=False)


def test_what_is_always_solved_rests(tmp_path, capsys):
    run = opened(tmp_path, curriculum="historical")
    assert [each.problem_id for each in run.plan(1).problems] == ["easy", "some"]
    rows = [Row("easy", 0, 1.0), Row("easy", 1, 1.0), Row("some", 0, 1.0), Row("some", 1, 0.0)]
    write_cycle(run.output, 1, rows)
    selection = first_cycle(run).select()
    assert len(TrainingSet(selection.path, run.problems, None)) == selection.rows == 2
    capsys.readouterr()
    assert [each.problem_id for each in run.plan(2).problems] == ["some"]
    said = " ".join(capsys.readouterr().err.split())
    assert "1 problems to sample (1 skipped as too easy, 0 as too hard); 2 problems have an" in said
    assert "earlier pass rate, and 0 have none" in said
    # Taken up again, a cycle has the plan that it had.
    assert [
        each.problem_id for each in opened(tmp_path, curriculum="historical").plan(1).problems
    ] == ["easy", "some"]


def test_a_spoilt_pass_rate_does_not_stop_the_run(tmp_path, capsys):
    run = opened(tmp_path, curriculum="historical")
    write_cycle(run.output, 1, [Row("easy", 0, 1.0), Row("some", 0, 1.0)])
    first_cycle(run).select()
    path = run.output / "pass_rates.jsonl"
    path.write_text(path.read_text()[:-20])
    again = opened(tmp_path, curriculum="historical")
    said = " ".join(capsys.readouterr().err.split())
    assert f"raft: 1 pass rates in {path} cannot be read; the curriculum ignores" in said
    assert [each.problem_id for each in again.plan(2).problems] == ["some"]


def test_a_cycle_with_few_steps_says_so(tmp_path, capsys):
    run = opened(tmp_path)
    write_cycle(run.output, 1, [Row("easy", 0, 1.0), Row("some", 0, 1.0)])
    first_cycle(run).select()
    said = " ".join(capsys.readouterr().err.split())
    assert "raft cycle 1: warning: training makes only 3 steps, too few to learn" in said


def test_the_learning_rate_falls_to_its_floor():
    chosen = load_settings(None, {}).raft
    assert chosen.learning_rate == 5e-5
    assert load_settings(None, {"train.learning_rate": 1e-4}).raft.learning_rate is None
    both = load_settings(None, {"train.learning_rate": 1e-4, "raft.learning_rate": 2e-5})
    assert both.raft.learning_rate == 2e-5
    rates = [chosen.learning_rate_of(cycle, 5e-5) for cycle in (1, 2, 3, 100)]
    assert rates == pytest.approx([5e-5, 5e-5 * 0.85, 5e-5 * 0.85**2, 1e-6])
    assert chosen.learning_rate_of(9, 1e-7) == 1e-7, "a floor that raises it"


def identity(folder, **raft):
    """That of a run with these settings of RAFT."""
    return json.loads((opened(folder, **raft).output / "run.json").read_text())


def test_a_run_from_before_goes_on(tmp_path):
    told = {"samples_per_prompt": 8, "reward_threshold": 0.5, "keep_top_percent": 0.5}
    before = {"learning_rate_decay": 1.0}
    assert identity(tmp_path, **before, reward_threshold=0.5)["selection"] == told
    assert "history" not in identity(tmp_path, **before)
    # What is trained on does not depend on these.
    opened(tmp_path, **before, cycles=9, min_samples=3, eval_prompts="x.jsonl", patience=2)
    opened(tmp_path, **before, budget="2M tokens")


def test_a_run_keeps_the_threshold_that_was_the_default_when_it_began(tmp_path):
    opened(tmp_path, reward_threshold=0.5)
    assert identity(tmp_path)["selection"]["reward_threshold"] == 0.5
    with pytest.raises(InputError, match=r"reward_threshold: was 0\.5, is now 0.7"):
        opened(tmp_path, reward_threshold=0.7)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("max_per_problem", 2),
        ("max_train_samples", 100),
        ("drop_solved_by_all", True),
        ("drop_solved_by_none", True),
        ("train_on", "all"),
        ("curriculum", "historical"),
        ("objective", "raft++"),
        ("temperature_in_loss", True),
        ("adaptive", True),
    ],
)
def test_what_changes_what_is_trained_on_is_another_run(name, value, tmp_path):
    opened(tmp_path)
    change = rf"raft\.{name}: was (not set|\w+), is now {re.escape(str(value))}"
    with pytest.raises(InputError, match=change):
        opened(tmp_path, **{name: value})


def test_a_history_is_told_by_its_contents(tmp_path, capsys):
    easy = with_answer_instructions(problem("easy"))  # as a run reads it
    record_rates(tmp_path / "before", 1, [easy], [8], [3], "policy")
    raft = {"curriculum": "historical", "history": str(tmp_path / "before")}
    opened(tmp_path, **raft)
    assert "raft: read 1 pass rates from" in " ".join(capsys.readouterr().err.split())
    carried = json.loads((tmp_path / "run" / PASS_RATES).read_text())
    assert (carried["cycle"], carried["solved"]) == (0, 3)
    moved = (tmp_path / "before").rename(tmp_path / "moved")
    opened(tmp_path, **{**raft, "history": str(moved)})
    record_rates(moved, 2, [easy], [8], [5], "policy")
    with pytest.raises(InputError, match=r"history: was \w+, is now"):
        opened(tmp_path, **{**raft, "history": str(moved)})
    with pytest.raises(InputError, match=r"raft.history=.* must name an earlier run"):
        opened(tmp_path, **{**raft, "history": str(tmp_path / "run")})
