"""Small files give the same rows in this process as through Ray Data."""

import pytest

from haloforge.files import streams
from tests.runs import jsonl

COMMANDS = {
    "prepare": ("prepare", "--dataset", "rows.jsonl", "--output", "OUT/train.jsonl"),
    "split": ("split", "rows.jsonl", "--output", "OUT"),
    "prompts": ("prompts", "rows.jsonl", "--output", "OUT/prompts.jsonl"),
    "validate": ("validate", "rows.jsonl", "--no-references", "--fix", "OUT/good.jsonl"),
}


@pytest.mark.parametrize("name", COMMANDS)
def test_the_rows_are_the_same(name, tmp_path, monkeypatch, local_ray, here):
    monkeypatch.chdir(tmp_path)
    rows = [
        {"id": n, "prompt": f"Print {n % 1100} in C++.", "tests": [["", str(n)]]}
        for n in range(1200)
    ]
    jsonl(tmp_path / "rows.jsonl", rows)

    def written(folder):
        here("data", *(word.replace("OUT", folder) for word in COMMANDS[name]))
        return {path.name: path.read_text() for path in (tmp_path / folder).glob("*.jsonl")}

    with_ray = written("ray")
    monkeypatch.setattr(streams, "has_ray", lambda: False)
    monkeypatch.setattr(streams, "read_rows", None)
    assert written("alone") == with_ray != {}
