"""A sample shows its failed test and why it was not trained on; problems show what changed."""

import json
import re

import pytest
from click.testing import CliRunner

import haloforge
from haloforge.cli.main import cli
from haloforge.schema import Problem
from haloforge.store.layout import DROPPED
from haloforge.store.problems_table import TESTS, write_problems
from haloforge.store.shards import ShardWriter
from haloforge.view.pages import Pages
from tests.support.builders.raft_runs import Row, problem, selected, stored

CASES = [{"stdin": "1\n", "stdout": "1\n"}, {"stdin": "<b>2 3", "stdout": "x" * 2500}]
SAME = "int main() { putchar(getchar()); }"


class Query(dict):
    def getall(self, name, default):
        return default


def samples(run, *options):
    done = CliRunner().invoke(cli, ["samples", str(run), *options], catch_exceptions=False)
    return done.stdout


def benchmark(folder, rewards, diagnostics=""):
    with ShardWriter(folder) as shards:
        for name, reward in rewards.items():
            sample, verdict = stored(Row(name, 0, reward), 0)
            shards.add(sample, {**verdict, "diagnostics": diagnostics * (reward < 1)})
    write_problems(folder, [with_cases(name) for name in rewards])
    return folder


def with_cases(name):
    return Problem(**problem(name).model_dump() | {"tests": CASES})


@pytest.mark.parametrize("stored_tests", [True, False])
def test_a_wrong_answer_is_shown_with_its_test(stored_tests, tmp_path):
    run = benchmark(tmp_path / "run", {"a": 0.7}, "test 2: printed '10 3\\n4'")
    if not stored_tests:  # as in a run of an earlier version
        (run / TESTS).unlink()
        (tmp_path / "p.jsonl").write_text(with_cases("a").model_dump_json())
        (run / "config.yaml").write_text(f"benchmark: {{prompts: {tmp_path / 'p.jsonl'}}}")
    shown = samples(run, "--full")
    assert "Input of test 2\n<b>2 3\nExpected output\nxxx" in shown
    assert "(500 more characters)\nActual output\n10 3\n4\n" in shown
    page = Pages(run).sample_page(Query({"in": ".", "of": "a", "n": "0"}))
    assert "&lt;b&gt;2 3" in page and "<b>2 3" not in page and "Expected output" in page


def test_each_sample_says_why_it_was_not_trained_on(tmp_path):
    rows = [Row("a", 0, 1.0, SAME), Row("a", 1, 1.0, SAME), Row("a", 2, 0.0)]
    rows += [Row("a", 3, 1.0, finish="length"), Row("a", 4, 0.7)]
    selected(tmp_path, rows, keep_top_percent=0.5)

    def reasons():
        found = map(json.loads, samples(tmp_path, "--json").splitlines())
        return [row["why_not_trained"] for row in sorted(found, key=lambda row: row["index"])]

    kept, *others = reasons()
    assert kept is None
    words = ("the same program", "reward_threshold", "cut off", "keep_top_percent")
    assert all(word in reason for word, reason in zip(words, others, strict=True))
    (tmp_path / "cycle_1" / DROPPED).unlink()
    assert "no record" in reasons()[1]


def test_text_is_found_in_code_and_diagnostics(tmp_path):
    run = benchmark(tmp_path, {"a": 0.7, "b": 1.0}, "test 1: printed 'a.c'")
    for text, count in (("PUTCHAR(", 2), ("'a.c", 1), ("'a.*", 0)):
        assert len(samples(run, "--json", "--text", text).splitlines()) == count
    assert "<b>1</b> of 2 samples" in Pages(run).list_page(Query(text="a.c"))


def test_problems_are_compared_from_the_base_to_the_last_model(tmp_path):
    stages = {"base": (1.0, 0.7, 1.0, 0.0), "sft": (1.0,) * 4, "raft": (0.7, 1.0, 1.0, 0.0)}
    for name, rewards in stages.items():
        benchmark(tmp_path / "benchmark" / name, dict(zip("abcd", rewards, strict=True)))

    def rows(**query):
        page = Pages(tmp_path).problems_page(Query(query))
        return re.findall(r'<bdi>(\w)</bdi></a></th>.*?class="dot c-(\w+)"', page, re.S)

    assert rows() == [("a", "lost"), ("b", "gained"), ("c", "both"), ("d", "neither")]
    assert rows(before="benchmark/sft", change="lost") == [("a", "lost"), ("d", "lost")]


@pytest.mark.parametrize(
    ("result", "shown"),
    [
        ("a - b", "-1"),
        ("{'a': [None, (1.5, b'x')]}", "{'a': [None, (1.5, b'x')]}"),
        ("[10**9999, object()] + [0] * 99", "[..., ..., 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, ...]"),
    ],
)
@pytest.mark.compiler
def test_a_failed_assert_shows_what_was_returned(result, shown):
    verdict = haloforge.verify(f"def add(a, b): return {result}", test_code="assert add(1, 2) == 3")
    assert verdict.diagnostics.endswith(f"assert add(1, 2) == 3); the last call returned {shown}")
