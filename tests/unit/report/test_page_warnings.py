"""What stands on top of a run's page."""

import json

import pytest

from haloforge.report.page import write_page
from haloforge.report.page.gather import gather
from haloforge.report.page.warnings import find_warnings
from tests.support.builders.report_runs import (
    MIX,
    interval,
    write_activity,
    write_raft,
    write_samples,
)
from tests.support.builders.results import passing


def warned(run):
    """By kind."""
    return {warning.kind: warning.text for warning in find_warnings(gather(run))}


def test_a_good_run_warns_of_nothing(tmp_path):
    write_activity(write_raft(tmp_path), [interval(1e9 + 10 * n) for n in range(9)])
    written = write_page(tmp_path)
    assert written.warnings == []
    assert 'class="warnings"' not in written.path.read_text()


def test_a_collapse(tmp_path):
    ill = {"duplicates": 0.75, "answer_entropy": 0.2, "trivial": 0.4, "mean_tokens": 20.0}
    write_raft(tmp_path, health=[{}, ill])
    texts = [w.text for w in find_warnings(gather(tmp_path)) if w.kind == "collapse"]
    assert len(texts) == 4
    assert "75% of the completions are duplicates" in texts[1]
    assert all("cycle 2" in text for text in texts)


def test_failures_of_ours_and_a_missing_compiler_are_said_before_all_else(tmp_path):
    run = write_raft(tmp_path, samples=200, steps=4)
    missing = {"diagnostics": "cpp needs g++; apt-get install g++\nmore", "cause": "missing_tool"}
    write_samples(run / "cycle_1", 200, {"infra_error": 1}, texts=missing)
    box = {"diagnostics": "\x1b[1mthe box failed"}
    write_samples(run / "cycle_2", 200, {"infra_error": 1, "passed": 9}, texts=box)
    written = write_page(run)
    found = {warning.kind: warning.text for warning in written.warnings}
    assert {*found} == {"missing", "lost", "few-steps"}
    assert "cpp needs g++; apt-get install g++ (200 samples lost)" in found["missing"]
    assert "in cycle 1 and cycle 2; the most frequent (200): cpp needs g++" in found["lost"]
    page = written.path.read_text(encoding="utf-8")
    for kind in found:
        assert f'class="w-{kind}"' in page[: page.index("<nav")]
    assert "␛[1mthe box failed" in page


def test_problems_at_fault_are_named_apart_from_failures_of_ours(tmp_path):
    run = write_raft(tmp_path, cycles=1, steps=40)
    texts = {"diagnostics": "\x1b[1mnone uses the solution\nmore"}
    write_samples(run / "cycle_1", 16, {"problem_error": 1}, texts=texts)
    folder = run / "start_eval"
    folder.mkdir()
    (folder / "results.json").write_text(passing([1, 1], 2, at_fault=[1]).model_dump_json())
    written = write_page(run)
    [warning] = written.warnings
    assert warning.kind == "at-fault"
    assert "16 samples of 2 problems whose own tests are at fault: p0, p1. " in warning.text
    page = written.path.read_text(encoding="utf-8")
    table = page[page.index('id="at-fault"') : page.index('id="failures"')]
    assert table.count("␛[1mnone uses the solution</td>") == 2
    assert "No sample was lost." in page and "none: the tests are broken" in page


@pytest.mark.parametrize("tier", ["landlock", "unsafe"])
def test_a_low_tier(tmp_path, tier):
    found = warned(write_raft(tmp_path, cycles=1, samples=30, sandbox_tier=tier))
    assert f"30 samples judged in sandbox tier {tier}: " in found["tier"]


def test_only_compiling_is_judged(tmp_path):
    mix = {"compiled": 5, "compile_error": 2}
    run = write_raft(tmp_path / "raft", cycles=1, mix=mix, tests_total=0)
    assert "in cycle 1" in warned(run)["compile-only"]
    # Tests that no program got to are tests.
    assert "compile-only" not in warned(write_raft(tmp_path / "tested", cycles=1, mix=mix))
    result = passing([1, 2], 5)
    rows = {name: c.model_copy(update={"tested": False}) for name, c in result.per_problem.items()}
    folder = tmp_path / "benchmark"
    folder.mkdir()
    untested = result.model_copy(update={"per_problem": rows})
    (folder / "results.json").write_text(untested.model_dump_json())
    assert "pass@k cannot be computed" in warned(folder)["compile-only"]


def test_an_incomplete_benchmark(tmp_path):
    (tmp_path / "results.json").write_text(passing([1, 2], 5, lost=3).model_dump_json())
    assert "INCOMPLETE, 3 samples" in warned(tmp_path)["incomplete"]


def test_what_died_and_was_started_anew(tmp_path):
    run = write_raft(tmp_path, mix=MIX)
    rows = [interval(1e9 + 10 * n) for n in range(5)]
    rows[2]["restarts"] = {"verifier": 2}
    write_activity(run, rows)
    (run / "cycle_1" / "engine_restarts.json").write_text("1")
    info = json.loads((run / "cycle_2_final" / "haloforge.json").read_text())
    info["training"]["restarts"] = 3
    (run / "cycle_2_final" / "haloforge.json").write_text(json.dumps(info))
    texts = [w.text for w in find_warnings(gather(run)) if w.kind == "restart"]
    assert texts == [
        "engines crashed and were restarted 1 time",
        "verifiers crashed and were restarted 2 times",
        "trainers crashed and were restarted 3 times",
    ]


def test_few_steps(tmp_path):
    found = warned(write_raft(tmp_path, steps=4))
    assert "4 in cycle 1 and 4 in cycle 2" in found["few-steps"]
