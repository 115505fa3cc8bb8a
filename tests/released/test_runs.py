"""What the releases stored is read whole, and shown with the figures that they gave."""

import json
import shutil

import pytest
from multidict import MultiDict

from haloforge.benchmark.compare import compare
from haloforge.benchmark.results import read_result
from haloforge.config import load_settings
from haloforge.model.policy import resolve_policy
from haloforge.raft.select import select
from haloforge.raft.stage_settings import raft_objective, raft_sampling
from haloforge.report.page import write_page
from haloforge.report.page.gather import gather
from haloforge.store.layout import CONFIG, REPORT, STATISTICS
from haloforge.store.shards import read_judged
from haloforge.tasks.problems import read_problems
from haloforge.view.filters import Filter
from haloforge.view.pages import Pages
from haloforge.view.terminal import print_samples
from tests.support.releases import RELEASE_OF_RUN, RUNS, restore


@pytest.fixture
def first(tmp_path):
    """A RAFT run of one cycle and a benchmark of its adapter, by 445cfa7."""
    return restore("445cfa7", tmp_path)


@pytest.fixture(params=RELEASE_OF_RUN)
def run(request, tmp_path):
    """Each RAFT run of the later releases."""
    return restore(RELEASE_OF_RUN[request.param], tmp_path) / request.param


def samples(run, capsys, **wanted):
    print_samples(run, Filter(**wanted), 1000, full=False, as_json=True)
    return [json.loads(line) for line in capsys.readouterr().out.splitlines()]


def test_the_first_release_is_read_whole(first):
    judged = list(read_judged(first / "raft" / "cycle_1"))
    assert [row.verdict["outcome"] for row in judged] == ["passed"] * 4
    assert {row.sample.get("token_ids") for row in judged} == {None}
    assert read_result(first / "benchmark").measures["pass@1"].mean == 1
    policy = resolve_policy(str(first / "raft" / "cycle_1_final"))
    assert policy.digest == json.loads((first / "benchmark" / "run.json").read_text())["weights"]


def test_the_first_release_is_shown(first, capsys):
    assert [row["outcome"] for row in samples(first / "raft", capsys, kept=True)] == ["passed"] * 2
    assert "p1" in Pages(first / "raft").list_page(MultiDict())
    write_page(first / "raft")
    assert "cycle 1" in (first / "raft" / REPORT).read_text()
    again = shutil.copytree(first / "benchmark", first / "again")
    assert not compare(
        {"first": read_result(first / "benchmark"), "again": read_result(again)}
    ).warnings


def test_samples_are_those_that_the_release_printed(run, capsys):
    printed = run.with_name(f"{run.name}.samples.jsonl").read_text().splitlines()
    # ff6980c5 printed partial rollouts twice: in their cycle, and in the queue as a benchmark.
    printed = [line for line in printed if not json.loads(line)["source"].startswith("queue/")]
    found = samples(run, capsys)
    assert len(found) == len(printed) >= 32
    for row, line in zip(found, printed, strict=True):
        assert json.loads(line).items() <= row.items()
    pages, last = Pages(run), found[-1]
    assert found[0]["outcome"] in pages.list_page(MultiDict())
    key = {"in": last["source"], "of": last["problem_id"], "n": str(last["index"])}
    assert last["sample_id"] in pages.sample_page(MultiDict(key))


@pytest.mark.parametrize("run", ["fixes"], indirect=True)
def test_the_fixed_code_of_the_sixth_release_is_read(run):
    verdicts = [row.verdict for row in read_judged(run / "cycle_1")]
    fixed = [verdict for verdict in verdicts if verdict["fixed_code"]]
    assert fixed and {verdict["outcome"] for verdict in fixed} == {"compile_error"}
    assert all("at as usize" in verdict["fixed_code"] for verdict in fixed)


def test_the_report_has_the_figures_of_the_release(run):
    [record], found = json.loads((run / STATISTICS).read_text()), gather(run)
    assert found.cycles[0].counts.outcomes == record["selection"]["outcomes"]
    assert found.cycles[0].selection == record["selection"]
    assert [each.loss for each in found.trainings[0].steps][-1:] == [
        record["training"]["loss_last"]
    ]
    if record["held_out"]:
        assert vars(found.scores[1].measures["pass@1"]) == record["held_out"]["measures"]["pass@1"]
    stopped = ("stopped", "RAFT cycle 2, sampling and judging (4 samples so far)")
    expected = stopped if run.name == "stopped" else ("finished", "")
    if run.name not in RUNS:
        assert found.status.state == "stopped" and "cycle 2" in found.status.where
    else:
        assert (found.status.state, found.status.where) == expected
    assert not found.unreadable


@pytest.mark.parametrize("run", RUNS, indirect=True)
def test_selection_gives_what_it_gave_from_verdicts_without_a_hash(run):
    settings = load_settings(run / CONFIG)
    [record] = json.loads((run / STATISTICS).read_text())
    problems = read_problems(settings.raft.prompts)
    objective = raft_objective(settings.raft, raft_sampling(settings))
    chosen = select(run, 1, problems, settings.raft, settings.verify, settings.seed, objective)
    summary = json.loads(json.dumps(chosen.summary()))
    added_since = {"pass_rate", "taught", "training_reward", "has_tests"}
    added_since |= {"skipped_rows", "skipped_tokens", "scores"}
    assert summary.keys() - record["selection"].keys() == added_since
    assert summary["health"].pop("truncated") == 0
    assert {name: summary[name] for name in record["selection"]} == record["selection"]
