"""What a user does wrong ends as one clear line and an exit code, never a traceback."""

import json

import pytest

from haloforge.config import load_settings
from haloforge.errors import ResourceError
from haloforge.stages.preflight import check_raft
from tests.support.runs import GOOD, halo_forge

pytestmark = [pytest.mark.ray, pytest.mark.compiler]


@pytest.mark.parametrize(
    ("arguments", "code", "expected"),
    [
        ("sft train --data none.jsonl", 2, "none.jsonl: no such file"),
        ("sft train --data empty.jsonl", 2, "empty.jsonl: the file is empty"),
        ("sft train --data good.jsonl", 2, "good.jsonl: no row can be used"),
        ("raft train --prompts torn.jsonl", 2, "torn.jsonl, line 2: not valid JSON"),
        ("raft train --verifier gc", 2, "unknown verifier 'gc'; did you mean 'gcc'"),
        ("raft train --keep-top-percent 500", 2, "raft.keep_top_percent"),
        ("raft train --checkpoint nowhere/at/all", 2, "no such folder"),
        ("benchmark run --samples 2 --k 1,5", 2, "k=5 cannot be estimated from 2 samples"),
        ("benchmark eval", 2, "Missing option '--suite'"),
        ("benchmark eval --suite mbbp", 2, "unknown suite 'mbbp'; did you mean 'mbpp'?"),
        (
            "benchmark eval --suite humaneval,mbpp --data .",
            2,
            "suite 'mbpp' is not available: fetch",
        ),
        ("benchmark run --prompts suite/humanevl", 2, "did you mean 'humaneval'?"),
        ("benchmark eval --suite humaneval --from-date soon", 2, "benchmark.from_date"),
        ("benchmark run --k one", 2, "expected whole numbers"),
        ("benchmark run --model nowhere/at/all", 2, "no such folder"),
        ("pipeline --config none.yaml", 2, "none.yaml: cannot be read"),
        ("pipeline --set raft.cycels=2", 2, "did you mean 'raft.cycles'"),
        (
            "pipeline --set raft.prompts=starter/test",
            2,
            "must not be measured on its training data",
        ),
        ("data prepare --dataset none.jsonl --output out.jsonl", 2, "none.jsonl: no such file"),
        ("data prepare", 2, "--dataset and --output must be given"),
        ("data generate --topic rust_async", 2, "give --topic, --output, and either --model"),
        (
            "data generate --topic rust --backend ollama --output out.jsonl",
            2,
            "no topic 'rust'; known: cpp_algorithms",
        ),
        ("model merge --model nowhere/at/all --output m", 2, "no such folder"),
        ("raft train --set raft.exclude=none.txt", 2, "none.txt: cannot be read"),
        ("raft train --verifier own.py:Own", 2, "verifier own.py:Own: own.py: No such file"),
        ("benchmark run --verifier cmd:./check.sh", 2, "the command has no {file}"),
        ("verify", 2, "give --input and --output, or --references"),
        ("verify --input good.jsonl", 2, "give --input and --output, or --references"),
        ("verify --input none.jsonl --output v.parquet", 2, "none.jsonl: no such file"),
        ("verify --input torn.jsonl --output v.parquet", 2, "torn.jsonl, line 1: give exactly"),
        ("verify --input twice.jsonl --output v.parquet", 2, "line 2: field 'sample_id': 's'"),
        ("verify --input cobol.jsonl --output v.parquet", 2, "no toolchain for language 'cobol'"),
        ("verify --input twice.jsonl --output v.jsonl", 2, "use a path that ends in .parquet"),
        (
            "verify --input named.jsonl --problems good.jsonl --output v.parquet",
            2,
            "named.jsonl, line 1: field 'problem_id': 'p' is not among the problems",
        ),
        (
            "verify --input named.jsonl --output mine.parquet",
            2,
            "mine.parquet: already exists, and was made",
        ),
        ("verify --references good.jsonl", 2, "good.jsonl: no problem has a 'reference'"),
        ("raft trian", 2, "No such command 'trian'"),
    ],
)
def test_one_line_and_an_exit_code(tmp_path, arguments, code, expected, monkeypatch, here):
    (tmp_path / "good.jsonl").write_text(json.dumps(GOOD) + "\n")
    (tmp_path / "torn.jsonl").write_text(json.dumps(GOOD) + '\n{"prompt": \n')
    (tmp_path / "empty.jsonl").write_text("")
    samples = {
        "twice": 2 * [{"sample_id": "s", "code": "x"}],
        "cobol": [{"code": "x", "language": "cobol"}],
        "named": [{"problem_id": "p", "code": "x"}],
    }
    for name, rows in samples.items():
        (tmp_path / f"{name}.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    (tmp_path / "mine.parquet").write_text("mine")
    before = sorted(tmp_path.iterdir())
    monkeypatch.chdir(tmp_path)
    done = here(*arguments.split())
    assert sorted(tmp_path.iterdir()) == before  # nothing is written
    assert expected in done.stderr
    assert done.returncode == code
    assert "Ray dashboard" not in done.stderr  # refused before Ray was started


def test_a_missing_compiler_is_named_with_what_installs_it(tmp_path, monkeypatch):
    (tmp_path / "good.jsonl").write_text(json.dumps({**GOOD, "language": "cpp"}) + "\n")
    monkeypatch.setattr("haloforge.sandbox.places._find", lambda *_: None)  # no compiler at all
    settings = load_settings(None, {"raft.prompts": str(tmp_path / "good.jsonl")})
    with pytest.raises(ResourceError, match=r"cpp needs g\+\+; apt-get install g\+\+"):
        check_raft(settings)


@pytest.mark.parametrize("arguments", ["", "sft train --help", "raft train --help", "--version"])
def test_help_is_quick_to_ask_for(tmp_path, arguments):
    done = halo_forge(*arguments.split(), cwd=tmp_path)
    assert done.returncode == 0
    assert done.stdout
