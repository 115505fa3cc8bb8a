"""Comparing results: by problem, on what is in common, and with a word on what is not alike."""

import pytest

from haloforge.benchmark.compare import Comparison, compare, distinct_names, with_short_names
from haloforge.benchmark.passk import Estimate
from haloforge.cli.render.comparison import comparison_markdown
from haloforge.cli.render.tables import comparison_table, estimates_table
from haloforge.errors import InputError
from tests.support.builders.results import passing


def only(result, *problems):
    """The result of these problems alone."""
    kept = {name: result.per_problem[name] for name in problems}
    changed = {"per_problem": kept, "problems": len(kept), "problems_digest": str(problems)}
    return result.model_copy(update=changed)


def measures(raw):
    return {"pass@1": Estimate(0, 0, 0, 9), "raw_pass@1": Estimate(raw, raw, raw, 9)}


def test_differences_are_those_to_the_first():
    found = compare({"a": passing([0] * 8, 2), "b": passing([2] * 8, 2), "c": passing([1] * 8, 2)})
    gains = {name: pair.differences["pass@1"].mean for name, pair in found.pairs.items()}
    assert gains == {"b": 1.0, "c": 0.5}
    assert found.warnings == []
    table = comparison_table(found)
    assert "b - a" in table
    assert "c - b" not in table


def test_a_raw_pass_rate_that_is_0_for_all_has_no_row():
    rows = {
        rate: "\n".join(estimates_table({"a": measures(rate), "b": measures(0)}, {}))
        for rate in (0, 1)
    }
    assert "raw_pass@1" not in rows[0] and "raw_pass@1" in rows[1]
    assert all("pass@1 " in table for table in rows.values())


def test_wins_losses_and_ties_are_counted_by_problem():
    pair = compare({"a": passing([0, 1, 2], 2), "b": passing([2, 1, 0], 2)}).pairs["b"]
    assert pair.wins == {"p0": (0.0, 1.0)}
    assert pair.losses == {"p2": (1.0, 0.0)}
    assert (pair.ties, pair.problems) == (1, 3)
    assert pair.differences["pass@1"].mean == 0
    assert pair.differences["pass@1"].low < 0 < pair.differences["pass@1"].high


def test_the_same_problems_with_other_prompts_are_named():
    first = passing([1, 1, 1], 2)
    second = first.model_copy(update={"problems_digest": "another"})
    assert compare({"a": first, "b": second}).warnings == [
        "b: its problems have the same ids as those of a, but different prompts or tests"
    ]


def test_other_problems_are_compared_on_those_in_common():
    first, second = passing([1, 1, 1], 2), only(passing([2, 0, 0], 2), "p0")
    found = compare({"a": first, "b": second})
    assert found.pairs["b"].problems == 1
    assert found.pairs["b"].differences["pass@1"].mean == 0.5
    assert found.warnings == [
        "b: its 1 problems differ from the 3 of a; the comparison uses only the 1 that they share"
    ]
    with pytest.raises(InputError, match=r"c and b: no problem in common \(they have 1 and 1 "):
        compare({"b": second, "c": only(first, "p2")})


def test_problems_at_fault_are_left_out_of_both():
    found = compare({"a": passing([0, 0], 2), "b": passing([2, 0], 2, at_fault=[1])})
    assert [result.measures["pass@1"].problems for result in found.results.values()] == [1, 1]
    assert (found.pairs["b"].problems, found.pairs["b"].differences["pass@1"].mean) == (1, 1)
    assert found.warnings == [
        "left out of all measures: 1 problem whose own tests are at fault: p1"
    ]


def test_what_was_measured_otherwise_is_named():
    first = passing([1, 1], 2)
    settings = {"benchmark.temperature": 0.2, "verify.run_wall_s": 9}
    second = passing([1, 1], 4, lost=2, settings=settings)
    asked = second.settings.model_copy(update={"suite": {"prompt_style": "base"}})
    changed = {"settings": asked, "sandbox_tiers": {"rlimits": 8}, "toolchains": {"gcc 13": 8}}
    second = second.model_copy(update=changed)
    found = compare({"a": first, "b": second})
    assert found.warnings == [
        "b: INCOMPLETE, 2 samples lost to infrastructure errors",
        "b was measured with samples 4, but a with samples 2",
        "b was measured with prompt style base, but a with no prompt style",
        "b was measured with temperature 0.2, but a with temperature 0.7",
        "b was measured with sandbox tier rlimits, but a with sandbox tier bubblewrap",
        "b was measured with toolchains gcc 13, but a with toolchains gcc 12",
        "b was measured with run wall s 9.0, but a with run wall s 5.0",
    ]
    for text in (comparison_table(found), comparison_markdown(found)):
        assert all(f"warning: {line}" in text for line in found.warnings)


def test_one_result_is_none_to_compare():
    with pytest.raises(InputError, match="needs at least two results"):
        compare({"a": passing([1], 1)})


def test_names_are_as_short_as_they_can_be():
    assert distinct_names(["/x/a", "/x/b"]) == ["a", "b"]
    assert distinct_names(["/x/a/out", "/x/b/out"]) == ["a--out", "b--out"]
    assert distinct_names(["Qwen/Coder", "base"]) == ["Coder", "base"]
    with pytest.raises(InputError, match="/x/a: given twice"):
        distinct_names(["/x/a", "/x/b", "/x/a"])


@pytest.mark.parametrize(
    ("paths", "names"),
    [
        (["r/longer/final_model", "r/sft/final_model", "Qwen/Coder"], ["longer", "sft", "Coder"]),
        (["a/raft/best", "b/raft/best"], ["a", "b"]),
        (["a/best", "b/best", "base"], ["a/best", "b/best", "base"]),
    ],
)
def test_people_read_shorter_names(paths, names):
    comparison = Comparison(dict.fromkeys(distinct_names(paths)), {}, [])
    assert [*with_short_names(comparison).results] == names
