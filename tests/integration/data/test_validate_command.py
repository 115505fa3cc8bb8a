"""`halo-forge data validate` as a user runs it."""

import json

import pytest

from haloforge.config.raft import RaftSettings
from haloforge.data.catalogue import find_entry
from haloforge.tasks.problems import choose_problems
from tests.support.paths import DATA
from tests.support.runs import jsonl

pytestmark = [pytest.mark.ray, pytest.mark.compiler]
MBPP = DATA / "mbpp_train.jsonl"
WRONG = 927  # the one whose solution fails its own tests


def test_what_cannot_be_read_is_refused(tmp_path, monkeypatch, here):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "good.rejected.jsonl").write_text(json.dumps({"prompt": "x"}) + "\n")
    for arguments in (
        ("none.jsonl",),
        (),
        ("good.rejected.jsonl", "--fix", "good.jsonl"),
        ("good.rejected.jsonl", "--fix", "good.rejected.jsonl"),
        ("good.rejected.jsonl", "--fix", "."),
        ("good.rejected.jsonl", "--report", "good.rejected.jsonl"),
        ("good.rejected.jsonl", "--fix", "g.jsonl", "--report", "g.jsonl"),
        ("good.rejected.jsonl", "--against", "x", "--no-contamination"),
    ):
        assert here("data", "validate", *arguments).returncode == 2, arguments
    assert [path.name for path in tmp_path.iterdir()] == ["good.rejected.jsonl"]


def test_the_one_wrong_problem_of_mbpp_is_named(tmp_path, here, monkeypatch):
    """Of MBPP's train part, whose own solutions are judged by its own tests."""
    if not MBPP.is_file():
        pytest.skip(f"{MBPP} is not here (HALOFORGE_TEST_DATA names its folder)")
    # If MBPP's other splits were downloaded here, three more rows would repeat their solutions.
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    entry = find_entry("mbpp")
    assert entry is not None
    rows = [json.loads(line) for line in MBPP.read_text("utf-8").splitlines()]
    assert len(rows) == 374
    adapted = [entry.adapt(row, f"{MBPP}, line {n}").problem for n, row in enumerate(rows, 1)]
    path = jsonl(tmp_path / "mbpp.jsonl", adapted)
    done = here("data", "validate", path, "--report", tmp_path / "report.json")
    assert done.returncode == 1, done.stderr
    report = json.loads((tmp_path / "report.json").read_text())
    assert report["wrong"] == report["faults"]["reference"]["rows"] == 1
    [fault] = report["faults"]["reference"]["listed"]
    assert f"mbpp/{WRONG}" in fault["why"]
    assert report["references"]["judged"] == report["rows"] == len(rows)


def test_weak_tests_are_listed_for_raft_to_exclude(tmp_path, here):
    def row(name, tests, prompt="Write `size(n)`.", code="n if n > 0 else -n"):
        reference = {"python": f"def size(n):\n    return {code}"}
        fields = {"test_code": tests, "reference": reference}
        return {"problem_id": name, "prompt": f"{name}: {prompt}", **fields}

    both = "assert size(-2) == 2\nassert size(1) == 1"
    in_cpp = {"language": "cpp", "tests": [{"stdin": n, "stdout": "YES"} for n in "24"]}
    appended = {
        "language": "javascript",
        "judge": "program",
        "test_code": "console.assert(even(2) === true)",
        "reference": {"javascript": "const even = (n) => { return n % 2 === 0 }"},
    }
    rows = [
        row("sound", both, code="abs(n)"),
        row("constant", "assert size(-2) == 2\nassert size(2) == 2"),
        row("visible", both, prompt=f"For example:\n{both}", code="abs(n)"),
        row("untested branch", "assert size(5) == 5\nassert size(6) == 6"),
        {"problem_id": "always yes", "prompt": "Is it even?", **in_cpp},
        {"problem_id": "always true", "prompt": "Write even.", **appended},
        row("right mutant", both, code="n if n > -n else -n"),
    ]
    path, weak = jsonl(tmp_path / "problems.jsonl", rows), tmp_path / "weak.txt"
    done = here("data", "validate", path, "--strength", "--weak", weak, "--json")
    assert done.returncode == 0, done.stderr
    warnings = json.loads(done.stdout)["warnings"]
    lines = {kind: [each["line"] for each in warnings[kind]["listed"]] for kind in warnings}
    assert (lines["weak_tests"], lines["visible_tests"]) == ([2, 5, 6], [3])
    assert {4, 7} <= set(lines["mutants"]) and 1 not in lines["mutants"]
    choice = RaftSettings(prompts=str(path), exclude=str(weak))
    kept = {each.problem_id for each in choose_problems(choice, None).problems}
    assert kept == {"sound", "right mutant"}
    assert here("data", "validate", path, "--weak", path).returncode == 2
