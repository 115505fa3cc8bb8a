"""What is refused, and what is shown, before Ray starts."""

import json

import pytest
from click.testing import CliRunner

from haloforge.cli.main import cli
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.adapter import AdapterInfo
from haloforge.stages.pipeline_data import with_pipeline_data
from haloforge.stages.preflight import check_pipeline, check_raft
from haloforge.store.layout import INFO_FILE

SUM, PRODUCT = "Print the sum of two numbers.", "Print their product."


@pytest.mark.parametrize(
    ("trained", "measured"),
    [
        ({"problem_id": "a"}, {"problem_id": "a", "prompt": PRODUCT}),
        ({"problem_id": "a"}, {"problem_id": "b", "prompt": f" {SUM}\n"}),
        ({"problem_id": "a", "group": "g"}, {"problem_id": "b", "group": "g", "prompt": PRODUCT}),
    ],
)
def test_problems_that_are_trained_on_do_not_score(tmp_path, trained, measured):
    """By id, by what is asked, and by the group of variants."""
    files = {"prompts": {"prompt": SUM, **trained}, "eval_prompts": measured}
    for name, row in files.items():
        (tmp_path / name).write_text(json.dumps({"language": "python", **row}))
    paths = {f"raft.{name}": str(tmp_path / name) for name in files}
    with pytest.raises(InputError, match=r"'a' is in raft.prompts and in raft.eval_prompts \(1"):
        check_raft(load_settings(None, paths))
    apart = {"problem_id": "c", "prompt": PRODUCT, "language": "python"}
    (tmp_path / "eval_prompts").write_text(json.dumps(apart))
    check_raft(load_settings(None, paths))
    with pytest.raises(InputError, match=r"nowhere.jsonl"):
        check_raft(load_settings(None, {**paths, "raft.eval_prompts": "nowhere.jsonl"}))


def test_what_a_pipeline_leaves_out_may_be_measured(tmp_path):
    rows = [{"prompt": SUM, "problem_id": "a"}, {"prompt": PRODUCT, "problem_id": "b"}]
    lines = [json.dumps({"language": "python", **row}) + "\n" for row in rows]
    (tmp_path / "all").write_text("".join(lines))
    (tmp_path / "measured").write_text(lines[0])
    (tmp_path / "ids").write_text("a\n")
    paths = {"raft.prompts": "all", "benchmark.prompts": "measured"}
    given = {name: str(tmp_path / path) for name, path in paths.items()}
    with pytest.raises(InputError, match=r"'a' is in raft.prompts and in benchmark.prompts"):
        check_pipeline(load_settings(None, given))
    check_pipeline(load_settings(None, {**given, "raft.exclude": str(tmp_path / "ids")}))


def test_a_dry_run_of_raft_shows_the_first_problem_as_the_model_is_asked(tmp_path):
    started = {"prompt": SUM, "starter_code": {"python": "a = int(input())"}}
    tested = {"prompt": PRODUCT, "tests": [{"stdin": "1 2", "stdout": "2"}]}
    path = tmp_path / "problems.jsonl"
    rows = [{**row, "language": "python"} for row in (started, tested)]
    path.write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    command = ["raft", "train", "--prompts", str(path), "--set", "system=Be brief.", "--dry-run"]
    text = CliRunner().invoke(cli, command).stdout
    assert PRODUCT in text and SUM not in text, "the problem without tests is left out"
    command += ["--set", "raft.allow_weak_tests=true"]
    text = CliRunner().invoke(cli, command).stdout
    turns = f"-- system\nBe brief.\n-- user\n{SUM}\n-- assistant\n```python\na = int(input())\n"
    assert turns in text and "1 of 2 problems have no tests" in text
    told = json.loads(CliRunner().invoke(cli, [*command, "--json"]).stdout)
    assert (told["problems"], told["untested"]) == (2, 1)
    assert told["first"]["messages"][-1]["content"] == "```python\na = int(input())"
    given = dict.fromkeys(("base", "base_public_id", "base_digest", "parent", "chat_template"), "")
    trained = AdapterInfo(**given, stage="sft", system="Be exact.")
    (tmp_path / "adapter_config.json").write_text("{}")
    (tmp_path / INFO_FILE).write_text(trained.model_dump_json())
    told = CliRunner().invoke(cli, [*command, "--checkpoint", str(tmp_path), "--json"]).stdout
    assert json.loads(told)["first"]["messages"][0]["content"] == "Be exact."


@pytest.mark.parametrize(
    ("given", "reason"),
    [
        ({"raft.eval_prompts": "starter/test"}, "would inflate its score"),
        ({"sft.data": "starter", "raft.checkpoint": "smollm2-135m"}, "would not be used"),
    ],
)
def test_only_a_pipeline_that_has_begun_may_mix_up_its_inputs(tmp_path, given, reason):
    settings = load_settings(None, {"output": str(tmp_path), **given})
    with pytest.raises(InputError, match=reason):
        check_pipeline(settings)
    (tmp_path / "sft").mkdir()
    (tmp_path / "sft" / "run.json").write_text("{}")
    check_pipeline(settings)


def test_a_pipeline_with_a_checkpoint_starts_from_it():
    settings = load_settings(None, {"raft.checkpoint": "smollm2-135m"})
    assert with_pipeline_data(settings, None).sft.data is None
