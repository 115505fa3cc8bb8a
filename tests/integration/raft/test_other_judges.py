"""RAFT from the command line on a project, a database and a language from a file, at once."""

import json
from contextlib import chdir

import pyarrow.parquet as pq
import pytest

from haloforge.store.layout import TRAINED, CycleFolder
from tests.support.builders.tiny import make_scripted_model
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler, pytest.mark.usefixtures("shared_ray")]
SETTINGS = (
    *("rollout.engine=transformers", "rollout.dtype=float32", "rollout.max_tokens=8"),
    *("rollout.max_model_len=256", "train.dtype=fp32", "verify.languages=[perl.yaml]"),
)
TESTS = "def test_prints(capsys):\n    import one\n    assert capsys.readouterr().out == '1\\n'\n"
PROJECT = {"project": "one", "solution_files": "one.py", "test_command": "pytest"}
ROWS = [
    {"problem_id": "project", "prompt": "Print 1.", **PROJECT, "reference": "print(2 - 1)"},
    {"problem_id": "sql", "prompt": "One?", "database": "t.sql", "reference": "SELECT x FROM t"},
    {
        "problem_id": "perl",
        "prompt": "Say 1.",
        "language": "perl",
        "tests": [{"stdin": "", "stdout": "1"}],
    },
]


def test_each_is_learned_and_a_failing_reference_stops_the_run_before_it_samples(tmp_path, here):
    model = make_scripted_model(
        tmp_path / "base", "```\n", ["print(1)\n```", "SELECT x FROM t\n```"]
    )
    (tmp_path / "data" / "one").mkdir(parents=True)
    (tmp_path / "data" / "one" / "test_one.py").write_text(TESTS)
    (tmp_path / "data" / "t.sql").write_text("CREATE TABLE t (x); INSERT INTO t VALUES (1);")
    (tmp_path / "perl.yaml").write_text(
        "{name: Perl, fence: perl, source: a.pl, run: [perl, a.pl]}"
    )

    def train(rows):
        words = ["raft", "train", "--model", model, "--output", tmp_path / "run"]
        words += ["--prompts", jsonl(tmp_path / "data" / "rows.jsonl", rows)]
        words += ["--cycles", "1", "--samples-per-prompt", "24"]
        with chdir(tmp_path):
            return here(*words, *(f"--set={setting}" for setting in SETTINGS))

    done = train([{**ROWS[0], "reference": "print(2)"}, *ROWS[1:]])
    assert done.returncode == 2 and "engines" not in done.stderr, done.stderr
    assert "problem project: the problem's reference fails its tests" in done.stderr
    done = train(ROWS)
    assert done.returncode == 0, done.stderr
    rows = pq.read_table(CycleFolder(tmp_path / "run", 1).samples / TRAINED).to_pylist()
    learned = {row["problem_id"]: row["completion"].split()[1] for row in rows}
    assert learned == {"project": "print(1)", "sql": "SELECT", "perl": "print(1)"}
    identity = json.loads((tmp_path / "run" / "run.json").read_text())
    assert identity["verify"]["languages"][0]["run"] == ["perl", "a.pl"]
