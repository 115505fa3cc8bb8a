"""What a benchmark makes of judged samples: measures, shares, paired differences."""

import pytest

from haloforge.benchmark.compare import differences
from haloforge.benchmark.results import on_common_problems
from haloforge.benchmark.scoring import score
from haloforge.cli.render.tables import results_table
from haloforge.config import load_settings
from haloforge.errors import InfraError, InputError
from haloforge.schema import Problem
from haloforge.store.shards import Judged
from tests.support.builders.results import POLICY, judged, problems

SETTINGS = load_settings(
    None, {"benchmark.samples": 2, "benchmark.k": [1, 2], "benchmark.resamples": 500}
)
EMPTY = "```cpp\nint main() {}\n```"


def result(rows, count=2):
    return score(POLICY, problems(count), rows, SETTINGS)


def test_a_function_need_not_print():
    problem = Problem(problem_id="p0", prompt="?", judge="function", test_code="assert f(1) == 2")
    rows = [judged(0, 0, "wrong_answer", "```python\ndef f(x):\n    return x\n```")]
    assert score(POLICY, [problem], rows, SETTINGS).shares["trivial"] == 0


def test_measures_keep_compiling_and_passing_apart():
    rows = [
        judged(0, 0, "passed"),
        judged(0, 1, "wrong_answer"),
        judged(1, 0, "compile_error"),
        judged(1, 1, "timeout"),
    ]
    found = result(rows)
    assert found.measures["compile_rate"].mean == 0.75
    assert found.measures["run_rate"].mean == 0.5
    assert found.measures["pass@1"].mean == 0.25
    assert found.measures["pass@2"].mean == 0.5
    assert found.values["pass@1"] == {"p0": 0.5, "p1": 0.0}
    assert found.complete


def test_shares_of_what_went_wrong():
    rows = [
        judged(0, 0, "no_code", text="I cannot."),
        judged(0, 1, "wrong_answer", text=EMPTY),
        judged(1, 0, "timeout"),
        judged(1, 1, "compile_error", end="length"),
    ]
    assert result(rows).shares == {
        "no_code": 0.25,
        "cut_off": 0.25,
        "timed_out": 0.25,
        "trivial": 0.25,
    }


def test_the_table_counts_one_problem_and_one_sample_in_the_singular():
    once = load_settings(None, {"benchmark.samples": 1, "benchmark.k": [1]})
    found = score(POLICY, problems(1), [judged(0, 0, "passed")], once)
    assert "1 problem, 1 sample each" in results_table({"toy": found})


def test_a_failure_of_ours_lowers_no_score_and_shows():
    found = result([judged(0, 0, "passed"), judged(0, 1, "infra_error")])
    assert found.measures["pass@1"].mean == 1.0
    assert "pass@2" not in found.measures
    assert not found.complete
    assert "INCOMPLETE, 1 samples" in results_table({"toy": found})


def test_a_problem_whose_tests_are_at_fault_is_left_out_for_all_models():
    """Also for one none of whose programs got to those tests."""
    told = "Left out of all metrics: 1 problem whose own tests are at fault: p1"
    rows = [judged(0, 0, "passed"), judged(0, 1, "passed")]
    got_there = result([*rows, judged(1, 0, "problem_error"), judged(1, 1, "compile_error")])
    raw = result([*rows, judged(1, 0, "passed", raw="problem_error"), judged(1, 1, "infra_error")])
    for found in (got_there, raw):
        assert (found.at_fault, found.complete, found.values["pass@1"]) == (["p1"], True, {"p0": 1})
        assert told in results_table({"toy": found})
    did_not = result([*rows, judged(1, 0, "compile_error"), judged(1, 1, "infra_error")])
    assert (did_not.at_fault, did_not.complete, did_not.measures["pass@1"].mean) == ([], False, 0.5)
    same = on_common_problems({"a": did_not, "b": got_there})
    assert same["b"] is got_there
    assert (same["a"].at_fault, same["a"].complete) == (["p1"], True)
    assert same["a"].measures == got_there.measures
    assert same["a"].breakdowns == got_there.breakdowns
    other = result([judged(0, 0, "problem_error"), judged(1, 0, "passed")])
    for nothing in (
        lambda: result([judged(0, 0, "problem_error")]),
        lambda: on_common_problems({"a": got_there, "b": other}),
    ):
        with pytest.raises(InputError, match=r"no problem is left to .* at fault: p0"):
            nothing()


def test_differences_are_paired_by_problem():
    worse = result([judged(i, 0, "wrong_answer") for i in range(8)], 8)
    better = result([judged(i, 0, "passed" if i < 4 else "wrong_answer") for i in range(8)], 8)
    gain = differences(better, worse)["pass@1"]
    assert gain.mean == 0.5
    assert 0 < gain.low < gain.mean < gain.high < 1
    same = differences(better, better)["pass@1"]
    assert same.mean == 0
    assert -0.4 < same.low < 0 < same.high < 0.4
    table = results_table({"base": worse, "raft": better})
    assert "raft - base" in table
    assert "+50.0 [" in table


def test_models_without_a_common_problem_are_not_compared():
    first = result([judged(0, 0, "passed")])
    second = result([judged(1, 0, "passed")])
    with pytest.raises(InputError, match="have no problem in common"):
        differences(first, second)


def test_the_digest_follows_the_samples():
    rows = [judged(0, 0, "passed"), judged(1, 0, "passed")]
    assert result(rows).samples_digest == result(rows[::-1]).samples_digest
    other = [judged(0, 0, "passed", text=EMPTY), rows[1]]
    assert result(rows).samples_digest != result(other).samples_digest


def test_what_cannot_run_has_no_run_rate_and_no_pass():
    """Windows programs are only compiled here, whatever tests their problems have."""
    settings = load_settings(None, {"verify.verifier": "mingw", "benchmark.k": [1]})
    found = score(
        POLICY, problems(2), [judged(0, 0, "compiled"), judged(1, 0, "compiled")], settings
    )
    assert set(found.measures) == {"compile_rate", "trivial_rate", "nontrivial_rate", "compile@1"}


def test_without_tests_an_empty_program_does_not_count_as_nontrivial():
    untested = [Problem(problem_id=f"p{i}", prompt="?", language="cpp") for i in range(2)]
    rows = [judged(0, 0, "compiled"), judged(0, 1, "compiled", text=EMPTY)]
    rows += [judged(1, 0, "compile_error"), judged(1, 1, "compile_error", text=EMPTY)]
    found = score(POLICY, untested, rows, SETTINGS)
    assert found.values["compile_rate"] == {"p0": 1.0, "p1": 0.0}
    assert found.values["nontrivial_rate"] == {"p0": 0.5, "p1": 0.0}
    assert "nontrivial_rate" not in result(rows).measures, "with tests, pass@k says more"


def test_raw_scores_stand_beside_the_others():
    rows = [
        judged(0, 0, "passed", raw="compile_error"),
        judged(0, 1, "passed", raw="passed"),
        judged(1, 0, "passed", raw="infra_error"),
        judged(1, 1, "wrong_answer"),  # of a time before there were any
    ]
    found = result(rows)
    assert found.measures["pass@1"].mean == 0.75
    assert found.measures["raw_pass@1"].mean == 0.5
    assert found.measures["raw_pass@1"].problems == 1
    assert (found.infra_errors, found.complete) == (1, False)


def test_where_nothing_was_judged_there_is_no_result():
    with pytest.raises(InfraError, match="no sample could be judged"):
        result([judged(0, 0, "infra_error", raw="passed"), judged(0, 1, "infra_error")])


def test_breakdowns_hold_every_measure_of_the_problems_that_name_it():
    easy, hard, neither = problems(3)
    asked = [
        easy.model_copy(update={"difficulty": "easy", "tags": ["loops", "text"], "group": "g"}),
        hard.model_copy(update={"difficulty": "hard", "tags": ["loops"], "language": "rust"}),
        neither.model_copy(update={"language": None}),
    ]
    rows = [
        judged(0, 0, "passed"),
        judged(0, 1, "passed"),
        judged(1, 0, "compile_error"),
        judged(1, 1, "passed"),
        judged(2, 0, "wrong_answer"),
    ]
    found = score(POLICY, asked, rows, SETTINGS)
    assert {name: set(rows) for name, rows in found.breakdowns.items()} == {
        "difficulty": {"easy", "hard"},
        "tag": {"loops", "text"},
        "language": {"cpp", "rust"},
    }
    assert found.breakdowns["difficulty"]["easy"]["pass@1"].mean == 1
    hard_ones = found.breakdowns["difficulty"]["hard"]
    assert set(hard_ones) == set(found.measures)
    assert (hard_ones["pass@1"].mean, hard_ones["pass@2"].mean) == (0.5, 1.0)
    assert (hard_ones["pass@1"].low, hard_ones["pass@1"].high) == (0, 1)  # one problem says nothing
    loops = found.breakdowns["tag"]["loops"]["pass@1"]
    assert (loops.mean, loops.problems) == (0.75, 2)
    table = results_table({"toy": found})
    assert "hard               1  50.0% [0.0%, 100.0%]" in table
    assert "rust" in table


def test_a_breakdown_resamples_groups():
    alike = problems(8, difficulty="easy", group="one")
    apart = problems(8, difficulty="easy")
    rows = [judged(i, 0, "passed" if i % 2 else "wrong_answer") for i in range(8)]
    of_one, of_eight = (
        score(POLICY, asked, rows, SETTINGS).breakdowns["difficulty"]["easy"]["pass@1"]
        for asked in (alike, apart)
    )
    assert (of_one.low, of_one.high) == (0, 1)
    assert 0 < of_eight.low < of_eight.high < 1


def test_repairs_stand_beside_as_many_tokens_of_independent_samples():
    wrong = [judged(0, 1, "wrong_answer"), judged(1, 0, "timeout"), judged(1, 1, "compile_error")]
    rows = [judged(0, 0, "passed"), *wrong]
    later = [judged(0, 2, "passed"), judged(1, 2, "passed"), judged(1, 3, "wrong_answer")]
    chosen = SETTINGS.benchmark.model_copy(update={"attempts": 2})
    settings = SETTINGS.model_copy(update={"benchmark": chosen})
    found = score(POLICY, problems(2), rows, settings, later=later)
    assert found.measures == result(rows).measures, "those of first answers"
    assert result(rows).repairs is None
    repairs = found.repairs
    assert (repairs.attempts, repairs.repaired.mean) == (2, 0.75)
    # Of a pair the second is drawn where the first fails: half the time for p0, always for p1.
    assert (repairs.samples, repairs.resampled.mean, repairs.difference.mean) == (2.0, 0.5, 0.25)
    assert "2.00 samples" in results_table({"toy": found})
    short = [Judged({**row.sample, "num_tokens": 2}, row.verdict) for row in later]
    cheap = score(POLICY, problems(2), rows, settings, later=short).repairs
    assert cheap.samples == pytest.approx(1 + 2 / 7)
    assert cheap.resampled.mean == pytest.approx(0.25 + 0.25 * 2 / 7)
    lost = score(
        POLICY, problems(2), rows, settings, later=[judged(0, 2, "infra_error"), *later[1:]]
    )
    assert (lost.infra_errors, lost.complete, lost.repairs.repaired.mean) == (1, False, 0.5)
    one = score(POLICY, problems(2), [rows[0], rows[2]], settings, later=later[1:2]).repairs
    assert (one.repaired.mean, one.samples, one.difference) == (1.0, None, None)
