"""Progress while a file is read."""

import json
from pathlib import Path

import pytest

from haloforge.console import stages
from haloforge.tasks.problems import read_problems
from haloforge.tasks.sft import read_sft


@pytest.fixture
def source(tmp_path):
    rows = [
        {"prompt": f"Print {n}.", "language": "python", "reference": f"print({n})"} for n in (1, 2)
    ]
    path = tmp_path / "rows.jsonl"
    path.write_text("\n".join(map(json.dumps, rows)))
    return str(path)


@pytest.mark.parametrize(("read", "count"), [(read_problems, "1"), (read_sft, "1/2")])
def test_a_slow_reading_shows_progress(source, read, count, monkeypatch, capsys):
    monkeypatch.setattr(stages, "_PLAIN_SECONDS", 0)
    assert len(read(source)) == 2
    printed = capsys.readouterr()
    assert f"reading {source}: {count} rows" in printed.err and not printed.out


@pytest.mark.parametrize("read", [read_problems, read_sft])
def test_a_quick_reading_prints_nothing(source, read, capsys):
    assert len(read(source)) == 2
    assert not capsys.readouterr().err


@pytest.mark.parametrize("read", [read_problems, read_sft])
def test_a_file_is_checked_again_only_if_it_has_changed(source, read, monkeypatch, capsys):
    monkeypatch.setattr(stages, "_PLAIN_SECONDS", 0)
    assert len(read(source)) == 2 and capsys.readouterr().err
    assert len(read(source, limit=1)) == 1 and not capsys.readouterr().err
    Path(source).write_text(Path(source).read_text().splitlines()[1])
    [only] = read(source)
    assert "Print 2." in str(only)
