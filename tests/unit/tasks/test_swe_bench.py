"""The files of SWE-bench and SWE-smith are read as they are."""

import json
import re
from pathlib import Path

import pytest

from haloforge.errors import InputError
from haloforge.rewards import rows as reward_rows
from haloforge.rewards.verl import pass_score
from haloforge.tasks.parsing import parse_problem
from haloforge.tasks.patches import CODE_CHARACTERS
from haloforge.tasks.problems import read_problems
from haloforge.tasks.samples import read_samples
from haloforge.tasks.sft import read_sft
from haloforge.verify.storage.snapshots import project_tree
from tests.support.patches import (
    BUGGY,
    FILES,
    FIX,
    FIXED,
    HIDDEN,
    ROW,
    SOURCE,
    WRONG,
    diff,
    git,
    swe_row,
)
from tests.support.runs import jsonl


@pytest.fixture
def row(tmp_path, monkeypatch):
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    return swe_row(tmp_path)


def read(*rows):
    return read_problems(str(jsonl(Path("tasks.jsonl").absolute(), rows)))


def smith_row():
    return {
        "instance_id": "owner__calc.op_change__a",
        "repo": f"swesmith/owner__calc.{git('repos/calc', 'rev-parse', 'HEAD')[:8]}",
        "patch": diff(SOURCE, FIXED, BUGGY),
        "problem_statement": "",
        "FAIL_TO_PASS": ROW["fail_to_pass"],
        "PASS_TO_PASS": ROW["pass_to_pass"],
    }


def test_a_task_has_its_commit_and_shows_neither_the_fix_nor_the_new_test(row):
    [problem] = read(row)
    assert project_tree(problem.project) == {path: text.encode() for path, text in FILES.items()}
    assert problem.test_command[-2:] == [HIDDEN, "tests/test_old.py"]
    assert problem.pass_to_pass == ROW["pass_to_pass"]
    assert BUGGY in problem.prompt and not re.search(r"a \+ b|test_different", problem.prompt)
    [(question, answer)] = read_sft("tasks.jsonl", None)
    assert question["content"] == problem.prompt
    assert "SEARCH\n    return a * b\n=======\n    return a + b\n" in answer["content"]
    assert parse_problem(problem.model_dump(exclude_defaults=True), "row") == problem


def test_tests_of_unittest_run_under_the_project_s_own_script(row):
    new = diff("tests/sums/test_new.py", None, "pass\n")
    row |= {"FAIL_TO_PASS": ["test_a (tests.sums.test_new.A)"], "test_patch": new}
    assert read(row)[0].test_command == ["python", "-m", "unittest", "tests.sums.test_new"]
    row |= {
        "FAIL_TO_PASS": ["A docstring."],
        "test_patch": new + diff("tests/runtests.py", None, "\n"),
    }
    assert read(row)[0].test_command[1:4] == ["tests/runtests.py", "--parallel=1", "sums.test_new"]


def test_a_row_of_swe_rebench_has_a_conda_file_in_place_of_an_environment_s_name(row):
    config = {"env_vars": {"A": "1", "B": None}, "test_cmd": "pytest -rA -W ignore::UserWarning"}
    [problem] = read(row | {"install_config": config, "environment": "name: calc\nchannels: []"})
    assert problem.environment is None
    assert problem.test_command[:5] == ["A=1", "pytest", "--rootdir=.", "-W", "ignore::UserWarning"]


def test_swe_smith_s_copy_may_have_any_name(row):
    named = smith_row()
    other = named | {"repo": "me/calc", "instance_id": f"{named['repo'].partition('/')[2]}.12"}
    assert read(other)[0].setup_patch == named["patch"]


def test_tasks_share_their_unchanged_files(row):
    first, second = (Path(each.project) for each in read(row, smith_row()))
    assert [path for path in FILES if not (first / path).samefile(second / path)] == [SOURCE]


@pytest.mark.compiler
def test_other_trainers_get_rewards_for_these_rows(row):
    for each in (row, smith_row(), ROW):
        problem = reward_rows.problem_in(each)
        assert BUGGY in problem.prompt and problem.reference
        assert [pass_score("", patch, each)["score"] for patch in (FIX, WRONG)] == [1, 0]


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"base_commit": "0" * 40}, "has no commit '0000"),
        ({"base_commit": "--all"}, "has no commit '--all'"),
        ({"repo": "owner/other"}, "no clone of owner/other; clone it to repos/other"),
        (
            {"patch": diff(SOURCE, "x\n", "y\n")},
            "not apply to the project as a patch: calc/core.py",
        ),
        ({"test_patch": diff(HIDDEN, "x\n", "y\n")}, "field 'test_patch' does not apply"),
        ({"FAIL_TO_PASS": "[test"}, "field 'FAIL_TO_PASS'"),
        ({"FAIL_TO_PASS": ["TestAdd/one"]}, "in neither pytest's nor unittest's format"),
        ({"image_assets": '{"patch": []}'}, "a row of SWE-bench Multimodal"),
        ({"project": "/missing/calc"}, "Git repository /missing/calc; run `halo-forge env"),
        ({"install_config": "[1]"}, "field 'install_config': expected an object"),
    ],
)
def test_bad_input_is_named(row, fields, said):
    with pytest.raises(InputError, match=rf"tasks.jsonl, line 1: .*{re.escape(said)}"):
        read(row | fields)


def test_a_long_file_is_shown_around_the_change_but_not_centred_on_it():
    text, places = "".join(f"value_{number} = {number}\n" for number in range(5000)), set()
    for number in range(2000, 2200, 20):
        line = f"value_{number} = {number}\n"
        fields = {"files": {SOURCE: text}, "reference": diff(SOURCE, text, text.replace(line, ""))}
        prompt = parse_problem(ROW | fields, "row").prompt
        assert len(prompt) < CODE_CHARACTERS + 500 and prompt.count("\n...\n") == 2
        places.add(3 * prompt.index(line) // len(prompt))
    assert places == {0, 1, 2}


def test_predictions_are_read_as_lines_as_a_list_and_by_id(tmp_path):
    patches, file = {"a": FIX, "b": None}, tmp_path / "preds.json"
    rows = [{"instance_id": n, "model_name_or_path": "m", "model_patch": patches[n]} for n in "ab"]
    keyed = dict(zip("ab", rows, strict=True))
    for text in ("\n".join(map(json.dumps, rows)), json.dumps(rows), json.dumps(keyed, indent=2)):
        file.write_text(text)
        samples = read_samples(file, patches)
        assert [(each["problem_id"], each["code"]) for each in samples] == [("a", FIX), ("b", "")]
    with pytest.raises(InputError, match="the file of tasks with --problems"):
        next(read_samples(file, None))
