"""Which stages a pipeline runs, and what each begins from."""

import json
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from haloforge.benchmark.results import RESULTS
from haloforge.benchmark.summary import losses_line
from haloforge.cli.pipeline import _run
from haloforge.cli.render.tables import results_table
from haloforge.config import load_settings, save_settings
from haloforge.errors import AllSolvedError, InputError
from haloforge.plan.fit import plan
from haloforge.report.page import render
from haloforge.report.page.gather import gather
from haloforge.report.page.warnings import find_warnings
from haloforge.stages import pipeline as module
from haloforge.stages.preflight import check_pipeline
from haloforge.stages.study import study
from haloforge.store.run import write_atomic
from tests.support.builders.results import passing


@pytest.fixture
def began(monkeypatch):
    """What each stage began from. The model after RAFT fails all problems of `starter/validation`,
    and every other benchmark passes half of its samples."""
    began = []

    def policy(name):
        return SimpleNamespace(name=name, identity=name, digest=name)

    def trains(name):
        return lambda session, start, output: began.append((name, start.name)) or policy(name)

    def benchmark(session, policy, output, settings, compared_with):
        assert compared_with == output.with_name("base")
        if settings is None:
            began.append((output.name, policy.name))
        source = (settings or session.settings).benchmark.prompts
        passed = 0 if (source, policy.name) == ("starter/validation", "raft") else 2
        result = passing([passed] * 20, 4, policy.name, settings={"benchmark.prompts": source})
        write_atomic(output / RESULTS, result.model_dump_json())
        return result

    def session_of(settings):
        session = MagicMock(
            settings=settings,
            policy=lambda *_: policy("start"),
            engine_starts=1,
            seconds_starting=1,
        )
        session.report.running.return_value = nullcontext()
        return nullcontext(session)

    monkeypatch.setattr(module, "open_session", session_of)
    monkeypatch.setattr(module, "check_pipeline", lambda settings, fresh: None)
    monkeypatch.setattr(module, "_check_lengths", lambda session, policy: None)
    monkeypatch.setattr(module, "choose_lengths", lambda session, work: None)
    monkeypatch.setattr(module, "benchmark", benchmark)
    monkeypatch.setattr(module, "sft", trains("sft"))
    monkeypatch.setattr(module, "raft", trains("raft"))
    return began


@pytest.mark.parametrize("data", ["starter", None])
def test_sft_can_be_left_out(tmp_path, began, data):
    results = module.pipeline(
        load_settings(None, {"output": str(tmp_path / "run")}, [f"sft.data={data or 'null'}"])
    )
    if data:
        assert began == [
            ("base", "start"),
            ("sft", "start"),
            ("sft", "sft"),
            ("raft", "sft"),
            ("raft", "raft"),
        ]
    else:
        assert began == [("base", "start"), ("raft", "start"), ("raft", "raft")]
    assert [*results] == [name for name in ("base", "sft", "raft") if data or name != "sft"]


MINE = {"raft.prompts": "formulas", "benchmark.prompts": "formulas/test", "language": "python"}


def test_no_sft_on_the_starter_set_precedes_raft_on_other_data(tmp_path, began):
    settings = load_settings(None, MINE | {"output": str(tmp_path / "run")})
    assert [*module.pipeline(settings)] == ["base", "raft"]
    runs = [load_settings(None, MINE | {"output": str(tmp_path / "seed_0")})]
    for _ in range(2):  # The second call reads the stored result.
        assert [*study(runs, tmp_path / "results").models] == ["base", "raft"]
    assert ("sft", "start") not in began


@pytest.mark.parametrize(
    ("named", "missing"), [("raft.prompts", "benchmark.prompts"), ("sft.data", "raft.prompts")]
)
def test_other_data_is_not_mixed_with_the_starter_set_unasked(named, missing):
    with pytest.raises(InputError, match=f"{missing} is not set, and its default, the bundled"):
        check_pipeline(load_settings(None, {named: "formulas", "language": "python"}))
    asked = {"raft.prompts": "starter", "benchmark.prompts": "starter/test", named: "formulas"}
    check_pipeline(load_settings(None, asked | {"language": "python"}))


def test_a_pipeline_or_study_that_began_on_the_starter_set_keeps_it(tmp_path, began):
    flags = {"raft.prompts": "formulas", "language": "python"}
    runs = [load_settings(None, flags | {"seed": n, "output": f"{tmp_path}/{n}"}) for n in (0, 1)]
    write_atomic(tmp_path / "0/seconds.json", "{}")
    save_settings(runs[0], tmp_path / "0/benchmark/base")
    check_pipeline(runs[0])
    assert [*module.pipeline(runs[0])] == ["base", "sft", "raft"]
    assert [*study(runs, tmp_path / "results").models] == ["base", "sft", "raft"]
    with pytest.raises(InputError, match=r"benchmark\.prompts is not set"):
        check_pipeline(runs[0], fresh=True)


EXTRA = ["formulas/test", "starter/validation"]
WORSE = "Training made the model significantly worse on these problems: -50.0"


def test_every_model_is_measured_on_every_set_and_forgetting_is_named(tmp_path, began):
    flags = {"output": str(tmp_path), "benchmark.extra_prompts": EXTRA}
    settings = load_settings(None, flags)
    extras = module.extra_results(settings, module.pipeline(settings))
    summary = json.loads((tmp_path / module.SUMMARY).read_text())
    assert summary["worse_on"] == ["starter/validation"] and summary["model"] == "raft"
    changes = [summary["extra"][source]["raft_minus_base"]["pass@1"]["mean"] for source in EXTRA]
    assert changes == pytest.approx([0, -0.5], abs=1e-12)
    assert [WORSE in results_table(extras[source]) for source in EXTRA] == [False, True]
    run = gather(tmp_path)
    page = render(run, find_warnings(run))
    assert all(f"<h3>On {source}</h3>" in page for source in EXTRA)
    assert f"starter/validation: {WORSE}" in page


def test_a_loss_on_any_set_is_the_first_line(tmp_path, began, monkeypatch, capsys):
    monkeypatch.setattr("haloforge.cli.render.before_after.before_and_after", lambda *_: "")
    flags = {"output": str(tmp_path), "benchmark.extra_prompts": EXTRA}
    _run(load_settings(None, flags), fresh=False, as_json=False)
    first = capsys.readouterr().out.splitlines()[0]
    assert first.startswith("Significantly worse: raft than base on starter/validation, -50.0")
    assert "formulas/test" not in first


def test_a_loss_in_sft_is_named_although_raft_makes_up_for_it():
    right = {"base": 4, "sft": 1, "raft": 4, "control": 0}
    results = {name: passing([number] * 20, 4, name) for name, number in right.items()}
    [loss] = losses_line({"mine": results}).split(";")
    assert loss.startswith("Significantly worse: sft than base on mine, -75.0 [")
    assert losses_line({"mine": {name: results[name] for name in ("sft", "raft")}}) == ""


def test_a_study_pools_every_set(tmp_path, began):
    flags = {"benchmark.extra_prompts": EXTRA, "language": "python"}
    runs = [load_settings(None, flags | {"seed": n, "output": f"{tmp_path}/{n}"}) for n in (0, 1)]
    pooled = study(runs, tmp_path / "results")
    assert pooled.extra["starter/validation"].differences["raft_minus_base"]["pass@1"].mean == -0.5
    assert study(runs, tmp_path / "results") == pooled


@pytest.mark.parametrize(
    ("extra", "message"),
    [
        (["starter"], r"is in raft.prompts and in benchmark.extra_prompts \(starter\)"),
        (["a/test.jsonl", "b/test.jsonl"], "would both get the results folder 'test'"),
    ],
)
def test_a_further_set_is_checked_before_the_run(extra, message):
    with pytest.raises(InputError, match=message):
        check_pipeline(load_settings(None, {"benchmark.extra_prompts": extra}))


def test_a_model_that_solves_everything_is_kept(tmp_path, monkeypatch):
    session = MagicMock()
    monkeypatch.setattr(module, "raft", MagicMock(side_effect=AllSolvedError("all are right")))
    assert module._run_raft(session, "sft", tmp_path) == "sft"
    assert session.report.warn.call_args.args[0].startswith("all are right")


def test_a_benchmark_of_another_policy_makes_room(tmp_path):
    """As after more cycles."""
    policy = SimpleNamespace(identity="run", digest="weights")
    assert not module._measured_another_policy(tmp_path, policy)
    for weights in ("weights", "others"):
        (tmp_path / "run.json").write_text(json.dumps({"policy": "run", "weights": weights}))
        assert module._measured_another_policy(tmp_path, policy) == (weights == "others")


def test_a_plan_has_no_stage_that_is_left_out():
    stages = plan(load_settings(None, {}, ["sft.data=null"])).stages
    assert [(stage.name, stage.times) for stage in stages] == [("benchmark", 2), ("RAFT cycle", 5)]
    scored = plan(load_settings(None, {}, ["raft.eval_prompts=starter/validation"])).stages
    assert [(stage.name, stage.times) for stage in scored][1:] == [
        ("held-out score", 6),
        ("SFT", 1),
        ("RAFT cycle", 5),
    ]
