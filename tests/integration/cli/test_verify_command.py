"""`halo-forge verify` as a user runs it: stored samples, stopped half way, and references."""

import json
import subprocess
import sys

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from haloforge.config import load_settings
from haloforge.runtime.session import Session
from haloforge.schema import VERDICT_SCHEMA
from haloforge.stages.rescore import plan, rescore, scores
from haloforge.tasks.problems import choose_problems
from tests.support.processes import wait_until
from tests.support.runs import halo_forge, jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
TESTS = [{"stdin": "1 2\n", "stdout": "3\n"}]
ADD = {"problem_id": "add", "prompt": "Add.", "language": "python", "tests": TESTS}
RIGHT, WRONG = "print(sum(map(int, input().split())))", "print(input())"
CPP = "#include <iostream>\nint main() { long a, b; std::cin >> a >> b; std::cout << a + b; }\n"


def test_more_samples_than_are_read_ahead(tmp_path, monkeypatch):
    monkeypatch.setattr("haloforge.verify.workers.actor_queue._BACKLOG", 4)
    check = tmp_path / "check.sh"
    check.write_text('#!/bin/sh\ngrep -q right "$1"\n')
    rows = [{"code": code} for code in ("right", "wrong", "right") * 3]
    samples = jsonl(tmp_path / "samples.jsonl", rows)
    settings = load_settings(None, {"verify.verifier": f"cmd:{check} {{file}}", "ray.num_cpus": 1})
    output = tmp_path / "v.parquet"
    rescoring = plan(settings, samples, None, output)
    with subprocess.Popen(["/bin/sleep", "600"]) as other:
        with Session(settings) as session:
            rescore(session, rescoring)
        assert other.poll() is None, "the session ended a process that it did not start"
        other.kill()
    outcomes = pq.read_table(output)["outcome"].to_pylist()
    assert outcomes == ["passed", "wrong_answer", "passed"] * 3
    assert scores(output).outcomes == {"passed": 6, "wrong_answer": 3}
    assert str(tmp_path) not in str(pq.read_schema(output).metadata)


def test_verdicts_lost_to_failures_of_ours_are_judged_again(tmp_path):
    """The own verifier fails on some while a file is there; the output is taken up again."""
    broken, calls = tmp_path / "broken", tmp_path / "calls"
    (tmp_path / "own.py").write_text(f"""
import pathlib
from haloforge.verify.custom_verifier import Judgement, Outcome

class Own:
    def judge(self, code, problem, sandbox):
        with open({str(calls)!r}, "a") as file:
            file.write(code + " ")
        if "odd" in code and pathlib.Path({str(broken)!r}).exists():
            raise OSError("the disk is full")
        return Judgement(Outcome.PASSED)
""")
    broken.touch()
    rows = [{"sample_id": str(n), "code": "odd" if n % 2 else "even"} for n in range(6)]
    samples, output = jsonl(tmp_path / "samples.jsonl", rows), tmp_path / "v.parquet"
    name = f"{tmp_path / 'own.py'}:Own"
    settings = load_settings(
        None, {"verify.verifier": name, "verify.cache": False, "ray.num_cpus": 1}
    )
    outcomes = []
    for _ in range(3):
        rescoring = plan(settings, samples, None, output)
        if not rescoring.complete:
            calls.write_text("")
            with Session(settings) as session:
                rescore(session, rescoring)
        table = pq.read_table(output)
        assert table["sample_id"].to_pylist() == list("012345")
        outcomes.append(table["outcome"].to_pylist())
        broken.unlink(missing_ok=True)
    assert outcomes == [["passed", "infra_error"] * 3, ["passed"] * 6, ["passed"] * 6]
    assert calls.read_text() == "odd odd odd "  # the second time; the third had nothing to do
    assert not rescoring.work.exists()


def test_stored_samples_are_scored_in_their_order(local_ray, tmp_path, monkeypatch, here):
    jsonl(tmp_path / "problems.jsonl", [ADD])
    rows = [
        {"sample_id": "z", "problem_id": "add", "completion": f"```python\n{WRONG}\n```"},
        {"sample_id": "a", "problem_id": "add", "completion": f"```python\n{RIGHT}\n```"},
        {"sample_id": "m", "language": "cpp", "tests": TESTS, "code": CPP},
        {"problem_id": "add", "completion": "I cannot do that."},
        {"sample_id": "b", "code": "int main() { return x; }", "language": "c", "note": "?"},
    ]
    samples = jsonl(tmp_path / "samples.jsonl", rows)
    monkeypatch.chdir(tmp_path)
    wanted = ("--input", samples, "--problems", "problems.jsonl", "--output", "verdicts.parquet")
    done = here("verify", *wanted)
    assert done.returncode == 0, done.stderr
    assert "fields not used: note" in done.stderr
    table = pq.read_table(tmp_path / "verdicts.parquet")
    assert table.schema.equals(VERDICT_SCHEMA)
    verdicts = table.to_pylist()
    ids = [verdict["sample_id"] for verdict in verdicts]
    assert [*ids[:3], ids[4]] == ["z", "a", "m", "b"]
    assert [verdict["outcome"] for verdict in verdicts] == [
        "wrong_answer",
        "passed",
        "passed",
        "no_code",
        "compile_error",
    ]
    assert [verdict["problem_id"] for verdict in verdicts[:2]] == ["add", "add"]
    told = " ".join(done.stdout.split())
    for line in ("passed 2 40.0% 1.00", "mean reward 0.540", "python 3", "gcc 1"):
        assert line in told
    assert sorted(path.name for path in tmp_path.iterdir()) == [
        "problems.jsonl",
        "samples.jsonl",
        "verdicts.parquet",
    ]

    before = (tmp_path / "verdicts.parquet").read_bytes()
    again = here("verify", *wanted)
    assert (again.returncode, again.stdout) == (0, done.stdout)
    assert "Ray dashboard" not in again.stderr
    told = json.loads(here("verify", *wanted, "--json").stdout)
    assert told["outcomes"]["passed"] == {"samples": 2, "share": 0.4, "mean_reward": 1.0}
    assert (told["scored"], told["complete"]) == (5, True)
    other = here("verify", *wanted, "--verifier", "gcc")
    assert other.returncode == 2
    assert "verify.verifier: was not set, is now gcc" in other.stderr
    assert (tmp_path / "verdicts.parquet").read_bytes() == before

    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "empty"))
    local = halo_forge("verify", *wanted, "--output", "local.parquet", cwd=tmp_path)
    assert local.returncode == 0 and "Ray" not in local.stderr, local.stderr
    times = [name for name in table.column_names if name.endswith("_ms")]
    same = pq.read_table(tmp_path / "local.parquet").drop_columns(times)
    assert same.equals(table.drop_columns(times), check_metadata=True)


@pytest.mark.parametrize("begins_on_ray", [True, False])
def test_stopped_half_way_it_goes_on(local_ray, tmp_path, begins_on_ray):
    """Parquet in; what was judged before the stop is not judged again, and all is in order.
    A job that began on Ray ends without it, and the other way round."""
    rows = [
        {**ADD, "sample_id": f"s{n}", "completion": f"```python\nimport time;time.sleep(.4)#{n}```"}
        for n in range(100)
    ]
    pq.write_table(pa.Table.from_pylist(rows), tmp_path / "samples.parquet")
    arguments = ("--input", "samples.parquet", "--output", "v.parquet")
    arguments += ("--set", "verify.cache=false", "--set", "verify.actors=2")
    on_ray = (*arguments, "--address", local_ray)
    first, second = (on_ray, arguments) if begins_on_ray else (arguments, on_ray)
    with subprocess.Popen(
        [sys.executable, "-m", "haloforge", "verify", *first],
        cwd=tmp_path,
        stderr=subprocess.PIPE,
        text=True,
    ) as driver:
        commits = tmp_path / "v.parquet.work" / "commits"
        assert wait_until(lambda: commits.is_dir() and list(commits.iterdir()), 200)
        driver.terminate()
        assert "repeat the command to resume" in driver.communicate(timeout=100)[1]
    assert driver.returncode == 130
    assert not (tmp_path / "v.parquet").exists()
    judged = {
        row["sample_id"]: row["run_ms"]
        for path in (tmp_path / "v.parquet.work" / "verdicts").iterdir()
        for row in pq.read_table(path).to_pylist()
    }
    assert 0 < len(judged) < 100

    done = halo_forge("verify", *second, cwd=tmp_path)
    assert ("Ray dashboard" in done.stderr) != begins_on_ray, done.stderr
    assert done.returncode == 0, done.stderr
    verdicts = pq.read_table(tmp_path / "v.parquet").to_pylist()
    assert [verdict["sample_id"] for verdict in verdicts] == [f"s{n}" for n in range(100)]
    assert {verdict["outcome"] for verdict in verdicts} == {"wrong_answer"}
    kept = {v["sample_id"]: v["run_ms"] for v in verdicts if v["sample_id"] in judged}
    assert kept == judged
    assert not commits.exists()


def test_references_that_fail_are_named_and_can_be_left_out(local_ray, tmp_path, monkeypatch, here):
    problems = [
        {**ADD, "problem_id": "sound", "reference": {"python": RIGHT, "cpp": CPP}},
        {**ADD, "problem_id": "broken", "prompt": "Sum.", "reference": {"python": WRONG}},
        {**ADD, "problem_id": "bare", "prompt": "Total."},
    ]
    source = jsonl(tmp_path / "problems.jsonl", problems)
    monkeypatch.chdir(tmp_path)
    asked = ("verify", "--references", source, "--output", "failing.txt")
    done = here(*asked)
    assert done.returncode == 1
    assert "broken   python    wrong_answer  test 1: printed '1 2\\n'" in done.stdout
    assert "2 problems, 3 solutions: 1 fail" in done.stdout
    assert "sound" not in done.stdout
    assert (tmp_path / "failing.txt").read_text() == "broken\n"
    assert here(*asked).returncode == 2

    settings = load_settings(
        None, {"raft.prompts": str(source), "raft.exclude": str(tmp_path / "failing.txt")}
    )
    problems_left, excluded = choose_problems(settings.raft, None)
    assert [problem.problem_id for problem in problems_left] == ["sound", "bare"]
    assert excluded == 1
