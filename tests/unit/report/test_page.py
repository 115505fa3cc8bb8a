"""The page of a run: one file that needs nothing else, for any run folder at any moment."""

import json
import os
import re
import shutil
from html.parser import HTMLParser

import pytest

from haloforge.errors import InputError
from haloforge.report.page import columns, is_run, write_page, write_report
from haloforge.report.page.files import Files
from haloforge.report.page.gather import gather
from haloforge.report.page.run import Status
from haloforge.schema import Outcome
from haloforge.store.lock import hold, release
from tests.support.builders import report_runs
from tests.support.builders.report_runs import (
    MIX,
    interval,
    write_activity,
    write_raft,
    write_samples,
    write_training,
)
from tests.support.builders.results import passing
from tests.support.servers.viewing import spoil

pytestmark = pytest.mark.slow
SECTIONS = {
    *("what", "held-out-problems", "came-to", "training", "answers", "who", "speed"),
    *("failures", "samples", "settings"),
}
VOID = {"meta", "br", "link", "img", "hr", "input"}


class Reader(HTMLParser):
    """Notes elements, ids and addresses; fails on tags that do not match."""

    def __init__(self, page):
        super().__init__()
        self.open = []
        self.ids = []
        self.targets = []
        self.tags = []
        self.text = ""
        self.feed(page)
        self.close()
        assert not self.open

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        found = {name: value or "" for name, value in attrs}
        self.ids += [found["id"]] if "id" in found else []
        for name in ("href", "src", "xlink:href", "action"):
            self.targets += [found[name]] if name in found else []
        for name in ("aria-labelledby",):
            self.targets += [f"#{each}" for each in found.get(name, "").split()]
        assert not any(name.startswith("on") for name in found)
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag, attrs):
        self.handle_starttag(tag, attrs)
        self.handle_endtag(tag)

    def handle_endtag(self, tag):
        assert self.open.pop() == tag

    def handle_data(self, data):
        self.text += data


def page_of(run):
    return write_report(run).read_text(encoding="utf-8")


def warned(run):
    """The page, and the warnings by kind, which are on it."""
    written = write_page(run)
    page = written.path.read_text(encoding="utf-8")
    text = Reader(page).text
    for warning in written.warnings:
        assert warning.text in text
    return page, {warning.kind: warning.text for warning in written.warnings}


@pytest.fixture
def run(tmp_path):
    """A finished run of two cycles."""
    return write_raft(tmp_path / "run")


@pytest.fixture(scope="module")
def whole(tmp_path_factory):
    """A run that has all that a run can have, which nobody changes."""
    run = write_raft(tmp_path_factory.mktemp("whole"))
    rows = [interval(1e9 + 10 * n) for n in range(1, 20)]
    rows += [interval(1e9 + 190 + 10 * n, phase="train") for n in range(1, 9)]
    write_activity(run, rows)
    for cycle in (1, 2):
        folder = run / f"cycle_{cycle}" / "eval"
        folder.mkdir()
        result = passing([cycle, 5, 0, 1], 5)
        (folder / "results.json").write_text(result.model_dump_json())
    return run


@pytest.fixture(scope="module")
def page(whole):
    return page_of(whole)


def test_a_whole_run_shows_every_section(page):
    read = Reader(page)
    assert set(read.ids) >= SECTIONS
    assert len(read.ids) == len(set(read.ids))
    assert {target.removeprefix("#") for target in read.targets} <= set(read.ids)
    assert re.findall('<p class="empty">(.*)</p>', page) == ["No sample was lost."]
    plots = re.findall(r"<svg .*?</svg>", page, re.S)
    assert len(plots) == 10
    for plot in plots:
        assert 'role="img"' in plot
        assert re.search(r"<title [^>]*>.+?</title><desc [^>]*>.*?\d.*?</desc>", plot)
        assert "<text" in plot
        assert "#000000" not in plot  # it would not be seen in the dark
    assert page.count("<figure") == page.count("<figcaption>") == 10
    assert page.count("<table") == page.count("<caption>")


def test_it_shows_how_far_trainer_and_engines_agree(run):
    shutil.rmtree(run / "cycle_2_final")
    write_training(run / "cycle_2_final", 9, engine_ratio={"mean": 0.9993, "std": 0.02})
    assert "0.999 ± 0.020" in page_of(run)


def test_it_needs_nothing_else_and_runs_nothing(page):
    read = Reader(page)
    assert [target for target in read.targets if not target.startswith("#")] == []
    assert not {"script", "link", "img", "iframe", "object"} & set(read.tags)
    assert "default-src 'none'; style-src 'unsafe-inline'; img-src data:" in page
    assert "@import" not in page
    assert 'url("' not in page
    for rule in ("prefers-color-scheme: dark", "@media print"):
        assert rule in page


def test_the_same_folder_gives_the_same_bytes(whole, page):
    assert page_of(whole) == page


def test_figures_are_those_of_the_samples(tmp_path):
    mix = {"passed": 1, "wrong_answer": 1, "infra_error": 1}
    run = write_raft(tmp_path, cycles=1, samples=300, mix=mix)
    page = page_of(run)
    found = re.search(r"<td>300</td>((?:<td>\d+</td>)+)", page)
    assert found
    counts = list(map(int, re.findall(r"\d+", found[1])))
    assert sum(counts) == 300
    passed, wrong = counts[1], counts[0]
    mean = (passed + 0.7 * wrong) / (passed + wrong)
    assert f"{mean:.3f}" in page


def test_a_pipeline_tells_before_and_after(tmp_path):
    write_raft(tmp_path / "raft")
    write_training(tmp_path / "sft" / "final_model", 6)
    for name, right in (("base", [0] * 9 + [1]), ("sft", [1] * 10), ("raft", [2] * 9 + [1])):
        result = passing(right, 5, name, settings={"benchmark.prompts": "<b>mine</b>.jsonl"})
        found = result.model_copy(update={"shares": {"no_code": 0.0, "trivial": 0.125}})
        folder = tmp_path / "benchmark" / name
        folder.mkdir(parents=True)
        (folder / "results.json").write_text(found.model_dump_json())
    (tmp_path / "seconds.json").write_text(json.dumps({"sft": 75.0, "raft": 4000.5}))
    page, warnings = warned(tmp_path)
    for told in ("2.0% [", "38.0% [", "+36.0 [", "12.5%", "1 min 15 s", "1 h 6 min", "Before and"):
        assert told in page
    assert 'class="sure"' in page
    assert "<b>mine" not in page
    assert ">finished<" in page
    assert page.index('id="measures"') < page.index('id="what"')
    assert "few-steps" not in warnings  # they were enough for a clear gain
    (tmp_path / "benchmark" / "raft" / "results.json").unlink()
    (tmp_path / "benchmark" / "sft" / "results.json").unlink()
    assert "6 in SFT" in warned(tmp_path)[1]["few-steps"]


def test_a_benchmark_and_sft_have_pages_of_their_own(tmp_path):
    benchmark, sft = tmp_path / "benchmark", tmp_path / "sft"
    write_samples(benchmark, 40)
    (benchmark / "results.json").write_text(passing([1, 2, 0], 5).model_dump_json())
    page = page_of(benchmark)
    assert "pass@1" in page
    assert 'id="training"' not in page
    write_training(sft / "final_model", 30)
    (sft / "run.json").write_text('{"what": "sft"}')
    page = page_of(sft)
    assert 'id="plot-loss"' in page
    assert 'id="samples"' not in page
    several = tmp_path / "several"
    for name in ("a", "b"):
        (several / name).mkdir(parents=True)
        result = passing([1, 5 if name == "b" else 0, 2], 5, name)
        (several / name / "results.json").write_text(result.model_dump_json())
    assert "b − a" in page_of(several)  # noqa: RUF001


def test_a_run_that_goes_on_shows_what_is_committed_so_far(run):
    settings = json.loads((run / "config.yaml").read_text())
    settings["raft"]["cycles"] = 4
    (run / "config.yaml").write_text(json.dumps(settings))
    write_samples(run / "cycle_3", 24)
    page, warnings = warned(run)
    assert "stopped at RAFT cycle 3, sampling and judging (24 samples" in warnings["stopped"]
    assert 'http-equiv="refresh"' not in page
    hold(run)
    try:
        assert gather(run).status == Status(
            "running", "RAFT cycle 3, sampling and judging (24 samples so far)"
        )
        write_training(run / "cycle_3_final.training", 3)
        page = page_of(run)
        assert "cycle 3 (unfinished)" in page
        assert "RAFT cycle 3, training" in page
        assert '<meta http-equiv="refresh" content="30">' in page
    finally:
        release(run)
    (run / "cycle_3_final.training").rename(run / "cycle_3_final")
    assert gather(run).status == Status("stopped", "RAFT cycle 4")


@pytest.mark.parametrize(
    ("second", "status"),
    [
        ([2, 3, 6, 7, 8, 9, 10, 10], Status("stopped", "RAFT cycle 3")),
        ([2, 1, 5, 4, 7, 6, 10, 8], Status("finished")),  # better, but perhaps by chance
    ],
)
def test_a_run_has_finished_where_its_patience_ended(run, second, status):
    settings = {"raft": {"cycles": 9, "patience": 2, "eval_prompts": "x.jsonl"}}
    (run / "config.yaml").write_text(json.dumps(settings))
    start = [0, 2, 3, 5, 5, 7, 9, 9]
    scores = {"start_eval": start, "cycle_1/eval": start, "cycle_2/eval": second}
    for folder, right in scores.items():
        (run / folder).mkdir()
        (run / folder / "results.json").write_text(passing(right, 10).model_dump_json())
    assert gather(run).status == status


def test_nothing_is_no_run_and_still_has_a_page(tmp_path):
    assert not is_run(tmp_path)
    assert "empty" in warned(tmp_path)[1]


def test_what_cannot_be_read_is_told_and_the_rest_shown(run):
    write_activity(run, [interval(1e9), interval(1e9 + 10), {"at": "now"}], torn='{"at": 17')
    (run / "raft_statistics.json").write_text("[{")
    (run / "cycle_1" / "verdicts" / "000001.parquet").write_bytes(b"PAR1")
    (run / "cycle_2" / "commits" / "000001.json").write_text("{")
    (run / "config.yaml").write_text("a: [")
    (run / "cycle_1_final" / "metrics.jsonl").write_text('{"step": 1, "loss": 0.5}\nnull\n{"st')
    written = write_page(run)
    texts = [warning.text for warning in written.warnings if warning.kind == "unreadable"]
    for name in ("raft_statistics.json", "cycle_1", "cycle_2", "config.yaml", "activity.jsonl"):
        assert any(name in text for text in texts), name
    assert 'id="plot-timeline"' in written.path.read_text()


def test_a_run_that_is_gone_meanwhile_is_not_made_anew(run, monkeypatch):
    monkeypatch.setattr("haloforge.report.page.render", lambda *_: run.rename(run.parent / "disk"))
    with pytest.raises(InputError, match="moved or unmounted"):
        write_page(run)
    assert not run.exists()


def test_a_shard_without_its_texts_is_told_and_counted(tmp_path):
    import pyarrow.parquet as pq

    write_samples(tmp_path, 64)
    path = tmp_path / "verdicts" / "000001.parquet"
    pq.write_table(pq.read_table(path).drop_columns(["diagnostics"]), path)
    page, warnings = warned(tmp_path)
    assert "verdicts/000001.parquet: cannot be read" in warnings["unreadable"]
    assert "<td>64</td>" in page


def test_hostile_samples_are_text(tmp_path):
    code = "// </code></pre><script>alert(1)</script> \u202e\x1b[2J\nint main() {}\n"
    texts = {
        "completion": f"</article><img src=x onerror=alert(1)>\n```cpp\n{code}```\n",
        "diagnostics": "<script>\x00</script>" + "e" * 5000,
        "problem_id": "<svg onload=alert(1)>",
        "toolchain": "{{ 7 * 7 }}",
    }
    write_samples(tmp_path, 64, texts=texts)
    page = page_of(tmp_path)
    read = Reader(page)  # which fails on an attribute that acts
    assert "script" not in read.tags
    assert "img" not in read.tags
    assert "⟨U+202E⟩" in read.text
    assert "␛[2J" in read.text
    assert "{{ 7 * 7 }}" in read.text
    assert not set(page) & {"\u202e", "\x1b", "\x00"}
    assert re.search(r"1,0\d\d more characters are not shown", read.text)


def test_text_that_is_no_utf8_is_shown(tmp_path):
    write_samples(tmp_path, 64)
    answer = b"```cpp\nint main() {} // \xff\xfe\n```"
    spoil(tmp_path / "samples" / "000001.parquet", "completion", [answer] * 64)
    assert "// \ufffd\ufffd" in Reader(page_of(tmp_path)).text


@pytest.mark.parametrize(
    ("samples", "problems"), [("", ""), ("raft/cycle_1", "raft"), ("benchmark/base",) * 2]
)
def test_a_prompt_is_shown_where_it_is_stored(tmp_path, page, samples, problems):
    import pyarrow as pa
    import pyarrow.parquet as pq

    assert "<summary>Prompt" not in page
    write_samples(tmp_path / samples, 64)
    rows = [{"problem_id": f"p{n}", "prompt": f"Add up <{n}>."} for n in range(8)]
    pq.write_table(pa.Table.from_pylist(rows), tmp_path / problems / "problems.parquet")
    assert re.search(r"Add up <\d>\.", Reader(page_of(tmp_path)).text)


def test_it_stays_small(tmp_path):
    run = write_raft(
        tmp_path,
        cycles=5,
        samples=1000,
        steps=3000,
        mix={**MIX, "infra_error": 5},
        diagnostics="x" * 4096,
    )
    write_activity(run, [interval(1e9 + 10 * n, cycle=n // 500) for n in range(2500)])
    path = write_report(run)
    assert path.stat().st_size < 2_000_000


def test_a_shard_is_counted_once_for_all_reports(tmp_path, monkeypatch):
    monkeypatch.setattr(report_runs, "SHARD_ROWS", 50)
    monkeypatch.setattr(columns, "_MIN_SHARDS_TO_CACHE", 3)
    lost = {Outcome.INFRA_ERROR: 9, Outcome.PROBLEM_ERROR: 9}
    report_runs.write_samples(tmp_path, 200, report_runs.MIX | lost)
    counted, count_shard = [], columns._count_shard

    def counts():
        found = vars(columns.count(Files(tmp_path), tmp_path))
        return found | {"tokens": found["tokens"].tolist()}

    def noted(counts, place, shard):
        counted.append(place)
        count_shard(counts, place, shard)

    monkeypatch.setattr(columns, "_count_shard", noted)
    assert counts() == counts() and counted == [0, 1, 2, 3]
    for kind in ("samples", "verdicts"):
        shutil.copy(tmp_path / kind / "000001.parquet", tmp_path / kind / "000005.parquet")
    (tmp_path / "commits/000005.json").write_text('{"shard": "000005.parquet", "rows": 50}')
    more = counts()
    assert counted == [0, 1, 2, 3, 4] and more["samples"] == 250
    os.utime(tmp_path / "verdicts/000002.parquet", (1, 1))  # as where it was judged again
    assert counts() == more and counted[5:] == [0, 1, 2, 3, 4]


def test_a_pipeline_has_a_report_during_its_first_extra_benchmark(tmp_path):
    (tmp_path / "benchmark_other" / "base").mkdir(parents=True)
    assert is_run(tmp_path)
    write_report(tmp_path)
    assert "pipeline" in (tmp_path / "report.html").read_text().lower()
