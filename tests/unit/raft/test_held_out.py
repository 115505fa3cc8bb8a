"""Scores of the cycles: how they are made, which is the best, and where `best` leads."""

import json

import pytest

from haloforge.benchmark.scoring import score
from haloforge.config import load_settings
from haloforge.tasks.benchmark_problems import eval_settings
from tests.support.builders.results import POLICY, judged, passing, problems
from tests.support.fakes.raft_stand_in import watched


def test_best_leads_to_the_best_cycle(tmp_path, monkeypatch):
    results = [passing([right], 10) for right in (4, 3, 6, 6, 9)]
    watch, folders = watched(tmp_path, results, monkeypatch)
    leads, told = [], []
    for cycle in range(5):
        (tmp_path / f"cycle_{cycle}_final").mkdir()
        watch.score(POLICY, cycle)
        watch.link_best()
        best = tmp_path / "best"
        leads.append(best.resolve().name if best.is_symlink() else None)
        told.append(json.loads((tmp_path / "best.json").read_text()))
    assert [each["model"] for each in told] == leads
    assert told[1] == {"cycle": 0, "model": None, "pass@1": 0.4}
    assert leads == [None, None, "cycle_2_final", "cycle_2_final", "cycle_4_final"]
    assert len(set(folders)) == 5
    assert watch.best.measure == "pass@1"


def test_cycles_are_compared_on_problems_that_none_shows_to_be_at_fault(tmp_path, monkeypatch):
    results = [passing([0, 10], 10), passing([4, 10], 10, at_fault=[1])]
    watch, _ = watched(tmp_path, results, monkeypatch)
    watch.score(POLICY, 0)
    assert watch.best.estimate.mean == 0.5
    watch.score(POLICY, 1)
    assert [score.estimate.mean for score in watch.scores] == pytest.approx([0.0, 0.4])
    assert watch.best.cycle == 1


def test_a_fall_that_is_no_chance_is_warned_of(tmp_path, monkeypatch):
    results = [passing(right, 10) for right in ([9] * 8, [8, 10] * 4, [2] * 8)]
    watch, _ = watched(tmp_path, results, monkeypatch)
    watch._session.report.warn = (told := []).append
    for cycle in range(3):
        watch.score(POLICY, cycle)
    assert "cycle 2: warning: pass@1 on held-out problems is 70.0 points lower" in told[-1]
    assert "raft.learning_rate=2.5e-05" in told[-1]
    assert all("cycle 2" in line for line in told)


def test_a_gain_that_may_be_chance_does_not_keep_a_run_going(tmp_path, monkeypatch):
    start = [0, 2, 3, 5, 5, 7, 9, 9]
    better = [2, 3, 6, 7, 8, 9, 10, 10]
    by_chance = [2, 1, 5, 4, 7, 6, 10, 8]  # on average better too
    for second, stops in ((better, [False, False]), (by_chance, [False, True])):
        results = [passing(right, 10) for right in (start, start, second)]
        watch, _ = watched(tmp_path, results, monkeypatch, patience=2)
        for cycle in range(3):
            watch.score(POLICY, cycle)
        assert watch.best.cycle == 2
        assert [watch.stops(1), watch.stops(2)] == stops


def test_cycles_are_scored_by_the_benchmark_s_settings():
    flags = {"benchmark.temperature": 0.3, "benchmark.limit": 3, "raft.eval_prompts": "x.jsonl"}
    found = eval_settings(load_settings(None, flags)).benchmark
    assert (found.prompts, found.samples, found.temperature) == ("x.jsonl", 4, 0.3)
    assert (found.k, found.limit) == ((1,), None)


def test_without_tests_programs_that_do_nothing_make_no_best_cycle(tmp_path, monkeypatch):
    untested = problems(1, judge="compile", tests=[])
    honest = [judged(0, 0, "compiled"), judged(0, 1, "compile_error")]
    trivial = [judged(0, n, "compiled", "```cpp\nint main() {}\n```") for n in (0, 1)]
    settings = load_settings(None, {"benchmark.samples": 2, "benchmark.k": [1]})
    results = [score(POLICY, untested, rows, settings) for rows in (honest, trivial)]
    watch, _ = watched(tmp_path, results, monkeypatch)
    for cycle in (0, 1):
        watch.score(POLICY, cycle)
    assert (watch.best.cycle, watch.best.measure) == (0, "nontrivial_rate")
