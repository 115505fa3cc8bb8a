"""Which problems a run takes: those named in a file are left out, before a limit is applied."""

import gzip
import json
from pathlib import Path

import pytest

from haloforge.benchmark.measure import _title
from haloforge.config import load_settings
from haloforge.errors import InputError
from haloforge.model.bases import Base
from haloforge.model.policy import Policy
from haloforge.raft.context import RunContext
from haloforge.tasks.problems import choose_problems, read_ids
from tests.support.builders.results import passing
from tests.support.fakes.session import FakeSession

POLICY = Policy("toy", Base("toy", "toy", Path("toy"), "base"), None, "digest")


def settings(folder, **flags):
    rows = [{"problem_id": f"p{n}", "prompt": f"Print {n}."} for n in range(6)]
    (folder / "problems.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    return load_settings(None, {"raft.prompts": str(folder / "problems.jsonl"), **flags})


def chosen(folder, exclude, limit=None):
    path = folder / ("ids.jsonl" if exclude.startswith("{") else "ids.txt")
    path.write_text(exclude)
    found = settings(folder, **{"raft.exclude": str(path), "raft.limit": limit})
    problems, excluded = choose_problems(found.raft, None)
    return [problem.problem_id for problem in problems], excluded


def test_ids_in_lines_or_in_json(tmp_path):
    left = (["p0", "p2", "p3", "p5"], 2)
    assert chosen(tmp_path, "p1\np4\nof another set\n") == left
    rows = [{"problem_id": name, "outcome": "timeout"} for name in ("p1", "p4", "p4")]
    assert chosen(tmp_path, "\n".join(map(json.dumps, rows))) == left
    assert chosen(tmp_path, "") == ([f"p{n}" for n in range(6)], 0)
    (tmp_path / "empty.jsonl").write_text("")
    assert read_ids(tmp_path / "empty.jsonl") == set()


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("ids.txt", "\ufeffp1\r\np4\r\n".encode()),
        ("ids.txt", "p1 \np4\t\n".encode("utf-16")),
        ("ids.csv", b"p1\np4\n"),
        ("ids.CSV", b"Outcome;Problem_ID\ntimeout;p1\ntimeout;p4\n"),
        ("ids.JSONL", b'{"problem_id": "p1"}\n{"problem_id": "p4"}\n'),
        ("ids.json", b'[{"problem_id": "p1"}, {"problem_id": "p4"}]'),
        ("ids.jsonl.gz", gzip.compress(b'{"problem_id": "p1"}\n{"problem_id": "p4"}\n', mtime=0)),
    ],
)
def test_ids_however_they_were_saved(tmp_path, name, data):
    (tmp_path / name).write_bytes(data)
    assert read_ids(tmp_path / name) == {"p1", "p4"}


def test_a_limit_is_of_what_is_left(tmp_path):
    first, _ = chosen(tmp_path, "", limit=3)
    rest, excluded = chosen(tmp_path, f"{first[0]}\n", limit=3)
    assert (len(rest), excluded) == (3, 1)
    assert set(first[1:]) < set(rest)


def test_a_wrong_file_is_refused(tmp_path):
    with pytest.raises(InputError, match=r"ids.jsonl, line 1: field 'problem_id' is missing"):
        chosen(tmp_path, '{"id": "p1"}')
    with pytest.raises(InputError, match=r"ids.txt: this file excludes every problem"):
        chosen(tmp_path, "".join(f"p{n}\n" for n in range(6)))
    with pytest.raises(InputError, match=r"none of its ids .* such as 'P1', .* such as 'p0'"):
        chosen(tmp_path, "P1\nP4\n")


def test_the_number_is_printed_and_kept(tmp_path, capsys):
    (tmp_path / "ids.txt").write_text("p1\np4\n")
    session = FakeSession(settings(tmp_path, **{"raft.exclude": str(tmp_path / "ids.txt")}))
    run = RunContext.open(session, POLICY, tmp_path / "run", fresh=False)
    assert len(run.problems) == 4
    assert json.loads((tmp_path / "run" / "run.json").read_text())["excluded"] == 2
    assert "raft: 2 problems left out" in " ".join(capsys.readouterr().err.split())
    session = FakeSession(settings(tmp_path))
    with pytest.raises(InputError, match=r"raft\.prompts: 2 problems added"):
        RunContext.open(session, POLICY, tmp_path / "run", fresh=False)
    measured = passing([2], 2)
    told = measured.settings.model_copy(update={"excluded": 2})
    assert "(2 left out)" in _title(measured.model_copy(update={"settings": told}))


def test_problems_that_can_be_cheated_are_refused(tmp_path, capsys):
    def told(judge, language, **fields):
        (tmp_path / judge).mkdir()
        path = tmp_path / judge / "own.jsonl"
        row = {"problem_id": "p", "prompt": "Write f.", "judge": judge, "language": language}
        path.write_text(json.dumps(row | fields) + "\n")
        session = FakeSession(load_settings(None, {"raft.prompts": str(path)}))
        RunContext.open(session, POLICY, tmp_path / judge / "run", fresh=False)
        return " ".join(capsys.readouterr().err.split())

    with pytest.raises(InputError, match="the judge 'program' of 1 problem"):
        told("program", "cpp", test_code="int main() { assert(f() == 1); }")
    asserts = "def check(f):\n    assert f() == 1"
    assert "judge 'program'" not in told("function", "python", test_code=asserts, entry_point="f")
