"""A large file is checked once, and again whenever it has changed."""

import pytest

from haloforge.errors import InputError
from haloforge.tasks import checked_files, problems
from haloforge.tasks.reading_report import say_once
from tests.support.runs import jsonl

ROW = {"prompt": "Double it.", "language": "rust", "signature": "def twice(n: int) -> int"}
ROW |= {"judge": "calls", "tests": [{"stdin": "1", "stdout": "2"}], "stars": 3}


@pytest.fixture
def start(tmp_path, monkeypatch, capsys):
    """Reads a file as a new process would. Returns its problems, notes and number of checks."""
    monkeypatch.setenv("HALOFORGE_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(checked_files, "MIN_BYTES", 0)
    checks, check = [], problems._check
    monkeypatch.setattr(problems, "_check", lambda *given: checks.append(1) or check(*given))

    def read(path):
        checks.clear()
        problems._read.cache_clear()
        say_once.cache_clear()
        return problems.read_problems(str(path)), capsys.readouterr().err, len(checks)

    return read


def test_a_second_start_gets_the_same_problems_and_notes(start, tmp_path):
    path = jsonl(tmp_path / "rows.jsonl", [ROW, ROW, ROW | {"prompt": "Twice é\u2028."}])
    first, notes, checks = start(path)
    assert len(first) == 2 and "stars" in notes and "left out 1 of 3" in notes and checks == 1
    assert start(path) == (first, notes, 0)
    jsonl(path, [ROW | {"tests": [{"stdin": "1", "stdout": "true"}]}])
    with pytest.raises(InputError, match="line 1"):
        start(path)


@pytest.mark.parametrize("kept_bytes", [0, 40, -3])
def test_a_damaged_entry_is_replaced(start, tmp_path, kept_bytes):
    path = jsonl(tmp_path / "rows.jsonl", [ROW])
    first = start(path)
    [entry] = tmp_path.glob("cache/problems/*/*.zst")
    entry.write_bytes(entry.read_bytes()[:kept_bytes])
    assert start(path) == first and start(path)[2] == 0


def test_only_the_newest_files_are_kept(start, tmp_path):
    for number in range(12):
        start(jsonl(tmp_path / f"{number}.jsonl", [ROW]))
    assert len([*tmp_path.glob("cache/problems/*/*.zst")]) == 8
