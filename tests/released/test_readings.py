"""Files that are read differently today still give the runs of ff6980c5 their problems and
conversations. The digests were computed with that release."""

import json
from contextlib import nullcontext
from unittest.mock import MagicMock

import pytest

from haloforge.config import Settings
from haloforge.errors import InputError
from haloforge.schema import digest_of
from haloforge.stages import pipeline, preflight, sft, study
from haloforge.tasks import format_5
from haloforge.tasks.benchmark_problems import problems_to_measure
from haloforge.tasks.problems import choose_problems, prompts_digest, read_problems

ASKED = [{"role": "user", "content": "Negate."}]
ANSWER = {"role": "assistant", "content": "x"}
TEXTS = {"inputs": ["[1]"], "outputs": ["-1"]}
TRUTH = {"ground_truth": json.dumps({"functional": "assert neg(Box(1)) == -1"})}
PROBLEMS = {
    "calls": {"prompt": "Negate.", "fn_name": "neg", "inputs": [[1]], "outputs": [-1]},
    "func_name": {"question": "Negate.", "func_name": "neg", "class_name": "A", **TEXTS},
    "func_name inside": {"prompt": "Negate.", "tests": {"func_name": "neg", **TEXTS}},
    "func_name beside": {"prompt": "Negate.", "func_name": "neg", "tests": TEXTS},
    "list": {"prompt": "Write f(a, b).", "fn_name": "f", "inputs": ["[1, 2]"], "outputs": ["3"]},
    "prefix": {"prompt": ASKED, "reward_model": TRUTH, "extra_info": {"prefix": "class Box: ..."}},
    "placeholder": {"prompt": "-", "tests": TEXTS},
    "ground_truth": {"messages": ASKED, "ground_truth": ["assert neg(1) == -1"]},
    "pair": {"question": "Negate.", "solution": "x", "input_output": TEXTS},
    "refused today": {"prompt": "Negate.", "checks": ["assert neg(1) == -1"]},
    "names": {"messages": [*ASKED, ANSWER], "test_code": "assert isinstance(f(None), List)"},
}
CONVERSATIONS = [
    {"messages": [*ASKED, ANSWER]},
    {"messages": [{"role": "user", "content": "-"}, ANSWER]},
    {"prompt": "Go.", "test_code": "assert f(None)", "reference": {"python": "f = str"}},
]
DIGESTS = {
    "calls": "b8e58467f9b39c83",
    "func_name": "23f16c6de8bd000e",
    "func_name inside": "23f16c6de8bd000e",
    "func_name beside": "23f16c6de8bd000e",
    "list": "b84f158074820f8d",
    "prefix": "2f0fc96343a9b1cf",
    "placeholder": "504f3e476501af0c",
    "ground_truth": "41edd72a4e932a88",
    "pair": "a80a872c77d31f16",
    "refused today": "a80a872c77d31f16",
    "names": "ecde4a2125a7d090",
}
SFT_DIGEST = "b0a0394dadc4061b"


def written(folder, *rows):
    path = folder / "rows.jsonl"
    path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    return str(path)


@pytest.mark.parametrize("name", PROBLEMS)
def test_a_run_gets_the_problems_that_it_began_with(name, tmp_path):
    source = written(tmp_path, PROBLEMS[name], {"prompt": "Print 1."})
    choice = Settings().raft.model_copy(update={"prompts": source})
    resumed = choose_problems(choice, "python", begun=DIGESTS[name]).problems
    assert prompts_digest(resumed) == DIGESTS[name]
    if name != "refused today":
        today = prompts_digest(read_problems(source, "python"))
        assert today != DIGESTS[name]
        assert prompts_digest(choose_problems(choice, "python", begun=today).problems) == today


def test_sft_gets_the_conversations_that_it_began_with(tmp_path, monkeypatch):
    settings = Settings(language="python", sft={"data": written(tmp_path, *CONVERSATIONS)})
    assert digest_of(sft.read_inputs(settings)[0]) != SFT_DIGEST
    monkeypatch.setattr(sft, "stored_identity", lambda _: {"data": SFT_DIGEST})
    assert digest_of(sft.inputs_of(settings, tmp_path)[0]) == SFT_DIGEST


def test_a_study_accepts_its_stored_results(tmp_path):
    source = written(tmp_path, PROBLEMS["calls"])
    settings = Settings(raft={"prompts": source}, benchmark={"prompts": source}, sft={"data": None})
    with format_5.reading():
        made_with = study._settings_digest(settings)
    assert made_with != study._settings_digest(settings)
    assert study._is_earlier_digest(made_with, settings)


@pytest.fixture
def refused(tmp_path, monkeypatch):
    """A file whose tests the release ignored, in a working folder that has no run yet."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(preflight, "check_problems", lambda *_: None)
    return written(tmp_path, PROBLEMS["refused today"], {"prompt": "Print 1."})


def begin(folder):
    folder.mkdir(parents=True)
    (folder / "run.json").write_text(json.dumps({"problems": DIGESTS["refused today"]}))


@pytest.mark.parametrize(
    ("output", "folder"),
    [("out", "out"), ("out", "out/a"), (None, "models/benchmark/a"), (None, "run/a_benchmark")],
)
def test_a_benchmark_resumes_with_a_refused_file(output, folder, refused, tmp_path):
    settings = Settings(language="python", benchmark={"prompts": refused})
    with pytest.raises(InputError, match="may hold the tests"):
        preflight.check_benchmark(settings, (), preflight.benchmark_outputs(output, ["run"]))
    begin(tmp_path / folder)
    preflight.check_benchmark(settings, (), preflight.benchmark_outputs(output, ["run"]))
    resumed = problems_to_measure(settings, begun=DIGESTS["refused today"]).problems
    assert prompts_digest(resumed) == DIGESTS["refused today"]


def test_raft_resumes_with_a_refused_validation_file(refused, tmp_path):
    settings = Settings(raft={"eval_prompts": refused, "output": "out"})
    with pytest.raises(InputError, match="may hold the tests"):
        preflight.check_raft(settings)
    begin(tmp_path / "out")
    preflight.check_raft(settings)


@pytest.mark.parametrize(
    ("section", "name"),
    [("raft", "prompts"), ("raft", "eval_prompts"), ("benchmark", "prompts")],
)
def test_every_stage_of_a_resumed_pipeline_reads_a_refused_file(
    section, name, refused, tmp_path, monkeypatch
):
    named = {"raft": {"prompts": "starter"}, "benchmark": {"prompts": "starter/test"}}
    settings = Settings(output="out", sft={"data": None}, **named | {section: {name: refused}})
    monkeypatch.setattr(pipeline, "Session", lambda _: nullcontext(MagicMock()))
    monkeypatch.setattr(pipeline._Pipeline, "run", lambda *_: read_problems(refused, "python"))
    with pytest.raises(InputError, match="may hold the tests"):
        pipeline.pipeline(settings)
    begin(tmp_path / "out" / "benchmark" / "base")
    (tmp_path / "out" / "seconds.json").write_text("{}")
    assert prompts_digest(pipeline.pipeline(settings)) == DIGESTS["refused today"]
    with pytest.raises(InputError, match="may hold the tests"):
        pipeline.pipeline(settings, fresh=True)


def test_a_study_accepts_its_results_on_a_refused_file(refused, tmp_path):
    settings = Settings(benchmark={"prompts": refused}, sft={"data": None})
    with format_5.reading():
        record = {"settings_digest": study._settings_digest(settings)}
    (tmp_path / "seed_0.json").write_text(json.dumps(record))
    assert study._read_record(tmp_path / "seed_0.json", settings) == record
