"""The teacher of the agent tutorial undoes any mined change."""

import random
import runpy
import subprocess

import pytest

from haloforge.errors import InputError
from haloforge.tasks.patches import SHOWN_BUG
from tests.support.patches import diff
from tests.support.paths import ROOT
from tests.support.runs import jsonl

TEACHER = runpy.run_path(str(ROOT / "jobs" / "examples" / "scripted_teacher.py"))
LINES = ["", "    x = 'a'", '\ty = "\\n" & 1', "z = 1 + \\", "-- a; }", "@@ -1 +1 @@", "$HOME é"]


def test_its_edit_restores_the_file(tmp_path):
    draw = random.Random(0)
    file = tmp_path / "a b.py"
    for _ in range(100):
        original = [f"{line}\n" for line in draw.choices(LINES, k=20)]
        broken = [*original]
        while broken == original or draw.random() < 0.4:
            start = draw.randrange(len(broken))
            broken[start : start + draw.randrange(3)] = ["bug\n"] * draw.randrange(3)
        file.write_text("".join(broken))
        patch = diff(file.name, "".join(original), "".join(broken))
        for command in TEACHER["commands_for"](file.name, patch):
            subprocess.run(["bash", "-c", command], cwd=tmp_path, check=True, capture_output=True)
        assert file.read_text() == "".join(original), patch


def test_other_problems_are_refused(tmp_path):
    jsonl(tmp_path / "rows.jsonl", [{"prompt": "Add two numbers."}])
    with pytest.raises(InputError, match="line 1: expected a problem of `data mine --kind bugs`"):
        TEACHER["read_scripts"](tmp_path / "rows.jsonl")


def test_a_bug_with_the_failure_of_another_is_named(tmp_path, capsys):
    row = {"prompt": f"It fails.\n\n{SHOWN_BUG}", "solution_files": ["a.py"]}
    patches = [diff("a.py", "right\n", wrong) for wrong in ("one\n", "two\n")]
    jsonl(tmp_path / "rows.jsonl", [row | {"setup_patch": patch} for patch in patches])
    assert [*TEACHER["read_scripts"](tmp_path / "rows.jsonl")] == ["It fails."]
    assert "line 2: an earlier bug has the same failure" in capsys.readouterr().err
